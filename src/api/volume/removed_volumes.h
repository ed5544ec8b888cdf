/* What can truthfully be said about removed volumes (model/volume/removed_volume.h). */
#ifndef API_REMOVED_VOLUMES_H
#define API_REMOVED_VOLUMES_H

#include "api/api.h"
#include "model/volume/volume_restore.h"

/* Of all accounts. The old copies of moves do not count, since their volumes have those files. */
int64_t removed_count_on(struct view_txn *t, struct str node);

/* Whether the node's disk is so full that the account gives up those that it has there. */
bool api_pays_for_room(struct req *r, struct str account, struct str node);

/* Says why the caller's newest removed volume with this name or id was given up, if that happened
 * at or after `since_ns` and the event is still there. Otherwise it is empty. */
struct str api_removed_why_gone(struct req *r, struct str ref, int64_t since_ns);

/* Fills in `unkept` of a restore that has just begun, or has ended. */
void api_restore_check_kept(struct req *r, struct volume_restore *restore);

#endif
