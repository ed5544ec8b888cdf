/* The portal's server side: its files (portal/) and its session. For everything else the page calls
 * the public APIs, which role/api.c mounts beside it. */
#ifndef WEB_PORTAL_H
#define WEB_PORTAL_H

#include "api/api.h"

struct listener portal_listener(struct api *api); /* to be mounted; it has no socket */

endpoint_fn portal_asset;

#endif
