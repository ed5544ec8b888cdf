/* Nodes before 0.8.0 would misread what this one writes, so they get no connection either way. */
#include "role/peer/peer.h"

#include "base/version.h"
#include "model/keys.h"
#include "model/messages.h"

#include <errno.h>

/* A node's record is older than its program until it has registered, for which it needs a link.
 * So the record counts only for a node that does not say its format, as those of 0.8.0 do not. */
int peer_check_release(struct peer *p, struct arena *a, struct str id, struct str said,
                       struct err *e)
{
	auto_view t = { 0 };
	struct node n = { 0 };
	int64_t records;
	int found;

	if (str_to_i64(said, &records) && records >= RECORDS_0_8)
		return 0;
	if (view_begin(p->view, &t, e))
		return -1;
	found = view_get(&t, a, key_make(a, KEY_NODE, id), node_fields, &n, e);
	if (found <= 0 || n.records >= RECORDS_0_8)
		return found < 0 ? -1 : 0;
	return err_set(e, EPERM, "node %.*s " MSG_NODE_TOO_OLD, STR_ARG(n.name));
}
