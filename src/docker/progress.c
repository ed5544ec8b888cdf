#include "docker/progress.h"

#include "image/progress.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

int progress_write(struct progress_passer *p, struct str got, struct err *e)
{
	p->whole = got.n && got.p[got.n - 1] == PROGRESS_END;
	got.n -= p->whole;
	return got.n ? reply_write(p->r, got.p, got.n, e) : 0;
}

int progress_pass(struct progress_passer *p, struct err *e)
{
	char lines[16 << 10];
	ssize_t n = read(p->fd, lines, sizeof lines);

	if (n < 0)
		return errno == EINTR ? 0 : err_sys(e, "read progress");
	return n ? progress_write(p, str_make(lines, (size_t)n), e) : 1;
}

int progress_finish(struct progress_passer *p, struct err *e)
{
	int rc = 0;

	while (rc == 0) {
		struct pollfd both[2] = { { .fd = p->fd, .events = POLLIN }, { .fd = p->r->conn->fd, .events = p->patient ? 0 : POLLRDHUP } };

		if (poll(both, 2, -1) > 0)
			rc = both[0].revents ? progress_pass(p, e) : err_set(e, EPIPE, "the client has gone");
	}
	if (rc > 0 && !p->whole)
		rc = progress_write(p, STR("{\"errorDetail\":{\"message\":\"" PROGRESS_BROKE_OFF "\"},\"error\":\"" PROGRESS_BROKE_OFF "\"}\r\n"), e);
	return rc < 0 ? -1 : reply_end(p->r, e);
}
