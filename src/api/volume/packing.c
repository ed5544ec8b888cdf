/* The caller's side of volume/copy/pack.h. */
#include "api/volume/packing.h"

#include "api/handler.h"
#include "base/clock.h"
#include "base/version.h"
#include "model/keys.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#define REHEARSALS_MAX 3
#define ROUNDS_MAX     12
#define SHORT_ROUND_MS 50
#define BOUND_FIRST_MS 250
#define STALE_MS       10000 /* after which a tree that has waited for others is read again */

struct run {
	struct packing *p;
	struct copy_stream stream;
	int64_t left;     /* of the pack that is being stored */
	struct str ready; /* of that pack */
	int64_t pause_ms; /* the most that a pass has spent on what a frozen one would do too */
	bool tracks;      /* a pass reads only the pages that have changed since the one before */
	int64_t bound_ms; /* of this pause, if another may follow; or 0 */
	bool may_repeat;  /* the packer may answer PACK_FINISH by asking for more passes */
	bool may_trust;   /* it may look at old files after the pause, since a round may follow */
	bool changed;     /* its last pass has found that something may have */
	bool rests;       /* it is not frozen, but looked at again afterwards */
	bool is_awaited;  /* with the answer to its frozen pass */
	int64_t passed_ms;
};
DEFINE_LIST(runs, struct run);

/* NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is declared */
#define EACH_RUN(it, all) for (struct run *it = (all)->v; it < (all)->v + (all)->n; it++)

static int blame(struct run *run)
{
	run->p->has_failed = true;
	return -1;
}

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

static int order_send(struct run *run, enum pack_order order, struct err *e)
{
	struct copy_frame f = { .type = COPY_PASS, .count = order, .patched = run->may_repeat };
	struct freezer *freezer = &run->p->freezer;

	f.mode = run->may_trust;
	if (freezer->count) /* after the thaw it would read for nothing */
		f.size = MAX(freezer->began_ms + (run->bound_ms ?: freezer_limit_ms(freezer)) -
		                     clock_mono_ms(),
		             1);
	return transfer_send_frame(&run->p->transfer, &f, e) < 0 ? -1 : 0;
}

/* Returns whether anything may have changed, or -1. */
static int order_await(struct run *run, enum pack_order order, struct err *e)
{
	struct copy_frame f;

	do
		if (copy_stream_get(&run->stream, &f, e) || on_frame(run, &f, e))
			return -1;
	while (f.type != COPY_VERIFIED && (order != PACK_FINISH || f.type != COPY_PACK || f.rdev));
	if (order == PACK_FINISH)
		return f.type != COPY_VERIFIED ? 0 : run->may_repeat ? 1 : confused(e);
	if (order == PACK_CONFIRM)
		return f.count > 0;
	run->pause_ms = MAX(run->pause_ms, f.size);
	run->tracks = f.rdev && f.mode <= TRACKING_LOST;
	run->changed = f.count > 0 || f.offset;
	run->passed_ms = clock_mono_ms();
	run->p->unchanged &= !run->changed;
	run->p->tracking = f.mode;
	run->p->tracked = f.rdev;
	return f.offset ? freezer_exceed(&run->p->freezer, 0, e) : run->changed;
}

static int order(struct run *run, enum pack_order order, struct err *e)
{
	return order_send(run, order, e) ?: order_await(run, order, e);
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

/* --- while the writers run --- */

/* Returns whether the last pass has found changes, or -1. */
static int converge(struct run *run, struct err *e)
{
	struct convergence c = { 0 };
	int changed = 1, passes = 0;

	/* If the files are at rest, a second pass shows that, and nothing has to be frozen. */
	for (; changed > 0 && (transfer_goes_on(&c) || (run->p->gentle && passes < 2)); passes++)
		changed = order(run, PACK_LIVE, e);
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

/* --- the pause --- */

static int frozen_pass_send(struct run *run, struct err *e)
{
	enum pack_order how = run->bound_ms ? PACK_FROZEN_TRACKED : PACK_FROZEN;

	return order_send(run, run->p->freezer.unfrozen.n ? PACK_FROZEN_READ : how, e);
}

static int thaw(struct run *run, struct err *e)
{
	return freezer_thaw(&run->p->freezer, &run->p->transfer.r->arena, &run->p->frozen_ms, e);
}

/* A container that could not be frozen may still reach the volume. Then the copy is of one instant
 * only if a further pass finds no change. */
static int check_at_rest(struct run *run, struct err *e)
{
	const struct packing *p = run->p;
	unsigned char digest[COPY_DIGEST];

	memcpy(digest, p->transfer.status.digest, COPY_DIGEST);
	if (frozen_pass_send(run, e) || order_await(run, PACK_FROZEN, e) < 0)
		return -1;
	if (memcmp(digest, p->transfer.status.digest, COPY_DIGEST) == 0)
		return 0;
	return err_set(e, EAGAIN,
	               "the volume keeps changing, and %.*s; wait for the node, or remove the "
	               "container with `docker rm -f`",
	               STR_ARG(p->freezer.unfrozen));
}

/* Of those that are awaited, the one that is likely to answer first. */
static struct run *quickest(const struct runs *all)
{
	struct run *best = NULL;

	EACH_RUN (run, all)
		if (run->is_awaited && (!best || (run->tracks ? 0 : run->pause_ms) <
		                                         (best->tracks ? 0 : best->pause_ms)))
			best = run;
	return best;
}

/* Returns 1 if it has only exceeded a bound, which another pause may keep; else -1. */
static int pause_failure(struct run *run)
{
	if (!run->bound_ms || !run->p->freezer.exceeded)
		return blame(run);
	run->p->freezer.exceeded = false;
	return 1;
}

/* The passes run side by side. All writers were frozen before the first began, so those of a tree
 * can go on after its own. Returns as pause_failure(), or 0. */
static int frozen_passes(const struct runs *all, struct err *e)
{
	bool any_unfrozen = false;
	int rc = 0;

	EACH_RUN (run, all) {
		run->is_awaited = !run->rests;
		any_unfrozen |= run->is_awaited && run->p->freezer.unfrozen.n;
		if (run->is_awaited && frozen_pass_send(run, e))
			return blame(run);
	}
	for (struct run *run; rc >= 0 && (run = quickest(all));) {
		run->is_awaited = false;
		if (order_await(run, PACK_FROZEN, e) < 0 || (!any_unfrozen && thaw(run, e))) {
			rc = pause_failure(run);
			thaw(run, NULL);
		}
	}
	EACH_RUN (run, all)
		if (!rc && !run->rests && run->p->freezer.unfrozen.n && check_at_rest(run, e))
			rc = pause_failure(run);
	return rc;
}

/* `bound_ms` holds for the trees that are tracked. Returns as frozen_passes(). */
static int freeze(const struct runs *all, int64_t bound_ms, struct err *e)
{
	int rc = 0;

	EACH_RUN (run, all) {
		run->bound_ms = run->tracks ? bound_ms : 0;
		if (!rc && !run->rests && freezer_prepare(&run->p->freezer, &run->p->transfer, e))
			rc = blame(run);
	}
	EACH_RUN (run, all)
		if (!rc && !run->rests)
			freezer_apply(&run->p->freezer, &run->p->transfer.r->arena);
	rc = rc ?: frozen_passes(all, e);
	EACH_RUN (run, all)
		if (thaw(run, rc ? NULL : e))
			rc = pause_failure(run);
	return rc;
}

/* --- one instant --- */

/* A single tree in which a pass has found no change needs no pause. */
static bool needs_pause(const struct runs *all)
{
	return all->n > 1 || all->v->changed;
}

/* With tracking, another try costs little. So a pause that meets a burst of writes is given up, and
 * the next may be twice as long. Returns 1 if only the full limit is left. */
static int freeze_briefly(const struct runs *all, struct err *e)
{
	int rc = 1;

	for (int64_t bound_ms = BOUND_FIRST_MS, took_ms; rc > 0; bound_ms *= 2) {
		bool any_tracks = false;

		EACH_RUN (run, all) {
			if (run->rests || !run->tracks)
				continue;
			if (catch_up(run, &took_ms, e) < 0)
				return blame(run);
			bound_ms = MAX(bound_ms, MAX(took_ms, run->p->frozen_ms));
			any_tracks |= run->tracks;
		}
		if (!needs_pause(all))
			return 0;
		if (!any_tracks || bound_ms > freezer_limit_ms(&all->v->p->freezer) / 2)
			return 1;
		rc = freeze(all, bound_ms, e);
	}
	return rc;
}

static int rehearse_those(const struct runs *all, bool tracked, struct err *e)
{
	EACH_RUN (run, all)
		if (!run->rests && run->tracks == tracked && rehearse(run, e) < 0)
			return blame(run);
	return 0;
}

static int pause_make(const struct runs *all, struct err *e)
{
	int rc = rehearse_those(all, false, e) ?: freeze_briefly(all, e);

	if (rc > 0 && (rehearse_those(all, true, e) || rehearse_those(all, false, e)))
		return -1;
	return rc <= 0 ? rc : needs_pause(all) ? freeze(all, 0, e) : 0;
}

/* A tree that is the same before and after the others' pause was so during it. That spares the
 * writers of many files, which take long to look at, unless they have written meanwhile. */
static int reach_instant(const struct runs *all, struct err *e)
{
	bool any_changed = false, all_unchanged = true, has_stirred = false;

	EACH_RUN (run, all) {
		any_changed |= run->changed;
		all_unchanged &= run->p->unchanged;
	}
	if (all_unchanged || !needs_pause(all))
		return 0;
	EACH_RUN (run, all)
		run->rests = !run->changed && (!any_changed || run->pause_ms > SHORT_ROUND_MS);
	if (any_changed && pause_make(all, e))
		return -1;
	EACH_RUN (run, all) {
		if (run->rests && order(run, PACK_LIVE, e) < 0)
			return blame(run);
		has_stirred |= run->rests && run->changed;
		run->rests = false;
	}
	return has_stirred ? pause_make(all, e) : 0;
}

static int round_make(const struct runs *all, bool may_repeat, struct err *e)
{
	EACH_RUN (run, all) {
		run->may_trust = may_repeat;
		run->pause_ms = 0;
		if (converge(run, e) < 0)
			return blame(run);
	}
	EACH_RUN (run, all)
		if (clock_mono_ms() - run->passed_ms > STALE_MS && converge(run, e) < 0)
			return blame(run);
	return reach_instant(all, e);
}

/* --- the end --- */

static bool can_confirm(const struct transfer *t)
{
	struct node n = { 0 };

	api_get(t->r, key_make(&t->r->arena, KEY_NODE, t->source), node_fields, &n,
	        &(struct err){ 0 });
	return n.records >= RECORDS_0_9;
}

/* A packer that cannot confirm its tracking, as on a disk that is never idle, reads whole files in
 * a second round. One whose old files have changed looks at them in its pause then. That round is
 * one for all, so none finishes before each has been asked. Returns whether it is needed, or -1. */
static int confirm(const struct runs *all, struct err *e)
{
	int doubts = 0, rc;

	EACH_RUN (run, all) {
		rc = can_confirm(&run->p->transfer) ? order(run, PACK_CONFIRM, e) : 0;
		if (rc < 0)
			return blame(run);
		doubts |= rc;
	}
	return doubts;
}

/* Returns as confirm(). */
static int finish(const struct runs *all, bool may_repeat, struct err *e)
{
	int rc = may_repeat && all->n > 1 ? confirm(all, e) : 0;

	for (struct run *run = all->v; !rc && run < all->v + all->n; run++) {
		struct packing *p = run->p;

		run->may_repeat = may_repeat && run == all->v;
		rc = p->unchanged && p->skip_unchanged ? check_still_there(&p->transfer, e)
		                                       : order(run, PACK_FINISH, e);
		run->may_repeat = false;
		if (rc < 0)
			blame(run);
	}
	return rc;
}

static int run_open(struct run *run, struct err *e)
{
	struct packing *p = run->p;
	struct transfer *t = &p->transfer;

	t->source = t->source.n ? t->source : api_of(t->r)->node_id;
	p->freezer = (struct freezer){ .brief = p->gentle && !p->is_overdue };
	p->used = (struct packs){ 0 };
	p->archive_size = p->frozen_ms = 0;
	p->unchanged = true;
	return transfer_start_receiver(t, t->source, e) || previous_send(p, e) ? blame(run) : 0;
}

int packings_run(struct packing *const *packings, size_t count, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct runs all = { arena_new_n(&a, struct run, count), count };
	int rc = 0;

	EACH_RUN (run, &all) {
		*run = (struct run){ .p = packings[run - all.v], .stream = copy_stream_of(-1) };
		run->stream.from = (struct source){ stream_read, &run->p->transfer };
		rc = rc ?: run_open(run, e);
	}
	rc = rc ?: round_make(&all, true, e) ?: finish(&all, true, e);
	if (rc > 0)
		rc = round_make(&all, false, e) ?: finish(&all, false, e);
	EACH_RUN (run, &all) {
		struct packing *p = run->p;

		if (p->has_failed && p->freezer.exceeded && p->wants_draft)
			p->has_draft = order(run, PACK_FINISH, &(struct err){ 0 }) == 0;
		copy_stream_release(&run->stream);
		transfer_close(&p->transfer);
	}
	return rc;
}
