#include "store/gate/losses.h"

#include "base/map_values.h"
#include "model/backup/backup_schedule.h"
#include "model/container/oom.h"
#include "model/project/project.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_default.h"
#include "store/account/loss.h"
#include "store/backup/restored.h"
#include "store/gate/changes.h"
#include "store/state_walk.h"
#include "store/volume/places.h"
#include "store/volume/removed.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <stdarg.h>

#define FOR_ROOM \
	"node %.*s was short of disk space, and the account is among those that hold most there"

struct review {
	struct command_env *c;
	int cmd;
	const void *in;
	struct changes *all;
	struct map task_volumes; /* keys of the anonymous volumes of the tasks that have changed */
	struct losses found;
};

/* Returns 0 or -1. */
typedef int loss_rule(struct review *r, const struct change *change, struct err *e);

/* --- who has done it --- */

static struct node former_node(struct review *r, struct str id)
{
	struct object_tree before = changes_former_state(r->all);
	struct node n = { 0 };

	before.get(before.txn, r->c->a, key_make(r->c->a, KEY_NODE, id), node_fields, &n, NULL);
	return n;
}

/* A node reports what was decided before. Its removal is no command of an account, even if that
 * account is the operator's own. */
static bool is_imposed(const struct review *r, struct str owner)
{
	return r->cmd != CMD_NODE_REPORT &&
	       (r->cmd == CMD_NODE_REMOVE || r->c->actor.n || !str_eq(r->c->account, owner));
}

static struct str operator_of(const struct review *r)
{
	return r->c->actor.n ? r->c->actor : r->c->from_node ? STR_NONE : r->c->account;
}

/* The pointer lasts until the next call. */
__attribute__((format(printf, 3, 4))) static struct loss *add(struct review *r, struct loss l,
                                                              const char *fmt, ...)
{
	struct arena *a = r->c->a;
	va_list args;

	va_start(args, fmt);
	l.text = arena_vprintf(a, fmt, args);
	va_end(args);
	ARENA_APPEND(a, &r->found, l);
	return &r->found.v[r->found.n - 1];
}

/* For a loss that the command's sender has caused. `done` is such as "removed it". */
static struct loss *add_imposed(struct review *r, struct loss l, const char *done)
{
	struct str login = operator_of(r);

	l.cause = login.n ? STR(CAUSE_OPERATOR) : STR(CAUSE_DATACENTER);
	if (!login.n)
		return add(r, l, "the data center %s", done);
	if (str_is(login, OPERATOR_ACCOUNT))
		return add(r, l, "an operator %s", done);
	return add(r, l, "the operator %.*s %s", STR_ARG(login), done);
}

static struct loss *add_deletion(struct review *r, struct loss l, const char *with)
{
	struct str node;

	l.effect = STR(EFFECT_DELETED);
	if (r->cmd != CMD_NODE_REMOVE)
		return add_imposed(r, l, arena_printf(r->c->a, "removed it%s", with).p);
	node = former_node(r, ((const struct node_update *)r->in)->id).name;
	l.cause = STR(CAUSE_NODE_REMOVED);
	return add(r, l, "it was deleted%s when node %.*s was removed", with, STR_ARG(node));
}

/* --- containers --- */

/* Every start and exit passes here, so this reads no more than it needs. */
static const struct field fate_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(2, container, name, "name", 0),
	FIELD(3, container, account, "account", 0),
	FIELD(4, container, node, "node", 0),
	FIELD(20, container, want, "want", 0),
	FIELD(48, container, started, "started", 0),
	FIELD(51, container, exits, "exits", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

static int task_note_volumes(struct review *r, const struct change *change, struct err *e)
{
	struct container task = { 0 };

	if (change_before(r->all, change, container_fields, &task, e) < 0)
		return -1;
	for (const struct mount_point *m = task.mounts.v; m < task.mounts.v + task.mounts.n; m++)
		if (m->anonymous)
			map_put(&r->task_volumes,
			        key_make(r->c->a, KEY_VOLUME, task.account, m->name), r);
	return 0;
}

/* A node without a server id is known only from a backup, whose restore is one loss of all. */
static int container_left_files(struct review *r, const struct container *ct, struct loss l,
                                struct err *e)
{
	const struct node home = former_node(r, ct->node);

	if (!ct->started.ns || !home.server)
		return 0;
	if (r->cmd != CMD_NODE_REMOVE && removed_keep_container(r->c, ct, &l.kept, e))
		return -1;
	l.effect = STR(EFFECT_EMPTIED);
	l.cause = STR(CAUSE_NODE_LOST);
	add(r, l,
	    "node %.*s was lost, so it went to another node without its log and without the files "
	    "that it wrote outside volumes",
	    STR_ARG(home.name));
	return 0;
}

/* Whoever runs a single command with --rm sees it end. */
static int container_ended(struct review *r, const struct change *change, bool is_deleted,
                           struct loss l, struct err *e)
{
	const struct node_report *report = r->in;
	struct container ct = { 0 };

	if (!report->interrupted && !report->unseen)
		return 0;
	if (change_before(r->all, change, container_fields, &ct, e) < 0)
		return -1;
	if (ct.want != WANT_RUNNING || container_runs_once(&ct))
		return 0;
	l.effect = str_of(is_deleted ? EFFECT_DELETED : EFFECT_STOPPED);
	l.cause = STR(CAUSE_NODE_REBOOT);
	if (!is_deleted)
		l.recovery = arena_printf(r->c->a, "docker start %.*s", STR_ARG(l.name));
	add(r, l, "it ended when node %.*s went down, and %s",
	    STR_ARG(former_node(r, ct.node).name),
	    is_deleted ? "--rm deleted it with its files and its anonymous volumes"
	               : "has no restart policy");
	return 0;
}

/* Its restart policy may have it killed again and again, and one record in an hour says so. */
static int container_evicted(struct review *r, const struct container *ct, struct err *e)
{
	const struct node_report *report = r->in;
	auto_scan earlier =
		scan_readable(r->c, key_prefix(r->c->a, KEY_LOSS, ct->account), loss_fields, e);
	struct loss l;

	while (SCAN_NEXT(&earlier, &l))
		if (str_eq(l.name, ct->name) && str_starts(l.text, STR(OOM_SHORTAGE)) &&
		    r->c->now_ns - l.time.ns < NS_PER_HOUR)
			return 0;
	l = (struct loss){ .account = ct->account,
		           .kind = STR("container"),
		           .name = ct->name,
		           .effect = STR(EFFECT_STOPPED),
		           .cause = STR(CAUSE_DATACENTER) };
	if (!ct->task.id.n)
		l.recovery = arena_printf(r->c->a, "docker start %.*s", STR_ARG(l.name));
	add(r, l, "%.*s", STR_ARG(str_head(report->error, ERR_MSG_MAX)));
	return earlier.rc;
}

static bool reports_eviction(const struct review *r)
{
	const struct node_report *report = r->in;

	return r->cmd == CMD_NODE_REPORT && report->oom_killed &&
	       str_starts(report->error, STR(OOM_SHORTAGE));
}

/* Such as the `docker run --rm` of an acting operator, whose start was refused. */
static bool was_never_to_last(struct review *r, const struct change *change)
{
	struct container ct = { 0 };

	change_before(r->all, change, container_fields, &ct, NULL);
	return ct.host.auto_remove && !ct.started.ns;
}

static int container_review(struct review *r, const struct change *change, struct err *e)
{
	struct container before = { 0 }, after = { 0 };
	struct loss l = { .kind = STR("container") };
	int existed = change_before(r->all, change, fate_fields, &before, e), exists;

	if (existed <= 0 || (before.want == WANT_REMOVED && !before.task.id.n))
		return existed < 0 ? -1 : 0;
	exists = change_after(r->all, change, fate_fields, &after, e);
	if (exists < 0)
		return -1;
	if (reports_eviction(r) && (!exists || after.exits > before.exits) &&
	    container_evicted(r, &before, e))
		return -1;
	if (before.task.id.n)
		return str_eq(before.node, after.node) ? 0 : task_note_volumes(r, change, e);
	l.account = before.account;
	l.name = before.name;
	if (exists && !str_eq(before.node, after.node) && r->cmd != CMD_MIGRATION_STEP)
		return container_left_files(r, &before, l, e);
	if (r->cmd == CMD_NODE_REPORT && exists && after.want != WANT_RUNNING)
		return container_ended(r, change, after.want == WANT_REMOVED, l, e);
	if (!is_imposed(r, before.account))
		return 0;
	if (!exists || after.want == WANT_REMOVED) {
		if (!was_never_to_last(r, change))
			add_deletion(r, l, " with its files and its log");
	} else if (before.want == WANT_RUNNING && after.want == WANT_STOPPED) {
		l.effect = STR(EFFECT_STOPPED);
		l.recovery = arena_printf(r->c->a, "docker start %.*s", STR_ARG(l.name));
		add_imposed(r, l, "stopped it");
	}
	return 0;
}

/* --- volumes --- */

/* The key of the removed volume that this command has made of the volume's files, or "". */
static struct str kept_files(struct review *r, const struct volume *v)
{
	struct str prefix = key_prefix(r->c->a, KEY_REMOVED, v->account, v->node);

	for (const struct change *it = r->all->v; it < r->all->v + r->all->n; it++) {
		struct removed_volume kept = { 0 };

		if (!it->was.p && str_starts(it->key, prefix) &&
		    change_after(r->all, it, removed_volume_fields, &kept, NULL) == 1 &&
		    str_eq(kept.volume.name, v->name))
			return it->key;
	}
	return STR("");
}

static struct loss volume_loss(struct review *r, const struct volume *v, const char *effect)
{
	return (struct loss){ .account = v->account,
		              .kind = STR("volume"),
		              .name = v->name,
		              .effect = str_of(effect),
		              .kept = kept_files(r, v) };
}

/* Its default snapshots go with a volume, and the others stay. */
static struct str recovery_from_snapshot(struct review *r, const struct volume *v)
{
	struct str home = v->node;
	const struct copy_query q = { .without = { &home, r->cmd == CMD_NODE_REMOVE },
		                      .patient = true };
	struct object_tree state = command_state(r->c);
	struct volume_snapshots all;
	struct err ignored;

	if (snapshots_list_own(state, v->account, v->name, &all, &ignored))
		return STR("");
	for (size_t i = all.n; i-- > 0;)
		if (!all.v[i].by_default && snapshot_is_readable(state, &all.v[i], q, &ignored) > 0)
			return arena_printf(state.a, "docker volume create -o from=%.*s@%.*s %.*s",
			                    STR_ARG(v->name), STR_ARG(all.v[i].name),
			                    STR_ARG(v->name));
	return STR("");
}

/* A move, the standby of two copies and a restore each bring files along. */
static bool has_brought_files(struct review *r, const struct volume *v)
{
	struct arena *a = r->c->a;

	return r->cmd == CMD_MIGRATION_STEP || volume_has_two_copies(&v->options) ||
	       changes_have(r->all, key_make(a, KEY_RESTORE, v->account, v->name));
}

static int volume_review(struct review *r, const struct change *change, struct err *e)
{
	struct volume before = { 0 }, after = { 0 };
	struct loss l;

	if (change_before(r->all, change, volume_fields, &before, e) < 0 ||
	    change_after(r->all, change, volume_fields, &after, e) < 0)
		return -1;
	if (!volume_has_files(&before) || str_eq(before.node, after.node) ||
	    map_get(&r->task_volumes, change->key))
		return 0;
	if (!after.name.n && is_imposed(r, before.account)) {
		l = volume_loss(r, &before, EFFECT_DELETED);
		l.recovery = recovery_from_snapshot(r, &before);
		add_deletion(r, l, " with all its files");
	} else if (after.name.n && place_lost(r->c, before.node) &&
	           !has_brought_files(r, &before)) {
		l = volume_loss(r, &before, EFFECT_EMPTIED);
		l.cause = STR(CAUSE_NODE_LOST);
		add(r, l, "node %.*s was lost, so it went on empty on another node",
		    STR_ARG(former_node(r, before.node).name));
	}
	return 0;
}

/* The volume was still equal to the snapshot that it had been restored from, when that was done. */
static int64_t lost_since_ns(const struct volume_restore *restore)
{
	return restore->snapshot.n && str_eq(restore->snapshot, restore->origin)
	               ? restore->origin_installed.ns
	               : restore->taken.ns;
}

/* One record stands for all volumes of the set. */
static void project_rollback_add(struct review *r, const struct volume *v, struct loss l,
                                 const struct volume_restore *restore)
{
	struct str warning = loss_release_warning(command_state(r->c), v, restore->taken.ns);

	l.kind = STR("project");
	l.name = volume_project(v);
	for (size_t i = 0; i < r->found.n; i++) {
		struct loss *other = &r->found.v[i];

		if (!str_eq(other->kind, l.kind) || !str_eq(other->name, l.name))
			continue;
		if (other->since.ns <= l.since.ns)
			return;
		*other = r->found.v[--r->found.n];
	}
	add(r, l, "node %.*s was lost, so it went on without the writes since %s%s%s",
	    STR_ARG(restore->source_name), loss_instant_text(r->c->a, l.since.ns).p,
	    warning.n ? ". " : "", warning.p);
}

static struct str rollback_text(struct review *r, const struct volume *v,
                                const struct volume_restore *restore)
{
	struct volume_copy copy = volume_copy_of_restore(restore);
	struct str warning = loss_release_warning(command_state(r->c), v, copy.time_ns);
	struct arena *a = r->c->a;
	struct str source;

	if (!copy.time_ns)
		return STR("an earlier copy, without the writes since then");
	source = volume_copy_describe(a, &copy);
	copy.time_ns = lost_since_ns(restore);
	return arena_printf(a, "%s, without the writes of the last %s%s%s", source.p,
	                    volume_copy_loss(a, &copy, r->c->now_ns).p, warning.n ? ". " : "",
	                    warning.p);
}

/* A failover after a shutdown takes the last snapshot, which lacks no write. Nor is any
 * lost by one that completes a restore. */
static int restore_review(struct review *r, const struct change *change, struct err *e)
{
	struct volume_restore before = { 0 }, after = { 0 };
	struct object_tree former = changes_former_state(r->all);
	struct volume v = { 0 };
	struct node home;
	struct loss l;

	if (change_before(r->all, change, volume_restore_fields, &before, e) < 0 ||
	    change_after(r->all, change, volume_restore_fields, &after, e) < 0)
		return -1;
	if (!after.switched || (before.switched && str_eq(before.id, after.id)) ||
	    !(after.source_lost || after.actor.n))
		return 0;
	if (state_get(former, key_make(r->c->a, KEY_VOLUME, after.account, after.volume),
	              volume_fields, &v, e) < 0)
		return -1;
	home = former_node(r, v.node);
	if (!home.server || (after.failover && home.shutdown) ||
	    (after.failover && after.untouched && str_eq(after.snapshot, after.origin)))
		return 0;
	l = volume_loss(r, &v, EFFECT_ROLLED_BACK);
	l.since.ns = after.source_lost ? lost_since_ns(&after) : after.taken.ns;
	l.cause = after.source_lost ? STR(CAUSE_NODE_LOST) : STR(CAUSE_OPERATOR);
	if (after.set.n && (!after.failover || volume_follows_project(&v.options)))
		project_rollback_add(r, &v, l, &after);
	else if (after.source_lost)
		add(r, l, "node %.*s was lost, so it went back to %s", STR_ARG(home.name),
		    rollback_text(r, &v, &after).p);
	else
		add(r, l, "the operator %.*s replaced its files with those of %.*s",
		    STR_ARG(after.actor), STR_ARG(restore_source_text(&after)));
	return 0;
}

/* Only removed_trim() purges in these commands. A busy CI would fill the list with anonymous ones.
 */
static bool is_over_limit(const struct review *r, const struct removed_volume *it)
{
	return str_is(it->reason, REASON_REMOVED) && !it->volume.anonymous &&
	       (r->cmd == CMD_ACCOUNT_LIMIT ||
	        (r->cmd == CMD_REMOVED_REPORT && !((const struct removed_report *)r->in)->missing));
}

/* The files that a lost node has brought back are in no snapshot, and an earlier loss has offered
 * them to their owner. So their end is a loss too, unless their time is over. So is that of any
 * removed volume that goes for room, except the old copy of one that has moved. */
static int removed_review(struct review *r, const struct change *change, struct err *e)
{
	struct removed_volume it = { 0 };
	struct loss l = { .kind = STR("removed volume"), .effect = STR(EFFECT_DELETED) };
	bool by_owner = r->cmd == CMD_RESTORE_STEP || r->cmd == CMD_VOLUME_PURGE;

	if (change_before(r->all, change, removed_volume_fields, &it, e) < 0)
		return -1;
	if (!txn_has(r->c->t, change->key) && is_over_limit(r, &it)) {
		l.account = it.volume.account;
		l.name = it.volume.name;
		l.cause = STR(CAUSE_DATACENTER);
		add(r, l,
		    "it cannot be undeleted, because the account's removed volumes together exceed "
		    "its disk limit");
		return 0;
	}
	if (!it.set_aside.ns || txn_has(r->c->t, change->key) || removed_has_expired(r->c, &it))
		return 0;
	if (!r->c->actor.n && (by_owner || !str_is(it.reason, REASON_LOST)) &&
	    (r->cmd != CMD_REMOVED_TIDY || str_is(it.reason, REASON_MOVED)))
		return 0;
	l.account = it.volume.account;
	l.name = it.volume.name;
	l.bytes = it.bytes;
	if (r->c->actor.n || r->cmd == CMD_NODE_REMOVE) {
		add_deletion(r, l, " for good");
		return 0;
	}
	l.cause = STR(CAUSE_DATACENTER);
	if (!str_is(it.reason, REASON_LOST)) {
		add(r, l, "it was deleted early, because " FOR_ROOM,
		    STR_ARG(former_node(r, it.node).name));
		return 0;
	}
	add(r, l,
	    "the files that node %.*s brought back were deleted early, for lack of room on its "
	    "disk or within the account's limits",
	    STR_ARG(former_node(r, it.node).name));
	return 0;
}

/* --- images --- */

/* One from a registry is pulled again, and nobody misses one without a name. */
static int image_review(struct review *r, const struct change *change, struct err *e)
{
	struct image before = { 0 }, after = { 0 };
	struct loss l = { .kind = STR("image"), .effect = STR(EFFECT_EMPTIED) };

	if (r->cmd != CMD_NODE_REMOVE)
		return 0;
	if (change_before(r->all, change, image_fields, &before, e) < 0 ||
	    change_after(r->all, change, image_fields, &after, e) < 0)
		return -1;
	if (before.restored_on.n || !after.restored_on.n || !after.made_on.n)
		return 0;
	l.account = after.account;
	l.name = image_first_tag(command_state(r->c), &after);
	l.bytes = after.size;
	l.cause = STR(CAUSE_NODE_REMOVED);
	if (l.name.n)
		add(r, l,
		    "its last copy went with node %.*s. Unless an operator restores it from a "
		    "backup, deploy, build or load it again",
		    STR_ARG(former_node(r, ((const struct node_update *)r->in)->id).name));
	return 0;
}

/* --- what only an operator who acts as the account takes away --- */

static int service_review(struct review *r, const struct change *change, struct err *e)
{
	struct service before = { 0 }, after = { 0 };
	struct loss l = { .account = r->c->account, .kind = STR("service") };

	if (change_before(r->all, change, service_fields, &before, e) < 0)
		return -1;
	after.removed = !txn_has(r->c->t, change->key);
	if (change_after(r->all, change, service_fields, &after, e) < 0)
		return -1;
	l.name = before.spec.name;
	if (!before.id.n || before.removed)
		return 0;
	if (after.removed) {
		add_deletion(r, l, "");
	} else if (before.spec.replicas && !after.spec.replicas) {
		l.effect = STR(EFFECT_STOPPED);
		l.recovery = arena_printf(r->c->a, "docker service scale %.*s=%lld",
		                          STR_ARG(l.name), (long long)before.spec.replicas);
		add_imposed(r, l, "scaled it to 0");
	}
	return 0;
}

/* Decodes the former record if the command has deleted it. 1, 0, -1. */
static int deleted(struct review *r, const struct change *change, const struct field *f, void *out,
                   struct err *e)
{
	return txn_has(r->c->t, change->key) ? 0 : change_before(r->all, change, f, out, e);
}

static int named_deletion(struct review *r, int was_deleted, const char *kind, struct str name)
{
	if (was_deleted > 0)
		add_deletion(r,
		             (struct loss){
				     .account = r->c->account, .kind = str_of(kind), .name = name },
		             "");
	return was_deleted < 0 ? -1 : 0;
}

static int secret_review(struct review *r, const struct change *change, struct err *e)
{
	struct secret s = { 0 };
	int rc = deleted(r, change, secret_fields, &s, e);

	return named_deletion(r, rc, s.is_config ? "config" : "secret", s.name);
}

static int network_review(struct review *r, const struct change *change, struct err *e)
{
	struct network n = { 0 };
	int rc = deleted(r, change, network_fields, &n, e);

	return named_deletion(r, rc, "network", n.name);
}

static int tag_review(struct review *r, const struct change *change, struct err *e)
{
	struct image_tag tag = { 0 };
	int rc = deleted(r, change, image_tag_fields, &tag, e);

	return named_deletion(r, rc, "image", tag.ref);
}

/* Only the payload has the path. The restore of a backup stages snapshots of its own. */
static int object_review(struct review *r, const struct change *change, struct err *e)
{
	struct object o = { 0 };
	struct str path;
	int rc;

	if (r->cmd != CMD_OBJECT_REMOVE)
		return 0;
	path = ((const struct object_change *)r->in)->path;
	rc = deleted(r, change, object_fields, &o, e);
	if (o.directory || str_contains(path, "/stor/volume-snapshots/" BACKUP_JOB "/"))
		return 0;
	return named_deletion(r, rc, "object", path);
}

/* --- default snapshots --- */

/* A shortage may last, and then takes one after each turn. Those of a day make one record. */
static int snapshot_record(struct review *r, const struct object_change *q, struct err *e)
{
	struct command_env *c = r->c;
	struct loss l = { .kind = STR("snapshots"), .effect = STR(EFFECT_DELETED), .count = 1 },
		    old;
	struct str rest = str_drop(q->path, strlen(DEFAULT_SNAPSHOT_ROOT "/"));

	str_cut(rest, '/', &l.account, &rest);
	str_cut(rest, '/', &l.name, &rest);
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_LOSS, l.account), loss_fields, e);

	while (SCAN_NEXT(&all, &old))
		if (str_eq(old.kind, l.kind) && str_eq(old.name, l.name) &&
		    c->now_ns - old.time.ns < NS_PER_DAY) {
			old.count++;
			return txn_put(c->t, all.key, loss_fields, &old, e);
		}
	l.cause = STR(CAUSE_DATACENTER);
	add(r, l, "older default snapshots of this volume were deleted, because " FOR_ROOM,
	    STR_ARG(q->for_room_on));
	return all.rc ?: losses_record(c, &r->found, e);
}

/* --- a whole account --- */

/* One record stands for all that a suspension stops, in however many steps. */
static int suspension_record(struct review *r, struct txn_mark mark, struct err *e)
{
	struct account before = { 0 };
	struct loss l = { .kind = STR("account"), .effect = STR(EFFECT_STOPPED) };

	changes_collect(r->all, r->c->t, mark, (const char *[]){ KEY_ACCOUNT "/", NULL });
	if (!r->all->n)
		return 0;
	if (change_before(r->all, r->all->v, account_fields, &before, e) < 0)
		return -1;
	l.account = l.name = before.login;
	if (!before.suspended)
		add_imposed(r, l, "suspended it, which stopped its containers, services and jobs");
	return losses_record(r->c, &r->found, e);
}

/* --- all of them --- */

/* In this order: the rule for volumes needs what that for containers has noted. */
static const struct {
	const char *prefix;
	loss_rule *review;
	bool needs_actor;
} rules[] = {
	{ KEY_NODE "/", NULL, false }, /* for former_node() */
	{ KEY_CONTAINER "/", container_review, false },
	{ KEY_VOLUME "/", volume_review, false },
	{ KEY_RESTORE "/", restore_review, false },
	{ KEY_REMOVED "/", removed_review, false },
	{ KEY_IMAGE "/", image_review, false },
	{ KEY_SERVICE "/", service_review, true },
	{ KEY_SECRET "/", secret_review, true },
	{ KEY_NETWORK "/", network_review, true },
	{ KEY_IMAGE_TAG "/", tag_review, true },
	{ KEY_OBJECT "/", object_review, true },
};
#define RULE_COUNT (sizeof rules / sizeof *rules)

static int rules_apply(struct review *r, struct err *e)
{
	for (size_t i = 0; i < RULE_COUNT; i++)
		for (size_t k = 0; rules[i].review && k < r->all->n; k++)
			if (str_starts(r->all->v[k].key, str_of(rules[i].prefix)) &&
			    rules[i].review(r, &r->all->v[k], e))
				return -1;
	return losses_record(r->c, &r->found, e);
}

int gate_record_losses(struct command_env *c, int cmd, const void *in, struct txn_mark mark,
                       struct err *e)
{
	const char *prefixes[RULE_COUNT + 1] = { 0 };
	auto_changes all = { 0 };
	struct review r = { .c = c, .cmd = cmd, .in = in, .all = &all };
	size_t count = 0;
	int rc;

	/* The first two have passed the gate as their inner command. The last leaves nobody to
	 * tell. */
	if (cmd == CMD_AS_USER || cmd == CMD_IN_OPERATION || cmd == CMD_ACCOUNT_RM)
		return 0;
	if (cmd == CMD_ACCOUNT_SUSPEND)
		return suspension_record(&r, mark, e);
	if (cmd == CMD_OBJECT_REMOVE && ((const struct object_change *)in)->for_room_on.n)
		return snapshot_record(&r, in, e);
	for (size_t i = 0; i < RULE_COUNT; i++)
		if (c->actor.n || !rules[i].needs_actor)
			prefixes[count++] = rules[i].prefix;
	changes_collect(&all, c->t, mark, prefixes);
	rc = rules_apply(&r, e);
	map_release(&r.task_volumes);
	return rc;
}
