#include "store/upgrade.h"

#include "base/version.h"
#include "model/container/sizing.h"
#include "model/node/disk_holding.h"
#include "model/project/compose_rules.h"
#include "store/account/tenancy.h"
#include "store/billing/ledger.h"
#include "store/container/booking.h"
#include "store/project/mixed.h"
#include "store/project/project.h"
#include "store/service/endpoint.h"
#include "store/service/task.h"

/* --- from before 0.8.0 --- */

/* Releases before 0.3.0 gave the memory that a node keeps for itself to containers. */
static int rooms_recount(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_NODE "/"), node_fields, e);
	struct node n;

	while (SCAN_NEXT(&all, &n))
		if (n.memory_reserve && place_node_changed(c, &n, e))
			return -1;
	return all.rc;
}

/* Saving a task writes its indexes, which earlier releases lacked. */
static int tasks_index(struct command_env *c, const struct service *s, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_TASK, s->account, s->id), task_fields, e);
	struct task t;

	while (SCAN_NEXT(&all, &t))
		if (task_save(c, &t, e))
			return -1;
	return all.rc;
}

/* A spec may have asked for the rules of Compose before all nodes knew them. */
static int services_complete(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_SERVICE "/"), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s)) {
		struct command_env own = *c;

		own.account = s.account;
		s.spec.compose = pairs_get(&s.spec.labels, STR(LABEL_DEPLOY_RULES));
		if (txn_put(c->t, all.key, service_fields, &s, e) || tasks_index(&own, &s, e) ||
		    service_endpoint_link(&own, &s, e) ||
		    service_due(&own, s.account, s.id, c->now_ns, e))
			return -1;
	}
	return all.rc;
}

/* --- from 0.8.0 --- */

static struct operation remnant_describe(struct command_env *c, const struct project_record *p,
                                         const struct deploy_begin *deploy)
{
	struct operation op = { p->account, p->name, .author.login = p->account };
	struct str *error = &op.progress.error;

	if (deploy->author.n)
		op.author.login = deploy->author;
	if (p->removing) {
		op.kind = OPERATION_REMOVE;
		*error = arena_printf(c->a,
		                      "it was interrupted; repeat `triton project remove %.*s`",
		                      STR_ARG(p->name));
	} else if (deploy->stops) {
		op.kind = OPERATION_RESTORE;
		*error = arena_printf(c->a,
		                      "it was interrupted %s the data went back; start the release "
		                      "that belongs to the data with `triton deploy --rollback -p "
		                      "%.*s --to %lld`",
		                      deploy->restored ? "after" : "before", STR_ARG(p->name),
		                      (long long)p->current);
	} else {
		op.kind = deploy->release ? OPERATION_ROLLBACK : OPERATION_DEPLOY;
		*error = STR("it was interrupted; deploy it again");
	}
	op.began.ns = p->deploy_began.ns ?: c->now_ns;
	op.ended.ns = c->now_ns;
	op.progress.phase = PHASE_FAILED;
	op.progress.snapshot = deploy->snapshot;
	return op;
}

/* What a client of 0.7.0 has begun and left becomes a failed operation, which says what to do. The
 * services stay as they are, since they may have served like that for weeks. */
static int remnant_end(struct command_env *c, struct project_record *p, struct err *e)
{
	struct deploy_begin deploy = { 0 };
	struct operation op, last;

	if (txn_get(c->t, c->a, key_make(c->a, KEY_DEPLOYING, p->account, p->name),
	            deploy_begin_fields, &deploy, e) < 0 ||
	    operation_get(command_state(c), p->account, p->name, 0, operation_head_fields, &last,
	                  e) < 0)
		return -1;
	if (!deploy.project.n && !p->removing)
		return 0;
	op = remnant_describe(c, p, &deploy);
	op.number = last.number + 1;
	if (deploy.inputs.json.n && !deploy.release)
		p->last_inputs = deploy.inputs;
	p->first_has_failed = !p->current && !p->removing;
	p->deploy_began.ns = 0;
	return operation_save(c, &op, e) ?: deploying_withdraw(c, p->name, e)
	               ?: project_save(c, p, e);
}

static int remnants_end(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_PROJECT "/"), project_record_fields, e);
	struct project_record p;

	while (SCAN_NEXT(&all, &p)) {
		struct command_env own = *c;

		own.account = p.account;
		if (!p.operation && !p.removed && remnant_end(&own, &p, e))
			return -1;
	}
	return all.rc;
}

/* They are charged up to now, so that no closed month changes. */
static int own_containers_mark(struct command_env *c, struct err *e)
{
	auto_scan all =
		scan_copies(c, STR(KEY_CONTAINER "/" OPERATOR_ACCOUNT "/"), container_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		if (!container_is_datacenters(&ct))
			continue;
		if (ledger_container_removed(c, &ct, e))
			return -1;
		ct.booking.own = true;
		if (txn_put(c->t, all.key, container_fields, &ct, e))
			return -1;
	}
	return all.rc;
}

static int bytes_begin_to_count(struct command_env *c, struct err *e)
{
	return number_put(c, STR(KEY_BYTES_COUNT_SINCE), c->now_ns, e) ?: place_order_rebuild(c, e);
}

static int old_removals_finish(struct command_env *c, struct err *e)
{
	return removed_projects_forget(c, NULL, e);
}

static const struct migration_step {
	int64_t format; /* the first that has had it */
	int (*run)(struct command_env *c, struct err *e);
} steps[] = {
	{ RECORDS_0_8, rooms_recount },         { RECORDS_0_8, services_complete },
	{ RECORDS_0_9, remnants_end },          { RECORDS_0_9, old_removals_finish },
	{ RECORDS_0_9, tenancy_close_private }, { RECORDS_0_9, own_containers_mark },
	{ RECORDS_0_9, bytes_begin_to_count },  { 0, NULL },
};

int records_upgrade(struct command_env *c, int64_t from, int64_t to, struct err *e)
{
	for (const struct migration_step *step = steps; step->run; step++)
		if (from < step->format && step->format <= to && step->run(c, e))
			return err_wrap(e, "upgrade to record format %lld",
			                (long long)step->format);
	return 0;
}
