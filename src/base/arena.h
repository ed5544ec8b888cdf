/* An arena: allocate freely, release once at the end of a request, message or operation. Not thread
 * safe: one arena belongs to one thread. Out of memory ends the process with one line on stderr, its
 * supervisor starts it again (style.md); so no function here fails. Sizes that come from outside are
 * checked against their limit by the caller before they get here. */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include "base/str.h"

#include <stdarg.h>

struct arena_block;

struct arena {
	struct arena_block *head;                     /* newest block */
	char  *at, *end;                              /* free space of the newest block */
	size_t total;                                 /* bytes taken from malloc */
	struct arena_list { void *v; size_t room; } lists[4]; /* the arrays that arena_more made last */
	unsigned next_list;
};

#define auto_arena __attribute__((cleanup(arena_release))) struct arena
#define ARENA_INIT ((struct arena){ 0 })

/* From now on this process keeps up to 32 KiB of released blocks for the next arenas: malloc returns a page to the kernel each time. */
void arena_keep_blocks(bool on);

_Noreturn void die_of_memory(void);                   /* for whoever else is told that there is none */

/* Returns `p`, which malloc() or the like has returned, unless it is NULL. */
static inline void *or_die(void *p)
{
	if (!p)
		die_of_memory();
	return p;
}

void arena_release(struct arena *a);                  /* frees everything; the arena can be used again */
void arena_reset(struct arena *a, size_t keep);       /* the same, but the last block stays for the next use, if it has at most `keep` bytes */

/* The next `n` bytes will come from one block. One of 256 KiB or more is the kernel's own and goes back to it with the arena, whatever
 * malloc keeps; pages that nobody touches cost nothing. */
void arena_reserve(struct arena *a, size_t n);

void *arena_alloc(struct arena *a, size_t n);         /* zeroed, aligned to 16; n = 0 is fine */
void *arena_array(struct arena *a, size_t count, size_t size); /* zeroed, overflow-checked */
#define arena_new(a, type)      ((type *)arena_alloc(a, sizeof(type)))
#define arena_new_n(a, type, n) ((type *)arena_array(a, n, sizeof(type)))

struct str arena_str(struct arena *a, struct str s);  /* a copy; a NUL follows the last byte */
char *arena_cstr(struct arena *a, struct str s);      /* the same as a C string */
struct str arena_lower(struct arena *a, struct str s); /* a copy in lower case */
struct str arena_upper(struct arena *a, struct str s);
struct str arena_printf(struct arena *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
struct str arena_vprintf(struct arena *a, const char *fmt, va_list ap);

/* The array `v` of `n` entries of `size` bytes with room for one more: itself, or a copy of twice the size. One that was not made
 * here (NULL, decoded, constant, another arena's) is copied first. The last four are known: appending to more in turn, or to a long one while
 * short ones are begun, works, but copies each time. */
void *arena_more(struct arena *a, void *v, size_t n, size_t size);
/* Appends a value to a struct { type *v; size_t n; }. It evaluates `list`, a pointer, more than once. */
#define ARENA_APPEND(a, list, ...) \
	((list)->v = arena_more(a, (list)->v, (list)->n, sizeof *(list)->v), (list)->v[(list)->n++] = (__VA_ARGS__))
void strs_add(struct arena *a, struct strs *l, struct str s);
void pairs_set(struct arena *a, struct pairs *p, struct str key, struct str val); /* replaces or appends: looks at all of them */
void pairs_add(struct arena *a, struct pairs *p, struct str key, struct str val); /* appends, though it may be there */

struct str strs_join(struct arena *a, const struct strs *l, char between);

#endif
