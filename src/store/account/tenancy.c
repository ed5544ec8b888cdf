#include "store/account/tenancy.h"

#include "base/clock.h"
#include "base/version.h"
#include "billing/money.h"
#include "model/container/vm.h"
#include "model/network/encryption.h"
#include "model/network/outgoing.h"
#include "store/cmd.h"

#include <errno.h>

int tenancy_load(struct command_env *c, struct tenancy *out, struct err *e)
{
	*out = (struct tenancy){ 0 };
	return txn_get(c->t, c->a, STR(KEY_TENANCY), tenancy_fields, out, e) < 0 ? -1 : 0;
}

int tenancy_read(struct view_txn *t, struct arena *a, struct tenancy *out, struct err *e)
{
	*out = (struct tenancy){ 0 };
	return view_get(t, a, STR(KEY_TENANCY), tenancy_fields, out, e) < 0 ? -1 : 0;
}

static int tenancy_save(struct command_env *c, const struct tenancy *t, struct err *e)
{
	return txn_put(c->t, STR(KEY_TENANCY), tenancy_fields, t, e);
}

/* --- prices --- */

/* The first price of a package holds for today. A change must not make the past dearer. */
static int package_price(struct command_env *c, const struct package *p, struct str per_gib,
                         struct err *e)
{
	struct price_history history = { 0 };
	struct price_text q = { .package = p->name };
	const struct price *today;
	int64_t price;

	if (price_parse(per_gib, &price, e) ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_PRICES, p->name), price_history_fields, &history,
	            e) < 0)
		return -1;
	today = price_on(&history, c->now_ns / NS_PER_DAY);
	q.from = today ? STR("tomorrow") : STR("today");
	q.running = price_format(c->a, price_of_memory(price, p->memory));
	q.stopped = price_format(c->a, today ? today->stopped : 0);
	return cmd_billing_price(c, &q, &(struct str){ 0 }, e);
}

int tenancy_price_package(struct command_env *c, const struct package *p, struct err *e)
{
	struct tenancy t;

	if (tenancy_load(c, &t, e))
		return -1;
	return t.price.n ? package_price(c, p, t.price, e) : 0;
}

static int price_set(struct command_env *c, struct tenancy *t, struct str text, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_PACKAGE "/"), package_fields, e);
	struct package p;
	int64_t price;

	t->price = STR_NONE;
	if (str_is(text, "none"))
		return 0;
	if (price_parse_per_gib(text, &price, e))
		return -1;
	t->price = price_format(c->a, price);
	while (SCAN_NEXT(&all, &p))
		if (package_price(c, &p, t->price, e))
			return -1;
	return all.rc;
}

/* --- the settings --- */

static int switch_check(const char *name, struct str value, struct err *e)
{
	if (value.n && !str_is(value, "on") && !str_is(value, "off"))
		return err_set(e, EINVAL, "%s is on or off", name);
	return 0;
}

static int encrypt_if_possible(struct command_env *c, struct err *e)
{
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (n->server && !str_is(n->wireguard, WIREGUARD_READY))
			return 0;
	return encryption_set(c, STR("on"), e);
}

static int block_check(struct command_env *c, struct str text, struct err *e)
{
	struct outgoing_block b;

	if (outgoing_parse(c->a, text, &b, e))
		return -1;
	if (b.private_ranges || b.exceptions.n)
		return records_require(c, RECORDS_0_9, "private or except: in block-outgoing", e);
	return 0;
}

int tenancy_set(struct command_env *c, const struct datacenter_settings *q, struct err *e)
{
	struct tenancy t;

	if (!settings_are_for_tenants(q))
		return 0;
	if (tenancy_load(c, &t, e) || switch_check("tenants", q->tenants, e) ||
	    switch_check("public-registries-only", q->public_only, e) ||
	    switch_check("emulated-vms", q->emulated_vms, e) ||
	    (q->emulated_vms.n && records_require(c, RECORDS_0_9, "emulated-vms", e)) ||
	    (q->block_outgoing.n && block_check(c, q->block_outgoing, e)) ||
	    (q->price.n && price_set(c, &t, q->price, e)))
		return -1;
	if (!t.on && str_is(q->tenants, "on") && !q->encryption.n && encrypt_if_possible(c, e))
		return -1;
	if (q->tenants.n)
		t.on = str_is(q->tenants, "on");
	if (q->block_outgoing.n)
		t.block_outgoing = q->block_outgoing;
	if (q->public_only.n)
		t.public_only = q->public_only;
	if (q->emulated_vms.n)
		t.emulated_vms = q->emulated_vms;
	return tenancy_save(c, &t, e);
}

int tenancy_close_private(struct command_env *c, struct err *e)
{
	struct tenancy t;

	if (tenancy_load(c, &t, e))
		return -1;
	if (!t.on || str_is(t.block_outgoing, OUTGOING_NONE))
		return 0;
	if (t.block_outgoing.n)
		t.block_outgoing =
			arena_printf(c->a, OUTGOING_PRIVATE ",%.*s", STR_ARG(t.block_outgoing));
	t.private_closed.ns = c->now_ns;
	return tenancy_save(c, &t, e);
}

/* --- virtual machines --- */

int tenancy_admit_vm(struct command_env *c, const struct container *ct, struct err *e)
{
	struct cluster dc = { 0 };
	struct tenancy t;

	if (!container_is_vm(ct))
		return 0;
	if (tenancy_load(c, &t, e) || cluster_load(c, &dc, e))
		return -1;
	return tenancy_check_vm(&t, dc.records, ct, e);
}

int tenancy_admit_vm_here(struct view_txn *t, struct arena *a, const struct container *ct,
                          struct err *e)
{
	struct cluster dc = { 0 };
	struct tenancy tenancy;

	if (tenancy_read(t, a, &tenancy, e) || view_cluster(t, a, &dc, e) < 0)
		return -1;
	return tenancy_check_vm(&tenancy, dc.records, ct, e);
}

/* --- limits --- */

int tenancy_set_limits(struct command_env *c, const struct limits *change, struct err *e)
{
	struct tenancy t;

	if (tenancy_load(c, &t, e))
		return -1;
	tenancy_limits_change(&t, change);
	return tenancy_save(c, &t, e);
}

int tenancy_limit_account(struct command_env *c, struct account *a, struct err *e)
{
	struct tenancy t = { 0 };
	struct nodes all = { 0 };

	if (!a->operator_ && (tenancy_load(c, &t, e) || (t.on && nodes_list(c, &all, e))))
		return -1;
	tenancy_limits_fill(&t, &all, &a->limits);
	return 0;
}
