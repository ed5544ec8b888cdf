/* The sockets of --dns, or of the door's name: UDP with a rate limit, TCP with bounded connections,
 * and NOTIFY to the secondaries. Never blocks. dns/respond.h makes the messages. */
#ifndef DNS_LISTENER_H
#define DNS_LISTENER_H

#include "base/list.h"
#include "base/map.h"
#include "dns/config.h"
#include "dns/zone.h"
#include "ipc/loop.h"

#define DNS_RATE_MAX        500 /* full UDP responses a second to one /24 or /56 */
#define DNS_CONNECTIONS_MAX 128

struct dns_listener {
	/* Set by the caller. */
	struct loop *loop;
	const struct dns_config *config;
	/* What to answer a query for `name` from. NULL: respond with SERVFAIL. */
	const struct zone *(*zone)(struct dns_listener *l, struct str name);

	struct loop_watch udp, tcp;
	struct list connections; /* the longest idle first */
	size_t nconnections;
	struct map rates; /* prefix -> queries in this second */
	int64_t second;
};

/* Borrows the two non-blocking sockets. */
int dns_listener_start(struct dns_listener *l, int udp, int tcp, struct err *e);
void dns_listener_stop(struct dns_listener *l);
void dns_listener_notify(struct dns_listener *l, const struct zone *z);

#endif
