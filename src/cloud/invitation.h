/* The one request of a stranger that changes the state: it answers an invitation. */
#ifndef CLOUD_INVITATION_H
#define CLOUD_INVITATION_H

#include "cloud/cloud.h"

int cloud_invitation_use(struct req *r, struct err *e);

#endif
