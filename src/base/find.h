/* Linear searches by name. */
#ifndef BASE_FIND_H
#define BASE_FIND_H

#include "base/str.h"

static inline void *find_by_offset(const void *v, size_t n, size_t size, size_t offset,
                                   struct str text)
{
	for (const char *at = v; n--; at += size)
		if (str_eq(*(const struct str *)(at + offset), text))
			return (void *)at;
	return NULL;
}

/* The first element of a struct { type *v; size_t n; } whose `member`, a struct str, equals `text`,
 * or NULL. It evaluates `list`, a pointer, more than once. */
#define FIND_BY(list, member, text)                                                 \
	((typeof((list)->v))find_by_offset((list)->v, (list)->n, sizeof *(list)->v, \
	                                   offsetof(typeof(*(list)->v), member), text))

/* Whether `word` is one of the fields that `separator` divides `list` into. */
static inline bool str_lists(struct str list, char separator, struct str word)
{
	for (struct str one; str_next(&list, separator, &one);)
		if (str_eq(one, word))
			return true;
	return false;
}

#endif
