/* Commands on services. What follows from them is in store/service/task_step.c. */
#include "base/find.h"
#include "codec/json_tree.h"
#include "codec/rec.h"
#include "model/project/compose_rules.h"
#include "sched/job_run.h"
#include "sched/limits.h"
#include "store/account/account_limits.h"
#include "store/books.h"
#include "store/container/booking.h"
#include "store/gate/gate.h"
#include "store/project/claims.h"
#include "store/project/project.h"
#include "store/project/rerun.h"
#include "store/record.h"
#include "store/service/endpoint.h"
#include "store/service/secret_use.h"
#include "store/service/task.h"
#include "store/service/volumes.h"

#include <errno.h>

struct str alloc_service_id(struct command_env *c)
{
	char *id = arena_alloc(c->a, SERVICE_ID_LENGTH + 1);

	for (size_t i = 0; i < SERVICE_ID_LENGTH; i++)
		id[i] = "0123456789abcdefghijklmnopqrstuvwxyz"[c->random(c->random_ctx) % 36];
	return str_make(id, SERVICE_ID_LENGTH);
}

int service_load(struct command_env *c, struct str id, struct service *out, struct err *e)
{
	return record_load(c, service_key(c->a, c->account, id), service_fields, out, e,
	                   "service %.*s not found", STR_ARG(str_head(id, 64)));
}

int service_event(struct command_env *c, const struct service *s, const char *action, struct err *e)
{
	struct event ev = {
		.type = STR("service"), .action = str_of(action), .id = s->id, .account = s->account
	};

	pairs_add(c->a, &ev.attributes, STR("name"), s->spec.name);
	if (s->status.state && !s->removed)
		pairs_add(c->a, &ev.attributes, STR("updatestate.new"),
		          str_of(update_state_name(s->status.state)));
	return event_put(c, &ev, e);
}

int service_forget(struct command_env *c, const struct service *s, struct err *e)
{
	if (txn_del_all(c->t, key_prefix(c->a, KEY_TASK_TEMPLATE, s->account, s->id), e) ||
	    secrets_collect(c, e) || service_due(c, s->account, s->id, 0, e))
		return -1;
	return txn_del(c->t, service_key(c->a, s->account, s->id), e);
}

/* --- all services of an account --- */

int services_check_network(struct command_env *c, const struct network *n, struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, n->account), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if ((!s.removed || s.stop_phase == STOP_WAITS) &&
		    FIND_BY(&s.spec.networks, id, n->id))
			return err_set(e, EPERM, "network %.*s is in use by service %.*s",
			               STR_ARG(n->name), STR_ARG(s.spec.name));
	return all.rc;
}

int services_forget_account(struct command_env *c, struct str login, struct err *e)
{
	struct strs any;

	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_SERVICE, login), 1, &any, e))
		return -1;
	if (any.n)
		return err_set(e, EBUSY,
		               "account %.*s still has services; `triton account rm %.*s --force` "
		               "removes them too",
		               STR_ARG(login), STR_ARG(login));
	return txn_del(c->t, key_make(c->a, KEY_SWARM, login), e);
}

/* --- create, update, remove --- */

static int create(struct command_env *c, const struct service_put *q, struct service *s,
                  struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service other;
	size_t count = 0;

	for (; SCAN_NEXT(&all, &other); count++)
		if (!other.removed && str_eq_nocase(other.spec.name, q->spec.name))
			return err_set(e, EEXIST,
			               "name conflicts with an existing object: service %.*s "
			               "already exists",
			               STR_ARG(other.spec.name));
	if (all.rc)
		return -1;
	if (count >= SERVICES_PER_ACCOUNT)
		return err_set(e, EPERM,
		               "account %.*s has %d services, which is the limit; remove one",
		               STR_ARG(c->account), SERVICES_PER_ACCOUNT);
	*s = (struct service){
		.id = alloc_service_id(c),
		.account = c->account,
		.created = { c->now_ns },
		.spec = q->spec,
		.firm = booking_new_is_firm(c),
	};
	s->spec.schedules_author = gate_sender(c);
	return 0;
}

static int mounts_load(struct command_env *c, const struct service *s, struct mount_points *out,
                       struct err *e)
{
	struct task_template t = { 0 };
	int found = template_get(c, s, s->spec.template, &t, e);

	*out = t.container.mounts;
	return found < 0 ? -1 : 0;
}

static int volumes_follow(struct command_env *c, struct spec_change *change, struct err *e)
{
	return mounts_load(c, change->service, &change->after, e)
	               ?: service_volumes_apply(c, change, e);
}

/* The planner may roll the spec back. */
static int advance(struct command_env *c, struct service *s, struct err *e)
{
	struct spec_change change = { .service = s, .undone_author = s->spec.schedules_author };
	int64_t version = s->version;

	if (mounts_load(c, s, &change.before, e) || service_advance(c, s, e))
		return -1;
	return s->version == version ? 0 : volumes_follow(c, &change, e);
}

/* Then only the version grows, as in Swarm, and a rollback still returns to the same spec. A job
 * without a schedule runs again, and an update that has paused or rolled back is judged anew. */
static bool changes_nothing(struct command_env *c, const struct service *s,
                            const struct service_spec *next)
{
	return (!mode_is_job(s->spec.mode) || s->spec.schedule.n) &&
	       (s->status.state == UPDATE_NONE || s->status.state == UPDATE_COMPLETED) &&
	       str_eq(rec_encode_arena(c->a, service_spec_fields, &s->spec),
	              rec_encode_arena(c->a, service_spec_fields, next));
}

static bool has_writable_data(const struct mount_points *all)
{
	for (const struct mount_point *m = all->v; m < all->v + all->n; m++)
		if (m->rw && (str_is(m->type, "bind") || (str_is(m->type, "volume") && m->name.n)))
			return true;
	return false;
}

/* Clients write back the order that they have read, which may have been a default. So start-first
 * is no choice in the update that adds the first writable volume. */
static void overlap_end(struct command_env *c, const struct service_spec *was,
                        struct service_spec *next, struct strs *warnings)
{
	bool update = was->update.start_first && next->update.start_first;
	bool rollback = was->rollback.start_first && next->rollback.start_first;
	struct json *spec = update || rollback ? json_parse(c->a, next->json.json, NULL) : NULL;

	if (!spec)
		return;
	if (update)
		json_put(c->a, spec, "UpdateConfig/Order", json_string(c->a, "stop-first"));
	if (rollback)
		json_put(c->a, spec, "RollbackConfig/Order", json_string(c->a, "stop-first"));
	next->update.start_first &= !update;
	next->rollback.start_first &= !rollback;
	next->json.json = json_print(c->a, spec);
	strs_add(c->a, warnings,
	         arena_printf(c->a,
	                      "Service %.*s now has the order stop-first, because it gets a "
	                      "writable volume; if two tasks may share that, set start-first again",
	                      STR_ARG(next->name)));
}

/* Returns 1 if the service is as it was. */
static int update(struct command_env *c, const struct service_put *q, struct service *s,
                  struct spec_change *change, struct err *e)
{
	struct mount_points *before = &change->before;
	struct service_spec next;

	if (service_load(c, q->id, s, e) || mounts_load(c, s, before, e))
		return -1;
	if (s->removed)
		return err_set(e, ENOENT, "service %.*s not found", STR_ARG(s->id));
	if (q->version != s->version)
		return err_set(e, EBUSY,
		               "update out of sequence: service %.*s has changed; try again",
		               STR_ARG(s->spec.name));
	next = service_spec_adopt(s, q->rollback ? s->previous : q->spec);
	if (!q->rollback)
		next.schedules_author =
			schedules_author(c, &s->spec, before, &q->template.container.mounts);
	if (q->rollback && !next.name.n)
		return err_set(e, EINVAL, "service %.*s does not have a previous spec",
		               STR_ARG(s->spec.name));
	if (!str_eq(next.name, s->spec.name))
		return err_set(e, ENOTSUP, "renaming services is not supported");
	if (next.mode != s->spec.mode)
		return err_set(e, ENOTSUP, "service mode change is not allowed");
	/* A deploy takes the order from its files. */
	if (!q->rollback && !c->operation_of.n && !mode_is_job(next.mode) &&
	    !has_writable_data(before) && has_writable_data(&q->template.container.mounts))
		overlap_end(c, &s->spec, &next, &change->warnings);
	if (!q->rollback && changes_nothing(c, s, &next))
		return 1;
	if (!q->rollback && service_rolls_for_secret(s)) {
		secret_rollout_continue(c, s, &next);
		return 0;
	}
	s->previous = s->spec;
	s->spec = next;
	s->status = (struct update_status){ 0 };
	if (q->rollback && !mode_is_job(next.mode))
		rollout_begin(s, ROLLBACK_RUNNING, STR("manually requested rollback"), c->now_ns);
	else if (service_sleeps(s) && !str_eq(next.template, s->previous.template))
		rollout_begin(s, UPDATE_RUNNING, STR("update in progress"), c->now_ns);
	return 0;
}

/* Tasks would wait for ever for what is missing here. */
static int spec_check(struct command_env *c, const struct service *s, struct err *e)
{
	struct task_template template = { 0 };
	struct resources resources;
	struct network n;

	if (!s->spec.name.n || (uint64_t)s->spec.mode > MODE_GLOBAL_JOB ||
	    (uint64_t)s->spec.replicas > SERVICE_REPLICAS_MAX)
		return err_set(e, EINVAL, "a service needs a name and has at most %d replicas",
		               SERVICE_REPLICAS_MAX);
	for (size_t i = 0; i < s->spec.networks.n; i++) {
		n = (struct network){ 0 };
		if (network_find(c, c->account, s->spec.networks.v[i].id, &n, e))
			return -1;
	}
	if (template_get(c, s, s->spec.template, &template, e) < 0)
		return -1;
	if (!txn_has(c->t, key_make(c->a, KEY_IMAGE, c->account, template.container.image_id)))
		return err_set(e, EINVAL,
		               "the image %.*s has been removed; update the service with --force",
		               STR_ARG(template.container.config.image));
	return secrets_check_present(c, &template.container, e)
	               ?: container_resources(c, &template.container, &resources, e);
}

/* Only the address counts here: tasks beyond the account's limits wait. */
static int endpoint_claim(struct command_env *c, const struct service *s, struct err *e)
{
	struct account account = { 0 };
	struct limits before, after;

	if (account_get(c, s->account, &account, e) < 0)
		return -1;
	if (!account.limits.addresses)
		return service_endpoint_claim(c, s, e);
	if (books_read(c->t, s->account, &before, e) || service_endpoint_claim(c, s, e) ||
	    books_read(c->t, s->account, &after, e))
		return -1;
	return limits_check(&account, &before, &after, e);
}

static int template_save(struct command_env *c, const struct service *s,
                         struct task_template template, struct err *e)
{
	return txn_put(c->t, task_template_key(c->a, s, s->spec.template), task_template_fields,
	               &template, e);
}

COMMAND(cmd_service_put)
{
	struct service_put *q = in;
	struct service s = { 0 };
	struct spec_change change = { .service = &s, .request = q->rollback ? NULL : q };
	int same;

	if (secrets_pin(c, q, e) || project_binds_route(c, &q->template.container.mounts, e) < 0 ||
	    copy_check_service(c, q, e) ||
	    project_claims_check(command_state(c), c->account, &q->spec, &q->template.container,
	                         &change.warnings, e))
		return -1;
	if (!q->id.n && stop_order_yield(c, q->spec.name, e))
		return -1;
	q->spec.compose = pairs_get(&q->spec.labels, STR(LABEL_DEPLOY_RULES));
	same = q->id.n ? update(c, q, &s, &change, e) : create(c, q, &s, e);
	if (same < 0)
		return -1;
	s.version++;
	if (!same)
		s.updated.ns = c->now_ns;
	if (!same && mode_is_job(s.spec.mode))
		job_deployed(&s, c->now_ns);
	if (!same && rerun_follow_spec(c, &s, q->release, e))
		return -1;
	if (!q->rollback && template_save(c, &s, q->template, e))
		return -1;
	if (!same && reruns_follow_mounts(c, &s, q->release, e))
		return -1;
	change.undone_author = s.previous.schedules_author;
	if (volumes_follow(c, &change, e))
		return -1;
	*result = rec_encode_arena(c->a, service_stored_fields,
	                           &(struct service_stored){ s.id, change.warnings });
	if (spec_check(c, &s, e) || endpoint_claim(c, &s, e) ||
	    (!same && service_event(c, &s, q->id.n ? "update" : "create", e)))
		return -1;
	return advance(c, &s, e);
}

COMMAND(cmd_service_remove)
{
	struct service s = { 0 };

	if (service_load(c, ((struct by_id *)in)->id, &s, e))
		return -1;
	if (s.removed)
		return 0;
	s.removed = true;
	s.status = (struct update_status){ 0 };
	if (service_event(c, &s, "remove", e) || service_advance(c, &s, e))
		return -1;
	return project_follow_removal(c, &s, e);
}

COMMAND(cmd_service_step)
{
	struct service s = { 0 };

	return service_load(c, ((struct by_id *)in)->id, &s, e) ?: advance(c, &s, e);
}

COMMAND(cmd_service_trigger)
{
	struct service s = { 0 };

	if (service_load(c, ((struct by_id *)in)->id, &s, e))
		return -1;
	if (s.spec.schedule.n)
		s.run.next.ns = c->now_ns;
	return advance(c, &s, e);
}

COMMAND(cmd_swarm_set)
{
	struct str key = key_make(c->a, KEY_SWARM, c->account);

	if (!((struct swarm_set *)in)->active)
		return txn_del(c->t, key, e);
	return account_there(c, e) ?: txn_put_raw(c->t, key, STR(""), e);
}
