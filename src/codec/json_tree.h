/* JSON as a tree, for documents whose members are not known in advance. Unlike in json_decode(),
 * names are compared exactly. NULL stands for an absent value, and every function that reads takes
 * it. A path is member names with '/' between them; "" is the value itself. Members are searched
 * one by one, so this is for clients, not for a server's input. Nothing blocks. */
#ifndef CODEC_JSON_TREE_H
#define CODEC_JSON_TREE_H

#include "codec/json_format.h"

struct json {
	enum json_type type;
	bool caseless;    /* see json_parse_caseless() */
	const char *name; /* in its object, or "" */
	const char *text; /* of a string, a number or a boolean, or "" */
	struct json *first, *last, *next;
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): it declares `x`. */
#define JSON_EACH(x, parent) for (struct json *x = json_first(parent); x; x = x->next)

static inline struct json *json_first(const struct json *j)
{
	return j ? j->first : NULL;
}

/* EINVAL, also beyond JSON_DEPTH_MAX. */
struct json *json_parse(struct arena *a, struct str text, struct err *e);
/* In this tree and its copies, members are found as json_decode() finds them: case is ignored, and
 * the last duplicate wins. To set a member removes all its spellings. */
struct json *json_parse_caseless(struct arena *a, struct str text, struct err *e);
struct str json_print(struct arena *a, const struct json *j); /* a NUL follows */

/* --- reading --- */

struct json *json_member(const struct json *object, const char *name);
struct json *json_at(const struct json *j, const char *path); /* NULL also for null */
const char *json_text(const struct json *j, const char *path);
int64_t json_int(const struct json *j, const char *path); /* also of a string of digits; else 0 */
bool json_is(const struct json *j, const char *path, const char *text);
size_t json_count(const struct json *j);
/* The first item of `list` that has `text` at `path`. */
struct json *json_find(const struct json *list, const char *path, const char *text);

/* Whether the value at `path` is anything but absent, null, false, 0, "", [], or an object of
 * those. */
bool json_has(const struct json *j, const char *path);
/* Whether both mean the same to a program in Go: the order of members does not count, and all
 * values that json_has() denies are alike. */
bool json_alike(const struct json *x, const struct json *y);

/* --- writing; a value is copied whole, and the copy is returned --- */

#define json_make(a, ...) json_parse(a, json_format(a, __VA_ARGS__), NULL)
struct json *json_string(struct arena *a, const char *text);
struct json *json_number(struct arena *a, int64_t n);
struct json *json_copy(struct arena *a, const struct json *j);
/* Sorts the members of every object in it by their names. */
void json_sort(struct json *j);

/* The value NULL removes the member. */
struct json *json_set(struct arena *a, struct json *object, const char *name,
                      const struct json *value);
/* These two make the objects along the path, and the array at its end. */
struct json *json_put(struct arena *a, struct json *j, const char *path, const struct json *value);
struct json *json_append(struct arena *a, struct json *j, const char *path,
                         const struct json *value);

#endif
