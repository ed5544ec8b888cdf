/* Where the pages of a file are on its block device (Documentation/filesystems/fiemap.rst). */
#ifndef OS_EXTENTS_H
#define OS_EXTENTS_H

#include "base/err.h"
#include "base/page_set.h"

struct extent { /* in pages */
	int64_t from, to;
	int64_t shift; /* from the file to the device */
};

/* Sorted. What is a hole, unwritten or not yet allocated is in none. */
struct extents {
	struct extent *v;
	size_t n;
};

void extents_release(struct extents *x);
#define auto_extents __attribute__((cleanup(extents_release))) struct extents

/* Whether `fd` is on ext4 or XFS, with blocks of one page. */
bool extents_are_supported(int fd);

/* Of the first `size` bytes. E2BIG: there are more than `max`. ENOTSUP: writing the file back does
 * not simply write those pages of the device. */
int extents_read(int fd, int64_t size, size_t max, struct extents *out, struct err *e);

/* Both add pages of the file: those whose place is in `written`, and those whose place differs. */
void extents_translate(const struct extents *x, const struct page_set *written,
                       struct page_set *out);
void extents_compare(const struct extents *a, const struct extents *b, struct page_set *out);

#endif
