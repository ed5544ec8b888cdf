/* The volume of a project's bound data. Specs keep naming paths below /deploy/PROJECT, and are
 * pointed at the volume when they are stored, so every release and every client finds the same
 * files.
 *
 * Files that the account's tree has there move by a restore (model/volume/volume_restore.h) whose
 * source is the tree. It copies them while the containers run. Its switch points the containers at
 * the volume and holds them, in one transaction, and a last pass follows when they have stopped. */
#include "store/project/project.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/container/sizing.h"
#include "model/volume/binds.h"
#include "store/container/booking.h"
#include "store/project/tree_paths.h"
#include "store/service/service.h"
#include "store/volume/migration.h"
#include "store/volume/restore.h"

#include <errno.h>

int project_binds_route(struct command_env *c, struct mount_points *mounts, struct err *e)
{
	int changed = 0;

	for (struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++) {
		struct tree_place place;

		if (!mount_in_tree(m) || !str_is(m->name, BIND_TREE) ||
		    str_contains(m->source, "{{"))
			continue;
		if (tree_place_find(command_state(c), c->account, m->source, &place, e))
			return -1;
		if (str_eq(place.volume, m->name))
			continue;
		m->name = place.volume;
		m->subpath = place.path;
		changed++;
	}
	return changed;
}

/* --- leaving the tree --- */

static int templates_route(struct command_env *c, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_TASK_TEMPLATE, c->account),
	                            task_template_fields, e);
	struct task_template t;

	while (SCAN_NEXT(&all, &t)) {
		int changed = project_binds_route(c, &t.container.mounts, e);

		if (changed < 0 || (changed && txn_put(c->t, all.key, task_template_fields, &t, e)))
			return -1;
	}
	return all.rc;
}

static int containers_route(struct command_env *c, const struct volume *v, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		int changed = project_binds_route(c, &ct.mounts, e);

		for (size_t i = 0; i < ct.mounts.n; i++)
			if (str_eq(ct.mounts.v[i].name, v->name))
				ct.mounts.v[i].created_ns = v->created.ns;
		if (changed < 0 || (changed && container_save(c, &ct, e)))
			return -1;
	}
	return all.rc;
}

int project_leave_tree(struct command_env *c, const struct volume_restore *r, struct err *e)
{
	struct volume tree = { 0 }, own = { 0 };
	struct project_record p;

	if (volume_load(c, STR(BIND_TREE), &tree, e) || volume_check_not_held(&tree, e) ||
	    volume_load(c, r->volume, &own, e) ||
	    project_get(command_state(c), c->account, volume_name_project(r->volume), &p, e) < 0)
		return -1;
	if (!p.name.n || !str_eq(tree.node, r->target))
		return err_set(e, EBUSY, "the project was removed, or " BIND_TREE " has moved");
	if (r->folder.n && !p.has_volume &&
	    project_folder_check(command_state(c), c->account, p.name, r->folder, e))
		return -1;
	p.has_volume = true;
	p.folder = r->folder;
	p.left_tree.ns = c->now_ns;
	return project_save(c, &p, e) || templates_route(c, e) || containers_route(c, &own, e) ? -1
	                                                                                       : 0;
}

/* --- the command --- */

/* It has the size and the schedule that the account has given its tree. */
static struct volume volume_like(struct command_env *c, const struct volume *tree,
                                 struct str project)
{
	struct volume v = { .account = c->account,
		            .name = project_volume_name(c->a, project),
		            .driver = tree->driver,
		            .size = tree->size };

	for (size_t i = 0; i < tree->options.n; i++)
		if (!str_lists(STR("from node"), ' ', tree->options.v[i].key))
			pairs_add(c->a, &v.options, tree->options.v[i].key, tree->options.v[i].val);
	pairs_add(c->a, &v.labels, STR(LABEL_STACK), project);
	pairs_add(c->a, &v.labels, STR(LABEL_COMPOSE_PROJECT), project);
	return v;
}

static bool is_unfinished(const struct volume_restore *r)
{
	return r->from_tree && !r->installed;
}

static int move_begin(struct command_env *c, const struct volume *tree, struct volume v,
                      struct str folder, struct volume_restore *last, struct err *e)
{
	struct volume there = { 0 };

	if (restore_is_running(last))
		return 0;
	if (is_unfinished(last) && !last->switched && volume_load(c, v.name, &there, e) == 0 &&
	    !there.hold.n && volume_discard(c, c->account, v.name, e))
		return -1;
	if (!is_unfinished(last) && txn_has(c->t, key_make(c->a, KEY_VOLUME, c->account, v.name)))
		return err_set(e, EEXIST,
		               "volume %.*s exists, but the project's files are in " BIND_TREE
		               "; remove the former with `docker volume rm`",
		               STR_ARG(v.name));
	v.node = tree->node;
	v.disk = tree->disk;
	if (!there.hold.n && !last->switched && volume_ensure(c, &v, e))
		return -1;
	*last = (struct volume_restore){ .volume = v.name, .from_tree = true, .folder = folder };
	return restore_begin(c, last, e);
}

static int home_choose(struct command_env *c, const struct project_record *p,
                       struct container *writer, struct volume v, struct err *e)
{
	struct str planned = project_planned_home(c, p, v.name);
	struct volume there = { 0 };

	if (volume_load(c, v.name, &there, e) && e->code != ENOENT)
		return -1;
	if (there.node.n)
		return 0;
	if (there.name.n)
		v = there;
	writer->account = c->account;
	if (volume_ensure(c, &v, e) || project_binds_route(c, &writer->mounts, e) < 0 ||
	    container_resources(c, writer, &writer->resources, e) || booking_place(c, writer, e))
		return -1;
	v.node = planned.n ? planned : writer->node;
	v.disk = sizing_disk(writer);
	return volume_ensure(c, &v, e);
}

/* Clients take the tree's absence to mean that there is no bound data, so it exists from now on. */
COMMAND(cmd_project_volume_ensure)
{
	struct volume tree = { .account = c->account, .name = STR(BIND_TREE) }, v;
	struct project_volume_ensure *q = in;
	struct volume_restore last = { 0 };
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    (volume_load(c, tree.name, &tree, e) &&
	     (e->code != ENOENT || volume_ensure(c, &tree, e))))
		return -1;
	v = volume_like(c, &tree, p.name);
	if (p.copy_of.project.n) {
		v.options.n = 0;
		pairs_add(c->a, &v.labels, STR(LABEL_COPY), p.name);
	}
	if (restore_load(c, v.name, &last, e) < 0)
		return -1;
	if (q->folder.n && !p.has_volume &&
	    project_folder_check(command_state(c), c->account, p.name, q->folder, e))
		return err_wrap(e, "the folder cannot move");
	if (p.has_volume ? is_unfinished(&last) : q->in_tree || q->folder.n) {
		if (move_begin(c, &tree, v, q->folder, &last, e))
			return -1;
		*result = rec_encode_arena(c->a, volume_restore_fields, &last);
		return 0;
	}
	p.has_volume = true;
	return project_save(c, &p, e) ?: home_choose(c, &p, &q->writer, v, e);
}
