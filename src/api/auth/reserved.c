#include "api/auth/reserved.h"

#include "api/auth/resource.h"
#include "api/handler.h"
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
static int owner_find(struct req *r, struct view_txn *t, struct str collection, struct str owner,
                      const struct object *snapshot, struct policy_resource *out, struct err *e)
{
	struct str kept =
		snapshot ? pairs_value(&snapshot->meta.headers, SNAPSHOT_ROLES_HEADER) : STR_NONE;
	struct resource o, all;
	struct str role;
	bool exists = resource_find(r, t, collection, owner, &o, e) == 0;

	*out = o.policy;
	if (exists && !(snapshot && predates_volume(r, t, snapshot, owner)))
		return 0;
	if (resource_find(r, t, collection, STR(""), &all, e))
		return -1;
	out->role_tags = kept.n ? (struct strs){ 0 } : all.policy.role_tags;
	while (kept.n && str_next(&kept, ',', &role))
		strs_add(&r->arena, &out->role_tags, role);
	return 0;
}

int reserved_authorize(struct req *r, struct view_txn *t, const struct policy_roles *roles,
                       struct policy_request q, const struct object_path *path,
                       const struct object *existing, struct err *e)
{
	const struct reserved_right *right = rights;
	struct str owner;
	bool is_snapshot = path_is_of_snapshots(path, &owner);
	const char *needed;

	if (!is_snapshot && !path_is_of_logs(path, &owner))
		return 0;
	while (right->asked && !str_is(q.action, right->asked))
		right++;
	if (!right->asked && str_starts(q.action, STR("get")))
		return 0;
	needed = is_snapshot ? right->for_snapshots : right->for_logs;
	if (!needed)
		return err_set(e, EPERM,
		               "user %.*s may not %.*s here: the %s are the account's own",
		               STR_ARG(q.user), STR_ARG(q.action),
		               is_snapshot ? "snapshots of volumes" : "kept logs of services");
	q.action = str_of(needed);
	if (owner_find(r, t, is_snapshot ? STR("volumes") : STR("services"), owner,
	               is_snapshot && existing && !existing->directory ? existing : NULL,
	               &q.resource, e))
		return -1;
	return policy_authorize(roles, &q, e);
}
