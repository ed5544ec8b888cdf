/* A GET from the door's container to the outside, through the node's proxy if it has one. */
#ifndef DOOR_FETCH_H
#define DOOR_FETCH_H

#include "http/client.h"

/* Returns the status, or -1. Only 200 comes with a body, of at most `max` bytes. Blocks. */
int door_fetch(struct arena *a, struct str address, struct tls_trust trust, size_t max,
               struct str *body, struct err *e);

#endif
