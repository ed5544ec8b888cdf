/* The reader works in rounds. It plans the next blocks by asking for the holes, and then its
 * threads take them in turn, until none is left or all buffers are full. A block whose hash is
 * known gives its buffer back at once, so that the buffer stays in the processor's cache. */
#include "volume/copy/block_reader.h"

#include "base/map.h"
#include "base/rand.h"
#include "codec/crypto/sha256_many.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#if defined(__x86_64__)
#include <xxh_x86dispatch.h>
#else
#include <xxhash.h>
#endif

#define ROUND_BLOCKS 256
#define THREADS_MAX  16
#define BUFFERS_MAX  64 /* of all threads together: 16 MiB */
#define STACK_BYTES  (128 << 10)
#define SECRET_BYTES 192

#define CACHED_BYTES_MIN (1 << 20) /* a smaller file is soon hashed again */
#define CHUNK_BLOCKS     16
#define CHUNKS_MAX       32768 /* 16 MiB, for 128 GiB of files */

struct cached_hash {
	XXH128_hash_t fingerprint;
	unsigned char hash[COPY_HASH];
};

struct planned_block {
	struct file_block block;
	bool known;                 /* it need not be read */
	struct cached_hash *cached; /* may be NULL */
	int error;                  /* the errno of its read */
};

struct reader_thread {
	struct block_reader *reader;
	pthread_t id;
	char *buffers;
};

struct block_reader {
	struct block_range range;
	int64_t data_start, data_end; /* the next extent; it starts at range.to after the last */

	struct planned_block plan[ROUND_BLOCKS];
	size_t planned, done, returned;
	atomic_size_t taken;

	struct reader_thread threads[THREADS_MAX];
	size_t nthreads, buffers_each;
	char *buffers, *spare;

	unsigned char secret[SECRET_BYTES];
	struct map chunks; /* device, inode and number -> CHUNK_BLOCKS of struct cached_hash */
	struct arena arena;
};

/* --- one block --- */

/* The offset of the first sector from `at` on that is data, or else a hole; or the block's end. */
static int64_t sector_find(const struct file_block *b, int64_t at, bool data)
{
	for (int64_t i = at / BLOCK_SECTOR; i * BLOCK_SECTOR < b->length; i += 64 - i % 64) {
		uint64_t rest = (data ? b->sectors[i / 64] : ~b->sectors[i / 64]) >> i % 64;

		if (rest)
			return MIN((i + __builtin_ctzll(rest)) * BLOCK_SECTOR, b->length);
	}
	return b->length;
}

static void sectors_mark(struct file_block *b, int64_t start, int64_t end)
{
	if (end - start == COPY_BLOCK) {
		memset(b->sectors, 0xff, sizeof b->sectors);
		return;
	}
	for (int64_t i = start / BLOCK_SECTOR; i * BLOCK_SECTOR < end; i++)
		b->sectors[i / 64] |= UINT64_C(1) << i % 64;
}

bool file_block_run(const struct file_block *b, int64_t *start, int64_t *end)
{
	if (*start >= b->length)
		return false;
	*start = sector_find(b, *start, true);
	*end = sector_find(b, *start, false);
	return *start < b->length;
}

int64_t file_block_bytes(const struct file_block *b)
{
	int64_t bytes = 0;

	for (int64_t start = 0, end; file_block_run(b, &start, &end); start = end)
		bytes += end - start;
	return bytes;
}

bool file_block_is_zeros(const struct file_block *b)
{
	static const unsigned char zeros[COPY_HASH];

	return memcmp(b->hash, zeros, COPY_HASH) == 0;
}

/* Returns 0 or an errno value. */
static int block_fill(const struct block_range *range, const struct file_block *b, char *to)
{
	int64_t filled = 0;

	for (int64_t start = 0, end; file_block_run(b, &start, &end); start = end) {
		memset(to + filled, 0, (size_t)(start - filled));
		for (filled = start; filled < end;) {
			ssize_t n = pread(range->fd, to + filled, (size_t)(end - filled),
			                  range->base + b->offset + filled);

			if (n < 0 && errno != EINTR)
				return errno;
			if (n == 0)
				break;
			filled += MAX(n, 0);
		}
	}
	memset(to + filled, 0, (size_t)(b->length - filled));
	return 0;
}

static bool is_all_zeros(const char *data, int64_t length)
{
	return !data[0] && memcmp(data, data + 1, (size_t)length - 1) == 0;
}

static void block_hash(struct file_block *b)
{
	memset(b->hash, 0, COPY_HASH);
	if (!is_all_zeros(b->data, b->length))
		copy_hash(str_make(b->data, (size_t)b->length), b->hash);
}

static int read_failed(int error, struct err *e)
{
	errno = error;
	return err_sys(e, "read");
}

/* --- a thread's part of a round --- */

/* If not, the cache has the new fingerprint, and waits for its hash. */
static bool is_cached(const struct block_reader *r, struct planned_block *p, const char *data)
{
	XXH128_hash_t fingerprint;

	if (!p->cached)
		return false;
	fingerprint =
		XXH3_128bits_withSecret(data, (size_t)p->block.length, r->secret, SECRET_BYTES);
	if (XXH128_isEqual(fingerprint, p->cached->fingerprint)) {
		memcpy(p->block.hash, p->cached->hash, COPY_HASH);
		return true;
	}
	p->cached->fingerprint = fingerprint;
	return false;
}

static void blocks_hash(struct planned_block *const *held, size_t count)
{
	struct file_block *whole[SHA256_LANES];
	struct sha256_job jobs[SHA256_LANES];
	size_t n = 0;

	for (size_t i = 0; i < count; i++) {
		struct file_block *b = &held[i]->block;

		if (b->length == COPY_BLOCK && !is_all_zeros(b->data, b->length)) {
			whole[n] = b;
			jobs[n++] = (struct sha256_job){ .message = b->data, .length = COPY_BLOCK };
		} else {
			block_hash(b);
		}
	}
	sha256_many(jobs, n);
	for (size_t i = 0; i < n; i++)
		memcpy(whole[i]->hash, jobs[i].digest, COPY_HASH);
	for (size_t i = 0; i < count; i++)
		if (held[i]->cached)
			memcpy(held[i]->cached->hash, held[i]->block.hash, COPY_HASH);
}

static void *thread_main(void *arg)
{
	const struct reader_thread *t = arg;
	struct block_reader *r = t->reader;
	struct planned_block *held[SHA256_LANES];
	size_t count = 0;

	while (count < r->buffers_each) {
		char *buffer = t->buffers + count * COPY_BLOCK;
		size_t next = atomic_fetch_add(&r->taken, 1);
		struct planned_block *p;

		if (next >= r->planned)
			break;
		p = &r->plan[next];
		if (p->known)
			continue;
		p->error = block_fill(&r->range, &p->block, buffer);
		if (p->error || is_cached(r, p, buffer))
			continue;
		p->block.data = buffer;
		held[count++] = p;
	}
	blocks_hash(held, count);
	return NULL;
}

/* --- rounds --- */

static int extent_seek(struct block_reader *r, int64_t from, struct err *e)
{
	const struct block_range *range = &r->range;
	int64_t start = from < range->to ? lseek(range->fd, range->base + from, SEEK_DATA) : 0;
	int64_t end = from < range->to && start >= 0 ? lseek(range->fd, start, SEEK_HOLE) : start;

	if (end < 0 && errno != ENXIO)
		return err_sys(e, "look for holes");
	r->data_start = end > 0 ? MIN(start - range->base, range->to) : range->to;
	r->data_end = end > 0 ? MIN(end - range->base, range->to) : range->to;
	return 0;
}

static int extent_find(struct block_reader *r, int64_t from, struct err *e)
{
	int64_t first = howmany(from, PAGE_BYTES), last;
	const int64_t to = r->range.to;

	if (!r->range.pages)
		return extent_seek(r, from, e);
	r->data_start = r->data_end = to;
	if (page_set_next_run(r->range.pages, PAGE_END, &first, &last)) {
		r->data_start = MIN(first * PAGE_BYTES, to);
		r->data_end = MIN(last * PAGE_BYTES, to);
	}
	return 0;
}

static struct cached_hash *cache_slot(struct block_reader *r, int64_t offset)
{
	const struct stat *st = r->range.file;
	uint64_t index = (uint64_t)(offset / COPY_BLOCK), id[3];
	struct cached_hash *chunk;

	if (!st || st->st_size <= CACHED_BYTES_MIN)
		return NULL;
	id[0] = st->st_dev;
	id[1] = st->st_ino;
	id[2] = index / CHUNK_BLOCKS;
	chunk = map_get(&r->chunks, str_make(id, sizeof id));
	if (!chunk && r->chunks.n < CHUNKS_MAX) {
		chunk = arena_new_n(&r->arena, struct cached_hash, CHUNK_BLOCKS);
		map_put(&r->chunks, str_make(id, sizeof id), chunk);
	}
	return chunk ? &chunk[index % CHUNK_BLOCKS] : NULL;
}

static int block_plan(struct block_reader *r, struct planned_block *p, struct err *e)
{
	const struct block_range *range = &r->range;
	struct file_block *b = &p->block;
	const unsigned char *hash;

	*p = (struct planned_block){ .block.offset = r->data_start - r->data_start % COPY_BLOCK };
	b->length = MIN(COPY_BLOCK, range->to - b->offset);
	while (r->data_start < b->offset + b->length) {
		int64_t end = MIN(r->data_end - b->offset, b->length);

		sectors_mark(b, r->data_start - b->offset, end);
		r->data_start = b->offset + end;
		if (r->data_start >= r->data_end && extent_find(r, r->data_start, e))
			return -1;
	}
	hash = range->known_hash ? range->known_hash(range->ctx, b->offset) : NULL;
	p->known = hash != NULL;
	if (hash)
		memcpy(b->hash, hash, COPY_HASH);
	else
		p->cached = cache_slot(r, b->offset);
	return 0;
}

/* The blocks that the last round has left come first. */
static int round_plan(struct block_reader *r, struct err *e)
{
	r->planned -= r->done;
	memmove(r->plan, r->plan + r->done, r->planned * sizeof *r->plan);
	r->done = r->returned = 0;
	if (r->data_end < 0 && extent_find(r, r->range.from, e))
		return -1;
	for (; r->planned < ROUND_BLOCKS && r->data_start < r->range.to; r->planned++)
		if (block_plan(r, &r->plan[r->planned], e))
			return -1;
	return 0;
}

/* The caller is the first thread. If no other can be started, it does all the work. */
static void round_run(struct block_reader *r)
{
	size_t wanted = MIN(r->nthreads, howmany(r->planned, r->buffers_each)), started = 1;
	pthread_attr_t small;

	r->taken = 0;
	pthread_attr_init(&small);
	pthread_attr_setstacksize(&small, STACK_BYTES);
	while (started < wanted &&
	       !pthread_create(&r->threads[started].id, &small, thread_main, &r->threads[started]))
		started++;
	pthread_attr_destroy(&small);
	thread_main(&r->threads[0]);
	while (--started)
		pthread_join(r->threads[started].id, NULL);
	r->done = MIN(r->taken, r->planned);
}

/* --- the reader --- */

struct block_reader *block_reader_new(void)
{
	struct block_reader *r = or_die(calloc(1, sizeof *r));
	cpu_set_t cpus;

	r->nthreads = sched_getaffinity(0, sizeof cpus, &cpus) ? 1 : (size_t)CPU_COUNT(&cpus);
	r->nthreads = MIN(r->nthreads, THREADS_MAX);
	r->buffers_each = MIN(BUFFERS_MAX / r->nthreads, SHA256_LANES);
	r->buffers = or_die(malloc(r->nthreads * r->buffers_each * COPY_BLOCK));
	r->spare = or_die(malloc(COPY_BLOCK));
	for (size_t i = 0; i < r->nthreads; i++) {
		r->threads[i].reader = r;
		r->threads[i].buffers = r->buffers + i * r->buffers_each * COPY_BLOCK;
	}
	rand_bytes(r->secret, sizeof r->secret);
	return r;
}

void block_reader_free(struct block_reader *r)
{
	if (!r)
		return;
	map_release(&r->chunks);
	arena_release(&r->arena);
	free(r->buffers);
	free(r->spare);
	free(r);
}

void block_reader_start(struct block_reader *r, struct block_range range)
{
	r->range = range;
	r->data_end = -1;
	r->planned = r->done = r->returned = 0;
}

int block_reader_next(struct block_reader *r, struct file_block **out, struct err *e)
{
	struct planned_block *p;

	if (r->returned == r->done) {
		if (round_plan(r, e))
			return -1;
		if (!r->planned)
			return 0;
		round_run(r);
	}
	p = &r->plan[r->returned++];
	*out = &p->block;
	return p->error ? read_failed(p->error, e) : 1;
}

int block_reader_load(struct block_reader *r, struct file_block *b, struct err *e)
{
	int error;

	if (b->data)
		return 0;
	error = block_fill(&r->range, b, r->spare);
	if (error)
		return read_failed(error, e);
	b->data = r->spare;
	block_hash(b);
	return 0;
}
