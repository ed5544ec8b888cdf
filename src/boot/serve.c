/* Runs `triton serve`: its flags from the settings, its messages to the console, its log to disk.
 */
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "codec/text.h"
#include "model/image/image.h"
#include "model/node/shutdown.h"
#include "model/node/system.h"
#include "os/fd.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>

#define PID_FILE      INIT_DIR "/serve.pid"
#define PAUSE_FILE    INIT_DIR "/pause" /* locked while serve must not start */
#define LOG_FILE      SYSTEM_DIR "/triton.log"
#define LOG_MAX_BYTES (16 << 20)
#define END_MS        (SHUTDOWN_MAX_MS + 45000) /* then serve stops its roles */

void serve_end(int sig, void (*each_second)(void))
{
	auto_arena a = ARENA_INIT;
	auto_fd serve = proc_pidfd((pid_t)strtol(file_value(&a, PID_FILE), NULL, 10), NULL);
	struct pollfd ended = { .fd = serve, .events = POLLIN };

	if (serve < 0 || proc_pidfd_signal(serve, sig, NULL))
		return;
	for (int ms = 0; ms < END_MS && poll(&ended, 1, 1000) <= 0; ms += 1000)
		if (each_second)
			each_second();
}

int serve_pause(struct err *e)
{
	auto_fd lock = open(PAUSE_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (lock < 0 || flock(lock, LOCK_EX))
		return err_sys(e, "lock " PAUSE_FILE);
	serve_end(SIGTERM, NULL);
	return fd_take(&lock);
}

static int set_hostname(struct arena *a, const struct conf *c, struct err *e)
{
	struct lease l = lease_load(a);
	struct strs mac = conf_split(a, link_mac(a, l.link), ":");
	struct str name = str_of(*c->name ? c->name : l.name);

	if (!name.n && mac.n == 6)
		name = arena_printf(a, "triton-%s%s%s", mac.v[3].p, mac.v[4].p, mac.v[5].p);
	name = node_name_of_host(a, name);
	return sethostname(name.p, name.n) ? err_sys(e, "set the host name") : 0;
}

static const char *flag(struct arena *a, const char *name, const char *value)
{
	return *value ? arena_printf(a, "--%s=%s", name, value).p : "";
}

static const char *const *arguments(struct arena *a, const struct conf *c)
{
	struct str line = arena_printf(a, TRITON " serve %s %s", c->options,
	                               flag(a, "datacenter", c->datacenter));

	if (*c->join && !file_exists(DATA_DIR "/ca/cert.pem"))
		line = arena_printf(a, "%s --join=%s %s", line.p, c->join,
		                    *c->token ? flag(a, "token", c->token)
		                              : flag(a, "authority", c->authority));
	return subprocess_argv(a, conf_split(a, line.p, " "));
}

static void on_output(const char *line)
{
	auto_arena a = ARENA_INIT;
	const char *text = arena_cstr(&a, text_value(str_of(line))),
		   *url = strstr(text, "https://");

	if (url && !strncmp(text, "CloudAPI", 8)) {
		console_status("serve", "");
		console_status("serve-said", "");
		console_say("The API is serving");
		file_store(URL_FILE, str_of(url), NULL);
	} else if (!strncmp(text, "waiting", 7) || !strncmp(text, "joined", 6)) {
		console_status("join", text);
	}
}

static void on_log(const char *line)
{
	auto_arena a = ARENA_INIT;
	auto_fd log = open(LOG_FILE, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

	if (!strncmp(line, "triton serve:", 13) ||
	    (!file_exists(URL_FILE) && strstr(line, "\"level\":50")))
		console_status("serve-said", arena_cstr(&a, text_value(str_of(line))));
	if (fd_write_all(log, line, strlen(line)) == 0 && lseek(log, 0, SEEK_CUR) > LOG_MAX_BYTES)
		rename(LOG_FILE, LOG_FILE ".1");
}

/* Returns a pipe whose lines a child process gives to `handle`. */
static int line_reader(void (*handle)(const char *line), struct err *e)
{
	char line[4096];
	int fds[2];
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) || (pid = fork()) < 0)
		return err_sys(e, "start a reader for serve's output");
	close(fds[pid ? 0 : 1]);
	if (pid)
		return fds[1];
	signal(SIGTERM, SIG_IGN); /* serve's last words must get through */
	for (FILE *in = fdopen(fds[0], "r"); in && fgets(line, sizeof(line), in);)
		handle(line);
	_exit(0);
}

static pid_t start(struct arena *a, const struct subprocess *serve, struct err *e)
{
	auto_fd paused = serve_pause(e);
	pid_t pid = paused < 0 ? -1 : subprocess_start(serve, e);

	return pid < 0 || file_store(PID_FILE, arena_printf(a, "%d", pid), e) ? -1 : pid;
}

int serve_service(struct arena *a, struct err *e)
{
	struct subprocess serve = { 0 };
	struct conf c;
	pid_t pid;

	if (conf_load(a, CONF_FILE, &c, e) || set_hostname(a, &c, e) ||
	    (file_exists(TRIAL_FILE) &&
	     file_store(RUN_DIR "/" SYSTEM_RECORDS, str_of(file_value(a, STORED_RECORDS)), e)))
		return -1;
	if (*c.proxy) {
		setenv("HTTP_PROXY", c.proxy, 1);
		setenv("HTTPS_PROXY", c.proxy, 1);
		setenv("NO_PROXY", c.no_proxy, 1);
	}
	serve.argv = arguments(a, &c);
	if ((serve.out = line_reader(on_output, e)) < 0 ||
	    (serve.errors = line_reader(on_log, e)) < 0 || (pid = start(a, &serve, e)) < 0)
		return -1;

	int status = subprocess_wait(pid);

	unlink(PID_FILE);
	if (status == 0)
		_exit(1); /* it was told to stop: start it again, but report no error */
	return err_set(e, ECHILD, "triton serve ended with status %d; starting it again", status);
}
