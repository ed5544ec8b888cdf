/* Snapshots of an instance. The record is written before the files and removed after them, so an
 * interruption leaves a snapshot that can be deleted, never files that nobody sees. */
#include "cloud/machine.h"

#include "base/clock.h"

#include <errno.h>
#include <time.h>

static int record(struct req *r, const struct machine *m, struct str name, const char *state,
                  struct err *e)
{
	const struct snapshot_change in = { .id = m->c.id, .name = name, .state = str_of(state) };

	return cloud_command(r, CMD_INSTANCE_SNAPSHOT, snapshot_change_fields, &in, e);
}

static int on_node(struct req *r, const struct machine *m, struct snapshot_call call, struct err *e)
{
	call.account = m->c.account;
	call.id = m->c.id;
	if (api_on(r, m->c.node, OP_SNAPSHOT, snapshot_call_fields, &call, NULL, NULL, NULL, 0,
	           NULL, NULL, -1, e) == 0)
		return 0;
	if (e->code == EDQUOT || e->code == ENOSPC)
		err_set(e, ENOSPC,
		        "no disk space for a copy; delete files or snapshots, or resize");
	return err_wrap(e, "snapshot %.*s of %.*s", STR_ARG(call.name), STR_ARG(m->c.name));
}

static const struct instance_snapshot *find(struct req *r, struct str name, struct machine *m,
                                            struct err *e)
{
	return machine_of(r, m, e) ? NULL : instance_snapshot_find(&m->i, name, e);
}

static int snapshot_reply(struct req *r, int status, struct str name, struct err *e)
{
	struct machine m;
	const struct instance_snapshot *s = find(r, name, &m, e);

	return s ? cloud_reply_status(r, status, instance_snapshot_fields, s, e) : -1;
}

int cloud_snapshot_get(struct req *r, struct err *e)
{
	return snapshot_reply(r, 200, req_var(r, "name"), e);
}

int cloud_snapshot_list(struct req *r, struct err *e)
{
	struct machine m;

	if (machine_of(r, &m, e))
		return -1;
	return cloud_reply_list(r, instance_snapshot_fields, m.i.snapshots.v, m.i.snapshots.n,
	                        sizeof *m.i.snapshots.v, e);
}

static int take(struct req *r, const struct machine *m, struct str name, struct err *e)
{
	struct snapshot_call call = { .action = SNAPSHOT_CREATE, .name = name };
	struct err ignored;
	int rc = 0;

	call.paused = container_is_running(&m->c) && (!m->c.want_paused || m->c.commit_pause);
	if (call.paused)
		rc = container_freeze(r, &m->c, true, true, e);
	if (rc && e->code == EBUSY) /* the pause of another copy could end in the middle of ours */
		return err_set(e, EBUSY, "instance %.*s is being stopped or copied; try again",
		               STR_ARG(m->c.name));
	if (rc == 0)
		rc = on_node(r, m, call, e);
	if (call.paused)
		container_freeze(r, &m->c, false, false, &ignored);
	return rc;
}

static struct str default_name(struct arena *a)
{
	time_t now = clock_wall_ns() / NS_PER_SECOND;
	struct tm t;

	gmtime_r(&now, &t);
	return arena_printf(a, "%d%02d%02dT%02d%02d%02dZ", t.tm_year + 1900, t.tm_mon + 1,
	                    t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec);
}

int cloud_snapshot_create(struct req *r, struct err *e)
{
	struct err ignored;
	struct machine m;
	struct params p;
	struct str name;

	if (params_read(r, &p, e) || machine_of(r, &m, e))
		return -1;
	name = param_text(&p, "name");
	if (!name.n)
		name = default_name(p.a);
	if (params_check(&p, e) || record(r, &m, name, "queued", e))
		return -1;
	if (machine_audit(r, &m, "create_snapshot", take(r, &m, name, e))) {
		record(r, &m, name, e->code == EBUSY ? "deleted" : "failed", &ignored);
		return -1;
	}
	return record(r, &m, name, "created", e) ? -1 : snapshot_reply(r, 201, name, e);
}

static int roll_back(struct req *r, struct machine *m, struct str name, struct err *e)
{
	if (api_container_stop(r, &m->c, &(struct container_stop){ .id = m->c.id }, e) &&
	    e->code != EALREADY)
		return -1;
	if (on_node(r, m, (struct snapshot_call){ .action = SNAPSHOT_ROLLBACK, .name = name }, e))
		return -1;
	return api_container_start(r, &m->c, e) && e->code != EALREADY ? -1 : 0;
}

int cloud_snapshot_start(struct req *r, struct err *e)
{
	struct machine m;
	const struct instance_snapshot *s = find(r, req_var(r, "name"), &m, e);
	struct params unused;

	if (!s || params_read(r, &unused, e))
		return -1;
	if (!str_is(s->state, "created"))
		return err_set(e, EINVAL, "snapshot %.*s is incomplete (%.*s)", STR_ARG(s->name),
		               STR_ARG(s->state));
	if (machine_audit(r, &m, "rollback_snapshot", roll_back(r, &m, s->name, e)))
		return -1;
	return reply_empty(r, 202, e);
}

int cloud_snapshot_delete(struct req *r, struct err *e)
{
	const struct snapshot_call call = { .action = SNAPSHOT_DELETE, .name = req_var(r, "name") };
	struct machine m;
	int rc;

	if (!find(r, call.name, &m, e))
		return -1;
	rc = on_node(r, &m, call, e) || record(r, &m, call.name, "deleted", e);
	return machine_audit(r, &m, "delete_snapshot", rc) ? -1 : reply_empty(r, 204, e);
}
