#include "volume/copy/layer_batch.h"

#include "unit/test.h"

#include <errno.h>
#include <sys/mman.h>

#define LAYERS 18 /* one full batch, and a part of one */

/* Each byte of a pack is its id, except the last of the damaged one. */
static int pack_read(void *damaged, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	(void)at, (void)e;
	memset(p, (int)pack, n);
	((unsigned char *)p)[n - 1] ^= pack == *(uint64_t *)damaged;
	return 0;
}

static int load_all(uint64_t pages, uint64_t damaged)
{
	static char wanted[COPY_BLOCK], got[COPY_BLOCK];
	struct manifest_layer l = { { .pages = pages }, COPY_BLOCK, pages != UINT64_MAX };
	struct layer_batch *b = layer_batch_new(NULL);
	struct err e = { 0 };
	int rc = 0;

	while (!rc && ++l.block.pack <= LAYERS) {
		for (int i = 0; i < 64; i++)
			memset(wanted + i * MANIFEST_PAGE, pages >> i & 1 ? (int)l.block.pack : 0,
			       MANIFEST_PAGE);
		manifest_patch_hash(&l.block, wanted, l.block.hash);
		memset(got, 0, sizeof got);
		rc = layer_batch_load(b, &l, got, pack_read, &damaged, &e);
		CHECK(damaged || memcmp(got, wanted, sizeof got) == 0);
	}
	rc = rc ?: layer_batch_flush(b, &e);
	layer_batch_free(b);
	return rc ? e.code : 0;
}

TEST(a_damaged_layer_is_found_at_any_place_of_a_batch)
{
	static const uint64_t shapes[] = { UINT64_MAX, 0x4, 0x30, 0x8000000000000103, 0x1f0 };

	for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
		CHECK_INT(load_all(shapes[i], 0), 0);
		for (uint64_t damaged = 1; damaged <= LAYERS; damaged += i ? 1 : LAYERS - 1)
			CHECK_INT(load_all(shapes[i], damaged), EBADMSG);
	}
}

TEST(patches_of_any_length_reach_the_shelf_in_order_with_their_hashes)
{
	enum { PATCHES = 100 }; /* of more pages than one batch holds */
	static char block[COPY_BLOCK];
	static struct manifest_block wanted[PATCHES];
	struct shelf shelf = { .fd = memfd_create("shelf", 0) };
	const uint32_t run = shelf_begin(&shelf, (struct shelf_run){ .size = INT64_MAX });
	struct layer_batch *b = layer_batch_new(&shelf);
	struct shelf_reader reader;
	struct manifest_stack got;
	struct err e;

	for (int i = 0; i < PATCHES; i++) {
		wanted[i].offset = i * COPY_BLOCK;
		wanted[i].pages = test_rand() | UINT64_C(1) << i % 64;
		for (int page = 0; page < 64; page++)
			block[page * MANIFEST_PAGE] = (char)test_rand();
		REQUIRE(layer_batch_put_patch(b, &wanted[i], block, &e) == 0);
		manifest_patch_hash(&wanted[i], block, wanted[i].hash);
	}
	REQUIRE(layer_batch_flush(b, &e) == 0);
	reader = shelf_read(&shelf, run);
	for (int i = 0; i < PATCHES; i++) {
		REQUIRE(shelf_next(&reader, &got, &e) == 1 && got.patches == 1);
		CHECK(memcmp(&got.layers[1], &wanted[i], sizeof *wanted) == 0);
	}
	shelf_reader_release(&reader);
	arena_release(&shelf.arena);
	layer_batch_free(b);
}
