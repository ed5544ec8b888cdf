/* Where the project's files are in the account's tree (deploy/tree.h), and what is sent there. */
#include "tool/deploy/folder.h"

#include "codec/hex.h"
#include "image/change.h"
#include "model/volume/binds.h"
#include "tool/volume/sync.h"

#include <errno.h>
#include <sys/stat.h>

bool tree_exists(const struct deploy *d)
{
	return json_find(d->dc.stack.volumes, "Name", BIND_TREE) || d->dc.stack.bound_volume;
}

static int writer_add(void *writers, const struct sync_message *entry, struct err *e)
{
	(void)e;
	if (S_ISREG(entry->mode))
		*(int *)writers |=
			1 << (entry->writer <= WRITER_CONTAINER ? entry->writer : WRITER_UNKNOWN);
	return 0;
}

const char *tree_source_path(struct deploy *d, const char *live)
{
	struct str below;

	if (!d->copy.source || !tree_path_project(str_of(live), &below).n)
		return live;
	return arena_printf(d->a, PROJECTS_PATH "/%s%.*s", json_text(d->copy.source, "name"),
	                    STR_ARG(below))
	        .p;
}

int tree_writers(struct deploy *d, const char *path, struct err *e)
{
	int writers = 0;

	if (!tree_exists(d) && !d->copy.source)
		return 0;
	return tree_list(&d->dc, (struct sync_message){ .path = str_of(path) }, writer_add,
	                 &writers, e)
	               ?: writers;
}

int tree_push(struct deploy *d, const char *shown, const struct sync_plan *plan, struct err *e)
{
	show_sending(d, shown, plan->bytes);
	return tree_connect(&d->dc, e)
	               ?: sync_push(&d->dc.tree, plan, sync_show_progress,
	                            &(struct sync_totals){ 0 }, e);
}

struct sync_message row_message(struct arena *a, const struct file_row *row, const char *root)
{
	return (struct sync_message){
		.kind = SYNC_ENTRY,
		.path = arena_printf(a, "%s%s", root, row->path.p),
		.data = row->link,
		.mode = row->wanted.mode,
		.uid = row->wanted.uid,
		.gid = row->wanted.gid,
		.size = row->size,
		.mtime_ns = row->mtime_ns,
		.digest = hex_encode(a, str_make(row->wanted.digest, sizeof row->wanted.digest)),
	};
}

void sync_plan_add(struct arena *a, struct sync_plan *plan, struct sync_message m)
{
	struct sync_message *copy = arena_new(a, struct sync_message);

	*copy = m;
	plan->bytes += m.kind == SYNC_ENTRY ? m.size : 0;
	plan->send = arena_more(a, (void *)plan->send, plan->n, sizeof(void *));
	plan->send[plan->n++] = copy;
}

/* --- paths --- */

/* As a stack does that `docker stack deploy` has made from this directory. */
static bool binds_synced_files(const struct deploy *d)
{
	struct str top = arena_printf(d->a, "%s/", d->directory);

	JSON_EACH (service, d->dc.stack.services)
		JSON_EACH (mount, json_at(service, "Spec/" CONTAINER "Mounts"))
			if (str_starts(arena_printf(d->a, "%s/", json_text(mount, "Source")), top))
				return true;
	return false;
}

/* A copy has its source's link. */
static int own_entry_note(void *deploy, const struct sync_message *entry, struct err *e)
{
	struct deploy *d = deploy;

	(void)e;
	d->tree.has_project = true;
	if (str_is(entry->path, "/origin") && S_ISLNK(entry->mode) && !d->dc.stack.folder &&
	    !d->dc.history.state.record.copy_of.project.n)
		d->dc.origin = arena_cstr(d->a, entry->data);
	return 0;
}

/* Data that Compose's containers have written keeps its path. After `docker compose down`, only
 * the directory tells of it; but a project that is named otherwise, such as a second one for
 * staging, must not get that data. */
static int origin_find(struct deploy *d, struct err *e)
{
	int synced;

	if (json_first(d->dc.stack.containers) && !json_first(d->dc.stack.services)) {
		if (json_find(d->dc.stack.volumes, "Name", d->dc.stack.bound_volume ?: ""))
			return err_set(
				e, EEXIST,
				"the project's data is in the volume %s, but `docker compose up` "
				"runs on other files; to go on with the former, run `docker "
				"compose down`, and with the latter, `docker volume rm %s`",
				d->dc.stack.bound_volume, d->dc.stack.bound_volume);
		d->dc.origin = json_text(d->dc.stack.containers->first,
		                         "Labels/" COMPOSE_PROJECT ".working_dir");
		return 0;
	}
	synced = d->tree.has_project || d->dc.stack.bound_volume
	                 ? 0
	                 : tree_has(&d->dc, d->directory, e);
	if (synced > 0 && !binds_synced_files(d)) /* any bind leaves its empty directory */
		synced = tree_writers(d, d->directory, e);
	if (synced <= 0)
		return synced;
	if (binds_synced_files(d) ||
	    str_eq_nocase(str_of(strrchr(d->directory, '/') + 1), str_of(d->project.name)))
		d->dc.origin = d->directory;
	else
		note(&d->findings,
		     "%s does not use the files that `triton sync` has put at %s; to keep them, "
		     "deploy while the project is up under `docker compose`",
		     d->project.name, d->directory);
	return 0;
}

/* Whoever may deploy the project can write the link, so it must not lead to another's data. */
int tree_open(struct deploy *d, struct err *e)
{
	const struct sync_message list = { .path = tree_path(&d->dc, ""), .data = STR("*/*") };
	struct str origin, below;

	if (d->tree.is_known || !tree_exists(d))
		return 0;
	if (tree_list(&d->dc, list, own_entry_note, d, e) ||
	    (!d->dc.origin && !d->without_folder && !d->project.is_copy && origin_find(d, e)))
		return -1;
	origin = str_of(d->dc.origin);
	if (origin.p &&
	    (!sync_path_is_clean(origin) || tree_path_has_projects(origin) ||
	     (tree_path_project(origin, &below).n && !path_is_within(origin.p, list.path.p))))
		return err_set(
			e, EINVAL,
			"%s cannot hold the project's files; run `triton bind remove %.*s/origin`",
			shell_quote(d->a, origin).p, STR_ARG(list.path));
	d->tree.is_known = true;
	return 0;
}

const char *tree_live_path(struct deploy *d, const char *relative)
{
	bool above;

	if (d->dc.origin)
		return arena_cstr(
			d->a, path_clean(d->a, arena_printf(d->a, "%s/%s", d->dc.origin, relative),
		                         &above));
	if (relative[1] == '.')
		return arena_printf(d->a, "%s/%s", tree_path(&d->dc, "/outside").p,
		                    short_hash(d->a, str_of(relative)))
		        .p;
	return arena_printf(d->a, "%s%s", tree_path(&d->dc, "/" PROJECT_FILES).p, relative + 1).p;
}
