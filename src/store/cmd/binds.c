#include "store/cmd.h"

#include "codec/rec.h"
#include "model/binds.h"
#include "model/sizing.h"
#include "store/booking.h"

/* A sync comes before any container, so the tree gets the node and disk of a default one. The name
 * may be that of a project's volume which has been removed. */
COMMAND(cmd_bind_tree_ensure)
{
	struct str name = ((struct by_name *)in)->name;
	struct container typical = { .account = c->account };
	struct volume tree = { .account = c->account, .name = STR(BIND_TREE) };

	if (volume_holds_binds(name))
		tree.name = name;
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
