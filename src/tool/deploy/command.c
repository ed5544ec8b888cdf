/* The command line, and the order of a deploy's stages. */
#include "tool/deploy/command.h"

#include "base/clock.h"
#include "base/find.h"
#include "model/binds.h"
#include "model/door.h"
#include "tool/deploy/deploy.h"
#include "tool/deploy/model.h"
#include "tool/deploy/sites.h"
#include "tool/docker_context.h"
#include "tool/profile.h"
#include "tool/sync.h"
#include "tool/tty.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

const char deploy_usage[] =
	"usage: triton deploy [-f FILE]... [-p NAME] [--host NAME=SERVICE[:PORT]]... [FLAGS]\n"
	"       triton deploy --rollback [--to N] [-p NAME]\n"
	"\n"
	"Deploys the Compose project of this directory as a stack. It builds the images, shows a\n"
	"plan, sends the files, takes snapshots, runs migrations and replaces the services in\n"
	"order. If a step fails, the whole stack goes back, and the status is 1.\n"
	"Without -f, --env-file and --profile, it uses those of the last deploy.\n"
	"\n"
	"It needs the docker command with Compose 2.20 or later, but no Docker daemon.\n";

const struct option deploy_options[] = {
	OPTION_VALUE(deploy, repeated, "file", 'f', "FILE", "a Compose file; may be repeated"),
	OPTION_VALUE(deploy, name, "project-name", 'p', "NAME",
	             "the stack's name (default: as in Compose)"),
	OPTION_VALUE(deploy, repeated, "profile", 0, "NAME",
	             "also deploy this profile; may be repeated"),
	OPTION_VALUE(deploy, repeated, "env-file", 0, "FILE",
	             "read in place of .env; may be repeated"),
	OPTION_VALUE(deploy, repeated, "host", 0, "NAME=SERVICE",
	             "serve it at https://NAME from now on; NAME= ends that"),
	OPTION_SWITCH(deploy, rollback, "rollback", 0, "return to the deploy before"),
	OPTION_VALUE(deploy, to, "to", 0, "N", "with --rollback: return to this release"),
	OPTION_SWITCH(deploy, prune, "prune", 0,
	              "give up the files, variables and services that this folder lacks"),
	OPTION_VALUE(deploy, repeated, "overwrite", 0, "PATH",
	             "send it although a container has changed it; may be repeated"),
	OPTION_SWITCH(deploy, dry_run, "dry-run", 0, "only show the plan; build and pull nothing"),
	OPTION_SWITCH(deploy, yes, "yes", 'y', "do not ask"),
	OPTION_SWITCH(deploy, no_snapshot, "no-snapshot", 0, "take no snapshots first"),
	OPTION_VALUE(deploy, timeout, "timeout", 0, "TIME",
	             "for a service that gets no further (default 2m)"),
	OPTION_SWITCH(deploy, admin.json, "json", 0, "print the plan and the outcome as JSON"),
	OPTION_VALUE(deploy, admin.as, "as", 0, "LOGIN",
	             "the account (default: docker's, or the last one set up)"),
	OPTION_END,
};

struct result {
	struct plan plan;
	const char *outcome;
	struct strs addresses;
};

/* --- what to deploy --- */

static int account_choose(struct admin *c, struct err *e)
{
	struct strs logins = profile_list(&c->arena);

	for (size_t i = 0; i < logins.n && !c->as; i++)
		if (docker_uses_login(&c->arena, logins.v[i]))
			c->as = logins.v[i].p;
	return c->as ? 0 : sync_choose_account(c, e);
}

static int project_read(struct deploy *d, struct err *e)
{
	if (!project_name_is_valid(str_of(d->project.name)))
		return err_set(e, EINVAL,
		               "a project's name has up to %d letters, digits, '-' and '_'; choose "
		               "one with -p",
		               PROJECT_NAME_MAX);
	if (account_choose(&d->admin, e) || stack_read(d, e) || !(d->history = history_read(d, e)))
		return -1;
	if (json_has(d->history, "record/has_volume"))
		d->stack.bound_volume = project_volume_name(d->a, str_of(d->project.name)).p;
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
	if (project_read(d, unread ? &unknown : e))
		return -1;
	if (d->rollback)
		return unread && !json_has(d->history, "inputs/file") &&
		                       !json_has(d->history, "inputs/env-file")
		               ? err_wrap(e, "name the stack with -p")
		               : 0;
	if ((recalled = inputs_recall(d, e)) <= 0)
		return recalled ?: unread;
	d->name = d->project.name;
	d->findings = (struct findings){ .a = d->a };
	return compose_read(d, e);
}

static int survey(struct deploy *d, struct err *e)
{
	int rc;

	d->project.name = d->name;
	if (d->rollback && d->name)
		return project_read(d, e);
	rc = folder_read(d, e) ?: d->rollback ? 0 : inputs_check(d, e);
	if (rc || !d->rollback)
		fputs(lines_clean(d->a, d->compose_said).p, stderr);
	return rc;
}

static bool images_have_routes(const struct deploy *d)
{
	JSON_EACH (image, d->project.images)
		JSON_EACH (label, json_at(image, "Config/Labels"))
			if (str_starts(str_of(label->name), STR(LABEL_HTTP)))
				return true;
	return false;
}

/* The first translation finds the refusals before any build. The second knows the images. */
static struct json *release_of_folder(struct deploy *d, struct err *e)
{
	struct json *release;
	bool had_routes;

	if (model_fit(d, e) || files_survey(d, e) || images_look(d, e))
		return NULL;
	release = release_make(&d->project, &d->stack, &d->findings);
	if (release_check(d, release, e))
		return NULL;
	if (d->findings.refusals.n)
		return release;
	had_routes = images_have_routes(d);
	if (!d->dry_run && (images_make(d, e) || project_read(d, e)))
		return NULL;
	files_compare(d);
	release = release_make(&d->project, &d->stack, &d->findings);
	return (had_routes || images_have_routes(d)) && release_check(d, release, e) ? NULL
	                                                                             : release;
}

static const struct json *release_before(struct deploy *d, struct err *e)
{
	const struct json *release = history_release_before(d, e);

	d->returning = true;
	if (!release)
		return NULL;
	if (!json_first(release))
		return err_set_null(e, ENOENT, "%s has no earlier deploy to return to",
		                    d->project.name);
	d->findings = (struct findings){ .a = d->a };
	note(&d->findings, "no migration runs, and what containers have written stays as it is; "
	                   "see `triton volume snapshots`");
	JSON_EACH (spec, release) {
		const char *image = json_text(spec, CONTAINER "Image");

		if (!d->has_record && !strchr(image, '@') &&
		    !deploy_get(d, d->a, admin_path(&d->admin, "/images/", image, "/json"), e))
			refuse(&d->findings, "%s: %s; deploy that version from its folder",
			       spec_key(spec), e->msg);
	}
	files_compare_release(d, release);
	return release_check(d, release, e) ? NULL : release;
}

static bool leaves_tree(const struct deploy *d)
{
	return project_wants_volume(d) && d->tree.has_project &&
	       !json_has(d->history, "record/has_volume");
}

/* `shown` is the plan that was made before this deploy created any volume, or NULL. */
static struct plan plan_make(struct deploy *d, const struct json *release, const struct plan *shown)
{
	struct plan plan = release_plan(d->a, &d->stack, release, d->rollback);

	checkouts_plan(d, &plan);
	if (!plan.snapshots.n)
		plan.snapshots =
			shown ? shown->snapshots
			      : plan_inherited_volumes(d->a, &d->stack, d->project.name, &plan);
	if (leaves_tree(d) && d->stack.bound_volume) {
		note(&d->findings,
		     "its bound data moves from the account's tree to the volume %s, for which the "
		     "services that bind it pause once more",
		     d->stack.bound_volume);
		if (!strs_has(&plan.snapshots, str_of(d->stack.bound_volume)))
			strs_add(d->a, &plan.snapshots, str_of(d->stack.bound_volume));
		plan.changes = true;
	}
	if (d->no_snapshot)
		plan.snapshots.n = 0;
	if (json_at(d->history, "base")) {
		note(&d->findings,
		     "the last deploy has not come to its end; this one takes its place");
		plan.changes = true;
	}
	plan.changes |=
		d->has_record && (d->rollback ? d->release != json_int(d->history, "record/current")
	                                      : !json_has(d->history, "record/current"));
	return plan;
}

/* --- changing the stack --- */

static int confirm(struct deploy *d, struct err *e)
{
	int answer = d->yes ? 1 : tty_confirm(d->rollback ? "Roll back?" : "Deploy?", e);

	if (answer < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask; add --yes");
	return answer ? 0 : err_set(e, ECANCELED, "nothing has changed");
}

static void interrupted(int sig)
{
	static const char advice[] =
		"\ntriton deploy: interrupted; repeat it to finish, or go back with --rollback\n";

	(void)!write(STDERR_FILENO, advice, sizeof advice - 1);
	_exit(128 + sig);
}

static int services_refresh(struct deploy *d, struct err *e)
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
	       !release_plan(d->a, &d->stack, json_at(d->history, "goal"), false).changes;
}

static int undo(struct deploy *d, const struct plan *failed, struct err *e)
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

/* `e` has the failure, and gets what has become of the stack. */
static int recover(struct deploy *d, struct result *r, struct err *e)
{
	const char *name = d->project.name, *state;
	struct err cause = *e, why;

	if (!json_has(d->history, "base") && !json_first(d->stack.containers)) {
		state = arena_printf(d->a,
		                     "A first deploy stays as it is; see `triton service logs %s`",
		                     name)
		                .p;
	} else if (undo(d, &r->plan, &why)) {
		deploy_say(d, "Going back has failed: %s", why.msg);
		state = "Going back has failed too; deploy again, or try --rollback";
	} else {
		r->outcome = "rolled-back";
		state = arena_printf(d->a, "%s is back at the version before", name).p;
		if (services_refresh(d, &why) == 0)
			deploy_tidy(d);
	}
	show_snapshots(d, &r->plan);
	return err_set(e, cause.code, "%s. %s", table_clean(d->a, str_of(cause.msg)).p, state);
}

static int commit(struct deploy *d, const struct plan *plan, struct err *e)
{
	for (size_t i = 0; i < plan->steps.n; i++)
		if (plan->steps.v[i].action != ACTION_REMOVE &&
		    compose_containers_do(d, plan->steps.v[i].spec, "DELETE", "?force=1", e))
			return -1;
	if (checkouts_finish(d, e) || services_refresh(d, e) || history_end(d, true, e))
		return -1;
	deploy_tidy(d);
	return 0;
}

static int apply(struct deploy *d, const struct json *release, struct result *r, struct err *e)
{
	if (confirm(d, e) || stack_lock_take(d, e) || plan_verify(d, e))
		return -1;
	if (json_at(d->history, "base") && has_reached_its_goal(d) && history_end(d, true, e))
		return -1;
	if (deploy_prepare(d, release, e))
		return err_wrap(e, "no service has changed");
	if (!d->rollback) /* only now do the new versions have their ids */
		release = release_make(&d->project, &d->stack, &d->findings);
	r->plan = plan_make(d, release, &r->plan);
	r->plan.changes = true;
	if (snapshots_take(d, r->plan.snapshots, e) || history_begin(d, release, e))
		return err_wrap(e, "no service has changed");
	signal(SIGINT, interrupted);
	signal(SIGTERM, interrupted);
	if (deploy_roll_out(d, &r->plan, d->resumes ? ROLLOUT_RESUMED : ROLLOUT_FRESH, e))
		return recover(d, r, e);
	if (commit(d, &r->plan, e))
		return err_wrap(e, "the new version runs, but repeat the command to finish");
	signal(SIGINT, SIG_DFL);
	signal(SIGTERM, SIG_DFL);
	return 0;
}

static int run(struct deploy *d, struct result *r, struct err *e)
{
	const struct json *release;

	if (survey(d, e) ||
	    !(release = d->rollback ? release_before(d, e) : release_of_folder(d, e)))
		return -1;
	if (d->findings.refusals.n) {
		r->outcome = "refused";
		show_refusals(d);
		return err_set(e, EINVAL, "nothing has changed");
	}
	r->plan = plan_make(d, release, NULL);
	show_plan(d, &r->plan);
	if (d->dry_run) {
		r->outcome = "planned";
		return 0;
	}
	if (r->plan.changes && apply(d, release, r, e))
		return -1;
	r->outcome = r->plan.changes ? "deployed" : "unchanged";
	if (sites_verify(d, &r->plan, e)) {
		r->outcome = "failed";
		return -1;
	}
	r->addresses = show_addresses(d);
	return 0;
}

/* --- the command line --- */

/* "conf/" becomes "./conf". */
static struct str path_as_shown(struct arena *a, struct str path)
{
	bool is_plain = !str_starts(path, STR("/")) && !str_starts(path, STR("./")) &&
	                !str_starts(path, STR("../")) && !str_lists(STR(". .."), ' ', path);

	return arena_printf(a, "%s%.*s", is_plain ? "./" : "",
	                    (int)path.n - (path.n > 1 && str_ends(path, STR("/"))), path.p);
}

/* The order of the files counts, so both spellings are made one first. */
static int options_read(struct deploy *d, int argc, char **argv, struct err *e)
{
	int64_t timeout_ns;
	int words;

	for (int i = 1; i < argc; i++)
		if (strncmp(argv[i], "-f", 2) == 0)
			argv[i] = arena_cstr(
				d->a, arena_printf(d->a, "--file%s%s",
			                           argv[i][2] && argv[i][2] != '=' ? "=" : "",
			                           argv[i] + 2));
	d->files = options_take_repeated(d->a, "--file", &argc, argv);
	d->profiles = options_take_repeated(d->a, "--profile", &argc, argv);
	d->env_files = options_take_repeated(d->a, "--env-file", &argc, argv);
	d->overwrites = options_take_repeated(d->a, "--overwrite", &argc, argv);
	for (size_t i = 0; i < d->overwrites.n; i++)
		d->overwrites.v[i] = path_as_shown(d->a, d->overwrites.v[i]);
	d->project.hosts = options_take_repeated(d->a, "--host", &argc, argv);
	words = options_parse(deploy_options, "deploy", argc, argv, d, e);
	if (words < 0)
		return -1;
	if (words)
		return err_set(e, EINVAL,
		               "%s is one word too many; name a file with -f, or the stack with -p",
		               argv[1]);
	if (d->rollback && (d->project.hosts.n || d->profiles.n))
		return err_set(e, EINVAL, "--rollback takes neither --host nor --profile");
	if (d->to && (!d->rollback || !str_to_i64(str_of(d->to), &d->release) || d->release < 1))
		return err_set(e, EINVAL,
		               "--to goes with --rollback, and takes the number of a release");
	if (!clock_parse_span(str_of(d->timeout), &timeout_ns) || timeout_ns < NS_PER_SECOND)
		return err_set(e, EINVAL, "--timeout takes a time such as 90s or 10m");
	d->timeout_ms = timeout_ns / NS_PER_MS;
	return 0;
}

int tool_deploy(int argc, char **argv)
{
	struct deploy d = { .a = &d.admin.arena, .timeout = "2m", .findings.a = &d.admin.arena };
	struct result r = { .outcome = "failed" };
	struct err e = { 0 };
	int rc;

	if (options_read(&d, argc, argv, &e))
		return admin_misuse("deploy", e.msg);
	signal(SIGPIPE, SIG_IGN);
	rc = run(&d, &r, &e);
	stack_lock_release(&d);
	sync_disconnect(&d.tree.stream);
	if (d.admin.json)
		show_json(&d, &r.plan, r.outcome, r.addresses, rc ? e.msg : "");
	return admin_finish(&d.admin, "deploy", rc, &e);
}
