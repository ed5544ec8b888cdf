/* The CAs that this machine trusts. */
#ifndef OS_TRUST_STORE_H
#define OS_TRUST_STORE_H

/* Where the door and the backups find their node's (node/network/own_egress.c). Go reads all files
 * there.
 */
#define TRUST_STORE_OF_NODE "/etc/ssl/certs/node.crt"

/* Where distributions have the PEM file. The list ends with NULL. */
extern const char *const trust_store_paths[];

const char *trust_store_path(void); /* the first that this machine has, or NULL */
int trust_store_open(void);         /* that file, or -1 */

#endif
