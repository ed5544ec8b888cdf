#include "volume/copy/manifest.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/stat.h>

_Static_assert(sizeof(struct manifest_block) == 48, "blocks are stored as they are");

int manifest_malformed(struct err *e)
{
	return err_set(e, EBADMSG, "the snapshot's list of files is damaged");
}

/* ECONNRESET would say that another try may succeed. */
static int advance(struct manifest_reader *m, struct err *e)
{
	const struct copy_frame *f = &m->frame;

	if (copy_stream_get(&m->stream, &m->frame, e))
		return e->code == ECONNRESET || e->code == EBADMSG ? manifest_malformed(e) : -1;
	m->blocks = f->type == COPY_BLOCKS ? f->data : STR_NONE;
	if (f->size < 0 || f->count < 0 || f->offset < 0 ||
	    m->blocks.n % sizeof(struct manifest_block))
		return manifest_malformed(e);
	return 0;
}

int manifest_open(struct manifest_reader *m, struct source from, struct err *e)
{
	*m = (struct manifest_reader){ .stream = copy_stream_of(-1) };
	m->stream.from = from;
	return advance(m, e) ?: m->frame.type == COPY_BEGIN ? 0 : manifest_malformed(e);
}

static int check_arrival(const struct manifest_reader *m, struct err *e)
{
	if (m->frame.type == COPY_ENTRY ? m->frame.count > COPY_PATH_MAX / 2
	                                : m->frame.type != COPY_END)
		return manifest_malformed(e);
	return 0;
}

int manifest_next_entry(struct manifest_reader *m, struct err *e)
{
	if (m->frame.type == COPY_END)
		return 0;
	do
		if (advance(m, e))
			return -1;
	while (m->frame.type == COPY_BLOCKS);
	return check_arrival(m, e);
}

int manifest_begin_blocks(struct manifest_reader *m, struct err *e)
{
	m->next_offset = 0;
	m->patched_size = m->frame.patched ? m->frame.size : 0;
	return advance(m, e);
}

static int next_record(struct manifest_reader *m, struct manifest_block *out, struct err *e)
{
	while (m->frame.type == COPY_BLOCKS && !m->blocks.n)
		if (advance(m, e))
			return -1;
	if (!m->blocks.n)
		return check_arrival(m, e);
	memcpy(out, m->blocks.p, sizeof *out);
	m->blocks = str_drop(m->blocks, sizeof *out);
	if (out->offset < m->next_offset || out->at < 0 ||
	    MAX(out->offset, out->at) > INT64_MAX - COPY_BLOCK)
		return manifest_malformed(e);
	return 1;
}

int manifest_next_block(struct manifest_reader *m, struct manifest_stack *out, struct err *e)
{
	struct manifest_block *block = out->layers;
	int more = next_record(m, block, e);

	if (more <= 0)
		return more;
	out->patches = (size_t)(block->offset % COPY_BLOCK);
	block->offset -= (int64_t)out->patches;
	if (out->patches >
	    (block->offset + COPY_BLOCK <= m->patched_size ? MANIFEST_PATCHES_MAX : 0))
		return manifest_malformed(e);
	for (struct manifest_block *patch = block + 1; patch <= block + out->patches; patch++) {
		more = next_record(m, patch, e);
		if (more <= 0 || patch->offset != block->offset || !patch->pages || !patch->pack)
			return more < 0 ? -1 : manifest_malformed(e);
	}
	m->next_offset = block->offset + COPY_BLOCK;
	return 1;
}

int manifest_skip(struct manifest_reader *m, struct err *e)
{
	int64_t depth = m->frame.count;

	do
		if (manifest_next_entry(m, e))
			return -1;
	while (m->frame.type == COPY_ENTRY && m->frame.count > depth);
	return 0;
}

bool manifest_is_at(const struct manifest_reader *m, int64_t depth)
{
	return m->frame.type == COPY_ENTRY && m->frame.count == depth;
}

struct copy_frame manifest_attrs(const struct copy_frame *entry)
{
	struct copy_frame f = *entry;

	f.type = !f.mode                              ? COPY_LINK
	         : S_ISREG(f.mode) || S_ISDIR(f.mode) ? COPY_ATTRS
	                                              : COPY_SPECIAL;
	f.path = f.stamp = STR_NONE;
	f.offset = f.size = f.count = 0;
	f.version = f.run = f.patched = 0;
	return f;
}

bool manifest_block_run(const struct manifest_block *b, int64_t size, int64_t *start, int64_t *end)
{
	int64_t length = MIN(COPY_BLOCK, size - b->offset);

	while (*start < length && !(b->pages >> *start / MANIFEST_PAGE & 1))
		*start += MANIFEST_PAGE;
	for (*end = *start; *end < length && b->pages >> *end / MANIFEST_PAGE & 1;)
		*end = MIN(*end + MANIFEST_PAGE, length);
	return *start < *end;
}

int64_t manifest_block_bytes(const struct manifest_block *b, int64_t size)
{
	int64_t bytes = 0;

	if (size - b->offset >= COPY_BLOCK)
		return __builtin_popcountll(b->pages) * MANIFEST_PAGE;
	for (int64_t start = 0, end; manifest_block_run(b, size, &start, &end); start = end)
		bytes += end - start;
	return bytes;
}

/* --- patches --- */

void manifest_stack_reset(struct manifest_stack *s, struct manifest_block block)
{
	s->patches = 0;
	s->layers[0] = block;
}

/* Each patch that stays has a page of its own, so they fit. */
void manifest_stack_push(struct manifest_stack *s, const struct manifest_block *patch)
{
	uint64_t covered = patch->pages;

	for (size_t i = s->patches; i; i--) {
		if (s->layers[i].pages & ~covered)
			covered |= s->layers[i].pages;
		else
			memmove(s->layers + i, s->layers + i + 1,
			        (s->patches-- - i) * sizeof *patch);
	}
	s->layers[++s->patches] = *patch;
}

uint64_t manifest_stack_pages(const struct manifest_stack *s)
{
	uint64_t pages = 0;

	for (size_t i = 0; i <= s->patches; i++)
		pages |= s->layers[i].pages;
	return pages;
}

size_t manifest_stack_top(const struct manifest_stack *s, int page)
{
	size_t i = s->patches;

	while (i && !(s->layers[i].pages >> page & 1))
		i--;
	return i;
}

void manifest_patch_hash(const struct manifest_block *patch, const char *block,
                         unsigned char out[COPY_HASH])
{
	unsigned char full[32];
	struct sha256 sum;

	sha256_init(&sum);
	for (int64_t start = 0, end; manifest_block_run(patch, INT64_MAX, &start, &end);
	     start = end)
		sha256_add(&sum, block + start, (size_t)(end - start));
	sha256_end(&sum, full);
	memcpy(out, full, COPY_HASH);
}

int manifest_layer_load(const struct manifest_layer *l, char *block, pack_read_fn *read, void *ctx,
                        struct err *e)
{
	const struct manifest_block *b = &l->block;
	unsigned char hash[COPY_HASH];
	int64_t at = b->at;

	if (!l->is_patch && (!b->pack || b->pages != UINT64_MAX))
		memset(block, 0, (size_t)l->length);
	if (!b->pack)
		return 0;
	for (int64_t start = 0, end; manifest_block_run(b, b->offset + l->length, &start, &end);
	     start = end) {
		if (read(ctx, b->pack, at, block + start, (size_t)(end - start), e))
			return -1;
		at += end - start;
	}
	if (l->is_patch)
		manifest_patch_hash(b, block, hash);
	else
		copy_hash(str_make(block, (size_t)l->length), hash);
	return memcmp(hash, b->hash, COPY_HASH) != 0 ? manifest_mismatch(e) : 0;
}

int manifest_mismatch(struct err *e)
{
	return err_set(e, EBADMSG, "a block of the snapshot does not match its checksum");
}

void copy_hash(struct str bytes, unsigned char out[COPY_HASH])
{
	unsigned char full[32];
	struct sha256 sum;

	sha256_init(&sum);
	sha256_add(&sum, bytes.p, bytes.n);
	sha256_end(&sum, full);
	memcpy(out, full, COPY_HASH);
}
