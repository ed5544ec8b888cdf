/* A CRC-32C of each page of a file, as the sender of a move has sent it. The file can later be
 * compared with that without any tracking, and without the receiver. */
#ifndef VOLUME_COPY_PAGE_SUMS_H
#define VOLUME_COPY_PAGE_SUMS_H

#include "base/str.h"

#include <stdint.h>

struct page_sums;

/* How many blocks have sums, of all files of a process: what fits into 1/64 of the memory, but at
 * least 64 GiB. Further blocks always match. */
size_t page_sums_blocks_max(void);
bool page_sums_are_partial(const struct page_sums *s); /* it has such blocks */

struct page_sums *page_sums_new(void);    /* of a file of zeros */
void page_sums_free(struct page_sums *s); /* fine with NULL */

/* `offset` begins a page. Zeros follow `data` to the end of its last page. */
void page_sums_write(struct page_sums *s, int64_t offset, struct str data);
/* The pages that begin at `from` or later, and before `to`, become zeros. */
void page_sums_punch(struct page_sums *s, int64_t from, int64_t to);

/* `data` is the COPY_BLOCK at `block`. Returns the offset of its first page that differs, or -1. */
int64_t page_sums_compare(struct page_sums *s, int64_t block, const char *data);
/* The offset of a page that is not zeros and whose block has not been compared, or -1. */
int64_t page_sums_find_uncompared(const struct page_sums *s);

#endif
