/* What `triton portal` and the operator's pages call. */
#ifndef ADMIN_PORTAL_H
#define ADMIN_PORTAL_H

#include "api/api.h"

endpoint_fn admin_portal_link, admin_portal_sign_out; /* for every caller */
endpoint_fn admin_containers, admin_events;           /* overview.c */

#endif
