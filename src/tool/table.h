/* Tables for people: columns as wide as their longest cell. Bytes that could move the cursor are shown as '?'. */
#ifndef TOOL_TABLE_H
#define TOOL_TABLE_H

#include "base/arena.h"

#include <stdio.h>

#define TABLE_COLUMNS_MAX 16

struct table {
	struct arena *arena;
	int           columns;
	struct strs   cells;                          /* row by row, the heading first */
	unsigned      right;                          /* bit i: column i is aligned to the right */
};

/* `heading` is "NAME|STATE|..." with '>' before the names of columns that are aligned to the right. */
struct table table_make(struct arena *a, const char *heading);
void table_cell(struct table *t, struct str text);    /* an empty text shows as "-" */
void table_cellf(struct table *t, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Adds cells, each a struct str. */
#define table_row(t, ...) \
	table_cells(t, (const struct str[]){ __VA_ARGS__ }, sizeof((struct str[]){ __VA_ARGS__ }) / sizeof(struct str))
void table_cells(struct table *t, const struct str *cells, size_t n);
struct str table_number(struct table *t, int64_t n);  /* as a cell of that table */
void table_hide_if_all(struct table *t, const char *column, struct str text); /* after the last row */
void table_print(const struct table *t, FILE *to);

struct str table_size(struct arena *a, int64_t bytes);     /* "1.5G" */
struct str table_span(struct arena *a, int64_t seconds);   /* "3d 4h", "12m", "5s" */
struct str table_time(struct arena *a, int64_t wall_ns);   /* RFC 3339, to the second; "" for 0 */
struct str table_clean(struct arena *a, struct str text);  /* without control characters */
struct str lines_clean(struct arena *a, struct str text);  /* the same, but for line breaks and tabs */

#endif
