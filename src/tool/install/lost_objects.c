/* The objects that went with dead nodes, which come back if the scheduled backup has them. Logs and
 * snapshots are given up without a flag, except a snapshot that somebody has kept of a removed
 * volume: that is data of its own. */
#include "tool/install/install.h"

#include "model/project/deploy.h"

#include <ctype.h>

#define OBJECTS_SHOWN 20

static bool is_dated(struct str name, struct str prefix)
{
	return str_starts(name, prefix) && name.n >= prefix.n + strlen("YYYYMMDDhhmmss") &&
	       isdigit((unsigned char)name.p[prefix.n]);
}

static bool volume_exists(const struct volume_homes *all, struct str account, struct str name)
{
	for (const struct volume_home *v = all->v; v < all->v + all->n; v++)
		if (str_eq(v->account, account) && str_eq(v->name, name))
			return true;
	return false;
}

/* The volume of a snapshot that somebody has taken by hand, or nothing. */
static struct str kept_snapshot_volume(struct str path)
{
	struct str snapshots = STR("stor/volume-snapshots/"), login, rest, volume, name;

	if (str_cut(str_drop(path, 1), '/', &login, &rest) && str_starts(rest, snapshots) &&
	    str_cut(str_drop(rest, snapshots.n), '/', &volume, &name) &&
	    !is_dated(name, STR("default-")) && !snapshot_name_is_automatic(name))
		return volume;
	return STR_NONE;
}

static bool is_expendable(struct str path, const struct volume_homes *volumes)
{
	struct str volume = kept_snapshot_volume(path), login, rest;

	if (!str_cut(str_drop(path, 1), '/', &login, &rest))
		return false;
	if (volume.n)
		return volume_exists(volumes, login, volume);
	return str_starts(rest, STR("stor/volume-snapshots/")) ||
	       str_starts(rest, STR("reports/logs/"));
}

int lost_objects_read(struct install *i, struct lost_objects *out, struct err *e)
{
	const struct storage_health *health = &i->dc.status.storage;
	struct volume_homes volumes;
	size_t precious = 0;
	struct str text;

	*out = (struct lost_objects){ 0 };
	if (!health->unavailable && !health->lost)
		return 0;
	if (host_call(i, i->manager, ARGV("unreadable_objects"), &text, e) ||
	    json_decode_list(i->a, text, storage_problem_fields, sizeof *out->all.v, &out->all,
	                     e) ||
	    survey_volumes(i, &volumes, e))
		return -1;
	/* The plan shows only the first, so those come first that somebody may miss. */
	for (size_t k = 0; k < out->all.n; k++) {
		struct storage_problem one = out->all.v[k];

		if (is_expendable(one.path, &volumes))
			continue;
		out->all.v[k] = out->all.v[precious];
		out->all.v[precious++] = one;
	}
	out->are_expendable = !precious || i->flags.give_up_objects;
	return 0;
}

static int prune(struct install *i, const struct step *step, struct err *e)
{
	const struct storage_health *health = &i->dc.status.storage;
	LIST_OF(struct storage_problem) deleted = { 0 };
	struct patience p = { 0 };
	struct str text;

	(void)step;
	if (manager_call(i, &text, e, "storage", "prune", "--json")) {
		install_remark(i, "the lost objects stay until `triton storage prune` works: %s",
		               e->msg);
		return 0; /* the sites need the further steps more */
	}
	if (json_decode_list(i->a, text, storage_problem_fields, sizeof *deleted.v, &deleted, e))
		return -1;
	for (size_t k = 0; k < deleted.n; k++)
		if (kept_snapshot_volume(deleted.v[k].path).n)
			install_remark(i,
			               "snapshot %.*s is deleted, since no scheduled backup has it",
			               STR_ARG(deleted.v[k].path));
	if (manager_call(i, NULL, NULL, "storage", "check"))
		return 0; /* other objects are lost too, which the summary says */
	do {
		if (survey_status(i, e))
			return -1;
	} while (health->lost && patience_wait(i, &p, health->lost, "parts to delete"));
	return 0;
}

void plan_lost_objects(struct install *i)
{
	const struct lost_objects *lost = &i->lost_objects;
	const struct storage_health *health = &i->dc.status.storage;

	if ((health->unavailable || health->lost) && (i->flags.force || lost->are_expendable))
		plan_add(i, (struct step){ .run = prune },
		         "restore the lost objects from the backup, or delete them if they are "
		         "snapshots or logs");
	for (size_t k = 0; k < lost->all.n && k < OBJECTS_SHOWN; k++)
		install_announce(i, "object %.*s has no copy on a node that is up",
		                 STR_ARG(lost->all.v[k].path));
	if (lost->all.n > OBJECTS_SHOWN)
		install_announce(i, "nor have %zu more objects, which `triton storage check` lists",
		                 lost->all.n - OBJECTS_SHOWN);
}
