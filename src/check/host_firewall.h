/* Does a firewall of the host drop what a node needs? An accept in our nftables table cannot undo
 * another table's drop. Where there is a foreign filter, packets are sent through it, between two
 * temporary network namespaces. That takes up to a few seconds; no packet leaves the machine. */
#ifndef CHECK_HOST_FIREWALL_H
#define CHECK_HOST_FIREWALL_H

#include "check/check.h"
#include "model/node/listeners.h"
#include "os/net/host_filter.h"

#define HOST_FIREWALL_OWN  "triton"       /* how the names of our tables begin */
#define HOST_FIREWALL_LINK "check-triton" /* stands for the LAN during a test */
#define HOST_FIREWALL_DOOR "door-http=0.0.0.0:80,door-https=0.0.0.0:443" /* as listeners */

/* Also tries to connect to `listeners` (model/node/listeners.h). May add two findings. */
void check_host_firewall(struct checker *c, const struct pairs *listeners);

/* The commands that let the containers' packets through. Empty if nothing filters them. Pure. */
struct str host_firewall_remedy(struct arena *a, const struct host_filters *f);

#endif
