/* The commands of an operation (model/project/operation.h). Its driver changes the project with
 * ordinary commands, each within a CMD_IN_OPERATION that proves it to be the present driver. */
#include "store/project/project.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/node/node_kind.h"
#include "store/project/mixed.h"

#include <errno.h>

#define FINGERPRINT_MAX 64
#define TIMEOUT_MAX_MS  (7 * NS_PER_DAY / NS_PER_MS)

int operation_save(struct command_env *c, struct operation *op, struct err *e)
{
	op->version++;
	return txn_put(c->t, operation_key(c->a, op->account, op->project, op->number),
	               operation_fields, op, e);
}

int operation_load_running(struct command_env *c, const struct project_record *p,
                           struct operation *op, struct operation_request *request, struct err *e)
{
	*request = (struct operation_request){ 0 };
	if (!p->operation)
		return err_set(e, EINVAL, "only an operation changes the releases of %.*s",
		               STR_ARG(p->name));
	if (operation_get(command_state(c), c->account, p->name, p->operation, operation_fields, op,
	                  e) < 0 ||
	    txn_get(c->t, c->a, operation_request_key(c->a, c->account, p->name),
	            operation_request_fields, request, e) < 0)
		return -1;
	return 0;
}

struct deploy_begin deploy_of_operation(struct command_env *c, const struct operation *op,
                                        const struct deploy_begin *asked)
{
	struct deploy_begin deploy = *asked;

	deploy.project = op->project;
	deploy.holder = operation_holder(c->a, op);
	deploy.author = op->author.user_id.n ? op->author.login : op->account;
	deploy.stops = op->kind == OPERATION_RESTORE;
	deploy.snapshot = STR_NONE;
	deploy.restored = false;
	return deploy;
}

/* --- old ones --- */

int operations_trim(struct command_env *c, struct str project, int64_t below, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_OPERATION, c->account, project),
	                            operation_head_fields, e);
	struct operation op;

	while (SCAN_NEXT(&all, &op))
		if (op.number < below && operation_has_ended(&op) &&
		    txn_del(c->t, operation_key(c->a, c->account, project, op.number), e))
			return -1;
	return all.rc;
}

/* The removal of a project stays for a day, so that `triton project wait` can report it. */
static int removals_expire(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_OPERATION, c->account),
	                            operation_head_fields, e);
	struct project_record p;
	struct operation op;
	struct err damaged;

	while (SCAN_NEXT(&all, &op))
		if (operation_has_ended(&op) && c->now_ns - op.ended.ns > NS_PER_DAY &&
		    project_get(command_state(c), c->account, op.project, &p, &damaged) == 0 &&
		    txn_del(c->t, operation_key(c->a, c->account, op.project, op.number), e))
			return -1;
	return all.rc;
}

/* --- the hand-over --- */

static int request_check(struct command_env *c, const struct operation_begin *q, struct err *e)
{
	const struct operation_request *r = &q->request;

	if (!operation_kind_named(q->kind))
		return err_set(e, EINVAL,
		               "an operation is a deploy, rollback, restore, snapshot, remove or "
		               "failover");
	if (q->fingerprint.n > FINGERPRINT_MAX || r->timeout_ms < 1000 ||
	    r->timeout_ms > TIMEOUT_MAX_MS)
		return err_set(e, EINVAL,
		               "an operation has a time limit from a second to a week, and a "
		               "fingerprint of at most %d bytes",
		               FINGERPRINT_MAX);
	if (rec_encode_arena(c->a, operation_request_fields, r).n > OPERATION_REQUEST_MAX)
		return err_set(e, EINVAL, "an operation has at most %d KiB; split the project",
		               OPERATION_REQUEST_MAX >> 10);
	return deploy_sizes_check(&r->deploy, e);
}

static struct operation operation_of(struct command_env *c, const struct operation_begin *q,
                                     int64_t number)
{
	int64_t kind = operation_kind_named(q->kind);

	return (struct operation){
		.account = c->account,
		.project = q->project,
		.number = number,
		.kind = kind,
		.target = q->request.deploy.release,
		.fingerprint = q->fingerprint,
		.client = q->holder,
		.author = q->author,
		.began.ns = c->now_ns,
		.node = c->node,
		.term = 1,
		.progress.phase = operation_phase_after(kind, 0),
	};
}

/* A client that has lost the answer repeats this, and gets the same operation. */
COMMAND(cmd_operation_begin)
{
	const struct operation_begin *q = in;
	struct operation last, op;
	struct project_record p;

	if (request_check(c, q, e) || operation_get(command_state(c), c->account, q->project, 0,
	                                            operation_head_fields, &last, e) < 0)
		return -1;
	if (q->holder.n && str_eq(q->holder, last.client)) {
		*result = rec_encode_arena(c->a, operation_head_fields, &last);
		return 0;
	}
	if (last.number && !operation_has_ended(&last))
		return project_refuse_busy(q->project, operation_holder(c->a, &last), e);
	op = operation_of(c, q, last.number + 1);
	if (project_load_locked(c, q->project, q->holder, &p, e))
		return -1;
	p.operation = op.number;
	p.deploy_began.ns = 0;
	p.lock_holder = operation_holder(c->a, &op);
	p.lock_version++;
	if ((op.number == 1 && removals_expire(c, e)) || deploying_withdraw(c, p.name, e) ||
	    operations_trim(c, p.name, op.number - OPERATIONS_KEPT + 1, e) ||
	    txn_put(c->t, operation_request_key(c->a, c->account, p.name), operation_request_fields,
	            &q->request, e) ||
	    operation_save(c, &op, e) || project_save(c, &p, e))
		return -1;
	*result = rec_encode_arena(c->a, operation_head_fields, &op);
	return 0;
}

/* --- its driver --- */

static int fenced_load(struct command_env *c, const struct operation_fence *fence,
                       const struct field *f, struct operation *op, struct err *e)
{
	if (operation_get(command_state(c), c->account, fence->project, fence->number, f, op, e) <
	    0)
		return -1;
	return operation_check_fence(op, fence, e);
}

static bool can_drive(struct command_env *c, struct str node)
{
	struct node n = { 0 };

	return node_get(c, node, &n, NULL) > 0 && node_is_manager(&n) && !place_lost(c, node);
}

COMMAND(cmd_operation_claim)
{
	struct backup_status backups = { 0 };
	struct operation op;

	if (fenced_load(c, in, operation_fields, &op, e) ||
	    txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &backups, e) < 0)
		return -1;
	if (backups.restoring.n) /* without its images it could neither go on nor go back */
		return err_set(e, EBUSY, "the operation waits for the data of the backup");
	if (!str_eq(op.node, c->node) && can_drive(c, op.node))
		return err_set(e, EBUSY, "another node drives the operation");
	op.node = c->node;
	op.term++;
	if (operation_save(c, &op, e))
		return -1;
	*result = rec_encode_arena(c->a, operation_head_fields, &op);
	return 0;
}

COMMAND(cmd_in_operation)
{
	const struct operation_command *q = in;
	struct command_env inner = *c;
	struct operation op;

	if (q->cmd == CMD_IN_OPERATION || c->caller)
		return err_set(e, EINVAL, "an operation's command cannot be within another");
	if (fenced_load(c, &q->fence, operation_head_fields, &op, e))
		return -1;
	inner.operation_of = op.project;
	inner.nested = false;
	return command_run(&inner, (int)q->cmd, q->payload, result, e);
}

/* --- its end --- */

/* Ending an operation always releases the project's lock. */
static int lock_release(struct command_env *c, const struct operation *op, struct err *e)
{
	struct project_record p;

	if (project_get(command_state(c), c->account, op->project, &p, e) < 0 ||
	    deploying_withdraw(c, op->project, e))
		return -1;
	if (p.operation != op->number)
		return 0;
	p.removing &= op->kind != OPERATION_REMOVE;
	p.operation = p.deploy_began.ns = 0;
	return project_unlock(c, &p, e);
}

static int operation_end(struct command_env *c, struct operation *op, struct err *e)
{
	op->ended.ns = c->now_ns;
	op->progress.activity = STR_NONE;
	return txn_del(c->t, operation_request_key(c->a, c->account, op->project), e)
	               ?: lock_release(c, op, e) ?: operation_save(c, op, e);
}

int operation_follow_removal(struct command_env *c, struct str project, struct err *e)
{
	struct operation op;

	if (operation_get(command_state(c), c->account, project, 0, operation_fields, &op, e) < 0 ||
	    operations_trim(c, project, INT64_MAX, e))
		return -1;
	if (!op.number || operation_has_ended(&op))
		return 0;
	op.progress.phase = op.kind == OPERATION_REMOVE ? PHASE_DONE : PHASE_GONE_BACK;
	return operation_end(c, &op, e);
}

COMMAND(cmd_operation_report)
{
	const struct operation_report *q = in;
	struct operation op;

	if (fenced_load(c, &q->fence, operation_fields, &op, e))
		return -1;
	if (!operation_may_pass(op.kind, op.progress.phase, q->progress.phase))
		return err_set(e, EINVAL, "a %s cannot pass from %s to %s",
		               operation_kind_name(op.kind),
		               operation_phase_name(op.progress.phase),
		               operation_phase_name(q->progress.phase));
	if (rec_encode_arena(c->a, operation_progress_fields, &q->progress).n >
	    OPERATION_PROGRESS_MAX)
		return err_set(e, E2BIG, "an operation reports at most %d KiB",
		               OPERATION_PROGRESS_MAX >> 10);
	op.progress = q->progress;
	return (operation_has_ended(&op) ? operation_end : operation_save)(c, &op, e);
}

/* --- what clients say about it --- */

static int cancel(struct command_env *c, struct operation *op, struct err *e)
{
	if (operation_has_ended(op))
		return err_set(e, EBUSY,
		               "no operation of %.*s runs; `triton deploy --rollback` "
		               "returns to the release before",
		               STR_ARG(op->project));
	if (op->progress.phase != PHASE_GOING_BACK &&
	    !operation_may_go_back(op->kind, op->progress.phase))
		return err_set(e, EBUSY,
		               "it is too late to cancel %s; see `triton project wait %.*s`",
		               operation_holder(c->a, op).p, STR_ARG(op->project));
	if ((op->kind == OPERATION_RESTORE || op->kind == OPERATION_FAILOVER) && c->caller)
		return err_set(e, EPERM, "only a key of account %.*s itself can cancel a %s",
		               STR_ARG(c->account), operation_noun(op->kind));
	op->cancelled_by = op->cancelled_by.n ? op->cancelled_by : sender_login(c);
	return 0;
}

/* It writes the project's record too, so that the gate asks for the right to deploy that. */
COMMAND(cmd_operation_mark)
{
	const struct operation_mark *q = in;
	struct project_record p;
	struct operation op;

	if (operation_get(command_state(c), c->account, q->project, q->number, operation_fields,
	                  &op, e) < 0 ||
	    project_get(command_state(c), c->account, q->project, &p, e) < 0)
		return -1;
	if (!op.number || !p.name.n)
		return err_set(e, ENOENT, "%.*s has no such operation",
		               STR_ARG(str_head(q->project, PROJECT_NAME_MAX)));
	if (q->cancelled && cancel(c, &op, e))
		return -1;
	op.watched |= q->watched && operation_has_ended(&op);
	op.dismissed |= q->dismissed && operation_has_ended(&op);
	return operation_save(c, &op, e) ?: project_save(c, &p, e);
}
