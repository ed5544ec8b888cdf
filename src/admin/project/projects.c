#include "admin/project/projects.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/projects.h"
#include "api/project/report.h"
#include "api/volume/volume_snapshots.h"
#include "base/find.h"
#include "codec/json_format.h"
#include "store/project/data.h"

#include <errno.h>

int admin_projects(struct req *r, struct err *e)
{
	struct project_reports all;

	return project_reports_read(r, &all, e)
	               ?: reply_array(r, project_summary_fields, sizeof *all.v, &all, e);
}

int admin_project_show(struct req *r, struct err *e)
{
	struct project_report report;
	struct str name;

	if (admin_project_named(r, &name, e) || project_report_read(r, name, &report, e))
		return -1;
	return reply(r, 200, project_report_fields, &report, e);
}

static int record_named(struct req *r, struct project_record *out, struct err *e)
{
	struct str name;
	int found = admin_project_named(r, &name, e) ?: api_project_get(r, name, out, e);

	if (found == 0)
		return err_set(e, ENOENT, "%.*s has no releases yet; deploy it first",
		               STR_ARG(name));
	return found < 0 ? -1 : 0;
}

/* --- snapshots --- */

int admin_project_snapshot(struct req *r, struct err *e)
{
	struct project_snapshot_set q = { 0 };

	return admin_project_pass(r, CMD_PROJECT_SNAPSHOT, project_snapshot_set_fields, &q,
	                          &q.project, e);
}

int admin_project_snapshot_remove(struct req *r, struct err *e)
{
	struct project_snapshot_set q = { .holder = req_query(r, "holder"),
		                          .label = req_var(r, "label"),
		                          .forget = true };
	const struct project_snapshot *listed;
	struct project_record p = { 0 };

	if (record_named(r, &p, e))
		return -1;
	if (!(listed = FIND_BY(&p.snapshots, label, q.label)))
		return err_set(e, ENOENT, "%.*s has no such snapshot", STR_ARG(p.name));
	q.project = p.name;
	if (api_command(r, CMD_PROJECT_SNAPSHOT, project_snapshot_set_fields, &q, NULL, NULL, e))
		return -1;
	for (size_t i = 0; i < listed->volumes.n; i++) {
		struct str ref = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(listed->volumes.v[i]),
		                              STR_ARG(q.label));
		struct volume_snapshot part;

		if (api_volume_snapshot_find(r, ref, &part, e)
		            ? e->code != ENOENT
		            : api_volume_snapshot_remove(r, &part, e))
			return err_wrap(e, "%.*s stays", STR_ARG(ref));
	}
	return reply_empty(r, 204, e);
}

/* --- restores, copies and removals --- */

int admin_project_restore_plan(struct req *r, struct err *e)
{
	static const struct field fields[] = {
		FIELD(0, restore_plan, source, "source", 0),
		FIELD(0, restore_plan, taken, "taken", 0),
		FIELD(0, restore_plan, until, "until", FIELD_OMIT_EMPTY),
		FIELD(0, restore_plan, release, "release", 0),
		FIELD(0, restore_plan, deployed_meanwhile, "deployed_meanwhile", 0),
		FIELD(0, restore_plan, volumes, "volumes", 0),
		FIELD(0, restore_plan, notes, "notes", 0),
		FIELD_END,
	};
	struct restore_plan plan;
	struct project_record p;
	auto_view t = { 0 };

	if (record_named(r, &p, e) || api_view(r, &t, e) ||
	    restore_plan_make(object_tree_of(&t, &r->arena), &p, req_query(r, "snapshot"), &plan,
	                      e))
		return -1;
	view_end(&t);
	return reply(r, 200, fields, &plan, e);
}

int admin_project_stage(struct req *r, struct err *e)
{
	struct project_restore q = { 0 };

	return admin_project_pass(r, CMD_PROJECT_STAGE, project_restore_fields, &q, &q.project, e);
}

/* ETIME: a container may still run on a lost node. */
int admin_project_switch(struct req *r, struct err *e)
{
	struct buf *answer = reply_buf(r, REQ_JSON_MAX);
	struct project_restore q = { 0 };
	int rc;

	if (req_json(r, project_restore_fields, &q, e) || admin_project_named(r, &q.project, e))
		return -1;
	rc = api_command(r, CMD_PROJECT_SWITCH, project_restore_fields, &q, NULL, NULL, e);
	if (rc && e->code != ETIME)
		return -1;
	json_printf(answer, "{'done':%s}", JSON_BOOL_ARG(!rc));
	return reply_json(r, 200, answer, e);
}

int admin_project_copy(struct req *r, struct err *e)
{
	struct project_copy q = { 0 };

	return admin_project_pass(r, CMD_PROJECT_COPY, project_copy_fields, &q, &q.project, e);
}

int admin_project_failover(struct req *r, struct err *e)
{
	struct project_failover q = { 0 };

	return admin_project_pass(r, CMD_PROJECT_FAILOVER, project_failover_fields, &q, &q.project,
	                          e);
}

int admin_project_remove(struct req *r, struct err *e)
{
	struct project_remove q = { 0 }, outcome = { 0 };

	if (req_json(r, project_remove_fields, &q, e) || admin_project_named(r, &q.project, e) ||
	    api_command(r, CMD_PROJECT_REMOVE, project_remove_fields, &q, project_remove_fields,
	                &outcome, e))
		return -1;
	return reply(r, 200, project_remove_fields, &outcome, e);
}
