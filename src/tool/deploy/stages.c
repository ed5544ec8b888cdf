/* The stages that a deploy shares with the commands of `triton project`. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "base/list.h"
#include "tool/account/act_as.h"
#include "tool/docker_context.h"
#include "tool/profile.h"
#include "tool/tty.h"
#include "tool/volume/sync.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>
#include <unistd.h>

#define ATTEMPTS_MAX 10

int deploy_timeout_read(struct deploy *d, struct err *e)
{
	int64_t timeout_ns;

	if (!clock_parse_span(str_of(d->timeout), &timeout_ns) || timeout_ns < NS_PER_SECOND)
		return err_set(e, EINVAL, "--timeout takes a time such as 90s or 10m");
	d->timeout_ms = MIN(timeout_ns, 7 * NS_PER_DAY) / NS_PER_MS;
	return 0;
}

/* --- reading --- */

int deploy_account_choose(struct admin *c, struct err *e)
{
	struct strs logins;

	if (c->http.dial)
		return 0;
	logins = profile_list(&c->arena);
	act_as_choose(c);
	for (size_t i = 0; i < logins.n && !c->as; i++)
		if (docker_uses_login(&c->arena, logins.v[i]))
			c->as = logins.v[i].p;
	return c->as ? 0 : sync_choose_account(c, e);
}

static int request_open(struct remote *dc, const char *method, struct str target, struct str body,
                        struct err *e)
{
	return admin_open(list_entry(dc->http, struct admin, http), method, target, body, e);
}

struct remote deploy_remote(struct admin *c)
{
	return (struct remote){ &c->arena, .http = &c->http, .open = request_open };
}

static struct str cloudapi_of(struct admin *c)
{
	struct profile own = { 0 };
	struct err none;

	return c->as && profile_load(&c->arena, c->as, &own, &none) == 0 ? own.cloudapi
	                                                                 : STR("https://NODE:8443");
}

int deploy_project_read(struct deploy *d, struct err *e)
{
	if (!project_name_is_valid(str_of(d->project.name)))
		return err_set(e, EINVAL,
		               "a project's name has up to %d letters, digits, '-' and '_'; choose "
		               "one with -p",
		               PROJECT_NAME_MAX);
	d->dc.project = d->project.name;
	if (deploy_account_choose(&d->admin, e))
		return -1;
	d->dc.cloudapi = cloudapi_of(&d->admin);
	if (remote_read(&d->dc, e))
		return -1;
	d->project.is_copy = d->copy.from || d->dc.history.state.record.copy_of.project.n;
	if (!d->copy.from)
		d->project.online = d->dc.history.state.record.copy_of.online;
	return 0;
}

/* Compose says which project this is, but may be unable to read it without the flags of the last
 * deploy, which only the project's record has. */
static int folder_read(struct deploy *d, struct err *e)
{
	int unread = compose_read(d, e), recalled;
	struct err unknown;

	d->top = unread || d->files.n || !d->files_read.n ||
	                         !str_starts(d->files_read.v[0], STR("../"))
	                 ? "."
	                 : d->directory;
	if (unread)
		d->project.name = compose_default_name(d);
	if (deploy_project_read(d, unread ? &unknown : e))
		return -1;
	if (d->without_folder)
		return unread && !json_has(d->dc.history.inputs, "file") &&
		                       !json_has(d->dc.history.inputs, "env-file")
		               ? err_wrap(e, "name the project with -p")
		               : 0;
	if (copy_survey(d, e))
		return -1;
	if ((recalled = inputs_recall(d, e)) <= 0)
		return recalled ?: unread;
	d->name = d->project.name;
	d->findings = (struct findings){ .a = d->a };
	return compose_read(d, e);
}

int deploy_survey(struct deploy *d, struct err *e)
{
	int rc;

	d->project.name = d->name;
	if (d->without_folder && d->name)
		return deploy_project_read(d, e);
	rc = folder_read(d, e);
	if (!d->without_folder) /* wrong line ends may be why Compose has failed */
		rc = inputs_check_line_ends(d, e) ?: rc ?: inputs_check(d, e);
	if (rc || (!d->without_folder && !d->turn.attempts))
		fputs(lines_clean(d->a, d->compose_said).p, stderr);
	return rc;
}

/* --- waiting for its turn --- */

int deploy_attempts(struct deploy *d, int (*attempt)(void *ctx, struct err *e), void *ctx,
                    struct err *e)
{
	struct deploy asked;
	int rc;

	if (!d->served)
		signal(SIGPIPE, SIG_IGN);
	d->dc = deploy_remote(&d->admin);
	asked = *d;
	while ((rc = attempt(ctx, e)) && e->code == ESTALE && !d->served &&
	       d->turn.attempts < ATTEMPTS_MAX) {
		sync_disconnect(&d->dc.tree);
		asked.admin = d->admin;
		asked.lock = d->lock;
		asked.turn = d->turn;
		*d = asked;
		d->turn.attempts++;
		d->release = d->release ?: d->turn.release;
		d->dc.is_patient = true;
	}
	return rc;
}

int deploy_queue(struct deploy *d, struct err *e)
{
	const struct deploy_state *state = &d->dc.history.state;

	if (!d->turn.attempts)
		d->turn.known = d->dc.history.last.number - (state->record.operation != 0);
	if (d->dry_run || d->lock.token || !(state->locked || state->record.waiting.n))
		return 0;
	return lock_request(d, e);
}

/* Whoever has interrupted a rollback may not know that it has ended, and a second one would undo
 * it. */
int64_t deploy_repeats(const struct deploy *d)
{
	const struct operation *op = &d->dc.history.last;
	bool is_rollback = op->kind == OPERATION_ROLLBACK;
	bool is_unknown = is_rollback && op->progress.phase == PHASE_DONE && !op->watched &&
	                  !d->to && op->target == d->dc.history.state.record.current;

	if (d->dry_run || !d->fingerprint.n || op->cancelled_by.n ||
	    !(str_eq(d->fingerprint, op->fingerprint) ||
	      (str_is(d->fingerprint, "rollback") && is_rollback)))
		return 0;
	return op->number > d->turn.known || is_unknown ? op->number : 0;
}

static int refuse_outdated(struct deploy *d, struct err *e)
{
	return err_set(e, ESTALE,
	               "another deploy has changed %s since the plan was made; try again",
	               d->project.name);
}

int deploy_turn_await(struct deploy *d, struct err *e)
{
	if (!d->lock.token || d->lock.is_held)
		return 0;
	return lock_await(d, e) ?: refuse_outdated(d, e);
}

/* --- changing --- */

/* The lock is not held while the user reads the plan. */
static int confirm(struct deploy *d, const char *question, struct err *e)
{
	int answer;

	if (d->served && !(buf_ok(d->said) && str_eq(buf_as_str(d->said), d->served->agreed)))
		return err_set(e, EBUSY, "the plan for %s has changed; read it again",
		               d->project.name);
	if (d->yes || d->served || !question)
		return 0;
	lock_release(d);
	if ((answer = tty_confirm(question, e)) < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask; add --yes");
	return answer ? 0 : err_set(e, ECANCELED, "nothing has changed");
}

/* Of a release's entry, only `kept` ever changes. */
static bool history_is_same(const struct history *was, const struct history *now)
{
	const struct project_record *x = &was->state.record, *y = &now->state.record;

	if (x->releases.n != y->releases.n)
		return false;
	for (size_t i = 0; i < x->releases.n; i++) {
		const struct release_entry *one = &x->releases.v[i], *other = &y->releases.v[i];

		if (one->number != other->number || one->created.ns != other->created.ns ||
		    one->kept != other->kept)
			return false;
	}
	return x->current == y->current && x->has_volume == y->has_volume &&
	       x->operation == y->operation && was->last.number == now->last.number;
}

/* A number of replicas may follow the load. */
static int plan_verify(struct deploy *d, struct err *e)
{
	struct remote *dc = &d->dc;
	const struct json *was = dc->stack.services;
	struct history history;
	bool same;

	if (history_read(dc, &history, e) || stack_read(dc, e))
		return -1;
	same = history_is_same(&dc->history, &history) &&
	       json_count(was) == json_count(dc->stack.services);
	JSON_EACH (service, dc->stack.services)
		same &= json_alike(json_at(service, "Spec/TaskTemplate"),
		                   json_at(json_member(was, service->name), "Spec/TaskTemplate"));
	dc->history = history;
	return same ? 0 : refuse_outdated(d, e);
}

int deploy_lock_confirmed(struct deploy *d, const char *question, struct err *e)
{
	if (confirm(d, question, e) || (!d->lock.token && lock_request(d, e)) || lock_await(d, e) ||
	    plan_verify(d, e))
		return -1;
	return 0;
}

void deploy_release(struct deploy *d)
{
	lock_release(d);
	sync_disconnect(&d->dc.tree);
}
