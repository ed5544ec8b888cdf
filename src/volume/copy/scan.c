/* Compares trees with their indexes. The sender's trees may change at any moment; its index still
 * describes exactly what was sent, so the next pass repairs whatever this one got wrong. The
 * receiver is the only writer of its trees, so it visits only what it has written to. */
#include "volume/copy/parts.h"

#include "codec/rec.h"
#include "os/path.h"
#include "volume/copy/manifest.h"
#include "volume/copy/page_sums.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

struct first_link {
	struct str path;
	bool created;
};

struct scan {
	struct copy *copy;
	struct copy_scan_options options;
	struct buf path;  /* "./a/b" */
	struct map links; /* device and inode -> struct first_link */
	struct arena arena, scratch;
	struct sha256 *sum; /* if it keeps no index: the digest, which grows as it goes */
	char *block;
	bool patched;    /* the open file */
	int64_t changes; /* frames so far */
	int64_t linked;  /* files with several names, so far */
};

static int emit(struct scan *s, struct copy_frame f, struct err *e)
{
	if (s->options.touched)
		return 0;
	s->changes++;
	if (f.type == COPY_FILE)
		s->patched = f.patched;
	if (f.type == COPY_DATA && s->patched)
		f.checksum = copy_frame_checksum(&f);
	if (f.type == COPY_DATA)
		s->copy->progress.sent += (int64_t)f.data.n;
	else
		f.path = buf_as_str(&s->path);
	return copy_stream_put(&s->copy->stream, &f, e);
}

static bool same_time(struct timespec a, struct timespec b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

/* Records the attributes in `n`. True if they are new. */
static bool attrs_update(struct scan *s, struct copy_node *n, struct copy_frame f)
{
	struct copy_node old = *n;

	n->atime = (struct timespec){ f.atime_s, f.atime_ns };
	f.atime_s = f.atime_ns = 0;
	copy_hash(rec_encode_arena(&s->scratch, copy_frame_fields, &f), n->attrs);
	return memcmp(old.attrs, n->attrs, COPY_HASH) != 0 || !same_time(old.atime, n->atime);
}

static int replace(struct scan *s, struct copy_node *n, enum copy_kind kind, struct err *e)
{
	bool existed = n->kind != COPY_ABSENT;

	copy_node_clear(n);
	n->kind = kind;
	n->created = true;
	return existed ? emit(s, (struct copy_frame){ .type = COPY_REMOVE }, e) : 0;
}

static bool is_unchanged(const struct copy_node *n, const struct stat *st)
{
	return n->settled && copy_stamp_matches(&n->stamp, st);
}

static void remember(struct copy_node *n, const struct stat *st, bool settled)
{
	n->settled = settled;
	n->stamp = copy_stamp_of(st);
}

static size_t touch_of(const struct scan *s, const struct stat *st)
{
	return s->options.touched
	               ? map_count(s->options.touched, str_make(&st->st_ino, sizeof st->st_ino))
	               : COPY_UNTOUCHED;
}

/* `modified`: the receiver has written to it, which changed its times. */
static int scan_attrs(struct scan *s, struct copy_node *n, int fd, const struct stat *st,
                      bool modified, struct err *e)
{
	struct copy_frame f = { .type = COPY_ATTRS };

	if (copy_attrs_read(&s->scratch, (struct copy_inode){ fd, "" }, st, &f, e))
		return -1;
	if (s->options.sync && touch_of(s, st) && fsync(fd))
		return err_sys(e, "sync");
	return attrs_update(s, n, f) || modified ? emit(s, f, e) : 0;
}

/* --- regular files --- */

struct contents {
	struct copy_node old; /* only its blocks */
	size_t old_at;
	/* The receiver's. */
	const struct map *touched;
	uint64_t inode;
	int64_t intact_end; /* a change of size has not reached the blocks before it */
	size_t known_at;
};

/* The receiver reads back only the blocks that it has written to. */
static const unsigned char *untouched_hash(void *ctx, int64_t offset)
{
	struct contents *c = ctx;
	const struct copy_block_key key = { c->inode, offset };
	const struct copy_block *blocks = c->old.blocks;

	while (c->known_at < c->old.nblocks && blocks[c->known_at].offset < offset)
		c->known_at++;
	if (c->known_at == c->old.nblocks || blocks[c->known_at].offset != offset ||
	    offset >= c->intact_end || map_count(c->touched, str_make(&key, sizeof key)))
		return NULL;
	return blocks[c->known_at].hash;
}

/* Punches out the receiver's remaining blocks that begin before `offset`. */
static int blocks_drop(struct scan *s, struct contents *c, int64_t offset, struct err *e)
{
	for (; c->old_at < c->old.nblocks && c->old.blocks[c->old_at].offset < offset;
	     c->old_at++) {
		struct copy_frame f = { .type = COPY_HOLE, .size = COPY_BLOCK };

		f.offset = c->old.blocks[c->old_at].offset;
		if (emit(s, f, e))
			return -1;
	}
	return 0;
}

static int block_send(struct scan *s, struct contents *c, struct file_block *b, struct err *e)
{
	if (blocks_drop(s, c, b->offset, e))
		return -1;
	if (c->old_at < c->old.nblocks && c->old.blocks[c->old_at].offset == b->offset) {
		bool same = memcmp(c->old.blocks[c->old_at].hash, b->hash, COPY_HASH) == 0;

		if (same || file_block_bytes(b) == b->length)
			c->old_at++;
		else if (blocks_drop(s, c, b->offset + 1, e))
			return -1;
		if (same)
			return 0;
	}
	if (block_reader_load(s->copy->reader, b, e))
		return -1;
	for (int64_t start = 0, end; file_block_run(b, &start, &end); start = end) {
		struct copy_frame f = { .type = COPY_DATA, .offset = b->offset + start };

		f.data = str_make(b->data + start, (size_t)(end - start));
		if (emit(s, f, e))
			return -1;
	}
	return 0;
}

static int blocks_scan(struct scan *s, struct contents *c, struct copy_node *n, struct err *e)
{
	struct file_block *b;
	int more;

	while ((more = block_reader_next(s->copy->reader, &b, e)) > 0) {
		struct copy_block indexed = { .offset = b->offset };

		if (!s->options.touched && block_send(s, c, b, e))
			return -1;
		if (n->sums)
			page_sums_write(n->sums, b->offset, str_make(b->data, (size_t)b->length));
		memcpy(indexed.hash, b->hash, COPY_HASH);
		copy_node_add_block(n, &indexed);
		s->copy->progress.done += file_block_bytes(b);
		if (copy_report(s->copy, e))
			return -1;
	}
	return more ?: blocks_drop(s, c, n->size, e);
}

/* `by_blocks`: the index is right but for what the receiver has noted as touched. */
static int scan_contents(struct scan *s, struct copy_node *n, int fd, const struct stat *st,
                         bool by_blocks, const struct page_set *pages, struct err *e)
{
	struct contents c = { .old = { .blocks = n->blocks, .nblocks = n->nblocks },
		              .touched = s->options.touched,
		              .inode = st->st_ino,
		              .intact_end = MIN(n->size, st->st_size) };
	struct block_range range = { .fd = fd, .to = st->st_size, .ctx = &c, .pages = pages };
	int rc;

	if (n->size != st->st_size)
		c.intact_end -= c.intact_end % COPY_BLOCK;
	if (by_blocks)
		range.known_hash = untouched_hash;
	if (!s->options.touched && !s->copy->archive && !pages)
		range.file = st;
	page_sums_free(n->sums);
	n->sums = pages ? page_sums_new() : NULL;
	n->size = st->st_size;
	n->blocks = NULL;
	n->nblocks = 0;
	block_reader_start(copy_reader(s->copy), range);
	rc = emit(s,
	          (struct copy_frame){ .type = COPY_FILE, .size = n->size, .patched = n->patched },
	          e) ||
	     blocks_scan(s, &c, n, e);
	copy_node_release(&c.old);
	return rc ? -1 : 0;
}

/* --- regular files whose changes are tracked --- */

/* A changed block gets a hash that matches nothing, in case the whole file is read later. */
static void blocks_invalidate(struct copy_node *n, const struct page_set *changed)
{
	struct copy_node old = { .blocks = n->blocks, .nblocks = n->nblocks };
	struct copy_block unknown = { 0 };
	size_t at = 0;

	memset(unknown.hash, 0xff, COPY_HASH);
	n->blocks = NULL;
	n->nblocks = 0;
	for (int64_t word = 0; unknown.offset < n->size; word++) {
		unknown.offset = page_set_next_word(changed, &word)
		                         ? MIN(word * COPY_BLOCK, n->size)
		                         : n->size;
		for (; at < old.nblocks && old.blocks[at].offset <= unknown.offset; at++)
			if (old.blocks[at].offset < unknown.offset)
				copy_node_add_block(n, &old.blocks[at]);
		if (unknown.offset < n->size)
			copy_node_add_block(n, &unknown);
	}
	copy_node_release(&old);
}

struct page_sender {
	struct scan *scan;
	struct copy_node *node;
};

static int pages_send(void *ctx, int64_t offset, uint64_t pages, char *block, struct err *e)
{
	const struct manifest_block b = { .offset = offset, .pages = pages };
	const struct page_sender *to = ctx;
	const int64_t size = to->node->size;

	for (int64_t start = 0, end; manifest_block_run(&b, size, &start, &end); start = end) {
		struct copy_frame f = { .type = COPY_DATA, .offset = offset + start };

		f.data = str_make(block + start, (size_t)(end - start));
		page_sums_write(to->node->sums, f.offset, f.data);
		if (emit(to->scan, f, e))
			return -1;
	}
	return copy_report(to->scan->copy, e);
}

static int changes_send(struct scan *s, struct copy_node *n, int fd, const struct file_changes *c,
                        struct err *e)
{
	auto_page_set data = { 0 }, holes = { 0 };
	uint64_t pages;

	n->patched = true;
	n->size = c->size;
	page_sums_punch(n->sums, n->size, INT64_MAX);
	blocks_invalidate(n, &c->changed);
	for (int64_t word = 0; (pages = page_set_next_word(&c->changed, &word)); word++) {
		page_set_add_word(&data, word, pages & page_set_word(&c->placed, word));
		page_set_add_word(&holes, word, pages & ~page_set_word(&c->placed, word));
	}
	if (emit(s, (struct copy_frame){ .type = COPY_FILE, .size = n->size, .patched = true }, e))
		return -1;
	for (int64_t from = 0, to; page_set_next_run(&holes, PAGE_END, &from, &to); from = to) {
		const struct copy_frame f = { .type = COPY_HOLE,
			                      .offset = from * PAGE_BYTES,
			                      .size = (to - from) * PAGE_BYTES };

		page_sums_punch(n->sums, f.offset, f.offset + f.size);
		if (f.offset < n->size && emit(s, f, e))
			return -1;
	}
	return pages_read(fd, &data, s->block, pages_send, &(struct page_sender){ s, n }, e);
}

/* --- either kind --- */

static int contents_send(struct scan *s, struct copy_node *n, int fd, struct stat *st,
                         struct err *e)
{
	struct copy_tracking *t = &s->copy->tracking;
	auto_changes changes = { 0 };
	bool tracked = tracking_covers(t, st, !n->settled || n->version, s->copy->progress.total) &&
	               tracking_ask(t, fd, n->version, s->options.last, &changes);

	n->version = tracked ? changes.version : 0;
	n->doubts = t->doubts;
	if (!tracked)
		return scan_contents(s, n, fd, st, false, NULL, e);
	st->st_size = changes.size;
	if (!changes.known)
		return scan_contents(s, n, fd, st, false, &changes.placed, e);
	s->copy->progress.done += MIN(st->st_size, st->st_blocks * 512);
	return changes_send(s, n, fd, &changes, e);
}

static int contents_read_back(struct scan *s, struct copy_node *n, int fd, const struct stat *st,
                              bool by_blocks, struct err *e)
{
	by_blocks &= !n->patched;
	n->patched = touch_of(s, st) == COPY_TOUCHED_PATCHED;
	if (!n->patched)
		return scan_contents(s, n, fd, st, by_blocks, NULL, e);
	n->size = st->st_size;
	return 0;
}

/* The receiver is the only writer of its trees. */
static bool settle(const struct scan *s, int fd, const struct stat *st)
{
	return s->options.touched || (!s->options.last && copy_settle(s->copy, fd, st));
}

static bool is_same_file(const struct copy_node *n, const struct stat *st)
{
	return n->settled && n->stamp.inode == (int64_t)st->st_ino;
}

static bool contents_known(const struct scan *s, const struct copy_node *n, const struct stat *st)
{
	size_t touch = touch_of(s, st);

	if (!is_same_file(n, st) || n->size != st->st_size ||
	    (n->patched && n->doubts != s->copy->tracking.doubts))
		return false;
	return touch ? touch == COPY_TOUCHED_ATTRS : copy_stamp_matches(&n->stamp, st);
}

int copy_reopen(int dir, const char *name, struct stat *st, int *fd, struct err *e)
{
	const struct stat listed = *st;

	*fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (*fd < 0 && (errno == ENOENT || errno == ELOOP || errno == ENXIO))
		return VANISHED;
	if (*fd < 0 || fstat(*fd, st))
		return err_sys(e, "open");
	return (st->st_mode ^ listed.st_mode) & S_IFMT ? VANISHED : 0;
}

static int scan_file(struct scan *s, struct copy_node *n, int dir, struct stat *st, struct err *e)
{
	bool known = contents_known(s, n, st), by_blocks;
	auto_fd fd = -1;
	int rc;

	if (known)
		s->copy->progress.done += MIN(st->st_size, st->st_blocks * 512);
	if (known && !touch_of(s, st) && same_time(n->atime, st->st_atim))
		return 0;
	rc = copy_reopen(dir, n->name, st, &fd, e);
	if (rc)
		return rc;
	if (n->kind != COPY_IS_FILE && replace(s, n, COPY_IS_FILE, e))
		return -1;
	known = contents_known(s, n, st);
	by_blocks = is_same_file(n, st) && touch_of(s, st) == COPY_TOUCHED_BLOCKS;
	remember(n, st, known || settle(s, fd, st));
	if (!known && (s->options.touched ? contents_read_back(s, n, fd, st, by_blocks, e)
	                                  : contents_send(s, n, fd, st, e)))
		return -1;
	return scan_attrs(s, n, fd, st, !known, e);
}

/* --- links and special files: recreated when anything about them changes --- */

static int recreate(struct scan *s, struct copy_node *n, const struct copy_frame *f, bool always,
                    struct err *e)
{
	if (!attrs_update(s, n, *f) && !always)
		return 0;
	if (replace(s, n, f->type == COPY_LINK ? COPY_IS_LINK : COPY_IS_SPECIAL, e))
		return -1;
	attrs_update(s, n, *f);
	return emit(s, *f, e);
}

static int scan_special(struct scan *s, struct copy_node *n, int dir, const struct stat *st,
                        struct err *e)
{
	struct copy_frame f = { .type = COPY_SPECIAL };
	bool settled = copy_ctime_has_passed(st);
	ssize_t length;

	if (is_unchanged(n, st) && same_time(n->atime, st->st_atim))
		return 0;
	length = S_ISLNK(st->st_mode) ? readlinkat(dir, n->name, s->block, COPY_BLOCK) : 0;
	if (length < 0)
		return errno == ENOENT || errno == EINVAL ? VANISHED : err_sys(e, "read the link");
	if (fchdir(dir))
		return err_sys(e, "enter its directory");
	if (copy_attrs_read(&s->scratch, (struct copy_inode){ -1, n->name }, st, &f, e))
		return e->code == ENOENT ? VANISHED : -1;
	f.data = str_make(s->block, (size_t)length);
	if (recreate(s, n, &f, false, e))
		return -1;
	remember(n, st, settled);
	return 0;
}

static int scan_leaf(struct scan *s, struct copy_node *n, int dir, struct stat *st, struct err *e)
{
	const uint64_t id[] = { st->st_dev, st->st_ino };
	struct str key = str_make(id, sizeof id);
	struct first_link *first = st->st_nlink > 1 ? map_get(&s->links, key) : NULL;
	int rc;

	s->linked += st->st_nlink > 1;
	if (first)
		return recreate(s, n,
		                &(struct copy_frame){ .type = COPY_LINK, .data = first->path },
		                first->created, e);
	n->created = false;
	rc = S_ISREG(st->st_mode) ? scan_file(s, n, dir, st, e) : scan_special(s, n, dir, st, e);
	if (rc == 0 && st->st_nlink > 1) {
		first = arena_new(&s->arena, struct first_link);
		*first = (struct first_link){ arena_str(&s->arena, buf_as_str(&s->path)),
			                      n->created };
		map_put(&s->links, key, first);
	}
	return rc;
}

/* --- directories --- */

static int scan_dir(struct scan *s, struct copy_node *n, int fd, const struct strs *skip,
                    struct err *e);

static int scan_entry(struct scan *s, struct copy_node *n, int dir, struct err *e)
{
	auto_fd fd = -1;
	struct stat st;
	int rc;

	if (fstatat(dir, n->name, &st, AT_SYMLINK_NOFOLLOW))
		return errno == ENOENT ? VANISHED : err_sys(e, "stat");
	if (!S_ISDIR(st.st_mode))
		return scan_leaf(s, n, dir, &st, e);
	rc = copy_reopen(dir, n->name, &st, &fd, e);
	if (rc)
		return rc;
	if (n->kind != COPY_IS_DIR && (replace(s, n, COPY_IS_DIR, e) ||
	                               emit(s, (struct copy_frame){ .type = COPY_MKDIR }, e)))
		return -1;
	return scan_dir(s, n, fd, &(struct strs){ 0 }, e);
}

/* `dir` -1: it is gone. After an error s->path stays that of the culprit. */
static int visit(struct scan *s, struct copy_node *n, int dir, struct err *e)
{
	int64_t linked = s->linked;
	size_t parent = s->path.n;
	int rc;

	arena_reset(&s->scratch, COPY_BLOCK);
	buf_char(&s->path, '/');
	buf_puts(&s->path, n->name);
	if (!buf_ok(&s->path))
		return err_set(e, ENAMETOOLONG, "a path is longer than %d bytes", COPY_PATH_MAX);
	rc = dir < 0 ? VANISHED : scan_entry(s, n, dir, e);
	if (rc < 0 || (rc == VANISHED && replace(s, n, COPY_ABSENT, e)))
		return -1;
	s->path.n = parent;
	/* A file with several names can be changed through another one. */
	n->verified = s->options.touched && s->linked == linked;
	return copy_report(s->copy, e);
}

/* Gives the receiver's file `gone` the name of `fresh` too, and moves its part of the index there.
 */
static int rename_send(struct scan *s, struct copy_node *gone, struct copy_node *fresh,
                       struct err *e)
{
	const struct str from =
		arena_printf(&s->scratch, "%.*s/%s", (int)s->path.n, s->path.p, gone->name);
	const struct str to =
		arena_printf(&s->scratch, "%.*s/%s", (int)s->path.n, s->path.p, fresh->name);
	char *name = fresh->name;

	*fresh = *gone;
	fresh->name = name;
	fresh->settled = false;
	*gone = (struct copy_node){ .name = gone->name, .kind = COPY_IS_FILE };
	return copy_stream_put(&s->copy->stream,
	                       &(struct copy_frame){ .type = COPY_LINK, .path = to, .data = from },
	                       e);
}

/* A database that stops renames its used logs, which would all be sent again during the pause. A
 * wrong guess does no harm, since the index still describes what the receiver holds. */
static int renames_follow(struct scan *s, struct copy_node *n, struct copy_node *old, int fd,
                          struct err *e)
{
	struct map tracked = { 0 }; /* inode number -> a child that has lost its name */
	struct copy_node *gone;
	struct stat st;
	int rc = 0;

	for (gone = old->children; gone < old->children + old->nchildren; gone++)
		if (gone->version)
			map_put(&tracked, str_make(&gone->stamp.inode, sizeof gone->stamp.inode),
			        gone);
	for (size_t i = 0; !rc && tracked.n && i < n->nchildren; i++) {
		struct copy_node *fresh = &n->children[i];

		if (fresh->kind != COPY_ABSENT ||
		    fstatat(fd, fresh->name, &st, AT_SYMLINK_NOFOLLOW) || st.st_nlink != 1)
			continue;
		gone = map_del(&tracked, str_make(&st.st_ino, sizeof st.st_ino));
		rc = gone ? rename_send(s, gone, fresh, e) : 0;
	}
	map_release(&tracked);
	return rc;
}

/* Gives `n` a child for each name, and removes the others first, to make room. */
static int children_update(struct scan *s, struct copy_node *n, int fd, const struct strs *skip,
                           struct err *e)
{
	struct copy_node old = { .children = n->children, .nchildren = n->nchildren };
	auto_arena a = ARENA_INIT;
	struct strs names;
	size_t at = 0;
	int rc;

	if (path_list(&a, fd, ".", &names, e) && e->code != ENOENT)
		return -1;
	n->children = NULL;
	n->nchildren = 0;
	for (size_t i = 0; i < names.n; i++) {
		if (strs_has(skip, names.v[i]))
			continue;
		while (at < old.nchildren && strcmp(old.children[at].name, names.v[i].p) < 0)
			at++;
		if (at < old.nchildren && str_is(names.v[i], old.children[at].name)) {
			*copy_node_add_child(n) = old.children[at];
			old.children[at++] = (struct copy_node){ 0 };
		} else {
			copy_node_set_name(copy_node_add_child(n), names.v[i]);
		}
	}
	rc = renames_follow(s, n, &old, fd, e);
	for (size_t i = 0; !rc && i < old.nchildren; i++)
		if (old.children[i].name)
			rc = visit(s, &old.children[i], -1, e);
	copy_node_release(&old);
	return rc;
}

/* Adds to the digest what copy_index_hash() would, and forgets each entry at once. */
static int digest_dir(struct scan *s, struct copy_node *n, int fd, const struct strs *skip,
                      struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	int rc = path_list(&a, fd, ".", &names, e);

	copy_node_hash(n, s->sum);
	for (size_t i = 0; !rc && i < names.n; i++) {
		struct copy_node child = { 0 };

		if (strs_has(skip, names.v[i]))
			continue;
		copy_node_set_name(&child, names.v[i]);
		sha256_add(s->sum, child.name, names.v[i].n + 1);
		rc = visit(s, &child, fd, e);
		if (child.kind != COPY_IS_DIR)
			copy_index_hash(&child, s->sum);
		copy_node_release(&child);
	}
	sha256_add(s->sum, "", 1);
	return rc;
}

static int scan_dir(struct scan *s, struct copy_node *n, int fd, const struct strs *skip,
                    struct err *e)
{
	int64_t before = s->changes;
	struct stat st;

	if (fstat(fd, &st))
		return err_sys(e, "stat");
	if (s->sum)
		return scan_attrs(s, n, fd, &st, false, e) ?: digest_dir(s, n, fd, skip, e);
	if (!(s->options.touched ? n->settled : is_unchanged(n, &st))) {
		remember(n, &st, s->options.touched || copy_ctime_has_passed(&st));
		if (children_update(s, n, fd, skip, e))
			return -1;
	}
	for (size_t i = 0; i < n->nchildren; i++)
		if (!n->children[i].verified && visit(s, &n->children[i], fd, e))
			return -1;
	return scan_attrs(s, n, fd, &st, s->changes != before, e);
}

int copy_scan(struct copy *c, struct copy_scan_options options, struct err *e)
{
	struct scan s = { .copy = c, .options = options, .path = BUF_INIT(COPY_PATH_MAX) };
	struct sha256 sum;
	int rc = 0;

	s.block = arena_alloc(&s.arena, COPY_BLOCK);
	buf_char(&s.path, '.');
	sha256_init(&sum);
	s.sum = c->archive && options.touched ? &sum : NULL;
	for (size_t i = 0; !rc && i < c->count; i++) {
		struct copy_tree *t = &c->trees[i];

		t->index.kind = COPY_IS_DIR;
		rc = emit(&s, (struct copy_frame){ .type = COPY_TREE, .count = (int64_t)i }, e) ||
		     scan_dir(&s, &t->index, t->read_fd, &t->skip, e);
		if (!s.sum)
			copy_index_hash(&t->index, &sum);
		map_release(&s.links);
	}
	sha256_end(&sum, c->digest);
	if (rc && e->code != ECONNRESET)
		err_wrap(e, "%s", path_printable(&s.arena, str_make(s.path.p, s.path.n)).p);
	buf_release(&s.path);
	arena_release(&s.scratch);
	arena_release(&s.arena);
	return rc ? -1 : 0;
}
