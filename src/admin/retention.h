/* /triton/v1/retention: how much of its services' logs an account keeps. */
#ifndef ADMIN_RETENTION_H
#define ADMIN_RETENTION_H

#include "api/api.h"

endpoint_fn admin_retention_show, admin_retention_set;

#endif
