/* SSH for triton's own commands: dropbear, and the keys that it accepts. */
#include "base/clock.h"
#include "base/fd.h"
#include "boot/command.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/login_rule.h"
#include "guest/text.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define REFRESH_MS 15000
#define KEYS_MAX   (64 << 20)
#define KEYS_DIR   "/run/root/.ssh"
#define KEYS_FILE  KEYS_DIR "/authorized_keys"

/* All of a file in `dir`; `p` is NULL if it cannot be read. */
static struct str keys_load(struct arena *a, const char *dir, const char *path)
{
	auto_fd fd = open(dir, O_PATH | O_CLOEXEC);
	struct str text;
	struct err ignored;

	return path_read(a, fd, path + strlen(dir) + 1, KEYS_MAX, &text, &ignored) ? STR_NONE
	                                                                           : text;
}

/* NULL until the installation has added the first account, and the node has answered once. */
static const char *operator_keys(struct arena *a)
{
	struct str stored = keys_load(a, SYSTEM_DIR, STORED_OPERATORS);
	const char *now;

	if (!file_exists(STORED_CONF) || !file_exists(URL_FILE) ||
	    command_capture(a, ARGV(TRITON, "ssh-keys", "--operators"), "", &now, NULL))
		return stored.p ? arena_cstr(a, stored) : NULL;
	if (!stored.p || !str_is(stored, now))
		file_store(STORED_OPERATORS, str_of(now), NULL); /* a full disk must not end SSH */
	return now;
}

static struct guest_text guest_text_of(struct arena *a, struct str text)
{
	return (struct guest_text){ arena_cstr(a, text), text.n };
}

/* dropbear cannot ask a command for keys, so those of the accounts are copied regularly. */
static int write_keys(const struct conf *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *operators = operator_keys(&a), *accounts;
	struct guest_text merged = { 0 };
	FILE *out = or_die(open_memstream(&merged.p, &merged.n));
	int rc;

	if (!file_exists(URL_FILE) ||
	    command_capture(&a, ARGV(TRITON, "ssh-keys"), "", &accounts, NULL))
		accounts = "";
	guest_merge_keys(out, guest_text_of(&a, keys_load(&a, KEYS_DIR, KEYS_FILE)),
	                 guest_text_of(&a, login_keys(&a, c, operators, accounts)));
	rc = fclose(out) ? err_sys(e, "list the SSH keys")
	                 : file_store(KEYS_FILE, str_make(merged.p, merged.n), e);
	free(merged.p);
	return rc;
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
	mkdir(KEYS_DIR, 0700);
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
	bool recovers = first < words.n && str_is(words.v[first], "recover") &&
	                !strs_has(&words, STR("--help"));
	struct err e;

	if (recovers) {
		int lock = serve_pause(&e);

		if (lock < 0) {
			fprintf(stderr, "triton recover: %s\n", e.msg);
			return 1;
		}
		fcntl(lock, F_SETFD, 0);
		fputs("triton serve is stopped, and starts again by itself after this command.\n",
		      stderr);
	}
	/* Without serve, nobody could look the key up. */
	if (argc > 1 && !recovers)
		execl(TRITON, TRITON, "ssh-command", "--key", argv[1], NULL);
	else
		execl(TRITON, TRITON, "ssh-command", NULL);
	perror(TRITON);
	return 1;
}
