/* The data center's setting door-source: whether containers see the door at an address of their own
 * network (overlay/door_source.h), or at one of the uplinks, as before the setting existed. */
#ifndef STORE_DOOR_SOURCE_H
#define STORE_DOOR_SOURCE_H

#include "store/view.h"

#define DOOR_SOURCE_PRIVATE "private"
#define DOOR_SOURCE_UPLINK  "uplink"

struct command_env;
int door_source_set(struct command_env *c, struct str value, struct err *e);

bool door_source_is_private(struct view_txn *t);

#endif
