/* The values of --dns-ns and --dns-transfer. serve checks them, the dns role uses them. */
#ifndef DNS_CONFIG_H
#define DNS_CONFIG_H

#include "base/arena.h"
#include "base/err.h"
#include "base/ip.h"

#define DNS_SERVERS_MAX 16 /* for each of the two flags */

struct dns_secondary {
	struct ip ip;
	uint16_t port; /* for NOTIFY */
};

struct dns_config {
	struct strs servers; /* host names and addresses */
	struct dns_secondary secondaries[DNS_SERVERS_MAX];
	size_t nsecondaries;
	struct ip self; /* where --dns is reached; none without that flag */
};

/* Both lists are separated by commas. EINVAL names the flag. */
int dns_config_parse(struct arena *a, struct str zone, struct str servers, struct str secondaries,
                     struct dns_config *out, struct err *e);

#endif
