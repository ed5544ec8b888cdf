/* RegistryConfig of `docker info`: the mirrors and insecure registries of the answering node. */
#ifndef DOCKER_REGISTRY_INFO_H
#define DOCKER_REGISTRY_INFO_H

#include "base/arena.h"
#include "model/egress.h"

struct str registry_info_json(struct arena *a, const struct egress *settings);

#endif
