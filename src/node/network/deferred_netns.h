/* On a crowded node, the network namespaces of stopped containers are destroyed later, one by one.
 *
 * For each of the 250 files in sysfs that go with a container's links, Linux 7 visits the sysfs of
 * every other container. It does so for all dead namespaces at once, and holds the lock of all
 * networks meanwhile: after 100 removals among 5,000 containers, nothing starts for half a minute.
 *
 * Only a descriptor of the node role keeps such a namespace, so it ends with that role. */
#ifndef NODE_NET_DEFERRED_NETNS_H
#define NODE_NET_DEFERRED_NETNS_H

#include "node/node.h"

void deferred_netns_expect(struct local *l); /* it runs, and is about to be stopped */
void deferred_netns_add(struct local *l); /* it has ended; before the state frees its addresses */
size_t deferred_netns_count(void);        /* each still has its ports on bridges */

#endif
