/* Sockets for queries that the dns role forwards to a container's --dns servers. They are made in
 * the container's network namespace, so a query reaches exactly what the container reaches: its own
 * loopback and neighbours, and no service of a node. */
#include "node/handlers.h"

#include "node/container/life.h"
#include "os/fd.h"
#include "os/net/netns.h"

#include <errno.h>
#include <sys/socket.h>

static struct local *local_of(const struct ipc_req *r, const struct dns_upstream *call)
{
	struct node_role *n = r->ctx;

	return map_get(&n->locals, call->container);
}

static int op_upstream(struct ipc_req *r, void *in, struct err *e)
{
	const struct dns_upstream *call = in;
	struct local *l = local_of(r, call);
	auto_fd netns = -1;
	auto_fd fd = -1;

	if (!l || l->phase == STARTING)
		return err_set(e, EAGAIN, "the container is not known to run yet");
	if (!l->rec.host.dns.n || !l->rec.endpoints.n)
		return err_set(e, EPERM, "the container has no name servers to forward to");
	netns = life_netns(l, e);
	if (netns < 0)
		return -1;
	fd = netns_socket(netns, call->ipv6 ? AF_INET6 : AF_INET,
	                  (call->tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK, 0, e);
	return fd < 0 ? -1 : ipc_reply(r, NULL, NULL, &fd, 1);
}

struct str node_dns_owner(struct ipc_req *r, const struct ipc_op *op, const void *in)
{
	const struct local *l = local_of(r, in);

	(void)op;
	return l ? l->account : STR_NONE;
}

const struct ipc_op node_dns_ops[] = {
	{ OP_DNS_UPSTREAM, ROLE_DNS, dns_upstream_fields, sizeof(struct dns_upstream),
	  op_upstream },
	{ 0 },
};
