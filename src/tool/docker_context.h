/* Which account the docker command of this machine uses, and the context of a profile. */
#ifndef TOOL_DOCKER_CONTEXT_H
#define TOOL_DOCKER_CONTEXT_H

#include "tool/profile.h"

#define DOCKER_CONTEXT_PREFIX "triton-" /* and a login: `triton install` makes such a context */

/* After `triton env`, or by the current context. Reads docker's configuration. */
bool docker_uses_login(struct arena *a, struct str login);

bool docker_has_context(struct arena *a, struct str login);
bool docker_context_leads_to(struct arena *a, const struct profile *p, struct str endpoint);

/* A context has copies of the profile's address and files. False if there is none. */
bool docker_context_is_stale(struct arena *a, const struct profile *p);
/* These run the docker command. The second only updates a stale one, and says so on stderr. */
bool docker_context_write(struct arena *a, const struct profile *p);
void docker_context_mend(struct arena *a, const struct profile *p);

#endif
