/* The importer's shorthand for texts, lists and JSON. All that it returns lives in `doc_arena`,
 * which the command never releases.
 *
 * Docker's documents are trees, so that members which triton's client does not know pass from the
 * source to the data center unchanged. They are caseless, so that the plan judges the members that
 * the data center will read. Docker itself writes both "Id" and "ID". */
#ifndef TOOL_IMPORT_SHORTHAND_H
#define TOOL_IMPORT_SHORTHAND_H

#include "codec/json_tree.h"

extern struct arena doc_arena;

#define TEXT(...)         (arena_printf(&doc_arena, __VA_ARGS__).p)
#define JSON(...)         (json_format(&doc_arena, __VA_ARGS__).p)
#define TREE(...)         json_make(&doc_arena, __VA_ARGS__)
#define STRING(text)      json_string(&doc_arena, text)
#define PRINT(tree)       (json_print(&doc_arena, tree).p)
#define APPEND(list, ...) ARENA_APPEND(&doc_arena, list, __VA_ARGS__)
/* `list` is evaluated once. It is a struct with an array `v` of `n` elements. */
/* NOLINTBEGIN(bugprone-macro-parentheses): it declares `x`. */
#define EACH_IN(x, list)                                                                     \
	for (typeof(list) x##_all = (list), *x##_once = &x##_all; x##_once; x##_once = NULL) \
		for (typeof(*x##_all.v) x, *x##_at = x##_all.v;                              \
		     x##_at && x##_at < x##_all.v + x##_all.n && (x = *x##_at++, true);)
/* NOLINTEND(bugprone-macro-parentheses) */

DEFINE_LIST(texts, const char *);

bool texts_have(struct texts all, const char *text);
const char *texts_join(struct texts all, char between);
const char *texts_json(struct texts all); /* an array of strings */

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

struct json *doc_parse(const char *text);         /* NULL if it is absent or malformed */
struct json *doc_copy(const struct json *object); /* {} unless it is an object */
/* Returns a changed copy. The value NULL removes the member. */
struct json *doc_with(const struct json *object, const char *path, const struct json *value);
struct json *doc_pick(const struct json *object, const char *const *names); /* NULL ends them */

#endif
