#include "volume/copy/packer.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "os/fd.h"
#include "volume/copy/expand.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define PACK_BYTES_MIN  (INT64_C(32) << 20)
#define PACKS_PER_TREE  256
#define SMALL_PACKS_MAX 64
#define BLOCKS_BYTES    (1024 * sizeof(struct manifest_block)) /* in one frame */
#define ROOM_STEP       (8 << 20)                              /* between looks at the free space */
#define KNOWN_SLOTS     (1 << 18)
#define KNOWN_PROBES    8
#define AUDIT_S         86400
#define GENERATIONS_MAX 300 /* a day's default snapshots; a restore reads from all at once */

struct pack_use {
	struct pack pack;
	int64_t live; /* bytes that the manifest refers to */
	bool retired; /* its live blocks are stored again */
	bool lent;
};

static struct pack_use *use_of(const struct packer *p, uint64_t id)
{
	return map_get(&p->packs, str_make(&id, sizeof id));
}

static struct pack_use *use_add(struct packer *p, struct pack pack)
{
	struct pack_use *use = arena_new(&p->arena, struct pack_use);

	use->pack = pack;
	map_put(&p->packs, str_make(&pack.id, sizeof pack.id), use);
	return use;
}

static int scratch_failed(struct err *e)
{
	return err_sys(e, "use a temporary file on the volume's node");
}

static int scratch_empty(int fd, struct err *e)
{
	return ftruncate(fd, 0) || lseek(fd, 0, SEEK_SET) ? scratch_failed(e) : 0;
}

/* --- packs --- */

/* Sends `head`, and then `fd` from `from` to its file offset, as one pack. */
static int send_file(struct packer *p, uint64_t id, struct str head, int fd, int64_t from,
                     struct err *e)
{
	const int64_t to = lseek(fd, 0, SEEK_CUR);
	struct copy_frame f = { .type = COPY_PACK,
		                .rdev = id,
		                .size = (int64_t)head.n + to - from };
	struct copy_stream *s = &p->copy->stream;

	if (copy_stream_put(s, &f, e))
		return -1;
	f = (struct copy_frame){ .type = COPY_DATA, .data = head };
	if (head.n && copy_stream_put(s, &f, e))
		return -1;
	for (; from < to; from += (int64_t)f.data.n) {
		f.data = str_make(p->sending, (size_t)MIN(COPY_BLOCK, to - from));
		if (pread(fd, p->sending, f.data.n, from) != (ssize_t)f.data.n)
			return scratch_failed(e);
		if (copy_stream_put(s, &f, e))
			return -1;
	}
	return copy_stream_flush(s, e);
}

/* The next pack overwrites this one, whose pages the kernel then need not allocate again. */
static int pack_send(struct packer *p, struct err *e)
{
	const struct pack_use *open = p->open;
	const int64_t began_ms = clock_mono_ms();

	p->open = NULL;
	if (open && send_file(p, open->pack.id, STR_NONE, p->files.spool, 0, e))
		return -1;
	p->live_only_ms += clock_mono_ms() - began_ms;
	return lseek(p->files.spool, 0, SEEK_SET) ? scratch_failed(e) : 0;
}

bool packer_can_keep(const struct packer *p, const struct manifest_block *b)
{
	const struct pack_use *use = use_of(p, b->pack);

	return !b->pack || (use && !use->retired);
}

static int lent_read(void *packer, uint64_t pack, int64_t at, void *to, size_t n, struct err *e)
{
	struct copy_frame f = { COPY_BORROW, .rdev = pack, .offset = at, .size = (int64_t)n };
	struct copy_stream *s = &((struct packer *)packer)->copy->stream;

	if (copy_stream_send(s, &f, e) || copy_stream_get(s, &f, e))
		return -1;
	if (f.type != COPY_DATA || f.data.n != n)
		return manifest_mismatch(e);
	memcpy(to, f.data.p, n);
	return 0;
}

int packer_borrow(struct packer *p, const struct manifest_block *b, struct err *e)
{
	const struct manifest_layer layer = { *b, COPY_BLOCK, false };
	const struct pack_use *use = use_of(p, b->pack);

	if (!use || !use->lent || p->order != PACK_LIVE)
		return 0;
	if (manifest_layer_load(&layer, p->block, lent_read, p, e))
		return e->code == EBADMSG ? 0 : -1;
	return 1;
}

/* The slot with that hash, or else an empty one, or NULL. */
static struct manifest_block *known_slot(const struct packer *p, const struct manifest_block *b)
{
	uint32_t first;

	memcpy(&first, b->hash, sizeof first);
	for (uint32_t i = 0; p->known && i < KNOWN_PROBES; i++) {
		struct manifest_block *slot = &p->known[(first + i) % KNOWN_SLOTS];

		if (!slot->pack || memcmp(slot->hash, b->hash, COPY_HASH) == 0)
			return slot;
	}
	return NULL;
}

/* A file that was renamed or copied is found by the hashes of its blocks. */
int packer_place(struct packer *p, struct manifest_block *b, const char *data, struct err *e)
{
	const struct manifest_block *twin = known_slot(p, b);

	if (twin && twin->pack && packer_can_keep(p, twin)) {
		b->pages = twin->pages;
		b->pack = twin->pack;
		b->at = twin->at;
		return 0;
	}
	return packer_store(p, b, data, e);
}

int packer_store(struct packer *p, struct manifest_block *b, const char *data, struct err *e)
{
	struct pack *pack;

	p->open = p->open ?: use_add(p, (struct pack){ .id = rand_u64() | 1 });
	pack = &p->open->pack;
	b->pack = pack->id;
	b->at = pack->size;
	for (int64_t start = 0, end; manifest_block_run(b, p->size, &start, &end); start = end) {
		if (fd_write_all(p->files.spool, data + start, (size_t)(end - start)))
			return scratch_failed(e);
		pack->size += end - start;
	}
	if (b->at / ROOM_STEP != pack->size / ROOM_STEP && copy_check_room(p->copy, 0, 0, e))
		return -1;
	if (pack->size < p->pack_bytes || (p->order != PACK_LIVE && p->order != PACK_FINISH))
		return 0;
	return pack_send(p, e);
}

/* Bounds the packs of a manifest: their number, and their size to twice what it uses of them. */
static void packs_retire(struct packer *p)
{
	int64_t live = 0, stored = 0, small = 0;
	struct pack_use *use;

	for (size_t at = 0; (use = map_next_value(&p->packs, &at));) {
		live += use->live;
		stored += use->live ? use->pack.size : 0;
		small += use->live && use->live < p->pack_bytes / 8;
	}
	for (size_t at = 0; (use = map_next_value(&p->packs, &at));)
		use->retired = !use->lent &&
		               ((stored > live + live / 2 && use->live < use->pack.size / 2) ||
		                (small > SMALL_PACKS_MAX && use->live < p->pack_bytes / 8));
}

/* --- manifests --- */

/* A stream takes any failure to write for a hang-up. */
static int out_put(struct packer *p, const struct copy_frame *f, struct err *e)
{
	if (copy_stream_put(&p->out, f, e) ||
	    (f->type == COPY_END && copy_stream_flush(&p->out, e)))
		return e->code == ECONNRESET ? scratch_failed(e) : -1;
	return 0;
}

static int blocks_flush(struct packer *p, struct err *e)
{
	const struct copy_frame f = { .type = COPY_BLOCKS, .data = buf_as_str(&p->blocks) };

	p->blocks.n = 0;
	return f.data.n ? out_put(p, &f, e) : 0;
}

/* The digest is that of copy_index_hash(). */
static int entries_close(struct packer *p, int64_t next_depth, struct err *e)
{
	if (p->depth >= 0)
		sha256_add(&p->digest, &(int64_t){ -1 }, sizeof(int64_t));
	for (; p->depth >= next_depth; p->depth--)
		sha256_add(&p->digest, "", 1);
	p->depth = next_depth;
	return blocks_flush(p, e);
}

int packer_put_entry(struct packer *p, const struct copy_frame *entry, struct err *e)
{
	struct copy_frame f = manifest_attrs(entry);
	int64_t head[] = { f.type == COPY_LINK ? COPY_IS_LINK : COPY_IS_SPECIAL, entry->size };
	unsigned char hash[COPY_HASH];

	if (entries_close(p, entry->count, e))
		return -1;
	if (f.type == COPY_ATTRS)
		head[0] = S_ISDIR(f.mode) ? COPY_IS_DIR : COPY_IS_FILE;
	f.atime_s = f.atime_ns = 0;
	copy_hash(rec_encode_arena(&p->scratch, copy_frame_fields, &f), hash);
	if (entry->count) {
		sha256_add(&p->digest, entry->path.p, entry->path.n);
		sha256_add(&p->digest, "", 1);
	}
	sha256_add(&p->digest, head, sizeof head);
	sha256_add(&p->digest, hash, sizeof hash);
	if (entry->run) { /* until the finish, it stands for the blocks */
		sha256_add(&p->digest, &entry->run, sizeof entry->run);
		p->bytes += shelf_run(&p->shelf, entry->run)->bytes;
	}
	p->shelving = NULL;
	p->patched = entry->patched;
	p->any_patched |= entry->patched;
	p->size = entry->size;
	p->inodes += f.type != COPY_LINK;
	return out_put(p, entry, e);
}

static int layer_put(struct packer *p, struct manifest_block b, size_t patches, struct err *e)
{
	struct pack_use *use = use_of(p, b.pack);

	if (use)
		use->live += manifest_block_bytes(&b, p->size);
	b.offset += (int64_t)patches;
	buf_add(&p->blocks, &b, sizeof b);
	return p->blocks.n == BLOCKS_BYTES ? blocks_flush(p, e) : 0;
}

int packer_put_block(struct packer *p, const struct manifest_stack *s, struct err *e)
{
	const struct manifest_block *b = s->layers;
	const struct manifest_block all = { .offset = b->offset, .pages = manifest_stack_pages(s) };
	struct manifest_block *slot = !p->order && b->pack ? known_slot(p, b) : NULL;

	if (p->shelving)
		return shelf_put_stack(&p->shelf, s, e);
	if (slot)
		*slot = *b;
	if (b->pack && !p->patched) {
		sha256_add(&p->digest, &b->offset, sizeof b->offset);
		sha256_add(&p->digest, b->hash, COPY_HASH);
	}
	p->bytes += roundup(manifest_block_bytes(&all, p->size), MANIFEST_PAGE);
	for (size_t i = 0; i <= s->patches; i++)
		if (layer_put(p, s->layers[i], i ? 0 : s->patches, e))
			return -1;
	return 0;
}

int64_t packer_position(struct packer *p, struct err *e)
{
	return blocks_flush(p, e) ? -1 : lseek(p->out.fd, 0, SEEK_CUR) + (int64_t)p->out.out.n;
}

void packer_seek_old(struct packer *p, int64_t offset)
{
	lseek(p->files.manifests[0], offset, SEEK_SET);
	p->old.stream.from = source_of_fd(&p->files.manifests[0]);
	p->old.stream.in.n = p->old.stream.consumed = 0;
}

int packer_put_old(struct packer *p, int64_t from, int64_t to, struct err *e)
{
	struct copy_stream *in = &p->old.stream;
	const int64_t held_from = lseek(p->files.manifests[0], 0, SEEK_CUR) - (int64_t)in->in.n;

	if (copy_stream_flush(&p->out, e))
		return scratch_failed(e);
	for (ssize_t n; from < to; from += n) {
		n = MIN(COPY_BLOCK, to - from);
		if (pread(p->files.manifests[0], p->block, (size_t)n, from) != n ||
		    fd_write_all(p->out.fd, p->block, (size_t)n))
			return scratch_failed(e);
	}
	if (to - held_from <= (int64_t)in->in.n)
		in->consumed = (size_t)(to - held_from);
	else
		packer_seek_old(p, to);
	return manifest_next_entry(&p->old, e);
}

static struct source newest_manifest(const struct packer *p)
{
	lseek(p->files.manifests[0], 0, SEEK_SET);
	return source_of_fd(&p->files.manifests[0]);
}

static int old_open(struct packer *p, struct err *e)
{
	copy_stream_release(&p->old.stream);
	p->old = (struct manifest_reader){ .frame.type = COPY_END };
	if (lseek(p->files.manifests[0], 0, SEEK_END) == 0)
		return 0;
	if (manifest_open(&p->old, newest_manifest(p), e))
		return -1;
	if (!p->order) {
		p->stamps_hold = str_eq(p->old.frame.data, p->origin);
		p->head = p->old.frame;
	}
	return manifest_next_entry(&p->old, e);
}

/* Makes the next manifest from the newest. Its COPY_BEGIN is empty, until it is sent. */
static int pass(struct packer *p, int (*fill)(struct packer *, struct err *), struct err *e)
{
	const struct copy_frame end = { .type = COPY_END,
		                        .data = str_make(p->copy->digest, COPY_DIGEST) };
	struct pack_use *use;

	for (size_t at = 0; (use = map_next_value(&p->packs, &at));)
		use->live = 0;
	p->changes = p->bytes = p->inodes = p->copy->progress.done = 0;
	p->blocks.n = p->out.out.n = 0;
	p->depth = -1;
	p->any_patched = false;
	p->out.fd = p->files.manifests[1];
	sha256_init(&p->digest);
	spans_pass_begin(&p->spans);
	if (scratch_empty(p->out.fd, e) || old_open(p, e) ||
	    out_put(p, &(struct copy_frame){ .type = COPY_BEGIN }, e) || fill(p, e) ||
	    entries_close(p, 0, e))
		return -1;
	sha256_end(&p->digest, p->copy->digest);
	spans_pass_end(&p->spans);
	p->files.manifests[1] = p->files.manifests[0];
	p->files.manifests[0] = p->out.fd;
	p->copy->progress.total = p->bytes;
	return out_put(p, &end, e);
}

/* --- the orders --- */

static int previous_receive(struct packer *p, struct copy_frame *f, struct err *e)
{
	struct pack pack;

	while (f->type != COPY_PASS) {
		if (copy_stream_get(&p->copy->stream, f, e))
			return -1;
		if (f->type == COPY_DATA &&
		    fd_write_all(p->files.manifests[0], f->data.p, f->data.n))
			return scratch_failed(e);
		if (f->type == COPY_BLOCKS && !f->patched)
			p->copy->tracking.from_bytes = 0;
		p->audits |= f->type == COPY_BLOCKS && f->count;
		p->branches |= f->type == COPY_BLOCKS && f->offset;
		for (size_t at = 0; f->type == COPY_BLOCKS && at + sizeof pack <= f->data.n;
		     at += sizeof pack) {
			memcpy(&pack, f->data.p + at, sizeof pack);
			use_add(p, pack)->lent = f->mode;
		}
	}
	return 0;
}

/* The tracker keeps only one successor of a mark. */
static void tracking_begin(struct packer *p)
{
	p->resumed = p->known && p->stamps_hold && p->head.rdev && !p->branches &&
	             tracking_resume(&p->copy->tracking, p->head.rdev);
	p->audits |= !p->resumed || p->head.offset >= GENERATIONS_MAX ||
	             p->head.mtime_s <= clock_boot_ms() / 1000 - AUDIT_S;
}

/* Whether the newest manifest rests on no answer that is in doubt. A draft may. */
static bool is_confirmed(struct packer *p)
{
	tracking_confirm(&p->copy->tracking);
	return p->was_given_up ||
	       (!p->spans.were_wrong && (p->copy->tracking.doubts == p->doubts || !p->any_patched));
}

/* Replaces PACK_FINISH with its refusal. Further passes read the files in doubt whole. */
static int finish_refuse(struct packer *p, struct copy_frame *f, struct err *e)
{
	if (!f->patched)
		return err_set(e, EAGAIN, "%s",
		               p->copy->tracking.refusal == TRACKING_UNCONFIRMED
		                       ? "the node's disk was too busy to confirm the tracked "
		                         "writes; try again, or have an operator run `triton "
		                         "datacenter set track-writes off`"
		                       : "the node lost track of writes during the snapshot");
	*f = (struct copy_frame){ .type = COPY_VERIFIED,
		                  .count = 1,
		                  .data = str_make(p->copy->digest, COPY_DIGEST) };
	return 0;
}

/* Fills in the manifest's COPY_BEGIN. */
static void tracking_end(struct packer *p, struct copy_frame *begin)
{
	struct copy_tracking *t = &p->copy->tracking;

	if (t->doubts != p->doubts || !t->begun) /* without a mark, the next one reads all again */
		return;
	begin->rdev = tracking_keep(t);
	begin->mtime_s = p->audits ? clock_boot_ms() / 1000 : p->head.mtime_s;
	begin->offset = p->audits ? 1 : p->head.offset + 1;
}

static int previous_load(struct packer *p, struct err *e)
{
	p->known = or_die(calloc(KNOWN_SLOTS, sizeof *p->known));
	if (pass(p, packer_rewrite, e) || !p->inodes) {
		free(p->known);
		p->known = NULL;
		p->copy->progress.total = 0;
		if (scratch_empty(p->files.manifests[0], e) ||
		    copy_measure(p->copy, &(struct copy_frame){ 0 }, e))
			return -1;
	}
	p->pack_bytes = MAX(PACK_BYTES_MIN, p->copy->progress.total / PACKS_PER_TREE);
	packs_retire(p);
	tracking_begin(p);
	return 0;
}

static bool has_packs(const struct packer *p, const struct expander *x,
                      const struct copy_frame *data)
{
	for (int64_t at = data->offset; at < data->offset + (int64_t)data->data.n;) {
		uint64_t pack = expander_place(x, at, &at).block.pack;

		if (pack && !use_of(p, pack))
			return false;
	}
	return true;
}

/* Also proves that the manifest can be expanded, and that every block has a pack. */
static int archive_measure(struct packer *p, int64_t *size, struct err *e)
{
	const struct copy_frame begin = { .type = COPY_BEGIN,
		                          .size = p->bytes,
		                          .count = p->inodes };
	struct expander *x = expander_new(newest_manifest(p), (struct source){ 0 });
	struct copy_frame f = { 0 };
	int rc = 0;

	while (!rc && f.type != COPY_END) {
		rc = expander_next(x, &f, e) || copy_report(p->copy, e);
		if (!rc && f.type == COPY_DATA && !has_packs(p, x, &f))
			rc = err_set(e, EAGAIN,
			             "a file changed while its blocks were stored again");
		if (!rc)
			*size += (int64_t)copy_frame_size(f.type == COPY_BEGIN ? &begin : &f);
	}
	expander_free(x);
	return rc ? -1 : 0;
}

static int finish(struct packer *p, struct err *e)
{
	struct copy_frame begin = { .type = COPY_BEGIN }, end = { .type = COPY_END };
	int64_t body_at = (int64_t)copy_frame_size(&begin);
	auto_buf used = BUF_INIT(PACKS_MAX * sizeof(struct pack));
	struct copy_stream *s = &p->copy->stream;
	struct pack_use *use;

	tracking_end(p, &begin);
	if (((p->holds_clones || p->was_given_up || p->shelf.runs.n || p->spans.any_copied) &&
	     pass(p, packer_rewrite, e)) ||
	    pack_send(p, e))
		return -1;
	for (size_t at = 0; (use = map_next_value(&p->packs, &at));)
		if (use->live)
			buf_add(&used, &use->pack, sizeof use->pack);
	if (!buf_ok(&used))
		return err_set(e, EFBIG, "the files need more than %d packs", PACKS_MAX);
	begin.size = p->bytes;
	begin.count = p->inodes;
	end.count = p->differs;
	if (archive_measure(p, &end.size, e))
		return -1;
	begin.data = p->origin;
	if (copy_stream_put(
		    s, &(struct copy_frame){ .type = COPY_BLOCKS, .data = buf_as_str(&used) }, e) ||
	    copy_stream_put(s, &end, e) || copy_stream_put(&p->out, &begin, e))
		return -1;
	lseek(p->files.manifests[0], 0, SEEK_END);
	return send_file(p, 0, buf_as_str(&p->out.out), p->files.manifests[0], body_at, e);
}

/* A doubt also concerns the files that the pass has behind it. */
static int walk_until_sure(struct packer *p, struct err *e)
{
	int64_t changes = 0;

	do {
		const uint32_t doubts = p->copy->tracking.doubts;

		if (pass(p, packer_walk, e))
			return -1;
		p->doubts = doubts;
		p->stamps_hold = true;
		changes = p->changes += changes;
	} while (p->doubts != p->copy->tracking.doubts);
	return 0;
}

/* Replaces the order with its answer. */
static int walk(struct packer *p, struct copy_frame *f, struct err *e)
{
	const int64_t began_ms = clock_mono_ms();
	int rc;

	p->rehearses = f->count == PACK_REHEARSE;
	p->order = p->rehearses ? PACK_LIVE : (enum pack_order)f->count;
	p->deadline_ms = f->size > 0 ? began_ms + MIN(f->size, INT32_MAX) : 0;
	p->live_only_ms = 0;
	p->spans.trusts = f->mode && p->order != PACK_LIVE;
	p->spans.stirred &= p->order != PACK_LIVE;
	rc = walk_until_sure(p, e);
	p->deadline_ms = 0;
	if (rc && e->code != ETIME)
		return -1;
	p->was_given_up = rc != 0;
	p->differs |= p->changes > 0;
	*f = (struct copy_frame){ .type = COPY_VERIFIED,
		                  .count = p->changes,
		                  .size = clock_mono_ms() - began_ms - p->live_only_ms,
		                  .offset = p->was_given_up,
		                  .mode = p->copy->tracking.outcome,
		                  .rdev = tracking_is_on(&p->copy->tracking) && p->shelf.runs.n,
		                  .data = str_make(p->copy->digest, COPY_DIGEST) };
	return 0;
}

/* Replaces an order that does not end the run with its answer. */
static int answer(struct packer *p, struct copy_frame *f, struct err *e)
{
	if (f->count != PACK_CONFIRM)
		return (f->count == PACK_FINISH ? finish_refuse : walk)(p, f, e);
	*f = (struct copy_frame){ .type = COPY_VERIFIED,
		                  .count = !is_confirmed(p),
		                  .data = str_make(p->copy->digest, COPY_DIGEST) };
	return 0;
}

static int obey(struct packer *p, struct err *e)
{
	struct copy_stream *s = &p->copy->stream;
	struct copy_frame f = { 0 };

	if (previous_receive(p, &f, e) || previous_load(p, e))
		return -1;
	for (; f.count != PACK_FINISH || !is_confirmed(p); p->passes++) {
		if (answer(p, &f, e) || copy_stream_send(s, &f, e))
			return -1;
		spans_check(p);
		if (copy_stream_get(s, &f, e))
			return -1;
	}
	p->order = PACK_FINISH;
	return finish(p, e);
}

static int report_busy(struct copy *c, struct err *e)
{
	const struct copy_frame f = { .type = COPY_BUSY,
		                      .size = MAX(c->progress.total, c->progress.done),
		                      .offset = c->progress.done };

	return copy_stream_send(&c->stream, &f, e);
}

/* After a power failure, a file may lack data that its ctime vouches for. So stamps hold only
 * within one boot. */
int copy_pack(struct copy *c, const struct pack_scratch *scratch, struct err *e)
{
	struct packer p = { .copy = c,
		            .files = *scratch,
		            .shelf.fd = scratch->shelf,
		            .path = BUF_INIT(COPY_PATH_MAX),
		            .out = copy_stream_of(-1),
		            .blocks = BUF_INIT(BLOCKS_BYTES) };
	struct stat root = { 0 };
	int rc;

	fstat(c->trees->read_fd, &root);
	p.origin = arena_printf(&p.arena, "%.*s %llx", STR_ARG(scratch->boot_id),
	                        (unsigned long long)root.st_dev);
	p.block = arena_alloc(&p.arena, COPY_BLOCK);
	p.sending = arena_alloc(&p.arena, COPY_BLOCK);
	c->disk_fd = scratch->spool;
	c->report = report_busy;
	rc = obey(&p, e);
	if (rc)
		copy_send_error(c, e);
	copy_stream_release(&p.old.stream);
	copy_stream_release(&p.out);
	buf_release(&p.path);
	buf_release(&p.blocks);
	map_release(&p.packs);
	map_release(&p.slots);
	spans_release(&p.spans);
	shelf_reader_release(&p.shelved);
	arena_release(&p.shelf.arena);
	arena_release(&p.scratch);
	arena_release(&p.arena);
	free(p.known);
	return rc;
}
