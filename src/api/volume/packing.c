/* The caller's side of volume/copy/pack.h. */
#include "api/volume/packing.h"

#include "base/clock.h"
#include "model/keys.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#define REHEARSALS_MAX 3
#define ROUNDS_MAX     12
#define SHORT_ROUND_MS 50
#define BOUND_FIRST_MS 250

struct run {
	struct packing *p;
	struct copy_stream stream;
	int64_t left;     /* of the pack that is being stored */
	struct str ready; /* of that pack */
	int64_t pause_ms; /* the most that a pass has spent on what a frozen one would do too */
	bool tracks;      /* a pass reads only the pages that have changed since the one before */
	int64_t bound_ms; /* of this pause, if another may follow; or 0 */
	bool may_repeat;  /* the packer may answer PACK_FINISH by asking for more passes */
};

static ssize_t stream_read(void *transfer, void *p, size_t n, struct err *e)
{
	struct transfer *t = transfer;
	ssize_t got = transfer_await(t, t->stream, e) ? -1 : 0;

	if (!got && (got = read(t->stream, p, n)) <= 0)
		return transfer_was_killed(e);
	return got;
}

static int confused(struct err *e)
{
	return err_set(e, EPROTO, "the process that copies the files sent something unexpected");
}

static ssize_t pack_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct run *run = ctx;
	struct copy_frame f;

	if (!run->ready.n && run->left) {
		if (copy_stream_get(&run->stream, &f, e))
			return -1;
		if (f.type != COPY_DATA || !f.data.n || (int64_t)f.data.n > run->left)
			return confused(e);
		run->ready = f.data;
		run->left -= (int64_t)f.data.n;
	}
	n = str_head(run->ready, n).n;
	bytes_copy(p, run->ready.p, n);
	run->ready = str_drop(run->ready, n);
	return (ssize_t)n;
}

/* Files that were being deleted make a snapshot that looks whole. */
static int check_still_there(const struct transfer *t, struct err *e)
{
	bool is_volume = t->call.kind == TRANSFER_PACK;
	auto_arena a = ARENA_INIT;
	struct str key = key_make(&a, is_volume ? KEY_VOLUME : KEY_CONTAINER, t->call.account,
	                          t->call.volume);
	struct container c = { 0 };
	struct volume v = { 0 };
	auto_view view = { 0 };

	if (api_fresh(api_of(t->r), &a, e) || api_view(t->r, &view, e) ||
	    (is_volume ? view_get(&view, &a, key, volume_fields, &v, e)
	               : view_get(&view, &a, key, container_brief_fields, &c, e)) < 0)
		return -1;
	if (!str_eq(is_volume ? v.node : c.node, t->source) ||
	    (is_volume && v.created.ns != t->call.version))
		return err_set(e, EAGAIN, "the files were moved or removed meanwhile");
	return 0;
}

static int lend(struct packing *p, const struct copy_frame *asked, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct copy_frame f = { .type = COPY_DATA };
	char *bytes;

	if (!p->lent.n || p->freezer.count || asked->size <= 0 || asked->size > COPY_BLOCK ||
	    asked->offset < 0)
		return confused(e);
	bytes = arena_alloc(&a, (size_t)asked->size);
	if (p->lend(p, asked->rdev, asked->offset, bytes, (size_t)asked->size))
		f.data = str_make(bytes, (size_t)asked->size);
	return transfer_send_frame(&p->transfer, &f, e) < 0 ? -1 : 0;
}

static int on_frame(struct run *run, const struct copy_frame *f, struct err *e)
{
	struct packing *p = run->p;

	if (f->type == COPY_BUSY) {
		p->transfer.status.progress = (struct copy_progress){ f->size, f->offset, 0 };
	} else if (f->type == COPY_VERIFIED && f->data.n == COPY_DIGEST) {
		memcpy(p->transfer.status.digest, f->data.p, COPY_DIGEST);
	} else if (f->type == COPY_BLOCKS && !p->used.v) {
		p->used.n = f->data.n / sizeof *p->used.v;
		p->used.v = arena_new_n(&p->transfer.r->arena, struct pack, p->used.n + 1);
		bytes_copy((char *)p->used.v, f->data.p, p->used.n * sizeof *p->used.v);
	} else if (f->type == COPY_BORROW) {
		return lend(p, f, e);
	} else if (f->type == COPY_END) {
		p->archive_size = f->size;
		p->unchanged = !f->count;
		return check_still_there(&p->transfer, e);
	} else if (f->type == COPY_PACK && f->size > 0 && !p->freezer.count &&
	           !f->rdev == (p->archive_size > 0)) {
		run->left = f->size;
		return p->store(p, (struct pack){ f->rdev, f->size },
		                (struct source){ pack_read, run }, e);
	} else {
		return confused(e);
	}
	return 0;
}

/* Returns whether anything may have changed, or -1. */
static int order(struct run *run, enum pack_order order, struct err *e)
{
	struct copy_frame f = { .type = COPY_PASS, .count = order, .patched = run->may_repeat };
	struct freezer *freezer = &run->p->freezer;

	if (freezer->count) /* after the thaw it would read for nothing */
		f.size = MAX(freezer->began_ms + (run->bound_ms ?: freezer_limit_ms(freezer)) -
		                     clock_mono_ms(),
		             1);
	if (transfer_send_frame(&run->p->transfer, &f, e) < 0)
		return -1;
	do
		if (copy_stream_get(&run->stream, &f, e) || on_frame(run, &f, e))
			return -1;
	while (f.type != COPY_VERIFIED && (order != PACK_FINISH || f.type != COPY_PACK || f.rdev));
	if (order == PACK_FINISH)
		return f.type != COPY_VERIFIED ? 0 : run->may_repeat ? 1 : confused(e);
	run->pause_ms = MAX(run->pause_ms, f.size);
	run->tracks = f.rdev && f.mode <= TRACKING_LOST;
	run->p->tracking = f.mode;
	run->p->tracked = f.rdev;
	return f.offset ? freezer_exceed(freezer, 0, e) : f.count > 0;
}

static int previous_send(struct packing *p, struct err *e)
{
	struct copy_frame f = {
		.type = COPY_BLOCKS, .patched = true, .count = p->audits, .offset = p->branches
	};
	char piece[32 << 10];
	struct err ignored;
	ssize_t n;
	int rc;

	f.data = str_make(p->available.v, p->available.n * sizeof *p->available.v);
	rc = transfer_send_frame(&p->transfer, &f, e);
	f.mode = 1;
	f.data = str_make(p->lent.v, p->lent.n * sizeof *p->lent.v);
	if (!rc && p->lent.n)
		rc = transfer_send_frame(&p->transfer, &f, e);
	while (!rc && p->previous.read &&
	       (n = source_read(p->previous, piece, sizeof piece, &ignored)) > 0) {
		f = (struct copy_frame){ .type = COPY_DATA, .data = str_make(piece, (size_t)n) };
		rc = transfer_send_frame(&p->transfer, &f, e);
	}
	return rc < 0 ? -1 : 0;
}

/* Returns whether the last pass has found changes, or -1. */
static int converge(struct run *run, struct err *e)
{
	struct convergence c = { 0 };
	int changed = 1, passes = 0;

	/* If the files are at rest, a second pass shows that, and nothing has to be frozen. */
	for (; changed > 0 && (transfer_goes_on(&c) || (run->p->gentle && passes < 2)); passes++)
		changed = order(run, PACK_LIVE, e);
	run->p->unchanged = !changed && passes == 1;
	return changed;
}

/* Nothing is frozen for a pass that cannot finish. The first passes overstate it, since they find
 * more changes, so it is rehearsed for as long as that gets quicker. A rehearsal may take half as
 * long again as the limit, because it competes with the writers. Returns as converge(). */
static int rehearse(struct run *run, struct err *e)
{
	const int64_t limit_ms = freezer_limit_ms(&run->p->freezer), hopeless_ms = limit_ms * 3 / 2;
	int changed = 1;

	for (int n = 1; changed > 0 && run->pause_ms > (n == 1 ? limit_ms : hopeless_ms); n++) {
		int64_t before_ms = run->pause_ms;

		run->pause_ms = 0;
		changed = order(run, PACK_REHEARSE, e);
		if (changed > 0 && run->pause_ms > hopeless_ms &&
		    (n == REHEARSALS_MAX || run->pause_ms > before_ms / 4 * 3))
			return freezer_exceed(&run->p->freezer, run->pause_ms, e);
	}
	return changed;
}

/* Passes until one is short, or two have gained nothing. Returns as converge(). */
static int catch_up(struct run *run, int64_t *took_ms, struct err *e)
{
	int changed = 1;

	*took_ms = INT64_MAX;
	for (int n = 0, futile = 0;
	     changed > 0 && n < ROUNDS_MAX && futile < 2 && *took_ms > SHORT_ROUND_MS; n++) {
		const int64_t began_ms = clock_mono_ms(), before_ms = *took_ms;

		changed = order(run, PACK_LIVE, e);
		*took_ms = clock_mono_ms() - began_ms;
		futile += *took_ms > before_ms / 4 * 3;
	}
	return changed;
}

static int frozen_pass(void *ctx, struct err *e)
{
	struct run *run = ctx;
	enum pack_order how = run->bound_ms ? PACK_FROZEN_TRACKED : PACK_FROZEN;

	return order(run, run->p->freezer.unfrozen.n ? PACK_FROZEN_READ : how, e) < 0 ? -1 : 0;
}

static int freeze(struct run *run, int64_t bound_ms, struct err *e)
{
	struct packing *p = run->p;
	int64_t frozen_ms = 0;
	int rc;

	run->bound_ms = bound_ms;
	rc = freezer_run(&p->freezer, &p->transfer, frozen_pass, run, &frozen_ms, e);
	p->frozen_ms = MAX(p->frozen_ms, frozen_ms);
	return rc;
}

/* With tracking, another try costs little. So a pause that meets a burst of writes is given up, and
 * the next may be twice as long. Returns 1 if only the full limit is left. */
static int freeze_briefly(struct run *run, struct err *e)
{
	struct freezer *f = &run->p->freezer;

	for (int64_t bound_ms = BOUND_FIRST_MS, took_ms; run->tracks; bound_ms *= 2) {
		int rc = catch_up(run, &took_ms, e);

		bound_ms = MAX(bound_ms, MAX(took_ms, run->p->frozen_ms));
		if (rc <= 0 || !run->tracks || bound_ms > freezer_limit_ms(f) / 2)
			return rc;
		rc = freeze(run, bound_ms, e);
		if (!f->exceeded)
			return rc;
		f->exceeded = false;
	}
	return 1;
}

/* `changed` is as from converge(). Returns 0 once the packer's manifest is of one instant. */
static int reach_instant(struct run *run, int changed, struct err *e)
{
	if (changed > 0)
		changed = freeze_briefly(run, e);
	if (changed > 0)
		changed = rehearse(run, e);
	return changed > 0 ? freeze(run, 0, e) : changed;
}

/* If the packer cannot confirm its tracking, as on a disk that is never idle, it reads whole files
 * in a second round. */
static int finish(struct run *run, struct err *e)
{
	int rc;

	run->may_repeat = true;
	rc = order(run, PACK_FINISH, e);
	run->may_repeat = false;
	if (rc <= 0)
		return rc;
	run->pause_ms = 0;
	return reach_instant(run, converge(run, e), e) ?: order(run, PACK_FINISH, e);
}

int packing_run(struct packing *p, struct err *e)
{
	struct transfer *t = &p->transfer;
	struct run run = { .p = p, .stream = copy_stream_of(-1) };
	int rc;

	run.stream.from = (struct source){ stream_read, t };
	t->source = t->source.n ? t->source : api_of(t->r)->node_id;
	p->freezer = (struct freezer){ .brief = p->gentle };
	p->used = (struct packs){ 0 };
	p->archive_size = p->frozen_ms = 0;
	rc = transfer_start_receiver(t, t->source, e) || previous_send(p, e) ? -1
	                                                                     : converge(&run, e);
	rc = reach_instant(&run, rc, e);
	if (rc == 0 && p->unchanged && p->skip_unchanged)
		rc = check_still_there(t, e);
	else if (rc == 0)
		rc = finish(&run, e);
	if (rc < 0 && p->freezer.exceeded && p->wants_draft)
		p->has_draft = order(&run, PACK_FINISH, &(struct err){ 0 }) == 0;
	copy_stream_release(&run.stream);
	transfer_close(t);
	return rc < 0 ? -1 : 0;
}
