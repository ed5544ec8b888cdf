/* One pass of volume/copy/pack.h over a tree that may be changing. An entry is not read again
 * while it has its stamp (volume/copy/stamp.h). */
#include "volume/copy/packer.h"

#include "base/clock.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#define LARGE_BYTES (1 << 20)  /* a smaller file is read sooner than cloned */
#define WAIT_BYTES  (16 << 20) /* a larger one is waited for, rather than read twice */
#define CLONE_SLICE (16 << 20)

int packer_report(struct packer *p, struct err *e)
{
	if (p->deadline_ms && clock_mono_ms() >= p->deadline_ms)
		return err_set(e, ETIME, "the pass has run out of time");
	return copy_report(p->copy, e);
}

/* --- contents --- */

struct manifest_block packer_describe_block(const struct file_block *from)
{
	struct manifest_block b = { .offset = from->offset };

	for (int64_t start = 0, end; file_block_run(from, &start, &end); start = end)
		for (int64_t page = start / MANIFEST_PAGE; page * MANIFEST_PAGE < end; page++)
			b.pages |= UINT64_C(1) << page;
	memcpy(b.hash, from->hash, COPY_HASH);
	return b;
}

int packer_place_block(struct packer *p, struct file_block *from, const struct manifest_block *old,
                       struct manifest_block *out, struct err *e)
{
	if (!file_block_is_zeros(from)) {
		if (old->offset == from->offset && memcmp(old->hash, from->hash, COPY_HASH) == 0 &&
		    packer_can_keep(p, old)) {
			*out = *old;
			return 0;
		}
		if (block_reader_load(p->copy->reader, from, e))
			return -1;
	}
	*out = packer_describe_block(from);
	return file_block_is_zeros(from) ? 0 : packer_place(p, out, from->data, e);
}

/* As manifest_begin_blocks() and manifest_next_block() of p->old, wherever the blocks are. */
static int old_begin(struct packer *p, struct err *e)
{
	shelf_reader_release(&p->shelved);
	p->shelved = shelf_read(&p->shelf, p->old.frame.run);
	return manifest_begin_blocks(&p->old, e);
}

static int old_next(struct packer *p, struct manifest_stack *out, struct err *e)
{
	return shelf_next(&p->shelved, out, e) ?: manifest_next_block(&p->old, out, e);
}

static uint64_t old_version(const struct packer *p)
{
	const struct shelf_run *run = shelf_run(&p->shelf, p->old.frame.run);

	return run ? run->version : p->old.frame.version;
}

static int block_put(struct packer *p, const struct manifest_stack *b, struct err *e)
{
	p->copy->progress.done = p->bytes;
	return packer_put_block(p, b, e) ?: packer_report(p, e);
}

/* `had`: p->old is at the entry of this file. */
static int blocks_read(struct packer *p, struct block_range range, bool had, struct err *e)
{
	struct manifest_stack old = { .layers[0].offset = -1 }, b = { 0 };
	struct file_block *from;
	int more = had, rc;

	if (had && old_begin(p, e))
		return -1;
	range.to = p->size;
	block_reader_start(copy_reader(p->copy), range);
	while ((rc = block_reader_next(p->copy->reader, &from, e)) > 0) {
		while (more > 0 && old.layers->offset < from->offset)
			more = old_next(p, &old, e);
		if (more < 0 || packer_place_block(p, from, old.layers, b.layers, e) ||
		    block_put(p, &b, e))
			return -1;
	}
	while (!rc && more > 0)
		more = old_next(p, &old, e);
	return rc ?: more;
}

/* `out` stays as it is if the block has become a hole. */
static int block_read_again(struct packer *p, int fd, const struct manifest_block *old,
                            struct manifest_block *out, struct err *e)
{
	const struct block_range range = { .fd = fd,
		                           .from = old->offset,
		                           .to = MIN(old->offset + COPY_BLOCK, p->size) };
	struct file_block *from;
	int rc;

	block_reader_start(copy_reader(p->copy), range);
	rc = block_reader_next(p->copy->reader, &from, e);
	return rc > 0 ? packer_place_block(p, from, old, out, e) : rc;
}

static bool can_keep_all(const struct packer *p, const struct manifest_stack *s)
{
	for (size_t i = 0; i <= s->patches; i++)
		if (!packer_can_keep(p, &s->layers[i]))
			return false;
	return true;
}

/* With a `name`, those whose packs are gone or retired are read from that file again. If it has
 * changed meanwhile, the next pass sees that. */
static int blocks_keep(struct packer *p, int dir, const char *name, struct err *e)
{
	struct manifest_stack b;
	auto_fd fd = -1;
	struct stat st = { .st_mode = S_IFREG };
	int more = old_begin(p, e);

	while (more >= 0 && (more = old_next(p, &b, e)) > 0) {
		const struct manifest_block old = b.layers[0];

		/* A file that is left for later may have shrunk. */
		if (old.offset >= p->size || (b.patches && p->size - old.offset < COPY_BLOCK))
			continue;
		if (name && !can_keep_all(p, &b)) {
			int rc = fd < 0 ? copy_reopen(dir, name, &st, &fd, e) : 0;

			p->changes++;
			manifest_stack_reset(&b, (struct manifest_block){ .offset = old.offset });
			if (p->shelving) /* this reading is not by the tracker's rule */
				p->shelving->version = 0;
			if (rc == VANISHED)
				name = NULL;
			else if (rc || block_read_again(p, fd, &old, b.layers, e))
				return -1;
		}
		if (block_put(p, &b, e))
			return -1;
	}
	return more;
}

/* --- regular files --- */

/* A file's place among the clones. */
struct clone_slot {
	uint64_t offset, room;
	int64_t counted; /* its part of packer.cloned_bytes */
};

/* A write to a cloned block takes room in the file's quota beside the old block (os/quota.h). So
 * the clones of a run may be half as large as the quota's free room: every block can be overwritten
 * at once, and the files can still grow by as much. For a tree with a quota, statfs(2) tells that.
 */
static bool clone_fits(struct packer *p, struct clone_slot *slot, int64_t size)
{
	const int64_t more = MAX(size - slot->counted, 0);
	struct statfs tree, disk;

	if (fstatfs(p->copy->trees->read_fd, &tree) || fstatfs(p->files.clones, &disk))
		return false;
	if (tree.f_blocks >= disk.f_blocks)
		return true;
	if (more > (int64_t)(tree.f_bavail * tree.f_bsize / 2) - p->cloned_bytes)
		return false;
	slot->counted += more;
	p->cloned_bytes += more;
	return true;
}

/* Makes the file's slot among the clones equal to its first `size` bytes, and returns where that
 * is, or 0. The file's writers wait for each call, so a live pass goes in slices. */
static int64_t clone_update(struct packer *p, int fd, const struct stat *st, int64_t size)
{
	const uint64_t id[] = { st->st_dev, st->st_ino };
	struct str inode = str_make(id, sizeof id);
	struct clone_slot *slot = map_get(&p->slots, inode);
	uint64_t whole = (uint64_t)(size - size % st->st_blksize), tail = (uint64_t)size - whole;
	uint64_t slice =
		p->order == PACK_LIVE ? (whole / CLONE_SLICE / 4096 + 1) * CLONE_SLICE : whole;

	if (!slot) {
		slot = arena_new(&p->arena, struct clone_slot);
		map_put(&p->slots, inode, slot);
	}
	if (!clone_fits(p, slot, st->st_size))
		return 0;
	if (slot->room < (uint64_t)size) {
		const uint64_t room = ((uint64_t)st->st_size / COPY_BLOCK + 1) * COPY_BLOCK * 2;

		if (MAX(p->slots_end + COPY_BLOCK, room) >> 61)
			return 0;
		slot->offset = p->slots_end + COPY_BLOCK;
		slot->room = room;
		p->slots_end = slot->offset + room;
	}
	for (uint64_t at = 0; at < whole; at += slice)
		if (ioctl(p->files.clones, (int)FICLONERANGE,
		          &(struct file_clone_range){ fd, at, MIN(slice, whole - at),
		                                      slot->offset + at }))
			return 0;
	if (!whole || tail > COPY_BLOCK ||
	    pread(fd, p->block, tail, (off_t)whole) != (ssize_t)tail ||
	    pwrite(p->files.clones, p->block, tail, (off_t)(slot->offset + whole)) != (ssize_t)tail)
		return 0;
	return (int64_t)slot->offset;
}

/* Once in a run, and only while the file does not change: that is cheaper than reading it twice. */
static void await_rest(struct packer *p, int fd, struct stat *st)
{
	const long ctime_ns = st->st_ctim.tv_nsec;

	p->waited = true;
	for (int ms = 0; ms <= 1000 && !copy_is_at_rest(st) && st->st_ctim.tv_nsec == ctime_ns;
	     ms += 50) {
		poll(NULL, 0, 50);
		fstat(fd, st);
	}
}

/* A large file without a stamp must be dealt with during the freeze anyway. If it cannot be cloned,
 * one reading now leaves less to put aside then. A first snapshot reads it twice, since much
 * changes while all of it is stored. XFS passes quickly over the extents that two files share
 * already, so a clone now shortens the one in the freeze. */
static bool is_left_for_freeze(struct packer *p, int fd, const struct stat *st)
{
	if (st->st_size <= LARGE_BYTES)
		return false;
	if (!clone_update(p, fd, st, LARGE_BYTES))
		return !p->rehearses && p->passes >= (p->known ? 1 : 2);
	if (copy_write_back(fd) && p->fs.f_type == XFS_SUPER_MAGIC)
		clone_update(p, fd, st, st->st_size);
	return true;
}

static bool changes_ask(struct packer *p, int fd, const struct stat *st, bool settled,
                        uint64_t version, struct file_changes *out)
{
	const int64_t tree_bytes = MAX(p->copy->progress.total, p->bytes + st->st_blocks * 512);
	struct copy_tracking *t = &p->copy->tracking;

	return tracking_covers(t, st, !settled || version, tree_bytes) &&
	       tracking_ask(t, fd, version, p->order != PACK_LIVE, out);
}

/* The file still has its stamp. While writes are tracked, a large one goes on the shelf. */
static int put_recalled(struct packer *p, struct copy_frame *f, int dir, const char *name,
                        const struct stat *st, struct err *e)
{
	const struct shelf_run run = { .size = f->size,
		                       .bytes = MIN(st->st_size, st->st_blocks * 512),
		                       .version = f->version };

	if (f->run)
		return packer_put_entry(p, f, e) ?: manifest_next_entry(&p->old, e);
	if (tracking_is_on(&p->copy->tracking) && (f->version || f->size > WAIT_BYTES))
		f->run = shelf_begin(&p->shelf, run);
	f->version = 0;
	if (packer_put_entry(p, f, e))
		return -1;
	p->shelving = shelf_run(&p->shelf, f->run);
	return blocks_keep(p, dir, name, e);
}

static int put_file(struct packer *p, struct copy_frame *f, int fd, struct stat *st, bool had,
                    struct err *e)
{
	bool live = p->order == PACK_LIVE, postponed, tracked;
	const int64_t since_ms = clock_mono_ms() - p->live_only_ms;
	auto_changes changes = { 0 };
	struct copy_stamp stamp;
	int rc;

	if (live && !p->waited && st->st_size > WAIT_BYTES && !copy_is_at_rest(st))
		await_rest(p, fd, st);
	stamp = copy_stamp_of(st);
	if (live && copy_is_at_rest(st) && copy_settle(p->copy, fd, st))
		f->stamp = str_make(&stamp, sizeof stamp);
	if (p->order == PACK_FROZEN && st->st_size > LARGE_BYTES)
		f->offset = clone_update(p, fd, st, st->st_size);
	tracked = !f->offset &&
	          changes_ask(p, fd, st, f->stamp.n, had ? old_version(p) : 0, &changes);
	if (p->order == PACK_FROZEN_TRACKED && !tracked && st->st_size > LARGE_BYTES)
		f->offset = clone_update(p, fd, st, st->st_size);
	p->holds_clones |= f->offset > 0;
	postponed = f->offset || (live && !tracked && !f->stamp.n && is_left_for_freeze(p, fd, st));
	p->live_only_ms = clock_mono_ms() - since_ms;
	f->size = st->st_size;
	f->patched = postponed && had && p->old.frame.patched;
	if (copy_attrs_read(&p->scratch, (struct copy_inode){ fd, "" }, st, f, e))
		return -1;
	if (tracked) {
		rc = packer_put_tracked(p, f, fd, st, &changes, had, e);
		if (p->read_whole || p->fs.f_type == XFS_SUPER_MAGIC) /* there it can be cloned */
			p->live_only_ms = clock_mono_ms() - since_ms;
		return rc;
	}
	if (packer_put_entry(p, f, e))
		return -1;
	if (postponed)
		return had ? blocks_keep(p, -1, NULL, e) : 0;
	rc = blocks_read(p, (struct block_range){ .fd = fd, .file = st }, had, e);
	if (f->stamp.n) /* it need not be read again */
		p->live_only_ms = clock_mono_ms() - since_ms;
	return rc;
}

/* --- entries --- */

static int put_children(struct packer *p, int fd, int64_t depth, struct err *e);

/* A stamp vouches for a patched file only as far as the tracker does. */
static bool is_in_doubt(const struct packer *p, const struct copy_frame *old)
{
	const struct shelf_run *run = shelf_run(&p->shelf, old->run);
	const uint32_t doubts = p->copy->tracking.doubts;

	return old->patched && (run ? run->doubts != doubts : p->audits || doubts);
}

/* The entry that p->old is at, if the file still has its stamp. Only the access time may differ. */
static bool recall(struct packer *p, const struct stat *st, struct copy_frame *f)
{
	const struct copy_frame *old = &p->old.frame;
	const struct copy_stamp stamp = copy_stamp_of(st);

	if (!p->stamps_hold || is_in_doubt(p, old) ||
	    !str_eq(old->stamp, str_make(&stamp, sizeof stamp)) || old->mode != st->st_mode ||
	    (S_ISREG(st->st_mode) && old->size != st->st_size))
		return false;
	*f = *old;
	f->atime_s = st->st_atim.tv_sec;
	f->atime_ns = st->st_atim.tv_nsec;
	p->differs |= f->atime_s != old->atime_s || f->atime_ns != old->atime_ns;
	return true;
}

/* Of a directory, or with `fd` -1 of a special file. */
static int describe(struct packer *p, struct copy_frame *f, int dir, int fd, const struct stat *st,
                    struct err *e)
{
	const struct copy_stamp stamp = copy_stamp_of(st);
	const char *name = f->path.p;
	ssize_t length;

	if (copy_is_at_rest(st))
		f->stamp = arena_str(&p->scratch, str_make(&stamp, sizeof stamp));
	length = S_ISLNK(st->st_mode) ? readlinkat(dir, name, p->block, COPY_BLOCK) : 0;
	if (length < 0)
		return errno == ENOENT || errno == EINVAL ? VANISHED : err_sys(e, "read the link");
	f->data = str_make(p->block, (size_t)length);
	if (fd < 0 && fchdir(dir))
		return err_sys(e, "enter its directory");
	if (copy_attrs_read(&p->scratch, (struct copy_inode){ fd, name }, st, f, e))
		return e->code == ENOENT ? VANISHED : -1;
	return 0;
}

/* Puts an entry and all below it. `had`: p->old is at an entry of that name; unless this one has
 * vanished, p->old passes that. */
static int put_inode(struct packer *p, struct copy_frame f, int dir, struct stat *st, bool had,
                     struct err *e)
{
	const char *name = f.count ? f.path.p : ".";
	bool is_dir = S_ISDIR(st->st_mode), is_file = S_ISREG(st->st_mode);
	bool alike = had && (p->old.frame.mode & S_IFMT) == (st->st_mode & S_IFMT);
	bool known = alike && recall(p, st, &f);
	auto_fd fd = -1;
	int rc = is_dir || (is_file && !known) ? copy_reopen(dir, name, st, &fd, e) : 0;

	p->changes += !known;
	if (had && !known)
		span_note_change(p);
	if (is_file && known && !f.run && !f.version && !f.patched && f.size <= WAIT_BYTES
	            ? span_extend(p, dir, f.path, st, e)
	            : span_close(p, e))
		return -1;
	if (!rc && !known && !is_file)
		rc = describe(p, &f, dir, fd, st, e);
	if (rc || (had && !alike && manifest_skip(&p->old, e)))
		return rc ?: -1;
	if (is_file && !known)
		return put_file(p, &f, fd, st, alike, e);
	if (is_file)
		return put_recalled(p, &f, dir, name, st, e);
	if (packer_put_entry(p, &f, e) || (alike && manifest_next_entry(&p->old, e)))
		return -1;
	return is_dir ? put_children(p, fd, f.count + 1, e) : 0;
}

static int put_name(struct packer *p, struct copy_frame f, int dir, struct err *e)
{
	bool had = manifest_is_at(&p->old, f.count) && str_eq(p->old.frame.path, f.path);
	struct stat st;
	bool linked;
	uint64_t id[2];
	char *first;
	int rc;

	if (fstatat(dir, f.path.p, &st, AT_SYMLINK_NOFOLLOW))
		return errno == ENOENT ? VANISHED : err_sys(e, "stat");
	id[0] = st.st_dev;
	id[1] = st.st_ino;
	linked = st.st_nlink > 1 && !S_ISDIR(st.st_mode);
	first = linked ? map_get(&p->links, str_make(id, sizeof id)) : NULL;
	if (first) {
		f.data = str_of(first);
		p->changes += !had || p->old.frame.mode || !str_eq(p->old.frame.data, f.data);
		if (had)
			span_note_change(p);
		if (span_close(p, e) || (had && manifest_skip(&p->old, e)))
			return -1;
		return packer_put_entry(p, &f, e);
	}
	rc = put_inode(p, f, dir, &st, had, e);
	if (!rc && linked)
		map_put(&p->links, str_make(id, sizeof id),
		        (char *)arena_str(&p->first_paths, buf_as_str(&p->path)).p);
	return rc;
}

/* Passes the old entries of a directory that come before `name`, or without one all. */
static int skip_removed(struct packer *p, int64_t depth, const struct str *name, struct err *e)
{
	for (; manifest_is_at(&p->old, depth) && (!name || str_cmp(p->old.frame.path, *name) < 0);
	     p->changes++) {
		span_note_change(p);
		if (manifest_skip(&p->old, e))
			return -1;
	}
	return 0;
}

/* After an error p->path stays that of the culprit. */
static int put_children(struct packer *p, int fd, int64_t depth, struct err *e)
{
	size_t parent = p->path.n;
	auto_arena a = ARENA_INIT;
	struct strs names;

	if (path_list(&a, fd, ".", &names, e) && e->code != ENOENT)
		return -1;
	for (struct str *name = names.v, *end = name + names.n; name < end; name++) {
		const struct copy_frame f = { .type = COPY_ENTRY, .count = depth, .path = *name };
		int rc;

		if (depth == 1 && strs_has(&p->copy->trees->skip, *name))
			continue;
		rc = skip_removed(p, depth, name, e);
		if (!rc && manifest_is_at(&p->old, depth) && str_eq(p->old.frame.path, *name))
			rc = span_copy(p, fd, (struct strs){ name, (size_t)(end - name) }, e);
		if (rc < 0 || (rc && packer_report(p, e)))
			return -1;
		if (rc) {
			name += rc - 1;
			continue;
		}
		arena_reset(&p->scratch, COPY_BLOCK);
		buf_char(&p->path, '/');
		buf_str(&p->path, *name);
		if (!buf_ok(&p->path))
			return err_set(e, ENAMETOOLONG, "a path is longer than %d bytes",
			               COPY_PATH_MAX);
		rc = put_name(p, f, fd, e);
		if (rc < 0 || packer_report(p, e))
			return -1;
		p->changes += rc == VANISHED;
		p->path.n = parent;
	}
	return span_close(p, e) ?: skip_removed(p, depth, NULL, e);
}

int packer_walk(struct packer *p, struct err *e)
{
	const struct copy_frame root = { .type = COPY_ENTRY };
	int fd = p->copy->trees->read_fd, rc;
	struct stat st;

	p->path.n = 0;
	buf_char(&p->path, '.');
	rc = fstat(fd, &st) || fstatfs(fd, &p->fs)
	             ? err_sys(e, "stat")
	             : put_inode(p, root, fd, &st, manifest_is_at(&p->old, 0), e);
	map_release(&p->links);
	arena_release(&p->first_paths);
	if (rc == VANISHED)
		return err_set(e, ENOENT, "the files were removed");
	if (rc && e->code != ECONNRESET)
		err_wrap(e, "%s", path_printable(&p->scratch, str_make(p->path.p, p->path.n)).p);
	return rc;
}

/* A clone goes as soon as it is read: until then, each write to its file is a copy on write. */
int packer_rewrite(struct packer *p, struct err *e)
{
	while (p->old.frame.type == COPY_ENTRY) {
		const struct block_range clone = { .fd = p->files.clones,
			                           .base = p->old.frame.offset };
		struct copy_frame f = p->old.frame;
		int rc;

		f.offset = f.run = 0;
		f.version = old_version(p);
		f.patched &= !clone.base || !p->holds_clones;
		arena_reset(&p->scratch, COPY_BLOCK);
		if (packer_put_entry(p, &f, e) || copy_report(p->copy, e))
			return -1;
		if (!S_ISREG(f.mode))
			rc = manifest_next_entry(&p->old, e);
		else if (!clone.base || !p->holds_clones)
			rc = blocks_keep(p, -1, NULL, e);
		else if ((rc = blocks_read(p, clone, true, e)) == 0)
			fallocate(clone.fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, clone.base,
			          roundup(f.size, COPY_BLOCK));
		if (rc)
			return -1;
	}
	return 0;
}
