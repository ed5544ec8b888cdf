/* In the folder of a deployed project, `docker run -v ./data:/data:ro` means the project's data, as
 * it does with Docker. A writable bind never does: a script that has written to the account's tree
 * must not come to write to live data. A deploy leaves the laptop's paths in its inputs
 * (tool/deploy/inputs.c). */
#ifndef API_PROJECT_FOLDER_BINDS_H
#define API_PROJECT_FOLDER_BINDS_H

#include "api/api.h"

struct folder_bind {
	struct str source, destination; /* of the mount */
	struct str project, path;       /* whose data it means, and that as a path of the tree */
	bool is_ambiguous;              /* another project was deployed with the same source */
	bool is_writable;
	bool is_above; /* the source only contains such a path, so it keeps its meaning */
};
DEFINE_LIST(folder_binds, struct folder_bind);

/* Finds the container's binds that concern a project. Compose's own containers have none. */
int folder_binds_find(struct req *r, struct view_txn *t, const struct container *c,
                      struct folder_binds *out, struct err *e);
/* Points them at the project's data. Any other gets a warning. Blocks, so no view may be open. */
int folder_binds_apply(struct req *r, const struct folder_binds *all, struct container *c,
                       struct strs *warnings, struct err *e);

#endif
