/* What a node role finds when it starts: shims that live on, records of containers that ran, files that nobody knows any more. */
#include "node/recover.h"

#include "base/log.h"
#include "codec/rec.h"
#include "node/service/ended_tasks.h"
#include "node/network/sync.h"
#include "node/container/life.h"
#include "node/network/net.h"
#include "node/volume/orphans.h"
#include "node/report.h"
#include "node/image/parts.h"
#include "node/volume/removed.h"
#include "node/volume/transfer.h"
#include "os/fd.h"
#include "runtime/build.h"
#include "store/view_records.h"

#include <errno.h>
#include <unistd.h>

/* 1: the state has a container of this id, `account` is its owner. */
static int known(struct arena *a, struct view_txn *t, struct str id, struct str *account, struct err *e)
{
	return view_get_raw(t, a, key_make(a, "C", id, STR_NONE, STR_NONE), account, e);
}

/* One whose socket is all that is left of it: the record tells the rest. */
static int shim_found(struct node_role *n, struct view_txn *t, struct str id, struct err *e)
{
	const struct local *l = map_get(&n->locals, id);
	auto_arena a = ARENA_INIT;
	struct str account = STR_NONE;
	auto_fd conn = -1;

	if ((l && l->watch_fd >= 0) || known(&a, t, id, &account, e) != 1)
		return 0;                             /* it was found before; or the sweep takes it away */
	conn = shim_connect(&n->rt, id, e);
	if (conn < 0 || shim_send(conn, &(struct shim_call){ .op = SHIM_WATCH }, -1, e))
		return err_is_shortage(e) ? -1 : 0;
	life_resume(n, t, id, account, fd_take(&conn));
	return 0;
}

/* All or none: a container whose shim is not found is killed. */
static int shims_find(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs ids;
	int rc = shim_list(&a, &n->rt, &ids, e);

	for (size_t i = 0; rc == 0 && i < ids.n; i++)
		rc = shim_found(n, t, ids.v[i], e);
	return rc;
}

/* A volume's record says where it is before its first container starts. */
int volume_sweep(struct node_role *n, struct view_txn *t, struct str account, struct str name, bool marks, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct volume v = { 0 };
	int found = view_get(t, &a, key_make(&a, "v", account, name, STR_NONE), volume_fields, &v, e);
	int gone = found < 0 ? -1 : !found || !str_eq(v.node, n->id), kept;

	if (!gone && marks)
		gone = runtime_volume_is_stale(&n->rt, account, name, v.created.ns, e);
	if (gone <= 0)
		return gone;
	kept = orphans_keep_volume(n, t, account, name, e) ? -1 : staging_retain(n, t, TREE_VOLUME, account, name, e);
	if (kept || faccessat(n->rt.data, key_make(&a, "fs/volumes", account, name, STR_NONE).p, F_OK, 0))
		return kept < 0 ? -1 : 0;
	log_warn("files of a volume that is not here any more are removed", L("account", account), L("volume", name));
	return runtime_volume_remove(&n->rt, account, name, e);
}

static void volumes_failed(struct node_role *n, const struct err *e)
{
	log_failed("the volumes' files cannot be swept", e);
	n->volumes_dirty = true;
}

void volumes_sweep(struct node_role *n, struct view_txn *t)
{
	bool marks = n->volumes_dirty;
	auto_arena a = ARENA_INIT;
	struct strs accounts, names;
	struct err e;

	n->volumes_dirty = false;
	if (runtime_volume_list(&a, &n->rt, STR_NONE, &accounts, &e))
		volumes_failed(n, &e);
	for (size_t i = 0; i < accounts.n; i++) {
		if (runtime_volume_list(&a, &n->rt, accounts.v[i], &names, &e))
			volumes_failed(n, &e);
		for (size_t k = 0; k < names.n; k++)
			if (volume_sweep(n, t, accounts.v[i], names.v[k], marks, &e))
				volumes_failed(n, &e);
	}
}

/* A RUN goes on when the roles are killed, and there is nobody any more who drives its build. */
static void build_over(struct node_role *n, const struct strs *builds, const struct container *c)
{
	const struct str *build = pairs_get(&c->config.labels, STR(LABEL_BUILD));
	struct container_remove in = { .id = c->id, .force = true, .volumes = true };

	if (build && strs_has(builds, *build) && c->want != WANT_REMOVED && c->status != STATUS_EXITED)
		node_command(n, c->account, CMD_CONTAINER_REMOVE, container_remove_fields, &in, NULL, NULL);
}

void recover_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct strs ids = { 0 }, gone = { 0 };
	struct str account;
	struct err e;

	if (runtime_list(&a, &n->rt, &ids, &e)) {
		log_failed("the containers' files cannot be listed", &e);
		return;
	}
	for (size_t i = 0; i < ids.n; i++) {
		int found = map_get(&n->locals, ids.v[i]) || strs_has(&gone, ids.v[i]) ? -1 : known(&a, t, ids.v[i], &account, &e);

		if (found == 1)
			ended_task_sweep(n, t, account, ids.v[i]);
		if (found != 0)
			continue;
		strs_add(&a, &gone, ids.v[i]);
		log_warn("files of a container that the state does not know are removed", L("id", ids.v[i]));
		if (removed_set_aside_container(n, t, STR(""), ids.v[i], &e) || runtime_remove(&n->rt, STR(""), ids.v[i], &e))
			log_failed("they could not be removed", &e, L("id", ids.v[i]));
	}
	volumes_sweep(n, t);
	orphans_sweep(n, t);
	staging_sweep(n, t);
	tracking_sweep(t);
	removed_look_soon(n);
}

struct own { struct container *v; size_t n; };

/* The state's containers on this node, by the ranges of user ids that they have here: those of all others would not fit into memory. */
static int own_read(struct node_role *n, struct view_txn *t, struct arena *a, struct own *out, struct err *e)
{
	struct str prefix = key_prefix(a, "u", n->id, STR_NONE), account;
	size_t room = view_count(t, prefix);
	auto_records s = view_keys(t, prefix, e);
	int found = 0;

	*out = (struct own){ arena_new_n(a, struct container, room), 0 };
	if (s.failed)
		return -1;
	while (found >= 0 && out->n < room && view_keys_next(&s)) {
		found = known(a, t, s.val, &account, e);
		if (found == 1)
			found = view_get(t, a, key_make(a, "c", account, s.val, STR_NONE), container_fields, &out->v[out->n], e);
		out->n += found == 1;
	}
	return found < 0 ? -1 : 0;
}

/* What became of one of this node's while there was no node role. */
static void recover_one(struct node_role *n, struct view_txn *t, const struct strs *builds, const struct container *c)
{
	struct err ignored;

	build_over(n, builds, c);
	if (!container_is_running(c)) {
		life_ended_untold(n, t, c);
		return;
	}
	if (c->want_paused && c->commit_pause)        /* the commit ended with the node role before this one */
		node_command(n, c->account, CMD_CONTAINER_UNPAUSE, by_id_fields, &(struct by_id){ c->id }, NULL, NULL);
	net_prepare(n, t, c, &ignored);
	life_ended_unseen(n, t, c);
}

int recover_check(const struct node_role *n, struct err *e)
{
	return n->recovered ? 0 : err_set(e, OP_TOO_EARLY, "the container's node is still starting; see triton node list and try again");
}

/* The first time perhaps without a leader: then what runs is looked for, since it may have to be stopped. What the state says of the rest
 * counts only when this node has registered. After a loss of power it begins with the last snapshot, or with nothing: until then it knows neither
 * what ran here nor whose the images are. */
void recover(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct own all = { 0 };
	struct strs builds;
	struct err e;

	if (n->settled || (n->recovered && !n->registered))
		return;
	if (view_begin(n->view, &t, &e) || (n->registered && orphans_rescue(n, &t, &e)) || own_read(n, &t, &a, &all, &e) || shims_find(n, &t, &e)) {
		log_failed("what runs on this node cannot be found out", &e);
		loop_stop(&n->loop);                  /* serve starts this role again, and it looks again */
		return;
	}
	n->recovered = true;
	if (!n->registered)
		return;
	n->settled = true;
	n->seen = view_revision(&t);
	n->remotes_dirty = n->images_dirty = n->volumes_dirty = true;
	if (build_roots_clear(&n->rt, &a, &builds, &e))
		log_failed("files of builds could not be removed", &e);
	for (size_t i = 0; i < all.n; i++)
		recover_one(n, &t, &builds, &all.v[i]);
	recover_sweep(n, &t);
	net_sweep(n, &t);
	if (!n->worker)                               /* it may not record an image, and gets what it needs from other nodes */
		repull_start(n);
	balance_begin(n);
	addresses_sync(n);
	n->ports_dirty = true;                        /* The first scan sets the ports. Only it knows those of the door and of other nodes. */
}
