#include "store/project/failover.h"

#include "codec/rec.h"
#include "model/container/instance.h"
#include "model/keys.h"
#include "model/node/node_kind.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/node_volume.h"
#include "model/volume/volume_restore.h"
#include "store/project/data.h"
#include "store/project/project.h"

#include <errno.h>
#include <time.h>

bool failover_covers(const struct volume *v, struct str project)
{
	return project.n && str_eq(volume_project(v), project) && !v->anonymous &&
	       !pairs_get(&v->options, STR("type")) && !volume_has_two_copies(&v->options) &&
	       !volume_has_node_scope(&v->options) &&
	       !pairs_get(&v->options, STR(OPTION_NODE_VOLUME_OF));
}

int failover_check_managers(struct object_tree state, struct err *e)
{
	auto_state_walk all = { .state = state, .prefix = STR(KEY_NODE "/") };
	int managers = 0, more;
	struct node n;

	while ((more = STATE_NEXT(&all, node_fields, &n, e)) > 0)
		managers += n.server && node_is_manager(&n);
	if (more < 0 || managers >= FAILOVER_MANAGERS_MIN)
		return more;
	return err_set(
		e, EINVAL,
		"a failover needs %d managers, so that the others can outvote a lost one, and "
		"this data center has %d; an operator adds servers with `triton install`",
		FAILOVER_MANAGERS_MIN, managers);
}

/* --- the switch --- */

static struct pairs options_switch(struct arena *a, const struct pairs *options, bool on)
{
	struct pair option = { STR(OPTION_PROJECT_FAILOVER), STR("on") };
	struct pairs out = pairs_except(a, options, &(struct pairs){ &option, 1 });

	if (on)
		pairs_add(a, &out, option.key, option.val);
	return out;
}

int failover_admit(struct command_env *c, struct volume *v, struct err *e)
{
	struct str name = volume_project(v);
	struct project_record p = { 0 };

	if (failover_covers(v, name) && project_get(command_state(c), v->account, name, &p, e) < 0)
		return -1;
	if (p.failover != volume_follows_project(&v->options))
		v->options = options_switch(c->a, &v->options, p.failover);
	return 0;
}

COMMAND(cmd_project_failover)
{
	const struct project_failover *q = in;
	struct project_volumes all;
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    (q->on && failover_check_managers(command_state(c), e)) ||
	    project_volumes_get(command_state(c), &p, &all, e))
		return -1;
	for (struct project_volume *it = all.v; it < all.v + all.n; it++)
		if (failover_covers(&it->volume, p.name) &&
		    snapshot_schedule_set(c, &it->volume,
		                          options_switch(c->a, &it->volume.options, q->on), e) < 0)
			return err_wrap(e, "volume %.*s", STR_ARG(it->volume.name));
	p.failover = q->on;
	return project_save(c, &p, e);
}

/* --- what a failover leaves behind --- */

int lost_writes_read(struct object_tree state, struct str account, struct str project,
                     struct removed_volumes *out, struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_REMOVED, account) };
	struct removed_volume it;
	int more;

	*out = (struct removed_volumes){ 0 };
	while ((more = STATE_NEXT(&all, removed_volume_fields, &it, e)) > 0) {
		if (!it.label.n || !str_eq(volume_project(&it.volume), project))
			continue;
		rec_copy(state.a, removed_volume_fields, &it, &it);
		ARENA_APPEND(state.a, out, it);
	}
	return more;
}

struct str lost_writes_command(struct arena *a, const struct removed_volume *it)
{
	return project_rescue_command(a, volume_project(&it->volume), it->label);
}

/* A node sets such files aside as soon as it is back, so those that it has not are of this outage.
 */
int lost_writes_label(struct command_env *c, struct removed_volume *it, struct err *e)
{
	char time[sizeof "20270103112233"];
	struct removed_volumes earlier;
	struct volume_restore now = { 0 };
	struct tm t;

	if (txn_get(c->t, c->a, key_make(c->a, KEY_RESTORE, it->volume.account, it->volume.name),
	            volume_restore_fields, &now, e) < 0)
		return -1;
	it->unsaved &= !(now.failover && now.untouched && restore_is_running(&now));
	if (!it->unsaved || !volume_follows_project(&it->volume.options))
		return 0;
	if (lost_writes_read(command_state(c), it->volume.account, volume_project(&it->volume),
	                     &earlier, e))
		return -1;
	strftime(time, sizeof time, "%Y%m%d%H%M%S",
	         gmtime_r(&(time_t){ c->now_ns / NS_PER_SECOND }, &t));
	it->label = arena_printf(c->a, LOST_WRITES_LABEL "%s", time);
	for (const struct removed_volume *other = earlier.v; other < earlier.v + earlier.n; other++)
		if (str_eq(other->node, it->volume.node) && !other->set_aside.ns &&
		    !str_eq(other->volume.name, it->volume.name))
			it->label = other->label;
	return 0;
}
