#include "store/service/service.h"

#include "codec/crypto/pubkey.h"
#include "store/cmd.h"

#include <stdlib.h>

struct service_labels {
	struct str project, service, number;
};

/* An image that Compose built passes project and service on to any container, but no number. */
static bool read_labels(const struct container *ct, struct service_labels *l)
{
	l->project = pairs_value(&ct->config.labels, LABEL_COMPOSE_PROJECT);
	l->service = pairs_value(&ct->config.labels, LABEL_COMPOSE_SERVICE);
	l->number = pairs_value(&ct->config.labels, LABEL_COMPOSE_NUMBER);
	return l->project.n && l->service.n && l->number.n && !container_is_compose_run(ct);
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

static int by_number_newest_first(const void *x, const void *y)
{
	const struct service_copy *a = x, *b = y;
	int order = str_cmp(a->number, b->number);

	return order ? order : (a->created_ns < b->created_ns) - (a->created_ns > b->created_ns);
}

int service_copies(struct command_env *c, const struct container *ct, struct service_copies *out,
                   struct err *e)
{
	auto_scan s = scan_readable(c, key_prefix(c->a, KEY_CONTAINER, ct->account),
	                            container_brief_fields, e);
	struct service_labels own, l;
	struct container other;

	*out = (struct service_copies){ 0 };
	if (!read_labels(ct, &own))
		return 0;
	while (SCAN_NEXT(&s, &other)) {
		if (str_eq(other.id, ct->id) || !read_labels(&other, &l) ||
		    !str_eq(l.project, own.project) || !str_eq(l.service, own.service))
			continue;
		ARENA_APPEND(c->a, out,
		             (struct service_copy){
				     .id = arena_str(c->a, other.id),
				     .node = arena_str(c->a, other.node),
				     .number = arena_str(c->a, l.number),
				     .own.pool = arena_str(c->a, other.own.pool),
				     .own.ip = arena_str(c->a, other.own.ip),
				     .created_ns = other.created.ns,
				     .same_number = str_eq(l.number, own.number),
			     });
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_number_newest_first);
	return s.rc;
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
