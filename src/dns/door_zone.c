#include "dns/door_zone.h"

#include "base/clock.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/service/service.h"
#include "store/service/routes.h"
#include "store/view_records.h"

#include <sys/param.h>

#define KEEP_MS 200

/* The answer is the managers of the highest rank, so the name keeps its addresses while no door is
 * ready. A node without a leader cannot tell whether it or the others are cut off. It names all
 * that it last knew to serve, and a client passes over those that do not answer. */
enum door_rank { DOOR_LOST, DOOR_CLOSED, DOOR_OPEN };

static enum door_rank rank_of(const struct door_survey *s, const struct node *n)
{
	if (str_is(n->state, "lost"))
		return DOOR_LOST;
	if (node_is_leaving(n) || !strs_has(&s->serving, n->id))
		return DOOR_CLOSED;
	return DOOR_OPEN;
}

/* A lost manager stays a name server: the parent zone lists it too, and resolvers pass over it. */
void door_zone_fill(struct zone *z, const struct door_survey *s)
{
	const struct node *end = s->nodes.v + s->nodes.n;
	auto_arena a = ARENA_INIT;
	enum door_rank best = DOOR_LOST;
	struct strs servers = { 0 };
	struct ip ip;

	for (const struct node *n = s->nodes.v; s->name.n && n < end; n++) {
		if (!door_dns_address(n).n)
			continue;
		strs_add(&a, &servers, door_dns_server_name(&a, s->name, door_dns_address(n)));
		best = MAX(best, rank_of(s, n));
	}
	if (!servers.n)
		return;
	z->ttl = DOOR_DNS_TTL;
	zone_add_apex(z, s->name, &servers);
	for (const struct node *n = s->nodes.v; n < end; n++)
		if (rank_of(s, n) == best && ip_parse(door_dns_address(n), &ip))
			zone_add_address(z, s->name, 0, ip);
}

static int tasks_survey(struct view_txn *t, struct arena *a, const struct service *door,
                        struct strs *serving, struct err *e)
{
	auto_records all =
		view_records(t, key_prefix(a, KEY_TASK, door->account, door->id), task_fields, e);
	struct task task;

	while (RECORDS_NEXT(&all, &task))
		if (task.serving)
			strs_add(a, serving, arena_str(a, task.node));
	return all.failed ? -1 : 0;
}

static int survey(struct view_txn *t, struct arena *a, struct door_survey *s, struct err *e)
{
	auto_records all =
		view_records(t, STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/"), service_fields, e);
	struct service service;
	struct door door;

	if (door_read(t, a, &door, e))
		return -1;
	s->name = door_dns_name(&door);
	while (s->name.n && RECORDS_NEXT(&all, &service))
		if (str_is(service.spec.name, DOOR_NAME) && !service.removed &&
		    tasks_survey(t, a, &service, &s->serving, e))
			return -1;
	return all.failed || (s->name.n && view_nodes(t, a, &s->nodes, e)) ? -1 : 0;
}

const struct zone *door_zone_get(struct door_zone *d, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct door_survey s = { 0 };

	if (d->revision == view_revision(t) || clock_mono_ms() < d->keep_until_ms)
		return &d->zone;
	if (survey(t, &a, &s, e))
		return NULL;
	zone_release(&d->zone);
	door_zone_fill(&d->zone, &s);
	d->revision = view_revision(t);
	d->zone.serial = (uint32_t)d->revision;
	d->keep_until_ms = clock_mono_ms() + KEEP_MS;
	return &d->zone;
}
