/* POST /triton/binds/sync: the connection becomes a session of volume/sync/protocol.h. */
#include "docker/docker.h"

#include "api/create_steps.h"

#include <errno.h>

int binds_sync(struct req *r, struct err *e)
{
	bool create = req_query_bool(r, "create");
	int fd;

	if (bind_tree_authorize(r, "syncfiles", e))
		return -1;
	if (create && who(r)->operator_)
		return err_set(e, EINVAL,
		               "account %.*s is an operator, whose binds are paths of the nodes; "
		               "use an ordinary account (`triton account add`)",
		               STR_ARG(who(r)->login));
	fd = bind_tree_open(r, create, e);
	return fd < 0 ? -1
	              : reply_hijack(r, api_of(r)->pump, "application/octet-stream", fd, -1, e);
}
