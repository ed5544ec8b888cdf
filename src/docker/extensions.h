/* The handlers that the Docker listener has beyond Docker's API. */
#ifndef DOCKER_EXTENSIONS_H
#define DOCKER_EXTENSIONS_H

#include "http/server.h"

endpoint_fn backup_image_save, backup_image_load, binds_sync;

#endif
