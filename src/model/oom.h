/* What a user is told when the kernel killed a process of a container for memory. Pure. */
#ifndef MODEL_OOM_H
#define MODEL_OOM_H

#include "model/container.h"

/* "1 GiB", "1536 MiB" */
struct str oom_size(struct arena *a, int64_t bytes);
/* Names the limit, the package and the flag that raises it. */
struct str oom_message(struct arena *a, const struct container *c);
/* State.Error: why its last start failed, or what its last run may have lacked. */
struct str container_error(struct arena *a, const struct container *c);

#endif
