/* SSH for triton's own commands: dropbear, and the keys that it accepts. */
#include "base/clock.h"
#include "boot/command.h"
#include "boot/files.h"
#include "boot/init.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define REFRESH_MS 15000
#define FORCED     "command=\"" TRITON " init-login\",no-port-forwarding,no-X11-forwarding,no-pty "

/* dropbear cannot ask a command for keys, so those of the accounts are copied regularly. */
static int write_keys(const struct conf *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *options = strcmp(c->ssh, "shell") ? FORCED : "", *accounts;
	struct strs lines = { 0 };

	for (size_t i = 0; i < c->keys.n; i++)
		strs_add(&a, &lines, arena_printf(&a, "%s%.*s", options, STR_ARG(c->keys.v[i])));
	if (!file_exists(URL_FILE) ||
	    command_capture(&a, ARGV(TRITON, "ssh-keys"), "", &accounts, NULL))
		accounts = "";
	strs_add(&a, &lines, str_of(accounts));
	return file_store("/run/root/.ssh/authorized_keys", strs_join(&a, &lines, '\n'), e);
}

int ssh_service(struct arena *a, struct err *e)
{
	/* In the foreground, host keys on demand, no passwords, no port forwarding. */
	struct subprocess dropbear = { .argv = ARGV("dropbear", "-F", "-R", "-s", "-j", "-k") };
	struct conf c;
	pid_t pid;

	if (conf_load(a, CONF_FILE, &c, e))
		return -1;
	if (!strcmp(c.ssh, "no"))
		return 0;
	mkdir(SYSTEM_DIR "/dropbear", 0700);
	mkdir("/run/root", 0700);
	mkdir("/run/root/.ssh", 0700);
	if ((pid = subprocess_start(&dropbear, e)) < 0)
		return -1;
	for (; waitpid(pid, NULL, WNOHANG) == 0; clock_sleep_ms(REFRESH_MS))
		if (write_keys(&c, e))
			return -1;
	return err_set(e, ECHILD, "dropbear ended; starting it again");
}

int boot_login(int argc, char **argv)
{
	auto_arena a = ARENA_INIT;
	struct strs words = conf_split(&a, getenv("SSH_ORIGINAL_COMMAND") ?: "", " \t");
	size_t first = words.n && str_is(words.v[0], "triton");
	struct err e;

	(void)argc;
	(void)argv;
	if (first < words.n && str_is(words.v[first], "recover") &&
	    !strs_has(&words, STR("--help"))) {
		int lock = serve_pause(&e);

		if (lock < 0) {
			fprintf(stderr, "triton recover: %s\n", e.msg);
			return 1;
		}
		fcntl(lock, F_SETFD, 0);
		fputs("triton serve is stopped, and starts again by itself after this command.\n",
		      stderr);
	}
	execl(TRITON, TRITON, "ssh-command", NULL);
	perror(TRITON);
	return 1;
}
