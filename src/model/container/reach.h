/* The one rule of where a container can run: wherever its data can be reached. Pure.
 *
 * reach_on() returns what it would cost to run a container on a node, and each caller compares that
 * with what it can do: failover and drains need REACH_FREE, placement goes up to REACH_SERVED, a
 * restore to REACH_MOVE and a migration to REACH_COPY. Room and constraints are a separate question
 * (sched/place.h). store/volume/places.h reads the facts from the state. */
#ifndef MODEL_REACH_H
#define MODEL_REACH_H

#include "model/container/container.h"
#include "model/image/image.h"
#include "model/volume/volume_copy.h"

enum reach_cost {
	REACH_FREE,   /* it can simply start there */
	REACH_SERVED, /* a `local` volume would have to be served over the network */
	REACH_MOVE,   /* a volume or another container must get there first, or a person must ask */
	REACH_COPY,   /* its own files must be copied from its node */
	REACH_NEVER,  /* it uses a part of its machine */
};

/* Where the volume of one mount is. Members are zero for what does not exist. */
struct site {
	struct volume volume;
	struct node home;
	struct volume_copy copy; /* its newest; known only if the home is lost */
	struct str awaited;      /* likewise, the backup from which it is about to be restored */
};

struct sites {
	const struct site *v; /* one for each of the container's mounts */
};

/* The most costly tie. All members are borrowed from the arguments of reach_on(). */
struct reach {
	enum reach_cost cost;
	const char *cause; /* a clause that `object` completes */
	struct str object;
	const struct site *site; /* if the tie is a volume, and sites were given */
	bool home_is_down;       /* no node can reach that volume now */
	const struct site *all;  /* if so, those of all the container's mounts */
	size_t mounts;
};

/* As `node`, this means one that has neither the container nor its volumes. */
#define REACH_ELSEWHERE STR_NONE

/* With `sites` NULL, all volumes are taken to be on the container's node, and that node to be up.
 * Otherwise a container without a node is tied only by its volumes. */
struct reach reach_on(const struct container *c, const struct sites *sites, struct str node);

/* Returns the cause and the remedy as one sentence, or nothing for REACH_FREE. */
struct str reach_explain(struct arena *a, const struct reach *r);
/* Returns the same for a volume whose home is down. */
struct str site_explain_down(struct arena *a, const struct site *s);

/* Returns whether any node can have the mount as a matter of course: it is of a shared volume, or a
 * read-only bind. `driver` is the volume's. */
bool mount_is_shared(const struct mount_point *m, struct str driver);
bool container_has_shared_mount(const struct container *c);

/* Returns whether the container is a task that has not ended, or a dormant one. */
static inline bool task_is_active(const struct container *c)
{
	return c->task.id.n && (container_is_wanted(c) || container_is_running(c));
}

#endif
