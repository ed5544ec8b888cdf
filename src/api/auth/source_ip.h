/* The client's address, as the conditions of rules and bucket policies see it. */
#ifndef API_AUTH_SOURCE_IP_H
#define API_AUTH_SOURCE_IP_H

#include "api/api.h"

/* A container behind a node's NAT counts as an address of OVERLAY_UPLINKS, as it does at the door,
 * since that node's address is not its account's. Empty without a network connection. */
struct str api_source_ip(struct req *r);

#endif
