/* `docker compose up` attaches, then subscribes to events while it starts the containers. If one
 * exits before the subscription arrives, Compose waits for its `die` forever. dockerd starts too
 * slowly for that; here the subscription is backdated to the attach. */
#ifndef DOCKER_COMPOSE_EVENTS_H
#define DOCKER_COMPOSE_EVENTS_H

#include "docker/docker.h"

bool client_is_compose(struct req *r);

/* Call before the client gets its response. Ignores other clients. */
void compose_events_attached(struct req *r, const struct container *c);

/* The revision after which a subscription with these label filters (may be NULL) begins: that of
 * Compose's last attach to the project, once, or else `now`. */
int64_t compose_events_begin(struct req *r, const struct strs *labels, int64_t now);

#endif
