#include "tool/project/command.h"

#include "base/find.h"
#include "model/messages.h"
#include "tool/project/verbs.h"
#include "tool/volume/sync.h"

#include <errno.h>

const char project_usage[] =
	"usage: triton project list                     addresses, health, data at risk\n"
	"       triton project show [NAME]              also services, volumes, snapshots\n"
	"       triton project snapshot [NAME [LABEL]]  save all its data and its release\n"
	"       triton project restore [NAME] LABEL     take code and data back together\n"
	"       triton project restore [NAME] --backup  the same, from the last backup\n"
	"       triton project remove-snapshot [NAME] LABEL\n"
	"       triton project remove [NAME]            with its names, images and data\n"
	"       triton project failover [NAME] on|off   survive the loss of its server\n"
	"       triton project wait [NAME]              follow its current operation\n"
	"       triton project cancel [NAME]            make its operation go back\n"
	"\n"
	"A project is an application that `triton deploy` has made.\n"
	"@show, wait, snapshot, restore, remove-snapshot, remove, failover, cancel\n"
	"Without NAME, it is that of this folder.\n"
	"@list, show\n"
	"AT RISK is the writes that the loss of a server would cost.\n"
	"@snapshot\n"
	"To make a copy of a project, run `triton deploy -p NEW --from NAME`.\n"
	"\n"
	"@failover\n"
	"With failover on, a second server keeps a copy of the project's data, and takes over if\n"
	"the first is lost. That loses the writes of about the last 20 seconds.\n"
	"\n"
	"@restore, remove-snapshot, remove, failover\n"
	"What can give up data shows its plan and asks, and prints the way back.\n"
	"@snapshot, restore, remove-snapshot, remove, failover, wait\n"
	"The data center finishes each change, also if its command is interrupted.\n"
	"@wait\n"
	"`wait` ends with the status that the command would have had.\n";

const struct option project_options[] = {
	OPTION_VALUE(project_call, deploy.name, "project-name", 'p', "NAME",
	             "@show, wait, snapshot, restore, remove-snapshot, remove, failover, cancel\n"
	             "the project, in place of the word NAME"),
	OPTION_SWITCH(project_call, backup, "backup", 0, "restore: from the last scheduled backup"),
	OPTION_VALUE(project_call, deploy.to, "to", 0, "N",
	             "restore: run this release on the data"),
	OPTION_SWITCH(project_call, deploy.no_snapshot, "no-snapshot", 0,
	              "restore: take no snapshot for the way back"),
	OPTION_VALUE(project_call, deploy.timeout, "timeout", 0, "TIME",
	             "restore: for a service that gets no further (default 2m)"),
	OPTION_SWITCH(project_call, deploy.dry_run, "dry-run", 0,
	              "@snapshot, restore, remove-snapshot, remove, failover, cancel\n"
	              "only show the plan"),
	OPTION_SWITCH(project_call, deploy.yes, "yes", 'y',
	              "@snapshot, restore, remove-snapshot, remove, failover, cancel\n"
	              "do not ask"),
	OPTION_SWITCH(project_call, deploy.admin.json, "json", 0, "print JSON"),
	AS_OPTION(project_call, deploy.admin.as),
	ACT_AS_OPTION(project_call, deploy.admin.act_as),
	OPTION_END,
};

enum label_use { NO_LABEL, MAY_LABEL, NEEDS_LABEL };

static const struct verb {
	const char *name;
	int (*run)(struct project_call *c, struct err *e);
	enum label_use label;
	bool changes;
	bool follows; /* an operation, whatever is left of the project */
} verbs[] = {
	{ "list", project_list, NO_LABEL, false, false },
	{ "show", project_show, NO_LABEL, false, false },
	{ "snapshot", project_snapshot, MAY_LABEL, true, false },
	{ "restore", project_restore, NEEDS_LABEL, true, false },
	{ "remove-snapshot", project_snapshot_remove, NEEDS_LABEL, true, false },
	{ "remove", project_remove, NO_LABEL, true, false },
	{ "failover", project_failover, NEEDS_LABEL, true, false },
	{ "wait", project_wait, NO_LABEL, false, true },
	{ "cancel", project_cancel, NO_LABEL, true, true },
	{ 0 },
};

/* --- the command line --- */

static int words_read(struct project_call *c, const struct verb *v, char **word, int count,
                      struct err *e)
{
	enum label_use use = c->backup ? NO_LABEL : v->label;
	bool takes_name = !c->deploy.name && v->run != project_list;

	if (v->run == project_failover &&
	    (!count || !str_lists(STR("on off"), ' ', str_of(word[count - 1]))))
		return err_set(e, EINVAL,
		               "failover needs the word on or off; `triton project show` says "
		               "which it is");
	if (use == NEEDS_LABEL && !count)
		return err_set(e, EINVAL,
		               "%s needs the label of a snapshot; `triton project show` lists them",
		               v->name);
	if (takes_name && count > (use == NEEDS_LABEL)) {
		c->deploy.name = *word++;
		count--;
	}
	if (use != NO_LABEL && count) {
		c->label = *word++;
		count--;
	}
	if (count)
		return err_set(e, EINVAL, "%s is one word too many", *word);
	if (c->label && (!str_is_name(str_of(c->label), 1, 128) || strcmp(c->label, "latest") == 0))
		return err_set(e, EINVAL,
		               "a label has up to 128 letters, digits, '.', '_' and '-', and is "
		               "not \"latest\"");
	return 0;
}

static int flags_check(struct project_call *c, const struct verb *v, struct err *e)
{
	struct deploy *d = &c->deploy;

	if (v->run != project_restore && (c->backup || d->to || d->no_snapshot || d->timeout))
		return err_set(e, EINVAL,
		               "only restore takes --backup, --to, --no-snapshot and --timeout");
	if (!v->changes && (d->yes || d->dry_run))
		return err_set(e, EINVAL,
		               "%s changes nothing, and takes neither --yes nor --dry-run",
		               v->name);
	if (v->run == project_list && d->name)
		return err_set(e, EINVAL, "list takes no name; use show");
	if (d->to && (!str_to_i64(str_of(d->to), &d->release) || d->release < 1))
		return err_set(e, EINVAL, "--to takes the number of a release");
	d->timeout = d->timeout ?: "2m";
	return deploy_timeout_read(d, e);
}

static const struct verb *options_read(struct project_call *c, int argc, char **argv, struct err *e)
{
	int words = options_parse(project_options, "project", argc, argv, c, e);
	const struct verb *v = verbs;

	if (words < 0)
		return NULL;
	while (v->name && (!words || strcmp(v->name, argv[1]) != 0))
		v++;
	if (!v->name)
		return err_set_null(e, EINVAL,
		                    "say list, show, snapshot, restore, remove-snapshot, remove, "
		                    "failover, wait or cancel; see `triton help project`");
	return flags_check(c, v, e) || words_read(c, v, argv + 2, words - 1, e) ? NULL : v;
}

/* --- what the verbs share --- */

int project_shown_read(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;

	return (c->shown = remote_get(&d->dc, d->a, project_target(&d->dc, ""), e)) ? 0 : -1;
}

int project_plan_confirm(struct project_call *c, const char *question, struct err *e)
{
	show_notes(&c->deploy, 0);
	if (!c->deploy.dry_run)
		return deploy_lock_confirmed(&c->deploy, question, e) ?: 1;
	RESULT_SET(c, "outcome", "'planned'");
	return 0;
}

struct invocation {
	struct project_call *c;
	const struct verb *verb;
	const char *label; /* as typed */
};

static int change(struct project_call *c, const struct verb *v, struct err *e)
{
	struct deploy *d = &c->deploy;

	d->fingerprint = str_of(short_hash(
		d->a, arena_printf(d->a, "%s %s %s", v->name, c->label ?: "", d->to ?: "")));
	if (deploy_queue(d, e))
		return -1;
	if (deploy_repeats(d))
		return deploy_follow(d, deploy_repeats(d), e);
	return deploy_turn_await(d, e) ?: project_shown_read(c, e) ?: v->run(c, e);
}

static int attempt(void *invocation, struct err *e)
{
	const struct invocation *call = invocation;
	const struct verb *v = call->verb;
	struct project_call *c = call->c;
	struct deploy *d = &c->deploy;

	c->label = call->label;
	if (v->run == project_list)
		return deploy_account_choose(&d->admin, e) ?: v->run(c, e);
	if (deploy_survey(d, e))
		return !d->name && v->label == NEEDS_LABEL && c->label && v->run != project_failover
		               ? err_wrap(e, "with one word, %s is taken as a label", c->label)
		               : -1;
	d->findings = (struct findings){ .a = d->a };
	if (v->follows)
		return v->run(c, e);
	return v->changes ? change(c, v, e) : project_shown_read(c, e) ?: v->run(c, e);
}

int project_restore_run(struct project_call *c, struct err *e)
{
	const struct verb *v = verbs;

	while (v->run != project_restore)
		v++;
	c->result = json_make(c->deploy.a, "{}");
	return deploy_attempts(&c->deploy, attempt, &(struct invocation){ c, v, c->label }, e);
}

static void operation_report(struct project_call *c)
{
	struct deploy *d = &c->deploy;
	const struct json *op = d->operation;

	RESULT_SET(c, "outcome", "'%s'", operation_outcome(op));
	RESULT_SET(c, "operation", "%s", json_text(op, "number"));
	RESULT_SET(c, "kind", "'%s'", json_text(op, "kind"));
	if (json_has(op, "release"))
		RESULT_SET(c, "release", "%s", json_text(op, "release"));
	if (json_is(op, "kind", "snapshot") && json_has(op, "snapshot"))
		RESULT_SET(c, "label", "'%s'", json_text(op, "snapshot"));
	if (json_is(op, "kind", "restore") && !json_is(op, "phase", "gone-back"))
		RESULT_SET(c, "undo", "'%s'", operation_undo_label(op));
	if (json_is(op, "phase", "done") && json_has(op, "has_begun") &&
	    !json_is(op, "kind", "failover"))
		RESULT_SET(c, "addresses", "%s", json_strings(d->a, d->addresses).p);
}

/* These read nothing of the folder but the project's name. */
int tool_project(int argc, char **argv)
{
	struct project_call c = { .deploy = { .a = &c.deploy.admin.arena,
		                              .without_folder = true,
		                              .findings.a = &c.deploy.admin.arena } };
	struct deploy *d = &c.deploy;
	const struct verb *verb;
	struct err e = { 0 };
	int rc;

	if (!(verb = options_read(&c, argc, argv, &e)))
		return admin_misuse("project", e.msg);
	c.result = json_make(d->a, "{'outcome':'failed'}");
	rc = deploy_attempts(d, attempt, &(struct invocation){ &c, verb, c.label }, &e);
	deploy_release(d);
	if (rc && strstr(e.msg, MSG_NO_SUCH_PAGE))
		err_set(&e, ENOTSUP,
		        "the data center's release knows no projects; upgrade it with `triton "
		        "install`");
	if (d->operation)
		operation_report(&c);
	if (d->admin.json && (verb->changes || verb->follows)) {
		RESULT_SET(&c, "project", "'%s'", d->project.name ?: "");
		RESULT_SET(&c, "error", "'%s'", rc ? e.msg : "");
		RESULT_SET(&c, "notes", "%s", json_strings(d->a, d->findings.notes).p);
		admin_puts(json_print(d->a, c.result));
	}
	return admin_finish(&d->admin, "project", rc, &e);
}
