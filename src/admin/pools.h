/* Address pools below /triton/v1/networks. */
#ifndef ADMIN_POOLS_H
#define ADMIN_POOLS_H

#include "api/api.h"

endpoint_fn admin_pools, admin_pool_add, admin_pool_show, admin_pool_remove;

#endif
