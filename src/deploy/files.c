/* Puts the files of a release at its writable paths. */
#include "deploy/run.h"

#include "base/clock.h"
#include "base/find.h"
#include "deploy/checkout.h"
#include "model/volume/binds.h"

#define ANNOUNCED_FILES 2000  /* take seconds */
#define FAILOVER_MS     40000 /* for which the way back waits for one */

static void folder_release(struct folder *f)
{
	file_table_release(&f->files);
}
#define auto_folder __attribute__((cleanup(folder_release))) struct folder

static struct folder folder_for(struct run *r, const char *live, const char *version)
{
	return (struct folder){ .live = live,
		                .version = *version ? version : NULL,
		                .rules = { .prune = r->request.prune,
		                           .folder = r->request.folder } };
}

static int folder_apply(struct run *r, struct folder *f, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct checkout c;

	files_merge(&f->files, &f->rules);
	return checkout_make(&a, f, &c, e) ?: checkout_apply(&r->dc, &c, f->version, f->live, e);
}

/* The data of a copy arrives after the plan was made, so it is compared here. */
static void copy_limit(struct run *r, const struct operation_checkout *it, struct folder *f)
{
	for (size_t i = 0; i < f->files.n; i++)
		f->files.v[i]->ignored = !f->files.v[i]->wanted.mode;
	for (size_t i = 0; i < it->deleted.n; i++) {
		struct file_row *row = file_row_find(&f->files, it->deleted.v[i]);

		if (row && !row->wanted.mode) {
			row->requested = true;
			row->ignored = false;
		}
	}
	for (size_t i = 0; i < r->request.overwrites.n; i++)
		folder_overwrite(f, r->request.overwrites.v[i]);
}

/* Once the tree has admitted the author, the way back may change files too. */
static int writing_begin(struct run *r, struct err *e)
{
	if (r->op.progress.done.wrote_files)
		return 0;
	if (tree_connect(&r->dc, e))
		return -1;
	r->op.progress.done.wrote_files = true;
	return run_report(r, e);
}

/* Without the client's checkout, as after a failover, it deletes only what has left the version. */
static int forward(struct run *r, const struct operation_checkout *it, struct err *e)
{
	bool is_copy = r->request.copy.of.project.n;
	auto_arena a = ARENA_INIT;
	const char *live = arena_cstr(&a, it->live), *version = arena_cstr(&a, it->version);
	auto_folder f = folder_for(r, live, version);
	struct checkout c;
	int found;

	if (!it->digest.n && !is_copy)
		return 0;
	if (writing_begin(r, e) || (found = checkout_load(&r->dc, &a, it, &c, e)) < 0)
		return -1;
	if (found && c.changes.n >= ANNOUNCED_FILES) {
		run_say(r, "Putting %zu files in place in %s", c.changes.n,
		        tree_shown_path(&r->dc, live));
		if (run_report(r, e))
			return -1;
	}
	if (found)
		return checkout_apply(&r->dc, &c, version, live, e);
	if (folder_read_version(&r->dc, &f, e))
		return -1;
	if (is_copy)
		copy_limit(r, it, &f);
	else
		folder_limit_to_present(&f);
	return folder_apply(r, &f, e);
}

/* `failed` is NULL if the failed release has no version there. */
static int backward(struct run *r, const struct operation_checkout *failed, const char *live,
                    const char *version, struct err *e)
{
	auto_folder f = folder_for(r, live, version);
	auto_arena a = ARENA_INIT;
	struct checkout undone;
	int found = 0, changed;

	if (failed && str_is(failed->version, version))
		return 0;
	if (failed && (found = checkout_load(&r->dc, &a, failed, &undone, e)) < 0)
		return -1;
	if (found && failed->version.n)
		f.present = arena_cstr(&a, failed->version);
	if (folder_read_version(&r->dc, &f, e))
		return -1;
	if (found)
		checkout_reverse(&undone, &f);
	else
		folder_limit_to_present(&f);
	changed = folder_apply(r, &f, e);
	return changed ?: r->is_resumed && failed && failed->changes;
}

/* The specs must go back all the same, or the failed version would start when the data is back. */
static bool is_out_of_reach(const struct run *r)
{
	const struct deploy_state *state = &r->dc.history.state;

	return pairs_get(&state->lost_volumes, str_of(r->dc.stack.bound_volume ?: BIND_TREE)) &&
	       (!state->record.failover ||
	        (r->outage_ms && clock_mono_ms() - r->outage_ms > FAILOVER_MS));
}

/* Returns whether the rollout has changed files there, or -1. `version` only counts in an undo. */
static int path_check_out(struct run *r, struct str live, const char *version, bool is_undo,
                          struct err *e)
{
	const struct operation_checkout *it = FIND_BY(&r->request.checkouts, live, live);
	struct operation_progress *p = &r->op.progress;
	int changed;

	if (strs_has(&p->checked_out, live))
		return strs_has(&p->refreshed, live);
	if (!it && (!is_undo || !*version))
		return 0;
	live = run_keep(r, live);
	if (is_undo && is_out_of_reach(r) && it && it->changes)
		run_say(r,
		        "warning: %s keeps the new files until the next deploy, since its node is "
		        "lost",
		        tree_shown_path(&r->dc, live.p));
	changed = !is_undo             ? forward(r, it, e)
	          : is_out_of_reach(r) ? 0
	                               : backward(r, it, live.p, version, e);
	sync_disconnect(&r->dc.tree);
	if (changed < 0)
		return err_wrap(e, "%s", tree_shown_path(&r->dc, live.p));
	strs_add(&r->lasting, &p->checked_out, live);
	if (changed)
		strs_add(&r->lasting, &p->refreshed, live);
	return changed;
}

/* A path that is to be empty has no version, so only its mount names it. */
int files_check_out(struct run *r, const struct json *spec, bool is_undo, struct err *e)
{
	const struct json *versions = spec_versions(r->dc.a, spec);
	int refreshed = 0;

	if (is_undo && !r->op.progress.done.wrote_files)
		return 0;
	JSON_EACH (version, versions)
		if ((refreshed |=
		     path_check_out(r, str_of(version->name), version->text, is_undo, e)) < 0)
			return -1;
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if ((refreshed |=
		     path_check_out(r, str_of(json_text(mount, "Source")), "", is_undo, e)) < 0)
			return -1;
	return refreshed;
}

int files_finish(struct run *r, struct err *e)
{
	for (size_t i = 0; i < r->request.checkouts.n; i++)
		if (path_check_out(r, r->request.checkouts.v[i].live, "", false, e) < 0)
			return -1;
	return 0;
}
