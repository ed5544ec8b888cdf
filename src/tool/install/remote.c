#include "tool/install/remote.h"

#include "base/clock.h"
#include "codec/crypto/privkey.h"
#include "os/fd.h"
#include "os/subprocess.h"
#include "tool/table.h"
#include "tool/tty.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY          "triton-ready"
#define GREETING_MAX   (64 << 10) /* that a shell's startup files may print */
#define COMPLAINT_MAX  360
#define PASSWORD_MAX   1024
#define SUDO_SILENT    "sudo -n "
#define SUDO_FROM_PIPE "sudo -k -S -p '' sh -c 'echo " READY "; exec \"$@\"' - "
#define SUDO_MS        120000
#define REPORT_MS      15000
#define POLL_MS        5
#define NO_SESSION     "Session open refused by peer" /* OpenSSH has no exit status for this */
#define SESSION_TRIES  5
#define SESSION_MS     200

/* macOS has no pipe2(). */
static int pipe_open(int *from, int *to, struct err *e)
{
	int ends[2];

	if (pipe(ends))
		return err_sys(e, "make a pipe");
	fcntl(*from = ends[0], F_SETFD, FD_CLOEXEC);
	fcntl(*to = ends[1], F_SETFD, FD_CLOEXEC);
	return 0;
}

/* Output goes to files without a name, so that ssh never waits for us while we feed it. */
static int scratch_open(struct err *e)
{
	char path[] = "/tmp/triton-output.XXXXXX";
	int fd = mkstemp(path);

	if (fd < 0)
		return err_sys(e, "make a file in /tmp");
	unlink(path);
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	return fd;
}

static struct str scratch_tail(struct arena *a, int fd, off_t most)
{
	off_t size = lseek(fd, 0, SEEK_END), from = size > most ? size - most : 0;
	char *text = arena_alloc(a, (size_t)(size - from) + 1);
	ssize_t n = pread(fd, text, (size_t)(size - from), from);

	return str_make(text, n > 0 ? (size_t)n : 0);
}

static int complain(struct arena *a, struct str rest, int status, struct err *e)
{
	struct str line, all = STR("");

	while (str_next(&rest, '\n', &line)) {
		line = str_trim(str_head(line, line.n - str_ends(line, STR("\r"))));
		if (line.n)
			all = arena_printf(a, "%s%s%.*s", all.p, all.n ? "; " : "",
			                   STR_ARG(table_clean(a, line)));
	}
	return all.n ? err_set(e, EIO, "%s", all.p)
	             : err_set(e, EIO, "a command ended with status %d", status);
}

/* If the shared connection is gone, ssh would log in again; the ProxyCommand makes it fail. */
static const char *const *command_argv(struct arena *a, const struct remote *r, const char *command)
{
	const char *const *fixed =
		ARGV("ssh", "-T", "-S", r->socket, "-oControlMaster=no", "-oProxyCommand=false",
	             "-oRemoteCommand=none", "-oClearAllForwardings=yes", "--", r->target);
	struct strs words = { 0 };

	for (; *fixed; fixed++)
		strs_add(a, &words, str_of(*fixed));
	strs_add(a, &words, arena_printf(a, "%s%s", r->sudo, command));
	return subprocess_argv(a, words);
}

static bool has_ended(pid_t pid)
{
	siginfo_t info = { 0 };

	return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) || info.si_pid;
}

/* Some versions of sudo-rs read beyond the password, so the input must wait for the command. */
static int await_sudo(pid_t pid, int out, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SUDO_MS;

	while (clock_mono_ms() < until_ms) {
		auto_arena a = ARENA_INIT;

		if (str_contains(scratch_tail(&a, out, GREETING_MAX), READY) || has_ended(pid))
			return 0;
		clock_sleep_ms(POLL_MS);
	}
	return err_set(e, ETIMEDOUT, "sudo no longer accepts the password");
}

/* A command that fails may not read its input, so only a failure to read the file counts here. */
static int feed(int to, struct str input, int file, struct err *e)
{
	char bytes[1 << 16];
	ssize_t n = 0;

	if (fd_write_all(to, input.p, input.n))
		return 0;
	while (file >= 0 && (n = fd_read_full(file, bytes, sizeof bytes)) > 0)
		if (fd_write_all(to, bytes, (size_t)n))
			return 0;
	return n < 0 ? err_sys(e, "read the file") : 0;
}

/* A drain or a restore may take hours, and shows its progress on stderr. */
static void await_end(pid_t pid, int errors)
{
	int64_t began_ms = clock_mono_ms();

	for (int64_t due_ms = REPORT_MS; !has_ended(pid); clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		struct str rest, line, last = STR("still at work");

		if (clock_mono_ms() - began_ms < due_ms)
			continue;
		for (rest = scratch_tail(&a, errors, COMPLAINT_MAX); str_next(&rest, '\n', &line);)
			last = line.n ? table_clean(&a, line) : last;
		fprintf(stderr, "      after %lld s: %.*s\n", (long long)due_ms / 1000,
		        STR_ARG(last));
		due_ms += REPORT_MS;
	}
}

static int run(struct arena *a, const struct remote *r, const char *const *argv, struct str input,
               int file, struct str *output, struct err *e)
{
	auto_fd out = scratch_open(e), errors = scratch_open(e), from = -1, to = -1;
	int unfed = 0, status;
	pid_t pid;

	if (out < 0 || errors < 0 || pipe_open(&from, &to, e))
		return -1;
	pid = subprocess_start(
		&(struct subprocess){ argv, .in = from, .out = out, .errors = errors }, e);
	if (pid < 0)
		return -1;
	fd_close(&from);
	fd_write_all(to, r->password.p, r->password.n);
	if (r->password.n && (input.n || file >= 0))
		unfed = await_sudo(pid, out, e);
	unfed = unfed ?: feed(to, input, file, e);
	fd_close(&to);
	await_end(pid, errors);
	status = subprocess_wait(pid);
	*output = scratch_tail(a, out, REMOTE_OUTPUT_MAX);
	return unfed ?: status ? complain(a, scratch_tail(a, errors, COMPLAINT_MAX), status, e) : 0;
}

/* sshd may still count the session of the command before. */
int remote_run(struct arena *a, struct remote *r, const char *command, struct str input, int file,
               struct str *output, struct err *e)
{
	struct err why;

	for (int attempt = 0; attempt < SESSION_TRIES; attempt++) {
		if (run(a, r, command_argv(a, r, command), input, file, output, &why) == 0)
			return 0;
		if (!strstr(why.msg, NO_SESSION))
			return err_set(e, why.code, "%s", why.msg);
		if (file >= 0)
			lseek(file, 0, SEEK_SET);
		clock_sleep_ms(SESSION_MS);
	}
	return err_set(e, EBUSY,
	               "its SSH server refuses a second session; set MaxSessions to 2 or more in "
	               "/etc/ssh/sshd_config there");
}

/* `said` is the rest of the line that begins with READY or, if the output ends before, its end. */
static bool await_ready(struct arena *a, int fd, struct str *said)
{
	char *text = arena_alloc(a, GREETING_MAX);
	size_t n = 0, line = 0;

	for (; n < GREETING_MAX && fd_read_full(fd, text + n, 1) == 1; n++) {
		if (text[n] != '\n')
			continue;
		*said = str_make(text + line, n - line);
		if (str_starts(*said, STR(READY))) {
			*said = str_trim(str_drop(*said, strlen(READY)));
			return true;
		}
		line = n + 1;
	}
	*said = str_drop(str_make(text, n), n > COMPLAINT_MAX ? n - COMPLAINT_MAX : 0);
	return false;
}

/* ssh keeps our stderr, where it may show a link to follow or ask for the touch of a key. A cloud
 * image refuses root on stdout. */
static int log_in(struct arena *a, struct remote *r, const char *const *argv, struct str *said,
                  struct err *e)
{
	auto_fd its_input = -1, input = -1, output = -1, its_output = -1;
	pid_t pid;

	if (pipe_open(&its_input, &input, e) || pipe_open(&output, &its_output, e))
		return -1;
	pid = subprocess_start(&(struct subprocess){ argv, .in = its_input, .out = its_output }, e);
	if (pid < 0)
		return -1;
	fd_close(&its_input);
	fd_close(&its_output);
	if (!await_ready(a, output, said)) {
		fd_close(&input);
		fd_close(&output);
		return complain(a, *said, subprocess_wait(pid), e);
	}
	r->ssh = pid;
	r->ssh_input = fd_take(&input);
	return 0;
}

/* HOST may be an alias from ssh's configuration. */
static int settings_read(struct arena *a, struct remote *r, struct err *e)
{
	struct str rest, line, name, value;

	if (run(a, r, ARGV("ssh", "-G", "--", r->target), STR_NONE, -1, &rest, e))
		return -1;
	while (str_next(&rest, '\n', &line))
		if (str_cut(line, ' ', &name, &value))
			pairs_add(a, &r->settings, name, arena_str(a, value));
	r->host = pairs_value(&r->settings, "hostname");
	return r->host.n ? 0 : err_set(e, EPROTO, "`ssh -G` names no host; install OpenSSH");
}

static bool has_sudo(struct arena *a, struct remote plain)
{
	struct str path;
	struct err why;

	plain.sudo = "";
	return remote_run(a, &plain, "sh -c 'command -v sudo'", STR_NONE, -1, &path, &why) == 0;
}

static int sudo_find(struct arena *a, struct remote *r, struct err *e)
{
	const char *prompt = arena_printf(a, "Password for sudo on %s: ", r->target).p;
	struct str output;

	r->sudo = SUDO_SILENT;
	if (remote_run(a, r, "true", STR_NONE, -1, &output, e) == 0)
		return 0;
	if (e->code == EBUSY)
		return -1;
	r->password = BUF_INIT(PASSWORD_MAX);
	if (!has_sudo(a, *r) || tty_secret(prompt, &r->password, NULL))
		return err_wrap(e, "log in as root, or as a user who may use sudo");
	buf_char(&r->password, '\n');
	r->sudo = SUDO_FROM_PIPE;
	return remote_run(a, r, "true", STR_NONE, -1, &output, e);
}

int remote_open(struct arena *a, struct remote *r, const char *key, struct err *e)
{
	const char *login =
		"sh -c 'echo; echo " READY " `id -u` $$ $SSH_CONNECTION; exec cat >/dev/null'";
	const char *identity = key ? arena_printf(a, "-i%s", key).p : "-T";
	const char *const *argv =
		ARGV("ssh", "-T", identity, "-S", r->socket, "-oControlMaster=yes",
	             "-oControlPersist=no", "-oRemoteCommand=none", "-oClearAllForwardings=yes",
	             "-oConnectTimeout=30", "-oServerAliveInterval=15", "--", r->target, login);
	struct str said, uid, connection;

	r->sudo = "";
	if (settings_read(a, r, e))
		return -1;
	if (log_in(a, r, argv, &said, e))
		return err_wrap(e, "`ssh %s` must work, but fails", r->target);
	str_cut(said, ' ', &uid, &said);
	str_cut(said, ' ', &r->login_pid, &connection);
	str_cut(connection, ' ', &r->client, &connection);
	if (!str_to_i64(str_drop(connection, (size_t)(str_rfind(connection, ' ') + 1)),
	                &r->ssh_port))
		r->ssh_port = 22;
	return str_is(uid, "0") ? 0 : sudo_find(a, r, e);
}

void remote_close(struct remote *r)
{
	if (r->ssh) {
		close(r->ssh_input);
		subprocess_wait(r->ssh);
		r->ssh = 0;
	}
	buf_wipe(&r->password);
}
