/* The routes of `triton volume` and `triton node drain --move-data`. Every account may use the
 * former for itself; an operator names another with ?account=LOGIN. */
#ifndef ADMIN_VOLUMES_H
#define ADMIN_VOLUMES_H

#include "api/api.h"

endpoint_fn admin_volumes, admin_volume_move, admin_moves, admin_move_show, admin_move_act,
	admin_evacuate;

#endif
