/* A paused session's open files and locks, as a file that another server can go on from. It has a
 * header, the contents of deleted files, and a record. The header is written last. */
#include "volume/share/server.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "os/path.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/statfs.h>

#define RECORD_MAX  (128 << 20)
#define DELETED_MAX (INT64_C(1) << 30) /* bytes of all deleted files */
#define DEPTH_MAX   256                /* of the search for another name of a file */

struct header {
	uint64_t ticket, record_at, record_size;
};

struct saved_file {
	uint64_t handle, node;
	int32_t flags;
	uint32_t mapping;
	struct str listing;
	/* The first handle of each node has a path, or else the rest. */
	struct str path;
	int64_t content_at, size, mtime_s, mtime_ns;
	uint32_t mode, uid, gid;
};

static const struct field saved_file_fields[] = {
	FIELD(1, saved_file, handle, "handle", 0),
	FIELD(2, saved_file, node, "node", 0),
	FIELD(3, saved_file, flags, "flags", 0),
	FIELD(4, saved_file, mapping, "mapping", 0),
	FIELD(6, saved_file, listing, "listing", 0),
	FIELD(7, saved_file, path, "path", 0),
	FIELD(8, saved_file, content_at, "content_at", 0),
	FIELD(9, saved_file, size, "size", 0),
	FIELD(10, saved_file, mtime_s, "mtime_s", 0),
	FIELD(11, saved_file, mtime_ns, "mtime_ns", 0),
	FIELD(12, saved_file, mode, "mode", 0),
	FIELD(13, saved_file, uid, "uid", 0),
	FIELD(14, saved_file, gid, "gid", 0),
	FIELD_END,
};

struct checkpoint {
	LIST_OF(struct saved_file) files;
	struct str locks;
	uint32_t opened;
	bool filling;
};

static const struct field checkpoint_fields[] = {
	FIELD_LIST(1, checkpoint, files, "files", 0, saved_file_fields, struct saved_file),
	FIELD(2, checkpoint, locks, "locks", 0),
	FIELD(3, checkpoint, opened, "opened", 0),
	FIELD(4, checkpoint, filling, "filling", 0),
	FIELD_END,
};

static int copy_range(int to, int from, off_t at, int64_t size)
{
	while (size > 0) {
		ssize_t n = sendfile(to, from, &at, (size_t)MIN(size, SHARE_IO_MAX));

		if (n <= 0)
			return -1;
		size -= n;
	}
	return 0;
}

/* --- saving --- */

static bool is_named(int root, const char *path, uint64_t node)
{
	auto_fd fd = path_open(root, path, O_PATH | O_NOFOLLOW, 0, NULL);

	return fd >= 0 && share_node_id(fd) == node;
}

static struct str search(struct arena *a, int root, const char *path, uint64_t node, int depth)
{
	auto_arena scratch = ARENA_INIT;
	struct str found = STR_NONE;
	struct strs names = { 0 };

	if (is_named(root, path, node))
		return arena_str(a, str_of(path));
	if (depth < DEPTH_MAX)
		path_list(&scratch, root, path, &names, NULL);
	for (size_t i = 0; !found.n && i < names.n; i++)
		found = search(a, root, arena_printf(&scratch, "%s/%s", path, names.v[i].p).p, node,
		               depth + 1);
	return found;
}

/* The kernel knows the path within the volume's mount, unless the file has lost that name. */
static struct str path_of(struct arena *a, int root, const struct share_file *f)
{
	char link[12], path[PATH_MAX + 2] = ".";

	if (readlink(share_link_name(f->fd, link), path + 1, PATH_MAX) > 0 &&
	    is_named(root, path, f->node))
		return arena_str(a, str_of(path));
	return search(a, root, ".", f->node, 0);
}

/* The checkpoint is outside the volume's quota, so a file may take half of the disk's rest. */
static void content_save(int to, int fd, const struct stat *st, struct saved_file *out)
{
	auto_fd from = share_reopen(fd, O_RDONLY);
	off_t at = lseek(to, 0, SEEK_CUR);
	struct statfs disk;

	if (from < 0 || fstatfs(to, &disk))
		return;
	if (st->st_size > MIN(DELETED_MAX - at, (int64_t)(disk.f_bavail * disk.f_bsize / 2)) ||
	    copy_range(to, from, 0, st->st_size))
		return;
	out->content_at = at;
	out->size = st->st_size;
	out->mtime_s = st->st_mtim.tv_sec;
	out->mtime_ns = st->st_mtim.tv_nsec;
	out->mode = st->st_mode;
	out->uid = st->st_uid;
	out->gid = st->st_gid;
}

static struct saved_file file_save(struct share_server *s, struct arena *a, int to,
                                   struct share_file *f, bool first)
{
	struct saved_file out = { .node = f->node,
		                  .flags = f->flags,
		                  .mapping = share_mapping_save(s, f) };
	struct stat st;

	if (fstat(f->fd, &st))
		return out;
	if (S_ISDIR(st.st_mode))
		out.listing = share_listing_save(f);
	if (first && st.st_nlink)
		out.path = path_of(a, s->root, f);
	else if (first && S_ISREG(st.st_mode))
		content_save(to, f->fd, &st, &out);
	return out;
}

int share_checkpoint_save(struct share_server *s, int to, uint64_t ticket)
{
	struct checkpoint c = { .opened = s->opened, .filling = s->filling };
	auto_buf locks = BUF_INIT(RECORD_MAX), record = BUF_INIT(RECORD_MAX);
	auto_arena a = ARENA_INIT;
	auto_map nodes = { 0 };
	struct header h;

	if (lseek(to, sizeof h, SEEK_SET) < 0)
		return -1;
	c.files.v = arena_new_n(&a, struct saved_file, s->files.n);
	for (struct map_entry it = { 0 }; map_next_entry(&s->files, &it); c.files.n++) {
		struct saved_file *out = &c.files.v[c.files.n];
		struct share_file *f = it.val;

		*out = file_save(s, &a, to, f, !map_put(&nodes, SHARE_KEY(f->node), f));
		memcpy(&out->handle, it.key.p, sizeof out->handle);
	}
	share_locks_save(s, &locks);
	c.locks = buf_as_str(&locks);
	rec_encode(&record, checkpoint_fields, &c);
	if (!buf_ok(&locks) || !buf_ok(&record))
		return -1;
	h = (struct header){ ticket, (uint64_t)lseek(to, 0, SEEK_CUR), record.n };
	if (fd_write_all(to, record.p, record.n) || lseek(to, 0, SEEK_SET) < 0)
		return -1;
	return fd_write_all(to, &h, sizeof h);
}

/* --- restoring --- */

/* A mount that is read-only gets its deleted files in memory. */
static int content_restore(int root, int from, const struct saved_file *f)
{
	const struct timespec times[] = { { 0, UTIME_OMIT }, { f->mtime_s, f->mtime_ns } };
	auto_fd fd = openat(root, ".", O_TMPFILE | O_RDWR, 0600);

	if (fd < 0)
		fd = memfd_create("deleted", 0);
	if (fd < 0 || f->size > DELETED_MAX || copy_range(fd, from, f->content_at, f->size))
		return -1;
	if (fchown(fd, f->uid, f->gid) || fchmod(fd, f->mode))
		return -1;
	return futimens(fd, times) ? -1 : fd_take(&fd);
}

/* `twin` is an earlier handle of the same node, or NULL. */
static struct share_file file_reopen(int root, int from, const struct saved_file *f,
                                     const struct share_file *twin)
{
	struct share_file out = { .node = twin ? twin->node : f->node,
		                  .flags = f->flags & SHARE_OPEN_FLAGS,
		                  .appends = f->flags & O_APPEND };
	auto_arena a = ARENA_INIT;
	auto_fd fd = -1;

	if (f->path.n) {
		fd = path_open(root, arena_cstr(&a, f->path), O_PATH | O_NOFOLLOW, 0, NULL);
		out.node = share_node_id(fd);
	} else if (f->content_at) {
		fd = content_restore(root, from, f);
	}
	out.fd = share_reopen(twin ? twin->fd : fd, (uint32_t)out.flags);
	return out;
}

/* A handle that cannot be restored is left out, and so fails with EIO. */
static void files_restore(struct share_server *s, int from, const struct checkpoint *c)
{
	auto_map nodes = { 0 };

	for (size_t i = 0; i < c->files.n; i++) {
		const struct saved_file *saved = &c->files.v[i];
		struct share_file opened, *f;

		if (map_get(&s->files, SHARE_KEY(saved->handle)))
			continue;
		opened = file_reopen(s->root, from, saved, map_get(&nodes, SHARE_KEY(saved->node)));
		if (opened.fd < 0)
			continue;
		f = memcpy(share_alloc(sizeof *f), &opened, sizeof *f);
		if (share_mapping_restore(s, f, saved->mapping)) {
			share_file_free(f);
			continue;
		}
		f->listing = BUF_INIT(SHARE_LISTING_MAX);
		buf_str(&f->listing, saved->listing);
		map_put(&s->files, SHARE_KEY(saved->handle), f);
		map_put(&nodes, SHARE_KEY(saved->node), f);
	}
}

int share_checkpoint_restore(struct share_server *s, int from, uint64_t ticket)
{
	auto_arena a = ARENA_INIT;
	struct checkpoint c = { 0 };
	struct header h;
	char *record;

	if (pread(from, &h, sizeof h, 0) != sizeof h)
		return -1;
	if (!ticket || h.ticket != ticket || h.record_size > RECORD_MAX)
		return -1;
	record = arena_new_n(&a, char, h.record_size + 1);
	if (pread(from, record, h.record_size, (off_t)h.record_at) != (ssize_t)h.record_size ||
	    rec_decode(&a, str_make(record, h.record_size), checkpoint_fields, &c, NULL))
		return -1;
	s->opened = c.opened;
	s->filling = c.filling;
	files_restore(s, from, &c);
	if (share_locks_restore(s, c.locks) == 0)
		return 0;
	share_session_end(s);
	return -1;
}
