/* The home's end of a served volume: checks requests, finds their files and runs them in order. */
#include "volume/share/server.h"

#include "base/clock.h"
#include "base/cond.h"
#include "base/map_values.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/proc.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#define LOCK_RETRY_MS 5
#define UNPOLLED_MAX  16 /* requests in a row without a look at the control socket */

enum {
	NODE = 1,    /* works on the header's node */
	HANDLE = 2,  /* its struct begins with a file handle */
	SECOND = 4,  /* its struct begins with another node */
	ENTRY = 8,   /* its first name is a directory entry */
	ENTRY2 = 16, /* and its second */
};

#define IN(name) sizeof(struct fuse_##name##_in)

static const struct operation {
	share_op *run;
	uint8_t size, names, flags;
} operations[] = {
	[FUSE_LOOKUP] = { share_lookup, 0, 1, NODE | ENTRY },
	[FUSE_GETATTR] = { share_getattr, IN(getattr), 0, NODE },
	[FUSE_SETATTR] = { share_setattr, IN(setattr), 0, NODE },
	[FUSE_READLINK] = { share_readlink, 0, 0, NODE },
	[FUSE_SYMLINK] = { share_symlink, 0, 2, NODE | ENTRY },
	[FUSE_MKNOD] = { share_mknod, IN(mknod), 1, NODE | ENTRY },
	[FUSE_MKDIR] = { share_mkdir, IN(mkdir), 1, NODE | ENTRY },
	[FUSE_UNLINK] = { share_remove, 0, 1, NODE | ENTRY },
	[FUSE_RMDIR] = { share_remove, 0, 1, NODE | ENTRY },
	[FUSE_RENAME] = { share_rename, IN(rename), 2, NODE | SECOND | ENTRY | ENTRY2 },
	[FUSE_RENAME2] = { share_rename, IN(rename2), 2, NODE | SECOND | ENTRY | ENTRY2 },
	[FUSE_LINK] = { share_link, IN(link), 1, NODE | SECOND | ENTRY },
	[FUSE_STATFS] = { share_statfs, 0, 0, 0 },
	[FUSE_GETXATTR] = { share_getxattr, IN(getxattr), 1, NODE },
	[FUSE_LISTXATTR] = { share_getxattr, IN(getxattr), 0, NODE },
	[FUSE_SETXATTR] = { share_setxattr, FUSE_COMPAT_SETXATTR_IN_SIZE, 1, NODE },
	[FUSE_REMOVEXATTR] = { share_removexattr, 0, 1, NODE },
	[FUSE_OPEN] = { share_open, IN(open), 0, NODE },
	[FUSE_OPENDIR] = { share_open, IN(open), 0, NODE },
	[FUSE_CREATE] = { share_create, IN(create), 1, NODE | ENTRY },
	[FUSE_READ] = { share_read, IN(read), 0, HANDLE },
	[FUSE_READDIR] = { share_readdir, IN(read), 0, HANDLE },
	[FUSE_WRITE] = { share_write, IN(write), 0, HANDLE },
	[FUSE_FSYNC] = { share_fsync, IN(fsync), 0, HANDLE },
	[FUSE_FSYNCDIR] = { share_fsync, IN(fsync), 0, HANDLE },
	[FUSE_FALLOCATE] = { share_fallocate, IN(fallocate), 0, HANDLE },
	[FUSE_LSEEK] = { share_lseek, IN(lseek), 0, HANDLE },
	[FUSE_IOCTL] = { share_ioctl, IN(ioctl), 0, HANDLE },
	[FUSE_RELEASE] = { share_release, IN(release), 0, HANDLE },
	[FUSE_RELEASEDIR] = { share_release, IN(release), 0, HANDLE },
	[FUSE_GETLK] = { share_getlk, IN(lk), 0, HANDLE },
	[FUSE_SETLK] = { share_setlk, IN(lk), 0, HANDLE },
	[FUSE_SETLKW] = { share_setlk, IN(lk), 0, HANDLE },
	[FUSE_FLUSH] = { share_flush, IN(flush), 0, 0 },
	[FUSE_INTERRUPT] = { share_interrupt, IN(interrupt), 0, 0 },
	[FUSE_NOTIFY_REPLY] = { share_recalled, sizeof(struct share_recall), 0, 0 },
	[SHARE_PAUSED] = { share_paused, sizeof(uint64_t), 0, 0 },
	[SHARE_HELLO] = { share_hello, sizeof(uint64_t), 0, 0 },
	[SHARE_RESOLVE] = { share_resolve, 0, 0, 0 },
	[SHARE_PROCEED] = { share_proceed, 0, 0, 0 },
};

/* --- nodes --- */

const char *share_link_name(int fd, char out[12])
{
	snprintf(out, 12, "%d", fd);
	return out;
}

/* The same in every session. Inode numbers are reused, so the upper half is a hash (FNV-1a) of the
 * file system's handle, which has the inode's generation. */
uint64_t share_node_id(int fd)
{
	struct {
		unsigned size;
		int type;
		unsigned char bytes[MAX_HANDLE_SZ];
	} handle = { .size = MAX_HANDLE_SZ };
	struct stat st;
	uint32_t hash;

	if (fstat(fd, &st))
		return 0;
	if (name_to_handle_at(fd, "", (void *)&handle, &(int){ 0 }, AT_EMPTY_PATH))
		handle.size = 0;
	hash = st.st_mode & S_IFMT;
	for (unsigned i = 0; i < handle.size; i++)
		hash = (hash ^ handle.bytes[i]) * 16777619u;
	return st.st_ino ^ (uint64_t)hash << 32;
}

/* After ESTALE the client's kernel looks the path up again and repeats the system call. */
static int node_open(struct share_server *s, uint64_t node, const char *path)
{
	const struct share_file *recent = &s->recent[node % SHARE_RECENT], *f;
	struct err e = { 0 };
	auto_fd fd = -1;

	if (node == FUSE_ROOT_ID)
		return dup(s->root);
	if (node && recent->node == node)
		return dup(recent->fd);
	fd = path_open(s->root, path, O_PATH | O_NOFOLLOW, 0, &e);
	if (fd >= 0 && share_node_id(fd) == node)
		return fd_take(&fd);
	for (size_t at = 0; (f = map_next_value(&s->files, &at));)
		if (f->node == node)
			return dup(f->fd);
	return share_fail(err_is_shortage(&e) || e.code == EIO ? e.code : ESTALE);
}

/* They would keep the blocks of deleted files. */
static void recent_close(struct share_server *s)
{
	for (struct share_file *f = s->recent; f < s->recent + SHARE_RECENT; f++) {
		if (f->node)
			close(f->fd);
		f->node = 0;
	}
}

/* --- requests --- */

static const char *take_string(struct str *rest)
{
	struct str text;

	return str_cut(*rest, 0, &text, rest) ? text.p : NULL;
}

static int take_arguments(struct share_request *r, const struct operation *op)
{
	if (r->data.n < op->size)
		return share_fail(EINVAL);
	r->data = str_drop(r->data, op->size);
	for (int i = 0; i < op->names; i++) {
		const char *name = r->names[i] = take_string(&r->data);

		if (!name)
			return share_fail(EINVAL);
		if ((op->flags & ENTRY << i) && !path_is_name(str_of(name)))
			return share_fail(strlen(name) > NAME_MAX ? ENAMETOOLONG : EINVAL);
	}
	return 0;
}

static const uint64_t *handle_of(const struct share_request *r, const struct operation *op)
{
	const struct fuse_getattr_in *get = r->in;
	const struct fuse_setattr_in *set = r->in;

	if (r->header->opcode == FUSE_GETATTR && (get->getattr_flags & FUSE_GETATTR_FH))
		return &get->fh;
	if (r->header->opcode == FUSE_SETATTR && (set->valid & FATTR_FH))
		return &set->fh;
	return op->flags & HANDLE ? r->in : NULL;
}

/* A fenced file can still be unlocked and closed. */
static int check_mapping(const struct share_request *r)
{
	const struct fuse_write_in *write = r->in;
	const struct fuse_lk_in *lock = r->in;
	uint32_t op = r->header->opcode;

	if (!r->file || !r->file->mappable || op == FUSE_RELEASE ||
	    ((op == FUSE_SETLK || op == FUSE_SETLKW) && lock->lk.type == F_UNLCK))
		return 0;
	return share_mapping_check(r->s, r->file,
	                           op == FUSE_WRITE && (write->write_flags & FUSE_WRITE_CACHE));
}

static ssize_t run(struct share_request *r, const char *path, const char *second_path)
{
	uint32_t opcode = r->header->opcode;
	const struct operation *op =
		&operations[opcode < sizeof operations / sizeof *op ? opcode : 0];
	auto_fd node = -1, second = -1;
	const uint64_t *handle;
	ssize_t size;

	if (!op->run)
		return share_fail(ENOSYS);
	if (take_arguments(r, op))
		return -1;
	handle = handle_of(r, op);
	if (handle && !(r->file = map_get(&r->s->files, SHARE_KEY(*handle))))
		return share_fail(EIO); /* opened in an earlier session */
	if (check_mapping(r))
		return -1;
	if (!handle && (op->flags & NODE) && r->header->nodeid != FUSE_ROOT_ID &&
	    (node = node_open(r->s, r->header->nodeid, path)) < 0)
		return -1;
	if ((op->flags & SECOND) &&
	    (second = node_open(r->s, *(const uint64_t *)r->in, second_path)) < 0)
		return -1;
	r->fd = handle ? r->file->fd : node >= 0 ? node : r->s->root;
	r->second = second;
	r->path = path;
	share_link_name(r->fd, r->link);
	size = op->run(r);
	/* The kernel asks for a directory's attributes after each change to its entries. */
	if (size >= 0 && (op->flags & ENTRY) && opcode != FUSE_LOOKUP)
		share_hint(r->s, r->header->nodeid, r->fd, 0);
	return size;
}

static void send_locked(struct share_server *s, const void *p, size_t n)
{
	for (size_t at = 0; at < n;) {
		ssize_t sent = share_stream_write(s->stream, (const char *)p + at, n - at);

		if (sent < 0 && errno != EINTR) {
			shutdown(s->socket, SHUT_RDWR);
			break;
		}
		at += sent < 0 ? 0 : (size_t)sent;
	}
}

void share_send(struct share_server *s, const void *p, size_t n)
{
	LOCK_GUARD(&s->sending);
	send_locked(s, p, n);
}

void share_send_within(struct share_server *s, const void *p, size_t n, int seconds)
{
	struct timespec until;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += seconds;
	if (pthread_mutex_timedlock(&s->sending, &until))
		return;
	if (poll(&(struct pollfd){ s->socket, POLLOUT, 0 }, 1, seconds * 1000) == 1)
		send_locked(s, p, n);
	pthread_mutex_unlock(&s->sending);
}

void share_reply(struct share_server *s, uint64_t unique, ssize_t result)
{
	size_t size = sizeof s->reply.header + (result > 0 ? (size_t)result : 0);

	s->reply.header =
		(struct fuse_out_header){ (uint32_t)size, result < 0 ? -errno : 0, unique };
	memcpy((char *)&s->reply + size, s->hints, s->hints_size);
	if (result != SHARE_NO_REPLY)
		share_send(s, &s->reply, size + s->hints_size);
	s->hints_size = 0;
}

int share_handle(struct share_server *s, uint32_t session, struct str frame)
{
	const struct fuse_in_header *h = (const void *)frame.p;
	struct share_request r = { .s = s, .header = h, .session = session, .out = s->reply.body };
	const char *path, *second_path;

	if (frame.n < sizeof *h || h->len < sizeof *h || h->len > frame.n)
		return -1;
	r.in = h + 1;
	r.data = str_make(r.in, h->len - sizeof *h);
	frame = str_drop(frame, h->len);
	if (!(path = take_string(&frame)) || !(second_path = take_string(&frame)))
		return -1;
	share_reply(s, h->unique, run(&r, path, second_path));
	return 0;
}

/* --- the session --- */

/* A thread, so that a long fsync is not taken for a dead node. */
static void *beat(void *server)
{
	const struct fuse_out_header h = { .len = sizeof h };

	for (;; clock_sleep_ms(SHARE_BEAT_MS))
		share_send(server, &h, sizeof h);
	return NULL;
}

static int read_full(struct share_server *s, void *p, size_t n)
{
	for (size_t at = 0; at < n;) {
		ssize_t got = share_stream_read(s->stream, (char *)p + at, n - at);

		if (got == 0 || (got < 0 && errno != EINTR))
			return -1;
		at += got < 0 ? 0 : (size_t)got;
	}
	return 0;
}

static bool has_input(struct share_server *s, int timeout_ms)
{
	struct pollfd fds[] = { { s->socket, POLLIN, 0 },
		                { s->phase == SHARE_SERVING ? s->control : -1, POLLIN, 0 } };

	if (share_stream_pending(s->stream) && ++s->unpolled % UNPOLLED_MAX)
		return true;
	poll(fds, 2, share_stream_pending(s->stream) ? 0 : timeout_ms);
	if (fds[1].revents)
		share_pause_begin(s);
	return fds[0].revents || share_stream_pending(s->stream);
}

static int receive(struct share_server *s, char *buffer)
{
	struct share_frame f;

	if (read_full(s, &f, sizeof f) || f.size > SHARE_FRAME_MAX || read_full(s, buffer, f.size))
		return -1;
	return f.size ? share_handle(s, f.session, str_make(buffer, f.size)) : 0;
}

void share_session_end(struct share_server *s)
{
	for (struct map_entry it = { 0 }; map_next_entry(&s->waiters, &it);)
		free(it.val);
	for (struct map_entry it = { 0 }; map_next_entry(&s->files, &it);) {
		if (((struct share_file *)it.val)->mappable)
			share_mapping_release(s, it.val);
		share_file_free(it.val);
	}
	share_locks_release(s, NULL);
	recent_close(s);
	map_release(&s->waiters);
	map_release(&s->files);
	map_release(&s->owners);
}

void share_serve(struct share_fds fds, const struct share_keys *keys, const struct openers *openers)
{
	const struct timeval patience = { .tv_sec = 2 * SHARE_SILENCE_MS / 1000 };
	int64_t now = clock_mono_ms(), heard_ms = now, swept_ms = now;
	static struct share_server *s; /* the second thread uses it until the exit */
	int fd = fds.socket;
	char *buffer;

	s = share_alloc(sizeof *s);
	s->root = fds.root;
	s->control = fds.control;
	s->checkpoint = fds.checkpoint;
	s->socket = fd;
	s->stream = share_stream_new(fd, keys, SHARE_SERVER);
	pthread_mutex_init(&s->sending, NULL);
	/* Until the client speaks, the peer role is using the socket. */
	if (!has_input(s, SHARE_SILENCE_MS) || fd_nonblock(fd, false) ||
	    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) ||
	    proc_thread(beat, s) || (openers && share_mappings_start(s, openers)))
		return;
	buffer = share_alloc(SHARE_FRAME_MAX);
	for (; now < heard_ms + patience.tv_sec * 1000; now = clock_mono_ms()) {
		if (has_input(s, s->waiters.n ? LOCK_RETRY_MS : SHARE_BEAT_MS)) {
			if (receive(s, buffer) || s->phase >= SHARE_STILL)
				break;
			heard_ms = clock_mono_ms();
		} else if (s->phase == SHARE_PAUSING &&
		           clock_mono_ms() > heard_ms + SHARE_PAUSE_MS) {
			break;
		}
		if (s->phase != SHARE_RESUMING)
			share_locks_retry(s);
		if (now > swept_ms + SHARE_BEAT_MS) {
			recent_close(s);
			swept_ms = now;
		}
	}
	share_pause_end(s);
	share_session_end(s);
	free(buffer);
}
