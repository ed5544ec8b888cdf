/* The lists "Secrets" and "Configs" of Docker's ContainerSpec. Pure. */
#ifndef API_SERVICE_SECRET_FILES_H
#define API_SERVICE_SECRET_FILES_H

#include "model/container.h"

/* Adds to `out`, with ids and names as the client gave them. A target is a clean absolute path
 * that no other file has. EINVAL, also beyond SECRET_FILES_MAX; ENOTSUP. */
int secret_files_decode(struct arena *a, struct raw list, bool configs, struct secret_files *out,
                        struct err *e);

#endif
