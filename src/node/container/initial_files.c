/* Unpacks the initial files (model/container/initial_files.h) of a rescheduled container before it
 * starts. One worker per archive does it, in their order, confined as for `docker cp`. */
#include "node/container/start_steps.h"

#include "model/container/initial_files.h"
#include "model/service/secrets_key.h"
#include "node/container/spec.h"
#include "os/fd.h"
#include "runtime/archive.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

static void worker_done(struct loop_watch *watch, uint32_t events)
{
	struct local *l = list_entry(watch, struct local, unpack.watch);
	auto_arena a = ARENA_INIT;
	struct archive_info ignored;

	(void)events;
	if (archive_result(&a, watch->fd, &ignored, &l->unpack.failure) == 0)
		l->unpack.done++;
	loop_remove(&l->n->loop, watch);
	close(watch->fd);
	l->unpack.busy = false;
	scan_within(l->n, 0);
}

static int file_of(const struct strs *parts, struct err *e)
{
	auto_fd fd = memfd_create("initial-files", MFD_CLOEXEC);

	if (fd < 0)
		return err_sys(e, "memfd_create");
	for (size_t i = 0; i < parts->n; i++)
		if (fd_write_all(fd, parts->v[i].p, parts->v[i].n))
			return err_sys(e, "buffer an archive");
	return lseek(fd, 0, SEEK_SET) ? err_sys(e, "rewind an archive") : fd_take(&fd);
}

/* Returns a file with the archive; `chunk` is its last one. */
static int open_archive(struct local *l, struct view_txn *t, struct arena *a, struct str archive,
                        struct initial_chunk *chunk, struct err *e)
{
	struct strs parts = { 0 };

	for (int64_t i = 0; !chunk->last; i++) {
		struct str key = initial_chunk_key(a, &l->rec, archive, i);
		int found;

		*chunk = (struct initial_chunk){ 0 };
		found = view_get(t, a, key, initial_chunk_fields, chunk, e);
		if (found <= 0)
			return found ? -1 : err_set(e, EIO, "an archive is incomplete");
		if (chunk->sealed && resealed_take(l->n, a, key, &chunk->data, e))
			return -1;
		strs_add(a, &parts, chunk->data);
	}
	return chunk->sealed ? secrets_open_to_file(l->n->rt.data, &parts, e) : file_of(&parts, e);
}

/* A volume has its own files, which may be newer. */
static void omit_volumes(struct runtime_spec *s)
{
	size_t kept = 0;

	for (size_t i = 0; i < s->mounts.n; i++)
		if (s->mounts.v[i].kind != MOUNT_VOLUME && s->mounts.v[i].kind != MOUNT_NFS)
			s->mounts.v[kept++] = s->mounts.v[i];
	s->mounts.n = kept;
}

static int worker_start(struct local *l, struct view_txn *t, struct str archive, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct initial_chunk last = { 0 };
	auto_fd tar = open_archive(l, t, &a, archive, &last, e);
	struct archive_put how = { last.no_overwrite_dir_non_dir, last.copy_uid_gid, 0 };
	struct runtime_spec spec;
	pid_t child;
	int report;

	spec_make(&a, &l->rec, &spec);
	omit_volumes(&spec);
	if (tar < 0 || runtime_create(&l->n->rt, l->id, spec.disk, e) ||
	    archive_put(&l->n->rt, &spec, 0, last.path, &how, tar, &report, &child, e))
		return -1;
	l->unpack.watch = (struct loop_watch){ .fd = report, .ready = worker_done };
	if (loop_add(&l->n->loop, &l->unpack.watch, EPOLLIN, e)) {
		close(report);
		return -1;
	}
	l->unpack.busy = true;
	return 0;
}

int initial_files_unpack(struct local *l, struct view_txn *t, struct err *e)
{
	const struct initial_files *files = &l->rec.initial;
	bool missing;

	if (l->unpack.busy)
		return 1;
	if (l->unpack.restarts != l->rec.restart_count) /* it may have been elsewhere since */
		l->unpack = (struct unpack_progress){ .restarts = l->rec.restart_count };
	missing = files->due && l->unpack.done < files->archives.n;
	if (l->unpack.failure.code)
		*e = l->unpack.failure;
	else if (missing && worker_start(l, t, files->archives.v[l->unpack.done], e) == 0)
		return 1;
	l->unpack = (struct unpack_progress){ 0 };
	return missing ? err_wrap(e, "restore the files that were copied in before its first start")
	               : 0;
}
