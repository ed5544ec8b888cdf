/* Refuses the triton command of a release that does not fit this data center. */
#ifndef API_CLIENT_RELEASE_H
#define API_CLIENT_RELEASE_H

#include "api/api.h"

/* ENOTSUP, with the line that fetches this node's program. */
int api_refuse_client(struct req *r, struct err *e);

#endif
