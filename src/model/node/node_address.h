/* Which of a node's addresses the Internet can reach. Pure. */
#ifndef MODEL_NODE_ADDRESS_H
#define MODEL_NODE_ADDRESS_H

#include "model/image/image.h"

/* The public address of a node behind NAT, which the node cannot see. `triton install` sets it. */
#define LABEL_PUBLIC_IP "triton.public-ip"

bool address_is_private(struct str text); /* RFC 1918, or RFC 6598 as in some VPNs */
bool address_is_public_ipv4(struct str text);

struct str node_ip(const struct node *n);        /* where the other nodes reach it; may be empty */
struct str node_nat_ip(const struct node *n);    /* empty unless its label has a public address */
struct str node_public_ip(const struct node *n); /* or else node_ip() */

#endif
