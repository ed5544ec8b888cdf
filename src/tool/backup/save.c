/* Takes a backup with data. The state is read at one revision; the data center keeps the files of
 * objects that are deleted afterwards for as long as the backup renews its lease. */
#include "tool/backup/saver.h"

#include "api/volume/volume_snapshots.h"
#include "base/clock.h"
#include "base/map_values.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/messages.h"
#include "model/object/bucket.h"
#include "store/backup/backup.h"

#include <errno.h>
#include <fcntl.h>

#define BLOB_DONE SIZE_MAX /* it is dealt with, or is only a list of parts */

/* --- objects --- */

static int add_blob(struct saver *s, struct str id, int64_t size, struct str shown, struct err *e)
{
	if (map_count(&s->blobs, id) == BLOB_DONE) /* as with a link, or a pack that is shared */
		return 0;
	map_count_set(&s->blobs, id, BLOB_DONE);
	if (saver_add_blob(s, id, size, e))
		return saver_leave_out(s, "object", shown, e);
	s->next.totals->objects++;
	return 0;
}

/* Whether all its copies were on nodes that have been removed, which took --force. */
static bool is_given_up(const struct saver *s, const struct blob_copies *copies)
{
	for (size_t i = 0; i < copies->holders.n; i++)
		if (holder_is_bucket(copies->holders.v[i]) ||
		    strs_has(&s->contents.nodes, copies->holders.v[i]))
			return false;
	return copies->holders.n > 0;
}

/* No backup could ever have those, unless the last one does. */
static int skip_given_up(void *ctx, struct str key, struct str val, struct err *e)
{
	struct str id = str_drop(key, strlen(KEY_BLOB "/"));
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct blob blob = { 0 };

	if (!str_starts(key, STR(KEY_BLOB "/")))
		return 0;
	if (rec_decode(&a, val, blob_fields, &blob, e))
		return -1;
	if (!blob.parts.n && is_given_up(s, &blob.copies)) {
		if (inventory_reuse(&s->next, &s->previous, blob_piece(&a, id)))
			s->next.totals->objects++;
		else if (!blob.copies.expendable)
			s->next.totals->lost.objects++;
		map_count_set(&s->blobs, id, BLOB_DONE);
	}
	return 0;
}

/* Ordinary blobs go in the order of their names, not of their random ids: what is restored or
 * deleted together then lies together. */
static int add_blobs_of(void *ctx, struct str key, struct str val, struct err *e)
{
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct object object = { 0 };
	struct blob blob = { 0 };

	scratch_remove(&s->next.state); /* it is open, and holds secrets */
	if (str_starts(key, STR(KEY_BLOB "/"))) {
		struct str id = str_drop(key, strlen(KEY_BLOB "/"));

		if (rec_decode(&a, val, blob_fields, &blob, e))
			return -1;
		if (blob.copies.expendable) {
			map_count_set(&s->blobs, id, BLOB_DONE);
			return 0;
		}
		if (!map_count(&s->blobs, id))
			map_count_set(&s->blobs, id,
			              blob.parts.n ? BLOB_DONE : 1 + (size_t)blob.size);
		for (size_t i = 0; i < blob.parts.n; i++)
			if (add_blob(s, blob.parts.v[i].id, blob.parts.v[i].size, key, e))
				return -1;
	} else if (str_starts(key, STR(KEY_OBJECT "/"))) {
		if (rec_decode(&a, val, object_fields, &object, e))
			return -1;
		if (object.blob.n)
			return add_blob(s, object.blob, object.size,
			                str_drop(key, strlen(KEY_OBJECT)), e);
	}
	return 0;
}

/* Those that belong to no object come last. */
static int add_blobs(struct saver *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs rest = { 0 };

	if (backup_scan(s->next.state.path, skip_given_up, s, e) ||
	    backup_scan(s->next.state.path, add_blobs_of, s, e))
		return -1;
	for (struct map_entry it = { 0 }; map_next_entry(&s->blobs, &it);)
		if ((size_t)it.val != BLOB_DONE)
			strs_add(&a, &rest, arena_str(&a, it.key));
	for (size_t i = 0; i < rest.n; i++)
		if (add_blob(s, rest.v[i], (int64_t)map_count(&s->blobs, rest.v[i]) - 1, rest.v[i],
		             e))
			return -1;
	return 0;
}

/* --- images --- */

/* The other files of `docker save` are made anew by a restore. */
static int image_entry(struct saver *s, const struct tar_entry *entry, void *ctx, struct err *e)
{
	const struct strs *missing = ctx;
	auto_arena a = ARENA_INIT;
	struct str digest =
		arena_printf(&a, "sha256:%s", str_drop(entry->name, strlen("blobs/sha256/")).p);

	if (!strs_has(missing, digest))
		return 0;
	return inventory_add(&s->next, layer_piece(&a, digest), entry->size,
	                     (struct source){ saver_entry_read, s }, e);
}

static void warn_of_lost_image(struct saver *s, const struct saved_image *image)
{
	s->next.totals->lost.images++;
	backup_progress_end();
	fprintf(stderr,
	        "triton: warning: image %.*s/%s is not in the backup: " BACKUP_IMAGE_LOST
	        "; pull or build it again, or remove it\n",
	        STR_ARG(image->account), image->id.p);
}

static int add_image(struct saver *s, const struct saved_image *image, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf target = BUF_INIT(HTTP_TARGET_MAX);
	struct strs missing = { 0 };
	int rc = 0;

	buf_printf(&target, "/triton/v1/backup/images/%s?account=%.*s", image->id.p,
	           STR_ARG(image->account));
	for (size_t i = 0; i < image->digests.n; i++) {
		struct str digest = image->digests.v[i];

		if (inventory_reuse(&s->next, &s->previous, layer_piece(&a, digest)))
			buf_printf(&target, "&omit=%s", digest.p);
		else
			strs_add(&a, &missing, digest);
	}
	if (missing.n)
		rc = admin_open(s->c, "GET", buf_as_str(&target), STR_NONE, e) ||
		     saver_each_entry(s, image_entry, &missing, e);
	for (size_t i = 0; !rc && i < missing.n; i++)
		if (!map_get(&s->next.pieces, layer_piece(&a, missing.v[i])))
			rc = err_set(e, EIO, "its node did not send %s", missing.v[i].p);
	s->next.totals->images += !rc;
	if (rc && str_contains(str_of(e->msg), BACKUP_IMAGE_LOST))
		warn_of_lost_image(s, image);
	if (!rc || str_starts(str_of(e->msg), STR(MSG_NO_SUCH_IMAGE))) /* or removed meanwhile */
		return 0;
	return saver_leave_out(
		s, "image", arena_printf(&a, "%.*s/%s", STR_ARG(image->account), image->id.p), e);
}

/* --- all of it --- */

/* Without a backup to build on, everything is read. */
static void read_previous(struct saver *s)
{
	struct inventory *p = &s->previous;
	struct err e;

	for (size_t i = 0; i < p->stored.backups.n; i++)
		if (str_eq(p->stored.backups.v[i].cluster, s->next.backup.cluster))
			p->backup = p->stored.backups.v[i];
	if (!p->backup.uses.n)
		return;
	if (inventory_open(p, false, &e) || inventory_read_index(p, &e)) {
		fprintf(stderr, "triton: warning: %s; this one reads everything\n", e.msg);
		restic_abort(p->repo, NULL);
		map_release(&p->pieces);
		p->lists = (struct inventory_lists){ 0 };
	}
	inventory_retire(p);
}

static int incomplete(const struct inventory *c, struct err *e)
{
	return err_set(e, ENODATA, "backup %s %s, but incomplete (%lld missing): %.*s",
	               c->backup.name.p, c->backup.partial ? "is good for the rest" : "is stored",
	               (long long)c->totals->problems,
	               (int)str_find(buf_as_str(&c->problems), '\n'), c->problems.p);
}

static int store(struct saver *s, struct err *e)
{
	struct inventory *next = &s->next;
	const int64_t of_trees = next->totals->problems;
	auto_fd state = open(next->state.path, O_RDONLY | O_CLOEXEC);

	if (state < 0)
		return err_sys(e, "open %s", next->state.path);
	if (add_blobs(s, e))
		return -1;
	for (size_t i = 0; i < s->contents.images.n; i++)
		if (add_image(s, &s->contents.images.v[i], e))
			return -1;
	if (next->totals->problems > of_trees)
		next->lists.gaps.n = 0;
	if (inventory_store(next, state, e))
		return -1;
	return next->backup.complete || next->backup.partial ? 0 : incomplete(next, e);
}

static int run(struct saver *s, struct backup_order order, struct err *e)
{
	struct restic *repo = s->next.repo;
	const struct backup_step begin = { STR("begin"), s->next.backup.name,
		                           .place.repository = repo->id, .by_job = order.by_job };
	struct backup_status before = { 0 };

	if (backup_step(&s->control, &begin, &before, e))
		return -1;
	if (restic_list(repo, &s->previous.stored, e) &&
	    (e->code != ENOENT || restic_create(repo, e)))
		return -1;
	if (before.scheduled.place.repository.n && restic_identify(repo, e))
		return -1;
	if (before.unfinished)
		restic_resume(repo);
	s->next.manifests = scratch_file(e);
	if (s->next.manifests < 0 || saver_read_state(s, e))
		return -1;
	/* The cause may pass, so the job first fails, which has it repeated soon. */
	s->may_be_partial =
		order.by_job && before.error.n && s->contents.cluster.records >= RECORDS_0_9;
	if (!order.full)
		read_previous(s);
	return saver_add_trees(s, e) ? -1 : store(s, e);
}

/* Another backup that is running has archives without a head, and may build on any that is listed.
 * One that begins after the listing builds on ours. */
static int prune(struct saver *s, int64_t keep, struct err *e)
{
	struct backup_status now = { 0 };
	struct stored all;

	http_client_release(&s->control.http);
	if (restic_list(s->next.repo, &all, e) || backup_status_get(&s->control, &now, e))
		return -1;
	return restic_prune(s->next.repo, &all, s->next.backup.cluster, keep,
	                    backup_hold_ns(&now, clock_wall_ns()) == INT64_MAX, e);
}

int backup_save(struct admin *c, struct restic *repo, struct backup_order order,
                struct backup_totals *out, struct err *e)
{
	struct backup_totals unshown = { 0 };
	struct saver s = {
		.c = c,
		.control = { .run_dir = c->run_dir, .as = c->as },
		.previous = inventory_of(repo, &unshown, "Reading the last backup"),
		.next = inventory_of(repo, out, "Saving"),
		.renewed_ms = clock_mono_ms(),
	};
	struct backup_step end = { .action = STR("end") };
	struct err ignored;
	int rc;

	out->name = volume_snapshot_timestamp(&c->arena, clock_wall_ns());
	end.name = s.next.backup.name = out->name;
	rc = run(&s, order, e);
	restic_abort(repo, NULL);
	if (!rc && s.next.backup.partial) {
		incomplete(&s.next, e);
		end.gaps = s.next.lists.gaps;
	}
	end.error = rc || end.gaps.n ? str_of(e->msg) : STR_NONE;
	end.lost = out->lost;
	end.place.repository = repo->id;
	rc |= backup_step(&s.control, &end, NULL, rc ? &ignored : e);
	if (order.by_job && rc)
		backup_diagnose(&s.control, repo, e);
	else if (order.by_job)
		rc = backup_read_back(&s.control, repo, out->name, e);
	if (!rc && order.keep && prune(&s, order.keep, e))
		rc = err_wrap(e, "backup %s is stored, but old ones were not deleted", out->name.p);
	inventory_release(&s.next);
	inventory_release(&s.previous);
	map_release(&s.blobs);
	map_release(&s.readings);
	arena_release(&s.listed);
	admin_finish(&s.control, "backup", 0, e);
	return rc;
}
