/* An account's firewall rules as nftables tables in a network's namespace, where no container can
 * change them. A network without guarded containers has no such table. */
#ifndef OVERLAY_FIREWALL_H
#define OVERLAY_FIREWALL_H

#include "firewall/compile.h"
#include "os/net/nft_flows.h"
#include "overlay/apply.h"

/* Conntrack mark: a rule allows this connection, so the network's own table lets it in. */
#define FIREWALL_ALLOWED 1

/* Replaces the tables in one transaction. `unchanged`: only repairs what is missing.
 * ENOSYS: the kernel cannot filter between containers. */
int overlay_firewall_set(struct overlay *o, struct str network, const struct fw_filter *f,
                         bool unchanged, struct err *e);

/* What rules have logged (firewall/log.h). A flow outlives new tables while its rule logs. */
int overlay_firewall_flows(struct overlay *o, struct str network, struct arena *a,
                           struct nft_flows *out, bool *full, struct err *e);

#endif
