#include "volume/sync/server.h"

#include "base/clock.h"
#include "os/path.h"
#include "volume/sync/mark.h"
#include "volume/sync/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>

#define READ_BYTES (64 << 10)
#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)

struct session {
	int tree;
	struct sync_stream *stream;
	int spool; /* SYNC_DATA so far, so that a broken transfer changes nothing; -1: none */
	int64_t pruned;
	struct err failure;
};

struct place {
	int dir;
	const char *name;
	struct stat st; /* st_mode 0: nothing is there */
};

static int place_open(struct session *s, struct arena *a, const struct sync_message *m,
                      struct place *p, struct err *e)
{
	size_t slash = (size_t)str_rfind(m->path, '/');
	const char *parent = arena_cstr(a, str_head(m->path, slash));

	p->name = m->path.n > 1 ? arena_cstr(a, str_drop(m->path, slash + 1)) : ".";
	p->dir = m->kind == SYNC_ENTRY
	                 ? path_root_mkdirs(s->tree, parent, 0755, e)
	                 : path_root_open(s->tree, parent, O_PATH | O_DIRECTORY, 0, e);
	if (p->dir < 0)
		return m->kind != SYNC_ENTRY && path_is_absent(e->code) ? 0 : -1;
	if (fstatat(p->dir, p->name, &p->st, AT_SYMLINK_NOFOLLOW) && errno != ENOENT)
		return err_sys(e, "stat");
	return 0;
}

static int place_clear(struct place *p, struct err *e)
{
	if (p->st.st_mode && unlinkat(p->dir, p->name, S_ISDIR(p->st.st_mode) ? AT_REMOVEDIR : 0)) {
		if (errno != ENOTEMPTY)
			return err_sys(e, "remove");
		return err_set(e, ENOTEMPTY,
		               "a directory with files is in the way; use `triton bind remove`");
	}
	p->st.st_mode = 0;
	return 0;
}

/* An owner that containers cannot have (EINVAL) becomes root. */
static int set_attributes(int fd, const struct sync_message *m, bool is_new, struct err *e)
{
	if (sync_mark(fd, e))
		return -1;
	if ((is_new || m->sets_owner) && fchown(fd, m->uid, m->gid) && errno != EINVAL)
		return err_sys(e, "set the owner");
	return fchmod(fd, m->mode & (S_ISVTX | 0777)) ? err_sys(e, "set the mode") : 0;
}

static int set_mtime(int fd, int64_t ns)
{
	struct timespec times[2] = { { .tv_nsec = UTIME_OMIT },
		                     { ns / NS_PER_SECOND, ns % NS_PER_SECOND } };

	if (times[1].tv_nsec < 0) {
		times[1].tv_sec--;
		times[1].tv_nsec += NS_PER_SECOND;
	}
	return futimens(fd, times);
}

static int spool_add(struct session *s, struct str data, struct err *e)
{
	if (s->spool < 0)
		s->spool = openat(s->tree, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	return s->spool < 0 || fd_write_all(s->spool, data.p, data.n) ? err_sys(e, "write") : 0;
}

/* Reserves the space first: a full disk must not leave half of the old contents. -1 with errno. */
static int write_contents(int fd, int spool, struct str last)
{
	off_t spooled = spool < 0 ? 0 : lseek(spool, 0, SEEK_END), size = spooled + (off_t)last.n;

	if (size && fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, size) && errno != ENOTSUP)
		return -1;
	for (off_t at = 0; at < spooled;)
		if (sendfile(fd, spool, &at, (size_t)(spooled - at)) <= 0)
			return -1;
	return fd_write_all(fd, last.p, last.n) || ftruncate(fd, size) ? -1 : 0;
}

/* In place, because a container that binds this one file keeps its inode. A running program and a
 * file with other names are replaced instead. */
static int put_file(struct session *s, struct place *p, const struct sync_message *m, struct err *e)
{
	auto_fd spool = fd_take(&s->spool), fd = -1;
	bool is_new;

	if (S_ISREG(p->st.st_mode) && p->st.st_nlink == 1)
		fd = openat(p->dir, p->name, O_WRONLY | OPEN_FLAGS);
	is_new = fd < 0;
	if (is_new) {
		if (place_clear(p, e))
			return -1;
		fd = openat(p->dir, p->name, O_WRONLY | O_CREAT | O_EXCL | OPEN_FLAGS, 0600);
	}
	if (fd < 0)
		return err_sys(e, "create");
	if (set_attributes(fd, m, is_new, e))
		return -1;
	/* The time comes last: it tells the next sync that the file is complete. */
	if (write_contents(fd, spool, m->data) || (!is_new && fdatasync(fd)) ||
	    set_mtime(fd, m->mtime_ns))
		return err_sys(e, "write");
	return sync_mark_complete(fd, m->digest, e);
}

/* An existing one keeps the owner and mode that a container may have given it. */
static int put_directory(struct place *p, const struct sync_message *m, struct err *e)
{
	auto_fd fd = -1;

	if (S_ISDIR(p->st.st_mode)) {
		if (m->sets_owner &&
		    fchownat(p->dir, p->name, m->uid, m->gid, AT_SYMLINK_NOFOLLOW) &&
		    errno != EINVAL)
			return err_sys(e, "set the owner");
		return 0;
	}
	if (place_clear(p, e))
		return -1;
	if (mkdirat(p->dir, p->name, 0700) == 0)
		fd = openat(p->dir, p->name, O_RDONLY | O_DIRECTORY | OPEN_FLAGS);
	return fd < 0 ? err_sys(e, "create") : set_attributes(fd, m, true, e);
}

static int put_link(struct place *p, const char *target, struct err *e)
{
	auto_fd dir = path_open(p->dir, ".", O_RDONLY | O_DIRECTORY, 0, e);

	if (dir < 0 || sync_mark(dir, e) || place_clear(p, e))
		return -1;
	return symlinkat(target, p->dir, p->name) ? err_sys(e, "create")
	                                          : sync_mark_link(p->dir, p->name, e);
}

static int prune(struct session *s, struct place *p, struct err *e)
{
	auto_fd fd = openat(p->dir, S_ISLNK(p->st.st_mode) ? "." : p->name, O_RDONLY | OPEN_FLAGS);

	if (fd < 0 || !sync_is_marked(fd))
		return 0;
	if (place_clear(p, e))
		return e->code == ENOTEMPTY ? 0 : -1;
	s->pruned++;
	return 0;
}

static int send_entry(void *stream, const struct sync_message *entry, struct err *e)
{
	struct sync_message m = *entry;

	if (S_ISLNK(m.mode))
		m.writer = sync_link_writer(m.mtime_ns);
	return sync_send(stream, &m, e);
}

/* A container may have written the file since the client has seen it. */
static bool is_spared(struct arena *a, const struct place *p, const struct sync_message *m)
{
	struct sync_message found = { 0 };

	if (!m->spare || !S_ISREG(p->st.st_mode))
		return false;
	sync_mark_read(a, p->dir, p->name, &p->st, &found);
	return found.writer != WRITER_SYNC;
}

static void describe_by_contents(struct arena *a, int dir, const char *name, const struct stat *st,
                                 struct sync_message *entry)
{
	auto_fd fd = openat(dir, name, O_RDONLY | OPEN_FLAGS);

	sync_mark_read(a, dir, name, st, entry);
	entry->digest = sync_digest(a, fd);
}

static int apply_at(struct session *s, struct arena *a, struct place *p,
                    const struct sync_message *m, struct err *e)
{
	const struct sync_walk walk = { m->path, m->data, send_entry, s->stream,
		                        .describe =
		                                m->hashes ? describe_by_contents : sync_mark_read };

	if (is_spared(a, p, m)) {
		fd_close(&s->spool);
		return 0;
	}
	switch (m->kind) {
	case SYNC_LIST:
		return p->st.st_mode ? sync_walk(&walk, p->dir, p->name, e) : 0;
	case SYNC_PRUNE:
		return p->st.st_mode ? prune(s, p, e) : 0;
	case SYNC_REMOVE:
		if (!p->st.st_mode || m->path.n == 1)
			return err_set(e, ENOENT, "no such path in the account's tree");
		return path_remove_tree(p->dir, p->name, e);
	case SYNC_ENTRY:
		if (S_ISDIR(m->mode))
			return put_directory(p, m, e);
		return S_ISLNK(m->mode) ? put_link(p, arena_cstr(a, m->data), e)
		                        : put_file(s, p, m, e);
	default:
		return err_set(e, ENOTSUP, "the node does not know this request; upgrade it");
	}
}

static int mode_of(int tree, const char *path, uint32_t *mode, struct err *e)
{
	auto_fd fd = path_root_open(tree, path, O_PATH, 0, e);
	struct stat st;

	if (fd < 0)
		return path_is_absent(e->code) ? 0 : -1;
	if (fstat(fd, &st))
		return err_sys(e, "stat");
	*mode = st.st_mode;
	return 0;
}

static int contents_send(struct session *s, struct arena *a, const char *path, uint32_t *mode,
                         struct err *e)
{
	char *chunk = arena_alloc(a, READ_BYTES);
	auto_fd fd = -1;
	ssize_t n;

	if (mode_of(s->tree, path, mode, e))
		return -1;
	if (!S_ISREG(*mode))
		return 0;
	if ((fd = path_root_open(s->tree, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, e)) < 0)
		return -1;
	while ((n = fd_read_full(fd, chunk, READ_BYTES)) > 0)
		if (sync_send(
			    s->stream,
			    &(struct sync_message){ SYNC_DATA, .data = str_make(chunk, (size_t)n) },
			    e))
			return -1;
	return n ? err_sys(e, "read") : 0;
}

/* The source stands in for the data that a client would have sent. */
static int copy(struct session *s, struct arena *a, struct place *p, struct sync_message m,
                struct err *e)
{
	struct stat st;

	fd_close(&s->spool);
	s->spool = path_root_open(s->tree, arena_cstr(a, m.data), O_RDONLY | OPEN_FLAGS, 0, e);
	if (s->spool < 0)
		return -1;
	if (fstat(s->spool, &st) || !S_ISREG(st.st_mode) || !S_ISREG(m.mode))
		return err_set(e, EINVAL, "only a regular file can be copied");
	m.kind = SYNC_ENTRY;
	m.data = STR_NONE;
	return place_open(s, a, &m, p, e) ?: apply_at(s, a, p, &m, e);
}

static int apply(struct session *s, const struct sync_message *m, uint32_t *mode, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct place p = { .dir = -1 };
	int rc = 0;

	if (m->kind == SYNC_DATA)
		rc = spool_add(s, m->data, e);
	else if (m->kind == SYNC_STAT)
		rc = mode_of(s->tree, arena_cstr(&a, m->path), mode, e);
	else if (m->kind == SYNC_READ)
		rc = contents_send(s, &a, arena_cstr(&a, m->path), mode, e);
	else if (m->kind == SYNC_COPY)
		rc = copy(s, &a, &p, *m, e);
	else if (m->kind != SYNC_FLUSH)
		rc = place_open(s, &a, m, &p, e) || apply_at(s, &a, &p, m, e);
	fd_close(&p.dir);
	return rc ? err_wrap(e, "%s on the node", path_printable(&a, m->path).p) : 0;
}

static int handle(struct session *s, const struct sync_message *m, struct err *e)
{
	struct sync_message end = { .kind = SYNC_END };
	struct err why = { 0 };

	if (m->kind == SYNC_END)
		return err_set(e, EBADMSG, "an answer in place of a request");
	if (!s->failure.code && apply(s, m, &end.mode, &why)) {
		s->failure = why;
		fd_close(&s->spool);
	}
	if (!sync_is_question(m->kind))
		return 0;
	end.data = s->failure.code ? str_of(s->failure.msg) : STR_NONE;
	end.size = s->pruned;
	s->failure.code = 0;
	s->pruned = 0;
	return sync_send(s->stream, &end, e);
}

int sync_serve(int tree, struct sync_stream *stream, struct err *e)
{
	struct session s = { .tree = tree, .stream = stream, .spool = -1 };
	struct sync_message m;
	int got;

	do
		got = sync_receive(stream, &m, e);
	while (got == 1 && handle(&s, &m, e) == 0);
	fd_close(&s.spool);
	return got ? -1 : 0;
}
