/* Authoritative responses from a zone: queries (RFC 1034), negative answers (RFC 2308), transfers
 * (RFC 5936, RFC 1995) and NOTIFY (RFC 1996). Never recursive. Pure. */
#ifndef DNS_RESPOND_H
#define DNS_RESPOND_H

#include "base/buf.h"
#include "dns/zone.h"

struct dns_client {
	bool tcp; /* each message of the response has its length before it */
	bool may_transfer;
	bool throttled; /* gets a truncated response, no larger than its query */
};

/* Appends the response to `query`, which is hostile; nothing if it deserves none. Without a zone
 * that is SERVFAIL. */
void dns_respond(const struct zone *z, struct str query, struct dns_client client, struct buf *out);

void dns_notify(struct str apex, uint16_t id, struct buf *out);

#endif
