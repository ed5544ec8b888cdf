/* Gets one volume, or some objects, out of a backup and into the running data center. */
#include "tool/backup/loader.h"

#include "base/find.h"
#include "model/admin.h"
#include "model/backup/backup_gaps.h"
#include "model/volume/migration.h"
#include "model/volume/node_volume.h"
#include "model/volume/volume_snapshot.h"
#include "object/path.h"
#include "tool/request.h"

#include <errno.h>
#include <stdlib.h>

static int open_backup(struct inventory *from, const char *name, struct err *e)
{
	return inventory_choose(from, str_of(name), e) ? -1 : inventory_open(from, true, e);
}

/* A login may have passed to a stranger. `confirmation` is the value of --to that overrides this.
 */
static int owner_check(struct admin *c, struct inventory *from, struct str login,
                       struct str confirmation, struct err *e)
{
	struct account_detail now = { 0 };
	struct contents all;
	struct str id;

	if (contents_read(from->state.path, &from->a, &all, e))
		return -1;
	id = pairs_value(&all.accounts, arena_cstr(&from->a, login));
	if (id.n &&
	    admin_ask(c, "GET", arena_printf(&from->a, "/triton/v1/accounts/%.*s", STR_ARG(login)),
	              account_detail_fields, &now, e))
		return -1;
	if (str_eq(id, now.account.id))
		return 0;
	return err_set(
		e, EPERM,
		"the account %.*s of backup %.*s was removed, and another has its login now; "
		"if that is to get the data, say so with --to %.*s",
		STR_ARG(login), STR_ARG(from->backup.name), STR_ARG(confirmation));
}

/* --- a volume --- */

/* A new name may come without the account. */
static int volume_parse(const char *text, struct str account, struct volume *v, struct err *e)
{
	if (!str_cut(str_of(text), '/', &v->account, &v->name)) {
		v->name = v->account;
		v->account = account;
	}
	if (str_is_name(v->account, 1, 255) && str_is_name(v->name, 1, 255))
		return 0;
	return err_set(e, EINVAL, "\"%s\" names no volume; write ACCOUNT/NAME", text);
}

static int volume_exists(struct admin *c, const struct volume *v, bool *exists, struct err *e)
{
	struct str target =
		arena_printf(&c->arena, "/triton/v1/volumes?account=%.*s", STR_ARG(v->account));
	struct volume_homes all = { 0 };

	if (admin_get_list(c, target, volume_home_fields, &all, e))
		return -1;
	*exists = FIND_BY(&all, name, v->name);
	return 0;
}

/* With the options and labels that it had, except those that say where it first came from. */
static int volume_create(struct admin *c, const struct volume *saved, const struct volume *to,
                         struct err *e)
{
	struct volume v = { .name = to->name, .driver = saved->driver, .labels = saved->labels };
	struct str target = arena_printf(&c->arena, "/triton/v1/backup/volumes?account=%.*s",
	                                 STR_ARG(to->account));

	for (const struct pair *p = saved->options.v; p < saved->options.v + saved->options.n; p++)
		if (!str_is(p->key, "from") && !str_is(p->key, "node") &&
		    !str_is(p->key, OPTION_NODE_VOLUME_OF) &&
		    !str_is(p->key, OPTION_PROJECT_FAILOVER))
			pairs_add(&c->arena, &v.options, p->key, p->val);
	return admin_send(c, "POST", target, volume_fields, &v, e);
}

/* Fills in `v` from the saved state, and in the first format finds its snapshot. If a partial
 * backup lacks the volume, it fails, and `older` is the name of the one to try. */
static int volume_find(struct inventory *from, struct volume *v, const struct saved_tree **tree,
                       struct saved_objects *snapshot, const char **older, struct err *e)
{
	struct arena *a = &from->a;
	struct str name =
		arena_printf(a, "volumes/%.*s/%.*s", STR_ARG(v->account), STR_ARG(v->name));
	struct str path = staged_path(a, v->account, first_format_snapshot(a, from, v));
	const struct backup_gap *gap = NULL;
	const struct state_tree *known;
	const struct backup_run *run;
	struct contents all;

	if (contents_read(from->state.path, a, &all, e) ||
	    (from->first_format && contents_objects(from->state.path, a, path, snapshot, e) &&
	     e->code != ENOENT))
		return -1;
	if ((!from->first_format || snapshot->n) && inventory_read_index(from, e))
		return -1;
	run = FIND_BY(&all.backups.runs, name, from->backup.name);
	from->totals->began_ns = run ? run->started.ns : 0;
	*tree = inventory_tree(from, name);
	known = FIND_BY(&all.trees, name, name);
	if (*tree && known) {
		*v = known->volume;
		return 0;
	}
	if (known)
		gap = backup_gap_of(&from->lists.gaps, known->account, known->group);
	if (gap && gap->whole.name.n && str_cmp(gap->whole.name, from->backup.name) < 0)
		*older = arena_cstr(from->repo->a, gap->whole.name);
	return err_set(e, ENOENT,
	               "backup %.*s has no volume %.*s/%.*s; see `triton backup list --volumes`",
	               STR_ARG(from->backup.name), STR_ARG(v->account), STR_ARG(v->name));
}

int backup_pick_volume(struct backup_command *q, struct restic *repo, struct backup_totals *out,
                       struct err *e)
{
	auto_inventory from = inventory_of(repo, out, "Restoring");
	struct volume saved = { 0 }, to = { 0 };
	struct saved_objects snapshot = { 0 };
	const struct saved_tree *tree;
	struct admin *c = &q->admin;
	const char *older = NULL;
	struct str staged;
	bool exists;
	int rc;

	if (volume_parse(q->volume, STR_NONE, &saved, e) ||
	    volume_parse(q->to ?: q->volume, saved.account, &to, e) ||
	    volume_name_check(to.name, e) || volume_exists(c, &to, &exists, e))
		return -1;
	if (exists && !c->force)
		return err_set(e, EEXIST,
		               "volume %.*s/%.*s exists; choose another name with --to, or replace "
		               "its files with --force",
		               STR_ARG(to.account), STR_ARG(to.name));
	if (open_backup(&from, q->name, e))
		return -1;
	if (!(q->to && strchr(q->to, '/')) &&
	    owner_check(c, &from, to.account,
	                arena_printf(&from.a, "%.*s/%.*s", STR_ARG(to.account), STR_ARG(to.name)),
	                e))
		return -1;
	if (volume_find(&from, &saved, &tree, &snapshot, &older, e)) {
		if (!older || q->name)
			return -1;
		load_warn_of_older("volume", str_of(q->volume), str_of(older));
		q->name = older;
		return backup_pick_volume(q, repo, out, e);
	}
	staged = staged_name(&from.a, &from, tree->name, to.name);
	if (tree_stage(c, &from, tree, snapshot.v, to.account, staged, volume_quota(&saved), true,
	               e))
		return -1;
	rc = exists ? 0 : volume_create(c, &saved, &to, e);
	if (!rc && (rc = volume_fill(c, &from, &to, staged, e)) && !exists)
		err_wrap(e, "volume %.*s was created, but is not filled (repeat with --force)",
		         STR_ARG(to.name));
	if (!rc || e->code == EIO) /* otherwise the node may still be at it */
		snapshot_discard(c, to.account, staged);
	out->volumes = 1;
	return rc;
}

int backup_stage_volume(struct admin *c, struct restic *repo, struct str name,
                        const struct volume *v, struct str snapshot, struct backup_totals *out,
                        struct err *e)
{
	auto_inventory from = inventory_of(repo, out, "Restoring");
	struct saved_objects source = { 0 };
	const struct saved_tree *tree;
	struct volume saved = *v;
	const char *older = NULL;

	if (open_backup(&from, arena_cstr(&from.a, name), e) ||
	    volume_find(&from, &saved, &tree, &source, &older, e))
		return older ? backup_stage_volume(c, repo, str_of(older), v, snapshot, out, e)
		             : -1;
	if (volume_id(&saved) != volume_id(v))
		return err_set(e, ENOENT, "backup %.*s has only another volume of this name",
		               STR_ARG(from.backup.name));
	return tree_stage(c, &from, tree, source.v, v->account, snapshot, volume_quota(&saved),
	                  false, e);
}

/* --- objects --- */

struct wanted {
	struct piece first; /* first: for piece_order() */
	const struct saved_object *object;
};

/* Directories keep their order and come first. The rest is sorted as it lies in the archives. */
static struct wanted *in_reading_order(struct inventory *from, const struct saved_objects *all)
{
	struct wanted *list = arena_new_n(&from->a, struct wanted, all->n);

	for (size_t i = 0; i < all->n; i++) {
		auto_arena a = ARENA_INIT;
		const struct saved_object *o = &all->v[i];
		struct str id = o->blob.parts.n ? o->blob.parts.v->id : o->object.blob;
		const struct piece *first = map_get(&from->pieces, blob_piece(&a, id));

		list[i] =
			(struct wanted){ first ? *first : (struct piece){ .position = (int64_t)i },
			                 o };
	}
	qsort(list, all->n, sizeof *list, piece_order);
	return list;
}

static int path_parse(struct arena *a, const char *text, struct str *out, struct err *e)
{
	struct object_path path;

	if (object_path_parse(a, str_of(text), &path, e) || !path.names.n)
		return err_set(e, EINVAL, "\"%s\" is no path like /ACCOUNT/stor/NAME", text);
	*out = path.text;
	return 0;
}

int backup_pick_objects(struct backup_command *q, struct restic *repo, struct backup_totals *out,
                        struct err *e)
{
	auto_inventory from = inventory_of(repo, out, "Restoring");
	struct str path = STR_NONE, to = STR_NONE, login, rest;
	struct saved_objects all;
	struct wanted *list;

	if (path_parse(&from.a, q->objects, &path, e) ||
	    path_parse(&from.a, q->to ?: q->objects, &to, e) || open_backup(&from, q->name, e))
		return -1;
	if (contents_objects(from.state.path, &from.a, path, &all, e))
		return err_wrap(e, "backup %.*s", STR_ARG(from.backup.name));
	str_cut(str_drop(path, 1), '/', &login, &rest);
	if (str_starts(to, str_head(path, login.n + 2)) && !(q->to && str_eq(to, path)) &&
	    owner_check(&q->admin, &from, login, path, e))
		return -1;
	if (inventory_read_index(&from, e))
		return -1;
	list = in_reading_order(&from, &all);
	for (size_t i = 0; i < all.n; i++) {
		auto_arena a = ARENA_INIT;
		const struct saved_object *o = list[i].object;
		struct str target =
			arena_printf(&a, "%.*s%s", STR_ARG(to), str_drop(o->path, path.n).p);
		bool kept;

		if (load_object(&q->admin, &from, o, target, q->admin.force, &kept, e)) {
			if (load_problem(&from, "object", o->path, e))
				return -1;
		} else if (!o->object.directory) {
			*(kept ? &out->kept : &out->objects) += 1;
		}
	}
	if (out->problems)
		return err_set(e, ENODATA, "not all was restored (%lld missing)",
		               (long long)out->problems);
	if (out->kept && all.n == 1 && all.v->path.n == path.n)
		return err_set(
			e, EEXIST,
			"%.*s exists; choose another path with --to, or replace it with --force",
			STR_ARG(to));
	return 0;
}

/* --- what there is to pick --- */

static int list_one(struct restic *repo, const struct stored_backup *b, struct saved_volumes *out,
                    struct err *e)
{
	struct backup_totals totals = { 0 };
	auto_inventory from = inventory_of(repo, &totals, "Reading");
	struct contents all = { 0 };

	from.backup = *b;
	if (inventory_open(&from, true, e))
		return -1;
	/* The first format has its list at the very end, but a complete backup has every volume. */
	if (from.first_format && (b->complete ? contents_read(from.state.path, &from.a, &all, e)
	                                      : inventory_read_index(&from, e)))
		return -1;
	for (size_t i = 0; i < all.trees.n; i++)
		ARENA_APPEND(&from.a, &from.lists.trees,
		             (struct saved_tree){ .name = all.trees.v[i].name });
	for (size_t i = 0; i < from.lists.trees.n; i++) {
		const struct saved_tree *tree = &from.lists.trees.v[i];
		struct saved_volume v = { .backup = b->name, .size = tree->size };
		struct str kind, ref;

		str_cut(arena_str(repo->a, tree->name), '/', &kind, &ref);
		str_cut(ref, '/', &v.account, &v.name);
		if (str_is(kind, "volumes"))
			ARENA_APPEND(repo->a, out, v);
	}
	return 0;
}

int backup_list_volumes(struct restic *repo, struct str name, struct saved_volumes *out,
                        struct err *e)
{
	struct stored all;

	*out = (struct saved_volumes){ 0 };
	if (restic_list(repo, &all, e))
		return -1;
	if (name.n && !stored_find(&all.backups, name))
		return err_set(e, ENOENT, "%s has no backup %.*s; see `triton backup list`",
		               repo->dest, STR_ARG(name));
	for (size_t i = 0; i < all.backups.n; i++)
		if ((!name.n || str_eq(all.backups.v[i].name, name)) &&
		    list_one(repo, &all.backups.v[i], out, e))
			return -1;
	return 0;
}
