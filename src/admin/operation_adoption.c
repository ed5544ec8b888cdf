/* Brings to an end what a client of 0.7.0 has begun and left, by making an operation of it. */
#include "admin/operations.h"

#include "api/auth/access.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/version.h"
#include "codec/json_tree.h"
#include "model/author.h"
#include "model/volume_restore.h"
#include "store/project/data.h"
#include "store/view_records.h"

#include <errno.h>

#define SCAN_MS    4000
#define TIMEOUT_MS 120000 /* the client's default */

/* If its user has been removed since, the operation can only go back. */
static struct operation_author author_named(struct req *r, struct view_txn *t, struct str login)
{
	struct rbac_entry user;
	struct err absent;

	if (login.n && rbac_find(t, &r->arena, KEY_USER, who(r)->login, login, &user, &absent) == 0)
		return (struct operation_author){ login, .user_id = user.id };
	if (login.n && !str_eq(login, who(r)->login))
		return (struct operation_author){ login, .user_id = STR(AUTHOR_UNKNOWN_USER) };
	return (struct operation_author){ .login = who(r)->login };
}

/* A removal has named its volumes. Nothing has run on those of a copy that was not filled. */
static int removal_fill(struct object_tree state, const struct project_record *p,
                        struct operation_begin *q, struct err *e)
{
	struct project_volumes all = { 0 };

	q->kind = STR("remove");
	q->adopted_phase = PHASE_REMOVING;
	if (p->removing)
		q->request.volumes = p->removed_volumes;
	else if (project_volumes_get(state, p, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].is_own && volume_is_of_copy(&all.v[i].volume))
			strs_add(state.a, &q->request.volumes, all.v[i].volume.name);
	return 0;
}

static int restore_fill(struct object_tree state, const struct project_record *p,
                        struct operation_begin *q, struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_RESTORE, p->account) };
	struct volume_restore it;
	int more;

	q->kind = STR("restore");
	q->adopted_phase = q->request.deploy.restored ? PHASE_INSTALLING : PHASE_GOING_BACK;
	while ((more = STATE_NEXT(&all, volume_restore_fields, &it, e)) > 0)
		if (str_eq(it.project, p->name) && str_eq(it.holder, q->request.deploy.holder))
			strs_add(state.a, &q->request.restore.volumes,
			         arena_str(state.a, it.volume));
	return more;
}

/* A deploy that has not changed a service may be weeks old, and nobody expects it any more. One
 * that has may have run its migrations, which only its own code fits. */
static int deploy_fill(struct object_tree state, const struct project_record *p,
                       struct operation_begin *q, struct err *e)
{
	struct stack_members members;

	if (stack_members_read(state, p->account, p->name, &members, e))
		return -1;
	q->kind = q->request.deploy.release ? STR("rollback") : STR("deploy");
	q->adopted_phase = PHASE_GOING_BACK;
	for (size_t i = 0; i < members.n; i++)
		if (members.v[i].service.updated.ns >= p->deploy_began.ns)
			q->adopted_phase = PHASE_ROLLING_OUT;
	if (!members.n || q->request.deploy.release)
		q->adopted_phase = PHASE_ROLLING_OUT;
	return 0;
}

/* Returns 1, 0 if there is nothing to finish, or -1. */
static int begin_make(struct req *r, struct str name, struct operation_begin *q, struct err *e)
{
	auto_view t = { 0 };
	struct object_tree state = object_tree_of(&t, &r->arena);
	struct operation_request *it = &q->request;
	enum project_remnant remnant;
	struct project_record p;

	*q = (struct operation_begin){
		name, .request = { .timeout_ms = TIMEOUT_MS, .resumes = true, .is_adopted = true }
	};
	if (view_begin(api_of(r)->view, &t, e) ||
	    project_get(state, who(r)->login, name, &p, e) < 0 ||
	    deploying_get(state, who(r)->login, name, &it->deploy, e) < 0)
		return -1;
	if ((remnant = project_remnant_of(&p, &it->deploy)) == REMNANT_NONE)
		return 0;
	q->lock_version = p.lock_version;
	q->author = author_named(r, &t, it->deploy.author);
	it->folder =
		(uint32_t)json_int(json_parse(&r->arena, it->deploy.inputs.json, NULL), "folder");
	if (remnant == REMNANT_DEPLOY)
		return deploy_fill(state, &p, q, e) ?: 1;
	return (remnant == REMNANT_RESTORE ? restore_fill : removal_fill)(state, &p, q, e) ?: 1;
}

static void adopt(struct req *r, struct str name)
{
	struct operation op = { 0 };
	struct operation_begin q;
	struct err e;
	int rc = begin_make(r, name, &q, &e);

	if (rc > 0 && (rc = api_command(r, CMD_OPERATION_BEGIN, operation_begin_fields, &q,
	                                operation_head_fields, &op, &e)) == 0)
		operation_drive(&op);
	if (rc < 0 && e.code != EBUSY)
		log_failed("an interrupted deploy cannot be finished", &e,
		           L("account", who(r)->login), L("project", name));
}

static const struct field remnant_fields[] = {
	FIELD(1, project_record, account, "account", 0),
	FIELD(2, project_record, name, "name", 0),
	FIELD(7, project_record, lock_renewed, "lock_renewed", 0),
	FIELD_OBJ(19, project_record, copy_of, "copy_of", 0, project_origin_fields),
	FIELD(20, project_record, removing, "removing", 0),
	FIELD(21, project_record, removed, "removed", 0),
	FIELD(27, project_record, operation, "operation", 0),
	FIELD_END,
};

/* What an operation has failed to end is not tried again. */
static bool needs_adoption(struct view_txn *t, struct arena *a, const struct project_record *p)
{
	struct str key = key_make(a, KEY_DEPLOYING, p->account, p->name);
	struct deploy_begin deploying = { 0 };
	struct operation last;
	struct pair found;
	struct err damaged;

	if (p->removed || !project_is_left(p, agreed_now_ns()))
		return false;
	if (view_first(t, key, key, &found, &damaged) > 0 && str_eq(found.key, key))
		deploying.project = p->name;
	return project_remnant_of(p, &deploying) != REMNANT_NONE &&
	       !account_is_suspended_in(t, p->account) &&
	       operation_get(object_tree_of(t, a), p->account, p->name, 0, operation_head_fields,
	                     &last, &damaged) >= 0 &&
	       (last.progress.phase != PHASE_FAILED || last.ended.ns < p->lock_renewed.ns);
}

void remnants_scan(struct api *api, struct view_txn *t)
{
	static int64_t next_ms;
	auto_records all = view_records(t, STR(KEY_PROJECT "/"), remnant_fields, NULL);
	struct cluster dc = { 0 };
	struct project_record p;

	if (clock_mono_ms() < next_ms || view_cluster(t, &all.a, &dc, NULL) != 1 ||
	    dc.records < RECORDS_OPERATIONS)
		return;
	next_ms = clock_mono_ms() + SCAN_MS;
	while (RECORDS_NEXT(&all, &p))
		if (needs_adoption(t, &all.a, &p))
			background_run(api, adopt, p.account, p.name);
}
