#include "api/container/sizes.h"

#include "api/handler.h"
#include "base/budget.h"
#include "os/fd.h"

#include <stdlib.h>

#define BATCH_MAX       512 /* names in one message */
#define BATCHES_AT_ONCE 16
#define LINE_MAX_BYTES  24

struct batch {
	struct size_query **v; /* all of one node */
	size_t n;
	int fd; /* where the answer comes; -1: nowhere */
};

static int by_node(const void *x, const void *y)
{
	const struct size_query *const *a = x, *const *b = y;

	return str_cmp((*a)->node, (*b)->node);
}

bool api_node_is_lost(struct req *r, struct str node)
{
	auto_view t = { 0 };

	return api_view(r, &t, NULL) == 0 &&
	       node_is_lost(node_seen(r, &t, &(struct nodes_seen){ 0 }, node));
}

/* Asks for as many of the first queries as make one batch. */
static struct batch batch_start(struct req *r, bool volumes, struct size_query **v, size_t n)
{
	struct sizes_call call = { .account = who(r)->login,
		                   .volumes = volumes,
		                   .with_logs = v[0]->with_log };
	struct batch b = { .v = v, .fd = -1 };
	struct err e;

	for (; b.n < n && b.n < BATCH_MAX && str_eq(v[b.n]->node, v[0]->node); b.n++)
		strs_add(&r->arena, &call.names, v[b.n]->name);
	if (api_node_is_lost(r, v[0]->node))
		return b;
	b.fd = api_stream(r, v[0]->node, OP_SIZES, sizes_call_fields, &call, NODE_TIMEOUT_MS, &e);
	return b;
}

static void batch_finish(struct req *r, struct batch *b)
{
	size_t room = b->n * LINE_MAX_BYTES;
	char *text = arena_alloc(&r->arena, room);
	ssize_t got = b->fd < 0 ? 0 : fd_read_full(b->fd, text, room);
	struct str rest = str_make(text, got < 0 ? 0 : (size_t)got), line;

	for (size_t i = 0; i < b->n && str_cut(rest, '\n', &line, &rest); i++)
		if (!str_to_i64(line, &b->v[i]->bytes))
			b->v[i]->bytes = -1;
	fd_close(&b->fd);
}

static void count(struct req *r, bool volumes, struct size_query *v, size_t n)
{
	struct size_query **todo = arena_new_n(&r->arena, struct size_query *, n);
	size_t total = 0;

	for (size_t i = 0; i < n; i++)
		if (v[i].node.n)
			todo[total++] = &v[i];
	qsort(todo, total, sizeof(struct size_query *), by_node);
	budget_rest();
	for (size_t asked = 0; asked < total;) {
		struct batch batches[BATCHES_AT_ONCE];
		size_t started = 0;

		for (; started < BATCHES_AT_ONCE && asked < total; started++) {
			batches[started] = batch_start(r, volumes, todo + asked, total - asked);
			asked += batches[started].n;
		}
		for (size_t i = 0; i < started; i++)
			batch_finish(r, &batches[i]);
	}
}

void api_container_sizes(struct req *r, struct size_query *v, size_t n)
{
	count(r, false, v, n);
}

struct size_query *api_volume_sizes(struct req *r, const struct volume *volumes, size_t n)
{
	struct size_query *sizes = arena_new_n(&r->arena, struct size_query, n);

	for (size_t i = 0; i < n; i++) {
		const struct volume *v = &volumes[i];

		sizes[i] = (struct size_query){ .name = v->name, .bytes = v->node.n ? -1 : 0 };
		if (!pairs_get(&v->options, STR("type")))
			sizes[i].node = v->node;
	}
	count(r, true, sizes, n);
	return sizes;
}
