#include "volume/copy/expand.h"

#include "codec/rec.h"
#include "volume/copy/layer_batch.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#define OPEN_BYTES_MAX (2 << 20) /* of the attributes of a file and the directories above it */
#define QUEUE_MAX      4

/* A file or directory whose COPY_ATTRS is yet to come. */
struct level {
	size_t path_at, attrs_at; /* where its part of those buffers begins */
	bool changed;
};

struct expander {
	struct manifest_reader now, base;
	struct source sources[2];
	struct copy_frame queue[QUEUE_MAX]; /* frames get their paths when they leave it */
	size_t queued, taken;
	struct level levels[COPY_PATH_MAX / 2 + 2];
	int64_t depth; /* how many of them are open */
	struct buf path, attrs;
	size_t path_keep; /* of the innermost level */
	struct str only;  /* expander_narrow() */
	struct arena arena;
	/* The file that is open. A block whose offset is its size is none. */
	bool in_file, patched;
	int64_t size;
	struct manifest_stack next, old, stack;
	struct manifest_block wanted; /* the offset of `stack`, and which of its pages are put */
	int64_t start, end;           /* the last run of those */
	int64_t patched_bytes, generations;
	bool loaded;
	char *bytes;
	struct layer_batch *batch; /* may be NULL */
};

struct expander *expander_new(struct source manifest, struct source base)
{
	struct expander *x = or_die(calloc(1, sizeof *x));

	x->sources[0] = manifest;
	x->sources[1] = base;
	x->base.frame.type = COPY_END;
	x->path = BUF_INIT(COPY_PATH_MAX);
	x->attrs = BUF_INIT(OPEN_BYTES_MAX);
	return x;
}

void expander_free(struct expander *x)
{
	if (!x)
		return;
	copy_stream_release(&x->now.stream);
	copy_stream_release(&x->base.stream);
	buf_release(&x->path);
	buf_release(&x->attrs);
	arena_release(&x->arena);
	layer_batch_free(x->batch);
	free(x->bytes);
	free(x);
}

void expander_check_late(struct expander *x)
{
	x->batch = x->batch ?: layer_batch_new(NULL);
}

void expander_narrow(struct expander *x, struct str path)
{
	x->only = path;
}

static void put(struct expander *x, struct copy_frame f)
{
	x->queue[x->queued++] = f;
}

static int path_enter(struct expander *x, struct str name, struct err *e)
{
	buf_puts(&x->path, x->depth ? "/" : ".");
	buf_str(&x->path, name);
	return buf_ok(&x->path) ? 0 : manifest_malformed(e);
}

/* Whatever has this name goes. That changes the times of its directory. */
static void make_room(struct expander *x)
{
	if (x->sources[1].read)
		put(x, (struct copy_frame){ .type = COPY_REMOVE });
	x->levels[x->depth - 1].changed = true;
}

static int level_open(struct expander *x, const struct copy_frame *attrs, bool changed,
                      struct err *e)
{
	x->levels[x->depth++] = (struct level){ x->path_keep, x->attrs.n, changed };
	x->path_keep = x->path.n;
	rec_encode(&x->attrs, copy_frame_fields, attrs);
	return buf_ok(&x->attrs) ? 0
	                         : err_set(e, E2BIG, "too many extended attributes on one path");
}

static int level_close(struct expander *x, struct err *e)
{
	const struct level *l = &x->levels[--x->depth];
	struct str attrs = arena_str(&x->arena, str_drop(buf_as_str(&x->attrs), l->attrs_at));
	struct copy_frame f = { 0 };

	x->attrs.n = l->attrs_at;
	x->path_keep = l->path_at;
	x->in_file = false;
	if (rec_decode(&x->arena, attrs, copy_frame_fields, &f, e))
		return -1;
	if (l->changed)
		put(x, f);
	return 0;
}

/* The base may have blocks beyond the end of a file that has shrunk. */
static int block_fetch(struct expander *x, struct manifest_reader *m, struct manifest_stack *b,
                       struct err *e)
{
	int more;

	while ((more = manifest_next_block(m, b, e)) > 0 && b->layers->offset >= x->size)
		if (m == &x->now)
			return manifest_malformed(e);
	if (!more)
		b->layers->offset = x->size;
	return more < 0 ? -1 : 0;
}

static void file_change(struct expander *x)
{
	if (!x->levels[x->depth - 1].changed)
		put(x, (struct copy_frame){
			       .type = COPY_FILE, .size = x->size, .patched = x->patched });
	x->levels[x->depth - 1].changed = true;
}

static bool is_same_layer(const struct manifest_block *a, const struct manifest_block *b)
{
	return memcmp(a->hash, b->hash, COPY_HASH) == 0;
}

/* False: the stacks differ in more than pages that `now` has. */
static bool stacks_compare(const struct manifest_stack *now, const struct manifest_stack *old,
                           uint64_t *pages)
{
	*pages = 0;
	if (!is_same_layer(now->layers, old->layers))
		return false;
	for (int page = 0; (now->patches || old->patches) && page < 64; page++) {
		size_t i = manifest_stack_top(now, page), k = manifest_stack_top(old, page);
		const struct manifest_block *a = &now->layers[i], *b = &old->layers[k];

		if (i && k ? a->pages != b->pages || !is_same_layer(a, b) : i || k)
			*pages |= UINT64_C(1) << page;
	}
	return !(*pages & ~manifest_stack_pages(now));
}

static int step_file(struct expander *x, struct err *e)
{
	int64_t offset = MIN(x->next.layers->offset, x->old.layers->offset);
	bool has = x->next.layers->offset == offset, had = x->old.layers->offset == offset;

	x->start = x->end;
	if (manifest_block_run(&x->wanted, x->size, &x->start, &x->end)) {
		put(x, (struct copy_frame){ .type = COPY_DATA,
		                            .offset = x->wanted.offset + x->start,
		                            .data.n = (size_t)(x->end - x->start),
		                            .checksum = x->patched ? COPY_CHECKSUM_BIT : 0 });
		x->patched_bytes += x->patched ? x->end - x->start : 0;
		return 0;
	}
	x->wanted = (struct manifest_block){ .offset = offset };
	x->start = x->end = 0;
	if (offset == x->size)
		return level_close(x, e);
	if (!has || !had || !stacks_compare(&x->next, &x->old, &x->wanted.pages)) {
		file_change(x);
		x->wanted.pages = has ? manifest_stack_pages(&x->next) : 0;
		if (had && x->wanted.pages != UINT64_MAX)
			put(x, (struct copy_frame){
				       .type = COPY_HOLE, .offset = offset, .size = COPY_BLOCK });
	}
	if (x->wanted.pages) {
		file_change(x);
		x->stack = x->next;
		x->loaded = false;
	}
	if (has && block_fetch(x, &x->now, &x->next, e))
		return -1;
	return had ? block_fetch(x, &x->base, &x->old, e) : 0;
}

static int open_file(struct expander *x, bool exists, bool differs, struct err *e)
{
	x->in_file = true;
	x->patched = x->now.frame.patched;
	x->old.layers->offset = x->size = x->now.frame.size;
	if (differs || x->size != x->base.frame.size)
		file_change(x);
	if (manifest_begin_blocks(&x->now, e) || block_fetch(x, &x->now, &x->next, e))
		return -1;
	if (!exists)
		return 0;
	return manifest_begin_blocks(&x->base, e) ?: block_fetch(x, &x->base, &x->old, e);
}

static int step_entry(struct expander *x, bool named_in_base, struct err *e)
{
	struct copy_frame f = manifest_attrs(&x->now.frame), old = manifest_attrs(&x->base.frame);
	struct str attrs = rec_encode_arena(&x->arena, copy_frame_fields, &f);
	bool exists = named_in_base && !((f.mode ^ old.mode) & S_IFMT);
	bool differs =
		!exists || !str_eq(attrs, rec_encode_arena(&x->arena, copy_frame_fields, &old));

	if (path_enter(x, x->now.frame.path, e) || (!x->depth && !S_ISDIR(f.mode)))
		return manifest_malformed(e);
	/* A hard link is always made again, because its first name may have got a new inode. */
	if (f.type != COPY_ATTRS) {
		if (differs || f.type == COPY_LINK) {
			make_room(x);
			rec_copy(&x->arena, copy_frame_fields, &f, &f);
			put(x, f);
		}
		return named_in_base && manifest_skip(&x->base, e)
		               ? -1
		               : manifest_next_entry(&x->now, e);
	}
	if (!exists && x->depth) {
		make_room(x);
		if (S_ISDIR(f.mode))
			put(x, (struct copy_frame){ .type = COPY_MKDIR });
	}
	if (level_open(x, &f, differs && S_ISDIR(f.mode), e) ||
	    (named_in_base && !exists && manifest_skip(&x->base, e)))
		return -1;
	if (S_ISREG(f.mode))
		return open_file(x, exists, differs, e);
	return exists && manifest_next_entry(&x->base, e) ? -1 : manifest_next_entry(&x->now, e);
}

static int begin(struct expander *x, struct err *e)
{
	const struct copy_frame *head = &x->now.frame;

	if (manifest_open(&x->now, x->sources[0], e))
		return -1;
	x->generations = head->offset;
	put(x, (struct copy_frame){ .type = COPY_BEGIN, .size = head->size, .count = head->count });
	put(x, (struct copy_frame){ .type = COPY_TREE });
	if (x->sources[1].read &&
	    (manifest_open(&x->base, x->sources[1], e) || manifest_next_entry(&x->base, e)))
		return -1;
	if (manifest_next_entry(&x->now, e))
		return -1;
	if (!manifest_is_at(&x->now, 0) || head->path.n)
		return manifest_malformed(e);
	return step_entry(x, manifest_is_at(&x->base, 0), e);
}

/* The open directory is on the way to x->only, or at or below it. */
static bool is_off_the_way(const struct expander *x, struct str name)
{
	struct str rest, next;

	if (x->path.n >= x->only.n)
		return false;
	rest = str_drop(x->only, x->path.n + 1);
	return str_next(&rest, '/', &next) && !str_eq(name, next);
}

/* Queues the frames of one name or one block, which may be none. */
static int step(struct expander *x, struct err *e)
{
	bool here = manifest_is_at(&x->now, x->depth),
	     was_here = manifest_is_at(&x->base, x->depth);
	int order = here && was_here ? str_cmp(x->now.frame.path, x->base.frame.path) : !here;

	x->queued = x->taken = 0;
	x->path.n = x->path_keep;
	arena_reset(&x->arena, 64 << 10);
	if (!x->now.frame.type)
		return begin(x, e);
	if (x->in_file)
		return step_file(x, e);
	if (!x->depth) {
		if (x->batch && layer_batch_flush(x->batch, e))
			return -1;
		put(x, (struct copy_frame){ .type = COPY_END,
		                            .data = x->now.frame.data,
		                            .size = x->patched_bytes });
		return x->now.frame.type == COPY_END && x->base.frame.type == COPY_END
		               ? 0
		               : manifest_malformed(e);
	}
	if (was_here && order > 0) {
		make_room(x);
		return path_enter(x, x->base.frame.path, e) ?: manifest_skip(&x->base, e);
	}
	if (here && is_off_the_way(x, x->now.frame.path))
		return manifest_skip(&x->now, e);
	return here ? step_entry(x, was_here && !order, e) : level_close(x, e);
}

int expander_next(struct expander *x, struct copy_frame *f, struct err *e)
{
	while (x->taken == x->queued)
		if (step(x, e))
			return -1;
	*f = x->queue[x->taken++];
	if (f->type != COPY_BEGIN && f->type != COPY_TREE && f->type != COPY_DATA &&
	    f->type != COPY_END)
		f->path = buf_as_str(&x->path);
	return 0;
}

int64_t expander_generations(const struct expander *x)
{
	return x->generations;
}

static struct manifest_layer layer_of(const struct expander *x, size_t i)
{
	return (struct manifest_layer){ x->stack.layers[i],
		                        (int32_t)MIN(COPY_BLOCK, x->size - x->wanted.offset),
		                        i > 0 };
}

struct manifest_layer expander_place(const struct expander *x, int64_t offset, int64_t *end)
{
	int page = (int)(offset % COPY_BLOCK / MANIFEST_PAGE);
	size_t top = manifest_stack_top(&x->stack, page);

	while (page < 64 && manifest_stack_top(&x->stack, page) == top)
		page++;
	*end = x->wanted.offset + MIN(page * MANIFEST_PAGE, x->end);
	return layer_of(x, top);
}

/* From the bottom up, and only the layers that have a wanted page on top. */
static int block_load(struct expander *x, pack_read_fn *read, void *ctx, struct err *e)
{
	bool shows[1 + MANIFEST_PATCHES_MAX];
	uint64_t open = x->wanted.pages;

	x->bytes = x->bytes ?: or_die(malloc(COPY_BLOCK));
	for (size_t i = x->stack.patches + 1; i--;) {
		shows[i] = x->stack.layers[i].pages & open;
		open &= ~x->stack.layers[i].pages;
	}
	for (size_t i = 0; i <= x->stack.patches; i++) {
		const struct manifest_layer layer = layer_of(x, i);

		if (shows[i] &&
		    (x->batch ? layer_batch_load(x->batch, &layer, x->bytes, read, ctx, e)
		              : manifest_layer_load(&layer, x->bytes, read, ctx, e)))
			return -1;
	}
	return 0;
}

int expander_load(struct expander *x, struct copy_frame *f, pack_read_fn *read, void *ctx,
                  struct err *e)
{
	if (!x->loaded && block_load(x, read, ctx, e))
		return -1;
	x->loaded = true;
	f->data.p = x->bytes + x->start;
	if (f->checksum)
		f->checksum = copy_frame_checksum(f);
	return 0;
}
