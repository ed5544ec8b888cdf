#include "model/volume/node_volume.h"

#include "model/node/failover.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/share.h"

#include <errno.h>

bool volume_has_node_scope(const struct pairs *options)
{
	return str_is(pairs_value(options, "scope"), "node");
}

bool volume_is_node_volume(const struct pairs *options)
{
	return pairs_get(options, STR(OPTION_NODE_VOLUME_OF));
}

/* Returns an option that would put one node's files on another node, or NULL. */
static const char *conflicting_option(const struct pairs *options)
{
	if (volume_fails_over(options))
		return "failover";
	if (volume_has_two_copies(options))
		return "copies=2";
	if (volume_is_nfs(options))
		return "type=nfs";
	return pairs_get(options, STR("from")) ? "from" : NULL;
}

int volume_scope_check(const struct pairs *options, struct err *e)
{
	const struct str *scope = pairs_get(options, STR("scope"));
	const char *conflict = conflicting_option(options);

	if (scope && !str_is(*scope, "node"))
		return err_set(e, EINVAL,
		               "invalid option scope=%.*s: write scope=node for a volume on each "
		               "node, or leave it out for one volume",
		               STR_ARG(str_head(*scope, 40)));
	if (conflict && (scope || volume_is_node_volume(options)))
		return err_set(e, EINVAL,
		               "with scope=node each node has files of its own; leave out %s",
		               conflict);
	return 0;
}

struct str mount_volume_name(const struct mount_point *m)
{
	return m->source.n && volume_is_node_volume(&m->options) ? m->source : m->name;
}
