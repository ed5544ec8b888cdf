/* An undelete finds or creates a volume on the node of the removed files, and begins a restore that
 * puts them in place. */
#include "store/volume/removed.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/container/instance.h"
#include "model/project/project.h"
#include "store/node/groups.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/migration.h"
#include "store/volume/node_volume.h"
#include "store/volume/restore.h"

#include <errno.h>
#include <sys/param.h>

struct undelete {
	struct command_env *c;
	const struct removed_request *q;
	struct removed_volume *it;
	struct node node;
	struct volume wanted; /* as it would be created */
};

static int find(struct command_env *c, struct str name, struct volume *out, struct err *e)
{
	*out = (struct volume){ 0 };
	if (volume_name_check(name, e))
		return -1;
	return txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, c->account, name), volume_fields, out,
	               e);
}

static int check_source(struct undelete *u, struct err *e)
{
	const struct removed_volume *it = u->it;
	struct str claimant = removed_claimant(u->c, it);

	if (node_get(u->c, it->node, &u->node, e) < 0)
		return -1;
	if (str_is(u->node.state, "lost"))
		return err_set(e, EBUSY,
		               "the files of %.*s are on node %.*s, which is lost; they are kept "
		               "until it is back",
		               STR_ARG(it->volume.name), STR_ARG(u->node.name));
	if (claimant.n && !str_eq(claimant, u->wanted.name))
		return err_set(e, EBUSY, "%.*s is being brought back as %.*s already",
		               STR_ARG(it->volume.name), STR_ARG(claimant));
	if (it->container.n && u->c->caller)
		return err_set(e, EPERM,
		               "only the account itself may get the files of a container");
	if ((it->copy.n || it->container.n) && !it->set_aside.ns)
		return err_set(e, EBUSY, "node %.*s still has %.*s open; try again in a moment",
		               STR_ARG(u->node.name), STR_ARG(it->volume.name));
	if (!group_knows_on(u->c, it->node, u->c->account))
		return err_set(e, EBUSY, "%.*s is on node %.*s, which is in another group",
		               STR_ARG(it->volume.name), STR_ARG(u->node.name));
	if (it->copy.n && node_check_open(u->c, it->node, &(struct str){ 0 }, e))
		return err_set(e, EBUSY,
		               "a volume with two copies cannot come back on a drained node; run "
		               "`triton node activate %.*s` first",
		               STR_ARG(u->node.name));
	return 0;
}

/* Compose finds a project's volumes by their labels, and must not take a copy for its own. */
static struct pairs labels_for_copy(struct arena *a, const struct pairs *labels)
{
	struct pairs out = { 0 };

	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++)
		if (!str_starts(l->key, STR("com.docker.")) && !str_is(l->key, LABEL_COPY))
			pairs_add(a, &out, l->key, l->val);
	return out;
}

static struct volume renamed(struct command_env *c, const struct volume *was, struct str name)
{
	struct volume v = *was;

	if (!str_eq(name, was->name)) {
		v.labels = labels_for_copy(c->a, &was->labels);
		v.anonymous = false;
	}
	v.name = name;
	v.hold = STR_NONE;
	v.past = (struct volume_past){ 0 };
	return v;
}

/* It belongs to the roles that it had, and not to those of the user who brings it back. */
static int create(struct undelete *u, struct volume *v, struct err *e)
{
	struct command_env owner = *u->c;

	owner.roles = u->it->roles;
	return volume_recreate(&owner, v, e);
}

static int name_taken(const struct undelete *u, struct str name, struct err *e)
{
	return err_set(e, EEXIST,
	               "volume %.*s exists; add %s--replace to exchange its files for the removed "
	               "ones",
	               STR_ARG(str_head(name, 100)),
	               u->q->to.n ? "" : "--to NEW for another name, or ");
}

/* A node volume needs its volume with scope=node, and takes the place of the one that its node has
 * by now. If it was asked for alone and gets a new name, it becomes an ordinary volume. */
static int join_whole(struct undelete *u, struct err *e)
{
	struct pair of = { STR(OPTION_NODE_VOLUME_OF), u->q->to.n ? u->q->to : u->it->whole.name };
	struct command_env *c = u->c;
	const struct volume *namesake;
	struct node_volumes parts;
	struct volume whole;
	int found;

	u->wanted.options = pairs_except(c->a, &u->wanted.options, &(struct pairs){ &of, 1 });
	if (u->q->to.n && !str_eq(u->q->ref, u->it->whole.name))
		return 0;
	pairs_add(c->a, &u->wanted.options, of.key, of.val);
	found = find(c, of.val, &whole, e);
	if (found == 0) {
		whole = renamed(c, &u->it->whole, of.val);
		return create(u, &whole, e);
	}
	if (found < 0 || node_volumes_of(c, &whole, &parts, e))
		return -1;
	if (!volume_has_node_scope(&whole.options))
		return err_set(
			e, EEXIST,
			"volume %.*s exists without scope=node; choose another name with --to",
			STR_ARG(whole.name));
	namesake = FIND_BY(&parts, node, u->it->node);
	if (namesake)
		u->wanted.name = namesake->name;
	return 0;
}

static const char *activate_remedy(struct arena *a, const struct node *n)
{
	return arena_printf(a, "have an operator run `triton node activate %.*s` first",
	                    STR_ARG(n->name))
	        .p;
}

static int check_replace(const struct undelete *u, const struct volume *v, struct err *e)
{
	const struct removed_volume *it = u->it;
	bool must_move = v->node.n && !str_eq(v->node, it->node) && !place_lost(u->c, v->node);

	if (must_move && node_is_leaving(&u->node))
		return err_set(
			e, EBUSY,
			"the removed files are on node %.*s, which is %s, so %.*s cannot move "
			"there; %s, or bring them back under a new name with --to NEW",
			STR_ARG(u->node.name), u->node.shutdown ? "shutting down" : "drained",
			STR_ARG(v->name),
			u->node.shutdown ? "wait until it is back"
					 : activate_remedy(u->c->a, &u->node));
	if (must_move)
		return err_set(e, EBUSY,
		               "the removed files are on node %.*s; first run `triton volume move "
		               "%.*s %.*s`",
		               STR_ARG(u->node.name), STR_ARG(v->name), STR_ARG(u->node.name));
	if (it->copy.n && (!volume_has_two_copies(&v->options) || v->size != it->volume.size))
		return err_set(e, EINVAL,
		               "the removed volume had two copies of %lld MiB, and %.*s does not; "
		               "bring it back under a new name with --to",
		               (long long)(it->volume.size >> 20), STR_ARG(v->name));
	if (!it->copy.n && v->size && it->bytes > v->size)
		return err_set(
			e, EINVAL,
			"the removed files do not fit into the %lld MiB of volume %.*s; bring "
			"them back under a new name with --to",
			(long long)(v->size >> 20), STR_ARG(v->name));
	return 0;
}

static int undelete(struct undelete *u, struct volume_restore *restore, struct err *e)
{
	struct command_env *c = u->c;
	struct removed_volume *it = u->it;
	struct volume v;
	int found;

	u->wanted = renamed(c, &it->volume, removed_volume_new_name(c->a, it, u->q->ref, u->q->to));
	if ((it->whole.name.n && join_whole(u, e)) || check_source(u, e))
		return -1;
	found = find(c, u->wanted.name, &v, e);
	if (found < 0)
		return -1;
	if (found && !u->q->replace)
		return name_taken(u, v.name, e);
	if (found) {
		v.disk = MAX(v.disk, it->volume.disk);
		if (check_replace(u, &v, e) || volume_save(c, &v, e))
			return -1;
	} else {
		u->wanted.node = it->node;
		u->wanted.hold = STR(HOLD_REPLACE);
		if (create(u, &u->wanted, e))
			return -1;
	}
	*restore = (struct volume_restore){ .volume = u->wanted.name,
		                            .target = it->node,
		                            .target_name = u->node.name,
		                            .removed = it->id,
		                            .taken = it->removed,
		                            .switched = !found }; /* nothing uses it yet */
	it->undeleted_as = u->wanted.name;
	if (restore_begin(c, restore, e))
		return -1;
	return txn_put(c->t, removed_volume_key(c->a, it), removed_volume_fields, it, e);
}

COMMAND(cmd_volume_undelete)
{
	const struct removed_request *q = in;
	struct removed_volumes named;
	struct undeleted out = { 0 };

	if (removed_load(c, &q->ids, &named, e))
		return -1;
	for (size_t i = 0; i < named.n; i++) {
		struct undelete u = { .c = c, .q = q, .it = &named.v[i] };
		struct volume_restore restore;

		if (undelete(&u, &restore, e))
			return -1;
		ARENA_APPEND(c->a, &out.restores, restore);
	}
	*result = rec_encode_arena(c->a, undeleted_fields, &out);
	return 0;
}
