/* The CAs that this machine trusts. */
#ifndef OS_TRUST_STORE_H
#define OS_TRUST_STORE_H

/* Where the door and the backups find their node's (node/own_egress.c). Go reads all files there.
 */
#define TRUST_STORE_OF_NODE "/etc/ssl/certs/node.crt"

int trust_store_open(void); /* the PEM file, wherever the distribution has it; or -1 */

#endif
