#include "node/volume/orphans.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "node/report.h"
#include "node/volume/removed.h"
#include "node/volume/transfer.h"
#include "os/path.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdio.h>

struct rescue {
	struct node_role *n;
	struct view_txn *t;
	struct arena *a;
	long long time_s;
};

/* fs/DIR/NAME becomes fs/orphans/TIME/DIR/NAME. */
static int keep(struct rescue *r, const char *dir, struct str name, struct err *e)
{
	const char *from = arena_printf(r->a, "fs/%s/%.*s", dir, STR_ARG(name)).p;
	struct str to = arena_printf(r->a, "fs/orphans/%lld/%s", r->time_s, dir);
	auto_fd parent = -1;

	if (faccessat(r->n->rt.data, from, F_OK, 0) && errno == ENOENT)
		return 0;
	parent = path_mkdirs(r->n->rt.data, to.p, 0700, e);
	if (parent < 0)
		return -1;
	if (renameat(r->n->rt.data, from, parent, arena_cstr(r->a, name)))
		return errno == ENOENT ? 0 : err_sys(e, "move %s to %s", from, to.p);
	log_warn("files that the state does not place on this node were set aside", L("name", name),
	         L("directory", to));
	return 0;
}

static int rescue_container(struct rescue *r, struct str id, struct err *e)
{
	struct container c = { 0 };
	struct str account;
	int found = view_get_raw(r->t, r->a, key_make(r->a, KEY_CONTAINER_OWNER, id), &account, e);

	if (found == 1)
		found = view_get(r->t, r->a, key_make(r->a, KEY_CONTAINER, account, id),
		                 container_place_fields, &c, e);
	if (found < 0)
		return -1;
	if (str_eq(c.node, r->n->id))
		return 0;
	/* It cannot run on: its name and address may be another container's by now. */
	return removed_set_aside_container(r->n, r->t, STR(""), id, e) ?: keep(r, "containers", id, e) ?: runtime_remove(&r->n->rt, STR(""), id, e);
}

static int keep_volume(struct rescue *r, struct str account, struct str name, struct err *e)
{
	return keep(r, arena_printf(r->a, "volumes/%.*s", STR_ARG(account)).p, name, e);
}

static int rescue_volume(struct rescue *r, struct str account, struct str name, struct err *e)
{
	struct volume v = { 0 };
	int orphan = 1;

	if (view_get(r->t, r->a, key_make(r->a, KEY_VOLUME, account, name), volume_fields, &v, e) <
	    0)
		return -1;
	if (str_eq(v.node, r->n->id))
		orphan = runtime_volume_is_stale(&r->n->rt, account, name, v.created.ns, e);
	if (orphan <= 0)
		return orphan;
	return removed_set_aside(r->n, r->t, account, name, e) ?: keep_volume(r, account, name, e);
}

/* The recovery may have undone a removal, or lost its record. */
static int rescue_removed(struct rescue *r, struct err *e)
{
	struct removed_volumes known;
	struct strs ids;

	if (removed_list(r->n, r->t, r->a, STR(""), &known, e))
		return -1;
	path_list(r->a, r->n->rt.data, REMOVED_DIR, &ids, NULL);
	for (size_t i = 0; i < ids.n; i++)
		if (!FIND_BY(&known, id, ids.v[i]) && keep(r, "removed", ids.v[i], e))
			return -1;
	return 0;
}

int orphans_rescue(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct rescue r = { n, t, &a, clock_wall_ns() / NS_PER_SECOND };
	struct strs ids = { 0 }, accounts, names;

	if (faccessat(n->rt.data, ORPHANS_MARKER, F_OK, 0))
		return errno == ENOENT ? 0 : err_sys(e, "look for " ORPHANS_MARKER);
	if (runtime_list(&a, &n->rt, &ids, e) ||
	    runtime_volume_list(&a, &n->rt, STR_NONE, &accounts, e))
		return -1;
	for (size_t i = 0; i < accounts.n; i++) {
		if (runtime_volume_list(&a, &n->rt, accounts.v[i], &names, e))
			return -1;
		for (size_t k = 0; k < names.n; k++)
			if (rescue_volume(&r, accounts.v[i], names.v[k], e))
				return -1;
	}
	for (size_t i = 0; i < ids.n; i++)
		if (rescue_container(&r, ids.v[i], e))
			return -1;
	if (keep(&r, ".", STR("moves"), e)) /* the recovery may have undone a switch */
		return -1;
	if (rescue_removed(&r, e))
		return -1;
	return unlinkat(n->rt.data, ORPHANS_MARKER, 0) ? err_sys(e, "remove " ORPHANS_MARKER) : 0;
}

int orphans_keep_volume(struct node_role *n, struct view_txn *t, struct str account,
                        struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct rescue r = { n, t, &a, clock_wall_ns() / NS_PER_SECOND };
	struct str value;
	int found = view_get_raw(t, &a, key_make(&a, KEY_ORPHAN, n->id, account, name), &value, e);

	if (found == 1 && staging_retain(n, t, TREE_VOLUME, account, name, e) == 1)
		return err_set(e, EAGAIN,
		               "the node is still setting aside an earlier volume of this name");
	return found == 1 ? rescue_volume(&r, account, name, e) : found;
}

int orphans_set_aside(struct node_role *n, struct str account, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct rescue r = { n, NULL, &a, clock_wall_ns() / NS_PER_SECOND };

	return keep_volume(&r, account, name, e);
}

void orphans_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	auto_records all = view_keys(t, key_prefix(&a, KEY_ORPHAN, n->id), NULL);
	struct str account;
	struct by_name volume;
	struct err e;

	while (view_keys_next(&all)) {
		str_cut(all.name, '/', &account, &volume.name);
		if (orphans_keep_volume(n, t, account, volume.name, &e))
			log_failed("a volume's files could not be set aside", &e,
			           L("volume", volume.name));
		else
			node_command(n, account, CMD_VOLUME_SET_ASIDE, by_name_fields, &volume,
			             NULL, NULL);
	}
}
