/* What keeps the volumes of a project together when one of them changes its home, and what brings
 * them together again (sites.h). Results live in c->a. */
#ifndef STORE_PROJECT_GATHER_H
#define STORE_PROJECT_GATHER_H

#include "model/volume/migration.h"
#include "store/commands.h"

/* The rest of the projects to which the volumes of a migration belong. */
struct kin {
	struct strs nodes;      /* other than the source; the one with the most data first */
	struct strs volumes;    /* with a firm bond, wherever they are */
	struct strs on_source;  /* those of them that could come along */
	struct strs containers; /* ids of their users on the source */
};
int kin_read(struct command_env *c, const struct migration *m, struct kin *out, struct err *e);

/* Whether a constraint names the source for one of the containers that would move, from the one
 * with this index on. A move that somebody has asked for overrides that, but no other does. */
bool group_is_pinned(struct command_env *c, const struct migration *m, size_t first);

struct gathering {
	struct strs homes; /* the nodes of its volumes, the one with the most data first */
	struct str target; /* empty: it is not divided */
	struct str volume; /* the next to move there */
	bool is_moving;    /* that move has begun */
};

/* Finds a node that takes all volumes of the project with their containers. `node` names one,
 * whatever `node==` says, or is empty. Changes nothing. ENOENT: the project has no volume. ENOSPC,
 * EBUSY, EINVAL: what stands in the way. */
int gathering_plan(struct command_env *c, struct str project, struct str node,
                   struct gathering *out, struct err *e);

/* For a trial: writes the homes and the rooms as they would be after the gathering on `node`. */
int gathering_rehearse(struct command_env *c, struct str project, struct str node, struct err *e);

/* Begins to move a volume that nothing uses yet, if its project is in use on another node. */
int volume_rejoin_project(struct command_env *c, struct str volume, struct err *e);

/* Adds to `nodes` the open ones with the most room, until it has `most`. */
int roomy_nodes_add(struct command_env *c, struct strs *nodes, size_t most, struct err *e);

struct divided_project {
	struct str name;
	struct strs homes; /* the names of its nodes */
};
DEFINE_LIST(divided_projects, struct divided_project);

/* Those of the account that are in use, and that neither a constraint nor a lack of room divides.
 */
int divided_projects_find(struct command_env *c, struct divided_projects *out, struct err *e);

#endif
