#include "object/disk.h"

#include "base/dir.h"
#include "base/fd.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "ipc/msg.h"
#include "model/node/room.h"
#include "model/node/tidy.h"
#include "object/frame.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#define RESERVE_MAX  (INT64_C(4) << 30) /* else a twentieth of the disk */
#define SHORT_BYTES  (32 << 10)
#define FLUSH_BLOCKS 32
#define DIRTY_BLOCKS (16 * FLUSH_BLOCKS) /* bounds the time of the final sync */

struct session {
	int dir, socket;
	struct arena a; /* of one request */
	struct blob_request q;
	const char *shard, *path;
	bool sending, receiving; /* within a file: an error ends the session */
	struct frame *frame;
};

static DIR *open_listing(int dir, const char *name)
{
	int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? NULL : fdopendir(fd);
}

int blob_disk_prepare(int dir, struct err *e)
{
	DIR *d = open_listing(dir, "tmp");
	int rc = 0;

	if (!d)
		return errno == ENOENT ? 0 : err_sys(e, "open " BLOB_DIRECTORY "/tmp");
	for (const char *name; (name = dir_next(d, &rc, e));)
		unlinkat(dirfd(d), name, 0);
	closedir(d);
	return rc;
}

static int respond(struct session *s, const struct field *f, const void *in, struct err *e)
{
	auto_arena a = ARENA_INIT;

	frame_make(s->frame, FRAME_OK, f ? rec_encode_arena(&a, f, in) : STR_NONE, 0);
	return frame_write(s->socket, s->frame, e);
}

static int64_t free_bytes(int dir)
{
	struct statvfs fs = { 0 };
	int64_t reserve, available;

	fstatvfs(dir, &fs);
	reserve = (int64_t)(fs.f_blocks * fs.f_frsize / 20);
	available = (int64_t)(fs.f_bavail * fs.f_frsize) -
	            (reserve < RESERVE_MAX ? reserve : RESERVE_MAX);
	return available < 0 || fs.f_favail < fs.f_files / 20 ? 0 : available;
}

/* Old expendable blobs go before the disk is short, so that new ones still find room. */
static enum disk_pressure pressure_of(int dir)
{
	struct statvfs fs = { 0 };

	fstatvfs(dir, &fs);
	if (disk_is_nearly_full((int64_t)(fs.f_blocks * fs.f_frsize),
	                        (int64_t)(fs.f_bavail * fs.f_frsize)))
		return PRESSURE_HIGH;
	return fs.f_bavail < fs.f_blocks / 5 ? PRESSURE_LOW : PRESSURE_NONE;
}

static bool would_be_short(int dir, int64_t bytes)
{
	struct statvfs fs = { 0 };

	fstatvfs(dir, &fs);
	return disk_is_short((int64_t)(fs.f_blocks * fs.f_frsize),
	                     (int64_t)(fs.f_bavail * fs.f_frsize) - bytes);
}

static int need_space(struct session *s, int64_t bytes, struct err *e)
{
	if (free_bytes(s->dir) <= bytes || (s->q.expendable && would_be_short(s->dir, bytes)))
		return err_set(e, ENOSPC, BLOB_DISK_FULL);
	return 0;
}

/* Opens the shard's directory, whose own name is durable by then. */
static int shard_open(struct session *s, struct err *e)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static _Atomic bool synced[BLOB_SHARDS];
	_Atomic bool *durable = &synced[strtoul(s->shard, NULL, 16)];
	int fd = openat(s->dir, s->shard, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 && *durable)
		return fd;
	fd_close(&fd);
	pthread_mutex_lock(&lock);
	*durable = false;
	*durable = (mkdirat(s->dir, s->shard, 0700) == 0 || errno == EEXIST) && fsync(s->dir) == 0;
	fd = *durable ? openat(s->dir, s->shard, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	if (fd < 0)
		err_sys(e, "create directory %s", s->shard);
	pthread_mutex_unlock(&lock);
	return fd;
}

/* Waiting consumes a write error, which fsync would then not report: so it is checked here. */
static int write_back(int file, int64_t blocks, struct err *e)
{
	if (sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE) ||
	    (blocks > DIRTY_BLOCKS && sync_file_range(file, 0, (blocks - DIRTY_BLOCKS) * FRAME_MAX,
	                                              SYNC_FILE_RANGE_WAIT_BEFORE)))
		return err_sys(e, "write a blob");
	return 0;
}

static int receive(struct session *s, int file, struct err *e)
{
	bool full = true; /* the block before */

	for (int64_t i = 0;; i++) {
		if (frame_read(s->socket, s->frame, frame_seed(s->q.id, i), 0, e) ||
		    frame_write(file, s->frame, e))
			return -1;
		if (frame_type(s->frame) == FRAME_LABEL)
			return 0;
		if (frame_type(s->frame) != FRAME_DATA || !full)
			return err_set(e, EPROTO, "unexpected frame in a blob");
		full = frame_payload(s->frame).n == BLOB_BLOCK;
		if ((i + 1) % FLUSH_BLOCKS == 0 && (need_space(s, 0, e) || write_back(file, i, e)))
			return -1;
	}
}

/* A new file is renamed first, so that one journal commit covers bytes and name: if it is torn, no
 * record counts on it yet. A file that replaces another must be whole before it does. */
static int install(struct session *s, int file, const char *temporary, struct err *e)
{
	auto_fd shard = shard_open(s, e);

	if (shard < 0)
		return -1;
	if ((faccessat(s->dir, s->path, F_OK, 0) == 0 && fsync(file)) ||
	    renameat(s->dir, temporary, s->dir, s->path) || fsync(file) || fsync(shard))
		return err_sys(e, "store blob %s", s->path);
	return 0;
}

static int serve_put(struct session *s, struct err *e)
{
	const char *temporary = arena_printf(&s->a, "tmp/%.*s", STR_ARG(rand_hex(&s->a, 24))).p;
	auto_fd file = -1;

	if (need_space(s, s->q.length, e))
		return -1;
	if (faccessat(s->dir, "tmp", F_OK, 0)) /* unlike mkdir, this takes no lock */
		mkdirat(s->dir, "tmp", 0700);
	file = openat(s->dir, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (file < 0)
		return err_sys(e, "create a blob");
	s->receiving = true;
	if (respond(s, NULL, NULL, e) || frame_wait(s->socket, -1, e) || receive(s, file, e) ||
	    install(s, file, temporary, e)) {
		unlinkat(s->dir, temporary, 0);
		return -1;
	}
	s->receiving = false;
	return respond(s, NULL, NULL, e);
}

/* Opens the file, which must hold the requested range. */
static int open_blob(struct session *s, struct stat *st, struct err *e)
{
	auto_fd file = openat(s->dir, s->path, O_RDONLY | O_CLOEXEC);

	if (file < 0 || fstat(file, st))
		return err_sys(e, "open blob %s", s->path);
	if (s->q.length > st->st_size - s->q.offset)
		return err_set(e, EUCLEAN, "blob %s is truncated", s->path);
	return fd_take(&file);
}

/* The response and the bytes in one write. */
static int send_short(struct session *s, int file, struct err *e)
{
	size_t n = (size_t)s->q.length;

	if (pread(file, s->frame->payload, n, s->q.offset) != s->q.length)
		return err_set(e, EUCLEAN, "blob %s cannot be read", s->path);
	frame_seal(s->frame, FRAME_OK, 0, 0);
	return frames_write(s->socket, str_make(s->frame, FRAME_HEAD + n), e);
}

static int serve_get(struct session *s, struct err *e)
{
	struct stat st;
	auto_fd file = open_blob(s, &st, e);

	if (file >= 0 && s->q.length <= SHORT_BYTES)
		return send_short(s, file, e);
	if (file < 0 || respond(s, NULL, NULL, e))
		return -1;
	s->sending = true;
	for (off_t at = s->q.offset, end = at + s->q.length; at < end;)
		if (sendfile(s->socket, file, &at, (size_t)(end - at)) <= 0)
			return err_sys(e, "send blob %s", s->path);
	s->sending = false;
	return 0;
}

static int read_stored(struct session *s, int file, int64_t index, struct err *e)
{
	if (frame_read(file, s->frame, frame_seed(s->q.id, index), 0, e) == 0)
		return 0;
	if (e->code == EIO || e->code == ECONNRESET)
		e->code = EUCLEAN;
	return err_wrap(e, "blob %s", s->path);
}

static int serve_verify(struct session *s, struct err *e)
{
	struct stat st;
	auto_fd file = open_blob(s, &st, e);

	if (file < 0)
		return -1;
	/* It is the disk that is in doubt, and the cache has better things to hold. */
	posix_fadvise(file, s->q.offset, s->q.length, POSIX_FADV_DONTNEED);
	lseek(file, s->q.offset, SEEK_SET);
	for (int64_t at = s->q.offset; at < s->q.offset + s->q.length; at += FRAME_MAX)
		if (read_stored(s, file, at / FRAME_MAX, e))
			return -1;
	posix_fadvise(file, s->q.offset, s->q.length, POSIX_FADV_DONTNEED);
	/* Its writer may have died before the sync, and it is about to count as a copy. */
	return fsync(file) ? err_sys(e, "sync blob %s", s->path) : respond(s, NULL, NULL, e);
}

static int serve_stat(struct session *s, struct err *e)
{
	struct stat st = { 0 };
	auto_fd file = open_blob(s, &st, e);
	int64_t index = (st.st_size - BLOB_LABEL_MAX) / FRAME_MAX;

	if (file < 0)
		return -1;
	lseek(file, index * FRAME_MAX, SEEK_SET);
	/* It is one of the next three frames. A damaged block before it does not matter. */
	for (int i = 0; read_stored(s, file, index + i, e) || frame_type(s->frame) != FRAME_LABEL;
	     i++)
		if (i == 2)
			return err_set(e, EUCLEAN, "blob %s has no label", s->path);
	frame_seal(s->frame, FRAME_OK, frame_payload(s->frame).n, 0);
	return frame_write(s->socket, s->frame, e);
}

static int serve_delete(struct session *s, struct err *e)
{
	if (unlinkat(s->dir, s->path, 0) && errno != ENOENT)
		return err_sys(e, "delete blob %s", s->path);
	return respond(s, NULL, NULL, e);
}

static int serve_list(struct session *s, struct err *e)
{
	struct str shard = arena_printf(&s->a, "%02x", (unsigned)(s->q.offset % BLOB_SHARDS));
	DIR *d = open_listing(s->dir, shard.p);
	auto_buf frames = BUF_INIT(SIZE_MAX);
	int rc = 0;

	if (!d)
		return errno == ENOENT ? respond(s, NULL, NULL, e) : err_sys(e, "list %s", shard.p);
	for (const char *name; (name = dir_next(d, &rc, e));) {
		struct blob_file file = { .id = str_of(name) };
		struct stat st;

		if (!str_is_hex(file.id, BLOB_ID_DIGITS) || !str_starts(file.id, shard) ||
		    fstatat(dirfd(d), name, &st, 0))
			continue;
		file.age_s = time(NULL) - st.st_mtime;
		frame_make(s->frame, FRAME_OK, rec_encode_arena(&s->a, blob_file_fields, &file), 0);
		buf_add(&frames, s->frame, FRAME_HEAD + frame_payload(s->frame).n);
	}
	closedir(d);
	return rc || frames_write(s->socket, buf_as_str(&frames), e) ? -1
	                                                             : respond(s, NULL, NULL, e);
}

static int serve_request(struct session *s, struct err *e)
{
	enum frame_type type = frame_type(s->frame);
	struct str body = arena_str(&s->a, frame_payload(s->frame));

	s->q = (struct blob_request){ 0 };
	if (rec_decode(&s->a, body, blob_request_fields, &s->q, e))
		return -1;
	if (s->q.offset < 0 || s->q.length < 0)
		return err_set(e, EPROTO, "invalid range of a blob");
	if (type == FRAME_LIST)
		return serve_list(s, e);
	if (type == FRAME_SPACE)
		return respond(s, blob_disk_fields,
		               &(struct blob_disk){ .free = free_bytes(s->dir),
		                                    .pressure = pressure_of(s->dir) },
		               e);
	if (!str_is_hex(s->q.id, BLOB_ID_DIGITS))
		return err_set(e, EPROTO, "invalid id of a blob");
	s->shard = arena_cstr(&s->a, str_head(s->q.id, 2));
	s->path = arena_printf(&s->a, "%s/%.*s", s->shard, STR_ARG(s->q.id)).p;
	switch (type) {
	case FRAME_PUT:
		return serve_put(s, e);
	case FRAME_GET:
		return serve_get(s, e);
	case FRAME_VERIFY:
		return serve_verify(s, e);
	case FRAME_STAT:
		return serve_stat(s, e);
	case FRAME_DELETE:
		return serve_delete(s, e);
	default:
		return err_set(e, EPROTO, "unknown request %d for a blob", type);
	}
}

void blob_disk_serve(int dir, int socket)
{
	struct session s = { .dir = dir,
		             .socket = socket,
		             .frame = or_die(malloc(sizeof(*s.frame))) };
	struct err e;

	while (!s.sending && !s.receiving && frame_wait(socket, -1, &e) == 0 &&
	       frame_read(socket, s.frame, 0, 0, &e) == 0) {
		if (serve_request(&s, &e) && !s.sending) {
			frame_make(s.frame, FRAME_ERROR, ipc_err_encode(&s.a, &e), 0);
			frame_write(socket, s.frame, &e);
		}
		arena_reset(&s.a, BLOB_LABEL_MAX);
	}
	arena_release(&s.a);
	free(s.frame);
}
