#include "base/page_set.h"

#include "base/arena.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#define BATCH 32 /* leaves in one system call */

void page_set_release(struct page_set *s)
{
	for (size_t i = 0; i < s->count; i++)
		free(s->leaves[i]);
	free(s->leaves);
	*s = (struct page_set){ 0 };
}

/* The position of the first leaf with that index or a higher one. */
static size_t leaf_find(const struct page_set *s, int64_t index)
{
	size_t low = 0, high = s->count;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (s->leaves[middle]->index < index)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct page_leaf *leaf_ensure(struct page_set *s, int64_t index)
{
	const size_t at = leaf_find(s, index), each = sizeof(struct page_leaf *);

	if (at < s->count && s->leaves[at]->index == index)
		return s->leaves[at];
	if (s->count == PAGE_SET_LEAVES_MAX) {
		s->overflowed = true;
		return NULL;
	}
	if (powerof2(s->count))
		s->leaves = or_die(realloc(s->leaves, MAX(2 * s->count, 1) * each));
	memmove(s->leaves + at + 1, s->leaves + at, (s->count++ - at) * each);
	s->leaves[at] = or_die(calloc(1, sizeof(struct page_leaf)));
	s->leaves[at]->index = index;
	return s->leaves[at];
}

static void leaf_add(struct page_set *s, const struct page_leaf *other)
{
	struct page_leaf *leaf = leaf_ensure(s, other->index);

	for (size_t i = 0; leaf && i < PAGE_LEAF_WORDS; i++)
		leaf->words[i] |= other->words[i];
}

void page_set_add_word(struct page_set *s, int64_t word, uint64_t bits)
{
	struct page_leaf *leaf = bits ? leaf_ensure(s, word / PAGE_LEAF_WORDS) : NULL;

	if (leaf)
		leaf->words[word % PAGE_LEAF_WORDS] |= bits;
}

void page_set_add(struct page_set *s, int64_t from, int64_t to)
{
	while (from < to && !s->overflowed) {
		int64_t count = MIN(64 - from % 64, to - from);

		page_set_add_word(s, from / 64, UINT64_MAX >> (64 - count) << from % 64);
		from += count;
	}
}

void page_set_add_all(struct page_set *s, const struct page_set *other)
{
	for (size_t i = 0; i < other->count; i++)
		leaf_add(s, other->leaves[i]);
	s->overflowed |= other->overflowed;
}

uint64_t page_set_word(const struct page_set *s, int64_t word)
{
	size_t at = leaf_find(s, word / PAGE_LEAF_WORDS);

	if (at == s->count || s->leaves[at]->index != word / PAGE_LEAF_WORDS)
		return 0;
	return s->leaves[at]->words[word % PAGE_LEAF_WORDS];
}

uint64_t page_set_next_word(const struct page_set *s, int64_t *word)
{
	for (size_t at = leaf_find(s, *word / PAGE_LEAF_WORDS); at < s->count; at++) {
		const struct page_leaf *leaf = s->leaves[at];
		const int64_t first = leaf->index * PAGE_LEAF_WORDS;

		for (*word = MAX(*word, first); *word < first + PAGE_LEAF_WORDS; ++*word)
			if (leaf->words[*word - first])
				return leaf->words[*word - first];
	}
	return 0;
}

bool page_set_next_run(const struct page_set *s, int64_t limit, int64_t *from, int64_t *to)
{
	int64_t word = *from / 64;
	uint64_t bits = page_set_word(s, word) & UINT64_MAX << *from % 64, gaps;

	if (!bits && ++word * 64 < limit)
		bits = page_set_next_word(s, &word);
	if (!bits)
		return false;
	*from = word * 64 + __builtin_ctzll(bits);
	gaps = ~bits & UINT64_MAX << *from % 64;
	while (!gaps && word * 64 < limit)
		gaps = ~page_set_word(s, ++word);
	*to = gaps ? MIN(word * 64 + __builtin_ctzll(gaps), limit) : limit;
	return *from < limit;
}

static bool advance(ssize_t done, size_t bytes, int64_t *at)
{
	*at += (int64_t)bytes;
	return done == (ssize_t)bytes;
}

bool page_set_write(const struct page_set *s, int fd, int64_t *at)
{
	bool ok = advance(pwrite(fd, &s->count, sizeof s->count, *at), sizeof s->count, at);
	struct page_leaf batch[BATCH];

	for (size_t done = 0, n; ok && done < s->count; done += n) {
		for (n = 0; n < MIN(BATCH, s->count - done); n++)
			batch[n] = *s->leaves[done + n];
		ok = advance(pwrite(fd, batch, n * sizeof *batch, *at), n * sizeof *batch, at);
	}
	return ok && !s->overflowed;
}

bool page_set_read(struct page_set *s, int fd, int64_t *at)
{
	size_t left = 0;
	bool ok = advance(pread(fd, &left, sizeof left, *at), sizeof left, at);
	struct page_leaf batch[BATCH];

	for (size_t n; ok && left; left -= n) {
		n = MIN(BATCH, left);
		ok = advance(pread(fd, batch, n * sizeof *batch, *at), n * sizeof *batch, at);
		for (size_t i = 0; ok && i < n; i++)
			leaf_add(s, &batch[i]);
	}
	return ok && !s->overflowed;
}
