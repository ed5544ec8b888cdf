/* The command line, and the order of a deploy's stages. */
#include "tool/deploy/command.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/crypto/sha256.h"
#include "model/volume/binds.h"
#include "tool/deploy/folder.h"
#include "tool/deploy/model.h"
#include "tool/profile.h"
#include "tool/tty.h"
#include "tool/volume/sync.h"

#include <errno.h>

const char deploy_usage[] =
	"usage: triton deploy [-f FILE]... [-p NAME] [--host NAME=SERVICE[:PORT]]... [FLAGS]\n"
	"       triton deploy [FLAGS] SERVICE...\n"
	"       triton deploy -p NAME --from PROJECT[@LABEL] [--online] [--host NAME=SERVICE]\n"
	"       triton deploy --rollback [--to N] [-p NAME]\n"
	"\n"
	"Deploys the Compose project of this directory as a stack. It builds the images, shows a\n"
	"plan and sends the files. Then the data center takes snapshots, runs migrations and\n"
	"replaces the services in order, also if this command is interrupted. If a step fails,\n"
	"the whole stack goes back, and the status is 1.\n"
	"Without -f, --env-file and --profile, it uses those of the last deploy.\n"
	"A project with a host name opens no port. One without opens those of its file, except\n"
	"those of an override file, and the usual ones of databases, caches, queues and "
	"debuggers.\n"
	"With SERVICE, it deploys only that and what it depends on, and leaves the others alone.\n"
	"\n"
	"It needs the docker command with Compose 2.20 or later, but no Docker daemon.\n"
	"\n"
	"Examples:\n"
	"  # Deploy this folder, and serve its service web at https://shop.example.com\n"
	"  triton deploy --host shop.example.com=web\n"
	"  # See what the next deploy would change\n"
	"  triton deploy --dry-run\n"
	"  # Make the project trial, with a copy of the data of shop\n"
	"  triton deploy -p trial --from shop\n"
	"  # Return to the deploy before\n"
	"  triton deploy --rollback\n";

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
	OPTION_VALUE(deploy, repeated, "publish", 0, "PORT",
	             "open this port of the file from now on; may be repeated"),
	OPTION_VALUE(deploy, repeated, "unpublish", 0, "PORT",
	             "keep it private from now on; may be repeated"),
	OPTION_SWITCH(deploy, pull, "pull", 0,
	              "update the images' tags, and the base images of builds"),
	OPTION_VALUE(deploy, copy.from, "from", 0, "PROJECT",
	             "make a new project with a copy of its data, or of PROJECT@LABEL"),
	OPTION_SWITCH(deploy, project.online, "online", 0,
	              "with --from: let the copy reach the outside"),
	OPTION_SWITCH(deploy, copy.is_public, "public", 0,
	              "for a copy: ask its visitors for no password"),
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
	AS_OPTION(deploy, admin.as),
	ACT_AS_OPTION(deploy, admin.act_as),
	OPTION_END,
};

struct result {
	struct deploy *d;
	struct plan plan;
	const char *outcome;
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

/* It has nothing that depends on how far an earlier run of the same command has come. */
static struct str folder_fingerprint(struct deploy *d)
{
	auto_buf all = BUF_INIT(SIZE_MAX);

	buf_printf(&all, "%s %s %d%d%d%d", json_print(d->a, d->project.compose).p,
	           d->copy.from ?: "", d->prune, d->no_snapshot, d->project.online,
	           d->copy.is_public);
	buf_str(&all, strs_join(d->a, &d->project.hosts, ' '));
	buf_printf(&all, "+%.*s -%.*s ", STR_ARG(strs_join(d->a, &d->project.publish, ' ')),
	           STR_ARG(strs_join(d->a, &d->project.unpublish, ' ')));
	buf_str(&all, strs_join(d->a, &d->overwrites, ' '));
	buf_str(&all, strs_join(d->a, &d->project.only, ' '));
	JSON_EACH (image, d->project.images)
		buf_puts(&all, json_text(image, "Id"));
	for (size_t i = 0; i < d->project.sources.n; i++) {
		const struct source_file *s = &d->project.sources.v[i];

		buf_puts(&all, s->folder ? s->shown : s->name);
		for (size_t k = 0; s->folder && k < s->folder->files.n; k++) {
			const struct file_row *row = s->folder->files.v[k];

			if (row->wanted.mode) {
				buf_str(&all, row->path);
				buf_add(&all, row->wanted.digest, sizeof row->wanted.digest);
			}
		}
	}
	return sha256_hex(d->a, buf_as_str(&all));
}

/* The first translation finds the refusals before any build. The second knows the images. */
static const struct json *release_of_folder(struct deploy *d, struct err *e)
{
	struct json *release;
	bool had_routes;

	if (model_fit(d, e) || subset_choose(d, e) || files_survey(d, e) || images_look(d, e))
		return NULL;
	inputs_add_data(d);
	d->project.base = compose_read_base(d);
	copy_password_choose(d);
	ports_choose(&d->project, &d->findings);
	copy_model_fit(&d->project, &d->findings);
	release = release_make(&d->project, &d->dc.stack, &d->findings);
	lost_volumes_refuse(d, release);
	if (release_check(d, release, e))
		return NULL;
	if (d->findings.refusals.n)
		return release;
	had_routes = images_have_routes(d);
	if (!d->dry_run && (images_make(d, e) || deploy_project_read(d, e)))
		return NULL;
	files_compare(d);
	d->fingerprint = folder_fingerprint(d);
	release = release_make(&d->project, &d->dc.stack, &d->findings);
	return (had_routes || images_have_routes(d)) && release_check(d, release, e) ? NULL
	                                                                             : release;
}

static const struct json *release_before(struct deploy *d, struct err *e)
{
	const struct json *release;

	d->findings = (struct findings){ .a = d->a };
	release = history_release_before(d, e);
	if (!release)
		return NULL;
	if (!json_first(release))
		return err_set_null(e, ENOENT, "%s has no earlier deploy to return to",
		                    d->project.name);
	note(&d->findings, "no migration runs, and what containers have written stays as it is; "
	                   "`triton project restore` takes the data back too");
	lost_volumes_refuse(d, release);
	files_compare_release(d, release);
	return release_check(d, release, e) ? NULL : release;
}

/* `shown` is the plan that was made before this deploy created any volume, or NULL. */
static struct plan plan_make(struct deploy *d, const struct json *release, const struct plan *shown)
{
	struct plan plan = release_plan(d->a, &d->dc.stack, release, d->rollback);

	checkouts_plan(d, &plan);
	tools_plan(d, &plan);
	if (!plan.snapshots.n)
		plan.snapshots =
			shown ? shown->snapshots
			      : plan_inherited_volumes(d->a, &d->dc.stack, d->project.name, &plan);
	if (project_leaves_tree(d) && d->dc.stack.bound_volume) {
		note(&d->findings,
		     "its bound data moves from the account's tree to the volume %s, for which the "
		     "services that bind it pause once more",
		     d->dc.stack.bound_volume);
		if (!strs_has(&plan.snapshots, str_of(d->dc.stack.bound_volume)))
			strs_add(d->a, &plan.snapshots, str_of(d->dc.stack.bound_volume));
		plan.changes = true;
	}
	subset_plan(d, &plan);
	if (d->no_snapshot || d->project.is_copy) /* a snapshot would be in the backups */
		plan.snapshots.n = 0;
	plan.changes |= d->rollback ? d->release != d->dc.history.state.record.current
	                            : !d->dc.history.state.record.current;
	return plan;
}

/* --- changing the stack --- */

/* The data center may have changed since the plan was shown. */
static int layout_fix(struct deploy *d, const struct plan *plan, struct err *e)
{
	size_t noted = d->findings.notes.n;

	if (layout_ask(d, plan, d->lock.token, e))
		return -1;
	show_notes(d, noted);
	return 0;
}

static int apply(struct deploy *d, const struct json *release, struct result *r, struct err *e)
{
	const char *question = !r->plan.changes ? NULL : d->rollback ? "Roll back?" : "Deploy?";
	struct operation_request q;
	bool changes = r->plan.changes;

	if (deploy_lock_confirmed(d, question, e))
		return -1;
	q = deploy_request(d);
	if (changes && (layout_fix(d, &r->plan, e) || deploy_prepare(d, release, &q, e)))
		return err_wrap(e, "no service has changed");
	if (!d->rollback) /* only now do the new versions have their ids */
		release = release_make(&d->project, &d->dc.stack, &d->findings);
	r->plan = plan_make(d, release, &r->plan);
	r->plan.changes = changes;
	q.deploy.goal.json = json_print(d->a, release);
	q.deploy.snapshot = str_of(snapshot_label(d->a, DEPLOY_SNAPSHOT, clock_wall_ns()));
	q.deploy.commit = str_of(d->rollback ? "" : git_commit(d));
	q.volumes = r->plan.snapshots;
	history_take_over(d, &q.deploy);
	if (d->copy.source)
		copy_request_fill(d, &q);
	return deploy_hand_over(d, d->rollback ? OPERATION_ROLLBACK : OPERATION_DEPLOY, &q, e);
}

/* The folder is what runs, so the failure of another one is no problem any more. */
static int unchanged_verify(struct deploy *d, struct err *e)
{
	const struct operation *last = &d->dc.history.last;

	lock_release(d);
	if (d->served)
		return err_set(e, EBUSY, "%s runs that release already", d->project.name);
	if (sites_verify_here(d, e))
		return -1;
	if (last->number && last->progress.phase != PHASE_DONE && !last->dismissed)
		operation_mark(d, last->number, "dismissed", &(struct err){ 0 });
	d->addresses = show_addresses(d);
	return 0;
}

static int plan_carry_out(struct deploy *d, const struct json *release, struct result *r,
                          struct err *e)
{
	if (layout_ask(d, &r->plan, NULL, e))
		return -1;
	show_plan(d, &r->plan);
	if (d->dry_run) {
		r->outcome = "planned";
		return 0;
	}
	/* A deploy that changes nothing else still leaves its flags for the next one. */
	if (r->plan.changes || (!d->rollback && inputs_have_new_flags(d)) ? apply(d, release, r, e)
	                                                                  : unchanged_verify(d, e))
		return -1;
	r->outcome = r->plan.changes ? "deployed" : "unchanged";
	return 0;
}

static int attempt(void *result, struct err *e)
{
	struct result *r = result;
	struct deploy *d = r->d;
	const struct json *release = NULL;

	r->plan = (struct plan){ 0 };
	tty_on_interruption("\ntriton deploy: interrupted before it has changed any service\n");
	if (deploy_survey(d, e) || deploy_queue(d, e))
		return -1;
	if (d->rollback)
		d->fingerprint = arena_printf(d->a, "rollback%s", d->to ?: "");
	if (!deploy_repeats(d) &&
	    !(release = (d->rollback ? release_before : release_of_folder)(d, e)))
		return -1;
	if (deploy_repeats(d))
		return deploy_follow(d, deploy_repeats(d), e);
	if (deploy_turn_await(d, e))
		return -1;
	copy_plan(d, release);
	if (!d->findings.refusals.n) {
		r->plan = plan_make(d, release, NULL);
		if (cost_ask(d, &r->plan, e))
			return -1;
	}
	if (!d->findings.refusals.n)
		return plan_carry_out(d, release, r, e);
	r->outcome = "refused";
	show_refusals(d);
	return err_set(e, EINVAL, "nothing has changed");
}

int deploy_run(struct deploy *d, struct err *e)
{
	return deploy_attempts(d, attempt, &(struct result){ .d = d }, e);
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
	d->project.publish = options_take_repeated(d->a, "--publish", &argc, argv);
	d->project.unpublish = options_take_repeated(d->a, "--unpublish", &argc, argv);
	words = options_parse(deploy_options, "deploy", argc, argv, d, e);
	if (words < 0)
		return -1;
	for (int i = 1; i <= words; i++) {
		struct str word = str_of(argv[i]);

		if (str_ends(word, STR(".yaml")) || str_ends(word, STR(".yml")) ||
		    strchr(word.p, '/'))
			return err_set(e, EINVAL, "%s is no service; name a file with -f", word.p);
		strs_add(d->a, &d->subset.named, word);
	}
	if (words && (d->rollback || d->copy.from))
		return err_set(
			e, EINVAL,
			"%s is one word too many; --rollback and --from are for all services, "
			"and -p names the stack",
			argv[1]);
	if (d->rollback && (d->project.hosts.n || d->profiles.n))
		return err_set(e, EINVAL, "--rollback takes neither --host nor --profile");
	if (d->rollback && (d->project.publish.n || d->project.unpublish.n))
		return err_set(e, EINVAL, "--rollback takes neither --publish nor --unpublish");
	if (d->rollback && (d->pull || d->copy.from))
		return err_set(e, EINVAL, "--rollback takes neither --pull nor --from");
	if (d->rollback && d->copy.is_public)
		return err_set(e, EINVAL, "--rollback does not take --public");
	if (d->copy.from ? !d->name : d->project.online)
		return err_set(e, EINVAL, "a copy needs both -p NAME and --from PROJECT");
	if (d->to && (!d->rollback || !str_to_i64(str_of(d->to), &d->release) || d->release < 1))
		return err_set(e, EINVAL,
		               "--to goes with --rollback, and takes the number of a release");
	d->without_folder = d->rollback;
	return deploy_timeout_read(d, e);
}

int tool_deploy(int argc, char **argv)
{
	struct deploy d = { .a = &d.admin.arena, .timeout = "2m", .findings.a = &d.admin.arena };
	struct result r = { .d = &d };
	struct err e = { 0 };
	int rc;

	if (options_read(&d, argc, argv, &e))
		return admin_misuse("deploy", e.msg);
	rc = deploy_attempts(&d, attempt, &r, &e);
	deploy_release(&d);
	if (d.admin.json)
		show_json(&d, &r.plan, r.outcome ?: operation_outcome(d.operation), d.addresses,
		          rc ? e.msg : "");
	return admin_finish(&d.admin, "deploy", rc, &e);
}
