#include "api/object/archive.h"

#include "api/object/blobs.h"
#include "base/budget.h"
#include "model/volume/snapshot_lineage.h"
#include "volume/copy/expand.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define CURSORS   4
#define RANGE_MAX (16 << 20)
#define READ_MIN  (64 << 10)

#define WINDOWS_MAX   512
#define WINDOWS_BYTES (16 << 20) /* of all together */
#define WINDOW_MAX    (1 << 20)

/* A range of a pack that is being read. Ranges double while a pack is read in order. */
struct cursor {
	uint64_t pack;
	int64_t at, end, length, used;
	struct str ready;
	struct object_reader *reader;
	struct arena arena;
};

/* An aligned part of a pack, in memory. A file's patches lie in its order in the packs of each
 * snapshot, but those are too many to keep a cursor in each. */
struct window {
	uint64_t pack;
	int64_t at, end, used;
	char *bytes;
};

struct archive {
	struct api *api;
	struct arena arena;
	struct object_reader *reader, *base;
	struct copy_stream plain;
	struct expander *expander; /* NULL: it is not packed */
	struct map packs;          /* id -> struct blob_part */
	struct cursor cursors[CURSORS];
	struct window *windows;
	int64_t nwindows;
	int64_t reads;
	bool ended;
};

bool object_is_packed(struct objects o, const struct object *obj)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;
	struct blob b;

	return obj->parts_etag.n &&
	       blob_get((struct objects){ .api = o.api, .a = &a }, obj->blob, &b, &ignored) == 0 &&
	       b.packed;
}

struct object_reader *object_open_part(struct objects o, struct str owner,
                                       const struct blob_part *part, struct err *e)
{
	const struct object whole = { .blob = part->id, .size = part->size };

	return object_open(o, owner, &whole, 0, part->size, e);
}

static int open_packed(struct archive *a, struct str owner, const struct blob *b, struct str base,
                       struct err *e)
{
	const struct objects o = { .api = a->api, .a = &a->arena };
	struct blob before = { 0 };

	for (struct blob_part *part = b->parts.v; part < b->parts.v + b->parts.n; part++)
		map_put(&a->packs, str_make(&part->pack, sizeof part->pack), part);
	if (base.n && (blob_get(o, base, &before, e) || !before.packed))
		return err_set(e, ENOENT, "the earlier snapshot is gone");
	if (!(a->reader = object_open_part(o, owner, b->parts.v, e)) ||
	    (base.n && !(a->base = object_open_part(o, owner, before.parts.v, e))))
		return -1;
	a->expander = expander_new(object_source(a->reader),
	                           a->base ? object_source(a->base) : (struct source){ 0 });
	return 0;
}

struct archive *archive_open(struct objects o, struct str owner, const struct object *obj,
                             struct str base, struct err *e)
{
	struct blob b = { 0 };
	struct archive *a;

	/* A worker may name any base, and a patch tells the names of its files. */
	if (base.n && !str_starts(base, str_head(obj->blob, SNAPSHOT_LINEAGE_DIGITS)))
		return err_set_null(e, ENOENT, "the earlier snapshot is of another volume");
	a = or_die(calloc(1, sizeof *a));
	a->api = o.api;
	a->plain = copy_stream_of(-1);
	o.a = &a->arena;
	if ((obj->blob.n && blob_get(o, obj->blob, &b, e)) ||
	    (b.packed ? open_packed(a, owner, &b, base, e)
	              : !(a->reader = object_open(o, owner, obj, 0, obj->size, e))))
		archive_close(&a);
	else
		a->plain.from = object_source(a->reader);
	return a;
}

static void cursor_close(struct cursor *c)
{
	object_close(&c->reader);
	arena_release(&c->arena);
	c->ready = STR_NONE;
}

void archive_close(struct archive **archive)
{
	struct archive *a = *archive;

	if (!a)
		return;
	for (size_t i = 0; i < CURSORS; i++)
		cursor_close(&a->cursors[i]);
	expander_free(a->expander);
	object_close(&a->reader);
	object_close(&a->base);
	copy_stream_release(&a->plain);
	map_release(&a->packs);
	arena_release(&a->arena);
	free(a);
	*archive = NULL;
}

/* One whose range has the byte at `at`, and that has not passed it. */
static struct cursor *cursor_at(struct archive *a, uint64_t pack, int64_t at, struct err *e)
{
	const struct blob_part *part = map_get(&a->packs, str_make(&pack, sizeof pack));
	struct cursor *c = a->cursors;
	bool follows = false;

	if (!part || at >= part->size)
		return err_set_null(e, ENOENT, "the snapshot was deleted meanwhile");
	for (struct cursor *it = a->cursors; !follows && it < a->cursors + CURSORS; it++) {
		follows = it->pack == pack && at >= it->at && at - it->at <= 2 * COPY_BLOCK;
		c = follows || it->used < c->used ? it : c;
	}
	c->used = ++a->reads;
	if (follows && at < c->end)
		return c;
	cursor_close(c);
	c->length = follows ? MIN(2 * c->length, RANGE_MAX) : COPY_BLOCK;
	c->pack = pack;
	c->at = at;
	c->end = MIN(roundup(at + c->length, BLOB_BLOCK), part->size);
	c->reader = object_open((struct objects){ .api = a->api, .a = &c->arena }, STR_NONE,
	                        &(struct object){ .blob = part->id, .size = part->size }, at,
	                        c->end - at, e);
	return c->reader ? c : NULL;
}

static int pack_read(void *archive, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	for (char *to = p; n;) {
		struct cursor *c = cursor_at(archive, pack, at, e);
		struct str piece;

		if (!c || (!c->ready.n && object_next(c->reader, &c->ready, e) < 0))
			return -1;
		piece = str_head(c->ready, c->at < at ? (size_t)(at - c->at) : n);
		if (c->at == at) {
			to = mempcpy(to, piece.p, piece.n);
			at += (int64_t)piece.n;
			n -= piece.n;
		}
		c->at += (int64_t)piece.n;
		c->ready = str_drop(c->ready, piece.n);
	}
	return 0;
}

int archive_read_pack(struct archive *a, uint64_t pack, int64_t at, void *p, size_t n,
                      struct err *e)
{
	budget_rest();
	return pack_read(a, pack, at, p, n, e);
}

/* Each snapshot has patches from its first pass, and far fewer from the next ones. */
static void windows_make(struct archive *a)
{
	a->nwindows = WINDOWS_BYTES / WINDOW_MAX;
	while (a->nwindows < WINDOWS_MAX && a->nwindows / 3 < expander_generations(a->expander))
		a->nwindows *= 2;
	a->windows = arena_new_n(&a->arena, struct window, (size_t)a->nwindows);
}

static int window_fill(struct archive *a, struct window *w, uint64_t pack, int64_t at,
                       struct err *e)
{
	const struct blob_part *part = map_get(&a->packs, str_make(&pack, sizeof pack));
	const int64_t size = WINDOWS_BYTES / a->nwindows;
	auto_arena scratch = ARENA_INIT;
	auto_reader *reader = NULL;

	if (!part || at >= part->size)
		return err_set(e, ENOENT, "the snapshot was deleted meanwhile");
	*w = (struct window){ .at = at - at % size,
		              .bytes = w->bytes ?: arena_alloc(&a->arena, (size_t)size) };
	w->end = MIN(w->at + size, part->size);
	reader = object_open((struct objects){ .api = a->api, .a = &scratch }, STR_NONE,
	                     &(struct object){ .blob = part->id, .size = part->size }, w->at,
	                     w->end - w->at, e);
	if (!reader ||
	    source_read_full(object_source(reader), w->bytes, (size_t)(w->end - w->at), e) < 0)
		return -1;
	w->pack = pack;
	return 0;
}

static struct window *window_at(struct archive *a, uint64_t pack, int64_t at, struct err *e)
{
	struct window *oldest = a->windows;

	for (struct window *w = a->windows; w < a->windows + a->nwindows; w++) {
		if (w->pack == pack && w->at <= at && at < w->end)
			return w;
		oldest = w->used < oldest->used ? w : oldest;
	}
	return window_fill(a, oldest, pack, at, e) ? NULL : oldest;
}

/* For the blocks and patches of a patched file. */
static int layer_read(void *archive, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	struct archive *a = archive;

	if (n == COPY_BLOCK)
		return pack_read(a, pack, at, p, n, e);
	if (!a->windows)
		windows_make(a);
	for (const int64_t end = at + (int64_t)n; at < end;) {
		struct window *w = window_at(a, pack, at, e);

		if (!w)
			return -1;
		p = mempcpy(p, w->bytes + (at - w->at), (size_t)(MIN(end, w->end) - at));
		at = MIN(end, w->end);
		w->used = at < w->end ? ++a->reads : 0;
	}
	return 0;
}

void archive_check_late(struct archive *a)
{
	if (a->expander)
		expander_check_late(a->expander);
}

void archive_narrow(struct archive *a, struct str path)
{
	if (a->expander)
		expander_narrow(a->expander, path);
}

int archive_next(struct archive *a, struct copy_frame *f, struct err *e)
{
	if (a->expander)
		return expander_next(a->expander, f, e);
	if (copy_stream_get(&a->plain, f, e) == 0)
		return 0;
	return e->code == EAGAIN ? -1 : err_set(e, EBADMSG, "the archive is damaged or incomplete");
}

int archive_load(struct archive *a, struct copy_frame *f, struct err *e)
{
	budget_rest();
	if (!a->expander || f->type != COPY_DATA)
		return 0;
	return expander_load(a->expander, f, f->checksum ? layer_read : pack_read, a, e);
}

int archive_bytes(struct archive *a, int64_t *skip, struct str *out, struct err *e)
{
	struct buf *bytes = &a->plain.out;
	struct copy_frame f;

	for (bytes->n = 0; !a->ended && bytes->n < READ_MIN;) {
		int64_t size;

		if (archive_next(a, &f, e))
			return -1;
		a->ended = f.type == COPY_END;
		size = *skip && !bytes->n ? (int64_t)copy_frame_size(&f) : INT64_MAX;
		if (size <= *skip)
			*skip -= size;
		else if (archive_load(a, &f, e) || copy_frame_encode(bytes, &f, e))
			return -1;
	}
	*out = str_drop(buf_as_str(bytes), (size_t)*skip);
	*skip = 0;
	return 0;
}
