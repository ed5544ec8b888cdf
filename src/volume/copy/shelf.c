#include "volume/copy/shelf.h"

#include "os/fd.h"

#include <stdlib.h>
#include <sys/param.h>

#define IS_PATCH INT64_C(1) /* in the offset of a record */
#define AT_END   INT64_MAX

struct shelf_cursor {
	int64_t next, end; /* the records that are not in `batch` yet */
	int64_t size;      /* the least that the file has had since */
	struct manifest_block batch[SHELF_BATCH];
	size_t at, count;
};

static int failed(struct err *e)
{
	return err_sys(e, "use a temporary file on the volume's node");
}

uint32_t shelf_begin(struct shelf *s, struct shelf_run run)
{
	run.first = s->records;
	run.count = 0;
	ARENA_APPEND(&s->arena, &s->runs, run);
	return (uint32_t)s->runs.n;
}

struct shelf_run *shelf_run(const struct shelf *s, uint32_t number)
{
	return number && number <= s->runs.n ? &s->runs.v[number - 1] : NULL;
}

static int flush(struct shelf *s, struct err *e)
{
	size_t bytes = (size_t)(s->records - s->written) * sizeof *s->unwritten;

	s->written = s->records;
	return fd_write_all(s->fd, s->unwritten, bytes) ? failed(e) : 0;
}

int shelf_put_block(struct shelf *s, const struct manifest_block *b, struct err *e)
{
	s->unwritten[s->records++ - s->written] = *b;
	s->runs.v[s->runs.n - 1].count++;
	return s->records - s->written == SHELF_BATCH ? flush(s, e) : 0;
}

int shelf_put_patch(struct shelf *s, const struct manifest_block *patch, struct err *e)
{
	struct manifest_block record = *patch;

	record.offset |= IS_PATCH;
	return shelf_put_block(s, &record, e);
}

int shelf_put_stack(struct shelf *s, const struct manifest_stack *stack, struct err *e)
{
	int rc = shelf_put_block(s, stack->layers, e);

	for (size_t i = 1; !rc && i <= stack->patches; i++)
		rc = shelf_put_patch(s, &stack->layers[i], e);
	return rc;
}

struct shelf_reader shelf_read(struct shelf *s, uint32_t number)
{
	struct shelf_reader r = { .shelf = s };
	int64_t size = INT64_MAX;

	for (const struct shelf_run *run; (run = shelf_run(s, number)); number = run->below) {
		size = MIN(size, run->size);
		if (!run->count)
			continue;
		r.cursors = or_die(realloc(r.cursors, (r.count + 1) * sizeof *r.cursors));
		r.cursors[r.count++] =
			(struct shelf_cursor){ run->first, run->first + run->count, .size = size };
	}
	return r;
}

void shelf_reader_release(struct shelf_reader *r)
{
	free(r->cursors);
	*r = (struct shelf_reader){ 0 };
}

/* Returns the offset of the cursor's record, AT_END or -1. */
static int64_t peek(struct shelf *s, struct shelf_cursor *c, struct err *e)
{
	const ssize_t each = sizeof *c->batch;
	int64_t offset;

	if (c->at == c->count && c->next < c->end) {
		ssize_t count = MIN(SHELF_BATCH, c->end - c->next);

		if (c->end > s->written && flush(s, e))
			return -1;
		if (pread(s->fd, c->batch, (size_t)(count * each), c->next * each) != count * each)
			return failed(e);
		c->at = 0;
		c->count = (size_t)count;
		c->next += count;
	}
	offset = c->at < c->count ? c->batch[c->at].offset & ~IS_PATCH : AT_END;
	return offset < c->size ? offset : AT_END;
}

static int lay_over(struct shelf *s, struct shelf_cursor *c, struct manifest_stack *stack,
                    struct err *e)
{
	int64_t offset;

	while ((offset = peek(s, c, e)) == stack->layers->offset) {
		struct manifest_block record = c->batch[c->at++];
		bool is_patch = record.offset & IS_PATCH;

		record.offset = offset;
		if (is_patch)
			manifest_stack_push(stack, &record);
		else
			manifest_stack_reset(stack, record);
	}
	return offset < 0 ? -1 : 0;
}

int shelf_next(struct shelf_reader *r, struct manifest_stack *out, struct err *e)
{
	do {
		int64_t least = AT_END;

		for (size_t i = 0; least >= 0 && i < r->count; i++) {
			int64_t offset = peek(r->shelf, &r->cursors[i], e);

			least = MIN(least, offset);
		}
		if (least < 0 || least == AT_END)
			return least < 0 ? -1 : 0;
		manifest_stack_reset(out, (struct manifest_block){ .offset = least });
		for (size_t i = r->count; i--;)
			if (lay_over(r->shelf, &r->cursors[i], out, e))
				return -1;
	} while (!manifest_stack_pages(out));
	return 1;
}
