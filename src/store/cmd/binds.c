#include "store/cmd.h"

#include "codec/rec.h"
#include "model/container/sizing.h"
#include "model/volume/binds.h"
#include "sched/rules.h"
#include "store/container/booking.h"
#include "store/container/one_host.h"
#include "store/project/places.h"

/* A sync comes before any container, so the tree gets the node and disk of a default one, which
 * prefers the projects and volumes that may come to be used with it. The name may be that of a
 * project's volume which has been removed. */
COMMAND(cmd_bind_tree_ensure)
{
	struct str name = ((struct by_name *)in)->name;
	struct container typical = { .account = c->account };
	struct volume tree = { .account = c->account, .name = STR(BIND_TREE) };
	struct str home = STR_NONE;
	struct strs plain;

	if (volume_holds_binds(name))
		tree.name = name;
	if (project_home_for(c, &tree, &home, e))
		return -1;
	if (!home.n && !volume_name_project(tree.name).n) {
		if (plain_volume_nodes(c, &typical, &plain, e))
			return -1;
		home = plain.n ? plain.v[0] : home;
	}
	if (home.n)
		pairs_add(c->a, &typical.config.labels, STR(LABEL_CONSTRAINTS),
		          arena_printf(c->a, "[\"node==~%.*s\"]", STR_ARG(home)));
	if (container_resources(c, &typical, &typical.resources, e) ||
	    booking_place(c, &typical, e))
		return -1;
	tree.node = typical.node;
	tree.disk = sizing_disk(&typical);
	if (volume_ensure(c, &tree, e))
		return -1;
	*result = rec_encode_arena(c->a, volume_fields, &tree);
	return 0;
}
