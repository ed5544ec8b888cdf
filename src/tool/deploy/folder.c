#include "tool/deploy/folder.h"

#include "os/fd.h"
#include "volume/sync/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#define NAMED_MAX 10 /* files in one sentence */

/* --- listing --- */

struct listing {
	struct deploy *d;
	struct folder *folder;
	const char *database; /* the last one found */
};

/* The files of a database belong together, so none is ever mixed with those of another copy. */
static bool database_add(struct listing *l, struct sync_message entry)
{
	struct arena *a = &l->folder->files.arena;
	bool continues = l->database && path_is_within(entry.path.p, l->database);

	if (!continues && !path_is_database(entry.path.p, entry.mode))
		return false;
	entry.path = arena_str(a, entry.path);
	entry.data = arena_str(a, entry.data);
	ARENA_APPEND(a, &l->folder->databases, entry);
	if (continues)
		return true;
	l->database = entry.path.p;
	note(&l->d->findings,
	     "%s looks like a database, so it is sent only if the data center has no data there "
	     "yet",
	     path_relative(l->d, l->database));
	return true;
}

static int entry_add(void *ctx, const struct sync_message *entry, struct err *e)
{
	struct listing *l = ctx;
	struct folder *f = l->folder;
	struct file_row *row;

	if (f->files.n + f->databases.n >= BOUND_ENTRIES_MAX)
		return err_set(e, E2BIG, "%s has more than %d files; list some in .tritonignore",
		               f->shown, BOUND_ENTRIES_MAX);
	if (f->live && database_add(l, *entry))
		return 0;
	row = file_row_get(&f->files, str_drop(entry->path, strlen(f->path)));
	if (str_contains(row->path, "/.wh."))
		return err_set(e, EINVAL,
		               "%s%s has a name that images reserve; list it in .tritonignore",
		               f->shown, row->path.p);
	row->wanted = file_state_of(entry);
	row->link = entry->data.n ? arena_str(&f->files.arena, entry->data) : STR("");
	row->size = entry->size;
	row->mtime_ns = entry->mtime_ns;
	return 0;
}

/* A pattern with "!" can bring back a file without its directory. */
static void parents_add(struct file_table *t)
{
	for (size_t i = 0; i < t->n; i++) {
		struct str path = t->v[i]->path;

		if (path.n && !file_row_parent(t, t->v[i]))
			file_row_get(t, str_head(path, (size_t)str_rfind(path, '/')))->wanted =
				(struct file_state){ S_IFDIR | 0755,
				                     t->v[0]->wanted.uid,
				                     t->v[0]->wanted.gid,
				                     { 0 } };
	}
}

int folder_list(struct deploy *d, struct source_file *s, const char *path, struct err *e)
{
	struct folder *f = arena_new(d->a, struct folder);
	struct listing l = { d, f, NULL };
	struct sync_walk walk = { .root = str_of(path), .each = entry_add, .ctx = &l };
	char real[PATH_MAX];

	*f = (struct folder){ s->shown, path, s->kind == SOURCE_LIVE ? s->name : NULL,
		              .present = s->version };
	if (!realpath(path, real))
		return err_sys(e, "cannot read %s", path);
	if (ignored_read(d, path, &f->excludes, &f->base, e))
		return -1;
	walk.excludes = f->excludes;
	walk.base = f->base;
	if (sync_walk(&walk, AT_FDCWD, real, e))
		return -1;
	if (!f->files.n && !f->databases.n)
		return err_set(e, EINVAL, "%s is neither a file nor a directory", path);
	parents_add(&f->files);
	s->folder = f;
	if (!f->live && !s->version)
		s->version = version_foreseen(d, f);
	return 0;
}

/* --- comparing --- */

static int digests_take(struct folder *f, struct err *e)
{
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < f->files.n; i++, arena_reset(&a, PATH_MAX)) {
		struct file_row *row = f->files.v[i];
		struct sync_message entry = { .mode = row->wanted.mode,
			                      row->wanted.uid,
			                      row->wanted.gid };
		const char *path;
		auto_fd fd = -1;

		if (!S_ISREG(row->wanted.mode) || file_has_digest(&row->wanted))
			continue;
		path = arena_printf(&a, "%s%s", f->path, row->path.p).p;
		fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (!(entry.digest = sync_digest(&a, fd)).n)
			return err_sys(e, "cannot read %s", path);
		row->wanted = file_state_of(&entry);
	}
	return 0;
}

/* What is here but was not listed, as in a directory that has become a database, is not missing. */
static void ignored_mark(struct folder *f)
{
	auto_arena a = ARENA_INIT;
	struct stat st;

	for (size_t i = 0; i < f->files.n; i++, arena_reset(&a, PATH_MAX)) {
		struct file_row *row = f->files.v[i];
		struct str path;

		if (row->wanted.mode)
			continue;
		path = arena_printf(&a, "%s%s", f->path, row->path.p);
		row->ignored = is_ignored(f->excludes, f->base, path) ||
		               (f->databases.n && lstat(path.p, &st) == 0);
	}
}

/* A deploy could change the owner only of what it has sent, and then neither the new user nor the
 * old one could use the data. */
static bool owner_stays(struct deploy *d, const struct folder *f, const struct source_file *s,
                        const struct file_row *top)
{
	if (!f->has_data || !top || !top->there.mode || top->there.uid == s->uid)
		return false;
	if (!(top->there.mode & S_IWOTH))
		note(&d->findings,
		     "the data in %s belongs to user %u, and its service runs as %u; to hand it "
		     "over, run `docker run --rm -v %s:/d busybox chown -R %u:%u /d`",
		     f->shown, top->there.uid, s->uid, shell_quote(d->a, str_of(f->live)).p, s->uid,
		     s->gid);
	return true;
}

/* Without a user to give them to, the files of whoever owns the folder here get the owner that it
 * has there, so that every laptop sends the same. */
static void owners_set(struct deploy *d, struct folder *f, const struct source_file *s)
{
	const struct file_row *top = file_row_find(&f->files, STR(""));
	uint32_t local = top ? top->wanted.uid : 0;

	f->rules.sets_owner = s->has_one_user && !owner_stays(d, f, s, top);
	for (size_t i = 0; i < f->files.n; i++) {
		struct file_state *it = &f->files.v[i]->wanted;

		if (s->has_owner) {
			it->uid = s->uid;
			it->gid = s->gid;
		} else if (top && top->there.mode && it->uid == local) {
			it->uid = top->there.uid;
			it->gid = top->there.gid;
		}
	}
	for (size_t i = 0; i < f->databases.n && s->has_owner; i++) {
		f->databases.v[i].uid = s->uid;
		f->databases.v[i].gid = s->gid;
	}
}

/* An empty, writable directory needs no version. */
static bool needs_new_version(const struct folder *f)
{
	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (file_changes_version(row, &f->rules) &&
		    (row->path.n || !f->live || !S_ISDIR(row->wanted.mode)))
			return true;
	}
	return false;
}

/* A copy has no data yet, so its source's stands for that. */
static int data_read(struct deploy *d, struct folder *f, struct err *e)
{
	const char *live = f->live;
	int rc;

	f->live = tree_source_path(d, live);
	d->dc.project = d->copy.source ? json_text(d->copy.source, "name") : d->project.name;
	rc = live_read(&d->dc, f, e);
	d->dc.project = d->project.name;
	f->live = live;
	return rc;
}

void overwrites_mark(struct deploy *d, struct folder *f)
{
	for (size_t i = 0; i < d->overwrites.n; i++)
		if (folder_overwrite(f, d->overwrites.v[i]))
			strs_add(d->a, &d->overwritten, d->overwrites.v[i]);
}

int folder_compare(struct deploy *d, struct source_file *s, struct err *e)
{
	struct folder *f = s->folder;

	f->rules = (struct merge_rules){ .writable = f->live,
		                         .prune = d->prune,
		                         .folder = d->folder_id };
	f->had_version = f->present;
	stored_read(&d->dc, f, !f->live && deploy_needs_proof(d));
	if (digests_take(f, e) || (f->live && data_read(d, f, e)))
		return -1;
	if (f->live) {
		git_mark_tracked(f);
		git_unmark_ignored(f);
		ignored_mark(f);
		overwrites_mark(d, f);
	}
	owners_set(d, f, s);
	files_merge(&f->files, &f->rules);
	f->is_new = needs_new_version(f) ||
	            (f->present && f->files.n && !version_image(d->a, f->present));
	s->version = f->version = f->is_new ? version_foreseen(d, f) : f->present;
	return 0;
}

/* --- reporting --- */

static bool is_directory(const struct file_row *row)
{
	return S_ISDIR(row->wanted.mode ?: row->sent.mode ?: row->stored.mode);
}

static struct strs files_with(struct arena *a, const struct folder *f, enum file_fate fate)
{
	struct strs paths = { 0 };

	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (folder_has_fate(f, row, fate) && (!is_directory(row) || fate == FILE_CONFLICTS))
			strs_add(a, &paths, arena_printf(a, "%s%s", f->shown, row->path.p));
	}
	return paths;
}

static const char *named(struct arena *a, struct strs paths)
{
	if (paths.n <= NAMED_MAX)
		return words_join(a, paths);
	return arena_printf(a, "%s and %zu more",
	                    words_join(a, (struct strs){ paths.v, NAMED_MAX }), paths.n - NAMED_MAX)
	        .p;
}

/* The flag for their directory would also replace files that the sentence does not name. */
static const char *overwrite_flags(struct arena *a, struct strs paths)
{
	struct strs flags = { 0 };

	for (size_t i = 0; i < paths.n && i < NAMED_MAX; i++)
		strs_add(a, &flags,
		         arena_printf(a, "--overwrite %s", shell_quote(a, paths.v[i]).p));
	return arena_cstr(a, strs_join(a, &flags, ' '));
}

/* As a checkout's is that has only a .gitkeep. */
static bool is_as_good_as_empty(const struct folder *f)
{
	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (row->wanted.mode && !S_ISDIR(row->wanted.mode) &&
		    !str_contains(row->path, "/."))
			return false;
	}
	return !f->databases.n;
}

static void deletions_report(struct deploy *d, const struct folder *f)
{
	struct strs paths = files_with(d->a, f, FILE_DELETED);

	if (f->had_version && !f->present && !f->live && is_as_good_as_empty(f))
		note(&d->findings,
		     "%s is empty on this machine, and what the last deploy had there is no longer "
		     "stored",
		     f->shown);
	if (!paths.n)
		return;
	if (f->path && !d->prune && is_as_good_as_empty(f))
		refuse(&d->findings,
		       "%s is empty on this machine, and would lose %s; bring the files, or add "
		       "--prune if that is meant",
		       f->shown, named(d->a, paths));
	strs_add(d->a, &d->deletions,
	         arena_printf(d->a, "%s %zu file%s in %s: %s", f->live ? "deletes" : "leaves out",
	                      paths.n, paths.n == 1 ? "" : "s", f->shown, named(d->a, paths)));
	for (size_t i = 0; i < paths.n && f->live; i++)
		strs_add(d->a, &d->deleted, paths.v[i]);
}

static void overwrites_report(struct deploy *d, const struct folder *f)
{
	auto_arena a = ARENA_INIT;
	struct strs paths = { 0 };

	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (row->requested && row->written && row->fate == FILE_SENT && !is_directory(row))
			strs_add(&a, &paths, arena_printf(&a, "%s%s", f->shown, row->path.p));
	}
	if (paths.n)
		note(&d->findings,
		     "it overwrites what a container has written: %s; a rollback does not "
		     "bring that back, only a snapshot does",
		     named(&a, paths));
}

void folder_report(struct deploy *d, const struct folder *f)
{
	struct findings *found = &d->findings;
	auto_arena a = ARENA_INIT;
	struct strs paths;

	if (f->ledger_damaged)
		note(found,
		     "%s: the list of the files that were sent is damaged, so no file is deleted",
		     f->shown);
	deletions_report(d, f);
	overwrites_report(d, f);
	if ((paths = files_with(&a, f, FILE_CONFLICTS)).n && f->path)
		refuse(found,
		       "both this folder and a container have changed %s; send yours with %s, or "
		       "keep the server's with a line in .tritonignore",
		       named(&a, paths), overwrite_flags(&a, paths));
	else if (paths.n)
		note(found, "what a container has changed stays: %s; %s replaces that",
		     named(&a, paths), overwrite_flags(&a, paths));
	if ((paths = files_with(&a, f, FILE_FOREIGN)).n)
		note(found, "what a container has written stays: %s; %s sends yours",
		     named(&a, paths), overwrite_flags(&a, paths));
	if ((paths = files_with(&a, f, FILE_STAYS_DELETED)).n)
		note(found, "what a container has deleted stays deleted: %s; %s sends it again",
		     named(&a, paths), overwrite_flags(&a, paths));
	if ((paths = files_with(&a, f, FILE_SPARED)).n)
		note(found, "what another folder has sent stays: %s; --prune deletes that",
		     named(&a, paths));
}
