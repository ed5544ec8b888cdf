#include "os/openers.h"

#include "os/fd.h"

#include <fcntl.h>
#include <sys/fanotify.h>
#include <unistd.h>

/* Never directories: an event has a descriptor on the opener's mount, which would lead further. */
#define EVENTS (FAN_OPEN_PERM | FAN_CLOSE)

int openers_group(struct err *e)
{
	int fd = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK |
	                               FAN_UNLIMITED_QUEUE | FAN_UNLIMITED_MARKS,
	                       O_RDONLY | O_LARGEFILE | O_CLOEXEC);

	return fd < 0 ? err_sys(e, "fanotify_init") : fd;
}

/* The mark comes first, so that no open falls between the two. */
static bool set_watch(int events, int fd, bool on)
{
	if (on && fanotify_mark(events, FAN_MARK_ADD, EVENTS, fd, NULL) == 0 &&
	    fcntl(fd, F_SETLEASE, F_WRLCK) == 0)
		return fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
	fanotify_mark(events, FAN_MARK_REMOVE, EVENTS, fd, NULL);
	return false;
}

void openers_help(struct openers ends)
{
	size_t n = 1;
	char on;
	int fd;

	while (fd_recv(ends.helper, &on, 1, &fd, &n, NULL) == 1 && n == 1) {
		on = set_watch(ends.events, fd, on);
		close(fd);
		fd_send(ends.helper, &on, 1, NULL, 0, NULL);
	}
}

static bool ask(const struct openers *o, int fd, char on)
{
	return fd_send(o->helper, &on, 1, &fd, 1, NULL) == 0 && read(o->helper, &on, 1) == 1 && on;
}

bool openers_watch(const struct openers *o, int fd)
{
	return ask(o, fd, true);
}

void openers_unwatch(const struct openers *o, int fd)
{
	ask(o, fd, false);
}

bool openers_next(const struct openers *o, struct opener *out)
{
	struct fanotify_event_metadata event;

	if (read(o->events, &event, sizeof event) != sizeof event || event.fd < 0)
		return false;
	*out = (struct opener){ event.fd, event.mask & FAN_OPEN_PERM, event.pid == getpid() };
	return true;
}

void openers_answer(const struct openers *o, int fd, bool allow)
{
	const struct fanotify_response answer = { fd, allow ? FAN_ALLOW : FAN_DENY };

	fd_write_all(o->events, &answer, sizeof answer);
}
