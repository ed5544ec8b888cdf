#include "node/network/door_delivery.h"

#include "base/map_values.h"
#include "codec/rec.h"

#include <stdlib.h>
#include <sys/param.h>

#define FRAMING               16 /* bytes around an element of a list, at most */
#define PLAN_BYTES            (IPC_BODY_MAX - PLAN_ORDER_BYTES)
#define SITE_SECRETS_BYTES    (PLAN_SITE_SECRETS * (DOOR_SECRET_MAX + 256))
#define ROUTES_BYTES          (PLAN_BYTES - SITE_SECRETS_BYTES) /* so that secrets make progress too */
#define ACCOUNT_BYTES         (32 << 10)  /* then an account's further hosts wait */
#define ACCOUNT_SECRETS_BYTES (128 << 10) /* and its further secrets */
#define OPENED_PER_PLAN       16          /* sites with secrets; opening one takes 2 ms */
#define OPENED_PER_ACCOUNT    8

enum { UNCONFIRMED = 1, UNSENT }; /* values of `behind` */

struct delivered {
	struct buf account, routes; /* `routes` as they were encoded */
	struct map secrets;         /* secrets_id() of each site that has got them */
	bool lacks_secrets;
	bool wanted; /* while a plan is made */
};

struct host {
	struct str name, account, routes;
	const struct door_site *sites;
	size_t count;
	bool left_out;
};
DEFINE_LIST(hosts, struct host);

struct planner {
	struct delivery *d;
	struct arena *a;
	const struct delivery_wants *wants;
	struct door_plan *plan;
	size_t bytes, opened;
	struct map bytes_of, secret_bytes_of; /* by account */
	bool full; /* something waits for the plan's limits, not its account's */
};

static void delivered_drop(struct delivery *d, struct str host)
{
	struct delivered *had = map_del(&d->hosts, host);

	buf_release(&had->account);
	buf_release(&had->routes);
	map_release(&had->secrets);
	free(had);
}

static struct delivered *delivered_of(struct delivery *d, struct str host)
{
	struct delivered *had = map_get(&d->hosts, host);

	if (!had) {
		had = or_die(calloc(1, sizeof *had));
		had->account = had->routes = BUF_INIT(SIZE_MAX);
		map_put(&d->hosts, host, had);
	}
	return had;
}

void delivery_release(struct delivery *d)
{
	for (struct map_entry it = { 0 }; map_next_entry(&d->hosts, &it);)
		delivered_drop(d, it.key);
	map_release(&d->hosts);
	map_release(&d->behind);
	map_release(&d->settled);
	*d = (struct delivery){ 0 };
}

void delivery_doubt(struct delivery *d, struct str host)
{
	struct delivered *had = delivered_of(d, host);

	buf_release(&had->routes);
	map_release(&had->secrets);
	delivery_unsettle(d, buf_as_str(&had->account));
}

void delivery_unsettle(struct delivery *d, struct str account)
{
	map_del(&d->settled, account);
}

void delivery_confirm(struct delivery *d)
{
	for (struct map_entry it = { 0 }; map_next_entry(&d->behind, &it);)
		if (map_count(&d->behind, it.key) == UNCONFIRMED)
			map_del(&d->behind, it.key);
}

static void count_add(struct map *counts, struct str key, size_t n)
{
	map_count_set(counts, key, map_count(counts, key) + n);
}

static void behind_note(struct delivery *d, struct str account, size_t how)
{
	if (map_count(&d->behind, account) < how)
		map_count_set(&d->behind, account, how);
}

/* --- what there is to send --- */

static size_t host_bytes(const struct host *h)
{
	return h->routes.n + h->count * FRAMING;
}

static struct hosts hosts_of(struct arena *a, const struct door_sites *sites)
{
	struct hosts all = { 0 };

	for (size_t i = 0; i < sites->n;) {
		struct host h = { sites->v[i].host, sites->v[i].account, .sites = &sites->v[i] };
		auto_buf encoded = BUF_INIT(SIZE_MAX);

		for (; i < sites->n && str_eq(sites->v[i].host, h.name); i++, h.count++)
			rec_encode(&encoded, door_site_fields, &sites->v[i]);
		h.routes = arena_str(a, buf_as_str(&encoded));
		h.left_out = host_bytes(&h) > ROUTES_BYTES;
		ARENA_APPEND(a, &all, h);
	}
	return all;
}

/* Returns the bytes of all hosts that are not left out, and the account that has most of them. */
static size_t hosts_weigh(const struct hosts *all, struct str *largest)
{
	auto_map bytes_of = { 0 };
	size_t sum = 0, most = 0;

	for (const struct host *h = all->v; h < all->v + all->n; h++) {
		size_t own = map_count(&bytes_of, h->account) + host_bytes(h);

		if (h->left_out)
			continue;
		sum += host_bytes(h);
		map_count_set(&bytes_of, h->account, own);
		if (own > most) {
			most = own;
			*largest = h->account;
		}
	}
	return sum;
}

/* For an agent that needs all routes in one plan. Returns the bytes of those that stay. */
static size_t largest_accounts_leave_out(struct hosts *all)
{
	struct str largest = STR_NONE;
	size_t sum;

	while ((sum = hosts_weigh(all, &largest)) > ROUTES_BYTES)
		for (struct host *h = all->v; h < all->v + all->n; h++)
			h->left_out |= str_eq(h->account, largest);
	return sum;
}

/* --- one plan --- */

/* These come first, since they make room for others in the door. */
static void gone_add(struct planner *p, const struct hosts *all)
{
	struct delivered *had;

	for (const struct host *h = all->v; h < all->v + all->n; h++)
		if (!h->left_out && (had = map_get(&p->d->hosts, h->name)))
			had->wanted = true;
	for (struct map_entry it = { 0 }; map_next_entry(&p->d->hosts, &it);) {
		bool fits = !p->d->takes_changes || p->bytes + it.key.n + FRAMING <= PLAN_BYTES;

		had = it.val;
		if (had->wanted || delivery_is_settled(p->d, buf_as_str(&had->account))) {
			had->wanted = false;
			continue;
		}
		behind_note(p->d, buf_as_str(&had->account), fits ? UNCONFIRMED : UNSENT);
		p->plan->partial |= !fits;
		if (fits && p->d->takes_changes) {
			strs_add(p->a, &p->plan->gone, arena_str(p->a, it.key));
			p->bytes += it.key.n + FRAMING;
		}
		if (fits)
			delivered_drop(p->d, it.key);
	}
}

/* Empty if it has none. */
static struct str secrets_id(struct arena *a, const struct door_site *site)
{
	if (!site->version.n && !site->users_version.n)
		return STR_NONE;
	return arena_printf(a, "%.*s %.*s %.*s", STR_ARG(site->options.path),
	                    STR_ARG(site->version), STR_ARG(site->users_version));
}

static size_t pairs_bytes(const struct pairs *l)
{
	size_t bytes = 0;

	for (size_t i = 0; i < l->n; i++)
		bytes += l->v[i].key.n + l->v[i].val.n + FRAMING;
	return bytes;
}

/* These two return whether the plan has room. If not, they note that another must follow. */

static bool may_open(struct planner *p, struct str account)
{
	if (!p->wants->open)
		return false;
	if (map_count(&p->secret_bytes_of, account) < ACCOUNT_SECRETS_BYTES) {
		if (p->opened < OPENED_PER_PLAN && p->bytes + SITE_SECRETS_BYTES <= PLAN_BYTES)
			return true;
		p->full = true;
	}
	p->plan->partial = true;
	return false;
}

static bool may_add(struct planner *p, const struct host *h)
{
	bool is_early =
		door_host_is_wildcard(h->name) && map_count(&p->d->behind, h->account) == UNSENT;

	if (!is_early && map_count(&p->bytes_of, h->account) < ACCOUNT_BYTES) {
		if (p->bytes + host_bytes(h) <= PLAN_BYTES)
			return true;
		p->full = true;
	}
	p->plan->partial = true;
	return false;
}

static void secrets_add(struct planner *p, const struct door_site *wanted, struct door_site *site)
{
	size_t bytes;

	p->wants->open(p->wants->ctx, (size_t)(wanted - p->wants->sites.v), site);
	bytes = site->pem.n + site->users.n + pairs_bytes(&site->users_files) + FRAMING;
	p->bytes += bytes;
	p->opened++;
	count_add(&p->secret_bytes_of, site->account,
	          MAX(bytes, ACCOUNT_SECRETS_BYTES / OPENED_PER_ACCOUNT));
}

static void host_add(struct planner *p, const struct host *h)
{
	struct delivered *had = delivered_of(p->d, h->name);
	auto_map before = had->secrets;

	had->secrets = (struct map){ 0 };
	had->lacks_secrets = false;
	for (const struct door_site *wanted = h->sites; wanted < h->sites + h->count; wanted++) {
		struct str id = secrets_id(p->a, wanted);
		struct door_site site = *wanted;
		bool lacks = id.n && !map_count(&before, id);

		if (lacks && may_open(p, h->account)) {
			secrets_add(p, wanted, &site);
			lacks = false;
		}
		if (id.n && !lacks)
			map_count_set(&had->secrets, id, 1);
		had->lacks_secrets |= lacks;
		p->plan->sites.v[p->plan->sites.n++] = site;
	}
	buf_release(&had->account);
	buf_str(&had->account, h->account);
	buf_release(&had->routes);
	buf_str(&had->routes, h->routes);
}

static void host_consider(struct planner *p, const struct host *h)
{
	const struct delivered *had = map_get(&p->d->hosts, h->name);
	bool changed = !had || !str_eq(buf_as_str(&had->routes), h->routes);
	bool goes = !p->d->takes_changes ||
	            ((changed || (had->lacks_secrets && may_open(p, h->account))) && may_add(p, h));

	if (changed)
		behind_note(p->d, h->account, goes ? UNCONFIRMED : UNSENT);
	if (goes && p->d->takes_changes) {
		p->bytes += host_bytes(h);
		count_add(&p->bytes_of, h->account, host_bytes(h));
	}
	if (goes)
		host_add(p, h);
}

static void hosts_consider(struct planner *p, const struct hosts *all, bool wildcards)
{
	size_t first = p->d->turn;

	for (size_t i = 0; i < all->n; i++) {
		const struct host *h = &all->v[(first + i) % all->n];
		bool was_full = p->full;

		if (!h->left_out && door_host_is_wildcard(h->name) == wildcards)
			host_consider(p, h);
		if (p->full && !was_full)
			p->d->turn = (size_t)(h - all->v);
	}
}

/* An older door gets all routes each time, so no account is ever settled there. */
static void accounts_settle(struct delivery *d, const struct hosts *all)
{
	for (size_t i = 0; d->takes_changes && i < all->n; i++)
		map_count_set(&d->settled, all->v[i].account, 1);
	for (const struct host *h = all->v; h < all->v + all->n; h++) {
		const struct delivered *had = map_get(&d->hosts, h->name);

		if (h->left_out || !had || had->lacks_secrets ||
		    map_count(&d->behind, h->account) == UNSENT)
			delivery_unsettle(d, h->account);
	}
}

struct delivery_outcome delivery_plan(struct delivery *d, struct arena *a,
                                      const struct delivery_wants *wants, struct door_plan *plan)
{
	struct planner p = { d, a, wants, plan,
		             .bytes = pairs_bytes(&plan->nodes) + plan->proxies.n };
	struct hosts all = hosts_of(a, &wants->sites);
	struct delivery_outcome out = { 0 };

	plan->changes = d->takes_changes;
	plan->sites.v = arena_new_n(a, struct door_site, wants->sites.n);
	map_release(&d->behind);
	if (!d->takes_changes)
		p.bytes += largest_accounts_leave_out(&all);
	gone_add(&p, &all);
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].left_out)
			out.left_out = all.v[i].account;
	/* A wildcard that came before the names below it would get their requests, unguarded. */
	hosts_consider(&p, &all, false);
	hosts_consider(&p, &all, true);
	accounts_settle(d, &all);
	map_release(&p.bytes_of);
	map_release(&p.secret_bytes_of);
	out.bytes = p.bytes;
	return out;
}
