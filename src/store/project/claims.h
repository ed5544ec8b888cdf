/* Keeps two projects from writing the same volume, and from serving the same host name and path. */
#ifndef STORE_PROJECT_CLAIMS_H
#define STORE_PROJECT_CLAIMS_H

#include "store/project/read.h"

/* EEXIST if a service with this spec and container would take what another project has. What the
 * two share already is described in `notes`. Does nothing for a service of no project. */
int project_claims_check(struct object_tree state, struct str account,
                         const struct service_spec *spec, const struct container *ct,
                         struct strs *notes, struct err *e);

#endif
