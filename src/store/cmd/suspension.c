/* Suspending, resuming and emptying an account (model/account/suspension.h). */
#include "store/account/suspension.h"

#include "codec/rec.h"
#include "model/container/instance.h"
#include "model/object/job.h"
#include "store/service/task.h"

#include <errno.h>

/* Others wait for the leader meanwhile. A few hundred containers fit into one step. */
#define STEP_BYTES (1 << 20)

/* One command, with the rights of the account that it is about. */
struct step {
	struct command_env c;
	size_t until; /* size of the write set */
	struct suspension_progress progress;
};

bool account_is_suspended(struct command_env *c, struct str login)
{
	struct account a = { 0 };

	return account_get(c, login, &a, &(struct err){ 0 }) == 1 && a.suspended;
}

int suspension_refuse(struct command_env *c, const char *what, struct err *e)
{
	if (!account_is_suspended(c, c->account))
		return 0;
	return err_set(e, EPERM,
	               "account %.*s is suspended, so %s; an operator ends that with `triton "
	               "account resume %.*s`",
	               STR_ARG(c->account), what, STR_ARG(c->account));
}

static int step_begin(struct step *s, struct command_env *c, struct str login, struct account *a,
                      struct err *e)
{
	*s = (struct step){ .c = *c, .until = txn_set(c->t).n + STEP_BYTES };
	s->c.account = login;
	s->c.operator_ = false;
	if (operators_only(c, e))
		return -1;
	return record_load(c, key_make(c->a, KEY_ACCOUNT, login), account_fields, a, e,
	                   "No such account: %.*s", STR_ARG(str_head(login, 64)));
}

static bool step_is_full(struct step *s)
{
	s->progress.more |= txn_set(s->c.t).n > s->until;
	return txn_set(s->c.t).n > s->until;
}

static int refuse_overtaken(const struct account *a, struct err *e)
{
	return err_set(e, EBUSY, "account %.*s has been %s meanwhile", STR_ARG(a->login),
	               a->suspended ? "suspended" : "resumed");
}

static int account_mark(struct step *s, struct account *a, bool suspended, struct err *e)
{
	if (suspended && root_sessions_end(&s->c, a, e))
		return -1;
	a->suspended = suspended;
	return txn_put(s->c.t, key_make(s->c.a, KEY_ACCOUNT, a->login), account_fields, a, e);
}

static int containers_find(struct step *s, bool (*selects)(const struct container *ct),
                           struct strs *ids, struct err *e)
{
	struct command_env *c = &s->c;
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct))
		if (selects(&ct))
			strs_add(c->a, ids, arena_str(c->a, ct.id));
	return all.rc;
}

/* The planner does the work. What does not fit into this step, it does when the service is due. */
static int services_replan(struct step *s, bool at_once, struct err *e)
{
	struct command_env *c = &s->c;
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service service;

	while (SCAN_NEXT(&all, &service)) {
		bool fits = at_once && txn_set(c->t).n <= s->until;

		s->progress.services += !service.removed;
		if (service_due(c, c->account, service.id, c->now_ns, e) ||
		    (fits && cmd_service_step(c, &(struct by_id){ service.id }, NULL, e)))
			return -1;
	}
	return all.rc;
}

/* --- suspend --- */

/* One that is stopping already may have been given all the time in the world. */
static bool needs_stop(const struct container *ct)
{
	if (ct->want == WANT_STOPPED)
		return container_is_running(ct) &&
		       (uint64_t)ct->stop_timeout_s > SUSPENSION_GRACE_S;
	return ct->want == WANT_RUNNING && !ct->task.id.n;
}

/* The client of a single command, of a build step or of a job's task is gone by the resumption. */
static bool is_resumable(const struct container *ct)
{
	return ct->want == WANT_RUNNING && !container_runs_once(ct) &&
	       !pairs_get(&ct->config.labels, STR(LABEL_BUILD)) &&
	       !pairs_get(&ct->config.labels, STR(LABEL_JOB));
}

static int container_suspend(struct step *s, struct str id, struct err *e)
{
	struct container ct = { 0 };

	if (container_load(&s->c, id, &ct, e))
		return -1;
	s->progress.containers += ct.want == WANT_RUNNING;
	if (is_resumable(&ct)) {
		ct.suspended =
			!ct.want_paused || ct.commit_pause; /* its owner did not let it run */
		ct.suspended_auto_remove = ct.host.auto_remove;
		ct.host.auto_remove = false;
	}
	return container_wish_stop(&s->c, &ct, e);
}

COMMAND(cmd_account_suspend)
{
	const struct account_suspend *q = in;
	struct account a = { 0 };
	struct strs ids = { 0 };
	struct step s;

	if (step_begin(&s, c, q->login, &a, e))
		return -1;
	if (q->goes_on && !a.suspended)
		return refuse_overtaken(&a, e);
	if (str_is(a.login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM,
		               "the account \"" OPERATOR_ACCOUNT "\" cannot be suspended");
	if (account_mark(&s, &a, true, e) || containers_find(&s, needs_stop, &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n && !step_is_full(&s); i++)
		if (container_suspend(&s, ids.v[i], e))
			return -1;
	if (services_replan(&s, true, e))
		return -1;
	*result = rec_encode_arena(c->a, suspension_progress_fields, &s.progress);
	return 0;
}

/* --- resume --- */

static bool may_depend(const struct container *ct)
{
	return ct->link_ids.n || str_starts(ct->host.network_mode, STR("container:")) ||
	       str_starts(ct->host.pid_mode, STR("container:")) ||
	       str_starts(ct->host.ipc_mode, STR("container:")) ||
	       pairs_value(&ct->config.labels, "com.docker.compose.depends_on").n;
}

/* Those that may depend on others start last and one at a time, the oldest first: a container is
 * created after those that it needs. */
static int next_to_start(struct step *s, bool impatient, struct strs *ids, struct err *e)
{
	struct command_env *c = &s->c;
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct str oldest = STR_NONE;
	int64_t oldest_ns = INT64_MAX;
	bool starting = false;
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		starting |= ct.want == WANT_RUNNING && !ct.task.id.n && !place_lost(c, ct.node) &&
		            (ct.gen != ct.start_gen || str_is(ct.health, "starting"));
		if (ct.suspended && (impatient || !may_depend(&ct))) {
			strs_add(c->a, ids, arena_str(c->a, ct.id));
		} else if (ct.suspended && ct.created.ns < oldest_ns) {
			oldest = arena_str(c->a, ct.id);
			oldest_ns = ct.created.ns;
		}
	}
	s->progress.more = oldest.n;
	if (oldest.n && !ids->n && !starting)
		strs_add(c->a, ids, oldest);
	return all.rc;
}

/* One that cannot start stays stopped with the reason, and holds up no other. */
static int container_resume(struct step *s, struct str id, struct err *e)
{
	struct command_env *c = &s->c;
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct container ct = { 0 }, refused = { 0 };
	struct err why;

	if (container_load(c, id, &ct, e) || container_load(c, id, &refused, e))
		return -1;
	refused.suspended = refused.suspended_auto_remove = false;
	if (ct.want == WANT_REMOVED)
		return container_save(c, &refused, e);
	if (container_wish_start(c, &ct, &why) == 0) {
		s->progress.containers++;
		return 0;
	}
	if (why.code == EINPROGRESS || c->t->broken)
		return err_set(e, why.code, "%s", why.msg);
	*c->event_n = events;
	refused.error = arena_str(c->a, str_of(why.msg));
	if (txn_undo(c->t, mark, e) ||
	    (!container_is_running(&refused) && free_ports(c, &refused, e)))
		return -1;
	return container_save(c, &refused, e);
}

COMMAND(cmd_account_resume)
{
	const struct account_resume *q = in;
	struct account a = { 0 };
	struct strs ids = { 0 };
	struct step s;

	if (step_begin(&s, c, q->login, &a, e))
		return -1;
	if (q->goes_on && a.suspended)
		return refuse_overtaken(&a, e);
	if ((a.suspended && services_replan(&s, false, e)) || account_mark(&s, &a, false, e) ||
	    next_to_start(&s, q->impatient, &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n && !step_is_full(&s); i++)
		if (container_resume(&s, ids.v[i], e))
			return -1;
	*result = rec_encode_arena(c->a, suspension_progress_fields, &s.progress);
	return 0;
}

/* --- empty --- */

static int services_remove(struct step *s, struct err *e)
{
	struct command_env *c = &s->c;
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service service;

	while (!step_is_full(s) && SCAN_NEXT(&all, &service)) {
		s->progress.more = true;
		if (cmd_service_remove(c, &(struct by_id){ service.id }, NULL, e))
			return -1;
	}
	return all.rc;
}

static bool is_any(const struct container *ct)
{
	return ct->id.n;
}

static int protection_lift(struct command_env *c, struct container *ct, struct err *e)
{
	struct str ignored;

	if (instance_check_removable(c, ct, &(struct err){ 0 }) == 0)
		return 0;
	return cmd_instance_protect(c, &(struct instance_change){ .id = ct->id }, &ignored, e);
}

static int container_discard(struct command_env *c, struct str id, struct err *e)
{
	struct container_remove remove = { .id = id, .force = true };
	struct container ct = { 0 };

	if (container_load(c, id, &ct, e))
		return -1;
	if (ct.want == WANT_REMOVED && !place_lost(c, ct.node))
		return 0;
	return protection_lift(c, &ct, e) ?: cmd_container_remove(c, &remove, NULL, e);
}

COMMAND(cmd_account_empty)
{
	struct account a = { 0 };
	struct strs ids = { 0 };
	struct step s;

	if (step_begin(&s, c, ((struct by_name *)in)->name, &a, e))
		return -1;
	if (!a.suspended)
		return refuse_overtaken(&a, e);
	if (services_remove(&s, e) || containers_find(&s, is_any, &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n && !step_is_full(&s); i++)
		if (container_discard(&s.c, ids.v[i], e))
			return -1;
	*result = rec_encode_arena(c->a, removal_fields,
	                           &(struct removal){ s.progress.more || ids.n });
	return 0;
}
