/* What a user is told when the kernel killed a process of a container for memory. Pure. */
#ifndef MODEL_OOM_H
#define MODEL_OOM_H

#include "model/container/container.h"

/* The beginning of each reason that is a shortage on the node. */
#define OOM_SHORTAGE "out of memory: the node ran short"
#define OOM_NODE_WAS_SHORT                                                                       \
	OOM_SHORTAGE ", and the kernel killed a process of this container, which was below its " \
		     "own limit. Run less on the node, or reserve memory for the container"

/* "1 GiB", "1536 MiB" */
struct str oom_size(struct arena *a, int64_t bytes);
/* Names the limit, the package and the flag that raises it. */
struct str oom_message(struct arena *a, const struct container *c);
/* For one whose limit is all that its node offers. */
struct str oom_message_whole_node(struct arena *a, int64_t offer);
/* State.Error: why its last start failed, or what its last run may have lacked. */
struct str container_error(struct arena *a, const struct container *c);

#endif
