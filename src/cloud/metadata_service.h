/* What the metadata socket of a system container answers (guest/mdata.c is its client). The socket
 * identifies the instance, which reaches nothing but its own metadata. */
#ifndef CLOUD_METADATA_SERVICE_H
#define CLOUD_METADATA_SERVICE_H

#include "api/api.h"

struct door *metadata_service_door(struct api *api);

#endif
