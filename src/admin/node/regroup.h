/* Finishes the changes of groups (model/node/group.h). The record of such work is the member
 * `former_group`, so it goes on whoever dies. */
#ifndef ADMIN_REGROUP_H
#define ADMIN_REGROUP_H

#include "api/background.h"

background_scan_fn regrouping_scan;

#endif
