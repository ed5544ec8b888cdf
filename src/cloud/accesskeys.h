/* /my/accesskeys and /my/users/USER/accesskeys. */
#ifndef CLOUD_ACCESSKEYS_H
#define CLOUD_ACCESSKEYS_H

#include "cloud/cloud.h"

endpoint_fn cloud_accesskey_list, cloud_accesskey_get, cloud_accesskey_add, cloud_accesskey_delete;

#endif
