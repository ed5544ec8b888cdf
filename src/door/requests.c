/* What door/door.lua asks of the agent. A connection carries one line:
 *
 *     wake ADDRESS                 a request waits for the site that has this hold address
 *     login SLOT USER:PASSWORD     a child answers "ok" or "wrong", or nothing if it cannot tell
 */
#include "door/agent.h"

#include "door/htpasswd.h"
#include "door/listen.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define CHECKER_ID 4
#define CHECK_NICE 5  /* so that checks do not slow down HAProxy */
#define CHECK_S    20 /* on a busy machine; door/door.lua waits as long */

enum verdict { RIGHT, WRONG, UNDECIDED };

/* Apache's own program knows every kind of hash that its files may have. */
static enum verdict file_check(struct str text, struct str user, struct str password)
{
	auto_fd file = memfd_create("users", MFD_CLOEXEC);
	struct subprocess check = { .keep = &file, .keep_count = 1, .timeout_s = CHECK_S };
	auto_arena a = ARENA_INIT;
	int status;

	if (fd_write_all(file, text.p, text.n))
		return UNDECIDED;
	check.argv = ARGV("/usr/bin/htpasswd", "-vi", arena_printf(&a, "/proc/self/fd/%d", file).p,
	                  arena_cstr(&a, user));
	status = subprocess_capture(&a, check, arena_cstr(&a, password), &text, NULL);
	if (status < 0 || status == 128 + SIGKILL || status == 128 + SIGALRM)
		return UNDECIDED;
	return status == 0 ? RIGHT : WRONG;
}

/* It must be right in each of the site's files. */
static enum verdict login_check(const struct sites *s, struct str request)
{
	struct str word, user, password, files, file;
	enum verdict verdict = WRONG;
	uint64_t slot;

	str_cut(request, ' ', &word, &request);
	str_cut(request, ':', &user, &password);
	if (!str_to_u64(word, &slot) || slot >= DOOR_NAMES_MAX || str_has_nul(request))
		return WRONG;
	for (files = buf_as_str(&s->slots[slot].users); str_next(&files, 0, &file);)
		if ((verdict = file_check(file, user, password)) != RIGHT)
			break;
	return verdict;
}

static _Noreturn void login_answer(const struct sites *s, struct str request, int client)
{
	const struct rlimit cpu = { HTPASSWD_CHECK_CPU_S, HTPASSWD_CHECK_CPU_S };
	enum verdict verdict = UNDECIDED;

	setpriority(PRIO_PROCESS, 0, CHECK_NICE);
	if (setrlimit(RLIMIT_CPU, &cpu) == 0 && setuid(CHECKER_ID) == 0)
		verdict = login_check(s, request);
	if (verdict != UNDECIDED)
		dprintf(client, "%s\n", verdict == RIGHT ? "ok" : "wrong");
	_exit(0);
}

bool door_request_serve(int listener, struct sites *s, int64_t now_ms)
{
	auto_fd client = door_socket_accept(listener, false);
	struct str verb, request;
	char line[1024];
	ssize_t got = client < 0 ? 0 : read(client, line, sizeof line);
	struct ip hold;

	if (got <= 0 || line[got - 1] != '\n')
		return false;
	str_cut(str_make(line, (size_t)got - 1), ' ', &verb, &request);
	if (str_is(verb, "login") && fork() == 0)
		login_answer(s, request, client);
	return str_is(verb, "wake") && ip_parse(request, &hold) && sites_wake(s, hold, now_ms);
}
