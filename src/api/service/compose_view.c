#include "api/service/compose_view.h"

#include "base/find.h"
#include "base/map_values.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/service/service_endpoint.h"
#include "store/service/service.h"
#include "store/view_records.h"

#include <errno.h>

static bool stands_before(const struct task *t, const struct task *other)
{
	if (t->serving != other->serving)
		return t->serving;
	if (task_has_ended(t) != task_has_ended(other))
		return task_has_ended(other);
	return t->serial > other->serial;
}

static struct compose_replica replica_of(struct arena *a, const struct service *s,
                                         const struct task *t, int64_t number)
{
	struct compose_replica it = {
		.container = arena_str(a, t->container),
		.name = pairs_value(&s->spec.labels, LABEL_DEPLOY_CONTAINER),
		.project = pairs_value(&s->spec.labels, LABEL_STACK),
		.key = pairs_value(&s->spec.labels, LABEL_DEPLOY_SERVICE),
		.service = s->spec.name,
		.number = number,
		.ended = task_has_ended(t),
	};

	if (!it.name.n || number > 1)
		it.name = arena_printf(a, "%.*s-%.*s-%lld", STR_ARG(it.project), STR_ARG(it.key),
		                       (long long)number);
	return it;
}

static int ports_read(struct arena *a, struct view_txn *view, const struct service *s,
                      struct published_ports *out, struct err *e)
{
	struct service_endpoint endpoint = { 0 };

	if (ports_have_ingress(&s->spec.ports) &&
	    view_get(view, a, service_endpoint_key(a, s->account, s->id),
	             service_endpoint_brief_fields, &endpoint, e) < 0)
		return -1;
	for (size_t i = 0; i < endpoint.ports.n; i++) {
		const struct endpoint_port *p = &endpoint.ports.v[i];
		const struct published_port shown = { p->asked.protocol, p->asked.target,
			                              endpoint.own.ip, .host_port = p->number };

		if (port_is_ingress(&p->asked))
			ARENA_APPEND(a, out, shown);
	}
	return 0;
}

static int replicas_add(struct arena *a, struct view_txn *view, const struct service *s,
                        struct compose_replicas *out, struct err *e)
{
	bool global = mode_is_global(s->spec.mode);
	auto_arena scratch = ARENA_INIT;
	auto_map by_slot = { 0 };
	struct published_ports ports = { 0 };
	struct strs slots = { 0 };
	struct tasks all;
	int64_t count = 0;

	if (service_tasks(&scratch, view, s, &all, e) || ports_read(a, view, s, &ports, e))
		return -1;
	for (struct task *t = all.v; t < all.v + all.n; t++) {
		struct str slot =
			global ? t->node : arena_printf(&scratch, "%lld", (long long)t->slot);
		const struct task *best = map_get(&by_slot, slot);

		if (!t->container.n || t->reservation || t->goal == GOAL_REMOVE)
			continue;
		if (!best)
			strs_add(&scratch, &slots, slot);
		if (!best || stands_before(t, best))
			map_put(&by_slot, slot, t);
	}
	for (size_t i = 0; i < slots.n; i++) {
		const struct task *t = map_get(&by_slot, slots.v[i]);
		int64_t number = global ? ++count : t->slot + mode_is_job(s->spec.mode);

		ARENA_APPEND(a, out, replica_of(a, s, t, number));
		out->v[out->n - 1].ports = ports;
	}
	return 0;
}

int compose_replicas_read(struct req *r, struct view_txn *t, struct compose_replicas *out,
                          struct err *e)
{
	struct services all;

	if (services_read(r, t, &all, e))
		return -1;
	for (const struct service *s = all.v; s < all.v + all.n; s++)
		if (s->spec.compose && replicas_add(&r->arena, t, s, out, e))
			return -1;
	return 0;
}

/* Every name that no container has comes here, so only the likely services' tasks are read. */
int compose_replica_find(struct req *r, struct view_txn *t, struct str name, struct str *id,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_records all =
		view_records(t, key_prefix(&a, KEY_SERVICE, who(r)->login), service_fields, e);
	struct service s;

	*id = STR_NONE;
	while (RECORDS_NEXT(&all, &s)) {
		struct compose_replicas its = { 0 };
		const struct compose_replica *found;

		if (!s.spec.compose || s.removed ||
		    (!str_eq(name, pairs_value(&s.spec.labels, LABEL_DEPLOY_CONTAINER)) &&
		     !str_starts(name, pairs_value(&s.spec.labels, LABEL_STACK))))
			continue;
		if (replicas_add(&all.a, t, &s, &its, e))
			return -1;
		if (!(found = FIND_BY(&its, name, name)))
			continue;
		if (id->n)
			return err_set(e, EINVAL,
			               "several projects have a container %.*s; use `docker "
			               "compose -p PROJECT`, or a name from `docker ps`",
			               STR_ARG(name));
		*id = arena_str(&r->arena, found->container);
	}
	return all.failed ? -1 : 0;
}

/* Compose lists only containers that have a hash. No file has this one. */
void compose_replica_show(struct arena *a, const struct compose_replicas *all, struct container *c)
{
	const struct compose_replica *it = FIND_BY(all, container, c->id);
	struct pairs *labels = &c->config.labels;
	struct published_ports own = c->ports;

	if (!it)
		return;
	c->ports = (struct published_ports){ 0 };
	for (size_t i = 0; i < own.n + it->ports.n; i++)
		ARENA_APPEND(a, &c->ports, i < own.n ? own.v[i] : it->ports.v[i - own.n]);
	c->name = it->name;
	pairs_set(a, labels, STR(LABEL_COMPOSE_PROJECT), it->project);
	pairs_set(a, labels, STR(LABEL_COMPOSE_SERVICE), it->key);
	pairs_set(a, labels, STR(LABEL_COMPOSE_NUMBER),
	          arena_printf(a, "%lld", (long long)it->number));
	pairs_set(a, labels, STR(LABEL_COMPOSE_ONEOFF), STR("False"));
	pairs_set(a, labels, STR("com.docker.compose.config-hash"), STR("deployed"));
	pairs_set(a, labels, STR(LABEL_COMPOSE_PROJECT ".config_files"), STR("")); /* for `ls` */
}
