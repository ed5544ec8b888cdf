/* Which volume holds a path of the account's tree (model/volume/binds.h). Results live in state.a.
 *
 * A project that ran under `docker compose up` has its data at the path of its folder on the
 * laptop, and its specs go on naming that path. So when the data moves to the project's volume, the
 * folder's path becomes a second name of /deploy/PROJECT/files. */
#ifndef STORE_PROJECT_TREE_PATHS_H
#define STORE_PROJECT_TREE_PATHS_H

#include "store/state_walk.h"

/* Pairs of a project and its folder. No folder lies in another. */
int project_folders_read(struct object_tree state, struct str account, struct pairs *out,
                         struct err *e);

struct tree_place {
	struct str volume, path;
};
int tree_place_find(struct object_tree state, struct str account, struct str path,
                    struct tree_place *out, struct err *e);

/* EBUSY, with the reason as a clause, unless the folder can become the project's. */
int project_folder_check(struct object_tree state, struct str account, struct str project,
                         struct str folder, struct err *e);

#endif
