#include "deploy/folder.h"

#include "base/clock.h"
#include "model/volume/binds.h"

#include <errno.h>
#include <sys/stat.h>

#define SINGLE_HASHES_MAX 50 /* beyond so many requests, the node reads the whole directory */

struct str ledger_path(struct remote *dc, const char *live)
{
	struct str below;

	if (dc->origin && path_is_within(live, dc->origin))
		below = arena_printf(dc->a, "/" PROJECT_FILES "%s", live + strlen(dc->origin));
	else if (!tree_path_project(str_of(live), &below).n)
		below = str_of(live);
	return arena_printf(dc->a, "%s/%s", tree_path(dc, "/sent").p, short_hash(dc->a, below));
}

/* --- reading --- */

static struct file_row *row_for(struct folder *f, const struct sync_message *entry, struct err *e)
{
	if (f->files.n > 2 * (size_t)BOUND_ENTRIES_MAX)
		return err_set_null(e, E2BIG, "a version of %s has too many files", f->shown);
	return file_row_get(&f->files, entry->path);
}

/* A file with the same size and time is not read again. Archives and package managers give all
 * their files one time in whole seconds, so that proves nothing. */
static int stored_add(void *folder, const struct sync_message *entry, struct err *e)
{
	struct file_row *row = row_for(folder, entry, e);

	if (!row)
		return -1;
	row->stored = file_state_of(entry);
	if (!row->wanted.mode)
		row->size = entry->size;
	if (S_ISREG(row->wanted.mode) && S_ISREG(entry->mode) && !entry->hashes &&
	    !file_has_digest(&row->wanted) && row->size == entry->size &&
	    row->mtime_ns == entry->mtime_ns && row->mtime_ns % NS_PER_SECOND)
		memcpy(row->wanted.digest, row->stored.digest, sizeof row->wanted.digest);
	return 0;
}

/* Whoever stores a version also writes its marks, so a proof needs the contents. */
void stored_read(struct remote *dc, struct folder *f, bool proves)
{
	const struct sync_message list = { .path = str_of(f->present), .hashes = proves };
	const struct file_row *top;
	struct err lost;

	if (f->present && tree_list(dc, list, stored_add, f, &lost) == 0 &&
	    (top = file_row_find(&f->files, STR(""))) && top->stored.mode)
		return;
	f->present = NULL;
	for (size_t i = 0; i < f->files.n; i++)
		f->files.v[i]->stored.mode = 0;
}

/* What only containers know of takes no memory. */
static int there_add(void *folder, const struct sync_message *entry, struct err *e)
{
	struct folder *f = folder;
	struct file_row *row = file_row_find(&f->files, entry->path);

	(void)e;
	f->has_data |= S_ISREG(entry->mode) && (!row || entry->writer != WRITER_SYNC);
	if (row) {
		row->there = file_state_of(entry);
		row->written = S_ISREG(entry->mode) && entry->writer != WRITER_SYNC;
	}
	return 0;
}

static int digest_set(void *row, const struct sync_message *entry, struct err *e)
{
	(void)e;
	if (!entry->path.n)
		((struct file_row *)row)->there = file_state_of(entry);
	return 0;
}

static bool needs_hash(const struct file_row *row)
{
	return row->written && row->wanted.mode && !file_is_same(&row->wanted, &row->sent);
}

/* A container may have written a file without changing it. */
static int written_hash(struct remote *dc, struct folder *f, struct err *e)
{
	struct sync_message list = { .path = str_of(f->live), .hashes = true };
	size_t count = 0;

	for (size_t i = 0; i < f->files.n; i++)
		count += needs_hash(f->files.v[i]);
	if (count > SINGLE_HASHES_MAX)
		return tree_list(dc, list, there_add, f, e);
	for (size_t i = 0; i < f->files.n; i++) {
		if (!needs_hash(f->files.v[i]))
			continue;
		list.path = arena_printf(dc->a, "%s%s", f->live, f->files.v[i]->path.p);
		if (tree_list(dc, list, digest_set, f->files.v[i], e))
			return -1;
	}
	return 0;
}

/* The version that runs has been checked out without a ledger: by a client of 0.6.0, or by a deploy
 * that was interrupted. Otherwise the volume has been restored or lost, and needs its files again.
 */
static void sent_infer(struct remote *dc, struct folder *f)
{
	bool by_older_client = f->present && !version_image(dc->a, f->present);

	f->ledger_stale = true;
	for (size_t i = 0; i < f->files.n; i++) {
		struct file_row *row = f->files.v[i];

		if (row->stored.mode &&
		    (by_older_client || file_is_same(&row->stored, &row->there)))
			row->sent = row->stored;
		else if (by_older_client && row->tracked && !row->there.mode)
			row->sent.mode = 0;
	}
}

static int ledger_read(struct remote *dc, struct folder *f, struct str *version, struct err *e)
{
	auto_buf bytes = BUF_INIT(LEDGER_BYTES_MAX);

	*version = STR("");
	if (tree_fetch(dc, ledger_path(dc, f->live), &bytes, e))
		return -1;
	f->ledger_damaged = bytes.n && ledger_decode(&f->files, buf_as_str(&bytes), version, NULL);
	return 0;
}

/* If the whole path is gone, no container has deleted its files. */
static int there_read(struct remote *dc, struct folder *f, struct str ledger_version, struct err *e)
{
	const struct file_row *top = file_row_find(&f->files, STR(""));

	if (tree_list(dc, (struct sync_message){ .path = str_of(f->live) }, there_add, f, e))
		return -1;
	if (!str_is(ledger_version, f->present))
		sent_infer(dc, f);
	for (size_t i = 0; i < f->files.n && !(top && top->there.mode); i++)
		f->files.v[i]->sent.mode = 0;
	return written_hash(dc, f, e);
}

int live_read(struct remote *dc, struct folder *f, struct err *e)
{
	struct str version;

	return ledger_read(dc, f, &version, e) ?: there_read(dc, f, version, e);
}

bool folder_overwrite(struct folder *f, struct str shown)
{
	auto_arena a = ARENA_INIT;
	bool has_any = false;

	for (size_t i = 0; i < f->files.n; i++, arena_reset(&a, SYNC_PATH_MAX)) {
		struct file_row *row = f->files.v[i];

		if (row->wanted.mode &&
		    path_is_within(arena_printf(&a, "%s%s", f->shown, row->path.p).p,
		                   arena_cstr(&a, shown)))
			has_any = row->requested = true;
	}
	return has_any;
}

/* --- a stored version --- */

static int wanted_add(void *folder, const struct sync_message *entry, struct err *e)
{
	struct file_row *row = row_for(folder, entry, e);

	if (!row)
		return -1;
	row->wanted = file_state_of(entry);
	row->link = arena_str(&((struct folder *)folder)->files.arena, entry->data);
	row->size = entry->size;
	row->mtime_ns = entry->mtime_ns;
	return 0;
}

/* A label of a release names both paths, and the reader may have more rights than its author. */
static bool is_of_project(struct remote *dc, const struct folder *f)
{
	const char *top = tree_path(dc, "").p;

	return (!f->version || path_is_within(f->version, top)) &&
	       (path_is_within(f->live, PROJECTS_PATH) ? path_is_within(f->live, top)
	                                               : dc->origin != NULL);
}

int folder_read_version(struct remote *dc, struct folder *f, struct err *e)
{
	struct str checked_out;

	f->shown = tree_shown_path(dc, f->live);
	f->rules.writable = true;
	if (!is_of_project(dc, f))
		return err_set(e, EPERM, "the files for %s are no part of %s", f->live,
		               dc->project);
	if (f->version &&
	    tree_list(dc, (struct sync_message){ .path = str_of(f->version) }, wanted_add, f, e))
		return -1;
	if (f->version && !f->files.n)
		return err_set(e, ENOENT,
		               "the files for %s have been removed; deploy them from their folder",
		               f->shown);
	if (ledger_read(dc, f, &checked_out, e))
		return -1;
	if (!f->present && checked_out.n)
		f->present = checked_out.p;
	stored_read(dc, f, false);
	return there_read(dc, f, checked_out, e);
}

/* The path itself stays, also if no version is wanted there. */
void folder_limit_to_present(struct folder *f)
{
	for (size_t i = 0; i < f->files.n; i++) {
		struct file_row *row = f->files.v[i];

		row->ignored = !row->wanted.mode && (!row->stored.mode || !row->path.n);
	}
}

/* --- the result --- */

bool folder_has_fate(const struct folder *f, const struct file_row *row, enum file_fate fate)
{
	if (!f->live)
		return fate == FILE_DELETED && row->stored.mode && row->leaves_version;
	return row->fate == fate;
}

size_t folder_count(const struct folder *f, enum file_fate fate)
{
	size_t count = 0;

	for (size_t i = 0; i < f->files.n; i++)
		count += folder_has_fate(f, f->files.v[i], fate);
	return count;
}

bool folder_changes_files(const struct folder *f)
{
	return folder_count(f, FILE_SENT) || folder_count(f, FILE_DELETED);
}
