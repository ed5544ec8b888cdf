#include "volume/copy/tracking.h"

#include "os/fd.h"
#include "volume/copy/barrier.h"
#include "volume/copy/stream.h"
#include "volume/track/changes.h"

#include <fcntl.h>
#include <sys/param.h>

/* Of `from_bytes`, so 1 and 8 MiB. Many smaller files would crowd out those that matter. */
#define BUSY_FILE_PART 256
#define IDLE_FILE_PART 32

#define LOSSES_MAX  3
#define PAGES_AHEAD 256

_Static_assert(COPY_BLOCK / PAGE_BYTES == 64, "a word of a page set is a block");

void file_changes_release(struct file_changes *f)
{
	page_set_release(&f->placed);
	page_set_release(&f->changed);
}

void tracking_note(struct copy_tracking *t, enum tracking outcome)
{
	t->outcome = MAX(t->outcome, outcome);
}

bool tracking_is_on(const struct copy_tracking *t)
{
	return t->begun && !t->refusal;
}

static void stop(struct copy_tracking *t, enum tracking why)
{
	t->refusal = why;
	t->doubts++;
}

static struct changes_answer call(struct copy_tracking *t, enum changes_op op, uint64_t id, int fd,
                                  int *sets)
{
	const struct changes_request q = { op, id };
	struct changes_answer a;

	if (fd_send(t->helper, &q, sizeof q, &fd, fd >= 0, NULL) ||
	    fd_recv(t->helper, &a, sizeof a, sets, &(size_t){ sets != NULL }, NULL) != sizeof a)
		a = (struct changes_answer){ .status = TRACKING_NO_TRACKER };
	if (a.status == TRACKING_NO_TRACKER || (op == CHANGES_BEGIN && a.status > TRACKING_BEGUN)) {
		stop(t, a.status);
	} else if (a.losses != t->losses) {
		t->losses = a.losses;
		t->doubts++;
		tracking_note(t, TRACKING_LOST);
		if (t->losses >= LOSSES_MAX)
			stop(t, TRACKING_LOST);
	}
	return a;
}

bool tracking_resume(struct copy_tracking *t, uint64_t mark)
{
	if (!t->from_bytes || t->refusal || t->begun)
		return false;
	t->begun = true;
	return call(t, CHANGES_BEGIN, mark, -1, NULL).status == TRACKING_WORKS;
}

bool tracking_covers(struct copy_tracking *t, const struct stat *st, bool busy, int64_t tree_bytes)
{
	if (!t->from_bytes || (!t->begun && tree_bytes < t->from_bytes) ||
	    st->st_size <= t->from_bytes / (busy ? BUSY_FILE_PART : IDLE_FILE_PART))
		return false;
	tracking_resume(t, 0);
	tracking_note(t, t->refusal);
	return t->begun;
}

static bool ask(struct copy_tracking *t, int fd, uint64_t version, bool final,
                struct file_changes *out)
{
	auto_fd sets = -1;
	struct changes_answer a = call(t, final ? CHANGES_FINAL : CHANGES_LIVE, version, fd, &sets);
	int64_t at = 0;

	file_changes_release(out);
	*out = (struct file_changes){ a.size, a.id, .known = a.status == TRACKING_WORKS };
	tracking_note(t, a.status == TRACKING_BEGUN ? TRACKING_WORKS : a.status);
	return !t->refusal && a.status <= TRACKING_BEGUN &&
	       page_set_read(&out->placed, sets, &at) && page_set_read(&out->changed, sets, &at);
}

bool tracking_ask(struct copy_tracking *t, int fd, uint64_t version, bool final,
                  struct file_changes *out)
{
	if (!t->refusal && ask(t, fd, version, final, out))
		return true;
	if (final)
		copy_barrier_wait(t->helper, fd);
	return false;
}

void tracking_confirm(struct copy_tracking *t)
{
	if (tracking_is_on(t) &&
	    call(t, CHANGES_CONFIRM, t->confirm_ms, -1, NULL).status == TRACKING_UNCONFIRMED)
		stop(t, TRACKING_UNCONFIRMED);
}

uint64_t tracking_keep(struct copy_tracking *t)
{
	return tracking_is_on(t) ? call(t, CHANGES_KEEP, 0, -1, NULL).id : 0;
}

void tracking_distrust(struct copy_tracking *t)
{
	call(t, CHANGES_DISTRUST, 0, -1, NULL);
	stop(t, TRACKING_DISTRUSTED);
	tracking_note(t, TRACKING_DISTRUSTED);
}

/* --- scattered pages --- */

static void block_request(int fd, const struct page_set *pages, int64_t word)
{
	for (int64_t from = word * 64, to; page_set_next_run(pages, word * 64 + 64, &from, &to);
	     from = to)
		posix_fadvise(fd, from * PAGE_BYTES, (to - from) * PAGE_BYTES, POSIX_FADV_WILLNEED);
}

int file_read_padded(int fd, int64_t offset, char *to, size_t length, struct err *e)
{
	size_t done = 0;

	for (ssize_t n = 1; n && done < length; done += (size_t)n) {
		n = pread(fd, to + done, length - done, offset + (off_t)done);
		if (n < 0)
			return err_sys(e, "read");
	}
	memset(to + done, 0, length - done);
	return 0;
}

static int block_fill(int fd, const struct page_set *pages, int64_t word, char *block,
                      struct err *e)
{
	for (int64_t from = word * 64, to; page_set_next_run(pages, word * 64 + 64, &from, &to);
	     from = to)
		if (file_read_padded(fd, from * PAGE_BYTES, block + from % 64 * PAGE_BYTES,
		                     (size_t)(to - from) * PAGE_BYTES, e))
			return -1;
	return 0;
}

int pages_read(int fd, const struct page_set *pages, char *block, pages_fn *fn, void *ctx,
               struct err *e)
{
	int64_t ahead = 0, requested = 0;
	uint64_t bits, next;

	posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	for (int64_t word = 0; (bits = page_set_next_word(pages, &word)); word++) {
		while (requested < PAGES_AHEAD && (next = page_set_next_word(pages, &ahead))) {
			block_request(fd, pages, ahead++);
			requested += __builtin_popcountll(next);
		}
		requested -= __builtin_popcountll(bits);
		if (block_fill(fd, pages, word, block, e) ||
		    fn(ctx, word * COPY_BLOCK, bits, block, e))
			return -1;
	}
	return 0;
}
