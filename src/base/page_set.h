/* A set of page numbers, of a file or a disk, as a sparse bitmap. It takes 33 KiB for each GiB in
 * which it has members. Out of memory ends the process. */
#ifndef BASE_PAGE_SET_H
#define BASE_PAGE_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PAGE_BYTES          4096
#define PAGE_END            (INT64_MAX / PAGE_BYTES) /* beyond all members */
#define PAGE_LEAF_WORDS     64
#define PAGE_SET_LEAVES_MAX 32768 /* 16 MiB, for 512 GiB */

struct page_leaf {
	int64_t index;
	uint64_t words[PAGE_LEAF_WORDS];
};

struct page_set {
	struct page_leaf **leaves; /* sorted */
	size_t count;
	bool overflowed; /* sticky: it lacks members */
};

void page_set_release(struct page_set *s); /* leaves it empty */
#define auto_page_set __attribute__((cleanup(page_set_release))) struct page_set

void page_set_add(struct page_set *s, int64_t from, int64_t to); /* without `to` */
void page_set_add_all(struct page_set *s, const struct page_set *other);

/* A word is 64 pages, of which the first is number 64 * `word` and the lowest bit. */
void page_set_add_word(struct page_set *s, int64_t word, uint64_t bits);
uint64_t page_set_word(const struct page_set *s, int64_t word);
uint64_t page_set_next_word(const struct page_set *s, int64_t *word); /* from *word on; 0: none */

/* The next run of members from *from on and before `limit`. False: there is none. */
bool page_set_next_run(const struct page_set *s, int64_t limit, int64_t *from, int64_t *to);

/* Between processes of one build that trust the writer. Both advance *at, and fail for a set that
 * has overflowed. */
bool page_set_write(const struct page_set *s, int fd, int64_t *at);
bool page_set_read(struct page_set *s, int fd, int64_t *at); /* adds to `s` */

#endif
