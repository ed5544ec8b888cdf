/* The field tables of request bodies, beside those of model/container/container.h. For the files that own them, and for the table of
 * docs/api.md and the tests that walk them (test/unit/docker/apitable.h). */
#ifndef DOCKER_BODIES_H
#define DOCKER_BODIES_H

#include "api/bodies.h"

extern const struct field endpoint_config_fields[], network_request_fields[], connect_request_fields[], disconnect_request_fields[];
extern const struct field volume_request_fields[], registry_auth_fields[];

#endif
