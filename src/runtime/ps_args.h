/* The arguments of ps(1) that `docker top` passes on, in UNIX, BSD and GNU style. Pure. */
#ifndef RUNTIME_PS_ARGS_H
#define RUNTIME_PS_ARGS_H

#include "base/err.h"
#include "base/str.h"

#define PS_ARGS_MAX      4096 /* bytes */
#define PS_COLUMNS_MAX   32
#define PS_SORT_MAX      4
#define PS_SELECTORS_MAX 32

/* The caller's number for the column of this name, or -1. */
typedef int ps_column_fn(struct str name);

struct ps_column {
	int column;
	struct str title; /* empty: the column's own */
};

struct ps_sort {
	int column;
	bool descending;
};

struct ps_selector {
	int column;
	struct str value;
};

struct ps_args {
	struct ps_column columns[PS_COLUMNS_MAX];
	struct ps_sort sort[PS_SORT_MAX];
	struct ps_selector
		selectors[PS_SELECTORS_MAX]; /* any one must match; none: all processes */
	size_t ncolumns, nsort, nselectors;
	bool tree;
};

/* No arguments mean -ef. `out` borrows from `text`. Errors: EINVAL. */
int ps_args_parse(struct str text, ps_column_fn *find, struct ps_args *out, struct err *e);

#endif
