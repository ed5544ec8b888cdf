#include "volume/track/changes.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "base/rand.h"
#include "os/extents.h"
#include "os/fd.h"
#include "volume/copy/stamp.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#define FILES_MAX   4096
#define EXTENTS_MAX (1 << 18) /* of all files: 6 MiB */
#define ANSWER_MS   30000
#define PROOFS      4
#define UNUSED_MS   (INT64_C(26) * 3600 * 1000)
#define CROWDED_MS  (INT64_C(600) * 1000) /* the same, once half of a limit is reached */

/* A reused inode needs no care: the rule holds for any two files. */
struct watched {
	struct watched_head {
		uint64_t inode, version, former;
		int64_t size, asked_ms;
		size_t extents; /* in a kept file */
	} head;
	struct extents map;
	struct page_set written; /* since `version` */
	struct page_set told;    /* from `former` to `version` */
};

static struct watched *watched_add(struct changes *c, uint64_t inode)
{
	struct watched *w = or_die(calloc(1, sizeof *w));

	w->head.inode = inode;
	map_put(&c->files, str_make(&inode, sizeof inode), w);
	return w;
}

static void forget_unused(struct changes *c, int64_t since_ms)
{
	struct watched *w;

	for (size_t at = 0; (w = map_next_value(&c->files, &at));) {
		if (w->head.asked_ms >= since_ms)
			continue;
		map_del(&c->files, str_make(&w->head.inode, sizeof w->head.inode));
		c->extents -= w->map.n;
		extents_release(&w->map);
		page_set_release(&w->written);
		page_set_release(&w->told);
		free(w);
	}
}

/* --- the tracker --- */

static bool has_tracker(const struct changes *c)
{
	return c->last.status <= TRACKING_LOST;
}

/* *file is the request's, and then the answer's. Returns whether the mark was known. */
static bool ask(struct changes *c, enum tracker_op op, uint64_t mark, int *file)
{
	const struct tracker_request q = { op, mark };
	auto_fd given = fd_take(file);

	if (has_tracker(c) && (fd_send(c->tracker, &q, sizeof q, &given, given >= 0, NULL) ||
	                       !fd_readable(c->tracker, ANSWER_MS) ||
	                       fd_recv(c->tracker, &c->last, sizeof c->last, file, &(size_t){ 1 },
	                               NULL) != sizeof c->last))
		c->last.status = TRACKING_NO_TRACKER;
	return c->last.status == TRACKING_WORKS;
}

/* Gives each file its share of the writes since the last call. False: they are not known. */
static bool take(struct changes *c)
{
	auto_page_set written = { 0 };
	auto_fd file = -1;
	struct watched *w;

	if (!ask(c, TRACKER_TAKE, 0, &file) || !page_set_read(&written, file, &(int64_t){ 0 })) {
		forget_unused(c, INT64_MAX);
		c->losses++;
		return false;
	}
	for (size_t at = 0; (w = map_next_value(&c->files, &at));)
		extents_translate(&w->map, &written, &w->written);
	return true;
}

/* Only a moment without a write in flight shows that none went unreported. It takes several, since
 * a write is reported just before it is in flight, and could make up for a lost one of its size. */
static enum tracking confirm(struct changes *c, int64_t limit_ms)
{
	const int64_t until_ms = clock_mono_ms() + limit_ms;

	for (int proofs = 0; take(c); clock_sleep_ms(1)) {
		if (c->last.proven && ++proofs == PROOFS)
			return TRACKING_WORKS;
		if (clock_mono_ms() > until_ms)
			return TRACKING_UNCONFIRMED;
	}
	return TRACKING_LOST;
}

/* --- from one copy to the next --- */

static bool put(int file, const void *p, size_t n, int64_t *at)
{
	*at += (int64_t)n;
	return pwrite(file, p, n, *at - (int64_t)n) == (ssize_t)n;
}

static bool get(int file, void *p, size_t n, int64_t *at)
{
	*at += (int64_t)n;
	return pread(file, p, n, *at - (int64_t)n) == (ssize_t)n;
}

static uint64_t keep(struct changes *c)
{
	const bool crowded = c->files.n > FILES_MAX / 2 || c->extents > EXTENTS_MAX / 2;
	auto_fd file = memfd_create("extents", MFD_CLOEXEC);
	struct watched *w;
	int64_t at = 0;

	forget_unused(c, clock_mono_ms() - (crowded ? CROWDED_MS : UNUSED_MS));
	for (size_t i = 0; (w = map_next_value(&c->files, &i));) {
		w->head.extents = w->map.n;
		if (!put(file, &w->head, sizeof w->head, &at) ||
		    !put(file, w->map.v, w->map.n * sizeof *w->map.v, &at) ||
		    !page_set_write(&w->written, file, &at) || !page_set_write(&w->told, file, &at))
			return 0;
	}
	return ask(c, TRACKER_KEEP, 0, &file) ? c->last.mark : 0;
}

static bool resume(struct changes *c, uint64_t mark)
{
	struct watched_head head;
	auto_fd file = -1;

	if (!mark || !ask(c, TRACKER_RESUME, mark, &file))
		return false;
	for (int64_t at = 0; get(file, &head, sizeof head, &at);) {
		struct watched *w = watched_add(c, head.inode);

		w->head = head;
		w->map.v = or_die(calloc(head.extents + 1, sizeof *w->map.v));
		w->map.n = head.extents;
		c->extents += w->map.n;
		if (!get(file, w->map.v, w->map.n * sizeof *w->map.v, &at) ||
		    !page_set_read(&w->written, file, &at) || !page_set_read(&w->told, file, &at))
			return false;
	}
	return true;
}

static enum tracking begin(struct changes *c, uint64_t mark)
{
	bool resumed = resume(c, mark);

	if (take(c) && resumed)
		return TRACKING_WORKS;
	forget_unused(c, INT64_MAX);
	c->losses = 0;
	return TRACKING_BEGUN;
}

/* --- one file --- */

/* Adds the pages that a snapshot or a move must read, now that the file has `map` and `size`.
 *
 * The page of the former end counts even if nobody has written it since. An append to it may have
 * been reported after that size was read, so the caller has used up the report and copied only a
 * part of the page. A direct append is always reported before the size grows. */
static void changed_pages_add(const struct watched *w, const struct extents *map, int64_t size,
                              struct page_set *out)
{
	page_set_add_all(out, &w->written);
	extents_compare(&w->map, map, out);
	if (size == w->head.size)
		return;
	page_set_add(out, w->head.size / PAGE_BYTES, w->head.size / PAGE_BYTES + 1);
	page_set_add(out, size / PAGE_BYTES, size / PAGE_BYTES + 1);
}

/* Takes `map`. Afterwards w->told has the changes since `version`, if that is known. */
static bool watched_update(struct watched *w, uint64_t version, struct extents *map, int64_t size)
{
	const bool known = version && (version == w->head.version || version == w->head.former);

	if (!known || version == w->head.version)
		page_set_release(&w->told);
	if (known)
		changed_pages_add(w, map, size, &w->told);
	w->head.former = known ? version : 0;
	w->head.version = known && !w->told.count ? version : rand_u64() | 1;
	w->head.size = size;
	w->head.asked_ms = clock_mono_ms();
	page_set_release(&w->written);
	extents_release(&w->map);
	w->map = *map;
	*map = (struct extents){ 0 };
	return known;
}

static enum tracking describe(struct changes *c, const struct watched *w, int *sets)
{
	auto_page_set placed = { 0 };
	int64_t at = 0;

	for (size_t i = 0; i < w->map.n; i++) {
		if (w->map.v[i].to + w->map.v[i].shift > c->last.pages)
			return TRACKING_NO_DEVICE;
		page_set_add(&placed, w->map.v[i].from, w->map.v[i].to);
	}
	*sets = memfd_create("changes", MFD_CLOEXEC);
	return page_set_write(&placed, *sets, &at) && page_set_write(&w->told, *sets, &at)
	               ? TRACKING_WORKS
	               : TRACKING_TOO_LARGE;
}

/* The order matters. A throttled direct write has not been reported yet, hence the first barrier. A
 * write is reported before it lands, hence the second. Whatever comes after take() is in the next
 * answer, as a write to a place of this map, or as a difference between the maps or the sizes. */
static enum tracking examine(struct changes *c, struct changes_request q, int fd,
                             struct write_barrier *barrier, struct changes_answer *a, int *sets)
{
	auto_extents map = { 0 };
	enum tracking status;
	struct watched *w;
	struct stat st;
	struct err e;
	bool known;

	if (fstat(fd, &st) || st.st_dev != c->last.device)
		return TRACKING_NO_DEVICE;
	if ((q.op == CHANGES_FINAL && !write_barrier_wait(barrier, fd)) || !copy_write_back(fd) ||
	    fstat(fd, &st))
		return TRACKING_ODD_FILE;
	take(c);
	w = map_get(&c->files, str_make(&st.st_ino, sizeof st.st_ino));
	if (!w && c->files.n == FILES_MAX)
		return TRACKING_TOO_LARGE;
	w = w ?: watched_add(c, st.st_ino);
	if (extents_read(fd, st.st_size, EXTENTS_MAX - c->extents + w->map.n, &map, &e))
		return e.code == E2BIG ? TRACKING_TOO_LARGE : TRACKING_ODD_FILE;
	c->extents += map.n - w->map.n;
	known = watched_update(w, q.id, &map, st.st_size);
	if (w->head.version != q.id && !write_barrier_wait(barrier, fd))
		return TRACKING_ODD_FILE;
	a->id = w->head.version;
	a->size = st.st_size;
	status = describe(c, w, sets);
	return status == TRACKING_WORKS && !known ? TRACKING_BEGUN : status;
}

struct changes_answer changes_serve(struct changes *c, struct changes_request q, int fd,
                                    struct write_barrier *barrier, int *sets)
{
	struct changes_answer a = { .status = TRACKING_WORKS };

	if (q.op == CHANGES_BEGIN)
		a.status = begin(c, q.id);
	else if (q.op == CHANGES_CONFIRM)
		a.status = confirm(c, (int64_t)MIN(q.id, INT32_MAX));
	else if (q.op == CHANGES_KEEP)
		a.id = keep(c);
	else if (q.op == CHANGES_DISTRUST)
		ask(c, TRACKER_DISTRUST, 0, sets);
	else
		a.status = examine(c, q, fd, barrier, &a, sets);
	if (!has_tracker(c))
		a.status = c->last.status;
	a.losses = c->losses;
	return a;
}
