#include "unit/test.h"

#include "volume/copy/block_reader.h"

#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

static struct arena arena;
static struct err e;
static char plain[COPY_BLOCK];
static const char zeros[COPY_BLOCK];

struct counts {
	int64_t blocks, hashed;
};

static int file_create(void)
{
	return open(arena_printf(&arena, "%s/file", test_dir()).p, O_RDWR | O_CREAT, 0600);
}

static void scribble(int fd, int64_t offset)
{
	uint64_t word = test_rand();

	REQUIRE(pwrite(fd, &word, sizeof word, offset) == sizeof word);
}

static bool is_zeros_at(int fd, int64_t offset)
{
	ssize_t n = pread(fd, plain, COPY_BLOCK, offset);

	return n >= 0 && memcmp(plain, zeros, (size_t)n) == 0;
}

/* Against a plain read: the bytes, their hash, and that nothing but zeros is outside the runs. */
static void check_block(int fd, const struct file_block *b)
{
	unsigned char hash[COPY_HASH] = { 0 };

	if (!is_zeros_at(fd, b->offset))
		copy_hash(str_make(plain, (size_t)b->length), hash);
	REQUIRE(memcmp(hash, b->hash, COPY_HASH) == 0);
	REQUIRE(!b->data || memcmp(b->data, plain, (size_t)b->length) == 0);
	for (int64_t start = 0, end; file_block_run(b, &start, &end); start = end)
		memset(plain + start, 0, (size_t)(end - start));
	REQUIRE(memcmp(plain, zeros, (size_t)b->length) == 0);
}

static struct counts read_all(struct block_reader *r, int fd)
{
	struct counts counts = { 0 };
	struct file_block *b;
	int64_t next = 0;
	struct stat st;
	int more;

	REQUIRE(fstat(fd, &st) == 0);
	block_reader_start(r, (struct block_range){ .fd = fd, .to = st.st_size, .file = &st });
	while ((more = block_reader_next(r, &b, &e)) > 0) {
		for (; next < b->offset; next += COPY_BLOCK)
			REQUIRE(is_zeros_at(fd, next));
		REQUIRE(b->offset == next && b->length == MIN(COPY_BLOCK, st.st_size - next));
		next += COPY_BLOCK;
		counts.blocks++;
		counts.hashed += b->data != NULL;
		if (test_rand() % 16 == 0)
			REQUIRE(block_reader_load(r, b, &e) == 0 && b->data);
		check_block(fd, b);
	}
	REQUIRE_OK(more, e);
	for (; next < st.st_size; next += COPY_BLOCK)
		REQUIRE(is_zeros_at(fd, next));
	return counts;
}

TEST_LIMIT(it_follows_random_changes_of_a_sparse_file, 120)
{
	const uint64_t span = 40 * COPY_BLOCK;
	struct block_reader *r = block_reader_new();
	int fd = file_create();

	for (int round = 0; round < 5; round++) {
		for (int i = round ? 8 : 80; i > 0; i--)
			scribble(fd, (int64_t)(test_rand() % span));
		fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		          (int64_t)(test_rand() % span), (int64_t)(test_rand() % (3 * COPY_BLOCK)));
		REQUIRE(pwrite(fd, zeros, COPY_BLOCK, (int64_t)(test_rand() % span)) == COPY_BLOCK);
		REQUIRE(ftruncate(fd, (int64_t)(span - test_rand() % (4 * COPY_BLOCK))) == 0);
		read_all(r, fd);
	}
	block_reader_free(r);
}

TEST_LIMIT(only_changed_blocks_are_hashed_again, 120)
{
	const int64_t blocks = 300 / SLOWER; /* without sanitizers, more than one round */
	struct block_reader *r = block_reader_new();
	int fd = file_create();
	struct counts counts;

	for (int64_t i = 0; i < blocks; i++)
		scribble(fd, (i + 1) * COPY_BLOCK - 8);
	counts = read_all(r, fd);
	CHECK(counts.blocks == blocks && counts.hashed == blocks);
	scribble(fd, 0);
	scribble(fd, (blocks - 1) * COPY_BLOCK);
	counts = read_all(r, fd);
	CHECK(counts.blocks == blocks && counts.hashed == 2);
	block_reader_free(r);
}

TEST(a_failed_read_is_reported)
{
	struct block_reader *r = block_reader_new();
	struct file_block *b;
	int fd = file_create();

	scribble(fd, 0);
	fd = open(arena_printf(&arena, "%s/file", test_dir()).p, O_WRONLY);
	block_reader_start(r, (struct block_range){ .fd = fd, .to = 8 });
	CHECK_ERR(block_reader_next(r, &b, &e), e, "read");
	block_reader_free(r);
}
