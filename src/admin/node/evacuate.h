/* Begins the migrations that take containers and volumes off their nodes. */
#ifndef ADMIN_EVACUATE_H
#define ADMIN_EVACUATE_H

#include "api/api.h"
#include "model/volume/migration.h"

/* For those with these keys. It may be repeated: it leaves alone what moves already, or whose move
 * has just failed. */
int evacuate_these(struct req *r, const struct strs *keys, struct evacuation *out, struct err *e);

#endif
