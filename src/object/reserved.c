#include "object/reserved.h"

#include "model/image/image.h"
#include "model/node/shutdown.h"
#include "model/project/deploy.h"

#include <errno.h>

/* The last name of one of S3's flat paths may have slashes. */
static bool is_below(const struct object_path *p, const char *top, const char *directory,
                     struct str *child)
{
	struct str rest;

	*child = STR("");
	if (p->names.n < 2 || !object_path_in(p, top) || !str_is(p->names.v[1], directory))
		return false;
	if (p->names.n > 2)
		str_cut(p->names.v[2], '/', child, &rest);
	return true;
}

bool path_is_of_snapshots(const struct object_path *p, struct str *owner)
{
	return is_below(p, "stor", SNAPSHOTS_BUCKET, owner);
}

bool path_is_of_logs(const struct object_path *p, struct str *owner)
{
	if (!is_below(p, "reports", "logs", owner))
		return false;
	*owner = str_drop(*owner, (size_t)(str_rfind(*owner, '.') + 1));
	return true;
}

bool path_names_a_snapshot(const struct object_path *p, struct str *volume)
{
	return path_is_of_snapshots(p, volume) && p->names.n == 4 &&
	       volume_name_check(*volume, NULL) == 0 && str_is_name(p->names.v[3], 1, 128) &&
	       !str_is(p->names.v[3], "latest");
}

static int refuse_name(struct str name, struct err *e)
{
	return err_set(
		e, EPERM,
		"the snapshot name %.*s is of a form that the data center gives; choose another",
		STR_ARG(str_head(name, 128)));
}

int snapshot_name_check_free(struct str name, struct err *e)
{
	struct str kind, time;

	if (str_starts(name, STR(SNAPSHOT_SHUTDOWN_PREFIX)) ||
	    (str_cut(name, '-', &kind, &time) &&
	     (str_is(kind, "auto") || str_is(kind, "default")) &&
	     time.n == strlen("20270131-235959.999") && str_glob(STR("2*-*.*"), time)))
		return refuse_name(name, e);
	return 0;
}

int snapshot_check_addition(const struct object_path *p, const struct object_change *change,
                            struct err *e)
{
	struct str volume;

	if (!change->for_client || !path_is_of_snapshots(p, &volume) ||
	    (change->object.directory && p->names.n < 4))
		return 0;
	if (change->object.directory || !path_names_a_snapshot(p, &volume))
		return err_set(e, EPERM,
		               "%.*s is not the path of a snapshot; in " SNAPSHOTS_BUCKET
		               ", write an object VOLUME/NAME",
		               STR_ARG(str_head(p->text, 128)));
	if (snapshot_name_is_automatic(p->names.v[3]))
		return refuse_name(p->names.v[3], e);
	return snapshot_name_check_free(p->names.v[3], e);
}

void snapshot_headers_confine(struct arena *a, const struct object_path *p,
                              const struct object_change *change, struct pairs *headers)
{
	struct str volume;
	struct pairs kept = { 0 };

	if (!change->for_client || !path_is_of_snapshots(p, &volume))
		return;
	for (size_t i = 0; i < headers->n; i++)
		if (!str_is(headers->v[i].key, SNAPSHOT_SCHEDULE_HEADER) &&
		    !str_is(headers->v[i].key, SNAPSHOT_TRACKER_HEADER) &&
		    !str_is(headers->v[i].key, SNAPSHOT_CONTENT_HEADER) &&
		    !str_is(headers->v[i].key, SNAPSHOT_AFTER_HEADER))
			ARENA_APPEND(a, &kept, headers->v[i]);
	if (path_names_a_snapshot(p, &volume))
		pairs_set(a, &kept, STR(SNAPSHOT_FOREIGN_HEADER), STR("true"));
	*headers = kept;
}

int snapshot_check_untouched(const struct object_path *p, const struct object *existing,
                             const struct object_change *change, struct err *e)
{
	struct str volume;

	if (!change->for_client || !existing || existing->directory ||
	    !path_names_a_snapshot(p, &volume))
		return 0;
	return err_set(e, EPERM,
	               "this object is a snapshot of a volume, which only the account's own key "
	               "can change; delete it "
	               "with `triton volume remove-snapshot %.*s@%.*s`",
	               STR_ARG(str_head(volume, 64)), STR_ARG(str_head(p->names.v[3], 64)));
}
