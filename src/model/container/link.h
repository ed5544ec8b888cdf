/* Links (--link). On a user-defined network a link is only a DNS alias for whichever container has
 * the target's name. On the default network it is a legacy link: it is bound to one container, and
 * also gives environment variables and a line in /etc/hosts. Pure. */
#ifndef MODEL_LINK_H
#define MODEL_LINK_H

#include "model/container/container.h"

#define LINK_ENV_MAX (256 << 10) /* bytes of the variables from all links of a container */

/* "db:alias", "db" (its own alias), or as inspect has it: "/db:/web/alias". */
void link_cut(struct str link, struct str *target, struct str *alias);

bool links_are_legacy(const struct container *c); /* those in c->host.links */

/* Adds to c->link_env and c->link_hosts. `target` is on the default network. EINVAL beyond
 * LINK_ENV_MAX. */
int link_describe(struct arena *a, struct container *c, struct str alias,
                  const struct container *target, struct err *e);

/* `by_alias` (c->link_env or c->link_hosts) without the entries of links that were removed. */
struct pairs links_remaining(struct arena *a, const struct container *c, struct pairs by_alias);

#endif
