/* The receiving side of a tree copy. No path leaves its tree or passes through a symbolic link. */
#include "volume/copy/parts.h"

#include "os/path.h"
#include "volume/copy/note.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define CHECK_BYTES (8 << 20) /* between two looks at the free space */
#define DIRTY_BYTES (8 << 20) /* of a file, before their writeback starts */
#define FSYNC_MAX   64        /* inodes; for more, one syncfs(2) is faster */
#define SMALL_BYTES (1 << 20) /* such a file is read back whole */
#define TOUCHED_MAX (1 << 17) /* keys; beyond them, whole files are read back */

/* As for images: a twentieth of the disk, up to these amounts, is left to what runs on the node. */
#define RESERVE_BYTES  (UINT64_C(4) << 30)
#define RESERVE_INODES (UINT64_C(1) << 20)

struct receiver {
	struct copy *copy;
	struct arena *a;         /* of the current frame */
	struct copy_node *index; /* of `root` */
	int root, file;
	ino_t file_inode;
	bool file_by_blocks; /* only the blocks that are written to it are read back */
	bool file_patched;
	int64_t patched_bytes;
	bool checks_ends;   /* the sender is older than COPY_SENDER_VERSION */
	int64_t former_end; /* of `file`, until that place has been written; or 0 */
	struct map touched;
	size_t touched_inodes;
	size_t unchecked;
	int64_t dirty; /* bytes of `file` whose writeback has not been started */
	bool begun;
	bool synced; /* what an earlier receiver left is on disk */
	bool patching;
	char note[NOTE_MAX];
	size_t note_length;
};

int copy_check_room(const struct copy *c, int64_t bytes, int64_t inodes, struct err *e)
{
	const char *on = c->node.n ? " on node " : "";
	struct statvfs fs;
	int64_t spare;

	if (c->disk_fd < 0) /* the trees have a disk to themselves */
		return 0;
	if (fstatvfs(c->disk_fd, &fs))
		return err_sys(e, "look at the disk");
	spare = (int64_t)(fs.f_bavail * fs.f_frsize -
	                  MIN(fs.f_blocks * fs.f_frsize / 20, RESERVE_BYTES));
	if (bytes > spare)
		return err_set(e, ENOSPC,
		               "no room for the copy%s%.*s: it needs %lld MiB more than the disk "
		               "can spare; free that much there, or add a server",
		               on, STR_ARG(c->node), (long long)((bytes - spare) >> 20) + 1);
	if (fs.f_files && inodes > (int64_t)(fs.f_ffree - MIN(fs.f_files / 20, RESERVE_INODES)))
		return err_set(e, ENOSPC,
		               "no room for the copy%s%.*s: the disk has too few inodes left", on,
		               STR_ARG(c->node));
	return 0;
}

static void touch(struct receiver *r, ino_t inode, enum copy_touch how)
{
	struct str key = str_make(&inode, sizeof inode);

	if (r->copy->archive && how != COPY_TOUCHED_PATCHED) /* all of it is read back */
		return;
	r->touched_inodes += !map_count(&r->touched, key);
	if (map_count(&r->touched, key) < how)
		map_count_set(&r->touched, key, how);
}

/* These two are of the open file. */
static void touch_file(struct receiver *r)
{
	touch(r, r->file_inode, r->file_by_blocks ? COPY_TOUCHED_BLOCKS : COPY_TOUCHED_DATA);
}

static void touch_range(struct receiver *r, int64_t offset, int64_t length)
{
	struct copy_block_key key = { r->file_inode, offset - offset % COPY_BLOCK };

	if (offset >= 0 && offset <= r->former_end && r->former_end - offset < length)
		r->former_end = 0;
	if (offset < 0 || length > COPY_BLOCK - offset % COPY_BLOCK || r->touched.n >= TOUCHED_MAX)
		r->file_by_blocks = false;
	touch_file(r);
	if (r->file_by_blocks && !r->file_patched)
		map_count_set(&r->touched, str_make(&key, sizeof key), COPY_TOUCHED_DATA);
}

/* Has the next scan visit `path`, and list its directory if the name is new or `replaced`.
 * Returns its node in the index, or NULL. */
static const struct copy_node *invalidate(struct receiver *r, struct str path, bool replaced)
{
	struct copy_node *n = r->index, *parent = NULL;
	struct str name;

	while (n && str_next(&path, '/', &name)) {
		if (str_is(name, "."))
			continue;
		parent = n;
		n = copy_node_find_child(parent, name);
		if (n)
			n->verified = false;
	}
	if (parent && (!n || replaced))
		parent->settled = false;
	if (n && replaced)
		copy_node_clear(n);
	return n;
}

static int open_parent(struct receiver *r, struct str path, const char **name, struct err *e)
{
	size_t start = (size_t)(str_rfind(path, '/') + 1);

	*name = arena_cstr(r->a, str_drop(path, start));
	if (!start || !path_is_name(str_drop(path, start)))
		return err_set(e, EBADMSG, "invalid path");
	return path_open(r->root, arena_cstr(r->a, str_head(path, start)), O_PATH | O_DIRECTORY, 0,
	                 e);
}

static int make_link(struct receiver *r, struct str first, int dir, const char *name, struct err *e)
{
	const char *first_name;
	auto_fd first_dir = open_parent(r, first, &first_name, e);

	if (first_dir < 0)
		return -1;
	invalidate(r, first, false);
	return linkat(first_dir, first_name, dir, name, 0) ? err_sys(e, "link") : 0;
}

static int on_entry(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	const char *name;
	auto_fd dir = open_parent(r, f->path, &name, e);

	if (dir < 0)
		return -1;
	invalidate(r, f->path, true);
	if (f->type == COPY_REMOVE)
		return path_remove_tree(dir, name, e);
	if (f->type == COPY_MKDIR)
		return mkdirat(dir, name, 0700) ? err_sys(e, "create") : 0;
	if (f->type == COPY_LINK)
		return make_link(r, f->data, dir, name, e);
	if (fchdir(dir) || (S_ISLNK(f->mode) ? symlinkat(arena_cstr(r->a, f->data), dir, name)
	                                     : mknodat(dir, name, f->mode & S_IFMT, f->rdev)))
		return err_sys(e, "create");
	return copy_attrs_write(r->a, (struct copy_inode){ -1, name }, f, e);
}

static int open_inode(struct receiver *r, struct str path, int flags, struct stat *st,
                      struct err *e)
{
	const struct copy_node *n;

	fd_close(&r->file);
	r->file = path_open(r->root, arena_cstr(r->a, path), flags | O_NONBLOCK | O_NOCTTY,
	                    flags & O_CREAT ? 0600 : 0, e);
	if (r->file < 0)
		return -1;
	if (fstat(r->file, st) || !(S_ISREG(st->st_mode) || S_ISDIR(st->st_mode)))
		return err_set(e, EBADMSG, "neither a file nor a directory");
	r->file_inode = st->st_ino;
	r->file_patched = false;
	r->dirty = 0;
	n = invalidate(r, path, false);
	r->file_by_blocks = n && copy_stamp_matches(&n->stamp, st) && st->st_size > SMALL_BYTES;
	touch(r, st->st_ino, COPY_TOUCHED_ATTRS);
	return 0;
}

static int on_file(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	struct stat st = { 0 };

	if (open_inode(r, f->path, O_WRONLY | O_CREAT, &st, e))
		return -1;
	r->file_patched = f->patched;
	if (f->patched)
		touch(r, st.st_ino, COPY_TOUCHED_PATCHED);
	if (st.st_size == f->size)
		return 0;
	if (r->checks_ends && f->patched && st.st_size < f->size && st.st_size % PAGE_BYTES)
		r->former_end = st.st_size;
	/* A file that shrinks may grow again before the scan, which then cannot see that. */
	r->file_by_blocks &= st.st_size < f->size;
	touch_file(r);
	return ftruncate(r->file, f->size) ? err_sys(e, "set the size") : 0;
}

/* Lets the disk work while the network does. Small files are cheaper to sync all at once. */
static void start_writeback(struct receiver *r, int64_t least)
{
	if (r->dirty < least)
		return;
	sync_file_range(r->file, 0, 0, SYNC_FILE_RANGE_WRITE);
	r->dirty = 0;
}

static int on_data(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	if (r->file_patched && f->checksum != copy_frame_checksum(f))
		return err_set(e, EBADMSG, "a piece of a file does not match its checksum");
	r->patched_bytes += r->file_patched ? (int64_t)f->data.n : 0;
	touch_range(r, f->offset, (int64_t)f->data.n);
	if (lseek(r->file, f->offset, SEEK_SET) < 0 || fd_write_all(r->file, f->data.p, f->data.n))
		return err_sys(e, "write the copy");
	r->dirty += (int64_t)f->data.n;
	start_writeback(r, DIRTY_BYTES);
	return 0;
}

static int on_hole(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	touch_range(r, f->offset, f->size);
	if (fallocate(r->file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, f->offset, f->size))
		return err_sys(e, "punch a hole");
	return 0;
}

static int on_attrs(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	struct stat st;

	if (r->former_end) /* the next attempt begins by comparing whole files */
		return err_set(
			e, EAGAIN,
			"the old node runs release 0.7.0, which has left out bytes that were "
			"appended; upgrade it, or run `triton datacenter set track-writes off`");
	if ((r->file < 0 && open_inode(r, f->path, O_RDONLY, &st, e)) ||
	    copy_attrs_write(r->a, (struct copy_inode){ r->file, "" }, f, e))
		return -1;
	start_writeback(r, COPY_BLOCK);
	fd_close(&r->file);
	return 0;
}

static int on_tree(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	if ((uint64_t)f->count >= r->copy->count)
		return err_set(e, EBADMSG, "invalid tree number");
	r->root = r->copy->trees[f->count].write_fd;
	r->index = &r->copy->trees[f->count].index;
	return 0;
}

static int send_digest(struct copy *c, struct err *e)
{
	const struct copy_frame f = { .type = COPY_VERIFIED,
		                      .data = str_make(c->digest, COPY_DIGEST) };

	return copy_stream_send(&c->stream, &f, e);
}

static int note_send(struct receiver *r, struct err *e)
{
	struct copy_frame f = { .type = COPY_VERIFIED };

	r->note_length = copy_note_read(r->copy, r->note);
	f.data = str_make(r->note, r->note_length);
	return copy_stream_send(&r->copy->stream, &f, e);
}

static int note_write(struct receiver *r, size_t length, struct err *e)
{
	return copy_note_write(r->copy, str_make(r->note, length), e);
}

/* The tree has no note while it changes. */
static int note_begin(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	r->patching = f->data.n > 0;
	if (f->path.n > NOTE_MAX ||
	    (r->patching && !str_eq(f->data, str_make(r->note, r->note_length))))
		return err_set(e, EBADMSG, "the changes are to another snapshot");
	r->note_length = f->path.n;
	bytes_copy(r->note, f->path.p, f->path.n);
	return note_write(r, 0, e) || (!r->patching && copy_discard(r->copy, e)) ? -1 : 0;
}

static int on_begin(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	struct copy_frame have = { 0 };
	struct copy *c = r->copy;

	r->checks_ends = !c->archive && f->version < COPY_SENDER_VERSION;
	if (c->has_note && note_begin(r, f, e))
		return -1;
	if (r->patching)
		return 0;
	if (copy_measure(c, &have, e) ||
	    copy_check_room(r->copy, f->size - have.size - c->reclaimable, f->count - have.count,
	                    e))
		return -1;
	if (c->archive)
		return 0;
	if (copy_scan(c, (struct copy_scan_options){ .touched = &r->touched }, e) ||
	    send_digest(c, e))
		return -1;
	for (size_t i = 0; i < c->count; i++)
		if (copy_index_send(&c->trees[i].index, &c->stream, e))
			return -1;
	return copy_stream_flush(&c->stream, e);
}

/* syncfs(2) also waits for other tenants' data, which a short last pass should not. */
static int on_end(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	struct copy_scan_options options = { .touched = &r->touched };

	options.sync = r->synced && r->touched_inodes <= FSYNC_MAX;
	if (!r->patching && copy_scan(r->copy, options, e))
		return -1;
	if (r->copy->archive && !r->patching &&
	    (f->size != r->patched_bytes ||
	     !str_eq(f->data, str_make(r->copy->digest, COPY_DIGEST))))
		return err_set(e, EBADMSG,
		               "the restored files do not match the archive's checksum");
	if (r->copy->count && !options.sync && syncfs(r->root))
		return err_sys(e, "sync the copy");
	if (r->copy->has_note && note_write(r, r->note_length, e))
		return -1;
	r->synced = true;
	map_release(&r->touched);
	r->touched_inodes = 0;
	return send_digest(r->copy, e);
}

static int apply(struct receiver *r, const struct copy_frame *f, struct err *e)
{
	static int (*const handlers[])(struct receiver *, const struct copy_frame *,
	                               struct err *) = {
		[COPY_BEGIN] = on_begin, [COPY_TREE] = on_tree,   [COPY_REMOVE] = on_entry,
		[COPY_MKDIR] = on_entry, [COPY_FILE] = on_file,   [COPY_DATA] = on_data,
		[COPY_HOLE] = on_hole,   [COPY_ATTRS] = on_attrs, [COPY_SPECIAL] = on_entry,
		[COPY_LINK] = on_entry,  [COPY_END] = on_end,
	};

	if (f->type < COPY_BEGIN || f->type > COPY_END || f->size < 0 || f->count < 0 ||
	    r->begun == (f->type == COPY_BEGIN) ||
	    (!r->copy->count && f->type != COPY_BEGIN && f->type != COPY_END))
		return err_set(e, EBADMSG, "invalid frame of type %u", f->type);
	r->begun = true;
	if (handlers[f->type](r, f, e))
		return f->path.n ? err_wrap(e, "%s", path_printable(r->a, f->path).p) : -1;
	r->unchecked += f->data.n + 4096;
	if (r->unchecked < CHECK_BYTES)
		return 0;
	r->unchecked = 0;
	return copy_check_room(r->copy, 0, 0, e);
}

static int report_busy(struct copy *c, struct err *e)
{
	return copy_stream_send(&c->stream, &(struct copy_frame){ .type = COPY_BUSY }, e);
}

int copy_receive(struct copy *c, struct err *e)
{
	struct receiver r = {
		.copy = c,
		.a = &c->stream.arena,
		.index = c->count ? &c->trees[0].index : NULL,
		.root = c->count ? c->trees[0].write_fd : -1,
		.file = -1,
	};
	struct copy_frame f;
	int rc;

	c->report = report_busy;
	if (c->has_note && note_send(&r, e))
		return -1;
	do
		rc = copy_stream_get(&c->stream, &f, e) || apply(&r, &f, e);
	while (!rc && !(c->archive && f.type == COPY_END));
	fd_close(&r.file);
	map_release(&r.touched);
	if (!rc || (e->code == ECONNRESET && !c->archive))
		return 0;
	if (c->archive && (e->code == ECONNRESET || e->code == EBADMSG)) {
		e->code = EBADMSG;
		err_wrap(e, "the archive is damaged or incomplete");
	}
	copy_send_error(c, e);
	return -1;
}
