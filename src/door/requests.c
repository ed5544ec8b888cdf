/* What door/door.lua asks of the agent. A connection carries one line:
 *
 *     wake ADDRESS                 a request waits for the site that has this hold address
 *     login SLOT USER:PASSWORD     a child answers "ok" if that is right
 */
#include "door/agent.h"

#include "codec/text.h"
#include "door/listen.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <sys/mman.h>
#include <unistd.h>

#define CHECKER_ID 4
#define CHECK_S    2 /* a hash may ask for any number of rounds */

/* Apache's own program knows every kind of hash that its files may have. */
static bool password_is_right(const struct sites *s, struct str request)
{
	auto_fd file = memfd_create("users", MFD_CLOEXEC);
	struct subprocess check = { .keep = &file, .keep_count = 1, .timeout_s = CHECK_S };
	struct str word, user, password, text;
	auto_arena a = ARENA_INIT;
	uint64_t slot;

	str_cut(request, ' ', &word, &request);
	str_cut(request, ':', &user, &password);
	if (!str_to_u64(word, &slot) || slot >= DOOR_NAMES_MAX || str_has_nul(request) ||
	    text_decode(&a, buf_as_str(&s->slots[slot].users), &text, NULL) ||
	    fd_write_all(file, text.p, text.n))
		return false;
	check.argv = ARGV("/usr/bin/htpasswd", "-vi", arena_printf(&a, "/proc/self/fd/%d", file).p,
	                  arena_cstr(&a, user));
	return subprocess_capture(&a, check, arena_cstr(&a, password), &text, NULL) == 0;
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
		_exit(setuid(CHECKER_ID) || !password_is_right(s, request) ||
		      fd_write_all(client, "ok\n", 3));
	return str_is(verb, "wake") && ip_parse(request, &hold) && sites_wake(s, hold, now_ms);
}
