/* Named and anonymous volumes. What is in them belongs to the node. */
#include "codec/rec.h"
#include "model/messages.h"
#include "model/volume/share.h"
#include "store/cmd.h"
#include "store/volume/migration.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/node_volume.h"
#include "store/project/failover.h"
#include "store/project/rerun.h"
#include "store/project/places.h"
#include "store/record.h"
#include "store/volume/removed.h"
#include "store/volume/restore.h"
#include "store/node/groups.h"

#include <errno.h>

static int volume_event(struct command_env *c, const struct volume *v, const char *action, struct err *e)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("driver"), v->driver);
	return event_put(c, &(struct event){ .type = STR("volume"), .action = str_of(action), .id = v->name,
	                 .account = v->account, .attributes = at }, e);
}

int volumes_event(struct command_env *c, const struct container *ct, const char *action, struct err *e)
{
	for (size_t i = 0; i < ct->mounts.n; i++) {
		const struct mount_point *m = &ct->mounts.v[i];
		struct pairs at = { 0 };

		if (!str_is(m->type, "volume"))
			continue;
		pairs_set(c->a, &at, STR("driver"), m->driver.n ? m->driver : STR("local"));
		pairs_set(c->a, &at, STR("container"), ct->id);
		if (str_eq(str_of(action), STR("mount"))) {
			pairs_set(c->a, &at, STR("destination"), m->destination);
			pairs_set(c->a, &at, STR("propagation"), m->propagation);
			pairs_set(c->a, &at, STR("read/write"), m->rw ? STR("true") : STR("false"));
		}
		if (event_put(c, &(struct event){ .type = STR("volume"), .action = str_of(action), .id = m->name, .account = ct->account,
		              .attributes = at }, e))
			return -1;
	}
	return 0;
}

/* All types but tmpfs are paths of the machine. api has refused them already, with a better sentence: whatever way leads around that
 * ends here. */
static int type_allowed(struct command_env *c, const struct volume *v, struct err *e)
{
	const struct str *type = pairs_get(&v->options, STR("type"));

	if (str_is(v->driver, DRIVER_SHARED) && type)
		return err_set(e, EINVAL, "the option type is for the driver local");
	return type && type->n && !str_is(*type, "tmpfs") ? operators_only(c, e) : 0;
}

int volume_load(struct command_env *c, struct str name, struct volume *v, struct err *e)
{
	int found = txn_get(c->t, c->a, key_make(c->a, "v", c->account, name, STR_NONE), volume_fields, v, e);

	return found == 0 ? err_set(e, ENOENT, "get %.*s" MSG_NO_SUCH_VOLUME, STR_ARG(str_head(name, 255))) : found < 0 ? -1 : 0;
}

int volume_save(struct command_env *c, const struct volume *v, struct err *e)
{
	return txn_put(c->t, key_make(c->a, "v", v->account, v->name, STR_NONE), volume_fields, v, e);
}

int volume_check_not_held(const struct volume *v, struct err *e)
{
	if (str_is(v->hold, HOLD_RESTORE))
		return err_set(e, EBUSY, "volume %.*s is being restored from a snapshot; if that was interrupted, remove it and create it again", STR_ARG(v->name));
	if (str_is(v->hold, HOLD_REPLACE))
		return err_set(e, EBUSY, "volume %.*s is being restored; if `triton volume list` says that this has failed, restore it again, or undelete it with --replace", STR_ARG(v->name));
	return v->hold.n ? err_set(e, EBUSY, "volume %.*s is switching to another node; try again in a moment", STR_ARG(v->name)) : 0;
}

int node_check_open(struct command_env *c, struct str id, struct str *name, struct err *e)
{
	struct node n = { 0 };
	int found = txn_get(c->t, c->a, key_make(c->a, "d", id, STR_NONE, STR_NONE), node_fields, &n, e);

	if (found <= 0)
		return found ? -1 : err_set(e, ENOSPC, "the target node was removed");
	*name = n.name;
	if (str_is(n.state, "lost") || node_is_leaving(&n))
		return err_set(e, ENOSPC, "node %.*s is %s; choose another", STR_ARG(n.name), str_is(n.state, "lost") ? "lost" : "drained");
	if (!group_takes_on(c, id, c->account))
		return err_set(e, ENOSPC, "node %.*s is in another group than account %.*s; choose another", STR_ARG(n.name), STR_ARG(c->account));
	return 0;
}

static bool has_home(const struct volume *v)
{
	return !volume_is_nfs(&v->options) && !volume_has_node_scope(&v->options);
}

int volume_ensure(struct command_env *c, struct volume *v, struct err *e)
{
	struct str key = key_make(c->a, "v", v->account, v->name, STR_NONE);
	struct volume old = { 0 };
	int rc;

	if (volume_name_check(v->name, e))
		return -1;
	rc = txn_get(c->t, c->a, key, volume_fields, &old, e);
	if (rc < 0)
		return -1;
	if (rc) {
		if (c->placement)             /* a task takes the volume as it is (store/service/volumes.h) */
			v->options.n = 0;
		if (volume_check_not_held(&old, e) || snapshot_plan_check_existing(&old, v, e))
			return -1;
		if (volume_has_two_copies(&v->options) && (!volume_has_two_copies(&old.options) || old.size != v->size))
			return err_set(e, EEXIST, "volume %.*s exists without two copies of this size; take a snapshot, and create a volume from it with -o copies=2,size=SIZE,from=SNAPSHOT",
			               STR_ARG(old.name));
		if (volume_has_node_scope(&v->options) && !volume_has_node_scope(&old.options))
			return err_set(e, EEXIST, "volume %.*s exists without scope=node; remove it, or choose another name", STR_ARG(old.name));
		if (!old.node.n && has_home(&old)) { /* made by `volume create`: its first container decides where it is */
			old.node = v->node;
			if (drbd_volume_create(c, &old, e))
				return -1;
		}
		if (old.disk < v->disk)
			old.disk = v->disk;
		*v = old;
		return txn_put(c->t, key, volume_fields, v, e);
	}
	if (type_allowed(c, v, e) || attributes_check("labels of a volume", &v->labels, e) || attributes_check("options of a volume", &v->options, e))
		return -1;
	if (event_time(c, &v->created.ns, e))         /* by this a node tells its files from those of an earlier one of the name */
		return -1;
	if (!has_home(v))
		v->node = STR_NONE;
	if (!v->driver.n)
		v->driver = STR("local");
	if (failover_admit(c, v, e) || volume_scope_admit(v, e) || volume_terms_apply(c, v, e) || drbd_volume_check_new(c, v, e) || drbd_volume_create(c, v, e))
		return -1;
	return txn_put(c->t, key, volume_fields, v, e) || snapshot_plan_create(c, v, e) || volume_event(c, v, "create", e) ? -1 : 0;
}

/* It is a new volume to the nodes. It gets its id back, and two copies are placed, once the files are there. */
int volume_recreate(struct command_env *c, struct volume *v, struct err *e)
{
	if (event_time(c, &v->created.ns, e) || failover_admit(c, v, e) || volume_scope_admit(v, e) || drbd_volume_check_new(c, v, e))
		return -1;
	return volume_save(c, v, e) || snapshot_plan_create(c, v, e) || volume_event(c, v, "create", e) ? -1 : 0;
}

/* Its files on a lost node may be newer than any snapshot. */
static int leave_home(struct command_env *c, const struct volume *v, struct str successor, struct err *e)
{
	return place_lost(c, v->node) ? removed_keep_lost(c, v, successor, e) : 0;
}

int volume_rehome(struct command_env *c, struct volume *v, struct str node, struct err *e)
{
	bool moves = !str_eq(v->node, node);

	if (moves && (node_volume_check_arrival(c, v->name, node, e) || leave_home(c, v, node, e)))
		return -1;
	v->node = node;
	if (moves && drbd_volume_rehome(c, v, e))
		return -1;
	return volume_save(c, v, e);
}

static int drop(struct command_env *c, struct str account, struct str name, bool keep, struct err *e)
{
	struct str key = key_make(c->a, "v", account, name, STR_NONE);
	struct volume v = { 0 };
	int rc = txn_get(c->t, c->a, key, volume_fields, &v, e);

	if (rc <= 0)
		return rc;
	if (keep ? removed_keep(c, &v, REASON_REMOVED, e) : leave_home(c, &v, STR_NONE, e))
		return -1;
	if (reruns_follow_removal(c, &v, e))
		return -1;
	return drbd_volume_drop(c, &v, e) || txn_del(c->t, key, e) || restore_forget(c, &v, e) || snapshot_plan_drop(c, &v, e) || volume_event(c, &v, "destroy", e) ? -1 : 0;
}

int volume_drop(struct command_env *c, struct str account, struct str name, struct err *e)
{
	return drop(c, account, name, true, e);
}

int volume_discard(struct command_env *c, struct str account, struct str name, struct err *e)
{
	return drop(c, account, name, false, e);
}

COMMAND(cmd_volume_create)
{
	struct volume *v = in;

	if (!volume_driver_known(v->driver))
		return err_set(e, ENOENT, "error looking up volume plugin %.*s: plugin \"%.*s\" not found",
		               STR_ARG(str_head(v->driver, 64)),
		               STR_ARG(str_head(v->driver, 64)));
	v->account = c->account;
	if (!str_is(v->hold, HOLD_RESTORE)) {
		v->node = v->hold = STR_NONE;
		v->disk = 0;
	} else if (node_check_open(c, v->node, &(struct str){ 0 }, e)) {
		return -1;
	} else if (!pairs_get(&v->options, STR("node")) && !volume_has_two_copies(&v->options) && project_home_for(c, v, &v->node, e)) {
		return -1;
	}
	v->anonymous = v->name.n == 0;
	if (v->anonymous)
		v->name = alloc_id(c);
	if (volume_ensure(c, v, e))
		return -1;
	*result = rec_encode_arena(c->a, volume_fields, v);
	return 0;
}

static int check_unmounted(struct command_env *c, const struct strs *names, struct err *e)
{
	auto_scan s = scan_containers(c, c->account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct))
		for (size_t i = 0; i < ct.mounts.n; i++)
			if (str_is(ct.mounts.v[i].type, "volume") && strs_has(names, ct.mounts.v[i].name))
				return err_set(e, EBUSY, "remove %.*s: volume is in use - [%.*s]%s", STR_ARG(ct.mounts.v[i].name), STR_ARG(ct.id),
				               ct.task.dormant ? "; its service sleeps or waits for its next run" : "");
	return s.rc;
}

COMMAND(cmd_volume_remove)
{
	struct node_volumes all;
	struct volume v = { 0 };
	struct strs names = { 0 };

	(void)result;
	if (volume_load(c, ((struct by_name *)in)->name, &v, e) || node_volumes_of(c, &v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		strs_add(c->a, &names, all.v[i].name);
	strs_add(c->a, &names, v.name);
	if (check_unmounted(c, &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		if (volume_drop(c, c->account, names.v[i], e))
			return -1;
	return 0;
}

COMMAND(cmd_volume_set_aside)
{
	(void)result;
	return txn_del(c->t, key_make(c->a, KEY_ORPHAN, c->node, c->account, ((struct by_name *)in)->name), e);
}
