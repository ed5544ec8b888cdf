/* `triton import`: the command line, the question and the results. */
#include "base/clock.h"
#include "codec/crypto/sha256.h"
#include "tool/commands.h"
#include "tool/import/transfer.h"
#include "tool/table.h"
#include "tool/tty.h"
#include "tool/volume/sync.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

const char import_usage[] =
	"usage: triton import [--dry-run] [--yes] [--only NAME]... SOURCE [NODE]...\n"
	"\n"
	"Moves what runs on a Docker host or a Swarm into your account, with its images,\n"
	"networks, volumes, bind mounts, configs and secrets. SOURCE is a Docker context,\n"
	"a socket or ssh://HOST. For a Swarm, name a manager and then the other nodes.\n"
	"\n"
	"It prints a plan and asks. Each application is stopped only for the last changes,\n"
	"and is started at the source again if it does not start here. Nothing is deleted\n"
	"there, and nothing is overwritten here. After an interruption, run it again.\n";

struct command {
	struct admin admin;
	const char *timeout, *repeated;
	bool dry_run, yes, privileged;
};

const struct option import_options[] = {
	OPTION_SWITCH(command, dry_run, "dry-run", 0, "only print the plan"),
	OPTION_SWITCH(command, yes, "yes", 'y', "do not ask"),
	OPTION_VALUE(command, repeated, "only", 0, "NAME",
	             "a project, stack or object; may be repeated"),
	OPTION_VALUE(command, repeated, "node", 0, "OLD=NEW",
	             "the node that gets the volumes of a Swarm's node"),
	OPTION_VALUE(command, repeated, "helper", 0, "FILE",
	             "triton for Linux, for a CPU that this program is not for"),
	OPTION_VALUE(command, timeout, "timeout", 0, "TIME",
	             "how long to wait for a start (default 2m)"),
	OPTION_SWITCH(command, privileged, "privileged", 0,
	              "let containers have the options for operators"),
	OPTION_SWITCH(command, admin.json, "json", 0, "print one line of JSON per application"),
	AS_OPTION(command, admin.as),
	ACT_AS_OPTION(command, admin.act_as),
	OPTION_END,
};

static volatile sig_atomic_t interrupted;

static void interrupt(int signal_number)
{
	interrupted = signal_number;
}

int import_wait(int ms, struct err *e)
{
	if (ms)
		clock_sleep_ms(ms);
	return interrupted ? err_set(e, EINTR, "interrupted; run the command again to go on") : 0;
}

void say(const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	fflush(stdout);
	fprintf(stderr, "%s%.*s\n", isatty(STDERR_FILENO) ? "\033[K" : "",
	        STR_ARG(table_clean(&doc_arena, arena_vprintf(&doc_arena, format, ap))));
	va_end(ap);
}

static int connect_all(struct command *c, struct import *im, char **addresses, int n, struct err *e)
{
	for (int i = 0; i < n; i++) {
		APPEND(&im->sources, arena_new(&doc_arena, struct daemon));
		if (daemon_open(im->sources.v[i], addresses[i], e))
			return -1;
		if (strstr(json_text(im->sources.v[i]->info, "ServerVersion"), "+triton"))
			return err_set(e, EINVAL, "%s is triton, not Docker", addresses[i]);
	}
	if ((!c->admin.as && sync_choose_account(&c->admin, e)) || admin_choose(&c->admin, e))
		return -1;
	im->here = (struct daemon){
		c->admin.http, "the data center",
		.headers = im->privileged ? "Triton-Import: 1\r\n"
		                          : "Triton-Import: 1\r\nTriton-Unprivileged: 1\r\n"
	};
	im->key = TEXT("%.16s",
	               sha256_hex(&doc_arena, str_of(json_text(im->sources.v[0]->info, "ID"))).p);
	return (im->here.info = daemon_get(&im->here, e, "/info")) ? 0 : -1;
}

/* Returns whether the application is here now. */
static bool bring(struct command *c, struct import *im, struct app *app)
{
	const char *name = app_name(app), *result = app_is_blocked(app) ? "blocked" : "planned";
	int64_t pause_ms = 0;
	struct err e = { 0 };

	if (!c->dry_run && !app_is_blocked(app)) {
		result = app_move(im, app, &pause_ms, &e) ? "failed" : "imported";
		if (same(result, "failed"))
			say("triton import: %s: %s", name, e.msg);
		else
			say("Imported %s%s.", name,
			    pause_ms ? TEXT(" after a pause of %.1f s", (double)pause_ms / 1000)
			             : "");
	}
	if (c->admin.json)
		puts(JSON("{'name':'%s','result':'%s','error':'%s','pause_ms':%lld,'objects':%s}",
		          name, result, same(result, "failed") ? e.msg : "", (long long)pause_ms,
		          app_describe(app)));
	return same(result, "imported") || same(result, "planned");
}

static int confirm(const struct command *c, const struct import *im, struct err *e)
{
	size_t ready = 0;
	int answer;

	EACH_IN (it, im->items) {
		if (app_leads(it) && !c->admin.json)
			app_print(it->app);
		ready += app_leads(it) && !app_is_blocked(it->app);
	}
	fflush(stdout);
	if (c->dry_run || c->yes || !ready)
		return 0;
	answer = tty_confirm(TEXT("Import these into the account %s, and stop them at the source?",
	                          admin_account(&c->admin)),
	                     e);
	if (answer < 0)
		return err_set(e, ENOTTY, "there is no terminal to ask on; add --yes");
	return answer ? 0 : err_set(e, ECANCELED, "nothing was changed");
}

static int run(struct command *c, struct import *im, struct err *e)
{
	const struct sigaction once = { .sa_handler = interrupt,
		                        .sa_flags = (int)(SA_RESETHAND | SA_RESTART) };
	size_t left = 0;

	if (survey(im, e) || plan_make(im, e) || confirm(c, im, e) ||
	    (!c->dry_run && helpers_remove(im, true, e)))
		return -1;
	sigaction(SIGINT, &once, NULL);
	sigaction(SIGTERM, &once, NULL);
	if (signal(SIGHUP, interrupt) == SIG_IGN)
		signal(SIGHUP, SIG_IGN);
	EACH_IN (it, im->items)
		if (app_leads(it))
			left += interrupted || !bring(c, im, it->app);
	if (!c->dry_run && helpers_remove(im, false, e))
		return -1;
	return left ? err_set(e, EIO, "left at the source: %zu", left) : 0;
}

static struct texts take(const char *flag, int *argc, char **argv)
{
	struct texts values = { 0 };

	EACH_IN (value, options_take_repeated(&doc_arena, flag, argc, argv))
		APPEND(&values, value.p);
	return values;
}

int tool_import(int argc, char **argv)
{
	struct command c = { .timeout = "2m" };
	struct import im = { .only = take("--only", &argc, argv) };
	struct err e = { 0 };
	int64_t timeout_ns = 0;
	int words, rc;

	im.renamed = take("--node", &argc, argv);
	im.programs = take("--helper", &argc, argv);
	words = options_parse(import_options, "import", argc, argv, &c, &e);
	if (words == 0)
		err_set(&e, EINVAL, "name the source, as in `triton import ssh://root@old-host`");
	if (words > 0 && !(clock_parse_span(str_of(c.timeout), &timeout_ns) && timeout_ns > 0))
		words = err_set(&e, EINVAL, "--timeout takes a time such as 90s or 10m");
	if (words > 0 && c.admin.json && !c.yes && !c.dry_run)
		words = err_set(&e, EINVAL, "--json needs --yes or --dry-run");
	im.timeout_ms = timeout_ns / NS_PER_MS;
	im.privileged = c.privileged;
	signal(SIGPIPE, SIG_IGN);
	rc = words <= 0 || connect_all(&c, &im, argv + 1, words, &e) || run(&c, &im, &e);
	if (rc)
		say("triton import: %s", e.msg);
	return words <= 0 ? 2 : rc;
}
