#include "os/extents.h"

#include "base/arena.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/statfs.h>

#define BATCH   256
#define NOWHERE INT64_MIN

void extents_release(struct extents *x)
{
	free(x->v);
	*x = (struct extents){ 0 };
}

bool extents_are_supported(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && fs.f_bsize == PAGE_BYTES &&
	       (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC);
}

static bool is_plain(int fd)
{
	struct fsxattr more;
	int flags;

	return ioctl(fd, (int)FS_IOC_GETFLAGS, &flags) == 0 &&
	       !(flags & (FS_JOURNAL_DATA_FL | FS_ENCRYPT_FL | FS_INLINE_DATA_FL)) &&
	       ioctl(fd, (int)FS_IOC_FSGETXATTR, &more) == 0 &&
	       !(more.fsx_xflags & (FS_XFLAG_REALTIME | FS_XFLAG_DAX));
}

static void append(struct extents *x, struct extent next)
{
	if (x->n && x->v[x->n - 1].to == next.from && x->v[x->n - 1].shift == next.shift) {
		x->v[x->n - 1].to = next.to;
		return;
	}
	if (powerof2(x->n))
		x->v = or_die(realloc(x->v, MAX(2 * x->n, 1) * sizeof next));
	x->v[x->n++] = next;
}

/* Takes what lies between *at and `end`: the file may change between two calls. */
static bool take(struct extents *x, const struct fiemap_extent *f, int64_t *at, int64_t end)
{
	const uint32_t harmless = FIEMAP_EXTENT_LAST | FIEMAP_EXTENT_MERGED | FIEMAP_EXTENT_SHARED;
	const int64_t first = (int64_t)(f->fe_logical / PAGE_BYTES);
	const struct extent next = { MAX(first, *at),
		                     MIN(first + (int64_t)(f->fe_length / PAGE_BYTES), end),
		                     (int64_t)(f->fe_physical / PAGE_BYTES) - first };

	if ((f->fe_logical | f->fe_length) % PAGE_BYTES)
		return false;
	*at = MAX(*at, next.to);
	if (f->fe_flags & (FIEMAP_EXTENT_UNWRITTEN | FIEMAP_EXTENT_DELALLOC))
		return true;
	if (next.from < next.to)
		append(x, next);
	return !(f->fe_flags & ~harmless) && f->fe_physical % PAGE_BYTES == 0;
}

int extents_read(int fd, int64_t size, size_t max, struct extents *out, struct err *e)
{
	const int64_t end = size / PAGE_BYTES + (size % PAGE_BYTES > 0);
	union {
		struct fiemap map;
		char room[sizeof(struct fiemap) + BATCH * sizeof(struct fiemap_extent)];
	} q;
	bool plain = is_plain(fd);

	for (int64_t at = 0; plain && at < end;) {
		const int64_t before = at;

		q.map = (struct fiemap){ .fm_start = (uint64_t)at * PAGE_BYTES,
			                 .fm_length = (uint64_t)(end - at) * PAGE_BYTES,
			                 .fm_extent_count = BATCH };
		if (ioctl(fd, (int)FS_IOC_FIEMAP, &q.map))
			return err_sys(e, "read the file's extents");
		if (!q.map.fm_mapped_extents)
			break;
		for (size_t i = 0; plain && i < q.map.fm_mapped_extents; i++)
			plain = take(out, &q.map.fm_extents[i], &at, end);
		plain &= at > before;
		if (out->n > max)
			return err_set(e, E2BIG, "the file has more than %zu extents", max);
	}
	return plain ? 0 : err_set(e, ENOTSUP, "the file is not stored as plain pages");
}

void extents_translate(const struct extents *x, const struct page_set *written,
                       struct page_set *out)
{
	for (size_t i = 0; written->count && i < x->n; i++) {
		const struct extent *it = &x->v[i];

		for (int64_t from = it->from + it->shift, to;
		     page_set_next_run(written, it->to + it->shift, &from, &to); from = to)
			page_set_add(out, from - it->shift, to - it->shift);
	}
}

/* The extent or the gap that has `page`, which must not decrease from call to call. */
static struct extent stretch_at(const struct extents *x, size_t *i, int64_t page)
{
	while (*i < x->n && x->v[*i].to <= page)
		++*i;
	if (*i < x->n && x->v[*i].from <= page)
		return x->v[*i];
	return (struct extent){ page, *i < x->n ? x->v[*i].from : PAGE_END, NOWHERE };
}

void extents_compare(const struct extents *a, const struct extents *b, struct page_set *out)
{
	size_t in_a = 0, in_b = 0;

	for (int64_t page = 0, to; page < PAGE_END; page = to) {
		const struct extent x = stretch_at(a, &in_a, page), y = stretch_at(b, &in_b, page);

		to = MIN(x.to, y.to);
		if (x.shift != y.shift)
			page_set_add(out, page, to);
	}
}
