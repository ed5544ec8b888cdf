/* What running builds need, and no prune may take: their base images, steps, cache mounts and
 * containers. The node that drives a build keeps that list, so it ends with the build however that
 * ends. Everything blocks. */
#ifndef DOCKER_BUILDER_HOLDS_H
#define DOCKER_BUILDER_HOLDS_H

#include "api/api.h"
#include "base/map.h"

struct build;

/* Makes an empty root for that list, which exists while the returned descriptor is open. */
int holder_new(struct req *r, struct str *id, struct err *e);
/* `name` is an image's id, a volume's name, or the LABEL_BUILD of containers. */
int hold_add(struct build *b, struct str name, struct err *e);

struct holds {
	struct map names;
	int64_t stale_ms;
};

/* Whether one of the caller's builds holds `name`. Asks all managers at first,
 * and again when that is a moment ago. The builds of a node that does not answer count as ended. */
bool holds_have(struct req *r, struct holds *h, struct str name);
void holds_release(struct holds *h);
#define auto_holds __attribute__((cleanup(holds_release))) struct holds

#endif
