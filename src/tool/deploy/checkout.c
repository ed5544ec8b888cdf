/* Reads what merge.h compares, and carries out what it has decided. */
#include "tool/deploy/folder.h"

#include "base/clock.h"
#include "model/binds.h"
#include "tool/sync.h"

#include <errno.h>
#include <sys/stat.h>

#define ANNOUNCED_FILES   2000 /* take seconds */
#define SINGLE_HASHES_MAX 50   /* beyond so many requests, the node reads the whole directory */

static struct str ledger_path(struct deploy *d, const struct folder *f)
{
	struct str below;

	if (d->tree.origin && path_is_within(f->live, d->tree.origin))
		below = arena_printf(d->a, "/" PROJECT_FILES "%s",
		                     f->live + strlen(d->tree.origin));
	else if (!tree_path_project(str_of(f->live), &below).n)
		below = str_of(f->live);
	return arena_printf(d->a, "%s/%s", tree_path(d, "/sent").p, short_hash(d->a, below));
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
void stored_read(struct deploy *d, struct folder *f)
{
	const struct sync_message list = { .path = str_of(f->present),
		                           .hashes = !f->live && deploy_needs_proof(d) };
	const struct file_row *top;
	struct err lost;

	if (f->present && tree_list(d, list, stored_add, f, &lost) == 0 &&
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
static int written_hash(struct deploy *d, struct folder *f, struct err *e)
{
	struct sync_message list = { .path = str_of(f->live), .hashes = true };
	size_t count = 0;

	for (size_t i = 0; i < f->files.n; i++)
		count += needs_hash(f->files.v[i]);
	if (count > SINGLE_HASHES_MAX)
		return tree_list(d, list, there_add, f, e);
	for (size_t i = 0; i < f->files.n; i++) {
		if (!needs_hash(f->files.v[i]))
			continue;
		list.path = arena_printf(d->a, "%s%s", f->live, f->files.v[i]->path.p);
		if (tree_list(d, list, digest_set, f->files.v[i], e))
			return -1;
	}
	return 0;
}

/* The version that runs has been checked out without a ledger: by a client of 0.6.0, or by a deploy
 * that was interrupted. Otherwise the volume has been restored or lost, and needs its files again.
 */
static void sent_infer(struct deploy *d, struct folder *f)
{
	bool by_older_client = f->present && !version_image(d->a, f->present);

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

static int ledger_read(struct deploy *d, struct folder *f, struct str *version, struct err *e)
{
	auto_buf bytes = BUF_INIT(LEDGER_BYTES_MAX);
	struct err why;

	*version = STR("");
	if (d->has_record && tree_fetch(d, ledger_path(d, f), &bytes, e))
		return -1;
	if (bytes.n && ledger_decode(&f->files, buf_as_str(&bytes), version, &why))
		note(&d->findings, "%s: %s, so no file is deleted", f->shown, why.msg);
	return 0;
}

/* If the whole path is gone, no container has deleted its files. */
static int there_read(struct deploy *d, struct folder *f, struct str ledger_version, struct err *e)
{
	const struct file_row *top = file_row_find(&f->files, STR(""));

	if (tree_list(d, (struct sync_message){ .path = str_of(f->live) }, there_add, f, e))
		return -1;
	if (!str_is(ledger_version, f->present))
		sent_infer(d, f);
	for (size_t i = 0; i < f->files.n && !(top && top->there.mode); i++)
		f->files.v[i]->sent.mode = 0;
	return written_hash(d, f, e);
}

int live_read(struct deploy *d, struct folder *f, struct err *e)
{
	struct str version;

	if (!tree_exists(d) && !d->has_record)
		return 0;
	return ledger_read(d, f, &version, e) ?: there_read(d, f, version, e);
}

void overwrites_mark(struct deploy *d, struct folder *f)
{
	auto_arena a = ARENA_INIT;

	for (size_t k = 0; k < d->overwrites.n; k++) {
		for (size_t i = 0; i < f->files.n; i++, arena_reset(&a, SYNC_PATH_MAX)) {
			struct file_row *row = f->files.v[i];

			if (!row->wanted.mode ||
			    !path_is_within(arena_printf(&a, "%s%s", f->shown, row->path.p).p,
			                    d->overwrites.v[k].p))
				continue;
			row->requested = true;
			if (!strs_has(&d->overwritten, d->overwrites.v[k]))
				strs_add(d->a, &d->overwritten, d->overwrites.v[k]);
		}
	}
}

/* --- going back --- */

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

static struct folder *checkout_find(const struct deploy *d, const char *live)
{
	for (size_t i = d->checkouts.n; i-- > 0;)
		if (strcmp(d->checkouts.v[i]->live, live) == 0)
			return d->checkouts.v[i];
	return NULL;
}

void checkout_add(struct deploy *d, struct folder *f)
{
	d->checkouts.v = arena_more(d->a, d->checkouts.v, d->checkouts.n, sizeof(void *));
	d->checkouts.v[d->checkouts.n++] = f;
}

/* Only what the version that is left has brought can go. A failed deploy takes back what it has
 * created, and leaves what it has deleted to those who could delete it before. */
static void return_limit(struct folder *f, const struct folder *undone)
{
	for (size_t i = 0; i < f->files.n; i++) {
		struct file_row *row = f->files.v[i];
		const struct file_row *was =
			undone ? file_row_find(&undone->files, row->path) : NULL;

		if (!row->wanted.mode) {
			row->requested = was && was->fate == FILE_SENT && !was->there.mode;
			row->ignored = undone ? !row->requested : !row->stored.mode;
		} else if (was && was->fate == FILE_DELETED) {
			row->tracked = was->tracked;
		} else if (was && !was->there.mode && !row->there.mode && row->path.n) {
			row->sent = row->wanted; /* the ledger has forgotten that it was deleted */
			row->tracked = was->tracked;
		}
	}
}

/* Going back deletes what a deploy from the folder of that release would. */
struct folder *checkout_of_version(struct deploy *d, const char *version, const char *live,
                                   struct err *e)
{
	struct folder *f = arena_new(d->a, struct folder), *undone = checkout_find(d, live);
	struct str checked_out;

	*f = (struct folder){ .shown = tree_shown_path(d, live), .live = live, .version = version };
	f->rules =
		(struct merge_rules){ .writable = true, .prune = d->prune, .folder = d->folder_id };
	/* A label of the release names both, and the caller may have more rights than its author.
	 */
	if (!path_is_within(version, tree_path(d, "").p) ||
	    (path_is_within(live, PROJECTS_PATH) ? !path_is_within(live, tree_path(d, "").p)
	                                         : !d->tree.origin))
		return err_set_null(e, EPERM, "the files for %s are no part of %s", live,
		                    d->project.name);
	if (tree_list(d, (struct sync_message){ .path = str_of(version) }, wanted_add, f, e))
		return NULL;
	if (!f->files.n)
		return err_set_null(
			e, ENOENT,
			"the files for %s have been removed; deploy them from their folder",
			f->shown);
	if (ledger_read(d, f, &checked_out, e))
		return NULL;
	f->present = stack_version_at(d->a, &d->stack, live);
	if (undone && undone->done)
		f->present = undone->version;
	else if (checked_out.n && json_has(d->history, "base"))
		f->present = checked_out.p;
	stored_read(d, f);
	if (there_read(d, f, checked_out, e))
		return NULL;
	return_limit(f, undone && !d->resumes ? undone : NULL);
	if (!undone)
		overwrites_mark(d, f);
	files_merge(&f->files, &f->rules);
	checkout_add(d, f);
	return f;
}

/* --- writing --- */

static int ledger_write(struct deploy *d, const struct folder *f, bool before, struct err *e)
{
	struct sync_message m = { .path = ledger_path(d, f), .mode = S_IFREG | 0600 };
	auto_buf bytes = BUF_INIT(LEDGER_BYTES_MAX);
	struct str rest;

	if (!d->has_record)
		return 0;
	ledger_encode(&bytes, &f->files, str_of(before ? f->present : f->version), before);
	if (!buf_ok(&bytes))
		return err_set(e, E2BIG, "the names of its files have more than %d MiB",
		               LEDGER_BYTES_MAX >> 20);
	m.mtime_ns = clock_wall_ns();
	for (rest = buf_as_str(&bytes); rest.n; rest = str_drop(rest, SYNC_DATA_MAX)) {
		m.kind = rest.n > SYNC_DATA_MAX ? SYNC_DATA : SYNC_ENTRY;
		m.data = str_head(rest, SYNC_DATA_MAX);
		if (tree_send(d, &m, e))
			return -1;
	}
	return tree_await(d, e);
}

/* With `spare`, the node leaves a file that a container has written since the plan. */
static int row_apply(struct deploy *d, const struct folder *f, const struct file_row *row,
                     struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct sync_message m = row_message(&a, row, f->live);

	m.spare = !row->written;
	m.sets_owner = f->rules.sets_owner;
	if (row->fate == FILE_DELETED) {
		m.kind = SYNC_PRUNE;
	} else if (S_ISREG(m.mode)) {
		m.kind = SYNC_COPY;
		m.data = arena_printf(&a, "%s%s", f->version, row->path.p);
	}
	return tree_send(d, &m, e);
}

static bool checkout_changes_files(const struct folder *f)
{
	return folder_count(f, FILE_SENT) || folder_count(f, FILE_DELETED);
}

static int folder_apply(struct deploy *d, struct folder *f, struct err *e)
{
	struct file_table *t = &f->files;

	f->done = true;
	if (folder_count(f, FILE_SENT) >= ANNOUNCED_FILES)
		deploy_say(d, "Putting %zu files in place in %s", folder_count(f, FILE_SENT),
		           f->shown);
	if (folder_count(f, FILE_DELETED) && ledger_write(d, f, true, e))
		return -1;
	for (size_t i = t->n; i-- > 0;)
		if (t->v[i]->fate == FILE_DELETED && row_apply(d, f, t->v[i], e))
			return -1;
	for (size_t i = 0; i < t->n; i++)
		if (t->v[i]->fate == FILE_SENT && row_apply(d, f, t->v[i], e))
			return -1;
	if (checkout_changes_files(f) && tree_await(d, e))
		return -1;
	f->ledger_stale |= files_note_sent(t, &f->rules) || !str_is(str_of(f->version), f->present);
	return f->ledger_stale && f->version ? ledger_write(d, f, false, e) : 0;
}

int checkout_apply(struct deploy *d, const char *version, const char *live, struct err *e)
{
	struct folder *f = checkout_find(d, live);
	int rc;

	if (d->restores_files)
		return 0;
	if (!f && !d->returning) /* this machine lacks it, or ignores it */
		return 0;
	if (!f || !str_is(str_of(f->version), version))
		f = tree_open(d, e) ? NULL : checkout_of_version(d, version, live, e);
	else if (f->done || (d->returning && f->path))
		return 0;
	rc = f ? folder_apply(d, f, e) : -1;
	sync_disconnect(&d->tree.stream);
	return rc ? err_wrap(e, "%s", tree_shown_path(d, live)) : checkout_changes_files(f);
}

int checkouts_finish(struct deploy *d, struct err *e)
{
	for (size_t i = 0; i < d->checkouts.n; i++)
		if (checkout_apply(d, d->checkouts.v[i]->version, d->checkouts.v[i]->live, e) < 0)
			return -1;
	return 0;
}

void checkouts_plan(struct deploy *d, struct plan *plan)
{
	for (size_t i = 0; i < d->checkouts.n; i++)
		if (checkout_changes_files(d->checkouts.v[i]))
			plan_add_files(d->a, &d->stack, d->checkouts.v[i]->live, plan);
}
