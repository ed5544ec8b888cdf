#include "dns/names.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/account/account.h"
#include "model/network/cns.h"
#include "model/project/deploy.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "model/container/link.h"
#include "model/node/listeners.h"
#include "model/project/project.h"
#include "model/service/service_endpoint.h"
#include "overlay/plan.h"
#include "store/view_records.h"

#include <stdlib.h>

#define INDEXES_MAX   64                              /* accounts; more, and all are forgotten */
#define ADDRESSES_MAX 64                              /* in one answer */
#define STORE_ADDRESSES 4
#define SHORT_ID      12
#define INDEX_QUICK_MS 20                             /* one that took longer to make stays for SHARE times as long: others ask, too */
#define INDEX_SHARE   20
#define EVENTS_BACK   1000                            /* revisions whose events are looked at; they are kept for ten times as many */

struct entry {
	struct str name, network;                     /* a service's name begins with '/', an instance's with ' ' */
	struct ip  ip;
	struct dns_server server;                     /* of a service that said its port */
	enum cns_rank rank;                           /* in that service */
	struct str node;                              /* of a service's member */
	struct str project;                           /* of a service that `triton deploy` has made */
};

struct deployed {                                     /* a service that `triton deploy` has made */
	struct str project;
	bool       compose;                           /* as in its spec */
};

struct index {
	struct arena  arena;
	struct entry *v;
	size_t        n;
	struct map    balanced;                       /* "<network>/<name>" of services that have an address there */
	struct map    deployed;                       /* name -> struct deployed */
	int64_t       revision, until_ms;
};

struct ask {
	struct dns_names   *names;
	struct view_txn    *t;
	struct arena       *a;
	struct str          network, account;
	struct dns_records *out;
	bool                ours;                     /* an address of ours: no business of the world's */
	struct str          starting;                 /* the asker's id, if its start is not committed yet */
	struct str          project;                  /* set: only its services count */
};

static void found(struct ask *k, struct ip ip)
{
	size_t i;

	for (i = 0; i < k->out->nips; i++)
		if (ip_eq(k->out->ips[i], ip))
			return;
	if (!k->out->ips)
		k->out->ips = arena_new_n(k->a, struct ip, ADDRESSES_MAX);
	if (k->out->nips < ADDRESSES_MAX)
		k->out->ips[k->out->nips++] = ip;
}

static void found_server(struct ask *k, const struct dns_server *s)
{
	if (!s->port || k->out->nservers == ADDRESSES_MAX)
		return;
	if (!k->out->servers)
		k->out->servers = arena_new_n(k->a, struct dns_server, ADDRESSES_MAX);
	k->out->servers[k->out->nservers] = *s;
	k->out->servers[k->out->nservers++].target = arena_str(k->a, s->target);
}

static bool runs(const struct ask *k, const struct container *c)
{
	return container_is_running(c) || str_eq(c->id, k->starting);
}

static void found_on(struct ask *k, const struct container *c)
{
	const struct endpoint_settings *ep = runs(k, c) ? container_endpoint(c, k->network) : NULL;
	struct ip ip;

	if (ep && ip_parse(ep->ip, &ip))
		found(k, ip);
	if (ep && ip_parse(endpoint_named_ip6(ep), &ip))
		found(k, ip);
}

/* --- aliases and services: an index by account, made again when the state has changed ------------------- */

static struct entry *index_add(struct index *x, struct str name, struct str network, struct ip ip)
{
	x->v = arena_more(&x->arena, x->v, x->n, sizeof *x->v);
	x->v[x->n] = (struct entry){ .name = arena_str(&x->arena, name), .network = arena_str(&x->arena, network), .ip = ip, .rank = CNS_HEALTHY };
	return &x->v[x->n++];
}

static struct str index_name(struct arena *a, char kind, struct str name)
{
	struct str label = cns_label(a, name);

	return arena_printf(a, "%c%.*s", kind, STR_ARG(label));
}

static void index_services(struct index *x, struct arena *a, const struct container *c, const struct endpoint_settings *ep, struct ip ip)
{
	struct cns_services all = cns_services(a, c);
	enum cns_rank rank = cns_rank(c);

	for (size_t i = 0; rank != CNS_OUT && i < all.n; i++) {
		const struct cns_service *s = &all.v[i];
		struct entry *to = index_add(x, index_name(a, '/', s->name), ep->network_id, ip);

		to->rank = rank;
		to->node = arena_str(&x->arena, c->node);
		if (s->port && ip.family == 4)            /* once for each container */
			to->server = (struct dns_server){ arena_printf(&x->arena, "%.*s.%.*s", STR_ARG(c->name), STR_ARG(ep->network)),
				s->port, s->priority, s->weight };
	}
}

static struct deployed deployed_as(const struct index *x, struct str service)
{
	const struct deployed *d = map_get(&x->deployed, service);

	return d ? *d : (struct deployed){ 0 };
}

static struct entry *index_add_shared(struct index *x, struct str service, struct str name, struct str network, struct ip ip)
{
	struct entry *to = index_add(x, name, network, ip);

	to->project = deployed_as(x, service).project;
	return to;
}

/* The names that a task shares with the others of its service lead to it only while it is in rotation, or in a project
 * while none is. */
static void index_task(struct index *x, struct arena *a, const struct container *c, const struct endpoint_settings *ep, struct ip ip)
{
	const struct str *service = pairs_get(&c->config.labels, STR(LABEL_SERVICE_NAME));
	enum cns_rank rank = c->task.serving ? CNS_HEALTHY : CNS_UNHEALTHY;
	bool named = service && (c->task.serving || (c->task.id.n && deployed_as(x, *service).compose));

	for (size_t i = 0; named && i <= ep->aliases.n; i++) {
		struct str name = cns_lower(a, i ? ep->aliases.v[i - 1] : *service);

		if (!map_get(&x->balanced, arena_printf(a, "%.*s/%.*s", STR_ARG(ep->network_id), STR_ARG(*service))))
			index_add_shared(x, *service, name, ep->network_id, ip)->rank = rank;
		index_add_shared(x, *service, arena_printf(a, "tasks.%.*s", STR_ARG(name)), ep->network_id, ip)->rank = rank;
	}
}

static void index_container(struct index *x, struct arena *a, const struct container *c)
{
	size_t i, j;
	struct ip ip;

	for (i = 0; i < 2 * c->endpoints.n; i++) {
		const struct endpoint_settings *ep = &c->endpoints.v[i / 2];

		if (!ip_parse(i % 2 ? endpoint_named_ip6(ep) : ep->ip, &ip))
			continue;
		if (!str_eq(c->name, cns_lower(a, c->name)))  /* by_name() would not find it */
			index_add(x, cns_lower(a, c->name), ep->network_id, ip);
		index_task(x, a, c, ep, ip);
		for (j = 0; !c->task.id.n && j < ep->aliases.n; j++)
			index_add(x, cns_lower(a, ep->aliases.v[j]), ep->network_id, ip);
		if (c->config.hostname.n && !str_starts(c->id, c->config.hostname))
			index_add_shared(x, pairs_value(&c->config.labels, LABEL_SERVICE_NAME), cns_lower(a, c->config.hostname), ep->network_id, ip);
		if (cns_is_disabled(c))
			continue;
		index_add(x, index_name(a, ' ', c->name), ep->network_id, ip);
		index_add(x, index_name(a, ' ', cns_uuid(a, c)), ep->network_id, ip);
		index_services(x, a, c, ep, ip);
	}
}

static void index_vip(struct index *x, struct arena *a, struct str service, const struct endpoint_settings *vip, struct str address)
{
	struct ip ip;

	for (size_t i = 0; ip_parse(address, &ip) && i <= vip->aliases.n; i++)
		index_add_shared(x, service, cns_lower(a, i ? vip->aliases.v[i - 1] : service), vip->network_id, ip);
}

static int index_endpoints(struct index *x, struct ask *k, struct err *e)
{
	struct { struct service_endpoint *v; size_t n; } all = { 0 };
	auto_arena a = ARENA_INIT;

	if (view_list(k->t, &a, key_prefix(&a, KEY_ENDPOINT, k->account, STR_NONE), service_endpoint_brief_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct service_endpoint *s = all.v; s < all.v + all.n; s++)
		for (size_t i = 0; i < s->vips.n; i++) {
			index_vip(x, &a, s->name, &s->vips.v[i], s->vips.v[i].ip);
			index_vip(x, &a, s->name, &s->vips.v[i], endpoint_named_ip6(&s->vips.v[i]));
			map_put(&x->balanced, arena_printf(&a, "%.*s/%.*s", STR_ARG(s->vips.v[i].network_id), STR_ARG(s->name)), x);
		}
	return 0;
}

static int index_deployed(struct index *x, struct ask *k, struct err *e)
{
	auto_records all = view_records(k->t, key_prefix(k->a, KEY_SERVICE, k->account), service_fields, e);
	struct service s;

	while (RECORDS_NEXT(&all, &s)) {
		struct deployed *d;

		/* The tasks of a removed one still look up names while they stop. */
		if (!pairs_get(&s.spec.labels, STR(LABEL_DEPLOY_SERVICE)) || (s.removed && map_get(&x->deployed, s.spec.name)))
			continue;
		d = arena_new(&x->arena, struct deployed);
		d->project = arena_str(&x->arena, pairs_value(&s.spec.labels, LABEL_STACK));
		d->compose = s.spec.compose && !s.removed;
		map_put(&x->deployed, s.spec.name, d);
	}
	return all.failed ? -1 : 0;
}

static int index_build(struct index *x, struct ask *k, struct err *e)
{
	struct str prefix = key_prefix(k->a, "c", k->account, STR_NONE);
	int64_t took = clock_cpu_ms();                /* of work: on a busy machine the smallest index waits for a processor, and would be old */

	if (index_deployed(x, k, e) || index_endpoints(x, k, e))
		return -1;
	auto_records s = view_records(k->t, prefix, container_cns_fields, e);
	struct container c;

	while (RECORDS_NEXT(&s, &c))
		if (container_is_running(&c))
			index_container(x, &s.a, &c);
	if (s.failed)
		return -1;
	took = clock_cpu_ms() - took;
	x->until_ms = took < INDEX_QUICK_MS ? 0 : clock_mono_ms() + INDEX_SHARE * took;
	return 0;
}

static void index_free(struct index *x)
{
	map_release(&x->balanced);
	map_release(&x->deployed);
	arena_release(&x->arena);
	free(x);
}

static void forget_all(struct dns_names *n)
{
	size_t at = 0;
	struct str key;
	void *val;

	while (map_next(&n->indexes, &at, &key, &val))
		index_free(val);
	map_release(&n->indexes);
	n->indexes = (struct map){ 0 };
}

struct happened { struct str type, action, account; };
static const struct field happened_fields[] = {       /* of event_fields */
	FIELD(1, happened, type,    "type",    0),
	FIELD(2, happened, action,  "action",  0),
	FIELD(4, happened, account, "account", 0),
	FIELD_END
};

/* Is the index as one that were made now? Events tell of all that changes names: of other accounts, of probes and of what is not a
 * container there are many more. */
static bool is_current(struct ask *k, const struct index *x, int64_t now)
{
	bool same = x->revision <= now && now - x->revision <= EVENTS_BACK && view_has_events_since(k->t, x->revision);
	struct err ignored;

	if (!same)
		return false;
	auto_records s = view_keys_from(k->t, STR("e/"), arena_printf(k->a, "e/%020lld/", (long long)x->revision + 1), &ignored);

	if (s.failed)
		return false;
	while (same && view_keys_next(&s)) {
		struct happened h = { 0 };

		same = rec_decode(k->a, s.val, happened_fields, &h, &ignored) == 0 &&
		       (!str_eq(h.account, k->account) || str_starts(h.action, STR("exec_")) ||
			(!str_is(h.type, "container") && !str_is(h.type, "network") && !str_is(h.type, "service")));
	}
	return same;
}

static const struct index *index_of(struct ask *k, struct err *e)
{
	struct dns_names *n = k->names;
	struct index *x = map_get(&n->indexes, k->account);
	int64_t now = view_revision(k->t);

	if (x && clock_mono_ms() < x->until_ms)
		return x;
	if (x && (x->revision == now || is_current(k, x, now))) {
		x->revision = now;
		return x;
	}
	if (x)
		index_free(map_del(&n->indexes, k->account));
	if (n->indexes.n >= INDEXES_MAX)
		forget_all(n);
	x = calloc(1, sizeof *x);
	if (!x)
		abort();
	x->revision = now;
	if (index_build(x, k, e)) {
		index_free(x);
		return NULL;
	}
	map_put(&n->indexes, k->account, x);
	return x;
}

static const struct field node_state_fields[] = { FIELD(17, node, state, "state", 0), FIELD_END };

/* The loss of a node is no event of the account, so the index does not know of it. */
static enum cns_rank rank_of(struct ask *k, const struct entry *member)
{
	struct node n = { 0 };
	struct err ignored;

	if (member->node.n)
		view_get(k->t, k->a, key_make(k->a, "d", member->node, STR_NONE, STR_NONE), node_state_fields, &n, &ignored);
	return str_is(n.state, "lost") ? CNS_NODE_LOST : member->rank;
}

/* The names that the index will have for the asker, but for those of services, which depend on health. */
static int by_starting_asker(struct ask *k, struct str name, struct err *e)
{
	struct container c = { 0 };
	struct index own = { 0 };

	if (view_get(k->t, k->a, key_make(k->a, "c", k->account, k->starting, STR_NONE), container_cns_fields, &c, e) < 0)
		return -1;
	c.task.serving = false;
	index_container(&own, k->a, &c);
	for (size_t i = 0; i < own.n; i++)
		if (str_eq(own.v[i].name, name) && str_eq(own.v[i].network, k->network))
			found(k, own.v[i].ip);
	arena_release(&own.arena);
	return 0;
}

static int by_index(struct ask *k, struct str name, struct err *e)
{
	const struct index *x = index_of(k, e);
	enum cns_rank best = CNS_OUT;
	size_t i;

	if (!x)
		return -1;
	for (i = 0; i < x->n; i++)
		if (str_eq(x->v[i].name, name) && str_eq(x->v[i].network, k->network) && (!k->project.n || str_eq(x->v[i].project, k->project))) {
			enum cns_rank rank = rank_of(k, &x->v[i]);

			if (rank < best)
				continue;
			if (rank > best)
				k->out->nips = k->out->nservers = 0;
			best = rank;
			found(k, x->v[i].ip);
			found_server(k, &x->v[i].server);
		}
	return k->starting.n ? by_starting_asker(k, name, e) : 0;
}

/* --- one container -------------------------------------------------------------------------------------- */

static int by_id(struct ask *k, struct str id, struct err *e)
{
	struct container c = { 0 };
	int got = view_get(k->t, k->a, key_make(k->a, "c", k->account, id, STR_NONE), container_brief_fields, &c, e);

	if (got == 1)
		found_on(k, &c);
	return got < 0 ? -1 : 0;
}

static int by_name(struct ask *k, struct str name, struct err *e)
{
	struct str id;
	int got;

	if (str_find(name, '/') >= 0 || name.n > 255)
		return 0;
	got = view_get_raw(k->t, k->a, key_make(k->a, "n", k->account, name, STR_NONE), &id, e);
	return got < 0 ? -1 : got ? by_id(k, id, e) : 0;
}

static int by_short_id(struct ask *k, struct str name, struct err *e)
{
	struct str prefix;
	struct pair first;
	int found;

	if (name.n < SHORT_ID || name.n > 64 || !str_is_hex(name, name.n))
		return 0;
	prefix = arena_printf(k->a, "%.*s%.*s", STR_ARG(key_prefix(k->a, "c", k->account, STR_NONE)), STR_ARG(name));
	if ((found = view_first(k->t, prefix, prefix, &first, e)) <= 0)
		return found;
	return first.key.n > 64 ? by_id(k, arena_str(k->a, str_drop(first.key, first.key.n - 64)), e) : 0;
}

/* Container names may have capital letters, DNS has none: the name as asked for first, which is how most are written. */
static int by_any_name(struct ask *k, struct str name, struct err *e)
{
	if (by_name(k, name, e) || (!k->out->nips && by_short_id(k, name, e)))
		return -1;
	return k->out->nips ? 0 : by_index(k, name, e);
}

static int by_address(struct ask *k, const struct network *net, struct ip ip, struct err *e)
{
	struct container c = { 0 };
	char text[IP_TEXT_MAX];
	struct str id;
	int got;

	got = view_get_raw(k->t, k->a, key_make(k->a, "A", k->network, ip_format(ip, text), STR_NONE), &id, e);
	if (got == 1)
		got = view_get(k->t, k->a, key_make(k->a, "c", k->account, id, STR_NONE), container_brief_fields, &c, e);
	if (got == 1 && runs(k, &c))
		strs_add(k->a, &k->out->names, arena_printf(k->a, "%.*s.%.*s", STR_ARG(c.name), STR_ARG(net->name)));
	return got < 0 ? -1 : 0;
}

/* --- a query -------------------------------------------------------------------------------------------- */

static bool is_cns_name(struct ask *k, struct str name, struct str *indexed, struct str *account)
{
	bool service = dns_cns_name(name, k->names->zone, "svc", indexed, account);

	if (!service && !dns_cns_name(name, k->names->zone, "inst", indexed, account))
		return false;
	*indexed = index_name(k->a, service ? '/' : ' ', *indexed);
	return true;
}

static bool is_own_account(struct ask *k, struct str login_or_id)
{
	struct account own = { 0 };
	struct err ignored;

	return str_eq(login_or_id, k->account) ||
	       (view_get(k->t, k->a, key_make(k->a, "a", k->account, STR_NONE, STR_NONE), account_fields, &own, &ignored) == 1 &&
		str_eq(login_or_id, own.id));
}

/* What a client outside would get. The names of other accounts are secret unless the operator publishes the zone. */
static int by_public_name(struct ask *k, struct str name, struct err *e)
{
	struct public_zone *p = &k->names->public;
	bool published = p->config.self.family || p->config.servers.n;
	struct str indexed, account;
	const struct zone_name *n;
	const struct zone *z;
	struct ip ip;

	if (is_cns_name(k, name, &indexed, &account) ? !published && !is_own_account(k, account) : !published || !dns_reverse(name, &ip))
		return 0;
	z = public_zone_get(p, k->t, k->names->zone, e);
	if (!z)
		return -1;
	n = zone_find(z, name);
	for (const struct zone_record *r = n ? n->records : NULL; r; r = r->next)
		if (r->ip.family)
			found(k, r->ip);
		else if (r->type == DNS_SRV)
			found_server(k, &r->data);
		else if (r->type == DNS_PTR)
			strs_add(k->a, &k->out->names, arena_str(k->a, r->data.target));
	return 0;
}

static int lookup(struct ask *k, const struct network *net, struct str name, struct err *e)
{
	struct str indexed, account, tail = arena_printf(k->a, ".%.*s", STR_ARG(cns_lower(k->a, net->name)));

	if (is_cns_name(k, name, &indexed, &account)) {
		k->out->ttl = CNS_TTL;
		return is_own_account(k, account) ? by_index(k, indexed, e) : 0;
	}
	if (by_any_name(k, name, e))
		return -1;
	if (!k->out->nips && name.n > tail.n && str_ends(name, tail))   /* "web.mynetwork" */
		return by_any_name(k, str_head(name, name.n - tail.n), e);
	return 0;
}

/* Several containers of one name: another one first each time. */
static void rotate(struct dns_records *r)
{
	size_t i, first = r->nips > 1 ? rand_u64() % r->nips : 0;
	struct ip copy[ADDRESSES_MAX];

	if (!first)
		return;
	memcpy(copy, r->ips, r->nips * sizeof *copy);
	for (i = 0; i < r->nips; i++)
		r->ips[i] = copy[(first + i) % r->nips];
}

static const struct field asker_host_fields[] = { FIELD(15, host_config, dns, "Dns", 0), FIELD_END };
static const struct field asker_config_fields[] = { FIELD(22, container_config, labels, "Labels", 0), FIELD_END };
static const struct field asker_fields[] = {          /* of container_fields */
	FIELD(1, container, id, "id", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(6, container, config, "config", 0, asker_config_fields),
	FIELD_OBJ(7, container, host, "host", 0, asker_host_fields),
	FIELD_LIST(13, container, endpoints, "endpoints", 0, endpoint_settings_fields, struct endpoint_settings),
	FIELD(20, container, want, "want", 0),
	FIELD(40, container, status, "status", 0),
	FIELD(85, container, link_ids, "link_ids", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END
};

/* The networks of the container that asks, the one whose name server it asked first. A stranger (the node itself) is on this one
 * only. */
static struct strs networks_of(struct ask *k, struct ip asker, struct container *c)
{
	struct strs l = { 0 };
	char text[IP_TEXT_MAX];
	struct str id;
	struct err ignored;
	size_t i;

	strs_add(k->a, &l, k->network);
	if (view_get_raw(k->t, k->a, key_make(k->a, "A", k->network, ip_format(asker, text), STR_NONE), &id, &ignored) != 1 ||
	    view_get(k->t, k->a, key_make(k->a, "c", k->account, id, STR_NONE), asker_fields, c, &ignored) != 1)
		return l;
	for (i = 0; i < c->endpoints.n; i++)
		if (!str_eq(c->endpoints.v[i].network_id, k->network))
			strs_add(k->a, &l, c->endpoints.v[i].network_id);
	return l;
}

/* --link: names that only this container knows. */
static int by_link(struct ask *k, const struct container *asker, struct str name, struct err *e)
{
	const struct endpoint_settings *ep = container_endpoint(asker, k->network);
	struct str target, alias;
	size_t i;

	for (i = 0; ep && i < ep->links.n && !k->out->nips; i++) {
		const struct str *bound;

		link_cut(ep->links.v[i], &target, &alias);
		if (!str_eq_nocase(alias, name))
			continue;
		bound = ep == container_bridge(asker) ? pairs_get(&asker->link_ids, alias) : NULL;
		if ((bound && by_id(k, *bound, e)) || (!k->out->nips && by_name(k, target, e)) ||
		    (!k->out->nips && by_any_name(k, cns_lower(k->a, target), e)))
			return -1;
	}
	return 0;
}

static const struct field network_named_fields[] = {  /* of network_fields */
	FIELD(2,  network, name,     "name",     0),
	FIELD(5,  network, subnet,   "subnet",   0),
	FIELD(6,  network, gateway,  "gateway",  0),
	FIELD(8,  network, internal, "internal", 0),
	FIELD(10, network, labels,   "labels",   0),
	FIELD(18, network, subnet6,  "subnet6",  0),
	FIELD_END
};

static bool is_store_name(const struct ask *k, struct str name)
{
	struct str store = arena_printf(k->a, STORE_LABEL ".%.*s", STR_ARG(k->names->zone)), bucket, parent;

	return str_eq(name, store) || (str_cut(name, '.', &bucket, &parent) && str_eq(parent, store));
}

/* First the gateway, which leads to the asker's own node and so is lost only with the asker. Clients go on to the other nodes while its serve
 * restarts. */
static int by_store_name(struct ask *k, const struct container *asker, const struct network *net, struct err *e)
{
	struct nodes all = { 0 };
	struct str host, port;
	struct ip ip;

	if (view_list(k->t, k->a, STR("d/"), node_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (str_eq(n->id, asker->node) && listeners_find(&n->listeners, "manta").port && ip_parse(net->gateway, &ip))
			found(k, ip);
	for (const struct node *n = all.v; n < all.v + all.n && k->out->nips < STORE_ADDRESSES; n++)
		if (!str_eq(n->id, asker->node) && !str_is(n->state, "lost") && host_port_cut(n->address, &host, &port) && ip_parse(host, &ip) &&
		    bound_covers(listeners_find(&n->listeners, "manta"), ip))
			found(k, ip);
	return 0;
}

/* On k->network. */
static int answer_on(struct ask *k, const struct container *asker, const struct dns_query *q, enum resolver_answer *what, struct err *e)
{
	struct network net = { 0 };
	struct cidr subnet;
	struct ip ip;
	int got = view_get(k->t, k->a, key_make(k->a, "N", k->account, k->network, STR_NONE), network_named_fields, &net, e);

	if (got <= 0)
		return got;
	net.internal |= pairs_get(&net.labels, STR(LABEL_OFFLINE)) != NULL;
	if (!net.internal)
		*what = RESOLVER_UNKNOWN;
	if (dns_reverse(q->name, &ip)) {
		if (!cidr_parse(ip.family == 6 ? net.subnet6 : net.subnet, &subnet) || !cidr_has(subnet, ip))
			return 0;
		k->ours = true;
		return by_address(k, &net, ip, e);
	}
	if (!net.internal && is_store_name(k, q->name))
		return by_store_name(k, asker, &net, e);
	return by_link(k, asker, q->name, e) || (!k->out->nips && lookup(k, &net, q->name, e)) ? -1 : 0;
}

/* Compose files do list 127.0.0.11 under dns. A query that was forwarded there would come back for ever. */
static bool is_this_server(const struct container *c, struct ip ip)
{
	struct ip gateway;

	for (size_t i = 0; i < c->endpoints.n; i++)
		if (ip_parse(c->endpoints.v[i].gateway, &gateway) && ip_eq(ip, gateway))
			return true;
	return ip_v4(ip) == OVERLAY_RESOLVER;
}

static struct dns_upstreams upstreams_of(const struct container *c)
{
	struct dns_upstreams up = { .container = c->id };

	for (size_t i = 0; i < c->host.dns.n && i < 2 * DNS_UPSTREAMS && up.n < DNS_UPSTREAMS; i++)
		up.n += ip_parse(c->host.dns.v[i], &up.v[up.n]) && !is_this_server(c, up.v[up.n]);
	return up;
}

/* A server may bind its service's name, and a health check may ask it. */
static int by_own_name(struct ask k, const struct container *asker, struct strs networks, struct str name, struct err *e)
{
	const struct index *x;

	for (size_t i = 0; asker->task.id.n && i < networks.n && !k.out->nips; i++) {
		const struct endpoint_settings *ep = container_endpoint(asker, networks.v[i]);

		k.network = networks.v[i];
		for (size_t j = 0; ep && j < ep->aliases.n; j++) {
			if (!str_eq_nocase(ep->aliases.v[j], name))
				continue;
			if (!(x = index_of(&k, e)))
				return -1;
			if (deployed_as(x, pairs_value(&asker->config.labels, LABEL_SERVICE_NAME)).compose)
				found_on(&k, asker);
		}
	}
	return 0;
}

/* Two projects on one network may each have a "db". So the asker's own project comes first, on any of its networks. */
static int by_own_project(struct ask k, const struct container *asker, struct strs networks, struct str name, struct err *e)
{
	const struct pairs *labels = &asker->config.labels;
	const struct str *project = pairs_get(labels, STR(LABEL_STACK)) ?: pairs_get(labels, STR("com.docker.compose.project"));

	if (!project || !project->n)
		return 0;
	k.project = *project;
	k.starting = STR_NONE;
	for (size_t i = 0; i < networks.n && !k.out->nips; i++) {
		k.network = networks.v[i];
		if (by_index(&k, name, e))
			return -1;
	}
	return 0;
}

static int answer(struct ask *k, struct ip asker, const struct dns_query *q, enum resolver_answer *what, struct err *e)
{
	struct container c = { 0 };
	struct strs on = networks_of(k, asker, &c);
	size_t i;

	k->starting = c.want == WANT_RUNNING && !container_is_running(&c) ? c.id : STR_NONE;
	k->out->forward = upstreams_of(&c);
	*what = k->out->forward.n ? RESOLVER_UNKNOWN : RESOLVER_CLOSED; /* its own servers may be on an internal network */
	if (by_own_name(*k, &c, on, q->name, e) || by_own_project(*k, &c, on, q->name, e))
		return -1;
	for (i = 0; i < on.n && !k->out->nips && !k->out->names.n; i++) {
		k->network = on.v[i];
		if (answer_on(k, &c, q, what, e))
			return -1;
	}
	if (!k->out->nips && !k->ours && *what == RESOLVER_UNKNOWN && by_public_name(k, q->name, e))
		return -1;
	if (k->out->nips || k->out->names.n)
		*what = RESOLVER_FOUND;
	else if (k->ours)
		*what = RESOLVER_CLOSED;
	if (!is_store_name(k, q->name))
		rotate(k->out);
	return 0;
}

enum resolver_answer dns_names_lookup(void *ctx, struct arena *a, struct str network, struct str account, struct ip asker,
                                      const struct dns_query *q, struct dns_records *out)
{
	struct dns_names *n = ctx;
	enum resolver_answer what = RESOLVER_FAILED;
	auto_view t = { 0 };
	struct err e = { 0 };
	struct ask k = { .names = n, .t = &t, .a = a, .network = network, .account = account, .out = out };

	out->ttl = DNS_TTL;
	if (view_begin(n->view, &t, &e) || answer(&k, asker, q, &what, &e)) {
		log_failed("name lookup failed", &e, L("network", network));
		return RESOLVER_FAILED;
	}
	return what;
}

int dns_names_clients(struct dns_names *n, struct arena *a, struct str node, struct dns_clients *out, struct err *e)
{
	auto_view t = { 0 };
	struct str account;

	if (view_begin(n->view, &t, e))
		return -1;
	auto_records s = view_keys(&t, key_prefix(a, "u", node, STR_NONE), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct str id = s.val;
		auto_arena work = ARENA_INIT;
		struct container c = { 0 };

		if (view_get_raw(&t, &work, key_make(&work, "C", id, STR_NONE, STR_NONE), &account, NULL) != 1 ||
		    view_get(&t, &work, key_make(&work, "c", account, id, STR_NONE), container_fields, &c, NULL) != 1 || !container_is_running(&c) ||
		    !c.endpoints.n)
			continue;
		out->v = arena_more(a, out->v, out->n, sizeof *out->v);
		out->v[out->n] = upstreams_of(&c);
		out->v[out->n++].container = arena_str(a, id);
	}
	return 0;
}

void dns_names_release(struct dns_names *n)
{
	forget_all(n);
	zone_release(&n->public.zone);
}
