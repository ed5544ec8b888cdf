/* After a backup's state is restored, an instance is on a node that no longer exists. The api role
 * that is given its disk (admin/backup/backup_load.c) takes these steps, which can be repeated:
 *
 *   place    chooses a node, and changes nothing. The disk is then unpacked there
 *   switch   moves the instance there, and holds it. The disk is then put in place
 *   release  ends the hold */
#ifndef MODEL_DISK_RESTORE_H
#define MODEL_DISK_RESTORE_H

#include "model/container/container.h"

struct disk_restore {
	struct str id, action;
	struct str node; /* in the result of `place`: empty if the instance has its disk */
};
extern const struct field disk_restore_fields[];

/* Whether backups hold its writable layer: that of a system container or a VM. */
bool container_has_disk(const struct container *c);

#endif
