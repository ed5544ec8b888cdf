/* The stages that a deploy shares with the commands of `triton project`. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "model/binds.h"
#include "tool/act_as.h"
#include "tool/docker_context.h"
#include "tool/sync.h"
#include "tool/tty.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

int deploy_timeout_read(struct deploy *d, struct err *e)
{
	int64_t timeout_ns;

	if (!clock_parse_span(str_of(d->timeout), &timeout_ns) || timeout_ns < NS_PER_SECOND)
		return err_set(e, EINVAL, "--timeout takes a time such as 90s or 10m");
	d->timeout_ms = timeout_ns / NS_PER_MS;
	return 0;
}

/* --- reading --- */

int deploy_account_choose(struct admin *c, struct err *e)
{
	struct strs logins = profile_list(&c->arena);

	act_as_choose(c);
	for (size_t i = 0; i < logins.n && !c->as; i++)
		if (docker_uses_login(&c->arena, logins.v[i]))
			c->as = logins.v[i].p;
	return c->as ? 0 : sync_choose_account(c, e);
}

int deploy_project_read(struct deploy *d, struct err *e)
{
	if (!project_name_is_valid(str_of(d->project.name)))
		return err_set(e, EINVAL,
		               "a project's name has up to %d letters, digits, '-' and '_'; choose "
		               "one with -p",
		               PROJECT_NAME_MAX);
	if (deploy_account_choose(&d->admin, e) || stack_read(d, e) ||
	    !(d->history = history_read(d, e)))
		return -1;
	d->project.is_copy = d->copy.from || json_has(d->history, "record/copy_of/project");
	if (!d->copy.from)
		d->project.online = json_has(d->history, "record/copy_of/online");
	d->stack.released = json_at(d->history, "former") ?: json_at(d->history, "current");
	if (json_has(d->history, "record/has_volume"))
		d->stack.bound_volume = project_volume_name(d->a, str_of(d->project.name)).p;
	if (json_has(d->history, "record/folder"))
		d->stack.folder = d->tree.origin = json_text(d->history, "record/folder");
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
	if (d->rollback)
		return unread && !json_has(d->history, "inputs/file") &&
		                       !json_has(d->history, "inputs/env-file")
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
	if (d->rollback && d->name)
		return deploy_project_read(d, e);
	rc = folder_read(d, e) ?: d->rollback ? 0 : inputs_check(d, e);
	if (rc || !d->rollback)
		fputs(lines_clean(d->a, d->compose_said).p, stderr);
	return rc;
}

/* --- changing --- */

static int confirm(struct deploy *d, const char *question, struct err *e)
{
	int answer = d->yes ? 1 : tty_confirm(question, e);

	if (answer < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask; add --yes");
	return answer ? 0 : err_set(e, ECANCELED, "nothing has changed");
}

int services_refresh(struct deploy *d, struct err *e)
{
	struct json *now = stack_read_services(d, d->a, e);

	d->stack.services = now ?: d->stack.services;
	return now ? 0 : -1;
}

/* The lock is not held while the user reads the plan. A number of replicas may follow the load. */
static int plan_verify(struct deploy *d, struct err *e)
{
	const struct json *was = d->stack.services, *history = history_read(d, e);
	bool same;

	if (!history || stack_read(d, e))
		return -1;
	same = history_is_same(d, history) && json_count(was) == json_count(d->stack.services);
	JSON_EACH (service, d->stack.services)
		same &= json_alike(json_at(service, "Spec/TaskTemplate"),
		                   json_at(json_member(was, service->name), "Spec/TaskTemplate"));
	d->history = json_copy(d->a, history);
	if (same)
		return 0;
	return err_set(e, EBUSY, "another deploy has changed %s since the plan was made; try again",
	               d->project.name);
}

/* The data center finishes a deploy that was interrupted after its last request. That version may
 * have served for weeks, so the next failure must not go back beyond it. */
static bool has_reached_its_goal(struct deploy *d)
{
	JSON_EACH (service, d->stack.services)
		if (!json_has(service, "Progress/settled") &&
		    !json_has(service, "Progress/schedule"))
			return false;
	return !json_first(d->stack.containers) &&
	       json_has(d->history, "deploying/stops") ==
	               json_has(d->history, "deploying/restored") &&
	       !release_plan(d->a, &d->stack, json_at(d->history, "goal"), false).changes;
}

int deploy_lock_confirmed(struct deploy *d, const char *question, struct err *e)
{
	if ((question && confirm(d, question, e)) || stack_lock_take(d, e) || plan_verify(d, e))
		return -1;
	return json_at(d->history, "base") && has_reached_its_goal(d) ? history_end(d, true, e) : 0;
}

static struct str interruption_advice;

static void interrupted(int sig)
{
	(void)!write(STDERR_FILENO, interruption_advice.p, interruption_advice.n);
	_exit(128 + sig);
}

void deploy_on_interruption(const char *advice)
{
	interruption_advice = str_of(advice);
	signal(SIGINT, advice ? interrupted : SIG_DFL);
	signal(SIGTERM, advice ? interrupted : SIG_DFL);
}

int deploy_undo(struct deploy *d, const struct plan *failed, struct err *e)
{
	struct plan back;

	deploy_say(d, "Going back");
	if (stack_lock_check(d, e) || services_refresh(d, e))
		return -1;
	d->returning = true;
	d->release = json_int(d->history, "record/current");
	back = release_plan(d->a, &d->stack, json_at(d->history, "base"), true);
	if (deploy_roll_out(d, &back, ROLLOUT_UNDO, e))
		return -1;
	for (size_t i = 0; i < failed->steps.n; i++) {
		const struct json *spec = failed->steps.v[i].spec;

		if (!spec_is_job(spec) &&
		    !json_member(json_at(d->history, "base"), json_text(spec, "Name")) &&
		    compose_containers_do(d, spec, "POST", "/start", e))
			return -1;
	}
	return history_end(d, false, e);
}
