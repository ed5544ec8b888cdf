/* The one rule of which data is meant to last. Default snapshots cover it, the status warns if it
 * has no copy, and the removal of a node does not delete it unasked. */
#ifndef STORE_LASTING_H
#define STORE_LASTING_H

#include "base/map.h"
#include "model/container/container.h"
#include "model/image/image.h"
#include "object/tree.h"

/* It remembers one account's containers, so ask about volumes in the order of their keys. */
struct lasting {
	struct object_tree state;
	/* private */
	struct str account;
	struct map anonymous;
	bool unknown;
};

/* Named volumes and the tree of binds are, and the anonymous volumes of containers that are meant
 * to keep running, or that a service mounts by name. Those of a task are not, since each new task
 * begins with empty ones. If the state cannot be read, the answer is yes. */
bool volume_is_lasting(struct lasting *l, const struct volume *v);
void lasting_release(struct lasting *l);
#define auto_lasting __attribute__((cleanup(lasting_release))) struct lasting

/* Whether a container that is no task has a restart policy, or is a service of Compose. */
bool container_is_permanent(const struct container *c);
/* Whether Compose starts it after other containers. */
bool container_has_dependencies(const struct container *c);

/* The interval of default snapshots; 0: there are none. */
int64_t default_snapshot_interval(struct object_tree state);
/* Whether an operator has switched them off, as opposed to never on. */
bool default_snapshot_is_declined(struct object_tree state);

#endif
