/* Where the nodes have IPv6, new networks get it unasked, so that published ports answer on it and
 * containers reach the world over it. Names keep leading to IPv4 alone, as they do in Docker: many
 * programs listen only there. */
#ifndef STORE_DEFAULT_IPV6_H
#define STORE_DEFAULT_IPV6_H

#include "model/image/image.h"

struct command_env;

bool any_is_ipv6(const struct strs *addresses);

/* For a new network with `ipv6_by_default`: either clears that, or sets `ipv6` too. */
int default_ipv6_decide(struct command_env *c, struct network *net, struct err *e);

/* alloc_address() for a container, which gets no such address if it would not expect one. */
int alloc_container_address(struct command_env *c, struct network net, const struct container *ct,
                            struct endpoint_settings *ep, struct err *e);

#endif
