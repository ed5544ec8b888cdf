/* Which containers the targets of rules name. A target names a container if its selector is among
 * the container's, so one hash lookup finds all that it names. Pure. */
#ifndef FIREWALL_SELECT_H
#define FIREWALL_SELECT_H

#include "model/container.h"
#include "model/firewall.h"

struct str fw_target_selector(struct arena *a, const struct fw_target *t);
struct strs fw_container_selectors(struct arena *a, const struct container *c);

/* Does either side name the container with these selectors? */
bool fwrule_names(const struct fwrule *rule, const struct strs *selectors);

#endif
