/* Promises to tenants that do not hold. These are looked for only while the switch is on. */
#include "api/problem/list.h"

#include "billing/money.h"
#include "model/container/oom.h"
#include "model/container/sizing.h"
#include "model/network/outgoing.h"
#include "model/network/pool.h"
#include "sched/place.h"
#include "store/account/tenancy.h"
#include "store/view_records.h"

#include <stdlib.h>
#include <sys/param.h>

#define HOLDERS_NAMED 5
#define NEWS_NS       (7 * NS_PER_DAY)

void check_node_quotas(struct arena *a, const struct node_status *n, struct problem *p)
{
	if (n->server && !n->stale && !n->quotas)
		p->text = arena_printf(a,
		                       "it has no disk quotas, so a tenant is held only by pausing "
		                       "its containers; mount "
		                       "its data directory with prjquota, or replace it by `triton "
		                       "install --data-disk DEVICE --remove %.*s`",
		                       STR_ARG(n->name));
}

void check_node_io_shares(struct arena *a, const struct node_status *n, struct problem *p)
{
	if (n->io_problem.n)
		p->text = arena_printf(a,
		                       "it has no I/O shares, so one tenant can slow the others' "
		                       "disk: %.*s; keep its data on XFS on a local disk, and "
		                       "for NVMe boot with cgroup v2 and nvme_core.multipath=N",
		                       STR_ARG(n->io_problem));
}

int find_clear_text(struct problem_search *s, struct err *e)
{
	(void)e;
	if (s->dc->nodes.n > 1 && str_is(s->dc->encryption, "off"))
		problem_reportf(
			s, (struct problem){ .kind = STR("encryption"), .level = PROBLEM_NOTICE },
			"it is off, so tenants' traffic between nodes is clear text; give every "
			"kernel WireGuard, and run `triton datacenter set encryption on`");
	return 0;
}

int find_newly_closed_ranges(struct problem_search *s, struct err *e)
{
	struct outgoing_block block;
	struct tenancy t;

	if (tenancy_read(s->t, s->a, &t, e))
		return -1;
	if (!t.private_closed.ns || s->now_ns - t.private_closed.ns >= NEWS_NS ||
	    outgoing_parse(s->a, tenancy_block(&t), &block, NULL) || !block.private_ranges)
		return 0;
	problem_reportf(s, (struct problem){ .kind = STR("tenants"), .level = PROBLEM_NOTICE },
	                "since the upgrade, all private address ranges are closed to them; open "
	                "one with `triton datacenter set block-outgoing %.*s," OUTGOING_EXCEPT
	                "CIDR`",
	                STR_ARG(tenancy_block(&t).n < 1000 ? tenancy_block(&t) : STR("LIST")));
	return 0;
}

static bool has_pool(const struct problem_search *s)
{
	return view_count(s->t, STR(KEY_POOL "/"));
}

int find_missing_pool(struct problem_search *s, struct err *e)
{
	(void)e;
	if (!has_pool(s))
		problem_reportf(
			s, (struct problem){ .kind = STR("pool"), .level = PROBLEM_NOTICE },
			"there is none, so tenants share the nodes' addresses and ports; add "
			"one with `triton network add lan --subnet CIDR --range FIRST-LAST`");
	return 0;
}

int find_unlimited_accounts(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, STR(KEY_ACCOUNT "/"), account_fields, e);
	bool has_addresses = has_pool(s);
	struct account a;

	while (RECORDS_NEXT(&all, &a)) {
		struct str flags = arena_printf(
			&all.a, "%s%s%s%s%s", a.limits.containers ? "" : " --containers N",
			a.limits.memory ? "" : " --memory SIZE",
			a.limits.disk ? "" : " --disk SIZE",
			a.limits.addresses || !has_addresses ? "" : " --addresses N",
			a.limits.storage ? "" : " --storage SIZE");

		s->work++;
		if (flags.n && !a.operator_ && account_is_open(&a))
			problem_reportf(
				s, (struct problem){ .kind = STR("account"), .name = a.login },
				"it lacks limits, so it can take the room of the others; run "
				"`triton account limit %.*s%s`",
				STR_ARG(a.login), flags.p);
	}
	return all.failed ? -1 : 0;
}

/* --- what the containers of each account hold --- */

static const struct field holding_fields[] = {
	FIELD(3, container, account, "account", 0),
	FIELD_OBJ(12, container, resources, "resources", 0, resources_fields),
	FIELD(40, container, status, "status", 0),
	FIELD_OBJ(75, container, booking, "booking", 0, booking_fields),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

static int package_check_price(struct problem_search *s, struct str name, struct err *e)
{
	struct price_history history = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_PRICES, name), price_history_fields, &history,
	             e) < 0)
		return -1;
	if (!price_on(&history, s->now_ns / NS_PER_DAY))
		problem_reportf(
			s, (struct problem){ .kind = STR("package"), .name = name },
			"tenants use it for free; run `triton package price %.*s AMOUNT --from "
			"today`, or price all packages by the GiB-hour with `triton "
			"datacenter set price AMOUNT`",
			STR_ARG(name));
	return 0;
}

int find_unpriced_packages(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, STR(KEY_CONTAINER "/"), holding_fields, e);
	struct account owner = { 0 };
	struct strs seen = { 0 };
	struct container c;

	while (RECORDS_NEXT(&all, &c)) {
		s->work++;
		if (!c.resources.package.n || strs_has(&seen, c.resources.package))
			continue;
		if (!str_eq(owner.login, c.account)) {
			owner = (struct account){ 0 };
			if (view_get(s->t, s->a, key_make(s->a, KEY_ACCOUNT, c.account),
			             account_fields, &owner, e) < 0)
				return -1;
		}
		if (owner.operator_)
			continue;
		strs_add(s->a, &seen, arena_str(s->a, c.resources.package));
		if (package_check_price(s, c.resources.package, e))
			return -1;
	}
	return all.failed ? -1 : 0;
}

struct holder {
	struct str account;
	int64_t memory, stopped; /* bytes; the part of them that stopped containers hold */
};
DEFINE_LIST(holders, struct holder);

static int largest_first(const void *x, const void *y)
{
	const struct holder *a = x, *b = y;

	return (a->memory < b->memory) - (a->memory > b->memory) ?: str_cmp(a->account, b->account);
}

static int holders_read(struct problem_search *s, struct holders *out, struct err *e)
{
	auto_records all = view_records(s->t, STR(KEY_CONTAINER "/"), holding_fields, e);
	struct container c;

	while (RECORDS_NEXT(&all, &c)) {
		int64_t memory =
			c.booking.overcommits ? sizing_reservation(&c) : c.resources.memory;

		s->work++;
		if (c.task.retired || c.booking.released || !memory)
			continue;
		if (!out->n || !str_eq(out->v[out->n - 1].account, c.account))
			ARENA_APPEND(s->a, out,
			             (struct holder){ .account = arena_str(s->a, c.account) });
		out->v[out->n - 1].memory += memory;
		out->v[out->n - 1].stopped += container_is_running(&c) ? 0 : memory;
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, largest_first);
	return all.failed ? -1 : 0;
}

/* A node is full without room for the default package, or for a part of it if the node is small.
 * Returns 1 if all that take containers are, 0, or -1. */
static int nodes_are_full(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, STR(KEY_ROOM "/"), node_room_fields, e);
	struct node_room room;
	bool any = false;

	while (RECORDS_NEXT(&all, &room)) {
		const struct place_need need = {
			.size.memory = MAX(128 << 20, MIN(1 << 30, room.has.memory / 8)),
		};

		if (room_open(&room) && place_fits(&room, &need) != PLACE_MEMORY)
			return 0;
		any |= room_open(&room);
	}
	return all.failed ? -1 : any;
}

int find_reserved_memory(struct problem_search *s, struct err *e)
{
	struct holders all = { 0 };
	struct strs named = { 0 };
	int full = nodes_are_full(s, e);

	if (full <= 0 || holders_read(s, &all, e))
		return full ? -1 : 0;
	for (const struct holder *h = all.v; h < all.v + MIN(all.n, HOLDERS_NAMED); h++)
		strs_add(s->a, &named,
		         arena_printf(s->a, " %.*s holds %s (%s in stopped containers)",
		                      STR_ARG(h->account), oom_size(s->a, h->memory).p,
		                      h->stopped ? oom_size(s->a, h->stopped).p : "none"));
	if (named.n)
		problem_reportf(
			s, (struct problem){ .kind = STR("memory") },
			"nearly all of it is reserved, so new containers are refused:%s. Add a "
			"node, or have containers removed; `triton account list` shows all "
			"accounts",
			arena_cstr(s->a, strs_join(s->a, &named, ',')));
	return 0;
}
