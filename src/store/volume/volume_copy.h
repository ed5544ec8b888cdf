/* Finds the newest readable copy of a volume apart from its node. These rules hold for all data:
 *
 * 1. Lasting data (store/volume/lasting.h) gets default snapshots. It is deleted only by its owner,
 * or by a forced removal of its node that has named it.
 * 2. A copy belongs to a volume_id(), not to a name. The id survives moves and restores, and
 *    follows the files through an undelete under the same name.
 * 3. A copy counts only if all of it is within reach without the volume's node. A node that is
 *    lost is out of reach, and so is one that is silent while there is no quorum.
 * 4. A backup of the schedule counts from when it has been read back until damage is found, and
 *    in a former bucket until the new destination has one. A backup in any other repository is
 *    `manual`, and never displaces a copy that triton can restore.
 * 5. A copy is as old as its beginning. A snapshot of files that a restore has discarded is none,
 *    until an undelete brings them back.
 * 6. Only volume_newest_copy() chooses. The status, plans, refusals, failovers and restores all
 *    ask it. A restore records the copy by its name, and installs that one or changes nothing.
 *    Where a failover may come before a removal, the plan names the older of their copies.
 * 7. Retention never deletes the newest copy of a volume whose node is lost, or the source of a
 *    restore. Of the newest default snapshot, a full disk gives up only its own copy.
 * 8. A project fails over to the newest instant of which all its volumes have a snapshot. After the
 *    loss of its node, a restore too takes no snapshot whose counterparts are out of reach, unless
 *    there is nothing else.
 * 9. A failover takes a snapshot even if the backup is a little newer. If newer snapshots are out
 * of reach or long overdue, the backup counts instead, and the failover does not happen.
 */
#ifndef STORE_VOLUME_COPY_H
#define STORE_VOLUME_COPY_H

#include "model/image/image.h"
#include "model/volume/volume_copy.h"
#include "model/volume/volume_snapshot.h"
#include "object/tree.h"

/* Zeroed, it asks what could be read now if the volume's node were gone. */
struct copy_query {
	struct strs without; /* ids of further nodes to take for gone */
	bool patient;        /* other nodes that are lost are expected back */
	bool restorable;     /* the standby of two copies does not count */
	bool unattended;     /* as for a failover, by the rules 8 and 9 */
	bool snapshots;      /* only those count, and also their parts on the volume's own node.
	                        Rule 9 may still give the backup */
};

/* `out` lives in state.a. */
int volume_newest_copy(struct object_tree state, const struct volume *v, struct copy_query q,
                       struct volume_copy *out, struct err *e);

/* The command that brings a restorable copy back, for the volume's account to send. */
struct copy_restore {
	int cmd;
	const struct field *fields;
	const void *payload;
};
struct copy_restore volume_copy_restore(struct arena *a, const struct volume *v,
                                        const struct volume_copy *copy);

/* The copy that a restore has taken, or is taking. */
struct volume_restore;
struct volume_copy volume_copy_of_restore(const struct volume_restore *r);

/* The part of that which concerns backups. */
int volume_backup_copy(struct object_tree state, const struct volume *v, struct copy_query q,
                       struct volume_copy *out, struct err *e);

/* Whether each of its parts has a good copy within reach. 1, 0, -1. */
int snapshot_is_readable(struct object_tree state, const struct volume_snapshot *s,
                         struct copy_query q, struct err *e);

#endif
