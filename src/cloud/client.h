/* GET /--client/{platform}: this node's own program, for colleagues and CI. It needs no key, since
 * whoever asks has no program to sign with yet. */
#ifndef CLOUD_CLIENT_H
#define CLOUD_CLIENT_H

#include "http/server.h"

/* Call it before the process is confined. After a failure, the route answers with an error. */
void cloud_client_open(void);
int cloud_client(struct req *r, struct err *e);

#endif
