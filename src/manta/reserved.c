/* Snapshots and kept logs are objects, but a user's rules for objects are not enough for them
 * (object/reserved.h). They also need the right to the volume or service behind the object. */
#include "manta/manta.h"

#include "api/auth/resource.h"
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

/* Snapshots and logs outlive what they are of. Then the collection's role tags count. */
static int owner_authorize(struct req *r, struct view_txn *t, const char *action,
                           struct str collection, struct str owner, struct err *e)
{
	struct resource o, all;

	if (resource_find(r, t, collection, owner, &o, e) == 0)
		return api_authorize(r, action, &o.policy, e);
	if (resource_find(r, t, collection, STR(""), &all, e))
		return -1;
	o.policy.role_tags = all.policy.role_tags;
	return api_authorize(r, action, &o.policy, e);
}

int manta_authorize_reserved(struct req *r, struct view_txn *t, const char *action,
                             const struct object_path *path, struct err *e)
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
		return owner_authorize(r, t, needed, is_snapshot ? STR("volumes") : STR("services"),
		                       owner, e);
	return err_set(e, EPERM, "user %.*s may not %s here: the %s are the account's own",
	               STR_ARG(who(r)->user), action,
	               is_snapshot ? "snapshots of volumes" : "kept logs of services");
}
