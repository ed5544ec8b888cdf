/* Snapshots and kept logs are objects, but a user's rules for objects are not enough for them
 * (object/reserved.h). They also need the right to the volume or service behind the object. */
#include "manta/manta.h"

#include "api/auth/resource.h"
#include "api/volume/volume_snapshots.h"
#include "object/reserved.h"

#include <errno.h>

/* An action that is not listed, and does not begin with "get", is for the account alone. */
static const struct reserved_right {
	const char *asked, *for_snapshots, *for_logs;
} rights[] = {
	{ "getobject", "readvolumesnapshot", "getservicelogs" },
	{ "putobject", "createvolumesnapshot", NULL },
	{ "putlink", "createvolumesnapshot", NULL },
	{ "putdirectory", "createvolumesnapshot", NULL },
	{ NULL, NULL, NULL },
};

/* The volume may only have the name of the one that the snapshot was taken of. */
static bool predates_volume(struct req *r, struct view_txn *t, const struct object *snapshot,
                            struct str name)
{
	struct str key = key_make(&r->arena, KEY_VOLUME, who(r)->login, name);
	struct volume v = { 0 };

	return view_get(t, &r->arena, key, volume_fields, &v, NULL) != 1 ||
	       snapshot->mtime.ns < v.created.ns;
}

/* Snapshots and logs outlive what they are of. Then the role tags count that a snapshot has kept of
 * its volume, or else those of the collection. `snapshot` may be NULL. */
static int owner_authorize(struct req *r, struct view_txn *t, const char *action,
                           struct str collection, struct str owner, const struct object *snapshot,
                           struct err *e)
{
	struct str kept =
		snapshot ? pairs_value(&snapshot->meta.headers, SNAPSHOT_ROLES_HEADER) : STR_NONE;
	struct resource o, all;
	struct str role;

	if (resource_find(r, t, collection, owner, &o, e) == 0 &&
	    !(snapshot && predates_volume(r, t, snapshot, owner)))
		return api_authorize(r, action, &o.policy, e);
	if (resource_find(r, t, collection, STR(""), &all, e))
		return -1;
	o.policy.role_tags = kept.n ? (struct strs){ 0 } : all.policy.role_tags;
	while (kept.n && str_next(&kept, ',', &role))
		strs_add(&r->arena, &o.policy.role_tags, role);
	return api_authorize(r, action, &o.policy, e);
}

int manta_authorize_reserved(struct req *r, struct view_txn *t, const char *action,
                             const struct object_path *path, const struct object *existing,
                             struct err *e)
{
	const struct reserved_right *right = rights;
	struct str owner;
	bool is_snapshot = path_is_of_snapshots(path, &owner);
	const char *needed;

	if (!is_snapshot && !path_is_of_logs(path, &owner))
		return 0;
	while (right->asked && strcmp(right->asked, action) != 0)
		right++;
	if (!right->asked && str_starts(str_of(action), STR("get")))
		return 0;
	needed = is_snapshot ? right->for_snapshots : right->for_logs;
	if (needed)
		return owner_authorize(
			r, t, needed, is_snapshot ? STR("volumes") : STR("services"), owner,
			is_snapshot && existing && !existing->directory ? existing : NULL, e);
	return err_set(e, EPERM, "user %.*s may not %s here: the %s are the account's own",
	               STR_ARG(who(r)->user), action,
	               is_snapshot ? "snapshots of volumes" : "kept logs of services");
}

int manta_snapshot_release(struct req *r, struct objects o, struct object_name name, struct err *e)
{
	struct volume_snapshot s = { 0 };
	struct object_path path;
	struct object existing;
	struct err absent;

	if (o.for_client || !str_contains(name.path, SNAPSHOTS_BUCKET) ||
	    object_path_parse(o.a, name.path, &path, &absent) ||
	    !path_names_a_snapshot(&path, &s.volume) ||
	    object_stat_name(o, name, &existing, &absent))
		return 0;
	if (str_is(r->head.method, "PUT"))
		reply_header(r, "Warning",
		             STR("299 triton \"This changes a snapshot of a volume\""));
	s.name = path.names.v[path.names.n - 1];
	s.path = path.text;
	return api_volume_snapshot_release(r, &s, e);
}
