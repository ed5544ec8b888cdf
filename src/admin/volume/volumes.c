/* The routes of `triton volume`. Every account may use them for itself; an operator names another
 * with ?account=LOGIN. */
#include "admin/door/routes.h"

#include "api/auth/resource.h"
#include "api/container/sizes.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/problem/list.h"
#include "api/project/tree_snapshots.h"
#include "api/service/services.h"
#include "api/volume/drbd_volumes.h"
#include "api/volume/migrations.h"
#include "api/volume/removed_volumes.h"
#include "api/volume/restore_set.h"
#include "api/volume/restores.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "model/backup/backup.h"
#include "model/image/build.h"
#include "model/messages.h"
#include "model/project/project.h"
#include "model/volume/volume_default.h"
#include "model/volume/write_tracking.h"
#include "store/backup/restored.h"
#include "store/volume/lasting.h"
#include "store/volume/places.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>
#include <sys/param.h>

int admin_choose_prefix(struct req *r, const char *kind, struct str *prefix, struct err *e)
{
	bool all = req_query_bool(r, "all");

	if (admin_choose_account(r, e))
		return -1;
	*prefix = all ? arena_printf(&r->arena, "%s/", kind)
	              : key_prefix(&r->arena, kind, who(r)->login);
	if (all && req_query(r, "account").n)
		return err_set(e, EINVAL, "give either --all or --account");
	if (all && (!who(r)->operator_ || who(r)->user.n))
		return err_set(e, EPERM, "only an operator may list all accounts; leave out --all");
	return 0;
}

static int volume_of(struct req *r, struct volume *v, struct err *e)
{
	struct str name = req_var(r, "name");

	if (admin_choose_account(r, e))
		return -1;
	if (api_volume_find(r, name, v, e) == 0)
		return 0;
	if (e->code != ENOENT)
		return -1;
	return err_set(e, ENOENT, "no such volume in account %.*s: %.*s; see `triton volume list%s",
	               STR_ARG(who(r)->login), STR_ARG(str_head(name, 100)),
	               who(r)->operator_ ? " --all`, and name the owner with --account" : "`");
}

/* Whether one of the restore's containers has neither started nor been replaced since. */
static bool start_is_missing(struct view_txn *t, const struct volume_restore *it)
{
	for (size_t i = 0; i < it->containers.n; i++) {
		auto_arena a = ARENA_INIT;
		struct str key = key_make(&a, KEY_CONTAINER, it->account, it->containers.v[i].key);
		struct container c = { 0 };

		view_get(t, &a, key, container_fields, &c, NULL);
		if (!c.task.retired && (c.error.n || c.gen != c.start_gen))
			return true;
	}
	return false;
}

static struct str restore_summary(struct view_txn *t, struct arena *a,
                                  const struct volume_restore *it, bool home_is_lost)
{
	const char *kind = it->failover ? "failover" : it->removed.n ? "undelete" : "restore";
	struct str text;

	if (!it->id.n || (it->from_tree && it->installed))
		return STR_NONE;
	if (restore_is_running(it))
		return arena_printf(a, "%s to %.*s under way", kind, STR_ARG(it->target_name));
	if (!it->installed && it->failover && !it->switched && !home_is_lost)
		return STR_NONE; /* its node is back, with all its files */
	if (!it->installed)
		return arena_printf(a, "%s failed: %.*s", kind, STR_ARG(it->error));
	text = it->removed.n
	               ? str_of(kind)
	               : arena_printf(a, "%s from %.*s", kind, STR_ARG(restore_source_text(it)));
	for (size_t i = 0; i < it->notes.n; i++)
		text = arena_printf(a, "%s; %.*s", text.p, STR_ARG(it->notes.v[i]));
	if (it->error.n && start_is_missing(t, it))
		text = arena_printf(a, "%s; %.*s", text.p, STR_ARG(it->error));
	return text;
}

/* Fills in its newest copy, and the turns of the default schedule. */
static int protection_summarize(struct lasting *lasting, const struct volume *v,
                                const struct default_turn *last, struct volume_home *out,
                                struct err *e)
{
	int64_t interval_ns = default_snapshot_interval(lasting->state), now_ns = agreed_now_ns();
	struct volume_copy copy;

	if (!v->node.n || pairs_get(&v->options, STR("type")))
		return 0;
	if (volume_newest_copy(lasting->state, v, (struct copy_query){ .unattended = true }, &copy,
	                       e))
		return -1;
	out->at_risk = volume_copy_loss(lasting->state.a, &copy, now_ns);
	out->newest_copy = volume_copy_kind_name(&copy);
	out->newest_copy_time.ns = copy.time_ns;
	if (interval_ns && volume_follows_default(v) && volume_is_lasting(lasting, v)) {
		out->next_snapshot.ns = default_turn_due(last, v, interval_ns, now_ns);
		out->snapshot_error = last->error;
	}
	return 0;
}

static void caches_omit(struct volumes *all)
{
	size_t kept = 0;

	for (size_t i = 0; i < all->n; i++)
		if (!is_cache_mount(all->v[i].name, &all->v[i].labels))
			all->v[kept++] = all->v[i];
	all->n = kept;
}

static const char *state_of(const struct volume *v)
{
	if (v->hold.n)
		return str_is(v->hold, HOLD_MOVE) ? "switching" : "restoring";
	return is_cache_mount(v->name, &v->labels) ? "build-cache" : "ready";
}

/* The list of all accounts has the caches of builds too, since a drain and a restore meet them. */
int admin_volumes(struct req *r, struct err *e)
{
	struct nodes_seen seen = { 0 };
	struct volume_homes homes;
	struct volumes all = { 0 };
	auto_view t = { 0 };
	struct strs silent = survey_silent_nodes(r, NULL);
	auto_lasting lasting = { 0 };
	struct str prefix;

	if (admin_choose_prefix(r, KEY_VOLUME, &prefix, e) || api_view(r, &t, e) ||
	    view_list(&t, &r->arena, prefix, volume_fields, sizeof *all.v, &all, e))
		return -1;
	if (!req_query_bool(r, "all"))
		caches_omit(&all);
	t.silent = silent;
	lasting.state = object_tree_of(&t, &r->arena);
	homes = (struct volume_homes){ arena_new_n(&r->arena, struct volume_home, all.n), all.n };
	for (size_t i = 0; i < all.n; i++) {
		const struct volume *v = &all.v[i];
		const struct node *n = node_seen(r, &t, &seen, v->node);
		struct snapshot_plan plan = { 0 };
		struct volume_restore restore = { 0 };
		struct drbd_volume_summary mirror;
		struct site site = { 0 };

		if (node_is_lost(n) && n->server &&
		    site_read(object_tree_of(&t, &r->arena), v->account, v->name, &site, e))
			return -1;
		if (drbd_volume_summarize(&t, &r->arena, v, &mirror, e) ||
		    view_get(&t, &r->arena, key_make(&r->arena, KEY_RESTORE, v->account, v->name),
		             volume_restore_fields, &restore, e) < 0 ||
		    view_get(&t, &r->arena,
		             key_make(&r->arena, KEY_SNAPSHOT_PLAN, v->account, v->name),
		             snapshot_plan_fields, &plan, e) < 0)
			return -1;
		homes.v[i] = (struct volume_home){
			.account = v->account,
			.name = v->name,
			.node = n ? n->name : STR(""),
			.state = str_of(node_is_lost(n) ? "unreachable" : state_of(v)),
			.last_restore = restore_summary(&t, &r->arena, &restore, node_is_lost(n)),
			.standby = mirror.standby,
			.copies = mirror.copies,
			.copies_error = mirror.error,
			.problem = site.home.id.n ? site_explain_down(&r->arena, &site) : STR_NONE,
			.stays = volume_is_of_global_service(&t, v),
			.no_content = n && !n->server,
			.next_snapshot = plan.due,
			.snapshot_error = plan.schedule_error,
			.whole_files = str_of(tracking_reason(plan.tracking)),
		};
		if (standby_summarize(&t, &r->arena, &homes.v[i], e) ||
		    protection_summarize(&lasting, v, &plan.turn, &homes.v[i], e))
			return -1;
	}
	view_end(&t);
	return reply_array(r, volume_home_fields, sizeof *homes.v, &homes, e);
}

int admin_move_target(struct req *r, struct str ref, struct node *out, struct err *e)
{
	if (admin_node_named(r, ref, out, e) == 0)
		return 0;
	if (e->code == ENOENT && !who(r)->operator_) /* who cannot list nodes */
		err_set(e, ENOENT, "no node %.*s; leave it out, and triton chooses one",
		        STR_ARG(str_head(ref, 64)));
	return -1;
}

int admin_volume_move(struct req *r, struct err *e)
{
	struct str ref = req_query(r, "node");
	struct migration_begin q = { .automatic = true, .alone = req_query_bool(r, "alone") };
	struct node target = { 0 };
	struct volume v = { 0 };
	struct migration m;

	if (volume_of(r, &v, e) || (ref.n && admin_move_target(r, ref, &target, e)))
		return -1;
	q.volume = v.name;
	q.node = target.id;
	if (api_migration_begin(r, &q, &m, e)) {
		if (e->code == ENOSPC) /* a conflict, not a fault of the server */
			e->code = EBUSY;
		return -1;
	}
	return reply(r, 202, migration_fields, &m, e);
}

int admin_moves(struct req *r, struct err *e)
{
	struct migrations all = { 0 };
	struct str prefix;

	if (admin_choose_prefix(r, KEY_MIGRATION, &prefix, e) ||
	    api_list(r, prefix, migration_fields, sizeof *all.v, &all, e))
		return -1;
	return reply_array(r, migration_fields, sizeof *all.v, &all, e);
}

static int move_of(struct req *r, struct migration *m, struct err *e)
{
	struct str ref = req_var(r, "move");
	struct container c = { 0 };
	struct err ignored;

	if (admin_choose_account(r, e))
		return -1;
	if (api_migration_find(r, ref, m, e) == 0)
		return 0;
	return named_container(r, ref, &c, &ignored) ? -1
	                                             : api_migration_find(r, c.id, m, &ignored);
}

int admin_move_show(struct req *r, struct err *e)
{
	struct migration m;

	if (move_of(r, &m, e) ||
	    (req_query_bool(r, "wait") && api_migration_wait(r, &r->arena, &m, e)))
		return -1;
	return reply(r, 200, migration_fields, &m, e);
}

int admin_move_act(struct req *r, struct err *e)
{
	struct migration m;

	if (move_of(r, &m, e) || api_migration_act(r, &m, req_query(r, "action"), e))
		return -1;
	return reply(r, 200, migration_fields, &m, e);
}

/* Only its node knows what it holds. */
static int size_check(struct req *r, const struct volume *v, struct str text, struct err *e)
{
	int64_t size, used;

	if (volume_size_parse(text, &size, e))
		return -1;
	used = size < volume_quota(v) ? api_volume_sizes(r, v, 1)->bytes : 0;
	if (used > size)
		return err_set(
			e, EINVAL,
			"volume %.*s holds %lld MiB, which is more than %.*s; delete files first",
			STR_ARG(v->name), (long long)howmany(used, 1 << 20), STR_ARG(text));
	return 0;
}

int admin_volume_set(struct req *r, struct err *e)
{
	const struct pair given[] = {
		{ STR("snapshot"), req_query(r, "snapshot") },
		{ STR("keep"), req_query(r, "keep") },
		{ STR("keep-hourly"), req_query(r, "keep-hourly") },
		{ STR("keep-daily"), req_query(r, "keep-daily") },
		{ STR("failover"), req_query(r, "failover") },
		{ STR("size"), req_query(r, "size") },
	};
	struct volume v = { 0 }, change = { 0 }, now = { 0 };

	if (volume_of(r, &v, e) ||
	    (req_query(r, "size").n && size_check(r, &v, req_query(r, "size"), e)))
		return -1;
	change.name = v.name;
	for (size_t i = 0; i < sizeof given / sizeof *given; i++)
		if (given[i].val.n)
			pairs_add(&r->arena, &change.options, given[i].key, given[i].val);
	if (api_command(r, CMD_VOLUME_SET, volume_fields, &change, volume_fields, &now, e))
		return -1;
	return reply(r, 200, volume_fields, &now, e);
}

/* `with` has commas between the volumes that are to be of the same instant. */
static int companions_read(struct req *r, struct strs *out, struct err *e)
{
	for (struct str rest = req_query(r, "with"), name; rest.n && str_next(&rest, ',', &name);) {
		if (out->n == PROJECT_VOLUMES_MAX)
			return err_set(e, EINVAL, "at most %d volumes get a snapshot together",
			               PROJECT_VOLUMES_MAX);
		if (volume_name_check(name, e) ||
		    resource_authorize(r, "createvolumesnapshot", STR("volumes"), name, e))
			return -1;
		if (!strs_has(out, name))
			strs_add(&r->arena, out, name);
	}
	return 0;
}

int admin_volume_snapshot(struct req *r, struct err *e)
{
	struct snapshot_plan q = { .name = req_query(r, "name") }, plan = { 0 };
	struct volume v = { 0 };

	if (volume_of(r, &v, e) || companions_read(r, &q.with, e))
		return -1;
	q.volume = v.name;
	if (q.with.n && !strs_has(&q.with, v.name))
		strs_add(&r->arena, &q.with, v.name);
	if (tree_snapshot_prepare(r, &v, e) || api_volume_snapshot(r, q, &plan, e) ||
	    (!req_query_bool(r, "alone") && tree_snapshot_spread(r, &plan, e)))
		return -1;
	return reply(r, 202, snapshot_plan_fields, &plan, e);
}

/* A plan knows only the latest request. An earlier one has succeeded if its snapshot exists. */
static int plan_of_earlier(struct req *r, struct str name, struct snapshot_plan *plan,
                           struct err *e)
{
	struct str ref = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(plan->volume), STR_ARG(name));
	struct volume_snapshot taken;

	if (api_volume_snapshot_find(r, ref, &taken, e))
		return -1;
	*plan = (struct snapshot_plan){ .account = plan->account,
		                        .volume = plan->volume,
		                        .name = taken.name,
		                        .due = plan->due,
		                        .schedule_error = plan->schedule_error };
	return 0;
}

int admin_volume_snapshot_status(struct req *r, struct err *e)
{
	struct str name = req_query(r, "name");
	struct snapshot_plan plan;
	struct volume v = { 0 };

	if (volume_of(r, &v, e) || api_snapshot_plan(r, v.name, &plan, e) ||
	    (name.n && !str_eq(name, plan.name) && plan_of_earlier(r, name, &plan, e)))
		return -1;
	if (plan.pending && api_node_is_lost(r, v.node))
		return err_set(e, EAGAIN,
		               "the volume's node is lost; it takes the snapshot when it is back");
	return tree_snapshot_gather(r, &plan, e) ?: reply(r, 200, snapshot_plan_fields, &plan, e);
}

int admin_volume_snapshots(struct req *r, struct err *e)
{
	struct volume_snapshots all;

	if (admin_choose_account(r, e) || api_volume_snapshots(r, req_query(r, "volume"), &all, e))
		return -1;
	return reply_array(r, volume_snapshot_fields, sizeof *all.v, &all, e);
}

int admin_volume_snapshot_get(struct req *r, struct err *e)
{
	struct str ref = req_var(r, "snapshot"), path = req_query(r, "path");

	if (admin_choose_account(r, e) || tree_snapshot_route(r, &ref, &path, e))
		return -1;
	return api_volume_snapshot_tar(r, ref, path, e);
}

int admin_volume_snapshot_remove(struct req *r, struct err *e)
{
	struct volume_snapshot s;

	if (admin_choose_account(r, e) ||
	    api_volume_snapshot_find(r, req_var(r, "snapshot"), &s, e) ||
	    tree_snapshot_remove_parts(r, &s, e) || api_volume_snapshot_remove(r, &s, e))
		return -1;
	return reply(r, 200, volume_snapshot_fields, &s, e);
}

/* The remedy for a node that is down may be typed long after the volume has come back. */
static int check_home_is_down(struct req *r, const struct volume *v, struct err *e)
{
	struct backup_status backups = { 0 };
	const struct node *home;
	auto_view t = { 0 };

	if (api_view(r, &t, e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &backups, e) < 0)
		return -1;
	if (volume_awaits_backup(v, &backups))
		return err_set(
			e, EBUSY,
			"volume %.*s waits for the data of backup %.*s, which is newer than its "
			"snapshots; let the restore of the data center finish, or leave out "
			"--if-down",
			STR_ARG(v->name), STR_ARG(backups.restoring));
	home = node_seen(r, &t, &(struct nodes_seen){ 0 }, v->node);
	if (!home || node_is_lost(home) || home->shutdown)
		return 0;
	return err_set(e, EBUSY,
	               "volume %.*s is on node %.*s, which is up, so nothing was restored; to give "
	               "up its latest writes all the same, leave out --if-down",
	               STR_ARG(v->name), STR_ARG(home->name));
}

/* Who restores a volume that is within reach wants to undo something. Without any snapshot there is
 * no choice: it comes from the scheduled backup. */
static int check_needs_no_label(struct req *r, const struct volume *v, struct err *e)
{
	struct volume_snapshots all;
	const struct node *home;
	auto_view t = { 0 };

	if (api_view(r, &t, e) ||
	    snapshots_list_own(object_tree_of(&t, &r->arena), v->account, v->name, &all, e))
		return -1;
	home = node_seen(r, &t, &(struct nodes_seen){ 0 }, v->node);
	if (!all.n || !home || node_is_lost(home) || home->shutdown)
		return 0;
	return err_set(e, EINVAL,
	               "the latest snapshot may already have the damage, " MSG_NAME_A_SNAPSHOT
	               ": `triton volume restore %.*s LABEL`",
	               STR_ARG(v->name));
}

int admin_volume_restore_parts(struct req *r, struct err *e)
{
	static const struct field fields[] = { FIELD(0, pair, key, "volume", 0),
		                               FIELD(0, pair, val, "snapshot", 0), FIELD_END };
	struct volume v = { 0 };
	struct pairs parts;

	if (volume_of(r, &v, e) || tree_restore_parts(r, &v, req_query(r, "snapshot"), &parts, e))
		return -1;
	return reply_array(r, fields, sizeof *parts.v, &parts, e);
}

int admin_volume_restore(struct req *r, struct err *e)
{
	struct str snapshot = req_query(r, "snapshot");
	bool if_down = req_query_bool(r, "if_down");
	struct volume_restore restore;
	struct volume v = { 0 };
	int as_set;

	if (volume_of(r, &v, e))
		return -1;
	if (if_down && !snapshot.n && restore_set_has_taken(r, &v, &restore))
		return reply(r, 200, volume_restore_fields, &restore, e);
	if ((if_down && check_home_is_down(r, &v, e)) ||
	    (!snapshot.n && check_needs_no_label(r, &v, e)))
		return -1;
	as_set = snapshot.n ? 0 : restore_set_begin(r, &v, &restore, e);
	if (as_set < 0 || (!as_set && tree_restore_begin(r, &v, snapshot, &restore, e))) {
		if (e->code == ENOSPC)
			e->code = EBUSY;
		return -1;
	}
	api_restore_check_kept(r, &restore);
	return reply(r, 202, volume_restore_fields, &restore, e);
}

int admin_volume_restore_status(struct req *r, struct err *e)
{
	struct volume_restore restore;
	struct volume v = { 0 };

	if (volume_of(r, &v, e) || api_restore_find(r, v.name, &restore, e))
		return -1;
	if (restore_is_running(&restore) && api_node_is_lost(r, restore.target))
		return err_set(e, EAGAIN,
		               "node %.*s is lost; the restore continues when it is back, or on "
		               "another node if you repeat the command",
		               STR_ARG(restore.target_name));
	if (tree_restore_gather(r, &restore, e))
		return -1;
	if (!restore_is_running(&restore))
		api_restore_check_kept(r, &restore);
	return reply(r, 200, volume_restore_fields, &restore, e);
}
