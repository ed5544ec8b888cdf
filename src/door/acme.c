#include "door/acme.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/json.h"
#include "door/renewal_info.h"
#include "door/self_check.h"
#include "os/path.h"
#include "os/subprocess.h"
#include "os/trust_store.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PROGRAM    "/usr/bin/uacme"
#define HOOK       "/triton-door-hook"
#define WORK       "/run/acme"
#define PUBLIC_CAS "/etc/ssl/public.crt"
#define UACME_ID   2
#define FILE_MAX   (1 << 20)
#define STEP_S     45    /* for up to five requests, to a slow CA or from a slow machine */
#define ISSUE_S    330   /* uacme asks for the certificate after 0, 5, 15, 35, 75, 155 and 315 s */
#define REPORT_MS  60000 /* the leader lets another order begin after two silent minutes */
#define PUBLISH_S  5     /* for a TXT record to reach all DNS servers and their secondaries */

#define INQUIRY_S     20 /* orders wait meanwhile */
#define SELF_CHECK_S  5
#define SHUFFLE_TRIES 20 /* each has an even chance */

int acme_hook_main(int argc, char **argv)
{
	auto_fd dir = open(WORK, O_PATH | O_CLOEXEC);

	if (argc < 6 || strcmp(argv[2], getenv("CHALLENGE") ?: "") != 0)
		return 1;
	if (strcmp(argv[1], "begin") != 0 || strcmp(argv[2], "dns-01") != 0)
		return 0;
	return path_write(dir, "challenge", str_of(argv[5]), 0600, false, NULL) || sleep(PUBLISH_S);
}

/* Runs it as the account of `key`, with a fresh log. `word` may be empty. */
static bool uacme(struct arena *a, const struct acme_order *order, struct str key, const char *verb,
                  struct str word)
{
	bool binds = order->binding.n && strcmp(verb, "new") == 0;
	const char *option = binds ? arena_printf(a, "-e%.*s", STR_ARG(order->binding)).p : "-y";
	struct subprocess run = { ARGV(PROGRAM, "-yo", option, "-t", "EC", "-c", WORK, "-h", HOOK,
		                       "-a", arena_cstr(a, order->directory), "--", verb,
		                       word.n ? arena_cstr(a, word) : NULL),
		                  .timeout_s = strcmp(verb, "issue") ? STEP_S : ISSUE_S };
	auto_fd private = open(WORK "/private", O_PATH | O_CLOEXEC);

	return ftruncate(1, 0) == 0 &&
	       path_write(private, "key.pem", key, 0600, false, NULL) == 0 &&
	       subprocess_wait(subprocess_start(&run, NULL)) == 0;
}

/* path_read() refuses an absolute path. */
static int file_read(struct arena *a, const char *path, struct str *out, struct err *e)
{
	auto_fd root = open("/", O_PATH | O_CLOEXEC);

	return path_read(a, root, path + 1, FILE_MAX, out, e);
}

static bool log_says(struct arena *a, const char *words)
{
	struct str log;

	return file_read(a, WORK "/log", &log, NULL) == 0 && str_contains(log, words);
}

static int trusted_cas(struct arena *a, struct str given, struct str *out, struct err *e)
{
	struct str nodes;

	*out = given;
	if (given.n)
		return 0;
	if (file_read(a, PUBLIC_CAS, out, e))
		return -1;
	if (file_read(a, TRUST_STORE_OF_NODE, &nodes, NULL) == 0)
		*out = arena_printf(a, "%.*s\n%.*s", STR_ARG(*out), STR_ARG(nodes));
	return 0;
}

/* The image's bundle of trusted CAs is a link to WORK/ca.crt. */
static int prepare(struct arena *a, const struct acme_order *order, struct err *e)
{
	auto_fd dir = open(WORK, O_PATH | O_CLOEXEC);
	auto_fd private = path_mkdirs(dir, "private", 0700, e);
	struct str ca;

	if (private < 0 || trusted_cas(a, order->ca, &ca, e))
		return -1;
	return path_write(dir, "ca.crt", ca, 0600, false, e);
}

/* A CA remembers for weeks which names an account has proved, so a new key is not enough. */
static bool deactivate(struct arena *a, const struct acme_order *order)
{
	for (size_t i = 0; i < order->former_keys.n; i++)
		if (!uacme(a, order, order->former_keys.v[i], "deactivate", STR_NONE) &&
		    !log_says(a, "no account associated") && !log_says(a, "deactivated"))
			return false;
	return order->former_keys.n != 0;
}

/* Two doors may register the same key at once. uacme fails at the door that comes second, and finds
 * the account when it is asked again. */
static bool account_ensure(struct arena *a, const struct acme_order *order)
{
	for (int i = 0; i < 2; i++) {
		if (uacme(a, order, order->account_key, "new", order->email) ||
		    log_says(a, "already exists"))
			return true;
		if (!log_says(a, "failed to create account"))
			break;
	}
	return false;
}

/* uacme gives up at a challenge without a token, such as dns-persist-01, if the CA lists that
 * before the one that we want. CAs shuffle the list each time, and reuse a pending order. */
static void issue(struct arena *a, const struct acme_order *order)
{
	for (int i = 0; i < SHUFFLE_TRIES; i++)
		if (uacme(a, order, order->account_key, "issue", order->name) ||
		    !log_says(a, "failed to parse challenge"))
			return;
}

/* Forks a child that has no privileges and writes to WORK/log. Returns as fork() does. */
static pid_t worker_fork(void)
{
	sigset_t none;
	pid_t pid;
	int log;

	if (mkdir(WORK, 0700) || chown(WORK, UACME_ID, UACME_ID))
		return -1;
	if ((pid = fork()) != 0)
		return pid;
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	fd_close_others(NULL, 0);
	if (setgroups(0, NULL) || setgid(UACME_ID) || setuid(UACME_ID))
		_exit(1);
	log = open(WORK "/log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (log < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0)
		_exit(1);
	return 0;
}

static _Noreturn void worker_fail(const struct err *e)
{
	fd_write_all(2, e->msg, strlen(e->msg));
	_exit(1);
}

static _Noreturn void order_main(const struct acme_order *order)
{
	struct arena a = ARENA_INIT;
	struct err e;

	if (prepare(&a, order, &e))
		worker_fail(&e);
	setenv("CHALLENGE", order->name.p[0] == '*' ? "dns-01" : "http-01", 1);
	if (deactivate(&a, order))
		mkdir(WORK "/deactivated", 0700);
	if (account_ensure(&a, order))
		issue(&a, order);
	_exit(0);
}

int acme_begin(struct acme *o, const struct acme_order *order, struct err *e)
{
	pid_t pid;

	*o = (struct acme){ .report_ms = clock_mono_ms() + REPORT_MS };
	if (!door_name_is_valid(certificate_host(order->name)) || order->name.n >= sizeof o->name ||
	    order->seal_for.n != SEAL_POINT)
		return err_set(e, EINVAL, "a malformed order");
	memcpy(o->name, order->name.p, order->name.n);
	memcpy(o->seal_for.point, order->seal_for.p, SEAL_POINT);
	if ((pid = worker_fork()) < 0)
		return err_sys(e, "begin an order");
	if (pid == 0)
		order_main(order);
	o->pid = pid;
	return 0;
}

/* Leaves the time in WORK/renew-at if it is earlier than planned. */
static _Noreturn void inquiry_main(const struct acme_inquiry *inquiry)
{
	auto_fd dir = open(WORK, O_PATH | O_CLOEXEC);
	struct arena a = ARENA_INIT;
	struct str ca;
	struct err e;
	int64_t ns;
	int found;

	alarm(INQUIRY_S);
	if (trusted_cas(&a, inquiry->ca, &ca, &e) ||
	    (found = renewal_info_ask(&a, inquiry->directory, ca, inquiry->chain, &ns, &e)) < 0)
		worker_fail(&e);
	if (found && ns < inquiry->next_order.ns &&
	    path_write(dir, "renew-at", arena_printf(&a, "%lld", (long long)ns), 0600, false, &e))
		worker_fail(&e);
	_exit(0);
}

int acme_inquire(struct acme *o, const struct acme_inquiry *inquiry, struct err *e)
{
	pid_t pid;

	*o = (struct acme){ .job = ACME_INQUIRY, .expires = inquiry->expires };
	snprintf(o->name, sizeof o->name, "%.*s", STR_ARG(inquiry->name));
	if ((pid = worker_fork()) < 0)
		return err_sys(e, "begin an inquiry");
	if (pid == 0)
		inquiry_main(inquiry);
	o->pid = pid;
	return 0;
}

static _Noreturn void self_check_main(struct str name, struct str thumbprint)
{
	alarm(SELF_CHECK_S);
	if (self_check_passes(name, thumbprint))
		mkdir(WORK "/reached", 0700);
	_exit(0);
}

int acme_self_check(struct acme *o, struct str name, struct str thumbprint, struct err *e)
{
	pid_t pid;

	*o = (struct acme){ .job = ACME_SELF_CHECK };
	snprintf(o->name, sizeof o->name, "%.*s", STR_ARG(name));
	if ((pid = worker_fork()) < 0)
		return err_sys(e, "begin a self-check");
	if (pid == 0)
		self_check_main(name, thumbprint);
	o->pid = pid;
	return 0;
}

void acme_poll(struct acme *o, struct arena *a, struct door_reports *reports)
{
	struct door_report news = { .subject = ABOUT_CHALLENGE };
	struct str record;

	if (!o->pid || o->job != ACME_ORDER)
		return;
	if (file_read(a, WORK "/challenge", &record, NULL) == 0 && unlink(WORK "/challenge") == 0)
		snprintf(o->challenge, sizeof o->challenge, "%.*s", STR_ARG(record));
	else if (clock_mono_ms() < o->report_ms)
		return;
	o->report_ms = clock_mono_ms() + REPORT_MS;
	news.name = arena_str(a, str_of(o->name));
	news.challenge = arena_str(a, str_of(o->challenge));
	ARENA_APPEND(a, reports, news);
}

static struct str unquoted(struct arena *a, struct str json)
{
	struct json_reader r = json_reader_of(a, json);
	struct str text;

	return json_read_str(&r, &text) ? text : json;
}

/* The CA's own explanation if there is one, or else uacme's first complaint. */
static struct str reason_in(struct arena *a, struct str log)
{
	struct str line, first = STR_NONE;

	while (str_next(&log, '\n', &line)) {
		line = str_trim(line);
		if (str_starts(line, STR("\"detail\": \"")))
			return unquoted(a, str_drop(line, 10));
		if (str_contains(line, "requires external credentials"))
			return STR("the CA needs an external account binding; give --acme-eab");
		if (!first.n && !str_contains(line, "autoaccepted"))
			first = line;
	}
	return first.n ? first : STR("the CA did not finish in time");
}

static void order_end(struct acme *o, struct arena *a, struct door_reports *reports)
{
	struct door_report out = { .subject = ABOUT_ORDER, .name = arena_str(a, str_of(o->name)) };
	auto_fd run = open("/run", O_PATH | O_CLOEXEC);
	struct str key = STR_NONE, log = STR_NONE;
	const char *host = certificate_host(str_of(o->name)).p;

	if (path_read(a, run, arena_printf(a, "acme/%s/cert.pem", host).p, DOOR_PEM_MAX, &out.chain,
	              NULL) ||
	    path_read(a, run, arena_printf(a, "acme/private/%s/key.pem", host).p, DOOR_PEM_MAX,
	              &key, NULL) ||
	    secret_seal(a, &o->seal_for, key, &out.key, NULL)) {
		path_read(a, run, "acme/log", FILE_MAX, &log, NULL);
		out.error = str_head(reason_in(a, log), 240);
	}
	out.deactivated = access(WORK "/deactivated", F_OK) == 0;
	secret_wipe((char *)key.p, key.n);
	log_info("order ended", L("name", out.name), L("error", out.error));
	ARENA_APPEND(a, reports, out);
}

static void inquiry_end(struct acme *o, struct arena *a, struct door_reports *reports)
{
	struct door_report out = { .subject = ABOUT_RENEWAL, .expires = o->expires };
	auto_arena scratch = ARENA_INIT;
	struct str text;

	if (file_read(&scratch, WORK "/renew-at", &text, NULL) == 0 &&
	    str_to_i64(text, &out.renew_at.ns)) {
		out.name = arena_str(a, str_of(o->name));
		ARENA_APPEND(a, reports, out);
	} else if (file_read(&scratch, WORK "/log", &text, NULL) == 0 && text.n) {
		log_info("the CA gave no renewal information", L("name", str_of(o->name)),
		         L("error", str_head(text, DOOR_ERROR_MAX)));
	}
}

static void self_check_end(struct acme *o, struct arena *a, struct door_reports *reports)
{
	if (access(WORK "/reached", F_OK) == 0)
		ARENA_APPEND(a, reports,
		             (struct door_report){ .subject = ABOUT_REACHED,
		                                   .name = arena_str(a, str_of(o->name)) });
}

void acme_end(struct acme *o, struct arena *a, struct door_reports *reports)
{
	auto_fd run = open("/run", O_PATH | O_CLOEXEC);

	if (o->job == ACME_INQUIRY)
		inquiry_end(o, a, reports);
	else if (o->job == ACME_SELF_CHECK)
		self_check_end(o, a, reports);
	else
		order_end(o, a, reports);
	path_remove_tree(run, "acme", NULL);
	o->pid = 0;
}
