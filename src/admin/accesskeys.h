/* /triton/v1/accesskeys, for tenants too. */
#ifndef ADMIN_ACCESSKEYS_H
#define ADMIN_ACCESSKEYS_H

#include "api/api.h"

endpoint_fn admin_accesskeys, admin_accesskey_add, admin_accesskey_remove;

#endif
