#include "tool/backup/expand.h"

#include "volume/copy/expand.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

struct str pack_piece(struct arena *a, struct str tree, uint64_t id)
{
	return arena_printf(a, "packs/%.*s/%016llx", STR_ARG(tree), (unsigned long long)id);
}

ssize_t file_range_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct file_range *r = ctx;
	ssize_t got = pread(r->fd, p, MIN(n, (size_t)r->left), r->at);

	if (got < 0)
		return err_sys(e, "read a temporary file");
	r->at += got;
	r->left -= got;
	return got;
}

/* `fd` holds that pack. */
static int read_exactly(void *fd, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	(void)pack;
	return pread(*(int *)fd, p, n, at) == (ssize_t)n
	               ? 0
	               : err_set(e, EBADMSG, "a pack is too short");
}

struct file_range tree_manifest(const struct inventory *c, const struct saved_tree *tree)
{
	return (struct file_range){ c->manifests, tree->manifest_at, tree->manifest_size };
}

/* A COPY_DATA comes in pieces, each with its layer. The layer of other frames has no pack. */
typedef int frame_fn(void *ctx, struct copy_frame *f, const struct manifest_layer *in,
                     struct err *e);

static int each_piece(struct expander *x, struct copy_frame f, frame_fn *fn, void *ctx,
                      struct err *e)
{
	for (int64_t last = f.offset + (int64_t)f.data.n, end; f.offset < last; f.offset = end) {
		const struct manifest_layer in = expander_place(x, f.offset, &end);

		f.data.n = (size_t)(end - f.offset);
		if (fn(ctx, &f, &in, e))
			return -1;
	}
	return 0;
}

static int each_frame(struct file_range manifest, frame_fn *fn, void *ctx, struct err *e)
{
	struct expander *x =
		expander_new((struct source){ file_range_read, &manifest }, (struct source){ 0 });
	struct copy_frame f = { 0 };
	int rc = 0;

	while (!rc && f.type != COPY_END && (rc = expander_next(x, &f, e)) == 0)
		rc = f.type == COPY_DATA ? each_piece(x, f, fn, ctx, e)
		                         : fn(ctx, &f, &(struct manifest_layer){ 0 }, e);
	expander_free(x);
	return rc;
}

/* --- the packs of a tree --- */

struct pack_finder {
	const struct inventory *c;
	struct str tree;
	struct arena *a;
	struct tree_packs *out;
	struct map seen;
};

static int note_pack(void *ctx, struct copy_frame *f, const struct manifest_layer *in,
                     struct err *e)
{
	const uint64_t pack = in->block.pack;
	struct pack_finder *p = ctx;
	const struct piece *piece;

	(void)e;
	if (f->type == COPY_BEGIN)
		p->out->bytes = f->size;
	if (!pack || map_put(&p->seen, str_make(&pack, sizeof pack), p))
		return 0;
	piece = map_get(&p->c->pieces, pack_piece(p->a, p->tree, pack));
	ARENA_APPEND(p->a, piece ? &p->out->present : &p->out->absent,
	             (struct pack){ pack, piece ? piece->size : 0 });
	return 0;
}

int tree_packs(const struct inventory *c, const struct saved_tree *tree, struct arena *a,
               struct tree_packs *out, struct err *e)
{
	struct pack_finder finder = { .c = c, .tree = tree->name, .a = a, .out = out };
	int rc;

	*out = (struct tree_packs){ 0 };
	rc = each_frame(tree_manifest(c, tree), note_pack, &finder, e);
	map_release(&finder.seen);
	return rc;
}

int tree_check(const struct inventory *c, const struct saved_tree *tree, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct tree_packs packs;

	if (tree_packs(c, tree, &a, &packs, e) == 0 && !packs.absent.n)
		return 0;
	return err_set(e, EBADMSG, "backup %.*s lacks blocks of %.*s", STR_ARG(c->backup.name),
	               STR_ARG(tree->name));
}

/* --- in the order of the packs: first all names, then the data, and last the attributes --- */

struct run {
	const struct piece *piece;
	const struct copy_frame *file; /* its COPY_FILE */
	struct manifest_layer layer;
	int32_t start, length; /* in the block */
};

struct writer {
	struct inventory *c;
	struct str tree;
	struct copy_stream out;
	char *block;
	int spool;
	/* Of the archive that is being read. */
	struct str archive;
	struct arena a;
	struct copy_frame current, *kept; /* the last COPY_FILE, and its copy once a run needs it */
	struct buf path;
	DEFINE_LIST(runs, struct run) runs;
};

static int put_names(void *ctx, struct copy_frame *f, const struct manifest_layer *in,
                     struct err *e)
{
	struct writer *w = ctx;

	if (in->block.pack || f->type == COPY_ATTRS || f->type == COPY_END)
		return 0;
	if (f->type == COPY_DATA)
		f->data.p = w->block; /* which is still all zeros */
	if (f->checksum)
		f->checksum = copy_frame_checksum(f);
	return copy_stream_put(&w->out, f, e);
}

static int put_attributes(void *ctx, struct copy_frame *f, const struct manifest_layer *in,
                          struct err *e)
{
	(void)in;
	if (f->type != COPY_FILE && f->type != COPY_ATTRS && f->type != COPY_END)
		return 0;
	return copy_stream_put(&((struct writer *)ctx)->out, f, e);
}

static int note_run(void *ctx, struct copy_frame *f, const struct manifest_layer *in, struct err *e)
{
	struct writer *w = ctx;
	const uint64_t pack = in->block.pack;
	auto_arena a = ARENA_INIT;
	const struct piece *piece =
		pack ? map_get(&w->c->pieces, pack_piece(&a, w->tree, pack)) : NULL;

	(void)e;
	if (f->type == COPY_FILE) {
		w->current = *f;
		w->kept = NULL;
		w->path.n = 0;
		buf_str(&w->path, f->path);
	}
	if (!piece || !str_eq(piece->archive, w->archive))
		return 0;
	if (!w->kept) {
		w->kept = arena_new(&w->a, struct copy_frame);
		*w->kept = w->current;
		w->kept->path = arena_str(&w->a, buf_as_str(&w->path));
	}
	ARENA_APPEND(&w->a, &w->runs,
	             (struct run){ piece, w->kept, *in, (int32_t)(f->offset % COPY_BLOCK),
	                           (int32_t)f->data.n });
	return 0;
}

static int run_order(const void *a, const void *b)
{
	const struct run *x = a, *y = b;
	const int64_t ahead = x->layer.block.at - y->layer.block.at;

	return piece_order(x->piece, y->piece) ?: (ahead > 0) - (ahead < 0);
}

/* The receiver cannot check a patched file against the manifest, so its hashes are checked here. */
static int put_run(struct writer *w, const struct run *r, bool loaded, struct err *e)
{
	const struct manifest_block *b = &r->layer.block;
	struct copy_frame data = { .type = COPY_DATA,
		                   .offset = b->offset + r->start,
		                   .data = str_make(w->block + r->start, (size_t)r->length) };

	if (r->file->patched) {
		if (!loaded && manifest_layer_load(&r->layer, w->block, read_exactly, &w->spool, e))
			return -1;
		data.checksum = copy_frame_checksum(&data);
	} else if (read_exactly(&w->spool, b->pack, b->at + manifest_block_bytes(b, data.offset),
	                        w->block + r->start, data.data.n, e)) {
		return -1;
	}
	return copy_stream_put(&w->out, &data, e);
}

static int put_runs(struct writer *w, struct err *e)
{
	qsort(w->runs.v, w->runs.n, sizeof *w->runs.v, run_order);
	for (const struct run *r = w->runs.v; r < w->runs.v + w->runs.n; r++) {
		bool first = r == w->runs.v, same_file = !first && r->file == r[-1].file;
		bool loaded = same_file &&
		              !memcmp(&r->layer.block, &r[-1].layer.block, sizeof r->layer.block);

		if ((first || r->piece != r[-1].piece) &&
		    (scratch_empty(w->spool, e) ||
		     inventory_read(w->c, r->piece->name, scratch_write, &w->spool, e)))
			return -1;
		if ((!same_file && copy_stream_put(&w->out, r->file, e)) ||
		    put_run(w, r, loaded, e))
			return -1;
	}
	return 0;
}

/* One archive at a time, so that memory does not grow with the tree. */
static int put_data(struct writer *w, const struct saved_tree *tree, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pieces all = inventory_pieces(w->c, &a, arena_printf(&a, "packs/%s/", tree->name.p));

	for (size_t i = 0; i < all.n; i++) {
		if (str_eq(all.v[i].archive, w->archive))
			continue;
		w->archive = all.v[i].archive;
		arena_release(&w->a);
		w->runs = (struct runs){ arena_new(&w->a, struct run), 0 };
		if (each_frame(tree_manifest(w->c, tree), note_run, w, e) || put_runs(w, e))
			return -1;
	}
	return 0;
}

int tree_expand(struct inventory *c, const struct saved_tree *tree, int to, struct err *e)
{
	/* The receiver applies attributes to its open file, if it has one. These close it. */
	const struct copy_frame close_file = { .type = COPY_ATTRS, .path = STR("."), .mode = 0700 };
	auto_arena a = ARENA_INIT;
	auto_fd spool = scratch_file(e);
	struct writer w = { .c = c,
		            .tree = tree->name,
		            .out = copy_stream_of(to),
		            .block = arena_alloc(&a, COPY_BLOCK),
		            .spool = spool,
		            .path = BUF_INIT(COPY_PATH_MAX) };
	int rc = spool < 0 || tree_check(c, tree, e) ||
	         each_frame(tree_manifest(c, tree), put_names, &w, e) || put_data(&w, tree, e) ||
	         copy_stream_put(&w.out, &close_file, e) ||
	         each_frame(tree_manifest(c, tree), put_attributes, &w, e) ||
	         copy_stream_flush(&w.out, e);

	copy_stream_release(&w.out);
	buf_release(&w.path);
	arena_release(&w.a);
	return rc ? -1 : 0;
}

/* --- in the order of the files --- */

struct spooled {
	const struct blob_parts *parts; /* end to end in `fd` */
	int fd;
};

static int read_spooled(void *ctx, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	struct spooled *s = ctx;

	for (size_t i = 0; i < s->parts->n && s->parts->v[i].pack != pack; i++)
		at += s->parts->v[i].size;
	return read_exactly(&s->fd, pack, at, p, n, e);
}

int object_expand(struct inventory *c, const struct blob *packed, int to, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = scratch_file(e);
	struct spooled s = { &packed->parts, fd };
	struct file_range manifest = { fd, 0, s.parts->v->size };
	struct expander *x =
		expander_new((struct source){ file_range_read, &manifest }, (struct source){ 0 });
	struct copy_stream out = copy_stream_of(to);
	struct copy_frame f = { 0 };
	int rc = fd < 0;

	for (size_t i = 0; !rc && i < s.parts->n; i++)
		rc = inventory_read(c, blob_piece(&a, s.parts->v[i].id), scratch_write, &fd, e);
	while (!rc && f.type != COPY_END)
		rc = expander_next(x, &f, e) ||
		     (f.type == COPY_DATA && expander_load(x, &f, read_spooled, &s, e)) ||
		     copy_stream_put(&out, &f, e);
	rc = rc || copy_stream_flush(&out, e);
	expander_free(x);
	copy_stream_release(&out);
	return rc ? -1 : 0;
}
