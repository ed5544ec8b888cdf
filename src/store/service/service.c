#include "store/service/service.h"

#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "store/cmd.h"
#include "store/project.h"

#include <stdlib.h>

struct service_labels {
	struct str project, service, number;
};

struct service_scan {
	struct arena *arena;
	struct str self;
	struct service_labels labels;
	struct service_copies *out;
};

static struct str label_of(const struct container *ct, const char *name)
{
	return pairs_value(&ct->config.labels, name);
}

/* An image that Compose built passes project and service on to any container, but no number. */
static bool read_labels(const struct container *ct, struct service_labels *l)
{
	l->project = label_of(ct, LABEL_COMPOSE_PROJECT);
	l->service = label_of(ct, LABEL_COMPOSE_SERVICE);
	l->number = label_of(ct, LABEL_COMPOSE_NUMBER);
	return l->project.n && l->service.n && l->number.n &&
	       !str_is(label_of(ct, LABEL_COMPOSE_ONEOFF), "True");
}

struct str service_identity(struct arena *a, const struct container *ct)
{
	struct service_labels l;

	if (!read_labels(ct, &l))
		return STR("");
	return hash_sha256_hex(a,
	                       arena_printf(a, "%.*s/%zu/%.*s/%zu/%.*s/%.*s", STR_ARG(ct->account),
	                                    l.project.n, STR_ARG(l.project), l.service.n,
	                                    STR_ARG(l.service), STR_ARG(l.number)));
}

struct pairs service_labels_of(struct arena *a, const struct container *ct)
{
	struct pairs only = { 0 };
	struct service_labels l;

	if (read_labels(ct, &l)) {
		pairs_add(a, &only, STR(LABEL_COMPOSE_PROJECT), l.project);
		pairs_add(a, &only, STR(LABEL_COMPOSE_SERVICE), l.service);
		pairs_add(a, &only, STR(LABEL_COMPOSE_NUMBER), l.number);
	}
	return only;
}

static int visit_container(void *ctx, struct str key, struct str val)
{
	struct service_scan *s = ctx;
	auto_arena a = ARENA_INIT;
	struct container ct = { 0 };
	struct service_labels l;

	(void)key;
	if (rec_decode(&a, val, container_brief_fields, &ct, NULL) || str_eq(ct.id, s->self) ||
	    !read_labels(&ct, &l) || !str_eq(l.project, s->labels.project) ||
	    !str_eq(l.service, s->labels.service))
		return 0;
	s->out->v = arena_more(s->arena, s->out->v, s->out->n, sizeof *s->out->v);
	s->out->v[s->out->n++] = (struct service_copy){
		.id = arena_str(s->arena, ct.id),
		.node = arena_str(s->arena, ct.node),
		.number = arena_str(s->arena, l.number),
		.own = { .pool = arena_str(s->arena, ct.own.pool),
		         .ip = arena_str(s->arena, ct.own.ip) },
		.created_ns = ct.created.ns,
		.same_number = str_eq(l.number, s->labels.number),
	};
	return 0;
}

static int by_number_newest_first(const void *x, const void *y)
{
	const struct service_copy *a = x, *b = y;
	int order = str_cmp(a->number, b->number);

	return order ? order : (a->created_ns < b->created_ns) - (a->created_ns > b->created_ns);
}

int service_copies(struct command_env *c, const struct container *ct, struct service_copies *out,
                   struct err *e)
{
	struct service_scan s = { .arena = c->a, .self = ct->id, .out = out };

	*out = (struct service_copies){ 0 };
	if (!read_labels(ct, &s.labels))
		return 0;
	if (txn_scan(c->t, key_prefix(c->a, KEY_CONTAINER, ct->account), STR_NONE, visit_container,
	             &s, e) < 0)
		return -1;
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_number_newest_first);
	return 0;
}

int service_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                  struct err *e)
{
	struct service_copies all;

	if (service_copies(c, ct, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].same_number &&
		    (i == 0 || !str_eq(all.v[i].number, all.v[i - 1].number)))
			strs_add(c->a, nodes, all.v[i].node);
	return 0;
}
