/* What git knows of the folder. */
#include "tool/deploy/folder.h"

#include "tool/docker_command.h"

static int git_read(struct arena *a, const char *const *argv, struct str input, struct str *output)
{
	struct err no_git;

	*output = STR("");
	return docker_command_read(a, (struct subprocess){ .argv = argv, .errors = DEV_NULL },
	                           input, output, &no_git);
}

const char *git_commit(struct deploy *d)
{
	struct str commit;

	if (git_read(d->a,
	             ARGV("git", "--no-optional-locks", "-C", d->directory, "describe", "--always",
	                  "--dirty", "--abbrev=64", "--exclude=*"),
	             STR(""), &commit))
		return "";
	return arena_cstr(d->a, str_head(commit, strcspn(commit.p, "\r\n")));
}

/* A shallow clone lacks older commits anyway, so it gets no note. */
void stale_checkout_note(struct deploy *d)
{
	const struct release_entry *live =
		history_release(&d->dc.history, d->dc.history.state.record.current);
	struct str commit, dirty, said;

	if (!live)
		return;
	str_cut(live->commit, '-', &commit, &dirty);
	commit = arena_str(d->a, commit);
	if (d->without_folder || !commit.n || !str_is_hex(commit, commit.n) ||
	    git_read(d->a,
	             ARGV("git", "-C", d->directory, "merge-base", "--is-ancestor", commit.p,
	                  "HEAD"),
	             STR(""), &said) == 0)
		return;
	git_read(d->a, ARGV("git", "-C", d->directory, "rev-parse", "--is-shallow-repository"),
	         STR(""), &said);
	if (str_starts(said, STR("false")))
		note(&d->findings,
		     "this checkout lacks commit %.7s, which %.*s has deployed as release %lld; "
		     "to keep its changes, pull or merge first",
		     commit.p, STR_ARG(live->author), (long long)live->number);
}

static struct file_row *row_next(struct folder *f, struct str *names)
{
	auto_arena a = ARENA_INIT;
	struct file_row *row = NULL;

	for (struct str name; !row && names->n && str_next(names, 0, &name);)
		row = file_row_find(&f->files, arena_printf(&a, "/%.*s", STR_ARG(name)));
	return row;
}

void git_mark_tracked(struct folder *f)
{
	auto_arena a = ARENA_INIT;
	struct str names;
	bool *was;

	if (git_read(&a, ARGV("git", "-C", f->path, "ls-files", "-z", "--recurse-submodules"),
	             STR(""), &names))
		return;
	was = arena_new_n(&a, bool, f->files.n);
	for (size_t i = 0; i < f->files.n; i++) {
		was[i] = f->files.v[i]->tracked;
		f->files.v[i]->tracked &= !f->files.v[i]->wanted.mode;
	}
	for (struct file_row *row; (row = row_next(f, &names));)
		for (; row && row->wanted.mode && !row->tracked;
		     row = file_row_parent(&f->files, row))
			row->tracked = true;
	for (size_t i = 0; i < f->files.n; i++)
		f->ledger_stale |= was[i] != f->files.v[i]->tracked;
}

void git_unmark_ignored(struct folder *f)
{
	auto_buf missing = BUF_INIT(SIZE_MAX);
	auto_arena a = ARENA_INIT;
	struct str names;

	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (row->tracked && !row->wanted.mode && row->path.n)
			buf_add(&missing, row->path.p + 1, row->path.n); /* with its NUL */
	}
	if (!missing.n)
		return;
	git_read(&a, ARGV("git", "-C", f->path, "check-ignore", "-z", "--stdin"),
	         buf_as_str(&missing), &names);
	for (struct file_row *row; (row = row_next(f, &names));)
		row->tracked = false;
}
