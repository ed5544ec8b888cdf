/* `triton service`: what a deploy needs and the docker command lacks. */
#include "tool/commands.h"

#include "base/clock.h"
#include "codec/json_format.h"
#include "model/messages.h"
#include "model/service/service.h"
#include "model/service/service_progress.h"
#include "tool/docker_command.h"
#include "tool/request.h"
#include "tool/service/service_streams.h"
#include "tool/verbs.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define SERVICES  "/triton/v1/services"
#define POLL_MS   250
#define OUTAGE_MS 60000 /* A wait outlasts an election, or the restart of the node. */

struct service_command {
	struct admin admin;
	const char *image;
	struct stream_flags streams;
};

const char service_usage[] =
	"usage: triton service list [NAME]\n"
	"       triton service exec SERVICE [-it] -- COMMAND...\n"
	"       triton service logs [-f] NAME\n"
	"       triton service run SERVICE [--image IMAGE] [-it] [-- COMMAND...]\n"
	"       triton service wait NAME\n"
	"\n"
	"@list, logs, wait\n"
	"NAME is a service or a stack.\n"
	"@list\n"
	"`list` shows how each stands, and when jobs run.\n"
	"@\n"
	"In the folder of the project shop, `web` means `shop_web` and nothing else. Outside a\n"
	"project's folder, it means the `web` of the only stack that has one.\n"
	"\n"
	"@exec\n"
	"`exec` runs a command in a task.\n"
	"@logs\n"
	"`logs` prints what all tasks have written.\n"
	"@exec, logs\n"
	"The docker command must be installed.\n"
	"\n"
	"@run\n"
	"`run` runs one container with the service's environment, secrets, networks and volumes.\n"
	"It needs the docker command, and exits with the container's status.\n"
	"\n"
	"@wait\n"
	"`wait` returns when a deploy has come to its end. It exits with 1 after a rollback,\n"
	"a paused update or a failed job, and if a task keeps failing.\n";

const struct option service_options[] = {
	OPTION_VALUE(service_command, image, "image", 0, "IMAGE",
	             "run: use this image, not the service's"),
	OPTION_SWITCH(service_command, streams.interactive, "interactive", 'i',
	              "run, exec: pass the standard input on"),
	OPTION_SWITCH(service_command, streams.tty, "tty", 't',
	              "run, exec: give the command a terminal"),
	OPTION_SWITCH(service_command, streams.follow, "follow", 'f',
	              "logs: keep printing new lines"),
	OPTION_VALUE(service_command, streams.tail, "tail", 'n', "N",
	             "logs: only the last N lines of each task"),
	OPTION_VALUE(service_command, streams.since, "since", 0, "TIME",
	             "logs: only since then, such as 10m"),
	ADMIN_TARGET_OPTIONS(service_command),
	ACT_AS_OPTION(service_command, admin.act_as),
	OPTION_SWITCH(service_command, admin.json, "json", 0, "list, wait: print JSON"),
	OPTION_END,
};

/* The list and c->answer live in `a`, so that a long wait does not grow. */
static int fetch(struct admin *c, struct arena *a, struct str path, struct service_progresses *out,
                 struct err *e)
{
	*out = (struct service_progresses){ 0 };
	if (admin_open(c, "GET", path, STR_NONE, e) ||
	    http_body(&c->http, a, 16 << 20, &c->answer, e))
		return -1;
	return json_decode_list(a, c->answer, service_progress_fields, sizeof *out->v, out, e);
}

static struct str state_of(const struct service_progress *p)
{
	return p->finished ? STR("ended") : p->state;
}

static int list(struct admin *c, const char *name, struct err *e)
{
	struct table t = table_make(&c->arena, "SERVICE|STATE|SCHEDULE|LAST RUN|NEXT RUN|DETAILS");
	struct service_progresses now;

	if (fetch(c, &c->arena, admin_path(c, SERVICES "?name=", name, ""), &now, e))
		return -1;
	for (const struct service_progress *p = now.v; p < now.v + now.n; p++)
		table_row(&t, p->name, state_of(p),
		          str_trim(arena_printf(&c->arena, "%.*s %.*s", STR_ARG(p->schedule),
		                                STR_ARG(p->zone))),
		          table_time(&c->arena, p->last_run.ns),
		          table_time(&c->arena, p->next_run.ns), p->message);
	admin_report_table(c, &t);
	return 0;
}

/* --- wait --- */

static struct str line_of(struct arena *a, const struct service_progress *p)
{
	return table_clean(a, arena_printf(a, "%.*s: %.*s%s%.*s", STR_ARG(p->name),
	                                   STR_ARG(state_of(p)), p->message.n ? ": " : "",
	                                   STR_ARG(p->message)));
}

/* Prints what is not in `said` yet. Returns the first service that has not settled, else one that
 * has failed, else NULL. The scheduled jobs of a stack are no part of its deploy. */
static const struct service_progress *report(struct admin *c, struct arena *a, const char *name,
                                             const struct service_progresses *now,
                                             struct pairs *said)
{
	const struct service_progress *busy = NULL, *failed = NULL;

	for (const struct service_progress *p = now->v; p < now->v + now->n; p++) {
		const struct str *before = pairs_get(said, p->name);
		struct str line = line_of(a, p);

		if (p->schedule.n && str_is(p->stack, name))
			continue;
		if (!c->json && !(before && str_eq(*before, line))) {
			admin_puts(line);
			pairs_set(&c->arena, said, arena_str(&c->arena, p->name),
			          arena_str(&c->arena, line));
		}
		busy = busy || p->settled || p->failed ? busy : p;
		failed = failed || !p->failed || p->finished ? failed : p;
	}
	fflush(stdout);
	return busy ?: failed;
}

static int await(struct admin *c, const char *name, struct err *e)
{
	struct str path = admin_path(c, SERVICES "?name=", name, "");
	int64_t retry_until_ms = 0;
	struct pairs said = { 0 };

	for (;; clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		const struct service_progress *p;
		struct service_progresses now;

		if (fetch(c, &a, path, &now, e)) {
			if (e->code == EIO || clock_mono_ms() > retry_until_ms)
				return -1;
			http_client_release(&c->http);
			continue;
		}
		retry_until_ms = clock_mono_ms() + OUTAGE_MS;
		p = report(c, &a, name, &now, &said);
		if (p && !p->settled && !p->failed)
			continue;
		if (c->json)
			admin_puts(c->answer);
		return p ? err_set(e, EIO, "see `docker service logs %.*s`; %.*s",
		                   STR_ARG(table_clean(&a, p->name)), STR_ARG(line_of(&a, p)))
		         : 0;
	}
}

int migrations_await(struct admin *c, struct str volume, struct err *e)
{
	int64_t retry_until_ms = clock_mono_ms() + OUTAGE_MS;

	for (bool is_due = true; is_due; clock_sleep_ms(is_due ? POLL_MS : 0)) {
		auto_arena a = ARENA_INIT;
		struct service_progresses now;

		if (fetch(c, &a, STR(SERVICES), &now, e)) {
			if (e->code == EIO || clock_mono_ms() > retry_until_ms)
				return err_wrap(e, "the data is restored, but its migrations "
				                   "cannot be followed");
			http_client_release(&c->http);
			continue;
		}
		retry_until_ms = clock_mono_ms() + OUTAGE_MS;
		is_due = false;
		for (const struct service_progress *p = now.v; p < now.v + now.n; p++) {
			if (!str_eq(p->due_for, volume))
				continue;
			if (p->failed)
				return err_set(e, EIO,
				               "the data is restored, but what needs its migration "
				               "stays down; see `docker service logs %.*s`; %.*s",
				               STR_ARG(table_clean(&a, p->name)),
				               STR_ARG(line_of(&a, p)));
			is_due = true;
		}
	}
	return 0;
}

/* --- run --- */

static volatile sig_atomic_t docker, interrupted;

static void interrupt(int sig)
{
	interrupted = sig;
	kill(docker, SIGTERM);
}

/* The docker command carries the streams. Returns its exit status, or -1. */
static int docker_start(struct admin *c, struct str id, bool interactive, struct err *e)
{
	const char *const *argv = ARGV("docker", "start", interactive ? "-ai" : "-a", id.p);
	int status;

	if (docker_command_aim(c, e))
		return -1;
	docker = subprocess_start(&(struct subprocess){ .argv = argv }, e);
	if (docker < 0)
		return err_wrap(e, "this needs the docker command");
	signal(SIGINT, interrupt);
	signal(SIGTERM, interrupt);
	status = subprocess_wait(docker);
	signal(SIGINT, SIG_DFL);
	signal(SIGTERM, SIG_DFL);
	return status;
}

/* An interrupted docker command exits with 0, so only a request of our own can tell of a success.
 * The last request removes a container that has never started. */
static int attend(struct admin *c, struct str id, bool interactive, struct err *e)
{
	static const struct field exit_fields[] = {
		FIELD(0, task, exit_code, "StatusCode", FIELD_REQUIRED), FIELD_END
	};
	struct admin other = {
		.run_dir = c->run_dir, .as = c->as, .act_as = c->act_as, .http.stall_ms = -1
	};
	const char *path = arena_printf(&c->arena, "/containers/%s", id.p).p;
	struct task ended = { 0 };
	struct err ignored;
	struct str answer;
	int status = admin_open(c, "POST", admin_path(c, path, "", "/wait?condition=removed"),
	                        STR_NONE, e)
	                     ?: docker_start(c, id, interactive, e);

	if (interrupted)
		admin_do(&other, "POST", admin_path(c, path, "", "/stop"), &ignored);
	admin_do(&other, "DELETE", admin_path(c, path, "", "?v=1"), &ignored);
	admin_finish(&other, "service", 0, e);
	if (interrupted || status)
		return interrupted ? 128 + interrupted : status;
	if (http_body(&c->http, &c->arena, 1 << 16, &answer, e) ||
	    json_decode(&c->arena, answer, exit_fields, &ended, e))
		return err_wrap(e, "the outcome is unknown, and container %.12s may still run",
		                id.p);
	return (int)ended.exit_code;
}

/* Returns the command's exit status, or -1. */
static int run(struct service_command *o, int words, char **word, struct err *e)
{
	struct admin *c = &o->admin;
	struct service_stored made = { 0 };
	struct strs command = { 0 };
	struct str answer;

	if (o->streams.tty && o->streams.interactive && !isatty(STDIN_FILENO))
		return err_set(e, ENOTTY, "the standard input is no terminal; leave out -t");
	for (int i = 1; i < words; i++)
		strs_add(&c->arena, &command, str_of(word[i]));
	c->http.stall_ms = -1; /* The image may have to be pulled. */
	if (admin_call(c, "POST", admin_path(c, SERVICES "/", word[0], "/run"),
	               json_format(&c->arena, "{'Image':'%s','Cmd':%s,'OpenStdin':%s,'Tty':%s}",
	                           o->image ?: "", json_strings(&c->arena, command).p,
	                           JSON_BOOL_ARG(o->streams.interactive),
	                           JSON_BOOL_ARG(o->streams.tty)),
	               &answer, e) ||
	    json_decode(&c->arena, answer, service_stored_fields, &made, e))
		return -1;
	for (size_t i = 0; i < made.warnings.n; i++)
		fprintf(stderr, "warning: %s\n", table_clean(&c->arena, made.warnings.v[i]).p);
	return attend(c, arena_str(&c->arena, made.id), o->streams.interactive, e);
}

/* Returns what is wrong with the command line, or NULL. */
static const char *misuse(const struct service_command *o, int words, struct str verb)
{
	bool runs = str_is(verb, "run"), execs = str_is(verb, "exec"), logs = str_is(verb, "logs");
	bool lists = str_is(verb, "list") || str_is(verb, "ls");
	const struct stream_flags *f = &o->streams;

	if (!runs && !execs && !logs && !lists && !str_is(verb, "wait"))
		return "give list, exec, logs, run or wait";
	if (!lists && words < 2)
		return "the name is missing";
	if (execs && words < 3)
		return "the command is missing";
	if (!runs && !execs && words > 2)
		return "it takes one name";
	if ((o->image && !runs) || ((f->interactive || f->tty) && !runs && !execs))
		return "--image, -i and -t go with run, and the last two with exec";
	if ((f->follow || f->tail || f->since) && !logs)
		return "--follow, --tail and --since go with logs";
	if (o->admin.json && (runs || execs || logs))
		return "--json goes with list and wait";
	return NULL;
}

static int dispatch(struct service_command *o, struct str verb, int words, char **word,
                    struct err *e)
{
	if (str_is(verb, "exec"))
		return service_exec_in_task(&o->admin, &o->streams, words, word, e);
	if (str_is(verb, "logs"))
		return service_show_logs(&o->admin, &o->streams, word[0], e);
	if (words && service_name_expand(&o->admin, word, str_is(verb, "run"), e))
		return -1;
	if (str_is(verb, "run"))
		return run(o, words, word, e);
	if (str_is(verb, "wait"))
		return await(&o->admin, word[0], e);
	return list(&o->admin, words ? word[0] : "", e);
}

int tool_service(int argc, char **argv)
{
	struct service_command o = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	const char *wrong;
	int words, rc;

	/* The parser knows no combined letters. */
	for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "-it") == 0 || strcmp(argv[i], "-ti") == 0) {
			argv[i] = "-i";
			o.streams.tty = true;
		}
	words = options_parse(service_options, "service", argc, argv, &o, &e);
	if (words < 0 && (strcmp(argv[1], "exec") == 0 || strcmp(argv[1], "run") == 0) &&
	    str_starts(str_of(e.msg), STR(MSG_UNKNOWN_FLAG)))
		err_wrap(&e, "put -- before a command that has flags");
	if (words < 0)
		return admin_misuse("service", e.msg);
	wrong = misuse(&o, words, str_of(words ? argv[1] : ""));
	if (wrong)
		return usage_error("service", wrong);
	rc = dispatch(&o, str_of(argv[1]), words - 1, argv + 2, &e);
	return admin_finish(&o.admin, "service", rc < 0, &e) ?: rc;
}
