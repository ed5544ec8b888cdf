/* Placement in the leader's transaction: the books of the nodes (R/), the order of candidates by room (F/), and how many
 * containers an account has on each node (S/). What is best is decided in sched/; this walks the keys so that one request looks
 * at the nodes of its account and a few more, not at the whole data center. Constraints, soft rules and refusals may look
 * at all nodes. */
#include "base/find.h"
#include "base/map.h"
#include "codec/rec.h"
#include "model/node/room.h"
#include "model/node/tidy.h"
#include "model/volume/share.h"
#include "sched/place.h"
#include "sched/rules.h"
#include "sched/spread.h"
#include "store/account/disk_holdings.h"
#include "store/account/tenancy.h"
#include "store/container/booking.h"
#include "store/container/one_host.h"
#include "store/cmd.h"
#include "store/image/image_choice.h"
#include "store/billing/ledger.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/node_volume.h"
#include "store/network/pool.h"
#include "store/project/places.h"
#include "store/volume/restore.h"
#include "store/service/service.h"
#include "store/service/endpoint.h"
#include "store/service/task.h"
#include "store/volume/places.h"
#include "store/node/groups.h"
#include "store/node/worker.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define ROOM_BIAS (1ll << 61)                         /* keys sort as unsigned numbers */
#define DISK_SPARE (16 << 20)                         /* bytes that a container needs beside its image */

/* --- the books --- */

static struct str room_key(struct command_env *c, struct str node)
{
	return key_make(c->a, "R", node, STR_NONE, STR_NONE);
}

static struct str order_prefix(struct command_env *c, int64_t left)
{
	return arena_printf(c->a, "F/%020lld/", (long long)(left + ROOM_BIAS));
}

static struct str order_key(struct command_env *c, const struct node_room *n)
{
	return arena_printf(c->a, "F/%020lld/%.*s", (long long)(room_left(n) + ROOM_BIAS), STR_ARG(n->node));
}

static int room_load(struct command_env *c, struct str node, struct node_room *n, struct err *e)
{
	return txn_get(c->t, c->a, room_key(c, node), node_room_fields, n, e);
}

/* Release 0.8.0 had disk in the order, so its key may be another. */
static int order_drop(struct command_env *c, struct str key, struct str node, struct err *e)
{
	struct strs all;

	if (txn_has(c->t, key))
		return txn_del(c->t, key, e);
	if (txn_keys(c->t, c->a, STR(KEY_ROOM_ORDER "/"), SIZE_MAX, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_ends(all.v[i], node) && txn_del(c->t, all.v[i], e))
			return -1;
	return 0;
}

static int room_save(struct command_env *c, const struct node_room *before, const struct node_room *n, struct err *e)
{
	struct str was = before && room_open(before) ? order_key(c, before) : STR_NONE;
	struct str is = room_open(n) ? order_key(c, n) : STR_NONE;

	if (!str_eq(was, is) && ((was.n && order_drop(c, was, n->node, e)) || (is.n && txn_put_raw(c->t, is, STR(""), e))))
		return -1;
	if (!was.n && is.n && rebalance_node_opened(c, e))
		return -1;
	return txn_put(c->t, room_key(c, n->node), node_room_fields, n, e);
}

static int spread(struct command_env *c, const struct container *ct, int sign, struct err *e)
{
	struct str key = key_make(c->a, "S", ct->account, ct->node, STR_NONE), val;
	int64_t n = 0;
	int rc = txn_get_raw(c->t, key, &val, e);

	if (rc < 0)
		return -1;
	if (rc)
		str_to_i64(val, &n);
	n += sign;
	return n > 0 ? txn_put_raw(c->t, key, arena_printf(c->a, "%lld", (long long)n), e) : txn_del(c->t, key, e);
}

int place_book(struct command_env *c, const struct container *ct, int sign, struct err *e)
{
	struct place_need need = place_need_of(ct);
	struct node_room before = { 0 }, n;
	int rc = room_load(c, ct->node, &before, e);

	if (rc > 0 && ct->task.retired)
		return 0;
	if (rc <= 0)
		return rc;                            /* its books are made when the node registers */
	n = before;
	room_book(&n, &need, sign);
	return room_save(c, &before, &n, e) || spread(c, ct, sign, e) || worker_hosts(c, ct->node, ct->account, e) ? -1 : 0;
}

int place_resize(struct command_env *c, const struct container *before, const struct container *after, struct err *e)
{
	struct place_need old = place_need_of(before), need = place_need_of(after);
	struct node_room was = { 0 }, n, open;
	int rc;

	if (old.elastic == need.elastic && memcmp(&old.size, &need.size, sizeof old.size) == 0)
		return 0;
	rc = room_load(c, after->node, &was, e);
	if (rc <= 0)
		return rc;
	n = was;
	room_book(&n, &old, -1);
	open = n;
	open.drained = open.lost = false;
	if ((need.size.memory > old.size.memory || (old.elastic && !need.elastic)) && place_fits(&open, &need) == PLACE_MEMORY) {
		err_set(e, ENOSPC, "the container's node has too little memory left for %lld MiB", (long long)(need.size.memory >> 20));
		return booking_suggest_grant(c, after, e);
	}
	room_book(&n, &need, 1);
	return room_save(c, &was, &n, e);
}

int place_former_gone(struct command_env *c, struct container *ct, struct err *e)
{
	struct container before = *ct;

	ct->former = (struct resources){ 0 };
	return before.former.memory ? place_resize(c, &before, ct, e) : 0;
}

int containers_on(struct command_env *c, struct str node, struct containers *out, struct err *e)
{
	auto_scan s = scan_readable(c, STR("c/"), container_place_fields, e);
	struct container ct;

	*out = (struct containers){ 0 };
	while (SCAN_NEXT(&s, &ct)) {
		if (!str_eq(ct.node, node) || rec_decode(&s.scratch, s.val, container_fields, &ct, NULL))
			continue;
		out->v = arena_more(c->a, out->v, out->n, sizeof(ct));
		rec_copy(c->a, container_fields, &out->v[out->n++], &ct);
	}
	return s.rc;
}

/* A state that was written before there were books. */
static int recount(struct command_env *c, struct node_room *n, struct err *e)
{
	struct containers all;

	if (containers_on(c, n->node, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		struct place_need need = place_need_of(&all.v[i]);

		room_book(n, &need, 1);
		if (spread(c, &all.v[i], 1, e))
			return -1;
	}
	return 0;
}

int place_node_changed(struct command_env *c, const struct node *node, struct err *e)
{
	struct node_room before = { 0 }, n;
	int had = room_load(c, node->id, &before, e);

	if (had < 0)
		return -1;
	n = before;
	n.node = node->id;
	n.has = (struct amounts){ node->memory, node->cpus * 1000000000, node->disk };
	n.has.memory -= node->memory_reserve;
	n.drained = node_is_leaving(node);
	n.lost = str_is(node->state, "lost");
	if (n.lost != before.lost && ledger_node_changed(c, &n, e))
		return -1;
	if (!had && recount(c, &n, e))
		return -1;
	return room_save(c, had ? &before : NULL, &n, e);
}

COMMAND(cmd_node_disk)
{
	const struct disk_report *q = in;
	struct node_room n = { 0 };

	if (record_load(c, room_key(c, c->node), node_room_fields, &n, e, "No such node: %.*s", STR_ARG(c->node)))
		return -1;
	if (n.disk_free && (q->free <= 0 || q->free > n.disk_free) && standbys_node_has_room(c, c->node, e))
		return -1;
	n.disk_free = q->free > 0 ? q->free : 0;
	n.memory_used = MAX(0, MIN(q->memory_used, n.has.memory));
	return txn_put(c->t, room_key(c, c->node), node_room_fields, &n, e);
}

bool place_lost(struct command_env *c, struct str node)
{
	struct node_room n = { 0 };

	return room_load(c, node, &n, NULL) == 1 && n.lost;
}

int place_reachable(struct command_env *c, const struct container *ct, struct err *e)
{
	struct node n = { 0 };

	if (!place_lost(c, ct->node))
		return 0;
	txn_get(c->t, c->a, key_make(c->a, "d", ct->node, STR_NONE, STR_NONE), node_fields, &n, NULL);
	return err_set(e, ENOSPC, "container %.*s is on node %.*s, which is lost; `triton status` says how to bring it back, and `docker rm -f` gives it up",
	               STR_ARG(ct->name), STR_ARG(n.name));
}

int place_node_removed(struct command_env *c, struct str node, struct err *e)
{
	struct node_room n = { 0 };
	int rc = room_load(c, node, &n, e);

	if (rc <= 0)
		return rc;
	return order_drop(c, STR(KEY_ROOM_ORDER), node, e) || txn_del(c->t, room_key(c, node), e) || disk_holdings_forget_node(c, node, e) ? -1 : 0;
}

int place_order_rebuild(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_ROOM "/"), node_room_fields, e);
	struct node_room n;

	if (records_delete_some(c, STR(KEY_ROOM_ORDER "/"), SIZE_MAX, e) < 0)
		return -1;
	while (SCAN_NEXT(&all, &n))
		if (room_open(&n) && txn_put_raw(c->t, order_key(c, &n), STR(""), e))
			return -1;
	return all.rc;
}

/* --- what a container asks of its node --- */

struct affinity { const struct rule *rule; struct strs nodes; };  /* where containers are that it speaks of */
_Static_assert(RULES_MAX <= 32, "a bit for each");
struct sibling { struct str node; int64_t n; };

struct search {
	struct command_env *c;
	struct str          id, account;              /* of the container */
	struct place_need   need;
	bool                overcommits;
	int64_t             memory_limit;             /* as stated; 0: none */
	const struct container *instead_of;           /* its room counts as free; or NULL */
	struct str          pin;                      /* the only node that can be; "" any */
	struct reach        tie;                      /* the volume that chose it, if one did */
	bool                may_serve;                /* ordinary volumes, too, may be served from their homes */
	bool                nests;                    /* it uses the grant nesting */
	bool                needs_drbd;               /* it will be the home of a volume with two copies */
	struct strs         homes;                    /* of its volumes; with may_serve, after the nodes of their users */
	struct strs         shared_homes;             /* of those that are shared instead: they draw only a container without copies */
	struct strs         used_before;              /* nodes that have files of its volumes with scope=node */
	bool                drawn;                    /* it has a named volume that is not shared, which counts for more than spreading */
	bool                gives_home;               /* it is the first to mount a volume that is not shared */
	struct project_layout layout;                 /* for one without volumes: what its project's deploy needs for the others */
	struct strs         full;                     /* nodes with as many of its service's tasks as that allows */
	struct strs         port_taken;               /* nodes where another service has one of its service's host ports */
	struct strs         lacks_address;            /* nodes without an address on which it publishes a port, and which another node has */
	struct strs         put_off;                  /* nodes that would take it, but where it is likely to fail */
	bool                last_resort;              /* no other has: they are offered now */
	struct str          closed;                   /* after a refusal: a drained or lost node that would take it otherwise */
	struct str          better_home;              /* after a refusal: one that would take it if its node volume were there */
	const struct container *replaced;             /* it comes from a lost node; else NULL */
	struct pool         pool;                     /* of its own address, if it has one */
	struct image_choice images;
	struct rules        constraints;
	struct affinity    *affinities;
	size_t              naffinities;
	struct map          named;                    /* while they are gathered: node -> a bit for each of them that has it */
	struct sibling     *siblings;                 /* sorted by node */
	size_t              nsiblings;
	struct map          copies;                   /* node -> how many other copies of its Compose service it has; or its crowding as a project's home */
	struct spread       spread;                   /* those copies by the labels of their nodes */
	struct place_choice choice;
	struct place_tally  tally;
	bool                in_full;                  /* this walk meets those that take it in full */
	struct err         *e;
	bool                failed;
};

static int pin_to(struct search *s, struct str node, const char *what, struct str name, struct err *e)
{
	if (!node.n || str_eq(node, s->pin))
		return 0;
	if (s->pin.n)
		return err_set(e, EINVAL, "%s %.*s is on another node than the other volumes and containers that this one needs", what,
		               STR_ARG(str_head(name, 80)));
	s->pin = node;
	return 0;
}

/* A node has to be the home of each volume that may not be served. */
static int pin_to_data(struct search *s, const struct container *ct, const struct sites *sites, struct err *e)
{
	struct container unplaced = *ct;

	unplaced.node = STR_NONE;
	for (;;) {
		struct reach r = reach_on(&unplaced, sites, s->pin);

		if (r.cost <= (s->may_serve ? REACH_SERVED : REACH_FREE))
			return 0;
		if (r.home_is_down)
			return err_set(e, ENOSPC, "no node can take this container: %s", reach_explain(s->c->a, &r).p);
		if (s->pin.n)
			return err_set(e, EINVAL, "volume %.*s is on another node than the other volumes and containers that this one needs: %s",
			               STR_ARG(str_head(r.site->volume.name, 80)), reach_explain(s->c->a, &r).p);
		s->pin = r.site->volume.node;
		s->tie = r;
	}
}

/* Volumes stay where they are, and who shares namespaces is where the other is. */
static int pins(struct search *s, const struct container *ct, struct err *e)
{
	const struct str modes[] = { ct->host.network_mode, ct->host.pid_mode, ct->host.ipc_mode };
	struct command_env *c = s->c;
	struct sites sites;

	if (sites_read(command_state(c), ct, &sites, e) || pin_to_data(s, ct, &sites, e))
		return -1;
	if (s->may_serve && volume_user_nodes(c, ct, &s->homes, e))
		return -1;
	for (size_t i = 0; i < ct->mounts.n; i++) {
		const struct mount_point *m = &ct->mounts.v[i];
		struct volume v = sites.v[i].volume;
		struct node_volumes each;

		if (!str_is(m->type, "volume"))
			continue;
		if (!v.name.n)
			v = (struct volume){ .account = ct->account, .driver = m->driver, .options = m->options, .size = m->tmpfs_size };
		if (!v.node.n && drbd_volume_check_new(c, &v, e))
			return -1;
		if (node_volumes_of(c, &sites.v[i].volume, &each, e))
			return -1;
		for (size_t k = 0; k < each.n; k++)
			strs_add(c->a, &s->used_before, each.v[k].node);
		s->needs_drbd |= !v.node.n && volume_has_two_copies(&v.options);
		s->drawn |= m->name.n && !mount_is_shared(m, v.driver);
		s->gives_home |= !v.node.n && !mount_is_shared(m, v.driver) && !volume_is_nfs(&v.options) && !volume_has_node_scope(&v.options);
		if (v.node.n)
			strs_add(c->a, mount_is_shared(m, v.driver) ? &s->shared_homes : &s->homes, v.node);
	}
	for (size_t i = 0; i < 3; i++) {
		struct container other = { 0 };

		if (!str_starts(modes[i], STR("container:")))
			continue;
		if (container_load(c, str_drop(modes[i], 10), &other, e) || pin_to(s, other.node, "container", other.name, e))
			return -1;
	}
	return 0;
}

static int affinities_gather(struct search *s, struct str account, struct err *e)
{
	auto_scan all = scan_all(s->c, key_prefix(s->c->a, "c", account, STR_NONE), container_affinity_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		size_t named;

		if (str_eq(ct.id, s->id))
			continue;
		named = map_count(&s->named, ct.node);
		for (size_t i = 0; i < s->naffinities; i++)
			if (!(named >> i & 1) && rule_names(s->affinities[i].rule, &ct)) {
				map_count_set(&s->named, ct.node, named |= 1u << i);
				strs_add(s->c->a, &s->affinities[i].nodes, arena_str(s->c->a, ct.node));
			}
	}
	return all.rc;
}

static int affinities(struct search *s, const struct container *ct, struct err *e)
{
	struct rules rules;

	if (rules_of(s->c->a, &ct->config.labels, LABEL_AFFINITIES, &rules, e))
		return -1;
	if (!rules.n)
		return 0;
	s->affinities = arena_new_n(s->c->a, struct affinity, rules.n);
	s->naffinities = rules.n;
	for (size_t i = 0; i < rules.n; i++) {
		s->affinities[i].rule = &rules.v[i];
		s->choice.liking_counts |= rules.v[i].soft;
	}
	if (affinities_gather(s, ct->account, e))
		s->failed = true;
	map_release(&s->named);
	return s->failed ? -1 : rules_spent(&rules, LABEL_AFFINITIES, e);
}

static int siblings_gather(struct search *s, struct str account, struct err *e)
{
	auto_scan all = scan_keys(s->c->t, key_prefix(s->c->a, "S", account, STR_NONE), e);

	while (scan_keys_next(&all)) {
		ptrdiff_t slash = str_rfind(all.key, '/');

		s->siblings = arena_more(s->c->a, s->siblings, s->nsiblings, sizeof(*s->siblings));
		s->siblings[s->nsiblings].node = str_drop(all.key, (size_t)slash + 1); /* nothing is written while we search */
		str_to_i64(all.val, &s->siblings[s->nsiblings++].n);
	}
	return all.rc;
}

static int sibling_cmp(const void *a, const void *b)
{
	return str_cmp(((const struct sibling *)a)->node, ((const struct sibling *)b)->node);
}

static int64_t siblings_on(const struct search *s, struct str node)
{
	struct sibling want = { .node = node }, *hit;

	hit = s->nsiblings ? bsearch(&want, s->siblings, s->nsiblings, sizeof(want), sibling_cmp) : NULL;
	return hit ? hit->n : 0;
}

/* --- looking at one node --- */

static enum place_why by_rules(struct search *s, struct str id, int64_t *liking)
{
	struct node n = { 0 };

	if ((s->constraints.n || s->nests) && txn_get(s->c->t, s->c->a, key_make(s->c->a, "d", id, STR_NONE, STR_NONE), node_fields, &n, s->e) < 0)
		s->failed = true;
	if (s->nests && !n.nests)
		return PLACE_NESTING;
	for (size_t i = 0; i < s->constraints.n; i++) {
		bool meets = rule_meets(&s->constraints.v[i], &n);

		if (!meets && !s->constraints.v[i].soft)
			return PLACE_CONSTRAINT;
		*liking += meets && s->constraints.v[i].soft;
	}
	for (size_t i = 0; i < s->naffinities; i++) {
		const struct rule *r = s->affinities[i].rule;
		bool meets = strs_has(&s->affinities[i].nodes, id) != r->not_;

		if (!meets && !r->soft)
			return PLACE_AFFINITY;
		*liking += meets && r->soft;
	}
	return PLACE_OK;
}

/* A drain or a change of groups leaves a task with a volume that ties it, so the task's successors start there too. */
static bool succeeds_at_home(const struct search *s, struct str node)
{
	return s->c->placement && s->tie.site && str_eq(s->pin, node) && !s->tie.site->home.shutdown;
}

static enum place_why fits_on(const struct search *s, struct node_room n)
{
	if (succeeds_at_home(s, n.node))
		n.drained = false;
	if (s->instead_of && str_eq(s->instead_of->node, n.node)) {
		struct place_need freed = place_need_of(s->instead_of);

		room_book(&n, &freed, -1);
	}
	return place_fits(&n, &s->need);
}

/* Stopped ones may reserve nothing, yet each takes one of the node's ranges of user ids. */
static bool has_its_share(const struct search *s, struct str node)
{
	struct tenancy tenancy;

	return siblings_on(s, node) >= NETWORK_PORTS_MAX && !(s->instead_of && str_eq(s->instead_of->node, node)) &&
	       tenancy_load(s->c, &tenancy, NULL) == 0 && tenancy.on;
}

static enum place_why why(struct search *s, const struct node_room *n, int64_t *liking)
{
	enum place_why fits = fits_on(s, *n), rules;

	if (!group_takes_on(s->c, n->node, s->account) && !succeeds_at_home(s, n->node))
		return PLACE_GROUP;
	if (fits == PLACE_LOST || fits == PLACE_DRAINED)
		return fits;
	if ((s->pin.n && !str_eq(s->pin, n->node)) || (s->needs_drbd && !node_has_drbd(s->c, n->node)))
		return PLACE_PINNED;
	if (s->c->placement && s->c->placement->node.n && !str_eq(s->c->placement->node, n->node))
		return PLACE_CONSTRAINT;
	if (strs_has(&s->full, n->node))
		return PLACE_REPLICAS;
	if (strs_has(&s->port_taken, n->node))
		return PLACE_PORT;
	if (strs_has(&s->lacks_address, n->node))
		return PLACE_ADDRESS;
	if (has_its_share(s, n->node))
		return PLACE_SHARE;
	if (s->pool.id.n && !pool_reaches(s->c, &s->pool, n->node))
		return PLACE_POOL;
	rules = by_rules(s, n->node, liking);
	if (!rules && !image_choice_for(s->c, &s->images, n->node))
		return PLACE_ARCHITECTURE;
	return rules ? rules : fits;
}

/* Failover is faster where the image is. That counts for less than any soft rule, and is no reason to overcommit a node. */
static bool starts_sooner(struct search *s, const struct node_room *n)
{
	return s->replaced && !s->overcommits && place_in_full(n, &s->need) &&
	       txn_has(s->c->t, key_make(s->c->a, "H", n->node, s->replaced->account, image_choice_for(s->c, &s->images, n->node)->id));
}

/* They are read only for a container with placement preferences. */
static struct pairs spread_labels(struct search *s, struct arena *a, struct str node)
{
	struct node n = { 0 };

	if (s->spread.labels.n && txn_get(s->c->t, a, key_make(a, KEY_NODE, node, STR_NONE, STR_NONE), node_fields, &n, s->e) < 0)
		s->failed = true;
	return n.labels;
}

/* One soft rule outweighs any number of copies of the service, and one copy outweighs the image. */
static int64_t score(struct search *s, const struct node_room *n, int64_t liking)
{
	auto_arena a = ARENA_INIT;
	struct pairs labels = spread_labels(s, &a, n->node);
	size_t copies = map_count(&s->copies, n->node);

	return 2 * (liking * SPREAD_CROWDING_LIMIT - spread_crowding(&s->spread, &labels, copies)) + starts_sooner(s, n);
}

/* While an image arrives, its layers are on the disk both packed and unpacked. */
static bool lacks_disk(struct search *s, const struct node_room *n)
{
	struct command_env *c = s->c;
	struct str id = n->disk_free ? image_choice_for(c, &s->images, n->node)->id : STR_NONE;
	struct image image = { 0 };

	if (id.n && !txn_has(c->t, key_make(c->a, KEY_IMAGE_COPY, n->node, s->account, id)))
		txn_get(c->t, c->a, key_make(c->a, KEY_IMAGE, s->account, id), image_size_fields, &image, NULL);
	return n->disk_free && (disk_is_nearly_full(n->has.disk, n->disk_free) || image.size > (n->disk_free - DISK_SPARE) / 2);
}

/* Such a node has the fewest containers, and so would get each new one. It is not ruled out, since it may have most of the image's layers. */
static bool is_likely_to_fail(struct search *s, const struct node_room *n)
{
	if (s->overcommits && n->has.memory && n->has.memory < s->memory_limit)
		return true;
	return lacks_disk(s, n) || (s->c->placement && strs_has(&s->c->placement->failed, n->node));
}

/* A service without volumes must not take the room of those that can only run here. */
static bool is_needed_by_project(const struct search *s, struct node_room n)
{
	n.kept.memory += s->layout.memory;
	return FIND_BY(&s->layout.homes, val, n.node) && fits_on(s, n) != PLACE_OK;
}

static int offer(struct search *s, struct str id)
{
	int64_t siblings = siblings_on(s, id), liking = 0;
	struct node_room n = { 0 };
	struct str val;

	if (s->choice.found && !s->choice.liking_counts && !s->overcommits && (s->choice.in_full || !s->in_full) && siblings >= s->choice.siblings)
		return 0;                             /* no better than what we have */
	if (txn_get_raw(s->c->t, room_key(s->c, id), &val, s->e) != 1 || rec_decode(s->c->a, val, node_room_fields, &n, s->e)) {
		s->failed = true;
		return 1;
	}
	if (why(s, &n, &liking) != PLACE_OK)
		return s->failed || place_done(&s->choice, s->in_full);
	if (!s->last_resort && (is_likely_to_fail(s, &n) || is_needed_by_project(s, n)))
		strs_add(s->c->a, &s->put_off, arena_str(s->c->a, id));
	else if (s->overcommits)
		place_offer(&s->choice, id, siblings < NETWORK_PORTS_MAX, place_load(&n, siblings), score(s, &n, liking));
	else                                          /* the siblings may all run on one network: then rather overcommit another node */
		place_offer(&s->choice, id, siblings < NETWORK_PORTS_MAX && place_in_full(&n, &s->need), siblings, score(s, &n, liking));
	return s->failed || place_done(&s->choice, s->in_full);
}

/* Offers the nodes from the key `from` on, or those below it, until the choice is made. */
static int offer_by_room(struct search *s, struct str from, bool down, struct err *e)
{
	auto_scan all = down ? scan_keys_below(s->c->t, STR("F/"), from, e) : scan_keys_from(s->c->t, STR("F/"), from, e);

	while (scan_keys_next(&all))
		if (offer(s, str_drop(all.key, 23)))  /* F/<20 digits>/ */
			break;
	return all.rc || s->failed ? -1 : 0;
}

static bool is_tied_by_node_volume(const struct search *s)
{
	return s->tie.site && volume_is_node_volume(&s->tie.site->volume.options);
}

static bool would_take_with_volume(const struct search *s, const struct node_room *n)
{
	struct search moved = *s;
	int64_t liking = 0;

	moved.pin = n->node;
	moved.tie = (struct reach){ 0 };
	return why(&moved, n, &liking) == PLACE_OK && node_volume_check_arrival(s->c, s->tie.site->volume.name, n->node, &(struct err){ 0 }) == 0;
}

static void tally_one(struct search *s, struct str val)
{
	struct node_room n = { 0 };
	int64_t liking = 0;

	if (rec_decode(s->c->a, val, node_room_fields, &n, s->e))
		s->failed = true;
	else
		s->tally.n[why(s, &n, &liking)]++;
	if (!s->failed && !s->better_home.n && is_tied_by_node_volume(s) && would_take_with_volume(s, &n))
		s->better_home = n.node;
	n.drained = n.lost = false;
	if (!s->failed && s->c->placement && (!s->closed.n || place_lost(s->c, s->closed)) && why(s, &n, &liking) == PLACE_OK)
		s->closed = n.node;
}

static int tally_all(struct search *s, struct err *e)
{
	auto_scan all = scan_keys(s->c->t, STR("R/"), e);

	while (!s->failed && scan_keys_next(&all))
		tally_one(s, all.val);
	return all.rc || s->failed ? -1 : 0;
}

/* --- looking at all --- */

/* A rule may name the few nodes that can be at all. */
static const struct strs *few(struct search *s, struct strs *pinned)
{
	if (s->pin.n) {
		*pinned = (struct strs){ &s->pin, 1 };
		return pinned;
	}
	for (size_t i = 0; i < s->naffinities; i++)
		if (!s->affinities[i].rule->not_ && !s->affinities[i].rule->soft)
			return &s->affinities[i].nodes;
	return NULL;
}

static int walk(struct search *s, struct err *e)
{
	struct str from = order_prefix(s->c, place_least(&s->need));
	struct strs pinned;
	const struct strs *only = few(s, &pinned);

	s->in_full = true;
	for (size_t i = 0; only && i < only->n; i++)
		if (txn_has(s->c->t, room_key(s->c, only->v[i])))
			offer(s, only->v[i]);
	if (only)
		return s->failed ? -1 : 0;
	if (offer_by_room(s, from, false, e))
		return -1;
	if (s->choice.found && s->choice.in_full && !s->choice.liking_counts && !s->overcommits)
		return 0;
	s->in_full = false;
	return offer_by_room(s, from, true, e);
}

static int offer_put_off(struct search *s)
{
	s->last_resort = s->in_full = true;
	for (size_t i = 0; i < s->put_off.n; i++)
		offer(s, s->put_off.v[i]);
	return s->failed ? -1 : 0;
}

/* These nodes win over spreading, but not over the container's own rules. */
static int offer_in_order(struct search *s, const struct strs *nodes, struct err *e)
{
	for (size_t i = 0; i < nodes->n; i++) {
		struct node_room n = { 0 };
		int64_t liking = 0;
		int found = room_load(s->c, nodes->v[i], &n, e);

		if (found < 0)
			return -1;
		if (found && why(s, &n, &liking) == PLACE_OK && (strs_has(&s->used_before, n.node) || !is_likely_to_fail(s, &n)))
			place_offer(&s->choice, nodes->v[i], true, 0, liking); /* ties go to the first offer */
	}
	return s->failed ? -1 : 0;
}

/* The nodes of its own volumes and of its project's. A new volume belongs with the project rather than with one that is shared. */
static int offer_data_nodes(struct search *s, const struct container *ct, bool has_copies, struct err *e)
{
	bool project_first = s->gives_home && !s->may_serve && !s->used_before.n;
	struct project_draw draw = { 0 };
	int rc = !s->pin.n && (s->gives_home || !s->homes.n) ? project_draw_read(s->c, ct, has_copies, &draw, e) : 0;

	if (!rc)
		rc = offer_in_order(s, project_first ? &draw.nodes : &s->homes, e) ?: offer_in_order(s, project_first ? &s->homes : &draw.nodes, e);
	if (!rc && !draw.project.n && s->gives_home && !s->pin.n && !s->choice.found && !has_copies)
		rc = plain_volume_nodes(s->c, ct, &draw.nodes, e) ?: offer_in_order(s, &draw.nodes, e);
	if (draw.project.n && !s->choice.found && !has_copies) {
		s->copies = draw.crowding;
		s->choice.liking_counts = true;
	} else {
		map_release(&draw.crowding);
	}
	return rc;
}

/* Copies of a service avoid each other, unless volumes draw them to a node. Anonymous volumes that are yet to be made do not. */
static int apply_preferences(struct search *s, const struct container *ct, struct err *e)
{
	struct strs copies = { 0 };

	if (s->c->placement) {
		copies = s->c->placement->copies;
		s->full = s->c->placement->full;
	} else if (ct->task.id.n && task_full_nodes(s->c, ct, &s->full, e)) {
		return -1;
	}
	if (service_nodes(s->c, ct, &copies, e) ||
	    (ct->task.service.n && service_ports_taken_on(s->c, ct->account, ct->task.service, &s->port_taken, e)))
		return -1;
	for (size_t i = 0; i < s->shared_homes.n && !copies.n; i++)
		strs_add(s->c->a, &s->homes, s->shared_homes.v[i]);
	for (size_t i = 0; i < s->used_before.n; i++)
		if (!strs_has(&copies, s->used_before.v[i]))
			strs_add(s->c->a, &s->homes, s->used_before.v[i]);
	if ((!copies.n || s->drawn) && offer_data_nodes(s, ct, copies.n > 0, e))
		return -1;
	if (!s->drawn && project_layout_get(s->c, ct->account, labels_project(&ct->config.labels), &s->layout, e))
		return -1;
	if (copies.n && !s->choice.found) {
		for (size_t i = 0; i < copies.n; i++)
			map_count_set(&s->copies, copies.v[i], map_count(&s->copies, copies.v[i]) + 1);
		s->spread.labels = pairs_value(&ct->config.labels, LABEL_SPREAD);
		s->choice.liking_counts = true;
	}
	for (size_t i = 0; s->spread.labels.n && i < copies.n; i++) {
		auto_arena a = ARENA_INIT;
		struct pairs labels = spread_labels(s, &a, copies.v[i]);

		spread_add(&s->spread, &labels);
	}
	return s->failed ? -1 : 0;
}

static void search_release(struct search *s)
{
	map_release(&s->spread.copies);
	map_release(&s->copies);
}

/* Adds to the refusal of a task what would let it run. */
static int add_remedy(struct search *s, struct err *e)
{
	struct arena *a = s->c->a;
	struct str remedy = STR("add a node, or ask for less in the service");
	struct node n = { 0 };

	if (s->closed.n && txn_get(s->c->t, a, key_make(a, KEY_NODE, s->closed, STR_NONE, STR_NONE), node_fields, &n, NULL) == 1)
		remedy = n.shutdown || str_is(n.state, "lost") ? arena_printf(a, "bring node %.*s back", STR_ARG(n.name)) :
			 arena_printf(a, "an operator can end a drain with `triton node activate %.*s`", STR_ARG(n.name));
	else if (s->better_home.n && node_get(s->c, s->better_home, &n, NULL) == 1)
		remedy = arena_printf(a, "move its volume with `triton volume move %.*s %.*s`", STR_ARG(s->tie.site->volume.name), STR_ARG(n.name));
	else if (s->tie.site && !is_tied_by_node_volume(s))
		remedy = arena_printf(a, "%s%.*s, which only node %.*s can reach; use a read-only bind or a " DRIVER_SHARED " volume", s->tie.cause,
		                      STR_ARG(str_head(s->tie.object, 100)), STR_ARG(s->tie.site->home.name));
	return err_set(e, e->code, "%s; %s", arena_cstr(a, str_of(e->msg)), remedy.p);
}

static int choose(struct command_env *c, struct container *ct, const struct container *old, bool may_serve, struct err *e)
{
	__attribute__((cleanup(search_release))) struct search s = { .c = c, .id = ct->id, .need = place_need_of(ct), .may_serve = may_serve,
		.account = ct->account, .nests = ct->nesting, .overcommits = ct->booking.overcommits, .memory_limit = ct->host.memory, .instead_of = old, .e = e };

	if (c->placement && ct->task.dormant)         /* a reservation takes no room */
		s.need = (struct place_need){ 0 };
	if ((ct->own.pool.n && pool_load(c, ct->own.pool, &s.pool, e)) || image_choice_load(c, ct, &s.images, e))
		return -1;
	if (pins(&s, ct, e) || nodes_lacking_address(c, ct, &s.lacks_address, e) || constraints_of(c->a, ct, &s.constraints, e) || affinities(&s, ct, e) ||
	    siblings_gather(&s, ct->account, e))
		return -1;
	for (size_t i = 0; i < s.constraints.n; i++)
		s.choice.liking_counts |= s.constraints.v[i].soft;
	if (ct->node.n && place_lost(c, ct->node)) {
		s.replaced = ct;
		s.choice.liking_counts = true;
	}
	if (apply_preferences(&s, ct, e) || (!place_done(&s.choice, true) && walk(&s, e)) || (!s.choice.found && offer_put_off(&s)) ||
	    rules_spent(&s.constraints, LABEL_CONSTRAINTS, e))
		return -1;
	if (!s.choice.found) {
		if (tally_all(&s, e))
			return -1;
		place_refused(&s.tally, &s.need, e);
		if (s.tally.n[PLACE_ARCHITECTURE])
			return image_choice_explain(c, &s.images, ct, e);
		if (c->placement)
			add_remedy(&s, e);
		return s.tally.n[PLACE_MEMORY] || s.tally.n[PLACE_CPU] ? booking_suggest_grant(c, ct, e) : -1;
	}
	ct->node = arena_str(c->a, s.choice.node);
	image_choice_apply(c, &s.images, ct);
	return 0;
}

/* A served volume is slower, so an ordinary one is served only where the container would be refused otherwise. */
int place_choose_instead_of(struct command_env *c, struct container *ct, const struct container *old, struct err *e)
{
	if (choose(c, ct, old, false, e) == 0)
		return 0;
	return ct->mounts.n && (e->code == EINVAL || e->code == ENOSPC) ? choose(c, ct, old, true, e) : -1;
}

int place_choose(struct command_env *c, struct container *ct, struct err *e)
{
	return place_choose_instead_of(c, ct, NULL, e);
}
