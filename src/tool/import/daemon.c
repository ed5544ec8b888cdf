#include "tool/import/daemon.h"

#include "os/fd.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#define ANSWER_MAX    (16 << 20)
#define STALL_MS      1800000 /* dockerd answers `save` only when it has written the archive */
#define LOGIN_POLL_MS 20
#define PARALLEL_MAX  8 /* sshd drops connections once 10 are logging in */

const char *url_escaped(const char *text)
{
	auto_buf b = BUF_INIT(3 * strlen(text) + 1);

	http_escape(&b, str_of(text));
	return arena_cstr(&doc_arena, buf_as_str(&b));
}

static int open_pipe(int *in, int *out, struct err *e)
{
	int ends[2];

	if (pipe(ends))
		return err_sys(e, "make a pipe");
	fcntl(*in = ends[0], F_SETFD, FD_CLOEXEC);
	fcntl(*out = ends[1], F_SETFD, FD_CLOEXEC);
	return 0;
}

/* --- connecting --- */

/* Logs in once for all connections (ControlMaster in ssh_config(5)): a firewall may limit logins,
 * and each may ask for a password. Returns the process, or 0 if it has ended. Without it, each
 * connection logs in by itself. */
static pid_t share_login(const char *address, const char *control, int lifeline)
{
	const struct subprocess master = { ARGV("ssh", "-N", "-M", "-S", control, "-o",
		                                "ControlPersist=no", address),
		                           .in = DEV_NULL, .out = DEV_NULL };
	pid_t pid = subprocess_start(&master, &(struct err){ 0 });

	while (pid > 0 && access(control, F_OK) && !fd_readable(lifeline, LOGIN_POLL_MS))
		if (waitpid(pid, NULL, WNOHANG))
			return 0;
	return pid > 0 ? pid : 0;
}

/* Runs `docker system dial-stdio` for `address` on each connection, until `lifeline` ends. */
static _Noreturn void serve_command(int listener, int lifeline, const char *address,
                                    const char *dir)
{
	struct pollfd p[] = { { listener, POLLIN, 0 }, { lifeline, POLLIN, 0 } };
	const char *control = TEXT("%s/ssh", dir);
	bool is_ssh = begins(address, "ssh://");
	const char *const *command =
		is_ssh ? ARGV("ssh", TEXT("-TS%s", control), address, "docker system dial-stdio")
		       : ARGV("docker", "--context", address, "system", "dial-stdio");
	pid_t master, ended;
	struct err e;

	signal(SIGINT, SIG_IGN); /* an interrupted import still has to clean up */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	unsetenv("DOCKER_HOST"); /* these lead to the data center */
	unsetenv("DOCKER_TLS_VERIFY");
	unsetenv("DOCKER_CERT_PATH");
	master = is_ssh ? share_login(address, control, lifeline) : 0;
	while (poll(p, 2, -1) > 0 && !p[1].revents) {
		auto_fd fd = accept(listener, NULL, NULL);

		if (fd >= 0 && fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 &&
		    subprocess_start(&(struct subprocess){ command, .in = fd, .out = fd }, &e) < 0)
			fprintf(stderr, "triton import: %s\n", e.msg);
		while ((ended = waitpid(-1, NULL, WNOHANG)) > 0)
			master = ended == master ? 0 : master;
	}
	if (master)
		kill(master, SIGTERM);
	unlink(control);
	unlink(TEXT("%s/socket", dir));
	rmdir(dir);
	_exit(0);
}

/* Makes a private socket that leads to an ssh:// URL or a Docker context. */
static int open_command(struct daemon *g, const char *address, struct err *e)
{
	char dir[] = "/tmp/triton-import.XXXXXX";
	struct sockaddr_un at = { .sun_family = AF_UNIX };
	auto_fd listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	auto_fd lifeline = -1;
	int held = -1; /* until this process ends */
	pid_t pid;

	if (listener < 0 || !mkdtemp(dir))
		return err_sys(e, "make a socket in /tmp");
	g->http.unix_path = str_of(TEXT("%s/socket", dir));
	memcpy(at.sun_path, g->http.unix_path.p, g->http.unix_path.n);
	if (bind(listener, (struct sockaddr *)&at, sizeof at) || listen(listener, 64) ||
	    open_pipe(&lifeline, &held, e) || (pid = fork()) < 0)
		return err_sys(e, "listen in %s", dir);
	if (pid)
		return 0;
	close(held);
	serve_command(listener, lifeline, address, dir);
}

int daemon_open(struct daemon *g, const char *address, struct err *e)
{
	const char *path = begins(address, "unix://") ? address + strlen("unix://") : address;
	bool is_ssh = begins(address, "ssh://");
	int rc = 0;

	*g = (struct daemon){ .name = address, .headers = "" };
	if (!is_ssh && strstr(path, "://"))
		return err_set(e, EINVAL, "name %s with `docker context create` first", address);
	if (!is_ssh && (strchr(path, '/') || path != address))
		g->http.unix_path = str_of(path);
	else
		rc = open_command(g, address, e);
	return rc || !(g->info = daemon_get(g, e, "/info")) ? -1 : 0;
}

/* The same API over a connection of its own. */
static struct daemon daemon_clone(const struct daemon *g)
{
	const struct http_client *h = &g->http;
	struct daemon clone = *g;

	clone.http =
		(struct http_client){ h->unix_path,  h->host,           .port = h->port,
		                      .tls = h->tls, .trust = h->trust, .identity = h->identity };
	return clone;
}

/* --- requests --- */

static const char *read_body(struct daemon *g, struct err *e)
{
	struct str body;

	return http_body(&g->http, &doc_arena, ANSWER_MAX, &body, e) ? NULL : body.p;
}

/* Sends `body`, or else what `upload` holds. The caller reads the answer's body. */
static int request(struct daemon *g, const char *method, const char *target, const char *headers,
                   struct str body, int upload, struct err *e)
{
	struct str all = str_of(TEXT("%s%s", g->headers, headers));
	struct http_upload rest = { .fd = upload, .size = -1 };
	struct http_head head = { 0 };
	const char *said;
	int code;

	g->http.stall_ms = g->info ? STALL_MS : 0;
	if (upload < 0 ? http_request(&g->http, method, str_of(target), all, body, &head, e)
	               : http_request_fd(&g->http, method, str_of(target), all, &rest, &head, e))
		return err_wrap(e, "cannot reach %s", g->name);
	if (head.status < 400)
		return 0;
	said = json_text(doc_parse(read_body(g, e)), "message");
	code = head.status == 404 ? ENOENT : head.status == 409 ? EEXIST : EINVAL;
	return err_set(e, head.status == 403 ? EPERM : code, "%s",
	               *said ? said : TEXT("%s answered with status %d", g->name, head.status));
}

#define IS_JSON "Content-Type: application/json\r\n"
#define IS_TAR  "Content-Type: application/x-tar\r\n"

const struct json *daemon_call(struct daemon *g, const char *method, const char *target,
                               const char *body, struct err *e)
{
	const char *text =
		request(g, method, target, IS_JSON, str_of(body), -1, e) ? NULL : read_body(g, e);

	if (!text)
		return NULL;
	if (!same(method, "GET"))
		return doc_parse(text) ?: TREE("null");
	return json_parse_caseless(&doc_arena, str_of(text), e)
	               ?: err_wrap_null(e, "%s does not answer like Docker", g->name);
}

struct str daemon_read(struct daemon *g, const char *target)
{
	struct str body = STR_NONE;
	struct err e;

	if (request(g, "GET", target, "", STR_NONE, -1, &e) == 0)
		http_body(&g->http, &doc_arena, ANSWER_MAX, &body, &e);
	return body;
}

const char *daemon_create(struct daemon *g, const char *target, const char *body, struct err *e)
{
	const struct json *answer = daemon_post(g, target, body, e);
	const char *id = json_text(answer, "Id");

	if (answer && !str_is_name(str_of(id), 1, 64))
		return err_set_null(e, EBADMSG, "%s answered with an invalid id", g->name);
	return answer ? id : NULL;
}

static const char *read_progress(struct daemon *g, struct err *e)
{
	const char *all = read_body(g, e), *last = "";
	struct str rest = str_of(all), line;

	while (all && str_next(&rest, '\n', &line)) {
		const char *error;

		last = line.n ? arena_cstr(&doc_arena, line) : last;
		error = json_text(doc_parse(last), "error");
		if (*error)
			return err_set_null(e, EIO, "%s", error);
	}
	return all ? last : NULL;
}

const char *daemon_load(struct daemon *g, const char *target, struct str body, struct err *e)
{
	return request(g, "POST", target, IS_TAR, body, -1, e) ? NULL : read_progress(g, e);
}

static ssize_t read_answer(void *http, void *p, size_t n, struct err *e)
{
	return http_body_read(http, p, n, e);
}

static int copy_all(struct source from, int to, struct err *e)
{
	char bytes[64 << 10];
	ssize_t n;

	while ((n = source_read(from, bytes, sizeof bytes, e)) > 0)
		if (fd_write_all(to, bytes, (size_t)n))
			return err_sys(e, "pass on the archive");
	return (int)n;
}

const char *daemon_pipe(struct daemon *from, const char *get, daemon_filter_fn *filter,
                        struct daemon *to, const char *method, const char *target, struct err *e)
{
	struct daemon reader = daemon_clone(from);
	const char *last = NULL;
	int in = -1, out = -1;
	pid_t pid = -1;

	if (!request(&reader, "GET", get, "", STR_NONE, -1, e) && !open_pipe(&in, &out, e) &&
	    (pid = fork()) < 0)
		err_sys(e, "fork");
	if (pid == 0) {
		close(in);
		signal(SIGINT, SIG_DFL);
		_exit((filter ?: copy_all)((struct source){ read_answer, &reader.http }, out, e) !=
		      0);
	}
	fd_close(&out);
	if (pid > 0 && !request(to, method, target, IS_TAR, STR_NONE, in, e))
		last = read_progress(to, e);
	fd_close(&in);
	http_client_release(&reader.http);
	if (subprocess_wait(pid) && last)
		return err_set_null(e, EIO, "%s sent an incomplete archive", from->name);
	return last;
}

int daemon_post_all(struct daemon *g, struct texts targets, struct err *e)
{
	pid_t *pids = arena_new_n(&doc_arena, pid_t, targets.n);

	for (size_t i = 0; targets.n > 1 && i < targets.n + PARALLEL_MAX; i++) {
		struct daemon own = daemon_clone(g);

		if (i >= PARALLEL_MAX)
			subprocess_wait(pids[i - PARALLEL_MAX]);
		if (i < targets.n && (pids[i] = fork()) == 0)
			_exit(!daemon_post(&own, targets.v[i], "", e));
	}
	EACH_IN (target, targets) /* What the children have done is answered at once. */
		if (!daemon_post(g, target, "", e))
			return -1;
	return 0;
}

struct conn *daemon_exec(struct daemon *g, const char *container, const char *command,
                         struct str *ahead, struct err *e)
{
	const char *id = daemon_create(
		g, TEXT("/containers/%s/exec", container),
		JSON("{'Cmd':%s,'AttachStdin':true,'AttachStdout':true,'AttachStderr':true}",
	             command),
		e);

	if (!id || request(g, "POST", TEXT("/exec/%s/start", id),
	                   IS_JSON "Connection: Upgrade\r\nUpgrade: tcp\r\n", STR("{}"), -1, e))
		return NULL;
	return http_client_take(&g->http, &doc_arena, ahead);
}
