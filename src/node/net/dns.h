/* What the dns role may ask of the node role. */
#ifndef NODE_NET_DNS_H
#define NODE_NET_DNS_H

#include "ipc/op.h"

extern const struct ipc_op node_dns_ops[];
ipc_whose_fn node_dns_owner; /* the account whose share of the loop a request uses */

#endif
