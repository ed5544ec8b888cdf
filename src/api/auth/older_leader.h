/* Until every node has RECORDS_GATE, the leader may be of a release without the gate
 * (store/gate/gate.h), which relies on the API for rights and for the door's limits. So long, the
 * API puts the gate's questions itself. It sees only the request, and so asks for the rights to all
 * of a new spec. Each call does nothing once the upgrade is complete. */
#ifndef API_AUTH_OLDER_LEADER_H
#define API_AUTH_OLDER_LEADER_H

#include "api/api.h"

/* `c` is a planned container, or the template of a service. EPERM. */
int older_leader_check(struct req *r, const struct container *c, struct err *e);

/* Must the leader be told that the caller may not change the schedules of these volumes? */
bool older_leader_keeps_schedules(struct req *r, const struct mount_points *mounts);

#endif
