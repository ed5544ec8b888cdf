/* Which account the docker command of this machine uses. */
#ifndef TOOL_DOCKER_CONTEXT_H
#define TOOL_DOCKER_CONTEXT_H

#include "base/arena.h"

#define DOCKER_CONTEXT_PREFIX "triton-" /* and a login: `triton install` makes such a context */

/* After `triton env`, or by the current context. Reads docker's configuration. */
bool docker_uses_login(struct arena *a, struct str login);

#endif
