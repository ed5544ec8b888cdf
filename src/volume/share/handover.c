/* The server's steps in pausing a session and in resuming it; see share.h. */
#include "volume/share/server.h"

#include "os/path.h"

#include <fcntl.h>
#include <poll.h>

#define GRACE_POLL_MS 10

/* --- pausing --- */

void share_pause_begin(struct share_server *s)
{
	const struct fuse_out_header notice = { .len = sizeof notice, .error = SHARE_PAUSE };
	size_t n = SHARE_PAUSE_FDS;

	if (fd_recv(s->control, &s->durable, 1, s->pause, &n, NULL) != 1 || n != SHARE_PAUSE_FDS)
		return;
	s->phase = SHARE_PAUSING;
	share_send(s, &notice, sizeof notice);
}

ssize_t share_paused(struct share_request *r)
{
	if (r->s->phase != SHARE_PAUSING)
		return share_fail(EINVAL);
	r->s->ticket = *(const uint64_t *)r->in;
	r->s->phase = SHARE_STILL;
	share_mappings_mute(r->s, true);
	return 0;
}

/* Paths are valid only when no other server can rename a file any more. The client hangs up when it
 * has all replies, which a reset from this end could overtake. */
static int save_when_all_are_still(struct share_server *s)
{
	if (ftruncate(s->pause[SHARE_PAUSE_FILE], SHARE_FILE_ASKED + 1))
		return -1;
	close(s->pause[SHARE_PAUSE_BUSY]);
	poll(&(struct pollfd){ s->socket, POLLRDHUP, 0 }, 1, SHARE_PAUSE_MS);
	fd_read_full(s->pause[SHARE_PAUSE_ALL], &(char){ 0 }, 1);
	if (s->durable && syncfs(s->root))
		return -1;
	if (share_checkpoint_save(s, s->pause[SHARE_PAUSE_FILE], s->ticket))
		return -1;
	return s->durable ? fsync(s->pause[SHARE_PAUSE_FILE]) : 0;
}

void share_pause_end(struct share_server *s)
{
	if (s->phase == SHARE_PAUSING || (s->phase == SHARE_STILL && save_when_all_are_still(s)))
		(void)!ftruncate(s->pause[SHARE_PAUSE_FILE], SHARE_FILE_DONE);
}

/* --- resuming --- */

static struct share_identity identity_of(int fd, uint64_t node)
{
	struct stat st;

	if (fstat(fd, &st))
		return (struct share_identity){ 0 };
	return (struct share_identity){ node, st.st_ino, st.st_mode & S_IFMT };
}

ssize_t share_hello(struct share_request *r)
{
	struct share_welcome *out = r->out;
	struct share_server *s = r->s;

	if (s->phase != SHARE_NEW)
		return share_fail(EINVAL);
	s->phase = SHARE_RESUMING;
	share_mappings_mute(s, true);
	out->resumed = share_checkpoint_restore(s, s->checkpoint, *(const uint64_t *)r->in) == 0;
	out->root = identity_of(s->root, share_node_id(s->root));
	if (!out->resumed)
		(void)!ftruncate(s->checkpoint, SHARE_FILE_DONE);
	return sizeof *out;
}

ssize_t share_resolve(struct share_request *r)
{
	struct share_identity *out = r->out;
	size_t n = 0;

	for (struct str rest = r->data, path; rest.n > sizeof(uint64_t); n++) {
		const struct share_file *f =
			map_get(&r->s->files, str_head(rest, sizeof(uint64_t)));
		auto_fd fd = -1;

		if (n == SHARE_RESOLVE_MAX ||
		    !str_cut(str_drop(rest, sizeof(uint64_t)), 0, &path, &rest))
			return share_fail(EINVAL);
		if (!f)
			fd = path_open(r->s->root, path.p, O_PATH | O_NOFOLLOW, 0, NULL);
		out[n] = f ? identity_of(f->fd, f->node) : identity_of(fd, share_node_id(fd));
	}
	return (ssize_t)(n * sizeof *out);
}

static bool is_linked(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_nlink;
}

ssize_t share_proceed(struct share_request *r)
{
	struct share_server *s = r->s;

	if (s->phase != SHARE_RESUMING)
		return SHARE_NO_REPLY;
	(void)!ftruncate(s->checkpoint, SHARE_FILE_DONE);
	s->phase = SHARE_SERVING;
	while (s->phase == SHARE_SERVING && is_linked(s->checkpoint))
		if (poll(&(struct pollfd){ s->socket, POLLRDHUP, 0 }, 1, GRACE_POLL_MS) > 0)
			s->phase = SHARE_ABANDONED;
	fd_close(&s->checkpoint);
	share_mappings_mute(s, false);
	return SHARE_NO_REPLY;
}
