/* Snapshots of a container's writable layer: copies in fs/containers/<id>/snapshots/<name>. They
 * count against its disk quota and are removed with it. */
#ifndef RUNTIME_SNAPSHOT_H
#define RUNTIME_SNAPSHOT_H

#include "model/container/instance.h"
#include "runtime/runtime.h"

/* For a fresh child of the node, which becomes the container's root and closes all descriptors but
 * `keep`. Each action takes effect in one rename. A rollback needs a stopped container. */
int layer_snapshot(struct runtime *rt, const struct runtime_spec *s,
                   const struct snapshot_call *call, int keep, struct err *e);

#endif
