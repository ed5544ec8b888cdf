/* /triton/v1/storage: the object store for operators. */
#ifndef ADMIN_STORAGE_H
#define ADMIN_STORAGE_H

#include "api/api.h"

endpoint_fn admin_storage_show, admin_storage_set, admin_storage_bucket, admin_storage_check;

#endif
