/* The command line, and the order of a deploy's stages. */
#include "tool/deploy/command.h"

#include "base/find.h"
#include "model/binds.h"
#include "model/door.h"
#include "tool/deploy/deploy.h"
#include "tool/deploy/model.h"
#include "tool/deploy/sites.h"
#include "tool/profile.h"
#include "tool/sync.h"

#include <errno.h>
#include <signal.h>

const char deploy_usage[] =
	"usage: triton deploy [-f FILE]... [-p NAME] [--host NAME=SERVICE[:PORT]]... [FLAGS]\n"
	"       triton deploy -p NAME --from PROJECT[@LABEL] [--online] [--host NAME=SERVICE]\n"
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
	OPTION_SWITCH(deploy, pull, "pull", 0,
	              "update the images' tags, and the base images of builds"),
	OPTION_VALUE(deploy, copy.from, "from", 0, "PROJECT",
	             "make a new project with a copy of its data, or of PROJECT@LABEL"),
	OPTION_SWITCH(deploy, project.online, "online", 0,
	              "with --from: let the copy reach the outside"),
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
	ACT_AS_OPTION(deploy, admin.act_as),
	OPTION_END,
};

struct result {
	struct plan plan;
	const char *outcome;
	struct strs addresses;
};

/* --- what to deploy --- */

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
	copy_model_fit(&d->project, &d->findings);
	release = release_make(&d->project, &d->stack, &d->findings);
	if (release_check(d, release, e))
		return NULL;
	if (d->findings.refusals.n)
		return release;
	had_routes = images_have_routes(d);
	if (!d->dry_run && (images_make(d, e) || deploy_project_read(d, e)))
		return NULL;
	files_compare(d);
	release = release_make(&d->project, &d->stack, &d->findings);
	return (had_routes || images_have_routes(d)) && release_check(d, release, e) ? NULL
	                                                                             : release;
}

static const struct json *release_before(struct deploy *d, struct err *e)
{
	const struct json *release;

	d->findings = (struct findings){ .a = d->a };
	release = history_release_before(d, e);
	d->returning = true;
	if (!release)
		return NULL;
	if (!json_first(release))
		return err_set_null(e, ENOENT, "%s has no earlier deploy to return to",
		                    d->project.name);
	note(&d->findings, "no migration runs, and what containers have written stays as it is; "
	                   "`triton project restore` takes the data back too");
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

/* `shown` is the plan that was made before this deploy created any volume, or NULL. */
static struct plan plan_make(struct deploy *d, const struct json *release, const struct plan *shown)
{
	struct plan plan = release_plan(d->a, &d->stack, release, d->rollback);

	checkouts_plan(d, &plan);
	if (!plan.snapshots.n)
		plan.snapshots =
			shown ? shown->snapshots
			      : plan_inherited_volumes(d->a, &d->stack, d->project.name, &plan);
	if (project_leaves_tree(d) && d->stack.bound_volume) {
		note(&d->findings,
		     "its bound data moves from the account's tree to the volume %s, for which the "
		     "services that bind it pause once more",
		     d->stack.bound_volume);
		if (!strs_has(&plan.snapshots, str_of(d->stack.bound_volume)))
			strs_add(d->a, &plan.snapshots, str_of(d->stack.bound_volume));
		plan.changes = true;
	}
	if (d->no_snapshot || d->project.is_copy) /* a snapshot would be in the backups */
		plan.snapshots.n = 0;
	if (json_at(d->history, "base")) {
		note(&d->findings,
		     "the last deploy has not come to its end; this one takes its place%s",
		     json_has(d->history, "record/lock_holder")
		             ? ", unless that one is still running"
		             : "");
		interrupted_snapshot_note(d);
		plan.changes = true;
	}
	plan.changes |=
		d->has_record && (d->rollback ? d->release != json_int(d->history, "record/current")
	                                      : !json_has(d->history, "record/current"));
	return plan;
}

/* --- changing the stack --- */

/* Going back does not watch a service that it need not change, and leaves the data as a
 * migration has made it. */
static const char *remaining_trouble(struct deploy *d)
{
	struct strs keys = { 0 };
	struct err why;

	JSON_EACH (service, d->stack.services)
		if (json_is(service, "Progress/state", "failed") &&
		    !service_has_finished(service) && !spec_is_job(json_at(service, "Spec")))
			strs_add(d->a, &keys, str_of(spec_key(json_at(service, "Spec"))));
	if (keys.n)
		return arena_printf(d->a, ", in which these do not run: %s", words_join(d->a, keys))
		        .p;
	return sites_recheck(d, &why) ? arena_printf(d->a, ", but %s", why.msg).p : "";
}

/* `e` has the failure, and gets what has become of the stack. */
static int recover(struct deploy *d, struct result *r, struct err *e)
{
	const char *name = d->project.name, *state, *trouble = "";
	struct err cause = *e, why;

	if (!json_has(d->history, "base") && !json_first(d->stack.containers)) {
		state = arena_printf(d->a,
		                     "A first deploy stays as it is; see `triton service logs %s`",
		                     name)
		                .p;
	} else if (deploy_undo(d, &r->plan, &why)) {
		deploy_say(d, "Going back has failed: %s", why.msg);
		state = d->snapshot || d->first_snapshot
		                ? "Going back has failed too; if the old version cannot use "
		                  "the data any more, restore the snapshot above; otherwise "
		                  "deploy again, or try --rollback"
		                : "Going back has failed too; deploy again, or try --rollback";
	} else {
		r->outcome = "rolled-back";
		if (services_refresh(d, &why) == 0) {
			trouble = remaining_trouble(d);
			deploy_tidy(d);
		}
		state = arena_printf(d->a, "%s is back at the version before%s", name, trouble).p;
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

static int refusals_show(struct deploy *d, struct result *r, const char *state, struct err *e)
{
	if (!d->findings.refusals.n)
		return 0;
	r->outcome = "refused";
	show_refusals(d);
	return err_set(e, EINVAL, "%s", state);
}

/* The plan could only compare the folder with an empty project. */
static const struct json *release_on_copied_data(struct deploy *d, struct result *r, struct err *e)
{
	size_t noted = d->findings.notes.n;

	d->project.sources.n = d->checkouts.n = 0;
	if (copy_volumes_fill(d, e) || deploy_project_read(d, e) || files_survey(d, e))
		return NULL;
	files_compare(d);
	if (refusals_show(d, r, "the copy has not started; repeat the command", e))
		return NULL;
	for (size_t i = 0; i < d->deletions.n; i++)
		deploy_say(d, "In the copy, it %s", d->deletions.v[i].p);
	show_notes(d, noted);
	return release_make(&d->project, &d->stack, &d->findings);
}

/* A deploy that changes nothing else still leaves its flags for the next one. */
static int inputs_remember(struct deploy *d, const struct json *release, struct err *e)
{
	if (!d->has_record || d->rollback || !inputs_have_new_flags(d))
		return 0;
	return deploy_lock_confirmed(d, NULL, e)
	               ?: history_begin(d, release, e) ?: history_end(d, true, e);
}

/* The data center may have changed since the plan was shown. */
static int layout_fix(struct deploy *d, const struct plan *plan, struct err *e)
{
	size_t noted = d->findings.notes.n;

	if (layout_ask(d, plan, d->lock.token, e))
		return err_wrap(e, "no service has changed");
	show_notes(d, noted);
	return 0;
}

static int apply(struct deploy *d, const struct json *release, struct result *r, struct err *e)
{
	if (deploy_lock_confirmed(d, d->rollback ? "Roll back?" : "Deploy?", e) ||
	    layout_fix(d, &r->plan, e) ||
	    (d->copy.source && !(release = release_on_copied_data(d, r, e))))
		return -1;
	if (deploy_prepare(d, release, e))
		return err_wrap(e, "no service has changed");
	if (!d->rollback) /* only now do the new versions have their ids */
		release = release_make(&d->project, &d->stack, &d->findings);
	r->plan = plan_make(d, release, &r->plan);
	r->plan.changes = true;
	if (snapshots_take(d, r->plan.snapshots, snapshot_label(d->a, DEPLOY_SNAPSHOT), e))
		return err_wrap(e, "no service has changed (--no-snapshot deploys without)");
	if (history_begin(d, release, e))
		return err_wrap(e, "no service has changed");
	if (d->resumes && json_has(d->history, "deploying/snapshot"))
		d->first_snapshot = json_text(d->history, "deploying/snapshot");
	deploy_on_interruption(
		"\ntriton deploy: interrupted; repeat it to finish, or go back with --rollback\n");
	if (deploy_roll_out(d, &r->plan, d->resumes ? ROLLOUT_RESUMED : ROLLOUT_FRESH, e))
		return recover(d, r, e);
	if (commit(d, &r->plan, e))
		return err_wrap(e, "the new version runs, but repeat the command to finish");
	deploy_on_interruption(NULL);
	return 0;
}

static int run(struct deploy *d, struct result *r, struct err *e)
{
	const struct json *release;

	deploy_on_interruption("\ntriton deploy: interrupted before it has changed any service\n");
	if (deploy_survey(d, e) ||
	    !(release = d->rollback ? release_before(d, e) : release_of_folder(d, e)))
		return -1;
	copy_plan(d, release);
	if (refusals_show(d, r, "nothing has changed", e))
		return -1;
	r->plan = plan_make(d, release, NULL);
	if (layout_ask(d, &r->plan, NULL, e))
		return -1;
	show_plan(d, &r->plan);
	if (d->dry_run) {
		r->outcome = "planned";
		return 0;
	}
	if (r->plan.changes ? apply(d, release, r, e) : inputs_remember(d, release, e))
		return -1;
	r->outcome = r->plan.changes ? "deployed" : "unchanged";
	if (sites_verify(d, &r->plan, e)) {
		r->outcome = "failed";
		if (r->plan.changes && json_has(d->history, "record/previous"))
			deploy_say(d, "To return to release %s: triton deploy --rollback -p %s",
			           json_text(d->history, "record/previous"), d->project.name);
		show_snapshots(d, &r->plan);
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
	if (d->rollback && (d->pull || d->copy.from))
		return err_set(e, EINVAL, "--rollback takes neither --pull nor --from");
	if (d->copy.from ? !d->name : d->project.online)
		return err_set(e, EINVAL, "a copy needs both -p NAME and --from PROJECT");
	if (d->to && (!d->rollback || !str_to_i64(str_of(d->to), &d->release) || d->release < 1))
		return err_set(e, EINVAL,
		               "--to goes with --rollback, and takes the number of a release");
	return deploy_timeout_read(d, e);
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
