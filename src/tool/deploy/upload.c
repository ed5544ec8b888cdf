/* Brings the bound files to the data center, before any service changes. */
#include "tool/deploy/folder.h"

#include "model/binds.h"
#include "model/volume_restore.h"
#include "tool/sync.h"
#include "tool/volume.h"

#include <errno.h>
#include <sys/stat.h>

/* --- the project's volume --- */

bool project_wants_volume(const struct deploy *d)
{
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (d->project.sources.v[i].kind == SOURCE_LIVE)
			return d->has_record && (!d->tree.origin || d->stack.folder);
	return false;
}

bool project_leaves_tree(const struct deploy *d)
{
	return project_wants_volume(d) && (d->tree.has_project || d->stack.folder) &&
	       !json_has(d->history, "record/has_volume");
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
			                         d->stack.folder ?: tree_path(d, "").p);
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
	if (json_member(d->stack.services, json_text(spec, "Name")))
		json_put(d->a, spec, "TaskTemplate/Resources", NULL);
	return spec_checkable(d, spec);
}

/* Files that cannot move are as safe in the tree as they were, and the next deploy tries again. */
static int volume_ensure(struct deploy *d, const struct json *release, struct err *e)
{
	struct str target =
		admin_query(&d->admin, project_target(d, "/volume"), "holder", d->lock.token);
	const struct json *answer = deploy_send(
		d, "POST", admin_query(&d->admin, target, "folder", d->stack.folder ?: ""),
		writer_of(d, release), e);
	struct volume_restore move = { 0 };

	if (!answer && (e->code != EIO || json_has(d->history, "record/has_volume")))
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
		d->stack.bound_volume = NULL;
	}
	return 0;
}

/* --- what is in no version --- */

static bool is_in_use(const struct deploy *d, const char *path)
{
	JSON_EACH (service, d->stack.services)
		if (json_find(json_at(service, "Spec/" CONTAINER "Mounts"), "Source", path))
			return true;
	return json_first(d->stack.containers);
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

/* For a path that has no version to check out. */
static int directory_ensure(struct deploy *d, const struct source_file *s, struct err *e)
{
	struct sync_message m = { SYNC_ENTRY, str_of(s->name), .mode = S_IFDIR | 0755, s->uid,
		                  s->gid };
	int exists;

	if (s->folder && checkout_apply(d, NULL, s->name, e) < 0)
		return -1;
	if ((exists = tree_has(d, s->name, e)))
		return exists < 0 ? -1 : 0;
	return tree_send(d, &m, e) ?: tree_await(d, e);
}

static int source_upload(struct deploy *d, struct source_file *s, struct err *e)
{
	struct folder *f = s->folder;

	if (f && ((f->is_new && version_store(d, f, e)) || databases_seed(d, f, e)))
		return -1;
	if (f)
		s->version = f->version;
	if (s->kind != SOURCE_LIVE || (f && (f->version || folder_count(f, FILE_DELETED))))
		return 0;
	return directory_ensure(d, s, e);
}

/* The client of 0.6.0 knows the folder only by this link. */
static int origin_write(struct deploy *d, struct err *e)
{
	const struct sync_message link = { SYNC_ENTRY, tree_path(d, "/origin"),
		                           str_of(d->tree.origin), .mode = S_IFLNK };
	int rc = tree_send(d, &link, e)
	                 ?: directory_ensure(d, &(struct source_file){ .name = d->tree.origin }, e);

	sync_disconnect(&d->tree.stream);
	return rc;
}

int files_upload(struct deploy *d, const struct json *release, struct err *e)
{
	bool has_origin = d->tree.origin && !d->rollback;
	bool has_moved = json_has(d->history, "record/folder");

	if ((has_origin && !has_moved && origin_write(d, e)) ||
	    (project_wants_volume(d) && volume_ensure(d, release, e)) ||
	    (has_origin && has_moved && origin_write(d, e)))
		return -1;
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (source_upload(d, &d->project.sources.v[i], e))
			return err_wrap(e, "%s", d->project.sources.v[i].shown);
	sync_disconnect(&d->tree.stream);
	return 0;
}
