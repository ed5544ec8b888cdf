/* Brings the bound files to the data center, before any service changes. */
#include "tool/deploy/folder.h"

#include "deploy/checkout.h"
#include "model/volume/binds.h"
#include "model/volume/volume_restore.h"
#include "tool/volume/sync.h"
#include "tool/volume/volume.h"

#include <errno.h>
#include <sys/stat.h>

#define COPY_DELETIONS_BYTES (256 << 10) /* of paths in its request; further files stay */

/* --- the project's volume --- */

bool project_wants_volume(const struct deploy *d)
{
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (d->project.sources.v[i].kind == SOURCE_LIVE)
			return !d->dc.origin || d->dc.stack.folder;
	return false;
}

bool project_leaves_tree(const struct deploy *d)
{
	return project_wants_volume(d) && (d->tree.has_project || d->dc.stack.folder) &&
	       !d->dc.history.state.record.has_volume;
}

/* The service that has the most to say about where the volume may be. */
static struct json *writer_choose(struct deploy *d, const struct json *release)
{
	const struct json *best = release->first;
	size_t most = 0;

	JSON_EACH (spec, release) {
		size_t ties = 2 * json_count(json_at(spec, "TaskTemplate/Placement/Constraints"));
		bool writes = false;

		JSON_EACH (mount, json_at(spec, CONTAINER "Mounts")) {
			ties += mount_holds_data(mount);
			writes |= mount_holds_data(mount) &&
			          path_is_within(json_text(mount, "Source"),
			                         d->dc.stack.folder ?: tree_path(&d->dc, "").p);
		}
		if (writes && ties > most) {
			most = ties;
			best = spec;
		}
	}
	return json_copy(d->a, best);
}

/* A task that runs has its room already. */
static const struct json *writer_of(struct deploy *d, const struct json *release)
{
	struct json *spec = writer_choose(d, release);

	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "bind"))
			json_put(d->a, mount, "BindOptions/CreateMountpoint",
			         json_make(d->a, "true"));
	if (json_member(d->dc.stack.services, json_text(spec, "Name")))
		json_put(d->a, spec, "TaskTemplate/Resources", NULL);
	return spec_checkable(d, spec);
}

/* Files that cannot move are as safe in the tree as they were, and the next deploy tries again. */
static int volume_ensure(struct deploy *d, const struct json *release, struct err *e)
{
	struct str target =
		admin_query(&d->admin, project_target(&d->dc, "/volume"), "holder", d->lock.token);
	const struct json *answer = remote_send(
		&d->dc, "POST", admin_query(&d->admin, target, "folder", d->dc.stack.folder ?: ""),
		writer_of(d, release), e);
	struct volume_restore move = { 0 };

	if (!answer && (e->code != EIO || d->dc.history.state.record.has_volume))
		return -1;
	if (!answer)
		move.error = str_of(e->msg);
	else if (json_decode(d->a, json_print(d->a, answer), volume_restore_fields, &move, e))
		return -1;
	if (move.id.n) {
		deploy_say(d, "Moving the bound data to its own volume");
		if (volume_await_restore(&d->admin, &move, e))
			return -1;
	}
	if (move.switched && !move.installed)
		return err_set(e, EIO,
		               "the bound data is safe, but its services wait until you deploy "
		               "again: %.*s",
		               STR_ARG(move.error));
	if (move.error.n && !move.installed) {
		deploy_say(d,
		           "Warning: the bound data stays in " BIND_TREE
		           ", with that of other projects: %.*s",
		           STR_ARG(move.error));
		d->dc.stack.bound_volume = NULL;
	}
	return 0;
}

/* --- what is in no version --- */

static bool is_in_use(const struct deploy *d, const char *path)
{
	JSON_EACH (service, d->dc.stack.services)
		if (json_find(json_at(service, "Spec/" CONTAINER "Mounts"), "Source", path))
			return true;
	return json_first(d->dc.stack.containers);
}

static int databases_seed(struct deploy *d, const struct folder *f, struct err *e)
{
	struct sync_plan plan = { .spare = true, .from = str_of(f->path), .to = str_of(f->live) };
	int writers = f->databases.n && !is_in_use(d, f->live) ? tree_writers(d, f->live, e)
	                                                       : 1 << WRITER_CONTAINER;
	auto_arena a = ARENA_INIT;

	if (writers & ~(1 << WRITER_SYNC))
		return writers < 0 ? -1 : 0;
	for (size_t i = 0; i < f->files.n; i++)
		if (S_ISDIR(f->files.v[i]->wanted.mode)) /* for their owners and modes */
			sync_plan_add(&a, &plan, row_message(&a, f->files.v[i], f->live));
	for (size_t i = 0; i < f->databases.n; i++) {
		struct sync_message m = f->databases.v[i];

		m.path = arena_printf(&a, "%s%s", f->live, m.path.p + plan.from.n);
		sync_plan_add(&a, &plan, m);
	}
	return tree_push(d, f->shown, &plan, e);
}

/* A path without a version has no checkout that would make it. Those of a copy are made once its
 * data has arrived, and no database is sent to that. */
static int source_upload(struct deploy *d, struct source_file *s, struct operation_request *q,
                         struct err *e)
{
	struct folder *f = s->folder;
	const struct file_row *top = f ? file_row_find(&f->files, STR("")) : NULL;
	const struct operation_directory directory = { str_of(s->name),
		                                       top ? top->wanted.uid : s->uid,
		                                       top ? top->wanted.gid : s->gid };

	if (s->tool && !tool_source_is_due(s))
		return 0;
	if (f &&
	    ((f->is_new && version_store(d, f, e)) || (!d->copy.source && databases_seed(d, f, e))))
		return -1;
	if (f)
		s->version = f->version;
	if (s->kind != SOURCE_LIVE || (f && f->version))
		return 0;
	if (!d->copy.source)
		return tree_directory_ensure(&d->dc, &directory, e);
	ARENA_APPEND(d->a, &q->copy_directories, directory);
	return 0;
}

/* --- checkouts --- */

static struct strs deletions_of(struct arena *a, const struct folder *f)
{
	struct strs paths = { 0 };
	size_t bytes = 0;

	for (size_t i = 0; i < f->files.n && bytes < COPY_DELETIONS_BYTES; i++) {
		if (f->files.v[i]->fate != FILE_DELETED)
			continue;
		strs_add(a, &paths, f->files.v[i]->path);
		bytes += f->files.v[i]->path.n;
	}
	return paths;
}

static int checkout_upload(struct deploy *d, struct folder *f, struct operation_request *q,
                           struct err *e)
{
	struct operation_checkout it = { str_of(f->live), str_of(f->version),
		                         .changes = folder_changes_files(f) };
	auto_arena a = ARENA_INIT;
	struct checkout c;

	if (d->copy.source)
		it.deleted = deletions_of(d->a, f);
	else if (checkout_make(&a, f, &c, e) ||
	         (!checkout_is_idle(&c) && checkout_store(&d->dc, &c, f->live, &it.digest, e)))
		return -1;
	ARENA_APPEND(d->a, &q->checkouts, it);
	return 0;
}

void checkouts_plan(struct deploy *d, struct plan *plan)
{
	for (size_t i = 0; i < d->checkouts.n; i++)
		if (folder_changes_files(d->checkouts.v[i]))
			plan_add_files(d->a, &d->dc.stack, d->checkouts.v[i]->live, plan);
}

/* --- all of it --- */

/* Until its data has moved to the project, the next deploy knows the folder by this link. */
static int origin_write(struct deploy *d, struct err *e)
{
	const struct sync_message link = { SYNC_ENTRY, tree_path(&d->dc, "/origin"),
		                           str_of(d->dc.origin), .mode = S_IFLNK };
	int rc = tree_send(&d->dc, &link, e)
	                 ?: tree_directory_ensure(
				    &d->dc, &(struct operation_directory){ .path = link.data }, e);

	sync_disconnect(&d->dc.tree);
	return rc;
}

int files_upload(struct deploy *d, const struct json *release, struct operation_request *q,
                 struct err *e)
{
	bool has_origin = d->dc.origin && !d->without_folder;
	bool has_moved = d->dc.history.state.record.folder.n;

	if (project_wants_volume(d) && d->copy.source)
		q->copy_writer.json = json_print(d->a, writer_of(d, release));
	if ((has_origin && !has_moved && origin_write(d, e)) ||
	    (project_wants_volume(d) && !d->copy.source && volume_ensure(d, release, e)) ||
	    (has_origin && has_moved && origin_write(d, e)))
		return -1;
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (source_upload(d, &d->project.sources.v[i], q, e))
			return err_wrap(e, "%s", d->project.sources.v[i].shown);
	for (size_t i = 0; i < d->checkouts.n; i++)
		if (checkout_upload(d, d->checkouts.v[i], q, e))
			return err_wrap(e, "%s", d->checkouts.v[i]->shown);
	sync_disconnect(&d->dc.tree);
	return 0;
}
