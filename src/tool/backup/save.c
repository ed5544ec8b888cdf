/* Takes a backup with data. The state is read at one revision; the data center keeps the files of
 * objects that are deleted afterwards for as long as the backup renews its lease. */
#include "tool/backup/backup.h"

#include "api/transfer/volume_snapshots.h"
#include "base/clock.h"
#include "base/map.h"
#include "codec/rec.h"
#include "codec/tar.h"
#include "os/fd.h"
#include "store/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#define RENEW_MS     60000
#define ROUNDS_MAX   3 /* of snapshots, while volumes are being created */
#define POLL_MAX_MS  1000
#define PROBLEMS_MAX (64 << 10)

struct saver {
	struct admin *c;
	struct admin control; /* a second connection, for use during a download */
	struct restic *repo;
	struct backup_totals *totals;
	struct arena a;
	struct stored_backup stored;
	struct scratch state;
	struct tar_writer tar;
	struct strs images, volumes; /* ACCOUNT/NAME of those in the state */
	struct strs taken;           /* likewise, of volumes with a snapshot */
	struct map done;             /* ids of blobs that have parts */
	struct buf problems;
	int64_t renewed_ms;
};

static int tick(struct saver *s, const char *doing, struct err *e)
{
	backup_progress(s->totals, doing);
	if (clock_mono_ms() - s->renewed_ms < RENEW_MS)
		return 0;
	if (backup_step(&s->control, &(struct backup_step){ STR("renew"), .name = s->stored.name },
	                NULL, e) &&
	    e->code != EAGAIN)
		return -1;
	s->renewed_ms = clock_mono_ms();
	return 0;
}

/* The backup goes on without something that the data center cannot deliver. */
static int leave_out(struct saver *s, const char *kind, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (!backup_was_rejected(e))
		return -1;
	err_wrap(e, "%s %.*s is not in the backup", kind, STR_ARG(name));
	buf_str(&s->problems, backup_problem(s->totals, &a, e));
	return 0;
}

/* --- the state --- */

static int note_record(void *ctx, struct str key, struct str val, struct err *e)
{
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct cluster cluster = { 0 };
	struct volume volume = { 0 };

	if (str_starts(key, STR(KEY_IMAGE "/"))) {
		strs_add(&s->a, &s->images, arena_str(&s->a, str_drop(key, 2)));
	} else if (str_starts(key, STR(KEY_VOLUME "/"))) {
		if (rec_decode(&a, val, volume_fields, &volume, e))
			return -1;
		if (volume.node.n && !pairs_get(&volume.options, STR("type")))
			strs_add(&s->a, &s->volumes, arena_str(&s->a, str_drop(key, 2)));
	} else if (str_is(key, KEY_CLUSTER)) {
		if (rec_decode(&a, val, cluster_fields, &cluster, e))
			return -1;
		s->stored.datacenter = arena_str(&s->a, cluster.name);
		s->stored.cluster = arena_str(&s->a, cluster.id);
	}
	return 0;
}

static int read_state(struct saver *s, struct err *e)
{
	s->images = s->volumes = (struct strs){ 0 };
	if (scratch_make(&s->state, e) || backup_to(s->c, s->state.path, e))
		return -1;
	return backup_scan(s->state.path, note_record, s, e);
}

/* --- snapshots of volumes --- */

static struct str snapshot_name(struct arena *a, struct str backup)
{
	return arena_printf(a, BACKUP_SNAPSHOT_PREFIX "%.*s", STR_ARG(backup));
}

/* Until the volume has no snapshot under way. */
static int await_plan(struct saver *s, struct str target, struct arena *a,
                      struct snapshot_plan *plan, struct err *e)
{
	for (int wait_ms = 20;; wait_ms += wait_ms < POLL_MAX_MS ? 10 : 0) {
		arena_release(a);
		*plan = (struct snapshot_plan){ 0 };
		if (backup_call(s->c, a, "GET", target, snapshot_plan_fields, plan, e))
			return -1;
		if (!plan->pending)
			return 0;
		if (tick(s, "Taking snapshots", e))
			return -1;
		clock_sleep_ms(wait_ms);
	}
}

static int take_snapshot(struct saver *s, struct str ref, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_arena answers = ARENA_INIT;
	struct str name = snapshot_name(&a, s->stored.name), account, volume, target;
	struct snapshot_plan plan;

	str_cut(ref, '/', &account, &volume);
	target = backup_volume_path(&a, account, volume, "snapshot");
	if (await_plan(s, target, &answers, &plan, e) ||
	    backup_call(s->c, &a, "POST", arena_printf(&a, "%s&name=%s", target.p, name.p), NULL,
	                NULL, e) ||
	    await_plan(s, target, &answers, &plan, e))
		return -1;
	if (str_eq(plan.name, name) && plan.error.n)
		return err_set(e, EIO, "%.*s", STR_ARG(plan.error));
	return 0;
}

/* Ends with a state that has the snapshots of its volumes. One that fails is tried again. */
static int take_snapshots(struct saver *s, struct err *e)
{
	struct pairs failures = { 0 };
	bool changed = true;

	for (int round = 0; changed; round++) {
		if (read_state(s, e))
			return -1;
		changed = false;
		for (size_t i = 0; round < ROUNDS_MAX && i < s->volumes.n; i++) {
			struct str ref = s->volumes.v[i];

			if (strs_has(&s->taken, ref))
				continue;
			scratch_remove(&s->state);
			changed = true;
			if (take_snapshot(s, ref, e) == 0)
				strs_add(&s->a, &s->taken, ref);
			else if (backup_was_rejected(e))
				pairs_set(&s->a, &failures, ref, arena_str(&s->a, str_of(e->msg)));
			else
				return -1;
			s->totals->volumes = (int64_t)s->taken.n;
		}
	}
	for (size_t i = 0; i < s->volumes.n; i++) {
		const struct str *why = pairs_get(&failures, s->volumes.v[i]);

		if (strs_has(&s->taken, s->volumes.v[i]))
			continue;
		err_set(e, EIO, "%s", why ? why->p : "it was created during the backup");
		leave_out(s, "volume", s->volumes.v[i], e);
	}
	return 0;
}

/* Whether a backup took it that is neither running nor being restored. */
static bool is_spent(const struct volume_snapshot *snapshot, const struct backup_status *now)
{
	const struct backup_runs *others = &now->runs;
	struct str backup = str_drop(snapshot->name, strlen(BACKUP_SNAPSHOT_PREFIX));

	for (size_t i = 0; i < others->n; i++)
		if (str_eq(others->v[i].name, backup) && others->v[i].expires.ns > clock_wall_ns())
			return false;
	return str_starts(snapshot->name, STR(BACKUP_SNAPSHOT_PREFIX)) &&
	       !str_eq(backup, now->restoring) && str_is_name(snapshot->name, 1, 128) &&
	       str_is_name(snapshot->volume, 1, 255);
}

/* They count against their owners' storage. What stays is removed by the next backup. */
static void remove_snapshots(struct saver *s)
{
	struct backup_status now = { 0 };
	struct strs accounts = { 0 };
	struct err e;

	if (backup_call(s->c, &s->a, "GET", STR("/triton/v1/backup/status"), backup_status_fields,
	                &now, &e))
		return;
	for (size_t i = 0; i < now.runs.n; i++)
		if (str_eq(now.runs.v[i].name, s->stored.name))
			now.runs.v[i].expires.ns = 0;
	for (size_t i = 0; i < s->taken.n; i++) {
		auto_arena a = ARENA_INIT;
		struct volume_snapshots all = { 0 };
		struct str account, volume;

		str_cut(s->taken.v[i], '/', &account, &volume);
		if (strs_has(&accounts, account))
			continue;
		strs_add(&s->a, &accounts, account);
		backup_list(s->c, &a,
		            arena_printf(&a, "/triton/v1/snapshots?account=%.*s", STR_ARG(account)),
		            volume_snapshot_fields, sizeof *all.v, &all, &e);
		for (size_t k = 0; k < all.n; k++)
			if (is_spent(&all.v[k], &now))
				backup_remove_snapshot(s->c, account, all.v[k].volume,
				                       all.v[k].name, &e);
	}
}

/* --- the archive --- */

static int to_restic(void *ctx, const void *p, size_t n, struct err *e)
{
	struct saver *s = ctx;

	if (fd_write_all(s->repo->stream, p, n))
		return err_sys(e, "write to restic");
	s->totals->bytes += (int64_t)n;
	return tick(s, "Saving", e);
}

static ssize_t response_read(void *http, void *p, size_t n, struct err *e)
{
	return http_body_read(http, p, n, e);
}

static int add_header(struct saver *s, struct str name, int64_t size, struct err *e)
{
	return tar_write_header(&s->tar,
	                        &(struct tar_entry){ .name = name, .mode = 0600, .size = size }, e);
}

static int add_stream(struct saver *s, struct str name, int64_t size, struct source from,
                      struct err *e)
{
	char chunk[64 << 10];
	ssize_t n;

	if (add_header(s, name, size, e))
		return -1;
	while ((n = source_read(from, chunk, sizeof chunk, e)) > 0)
		if (tar_write_data(&s->tar, chunk, (size_t)n, e))
			return -1;
	return n ? err_wrap(e, "read %.*s", STR_ARG(name)) : 0;
}

static int add_state(struct saver *s, struct err *e)
{
	auto_fd fd = open(s->state.path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st))
		return err_sys(e, "open %s", s->state.path);
	return add_stream(s, STR("state"), st.st_size, source_of_fd(&fd), e);
}

static int add_blob(struct saver *s, struct str id, int64_t size, struct str shown, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str name = arena_printf(&a, "blobs/%.*s", STR_ARG(id));

	if (admin_open(s->c, "GET",
	               arena_printf(&a, "/triton/v1/backup/%s?size=%lld", name.p, (long long)size),
	               STR_NONE, e))
		return leave_out(s, "object", shown, e);
	s->totals->objects++;
	return add_stream(s, name, size, (struct source){ response_read, &s->c->http }, e);
}

/* Ordinary blobs go in the order of their names, not of their random ids: what changes together
 * then stays together, and spoils fewer of restic's chunks. */
static int add_blobs_of(void *ctx, struct str key, struct str val, struct err *e)
{
	struct saver *s = ctx;
	auto_arena a = ARENA_INIT;
	struct object object = { 0 };
	struct blob blob = { 0 };

	scratch_remove(&s->state); /* it is open, and holds secrets */
	if (str_starts(key, STR(KEY_BLOB "/"))) {
		struct str id = str_drop(key, strlen(KEY_BLOB "/"));

		if (rec_decode(&a, val, blob_fields, &blob, e))
			return -1;
		if (blob.parts.n)
			map_put(&s->done, id, s);
		for (size_t i = 0; i < blob.parts.n; i++)
			if (add_blob(s, blob.parts.v[i].id, blob.parts.v[i].size, key, e))
				return -1;
	} else if (str_starts(key, STR(KEY_OBJECT "/"))) {
		if (rec_decode(&a, val, object_fields, &object, e))
			return -1;
		if (object.blob.n && !map_get(&s->done, object.blob))
			return add_blob(s, object.blob, object.size,
			                str_drop(key, strlen(KEY_OBJECT)), e);
	}
	return 0;
}

static int copy_entries(struct saver *s, struct tar_reader *from, struct str ref, struct err *e)
{
	struct tar_entry entry;
	struct str piece;
	int rc;

	while ((rc = tar_next(from, &entry, e)) > 0) {
		auto_arena a = ARENA_INIT;

		if (add_header(s, arena_printf(&a, "images/%.*s/%s", STR_ARG(ref), entry.name.p),
		               entry.size, e))
			return -1;
		while ((rc = tar_data(from, &piece, e)) == 0 && piece.n)
			if (tar_write_data(&s->tar, piece.p, piece.n, e))
				return -1;
		if (rc)
			break;
	}
	return rc;
}

static int add_image(struct saver *s, struct str ref, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct source body = { response_read, &s->c->http };
	struct tar_reader *from;
	struct str account, id;
	int rc;

	str_cut(ref, '/', &account, &id);
	if (admin_open(s->c, "GET",
	               arena_printf(&a, "/triton/v1/backup/images/%.*s?account=%.*s", STR_ARG(id),
	                            STR_ARG(account)),
	               STR_NONE, e))
		return str_starts(str_of(e->msg), STR("No such image")) /* removed meanwhile */
		               ? 0
		               : leave_out(s, "image", ref, e);
	from = tar_reader_new(body, &(struct tar_limits){ 0 });
	rc = copy_entries(s, from, ref, e) || source_drain(body, 1 << 20, e) < 0;
	tar_reader_free(from);
	s->totals->images++;
	return rc ? err_wrap(e, "image %.*s", STR_ARG(ref)) : 0;
}

static int write_archive(struct saver *s, struct err *e)
{
	tar_writer_init(&s->tar, to_restic, s);
	if (add_state(s, e) || backup_scan(s->state.path, add_blobs_of, s, e))
		return -1;
	for (size_t i = 0; i < s->images.n; i++)
		if (add_image(s, s->images.v[i], e))
			return -1;
	for (size_t i = 0; i < s->volumes.n; i++)
		if (strs_has(&s->taken, s->volumes.v[i]) &&
		    add_header(s, arena_printf(&s->a, "volumes/%s", s->volumes.v[i].p), 0, e))
			return -1;
	return tar_write_file(&s->tar, "end", 0600, buf_as_str(&s->problems), e)
	               ? -1
	               : tar_write_end(&s->tar, e);
}

/* --- all of it --- */

static int store(struct saver *s, struct err *e)
{
	int64_t problems;

	if (restic_write_begin(s->repo, &s->stored, e) || write_archive(s, e)) {
		restic_abort(s->repo, e);
		return -1;
	}
	if (restic_write_end(s->repo, &s->stored, &s->totals->sent, e))
		return -1;
	problems = s->totals->problems;
	if (!problems && restic_mark_complete(s->repo, &s->stored, e))
		return err_wrap(e, "backup %s is stored, but cannot be marked as complete",
		                s->stored.name.p);
	if (!problems)
		return 0;
	return err_set(e, ENODATA, "backup %s is stored, but incomplete (%lld missing): %.*s",
	               s->stored.name.p, (long long)problems,
	               (int)str_find(buf_as_str(&s->problems), '\n'), s->problems.p);
}

static int run(struct saver *s, struct err *e)
{
	struct backup_status before = { 0 };
	struct stored_backups all;
	int rc;

	if (backup_step(&s->control, &(struct backup_step){ STR("begin"), .name = s->stored.name },
	                &before, e))
		return -1;
	if (restic_list(s->repo, &all, e) && (e->code != ENOENT || restic_create(s->repo, e)))
		return -1;
	if (before.unfinished)
		restic_resume(s->repo);
	rc = take_snapshots(s, e);
	remove_snapshots(s);
	return rc ? -1 : store(s, e);
}

int backup_save(struct admin *c, struct restic *repo, int64_t keep, struct backup_totals *out,
                struct err *e)
{
	struct saver s = {
		.c = c,
		.control = { .run_dir = c->run_dir, .as = c->as },
		.repo = repo,
		.totals = out,
		.stored.name = volume_snapshot_timestamp(&c->arena, clock_wall_ns()),
		.problems = BUF_INIT(PROBLEMS_MAX),
		.renewed_ms = clock_mono_ms(),
	};
	struct backup_step end = { STR("end"), .name = s.stored.name };
	struct err ignored;
	int rc;

	out->name = s.stored.name;
	rc = run(&s, e);
	end.error = rc ? str_of(e->msg) : STR_NONE;
	rc |= backup_step(&s.control, &end, NULL, rc ? &ignored : e);
	if (!rc && keep && restic_prune(repo, s.stored.cluster, keep, e))
		rc = err_wrap(e, "backup %s is stored, but old ones were not deleted", out->name.p);
	scratch_remove(&s.state);
	map_release(&s.done);
	buf_release(&s.problems);
	arena_release(&s.a);
	admin_finish(&s.control, "backup", 0, e);
	return rc;
}
