#include "volume/copy/page_sums.h"

#include "base/arena.h"
#include "base/map_values.h"
#include "base/page_set.h"
#include "cluster/crc32c.h"
#include "volume/copy/stream.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/sysinfo.h>

#define BLOCK_PAGES  (COPY_BLOCK / PAGE_BYTES)
#define BLOCK_COST   360 /* bytes, with its place in the map */
#define BLOCKS_LEAST (1 << 18)
#define MEMORY_SHARE 64 /* a quarter of what an account's request processes have */

struct block_sums {
	int64_t offset;
	bool compared;
	uint32_t pages[BLOCK_PAGES]; /* 0 for zeros */
};

struct page_sums {
	struct map blocks; /* offset -> struct block_sums */
	int64_t end;       /* of the last of them */
	bool is_partial;   /* a block without sums is unknown; otherwise it is zeros */
};

static size_t blocks_in_use;

size_t page_sums_blocks_max(void)
{
	static size_t most;
	struct sysinfo machine = { 0 };

	if (!most) {
		sysinfo(&machine);
		most = MAX(machine.totalram * machine.mem_unit / MEMORY_SHARE / BLOCK_COST,
		           BLOCKS_LEAST);
	}
	return most;
}

bool page_sums_are_partial(const struct page_sums *s)
{
	return s->is_partial;
}

static uint32_t sum_of(struct str page)
{
	static const char zeros[PAGE_BYTES];
	static uint32_t of_zeros;
	char padded[PAGE_BYTES];

	of_zeros = of_zeros ?: crc32c(0, zeros, sizeof zeros);
	if (page.n < PAGE_BYTES) {
		memset(mempcpy(padded, page.p, page.n), 0, PAGE_BYTES - page.n);
		page.p = padded;
	}
	return crc32c(0, page.p, PAGE_BYTES) ^ of_zeros;
}

struct page_sums *page_sums_new(void)
{
	return or_die(calloc(1, sizeof(struct page_sums)));
}

void page_sums_free(struct page_sums *s)
{
	struct block_sums *b;

	if (!s)
		return;
	blocks_in_use -= s->blocks.n;
	for (size_t at = 0; (b = map_next_value(&s->blocks, &at));)
		free(b);
	map_release(&s->blocks);
	free(s);
}

static struct block_sums *block_find(const struct page_sums *s, int64_t offset)
{
	offset -= offset % COPY_BLOCK;
	return map_get(&s->blocks, str_make(&offset, sizeof offset));
}

static struct block_sums *block_add(struct page_sums *s, int64_t offset)
{
	struct block_sums *b;

	s->is_partial |= blocks_in_use == page_sums_blocks_max();
	if (s->is_partial)
		return NULL;
	b = or_die(calloc(1, sizeof *b));
	b->offset = offset - offset % COPY_BLOCK;
	map_put(&s->blocks, str_make(&b->offset, sizeof b->offset), b);
	s->end = MAX(s->end, b->offset + COPY_BLOCK);
	blocks_in_use++;
	return b;
}

void page_sums_write(struct page_sums *s, int64_t offset, struct str data)
{
	struct block_sums *b = NULL;

	for (size_t done = 0; done < data.n; done += PAGE_BYTES, offset += PAGE_BYTES) {
		if (!done || offset % COPY_BLOCK == 0)
			b = block_find(s, offset) ?: block_add(s, offset);
		if (b)
			b->pages[offset % COPY_BLOCK / PAGE_BYTES] =
				sum_of(str_head(str_drop(data, done), PAGE_BYTES));
	}
}

static void block_punch(struct block_sums *b, int64_t from, int64_t to)
{
	for (int64_t i = 0; b && i < BLOCK_PAGES; i++)
		if (b->offset + i * PAGE_BYTES >= from && b->offset + i * PAGE_BYTES < to)
			b->pages[i] = 0;
}

/* In a sparse file, the range may have far more blocks than the map. */
void page_sums_punch(struct page_sums *s, int64_t from, int64_t to)
{
	struct block_sums *b;

	to = MIN(to, s->end);
	if ((to - from) / COPY_BLOCK > (int64_t)s->blocks.n) {
		for (size_t at = 0; (b = map_next_value(&s->blocks, &at));)
			block_punch(b, from, to);
		return;
	}
	for (int64_t block = from - from % COPY_BLOCK; block < to; block += COPY_BLOCK)
		block_punch(block_find(s, block), from, to);
}

int64_t page_sums_compare(struct page_sums *s, int64_t block, const char *data)
{
	struct block_sums *b = block_find(s, block);

	if (b)
		b->compared = true;
	for (int64_t i = 0; (b || !s->is_partial) && i < BLOCK_PAGES; i++)
		if (sum_of(str_make(data + i * PAGE_BYTES, PAGE_BYTES)) != (b ? b->pages[i] : 0))
			return block + i * PAGE_BYTES;
	return -1;
}

int64_t page_sums_find_uncompared(const struct page_sums *s)
{
	const struct block_sums *b;

	for (size_t at = 0; (b = map_next_value(&s->blocks, &at));)
		for (int64_t i = 0; !b->compared && i < BLOCK_PAGES; i++)
			if (b->pages[i])
				return b->offset + i * PAGE_BYTES;
	return -1;
}
