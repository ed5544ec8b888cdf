/* What happens beside init at every boot: root's SSH keys, the report that the instance is up, and
 * the user-script. One process stays, and keeps the keys up to date. */
#include "guest/guest.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEYS    "/root/.ssh/authorized_keys"
#define SCRIPT  GUEST_PRIVATE "/user-script"
#define WAIT_MS 30000

/* Waits while the service restarts or has no quorum. Empty when the key is absent. */
static struct guest_text insist(const char *method, const char *path, const char *key)
{
	for (unsigned delay_ms = 10;; delay_ms += delay_ms < 2000 ? delay_ms : 0) {
		struct guest_text answer, none = { 0 };
		int status = mdata_request(method, path, key, none, &answer);

		if (status == 200)
			return answer;
		free(answer.p);
		if (status == 204 || status == 404)
			return none;
		usleep(delay_ms * 1000);
	}
}

static bool write_keys(struct guest_text keys)
{
	struct guest_text old = guest_read_file(KEYS);
	FILE *out;
	bool ok;

	if (!old.p && errno != ENOENT)
		return false;
	mkdir("/root", 0700);
	mkdir("/root/.ssh", 0700);
	out = fopen(KEYS ".new", "we");
	if (out)
		guest_merge_keys(out, old, keys);
	free(old.p);
	if (!out)
		return false;
	ok = !fflush(out) && !ferror(out) && !fchmod(fileno(out), 0600) &&
	     (!old.n || !fsync(fileno(out)));
	return !fclose(out) && ok && !rename(KEYS ".new", KEYS);
}

static struct guest_text keys_ask(void)
{
	return insist("GET", "/metadata?key=", "root_authorized_keys");
}

/* It also holds the console open, without which the instance's log would end. */
static _Noreturn void follow_keys(struct guest_text written, bool is_written)
{
	for (;;) {
		struct guest_text now;

		sleep(GUEST_KEYS_POLL_S);
		now = keys_ask();
		if (!is_written || now.n != written.n ||
		    (now.n && memcmp(now.p, written.p, now.n) != 0))
			is_written = write_keys(now);
		free(written.p);
		written = now;
	}
}

static bool ssh_listens(void)
{
	const struct sockaddr_in to = {
		.sin_family = AF_INET,
		.sin_port = htons(22),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool up = connect(fd, (const struct sockaddr *)&to, sizeof to) == 0;

	close(fd);
	return up;
}

static bool systemd_listens(void)
{
	return access("/run/systemd/private", F_OK) == 0;
}

static void wait_until(bool (*ready)(void), const char *what)
{
	for (unsigned waited_ms = 0, step_ms; !ready(); waited_ms += step_ms) {
		if (waited_ms > WAIT_MS) {
			warnx("%s is not up after %d s", what, WAIT_MS / 1000);
			return;
		}
		step_ms = 1 + waited_ms / 16;
		usleep(step_ms * 1000);
	}
}

static void run_script(struct guest_text script, bool systemd)
{
	char *argv[] = { "/bin/sh", SCRIPT, NULL };
	int fd = open(SCRIPT, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0700);

	guest_normalize(&script);
	if (fd < 0 || !guest_write(fd, script.p, script.n) || close(fd)) {
		warn(SCRIPT);
		return;
	}
	setenv("TERM", "dumb", 1); /* no pagers */
	if (systemd)
		guest_run((char *[]){ "systemctl", "-q", "--wait", "is-system-running", NULL });
	warnx("user-script exited with status %d",
	      guest_run(strncmp(script.p, "#!", 2) ? argv : argv + 1));
}

void guest_provision(bool systemd)
{
	struct guest_text keys = keys_ask();
	struct guest_text script = insist("GET", "/metadata?key=", "user-script");
	bool is_written = write_keys(keys);

	if (!is_written)
		warn(KEYS);
	if (guest_fork() == 0)
		follow_keys(keys, is_written);
	if (systemd)
		wait_until(systemd_listens, "systemd");
	if (guest_has_program(GUEST_SSHD) || guest_has_program(GUEST_DROPBEAR))
		wait_until(ssh_listens, "SSH on port 22");
	insist("POST", "/booted", "");
	if (script.n)
		run_script(script, systemd);
	free(keys.p);
	free(script.p);
}
