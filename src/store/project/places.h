/* Where the projects of an account keep their data. Here a project is also one of `docker compose
 * up`, or a stack. Private to store/.
 *
 * A project's volumes share one node, so that each service can run where all its files are. Only a
 * constraint or a lack of room divides them. Whatever gives a volume a home asks here:
 *
 *     a container that is the first to mount one    store/container/placement.c
 *     a deploy, which knows all its services        store/project/layout.h
 *     a move, a drain, a restore or a standby       store/project/gather.h
 *
 * Each call reads all volumes, services and containers of the account. Results live in c->a. */
#ifndef STORE_PROJECT_SITES_H
#define STORE_PROJECT_SITES_H

#include "base/map.h"
#include "model/project/project.h"
#include "store/commands.h"

/* How closely a volume is bound to the others of a project. One that each node or each replica of a
 * stack has for itself is meant to be apart, and has no bond. */
enum bond {
	BOND_NONE,
	BOND_LOOSE,   /* it only draws new volumes: it ends with its container, or is a host path */
	BOND_SHARED,  /* it goes where the others are, but works as well from elsewhere */
	BOND_PLANNED, /* a deploy is about to create it */
	BOND_FIRM,    /* it moves with the others, and if it is apart, the project is divided */
};

/* A volume has one of these for each project that has made it or mounts it. */
struct project_site {
	struct str project, volume;
	struct str home; /* empty if it has none yet */
	struct str node; /* its home, or where a move, a restore or a deploy is taking it */
	enum bond bond;
	bool is_used;     /* by a service or container of the project */
	bool is_borrowed; /* it is external, another project's, or the account's tree */
};

/* A container that mounts a volume with a firm bond. */
struct project_user {
	struct str project, id, node;
};

struct project_sites {
	struct project_site *v; /* sorted by project and volume */
	size_t n;
	LIST_OF(struct project_user) users;
};

int project_sites_read(struct command_env *c, struct str account, struct project_sites *out,
                       struct err *e);

/* The nodes of the projects' volumes whose bond is at least `least`. The one with the most of their
 * data comes first. */
struct strs project_nodes(struct arena *a, const struct project_sites *all,
                          const struct strs *projects, enum bond least);

/* The layout of the deploy that is under way, or a zeroed one. */
int project_layout_get(struct command_env *c, struct str account, struct str project,
                       struct project_layout *out, struct err *e);

/* --- for placement (project/draw.c) --- */

struct project_draw {
	struct str project; /* empty: the container has no data of a project */
	struct strs nodes;  /* the best first */
	/* If none of those takes it, the node with the least in `crowding` becomes a new home. */
	struct map crowding;
};

/* `has_copies`: other replicas of its service run. The caller releases `crowding`. */
int project_draw_read(struct command_env *c, const struct container *ct, bool has_copies,
                      struct project_draw *out, struct err *e);

/* For a volume that gets its files before any container. Sets `node` to its project's, if it has
 * one that is open. */
int project_home_for(struct command_env *c, const struct volume *v, struct str *node,
                     struct err *e);

#endif
