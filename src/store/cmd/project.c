/* The record of a project, and the beginning and the end of a deploy. Its operation changes
 * the services in between, with ordinary requests, or with CMD_RELEASE_APPLY if it goes back. */
#include "store/project/project.h"
#include "store/project/port_choices.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/rec.h"
#include "model/account/author.h"
#include "model/account/rbac.h"
#include "model/volume/binds.h"
#include "store/gate/gate.h"
#include "store/project/data.h"
#include "store/project/mixed.h"
#include "store/service/task.h"

#include <errno.h>

#define COMMIT_MAX 80

int project_save(struct command_env *c, struct project_record *p, struct err *e)
{
	release_periods_follow(c, p);
	return txn_put(c->t, project_key(c->a, p->account, p->name), project_record_fields, p, e);
}

int project_delete(struct command_env *c, struct project_record *p, struct err *e)
{
	return releases_drop(c, p, e) ?: former_release_drop(c, p, e)
	               ?: operations_trim(c, p->name, INT64_MAX, e)
	               ?: txn_del(c->t, project_key(c->a, c->account, p->name), e);
}

struct str sender_login(struct command_env *c)
{
	struct rbac_entry user = { 0 };

	if (!gate_sender(c).n)
		return c->account;
	txn_get(c->t, c->a, key_make(c->a, KEY_USER, c->account, gate_sender(c)), rbac_entry_fields,
	        &user, NULL);
	return user.name;
}

/* Gives up the oldest record that only remembers flags. Returns 1 if there was one, 0, or -1. */
static int retired_evict(struct command_env *c, struct err *e)
{
	auto_scan all = scan_readable(c, key_prefix(c->a, KEY_PROJECT, c->account),
	                              project_record_fields, e);
	int64_t oldest_ns = INT64_MAX;
	struct project_record p, seen, oldest = { 0 };

	while (SCAN_NEXT(&all, &p)) {
		if (p.current || p.first_has_failed || p.failover || p.lock_holder.n ||
		    p.lock_renewed.ns >= oldest_ns ||
		    project_get(command_state(c), c->account, p.name, &seen, e) < 0 ||
		    seen.has_volume || seen.copy_of.project.n || seen.snapshots.n)
			continue;
		oldest_ns = p.lock_renewed.ns;
		oldest.name = arena_str(c->a, p.name);
	}
	return all.rc ?: oldest.name.n ? project_delete(c, &oldest, e) ?: 1 : 0;
}

/* The snapshots of a removed project's volumes stay, so its successor can restore their data. */
static int snapshots_inherit(struct command_env *c, struct project_record *p, struct err *e)
{
	struct project_record removed = { 0 };

	if (txn_get(c->t, c->a, project_key(c->a, c->account, p->name), project_record_fields,
	            &removed, e) < 0)
		return -1;
	p->snapshots = removed.snapshots;
	for (size_t i = 0; i < p->snapshots.n; i++)
		p->snapshots.v[i].release = 0;
	return 0;
}

int project_create(struct command_env *c, struct str name, struct project_record *p, struct err *e)
{
	struct strs all;

	if (!project_name_is_valid(name))
		return err_set(e, EINVAL,
		               "a project's name has up to %d letters, digits, '-' and '_'",
		               PROJECT_NAME_MAX);
	if (account_there(c, e) || txn_keys(c->t, c->a, key_prefix(c->a, KEY_PROJECT, c->account),
	                                    PROJECTS_PER_ACCOUNT, &all, e))
		return -1;
	if (all.n >= PROJECTS_PER_ACCOUNT && retired_evict(c, e) <= 0)
		return err_set(e, EPERM,
		               "account %.*s has %d projects, which is the limit; remove one with "
		               "`triton project remove`",
		               STR_ARG(c->account), PROJECTS_PER_ACCOUNT);
	*p = (struct project_record){ c->account, name, .creator = author_of(gate_sender(c)) };
	if (former_release_drop(c, p, e)) /* of a removed project with this name */
		return -1;
	return snapshots_inherit(c, p, e);
}

/* It keeps the inputs, or the next deploy would run with the variables of another env file. */
int project_retire(struct command_env *c, struct project_record *p, struct err *e)
{
	struct release_record last;
	struct err damaged;
	struct strs names;

	if (p->current &&
	    release_get(command_state(c), c->account, p->name, p->current, &last, &damaged) == 0) {
		if (!p->last_inputs.json.n)
			p->last_inputs = last.inputs;
		if (former_release_keep(c, p, &last, e))
			return -1;
	}
	if (project_service_names(c, p->name, &names, &damaged) == 0 && names.n)
		p->former_services = names;
	p->current = p->previous = p->deploy_began.ns = 0;
	p->first_has_failed = false;
	return releases_trim(c, p, 0, e);
}

static bool has_saved_data(struct command_env *c, const struct project_record *p)
{
	struct project_snapshots whole = project_snapshots_of(command_state(c), p, c->now_ns);

	for (size_t i = 0; i < whole.n; i++)
		if (whole.v[i].volumes.n)
			return true;
	return false;
}

int project_save_or_retire(struct command_env *c, struct project_record *p, struct err *e)
{
	struct stack_members members;

	if (stack_members_read(command_state(c), c->account, p->name, &members, e) ||
	    (!members.n && project_retire(c, p, e)))
		return -1;
	if (members.n || p->has_volume || p->last_inputs.json.n || p->copy_of.project.n ||
	    p->removing || p->waiting.n || p->failover || has_saved_data(c, p))
		return project_save(c, p, e);
	return project_delete(c, p, e);
}

/* A deploy may remove the only service before it creates the next. */
int project_follow_removal(struct command_env *c, const struct service *s, struct err *e)
{
	struct project_record p;
	struct err unknown;

	if (project_get(command_state(c), c->account, labels_project(&s->spec.labels), &p,
	                &unknown) <= 0 ||
	    project_is_locked(c, &p))
		return 0;
	return project_save_or_retire(c, &p, e);
}

int project_configs_remove(struct command_env *c, struct str project, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_SECRET, c->account), secret_fields, e);
	struct err in_use;
	struct secret s;

	while (SCAN_NEXT(&all, &s))
		if (s.is_config && str_starts(s.name, project) &&
		    (str_is(str_drop(s.name, project.n), CONFIG_OF_HISTORY) ||
		     str_is(str_drop(s.name, project.n), CONFIG_OF_LOCK)))
			command_nest(c, CMD_SECRET_REMOVE, by_id_fields, &(struct by_id){ s.id },
			             NULL, &in_use);
	return all.rc;
}

/* --- a deploy --- */

/* The client only chooses among the specs that the services have, or have had. */
static int earlier_release_add(struct command_env *c, struct project_record *p,
                               const struct deploy_begin *q, struct err *e)
{
	struct stack_members now, earlier = { 0 };

	if (stack_members_read(command_state(c), c->account, p->name, &now, e))
		return -1;
	for (size_t i = 0; i < now.n; i++) {
		struct stack_member m = now.v[i];
		struct service *s = &m.service;

		if (strs_has(&q->as_before, s->spec.name) && s->previous.name.n)
			s->spec = s->previous;
		else if (!strs_has(&q->as_now, s->spec.name))
			continue;
		if (template_container_get(command_state(c), s, s->spec.template, &m.template, e))
			return -1;
		ARENA_APPEND(c->a, &earlier, m);
	}
	if (earlier.n && release_add(c, p, &earlier, &(struct deploy_begin){ 0 }, e))
		return -1;
	p->previous = p->current;
	return 0;
}

int deploy_sizes_check(const struct deploy_begin *q, struct err *e)
{
	if (q->goal.json.n > RELEASE_SPECS_MAX)
		return err_set(e, EINVAL, "a project has at most %d KiB of specs; split it",
		               RELEASE_SPECS_MAX >> 10);
	if (q->inputs.json.n > RELEASE_INPUTS_MAX || q->commit.n > COMMIT_MAX)
		return err_set(e, EINVAL,
		               "the names of a project's files and variables have at most %d KiB, "
		               "and its commit %d bytes",
		               RELEASE_INPUTS_MAX >> 10, COMMIT_MAX);
	return 0;
}

/* A driver that has lost the answer repeats this. */
COMMAND(cmd_deploy_begin)
{
	const struct deploy_begin *q = in;
	struct operation_request request;
	struct release_record target;
	struct deploy_begin deploy;
	struct project_record p;
	struct operation op;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    operation_load_running(c, &p, &op, &request, e) || copy_confirm_filled(c, &p, e))
		return -1;
	if (p.deploy_began.ns)
		return 0;
	deploy = deploy_of_operation(c, &op, &request.deploy);
	if (!p.first_has_failed &&
	    ((!p.releases.n && earlier_release_add(c, &p, &deploy, e)) ||
	     release_add_drift(c, &p, e) ||
	     (q->snapshot.n && p.releases.n && project_snapshot_add(c, &p, q->snapshot, e))))
		return -1;
	if (op.target && release_get(command_state(c), c->account, p.name, op.target, &target, e))
		return -1;
	p.deploy_began.ns = c->now_ns;
	p.removing = p.removed = false;
	p.removed_volumes.n = 0;
	return deploying_publish(c, &deploy, e) ?: project_save(c, &p, e);
}

/* Keeps the previous rollback target if this deploy has changed no spec. */
static int success_record(struct command_env *c, struct project_record *p,
                          const struct stack_members *members, const struct deploy_begin *deploy,
                          bool changed, struct err *e)
{
	const int64_t before = p->current;

	if (deploy->release) {
		project_return_to(command_state(c), p, deploy->release);
		return p->current == before ? 0 : project_configs_remove(c, p->name, e);
	}
	p->last_inputs = deploy->inputs;
	if (!changed && p->current)
		return 0;
	p->previous = p->current;
	return release_add(c, p, members, deploy, e) ?: project_configs_remove(c, p->name, e);
}

COMMAND(cmd_deploy_end)
{
	const struct deploy_end *q = in;
	struct stack_members members;
	struct operation_request request;
	struct deploy_begin deploy;
	struct project_record p;
	struct operation op;
	struct strs names;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    operation_load_running(c, &p, &op, &request, e) ||
	    stack_members_read(command_state(c), c->account, p.name, &members, e))
		return -1;
	if (!p.deploy_began.ns)
		return err_set(e, EINVAL, "no deploy of %.*s has begun", STR_ARG(p.name));
	deploy = deploy_of_operation(c, &op, &request.deploy);
	if (q->succeeded && success_record(c, &p, &members, &deploy, q->changed, e))
		return -1;
	p.first_has_failed = !p.current && members.n;
	if (p.first_has_failed)
		p.last_inputs = deploy.inputs;
	project_settle(c, &p, &members);
	release_periods_follow(c, &p);
	p.deploy_began.ns = 0;
	if (project_service_names(c, p.name, &names, e) || releases_trim(c, &p, RELEASES_KEPT, e) ||
	    deploying_withdraw(c, p.name, e) || project_save(c, &p, e))
		return -1;
	return project_collect_garbage(c, p.name, &names, e);
}

/* The API has planned the stored spec. The gate judges it as it does `docker service rollback`. */
COMMAND(cmd_release_apply)
{
	struct release_apply *q = in;
	const struct container *planned = &q->put.template.container;
	const struct release_service *stored;
	struct release_record r;
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    release_get(command_state(c), c->account, p.name, q->release, &r, e))
		return -1;
	stored = FIND_BY(&r.services, name, q->put.spec.name);
	if (!stored || !str_eq(stored->image_id, planned->image_id) ||
	    (stored->author.n && !str_eq(stored->author, planned->author)))
		return err_set(e, EINVAL, "release %lld of %.*s has no such service",
		               (long long)r.number, STR_ARG(p.name));
	q->put.release = r.number;
	return cmd_service_put(c, &q->put, result, e);
}
