/* Packages: the sizes that a container can have, and which of them `-m` selects. Nothing blocks. */
#ifndef MODEL_PACKAGE_H
#define MODEL_PACKAGE_H

#include "codec/field.h"

struct package {
	struct str name;
	int64_t memory;                               /* bytes */
	int64_t swap;                                 /* bytes on top of memory */
	int64_t nano_cpus;                            /* 1e9 = one core: its weight against others on a full node */
	int64_t disk;                                 /* bytes of the writable layer */
	int64_t pids;                                 /* processes and threads */
	int64_t io_weight;                            /* 10..1000, cgroup v1 scale */
	struct str id;                                /* a UUID derived from the name */
	struct str unknown;
};
extern const struct field package_fields[];

struct packages {
	struct package *v;
	size_t n;
};

#define PACKAGE_LABEL "com.joyent.package"
/* Inspect repeats a package here that the client has not named. Where a request has both labels alike, they were copied and mean nothing. */
#define CHOSEN_PACKAGE_LABEL "com.triton.chosen-package"
#define PACKAGE_CPU_BURST 8                           /* times its CPUs: what a container may use while the node is idle */

#define PACKAGE_DEFAULT "t4-standard-1G"              /* for whoever says neither -m nor the label */

struct packages packages_default(struct arena *a);    /* the ten of the 2015 table, smallest first */
/* Give what is 0 the figure that a package of this memory has in that table, or would have. */
void package_complete(struct arena *a, struct package *p);
/* The stored ids of the default packages all begin alike, so CloudAPI shows one made from the name. Both resolve. */
struct str package_public_id(struct arena *a, const struct package *p);
int package_check(const struct package *p, struct err *e); /* EINVAL */

/* The smallest package with at least `memory` bytes; memory 0 takes `fallback`. Packages need no order.
 * NULL with "no package supports the given constraints: memory=65g" when there is none. */
const struct package *package_for(const struct packages *all, int64_t memory, struct str fallback, struct err *e);

/* A wish relative to what is usual with Docker is the same part of what the package has. */
#define IO_WEIGHT_USUAL 500                           /* Docker's --blkio-weight when nobody says */
int64_t package_part(int64_t package, int64_t wish, int64_t usual, int64_t least);

/* Of a container: all but the one that names its package. */
struct pairs labels_without_package(struct arena *a, const struct pairs *labels);

#endif
