/* Arenas; see arena.h. */
#include "base/arena.h"

#include "base/budget.h"
#include "base/fmt.h"
#include "base/poison.h"
#include "base/spares.h"

#include <ctype.h>
#include <stdatomic.h>
#include <unistd.h>

#define BLOCK_MIN 4048                                /* with its head and malloc's own, one page */
#define KEPT_MAX  8
#define ALIGN     16

struct arena_block {
	struct arena_block *next;
	size_t size;
	_Alignas(ALIGN) char data[];
};

static struct arena_block *_Atomic kept[KEPT_MAX];    /* of BLOCK_MIN; NULL: none */
static int keeping;                                   /* how many of them are used */

void arena_keep_blocks(bool on)
{
	keeping = on ? KEPT_MAX : 0;
	if (!on)
		spares_keep(false);
}

_Noreturn void die_of_memory(void)
{
	static const char line[] = "triton: out of memory\n";

	if (write(2, line, sizeof line - 1) < 0)
		_exit(70);
	_exit(70);
}

static struct arena_block *block_new(size_t size)
{
	struct arena_block *b;

	for (int i = 0; size == BLOCK_MIN && i < keeping; i++)
		if (atomic_load_explicit(&kept[i], memory_order_relaxed) && (b = atomic_exchange(&kept[i], NULL)))
			return b;
	b = spares_take(&size) ?: malloc(sizeof *b + size);
	if (!b)
		die_of_memory();
	b->size = size;
	budget_block(0, size);
	return b;
}

static void block_free(struct arena_block *b)
{
	budget_block(b->size, 0);
	poison(b->data, b->size);
	for (int i = 0; b->size == BLOCK_MIN && i < keeping; i++)
		if (!atomic_load_explicit(&kept[i], memory_order_relaxed) && !(b = atomic_exchange(&kept[i], b)))
			return;
	if (b->size == BLOCK_MIN)
		free(b);
	else
		spares_give(b, b->size);
}

void arena_release(struct arena *a)
{
	struct arena_block *b, *next;

	for (b = a->head; b; b = next) {
		next = b->next;
		block_free(b);
	}
	*a = ARENA_INIT;
}

void arena_reset(struct arena *a, size_t keep)
{
	struct arena_block *last = a->head;

	if (!last || last->size > keep) {
		arena_release(a);
		return;
	}
	a->head = last->next;
	arena_release(a);
	last->next = NULL;
	poison(last->data, last->size);
	*a = (struct arena){ .head = last, .at = last->data, .end = last->data + last->size, .total = last->size };
}

static void grow(struct arena *a, size_t n)
{
	size_t size = a->head ? a->head->size * 2 : BLOCK_MIN;
	struct arena_block *b;

	if (size > 1 << 20)
		size = 1 << 20;
	if (size < n)
		size = n;
	b = block_new(size);
	size = b->size;
	poison(b->data, size);
	b->next = a->head;
	a->head = b;
	a->at = b->data;
	a->end = b->data + size;
	a->total += size;
}

void arena_reserve(struct arena *a, size_t n)
{
	if ((size_t)(a->end - a->at) < n)
		grow(a, n);
}

/* Not cleared. */
static void *take(struct arena *a, size_t n)
{
	size_t whole = (n + REDZONE + ALIGN - 1) & ~(size_t)(ALIGN - 1);
	void *p;

	if (n > PTRDIFF_MAX)
		die_of_memory();
	arena_reserve(a, whole);
	p = a->at;
	a->at += whole;
	unpoison(p, n);
	return p;
}

void *arena_alloc(struct arena *a, size_t n)
{
	void *p = take(a, n);

	return n ? memset(p, 0, n) : p;
}

void *arena_array(struct arena *a, size_t count, size_t size)
{
	size_t n;

	if (__builtin_mul_overflow(count, size, &n))
		die_of_memory();
	return arena_alloc(a, n);
}

char *arena_cstr(struct arena *a, struct str s)
{
	char *p = take(a, s.n + 1);

	bytes_copy(p, s.p, s.n);
	p[s.n] = '\0';
	return p;
}

struct str arena_str(struct arena *a, struct str s)
{
	return (struct str){ arena_cstr(a, s), s.n };
}

/* Written where it will stay when there is room, so that the common case formats once. */
struct str arena_vprintf(struct arena *a, const char *fmt, va_list ap)
{
	size_t room = REDZONE ? 0 : (size_t)(a->end - a->at) & ~(size_t)(ALIGN - 1);
	va_list again;
	char *p = a->at;
	int n;

	va_copy(again, ap);
	n = fmt_print(p, room, fmt, ap);
	if (n < 0)
		die_of_memory();
	if ((size_t)n < room) {
		take(a, (size_t)n + 1);
	} else {
		p = arena_alloc(a, (size_t)n + 1);
		fmt_print(p, (size_t)n + 1, fmt, again);
	}
	va_end(again);
	return (struct str){ p, n };
}

struct str arena_printf(struct arena *a, const char *fmt, ...)
{
	struct str s;
	va_list ap;

	va_start(ap, fmt);
	s = arena_vprintf(a, fmt, ap);
	va_end(ap);
	return s;
}

void *arena_more(struct arena *a, void *v, size_t n, size_t size)
{
	struct arena_list *l;
	size_t room = n < 4 ? 4 : n * 2;
	void *bigger;
	int i;

	for (i = 0; i < 4; i++)
		if (v && a->lists[i].v == v && n < a->lists[i].room)
			return v;
	bigger = arena_array(a, room, size);
	if (n)
		memcpy(bigger, v, n * size);
	for (i = 0; i < 4 && (!v || a->lists[i].v != v); i++)
		;
	l = &a->lists[i < 4 ? (unsigned)i : a->next_list++ % 4];
	*l = (struct arena_list){ bigger, room };
	return bigger;
}

void strs_add(struct arena *a, struct strs *l, struct str s)
{
	l->v = arena_more(a, l->v, l->n, sizeof *l->v);
	l->v[l->n++] = s;
}

void pairs_add(struct arena *a, struct pairs *p, struct str key, struct str val)
{
	p->v = arena_more(a, p->v, p->n, sizeof *p->v);
	p->v[p->n++] = (struct pair){ key, val };
}

void pairs_set(struct arena *a, struct pairs *p, struct str key, struct str val)
{
	struct str *old = (struct str *)pairs_get(p, key);

	if (old)
		*old = val;
	else
		pairs_add(a, p, key, val);
}

struct str strs_join(struct arena *a, const struct strs *l, char between)
{
	size_t n = l->n, at = 0;
	char *p;

	for (size_t i = 0; i < l->n; i++)
		n += l->v[i].n;
	p = arena_alloc(a, n + 1);
	for (size_t i = 0; i < l->n; i++) {
		if (i)
			p[at++] = between;
		bytes_copy(p + at, l->v[i].p, l->v[i].n);
		at += l->v[i].n;
	}
	return str_make(p, at);
}

struct str arena_lower(struct arena *a, struct str s)
{
	char *copy = arena_cstr(a, s);

	for (size_t i = 0; i < s.n; i++)
		copy[i] = (char)tolower((unsigned char)copy[i]);
	return str_make(copy, s.n);
}

struct str arena_upper(struct arena *a, struct str s)
{
	struct str copy = arena_str(a, s);

	for (char *p = (char *)copy.p; p < copy.p + copy.n; p++)
		if (*p >= 'a' && *p <= 'z')
			*p -= 'a' - 'A';
	return copy;
}
