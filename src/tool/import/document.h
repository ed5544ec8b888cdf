/* Reads and changes JSON without a field table, so that members which triton's client does not know
 * pass from the source to the data center unchanged.
 *
 * A document is a C string of JSON; NULL or "" stands for absent, null and malformed alike. A path
 * is member names with '/' between them, and "" is the document itself. As in json_decode(), case
 * is ignored and the last duplicate wins. Every result has a NUL behind it and lives in
 * `doc_arena`, which the command never releases. */
#ifndef TOOL_IMPORT_DOCUMENT_H
#define TOOL_IMPORT_DOCUMENT_H

#include "codec/json_format.h"

extern struct arena doc_arena;

#define TEXT(...)         (arena_printf(&doc_arena, __VA_ARGS__).p)
#define JSON(...)         (json_format(&doc_arena, __VA_ARGS__).p)
#define APPEND(list, ...) ARENA_APPEND(&doc_arena, list, __VA_ARGS__)
/* `list` is evaluated once. It is a struct with an array `v` of `n` elements. */
/* NOLINTBEGIN(bugprone-macro-parentheses): it declares `x`. */
#define EACH_IN(x, list)                                                                     \
	for (typeof(list) x##_all = (list), *x##_once = &x##_all; x##_once; x##_once = NULL) \
		for (typeof(*x##_all.v) x, *x##_at = x##_all.v;                              \
		     x##_at && x##_at < x##_all.v + x##_all.n && (x = *x##_at++, true);)
/* NOLINTEND(bugprone-macro-parentheses) */

DEFINE_LIST(texts, const char *);

struct members {
	struct member {
		const char *name, *value;
	} * v;
	size_t n;
};

bool texts_have(struct texts all, const char *text);
const char *texts_join(struct texts all, char between);

static inline bool same(const char *x, const char *y)
{
	return strcmp(x, y) == 0;
}

static inline bool begins(const char *text, const char *prefix)
{
	return str_starts(str_of(text), str_of(prefix));
}

static inline bool is_word_of(const char *word, const char *words)
{
	return strstr(TEXT(" %s ", words), TEXT(" %s ", word));
}

const char *doc_get(const char *doc, const char *path);
const char *doc_text(const char *doc, const char *path); /* "" unless it is a string */
int64_t doc_number(const char *doc, const char *path);   /* 0 unless it is an integer */
bool doc_true(const char *doc, const char *path);
const char *doc_object(const char *doc, const char *path);     /* "{}" if it is absent */
struct texts doc_items(const char *doc, const char *path);     /* documents */
struct members doc_members(const char *doc, const char *path); /* names and documents */

/* Returns a changed copy, in which no duplicate of the member is left. The value "" removes it. */
const char *doc_set(const char *doc, const char *path, const char *value);
const char *doc_pick(const char *doc, const char *const *names); /* NULL ends them */
const char *doc_list(struct texts items);
const char *doc_strings(struct texts all); /* a list of strings */

#endif
