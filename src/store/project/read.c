#include "store/project/read.h"

#include "base/clock.h"
#include "base/find.h"
#include "model/door/route_labels.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "store/project/deployed_tasks.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

static int record_get(struct object_tree state, const char *kind, struct str account,
                      struct str name, const struct field *f, void *out, struct err *e)
{
	int found = 0;

	if (project_name_is_valid(name))
		found = state_get(state, key_make(state.a, kind, account, name), f, out, e);
	return found < 0 ? err_wrap(e, "the record of project %.*s", STR_ARG(name)) : found;
}

static int any_is_undeleted(struct object_tree state, const struct project_record *p, struct err *e)
{
	int found = 0;

	for (size_t i = 0; !found && i < p->removed_volumes.n; i++)
		found = state_get(
			state, key_make(state.a, KEY_VOLUME, p->account, p->removed_volumes.v[i]),
			volume_size_fields, &(struct volume){ 0 }, e);
	return found;
}

int project_get_any(struct object_tree state, struct str account, struct str name,
                    struct project_record *out, struct err *e)
{
	*out = (struct project_record){ 0 };
	return record_get(state, KEY_PROJECT, account, name, project_record_fields, out, e);
}

int project_get(struct object_tree state, struct str account, struct str name,
                struct project_record *out, struct err *e)
{
	int found = project_get_any(state, account, name, out, e);

	if (found > 0 && out->removed && !(found = any_is_undeleted(state, out, e)))
		*out = (struct project_record){ 0 };
	return found;
}

int project_change_get(struct object_tree state, const struct project_record *p,
                       struct project_change *out, struct err *e)
{
	struct deploy_begin mixed = { 0 }; /* store/project/mixed.h */
	struct operation op;

	*out = (struct project_change){ 0 };
	if (!p->operation || !p->deploy_began.ns)
		return 0;
	if (operation_get(state, p->account, p->name, p->operation, operation_head_fields, &op, e) <
	            0 ||
	    record_get(state, KEY_DEPLOYING, p->account, p->name, deploy_begin_fields, &mixed, e) <
	            0)
		return -1;
	*out = (struct project_change){ true, op.kind == OPERATION_RESTORE, .release = op.target };
	out->has_switched =
		out->is_restore && (mixed.restored || (op.progress.phase >= PHASE_INSTALLING &&
	                                               op.progress.phase != PHASE_GOING_BACK));
	return 0;
}

int operation_get(struct object_tree state, struct str account, struct str project, int64_t number,
                  const struct field *f, struct operation *out, struct err *e)
{
	struct str prefix, key = STR("");
	struct pair next;
	int found = 0;

	*out = (struct operation){ 0 };
	if (!project_name_is_valid(project))
		return 0;
	if (number)
		return state_get(state, operation_key(state.a, account, project, number), f, out,
		                 e);
	prefix = key_prefix(state.a, KEY_OPERATION, account, project);
	while ((found = state.first(state.txn, prefix,
	                            key.n ? key_join(state.a, key, KEY_JUST_AFTER) : prefix, &next,
	                            e)) > 0)
		key = arena_str(state.a, next.key);
	return found < 0 ? -1 : key.n ? state_get(state, key, f, out, e) : 0;
}

int operation_check_fence(const struct operation *op, const struct operation_fence *fence,
                          struct err *e)
{
	if (op->number && op->number == fence->number && op->term == fence->term &&
	    !operation_has_ended(op))
		return 0;
	return err_set(e, ESTALE, "the operation has ended, or has another driver");
}

bool project_lock_holds(const struct project_record *p, int64_t now_ns)
{
	return p->lock_holder.n &&
	       (p->operation || now_ns - p->lock_renewed.ns < DEPLOY_LEASE_SECONDS * NS_PER_SECOND);
}

static bool has_service_at_zero(const struct release_record *r)
{
	for (size_t i = 0; i < r->services.n; i++)
		if (spec_is_scaled_to_zero(&r->services.v[i].spec))
			return true;
	return false;
}

/* Release 0.7.0 has stored the 0 of a service that was scaled by hand. The releases before it tell
 * that from a `scale: 0` in the file, for as long as they are kept. */
static int deployed_tasks_recall(struct object_tree state, struct str account,
                                 struct release_record *r, struct err *e)
{
	struct project_record p;

	if (!has_service_at_zero(r))
		return 0;
	if (project_get(state, account, r->project, &p, e) < 0)
		return -1;
	for (int64_t number = r->number; (number = release_changed_from(&p, number));) {
		struct release_record base = { 0 };
		int found = state_get(state, release_key(state.a, account, p.name, number),
		                      release_record_fields, &base, e);

		if (found <= 0)
			return found;
		for (struct release_service *s = r->services.v; s < r->services.v + r->services.n;
		     s++) {
			const struct release_service *was = FIND_BY(&base.services, name, s->name);

			if (was)
				spec_take_tasks(state.a, &s->spec, &was->spec);
		}
	}
	return 0;
}

int release_get(struct object_tree state, struct str account, struct str project, int64_t number,
                struct release_record *out, struct err *e)
{
	int found;

	*out = (struct release_record){ 0 };
	project = str_head(project, PROJECT_NAME_MAX + 1);
	found = state_get(state, release_key(state.a, account, project, number),
	                  release_record_fields, out, e);
	if (found == 0)
		return err_set(e, ENOENT,
		               "release %lld of %.*s is not kept; see `triton project show`",
		               (long long)number, STR_ARG(project));
	return found < 0 ? -1 : deployed_tasks_recall(state, account, out, e);
}

int template_container_get(struct object_tree state, const struct service *s, struct str hash,
                           struct container *out, struct err *e)
{
	struct task_template t = { 0 };
	int found =
		state_get(state, task_template_key(state.a, s, hash), task_template_fields, &t, e);

	*out = t.container;
	return found < 0 ? -1 : 0;
}

static int member_order(const void *one, const void *other)
{
	const struct stack_member *x = one, *y = other;

	return str_cmp(x->service.spec.name, y->service.spec.name);
}

static bool is_member(const struct service *s, struct str name)
{
	struct str stack = pairs_value(&s->spec.labels, LABEL_STACK);

	return !s->removed && (name.n ? str_eq(stack, name) : stack.n > 0);
}

/* Each record is read with `get`, which for the gate gives it as it was before the command. */
int stack_members_read(struct object_tree state, struct str account, struct str name,
                       struct stack_members *out, struct err *e)
{
	struct str prefix = key_prefix(state.a, KEY_SERVICE, account), from = prefix;
	struct pair next;
	int found;

	*out = (struct stack_members){ 0 };
	while ((found = state.first(state.txn, prefix, from, &next, e)) > 0) {
		auto_arena scratch = ARENA_INIT;
		struct stack_member m = { 0 };
		struct service seen = { 0 };

		from = key_join(state.a, next.key, KEY_JUST_AFTER);
		if (state.get(state.txn, &scratch, next.key, service_fields, &seen, e) < 0)
			return -1;
		if (!is_member(&seen, name))
			continue;
		if (state_get(state, next.key, service_fields, &m.service, e) < 0 ||
		    template_container_get(state, &m.service, m.service.spec.template, &m.template,
		                           e))
			return -1;
		ARENA_APPEND(state.a, out, m);
	}
	qsort(out->v, out->n, sizeof *out->v, member_order);
	return found;
}

void container_hosts_add(struct arena *a, const struct container *ct, struct strs *out)
{
	struct route_requests routes;

	route_labels_parse(a, &ct->config, &routes, NULL);
	for (size_t i = 0; i < routes.n; i++) {
		struct strs hosts = route_request_hosts(a, &routes.v[i]);

		for (size_t k = 0; k < hosts.n; k++)
			if (!strs_has(out, hosts.v[k]))
				strs_add(a, out, hosts.v[k]);
	}
}
