/* The network settings in use, as one line: EVENT|LINK|ADDRESS/BITS|GATEWAY|DNS|NTP|NAME|DOMAIN.
 * The unprivileged DHCP client reports in this form. Pure; results live in `a`. */
#ifndef BOOT_LEASE_H
#define BOOT_LEASE_H

#include "base/arena.h"

#define LEASE_MAX 4096 /* bytes */

struct lease {
	const char *event, *link, *address, *gateway, *dns, *ntp, *name, *domain;
};

/* What is missing or malformed becomes "". */
struct lease lease_parse(struct arena *a, struct str line);
struct str lease_format(struct arena *a, const struct lease *l);
const char *lease_ip(struct arena *a,
                     const struct lease *l); /* the address without its prefix length */

#endif
