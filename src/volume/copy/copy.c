/* The sending side of a tree copy, and what both sides do alike. */
#include "volume/copy/parts.h"

#include "base/clock.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

#define REPORT_MS 250

int copy_report(struct copy *c, struct err *e)
{
	int64_t now = clock_mono_ms();

	if (!c->report || now - c->reported_ms < REPORT_MS)
		return 0;
	c->reported_ms = now;
	return c->report(c, e);
}

struct block_reader *copy_reader(struct copy *c)
{
	if (!c->reader)
		c->reader = block_reader_new();
	return c->reader;
}

/* An estimate: what cannot be read is left for the scan to complain about. */
static int measure(struct copy *c, int dir, int depth, struct copy_frame *f, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	struct stat st;

	path_list(&a, dir, ".", &names, NULL);
	for (size_t i = 0; i < names.n; i++) {
		auto_fd child = -1;
		int64_t links;

		if (fstatat(dir, names.v[i].p, &st, AT_SYMLINK_NOFOLLOW))
			continue;
		links = S_ISDIR(st.st_mode) ? 1 : MAX((int64_t)st.st_nlink, 1);
		f->count += links == 1;
		f->size += st.st_blocks * 512 / links;
		if (S_ISREG(st.st_mode))
			c->progress.total += MIN(st.st_size, st.st_blocks * 512) / links;
		if (S_ISDIR(st.st_mode) && depth < COPY_PATH_MAX / 2)
			child = path_open(dir, names.v[i].p, O_RDONLY | O_DIRECTORY, 0, NULL);
		if (copy_report(c, e) || (child >= 0 && measure(c, child, depth + 1, f, e)))
			return -1;
	}
	return 0;
}

int copy_measure(struct copy *c, struct copy_frame *f, struct err *e)
{
	for (size_t i = 0; i < c->count; i++)
		if (measure(c, c->trees[i].read_fd, 0, f, e))
			return -1;
	return 0;
}

/* Sends `f`, and replaces it with the receiver's COPY_VERIFIED. */
static int exchange(struct copy *c, struct copy_frame *f, struct err *e)
{
	if (copy_stream_send(&c->stream, f, e))
		return -1;
	while (!c->archive && f->type != COPY_VERIFIED)
		if (copy_stream_get(&c->stream, f, e) || copy_report(c, e))
			return -1;
	return 0;
}

int copy_send_begin(struct copy *c, struct err *e)
{
	struct copy_frame f = { .type = COPY_BEGIN,
		                .version = c->archive ? 0 : COPY_SENDER_VERSION };

	if (copy_measure(c, &f, e) || exchange(c, &f, e))
		return -1;
	for (size_t i = 0; !c->archive && i < c->count; i++)
		if (copy_index_receive(&c->trees[i].index, &c->stream, e))
			return -1;
	return 0;
}

static int send_pass(struct copy *c, bool last, struct err *e)
{
	struct copy_frame f = { .type = COPY_END, .data = str_make(c->digest, COPY_DIGEST) };

	c->progress.done = 0;
	if (copy_scan(c, (struct copy_scan_options){ .last = last }, e) || exchange(c, &f, e)) {
		/* A receiver that hangs up says why. */
		if (e->code == ECONNRESET && !c->archive && fd_readable(c->stream.fd, 1000))
			copy_stream_get(&c->stream, &f, e);
		return -1;
	}
	c->progress.total = c->progress.done;
	if (!c->archive && !str_eq(f.data, str_make(c->digest, COPY_DIGEST)))
		return err_set(e, EILSEQ,
		               "the copy differs from the original; check that the target's disk "
		               "is healthy and has the same kind of file system");
	return 0;
}

/* A disk that is too busy to confirm anything is found out before the writers are stopped. */
int copy_send_pass(struct copy *c, bool last, struct err *e)
{
	uint32_t doubts;

	c->progress.sent = 0;
	if (!last)
		tracking_confirm(&c->tracking);
	do {
		doubts = c->tracking.doubts;
		if (send_pass(c, last, e))
			return -1;
		if (last)
			tracking_confirm(&c->tracking);
	} while (doubts != c->tracking.doubts);
	return 0;
}

void copy_send_error(struct copy *c, const struct err *e)
{
	const struct copy_frame f = { .type = COPY_ERROR,
		                      .count = e->code,
		                      .data = str_of(e->msg) };

	copy_stream_send(&c->stream, &f, NULL);
}

int copy_discard(struct copy *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;

	for (size_t i = 0; i < c->count; i++) {
		if (path_list(&a, c->trees[i].write_fd, ".", &names, e))
			return -1;
		for (size_t k = 0; k < names.n; k++)
			if (path_remove_tree(c->trees[i].write_fd, names.v[k].p, e))
				return -1;
	}
	return 0;
}

void copy_release(struct copy *c)
{
	for (size_t i = 0; i < c->count; i++)
		copy_node_release(&c->trees[i].index);
	copy_stream_release(&c->stream);
	block_reader_free(c->reader);
	c->reader = NULL;
}
