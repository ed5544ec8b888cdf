/* `triton ssh-keys` and `triton ssh-command`. sshd starts both as root. A tenant's command line and
 * anybody's agent are read only after all privileges are gone. No shell sees the command line. */
#include "tool/ssh.h"

#include "api/audit.h"
#include "image/shellwords.h"
#include "ipc/sandbox.h"
#include "os/fd.h"
#include "os/proc.h"
#include "tool/request.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define COMMAND_MAX   4096
#define NOBODY        65534
#define SETUP_SECONDS 120 /* an agent may ask its owner */
#define REPORT_MS     3000
#define EXIT_REFUSED  77
#define DOCKER_DIAL   "docker system dial-stdio" /* what docker runs for DOCKER_HOST=ssh://... */

const char ssh_keys_usage[] =
	"usage: triton ssh-keys [--operators]\n"
	"\n"
	"Prints an authorized_keys line for each key of each enabled account, restricted to\n"
	"`triton ssh-command`. For OpenSSH, in sshd_config:\n"
	"  Match User root\n"
	"    AuthorizedKeysCommand /usr/bin/triton ssh-keys\n"
	"    AuthorizedKeysCommandUser root\n"
	"If `command -v triton` prints another path, such as /usr/local/bin/triton, use that.\n";

const char ssh_command_usage[] =
	"usage: triton ssh-command [--key FINGERPRINT]\n"
	"\n"
	"The forced command of an SSH server on a node (see `triton help ssh-keys`).\n"
	"Operators run triton's commands with it, and every account gets its Docker certificate:\n"
	"  ssh root@NODE status\n"
	"  ssh root@NODE backup - >FILE\n"
	"  eval \"$(ssh -A root@NODE setup)\"                        macOS, Linux\n"
	"  ssh -A root@NODE setup powershell | Out-String | iex    Windows\n"
	"It also serves the Docker API, with the rights of the key's account:\n"
	"  docker -H ssh://root@NODE ps\n";

#define RUN_DIR_OPTION                                    \
	OPTION_VALUE(admin, run_dir, "run-dir", 0, "DIR", \
	             "the instance: its --run-dir (default " ADMIN_RUN_DIR ")")

const struct option ssh_keys_options[] = {
	OPTION_SWITCH(admin, operator_, "operators", 0,
	              "only the keys of operators, unrestricted, each with its fingerprint"),
	RUN_DIR_OPTION,
	OPTION_END,
};
const struct option ssh_command_options[] = {
	OPTION_VALUE(admin, key, "key", 0, "FINGERPRINT",
	             "grant the rights of this key's account (default: an operator's)"),
	RUN_DIR_OPTION,
	OPTION_END,
};

static bool parse_flags(const struct option *options, int argc, char **argv, struct admin *c)
{
	struct err e = { 0 };
	int words = options_parse(options, argv[0], argc, argv, c, &e);

	if (words)
		fprintf(stderr, "triton %s: %s\n", argv[0],
		        words < 0 ? e.msg : "it takes no arguments");
	return words == 0;
}

static int fetch_access(struct admin *c, struct access *out, struct err *e)
{
	int rc = admin_do(c, "GET", STR("/triton/v1/access"), e);

	http_client_release(&c->http); /* root's connection must not outlive root's privileges */
	return rc ? -1 : admin_decode(c, access_fields, out, e);
}

static bool is_plain(struct str s, const char *punctuation)
{
	for (size_t i = 0; i < s.n; i++)
		if (!str_name_char(s.p[i], false) && str_find(str_of(punctuation), s.p[i]) < 0)
			return false;
	return s.n > 0;
}

static int print_keys(struct admin *c, struct err *e)
{
	char program[PATH_MAX], run_dir[PATH_MAX];
	struct access access = { 0 };

	if (fetch_access(c, &access, e))
		return -1;
	if (!realpath("/proc/self/exe", program) || !realpath(c->run_dir, run_dir))
		return err_sys(e, "cannot resolve the paths of this program and %s", c->run_dir);
	if (!is_plain(str_of(program), "/+@ ") || !is_plain(str_of(run_dir), "/+@ "))
		return err_set(e, EINVAL,
		               "%s or %s has a character that is unsafe in authorized_keys",
		               program, run_dir);
	for (size_t i = 0; i < access.keys.n; i++) {
		const struct access_key *k = &access.keys.v[i];

		if (!is_plain(k->sha256, ":+/") || !is_plain(k->line, "+/=@ "))
			continue;
		if (c->operator_ && k->operator_)
			printf("%.*s %.*s\n", STR_ARG(k->line), STR_ARG(k->sha256));
		else if (!c->operator_)
			printf("command=\"'%s' ssh-command --run-dir '%s' --key %.*s\","
			       "no-port-forwarding,no-X11-forwarding,no-pty %.*s\n",
			       program, run_dir, STR_ARG(k->sha256), STR_ARG(k->line));
	}
	return 0;
}

int tool_ssh_keys(int argc, char **argv)
{
	struct admin c = { .run_dir = ADMIN_RUN_DIR };
	struct err e = { 0 };

	if (!parse_flags(ssh_keys_options, argc, argv, &c))
		return 2;
	return admin_finish(&c, "ssh-keys", print_keys(&c, &e), &e);
}

struct session {
	struct admin admin;
	struct access access;
	struct access_key caller;
	struct agent agent;
	struct strs words; /* at least one; without a leading "triton" */
};

/* authorized_keys may be older than the removal of a key, so look it up again. */
static int identify(struct session *s, struct err *e)
{
	if (!s->admin.key) {
		s->caller.operator_ = true;
		return 0;
	}
	if (fetch_access(&s->admin, &s->access, e))
		return -1;
	for (size_t i = 0; i < s->access.keys.n; i++)
		if (str_is(s->access.keys.v[i].sha256, s->admin.key)) {
			s->caller = s->access.keys.v[i];
			return 0;
		}
	return err_set(e, EACCES, "key %s is not on an enabled account", s->admin.key);
}

static struct str word_or_dash(struct str s)
{
	return s.n <= 100 && is_plain(s, ":+/%") ? s : STR("-");
}

/* For the audit log, which would otherwise see only root on the local socket. */
static void name_client(struct session *s)
{
	struct str account = s->admin.key ? s->caller.account : STR(OPERATOR_ACCOUNT);
	struct str key = s->caller.md5.n ? s->caller.md5 : str_of(s->admin.key);
	struct str address, rest;

	str_cut(str_of(getenv("SSH_CONNECTION")), ' ', &address, &rest);
	admin_local_headers =
		arena_printf(&s->admin.arena, AUDIT_SSH_HEADER ": %.*s %.*s %.*s\r\n",
	                     STR_ARG(word_or_dash(account)), STR_ARG(word_or_dash(key)),
	                     STR_ARG(word_or_dash(address)));
}

/* It may fail: some commands are for when serve is down. */
static void report(struct session *s, struct str command, bool refused)
{
	struct admin c = { .run_dir = s->admin.run_dir, .http.stall_ms = REPORT_MS };
	const char *prefix =
		refused ? AUDIT_SSH_ROUTE "?refused=1&command=" : AUDIT_SSH_ROUTE "?command=";
	struct err ignored;

	admin_do(&c, "POST", admin_path(&c, prefix, arena_cstr(&c.arena, command), ""), &ignored);
	admin_finish(&c, "ssh-command", 0, &ignored);
}

static int drop_privileges(struct err *e)
{
	static const char *const calls[] = { "@base", "shutdown", NULL };
	const struct sandbox box = {
		.uid = NOBODY, .gid = NOBODY, .root = "", .syscalls = calls, .deny_eperm = true
	};

	return sandbox_enter(&box, e);
}

static int confine_setup(struct session *s, struct err *e)
{
	struct err ignored;

	if (agent_open(&s->agent, &ignored)) /* ssh_setup() says what to do */
		agent_close(&s->agent);
	alarm(SETUP_SECONDS);
	return drop_privileges(e);
}

static int read_command(struct session *s, struct err *e)
{
	struct str text = str_of(getenv("SSH_ORIGINAL_COMMAND"));
	struct shellwords syntax = { .escape = '\\' };

	if (text.n > COMMAND_MAX)
		return err_set(e, E2BIG, "the command is longer than %d bytes", COMMAND_MAX);
	if (text.n && shellwords_split(&syntax, &s->admin.arena, text, &s->words, e))
		return -1;
	if (s->words.n && str_is(s->words.v[0], "triton"))
		s->words = (struct strs){ s->words.v + 1, s->words.n - 1 };
	if (s->words.n)
		return 0;
	err_set(e, EINVAL,
	        "there is no shell here; try `ssh -A root@NODE setup`, or as an operator `ssh "
	        "root@NODE help`");
	return -1;
}

static bool has_option(const struct applet *applet, const char *name)
{
	for (const struct option *o = applet->options; o && o->name; o++)
		if (strcmp(o->name, name) == 0)
			return true;
	return false;
}

/* What works from a laptop works here, and so does what is needed while serve is down. */
static int run_applet(struct session *s, const struct applet *applets, struct err *e)
{
	struct arena *a = &s->admin.arena;
	struct str name = s->words.v[0];
	char **argv = arena_new_n(a, char *, s->words.n + 2);
	const struct applet *applet = applet_find(applets, arena_cstr(a, name));
	int argc = 0;

	if (!applet ||
	    !((has_option(applet, "as") && has_option(applet, "run-dir")) ||
	      str_is(name, "recover") || str_is(name, "version") || str_is(name, "help"))) {
		report(s, applet ? name : STR_NONE, true); /* an unknown word may be a password */
		return err_set(e, EPERM, "%.*s is not available over SSH",
		               STR_ARG(str_head(name, 64)));
	}
	report(s, name, false);
	argv[argc++] = arena_cstr(a, name);
	if (has_option(applet, "run-dir"))
		argv[argc++] = arena_cstr(a, arena_printf(a, "--run-dir=%s", s->admin.run_dir));
	for (size_t i = 1; i < s->words.n; i++)
		argv[argc++] = arena_cstr(a, s->words.v[i]);
	return applet->run(argc, argv);
}

static int run_setup(struct session *s, struct err *e)
{
	return ssh_setup(&s->access, s->caller.account, &s->agent,
	                 (struct strs){ s->words.v + 1, s->words.n - 1 }, e);
}

static _Noreturn void tenant_main(struct session *s)
{
	struct err e = { 0 };
	bool refused = confine_setup(s, &e) || read_command(s, &e);
	int status = -1;

	if (!refused && !str_is(s->words.v[0], "setup"))
		refused = err_set(&e, EPERM,
		                  "account %.*s is not an operator; it can only run `setup`, and "
		                  "use DOCKER_HOST=ssh://root@NODE",
		                  STR_ARG(s->caller.account));
	if (!refused)
		status = run_setup(s, &e);
	if (admin_finish(&s->admin, "ssh-command", status < 0, &e))
		status = 1;
	_exit(refused ? EXIT_REFUSED : status);
}

/* In a child, since only root can report, and root does not read a tenant's command. */
static int run_tenant(struct session *s, struct err *e)
{
	int status;
	pid_t pid;

	report(s, STR_NONE, false);
	pid = fork();
	if (pid == 0)
		tenant_main(s);
	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		return err_sys(e, "run the command");
	if (proc_exit_code(status) != EXIT_REFUSED)
		return proc_exit_code(status);
	report(s, STR_NONE, true);
	return 1;
}

static void copy_to_end(int from, int to)
{
	char bytes[64 << 10];
	ssize_t n;

	while ((n = read(from, bytes, sizeof bytes)) > 0)
		if (fd_write_all(to, bytes, (size_t)n))
			return;
}

/* Root gives its connection away before the client's first byte. Without --key it keeps it, since
 * that client is an operator without an account. */
static int docker_connect(struct session *s, struct err *e)
{
	struct admin *c = &s->admin;
	struct str target =
		c->key ? STR(SSH_HAND_OVER_ROUTE) : STR(AUDIT_SSH_ROUTE "?command=docker");

	if (admin_do(c, "POST", target, e))
		return -1;
	if (!c->http.conn || fd_nonblock(c->http.conn->fd, false))
		return err_set(e, EPIPE, "the node has closed the connection; try again");
	return c->http.conn->fd;
}

/* One process for each direction. The session ends with the node's side. */
static int run_docker(struct session *s, struct err *e)
{
	int api = docker_connect(s, e);
	pid_t sender;

	if (api < 0)
		return -1;
	sender = fork();
	if (sender < 0)
		return err_sys(e, "start to forward requests");
	if (drop_privileges(e))
		return -1;
	if (sender == 0) {
		close(STDOUT_FILENO);
		close(STDERR_FILENO);
		copy_to_end(STDIN_FILENO, api);
		shutdown(api, SHUT_WR);
		_exit(0);
	}
	copy_to_end(api, STDOUT_FILENO);
	shutdown(STDOUT_FILENO, SHUT_WR); /* it may be one socket with the sender's input */
	return 0;
}

/* Returns the command's exit status, or -1. */
static int run_session(struct session *s, const struct applet *applets, struct err *e)
{
	int rc = identify(s, e);

	name_client(s);
	if (rc == 0 && str_is(str_of(getenv("SSH_ORIGINAL_COMMAND")), DOCKER_DIAL))
		return run_docker(s, e);
	if (rc == 0 && !s->caller.operator_)
		return run_tenant(s, e);
	if (rc || read_command(s, e)) {
		report(s, STR_NONE, true);
		return -1;
	}
	if (!str_is(s->words.v[0], "setup"))
		return run_applet(s, applets, e);
	report(s, s->words.v[0], false);
	if ((!s->admin.key && fetch_access(&s->admin, &s->access, e)) || confine_setup(s, e))
		return -1;
	return run_setup(s, e);
}

int tool_ssh_command(const struct applet *applets, int argc, char **argv)
{
	struct session s = { .admin.run_dir = ADMIN_RUN_DIR, .agent.fd = -1 };
	struct err e = { 0 };
	int status;

	if (!parse_flags(ssh_command_options, argc, argv, &s.admin))
		return 2;
	status = run_session(&s, applets, &e);
	agent_close(&s.agent);
	return admin_finish(&s.admin, "ssh-command", status < 0, &e) ? 1 : status;
}
