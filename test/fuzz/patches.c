/* Any bytes as the blocks and patches of one file in two manifests, whose hashes are then made
 * right. If both are accepted, the changes from one to the other give the same file as the second
 * alone, and so does each piece when it is read from the layer that the expander names. */
#include "fuzz/parts/fuzz.h"

#include "volume/copy/expand.h"

#include <sys/stat.h>

#define FILE_BYTES  (2 * COPY_BLOCK)
#define RECORD      4 /* bytes of input */
#define RECORDS_MAX 80

static char block[COPY_BLOCK], whole[FILE_BYTES], updated[FILE_BYTES];

static int pack_read(void *ctx, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	(void)ctx, (void)e;
	for (int64_t done = 0; done < (int64_t)n; done += MANIFEST_PAGE)
		memset((char *)p + done, (int)pack + (int)((at + done) / MANIFEST_PAGE),
		       MANIFEST_PAGE);
	return 0;
}

static struct manifest_block record_of(const uint8_t *p, bool is_patch)
{
	struct manifest_layer l = { { .offset = (p[0] >> 7) * COPY_BLOCK,
		                      .pages = (uint64_t)p[1] << p[2] % 64,
		                      .pack = p[3] },
		                    COPY_BLOCK,
		                    is_patch };

	manifest_layer_load(&l, block, pack_read, NULL, NULL);
	if (is_patch)
		manifest_patch_hash(&l.block, block, l.block.hash);
	else if (l.block.pack)
		copy_hash(str_make(block, COPY_BLOCK), l.block.hash);
	l.block.offset += p[0] & 127;
	return l.block;
}

static void manifest_make(struct buf *out, const uint8_t *p, size_t count)
{
	struct manifest_block records[RECORDS_MAX];
	const struct copy_frame frames[] = {
		{ .type = COPY_BEGIN },
		{ .type = COPY_ENTRY, .mode = S_IFDIR },
		{ .type = COPY_ENTRY,
		  .path = STR("a"),
		  .count = 1,
		  .mode = S_IFREG,
		  .size = FILE_BYTES,
		  .patched = true },
		{ .type = COPY_BLOCKS, .data = str_make(records, count * sizeof *records) },
		{ .type = COPY_END },
	};

	for (size_t i = 0; i < count; i++, p += RECORD)
		records[i] = record_of(p, i && p[0] >> 7 <= p[-RECORD] >> 7);
	for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
		copy_frame_encode(out, &frames[i], NULL);
}

static void data_apply(struct expander *x, struct copy_frame *f, char *file)
{
	struct err e;

	HOLDS(expander_load(x, f, pack_read, NULL, &e) == 0, "%s", e.msg);
	memcpy(file + f->offset, f->data.p, f->data.n);
	for (int64_t at = f->offset, end; at < f->offset + (int64_t)f->data.n; at = end) {
		const struct manifest_layer l = expander_place(x, at, &end);

		HOLDS(!manifest_layer_load(&l, block, pack_read, NULL, &e) &&
		              !memcmp(file + at, block + at % COPY_BLOCK, (size_t)(end - at)),
		      "a piece is not in its layer");
	}
}

static bool apply(const struct buf *manifest, const struct buf *base, char *file)
{
	struct source_slice now = { manifest->p, manifest->n, 0 }, old = { base->p, base->n, 0 };
	struct expander *x = expander_new(source_of_slice(&now),
	                                  base->n ? source_of_slice(&old) : (struct source){ 0 });
	struct copy_frame f = { 0 };
	struct err e;

	if (!base->n)
		memset(file, 0, FILE_BYTES);
	while (f.type != COPY_END && expander_next(x, &f, &e) == 0) {
		if (f.type == COPY_HOLE)
			memset(file + f.offset, 0, (size_t)f.size);
		if (f.type == COPY_DATA)
			data_apply(x, &f, file);
	}
	expander_free(x);
	return f.type == COPY_END;
}

/* The first byte is the number of the first manifest's records. */
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_buf first = BUF_INIT(8192), second = BUF_INIT(8192), none = BUF_INIT(0);
	const size_t count = (n - 1) / RECORD;

	if (!n || count > RECORDS_MAX || p[0] > count)
		return 0;
	manifest_make(&first, p + 1, p[0]);
	manifest_make(&second, p + 1 + (size_t)p[0] * RECORD, count - p[0]);
	if (apply(&first, &none, updated) && apply(&second, &none, whole))
		HOLDS(apply(&second, &first, updated) && !memcmp(whole, updated, FILE_BYTES),
		      "the changes give another file");
	return 0;
}
