/* `docker compose run` binds paths of the laptop, which mean nothing here once the project is
 * deployed. Its container gets what the deployed service has in their place. */
#ifndef API_SERVICE_COMPOSE_RUN_H
#define API_SERVICE_COMPOSE_RUN_H

#include "api/api.h"

/* A service that is not deployed, in a project that is (tool/deploy/tools.c). */
struct compose_tool {
	struct str project; /* empty: the container is no tool */
	bool has_whole_folder;
};

/* Does nothing for any other container. EINVAL if it cannot tell which files are meant. */
int compose_run_mounts(struct req *r, struct view_txn *t, struct container *c,
                       struct compose_tool *tool, struct err *e);
/* Points a tool's binds at the project's data. EINVAL if that lacks a path of the folder. Blocks,
 * so no view may be open. */
int compose_tool_binds(struct req *r, const struct compose_tool *tool, struct container *c,
                       struct err *e);
/* EPERM if the caller may not start this new one. Then it is removed, as they could not do that. */
int compose_run_authorize(struct req *r, const struct container *c, struct err *e);

#endif
