/* Finds the newest readable copy of a volume apart from its node. The status, the alerts, refusals
 * and restores all ask here, so what is announced and what is done cannot differ. */
#ifndef STORE_VOLUME_COPY_H
#define STORE_VOLUME_COPY_H

#include "model/image.h"
#include "model/volume_copy.h"
#include "model/volume_snapshot.h"
#include "object/tree.h"

/* Zeroed, it asks what could be read now if the volume's node were gone. */
struct copy_query {
	struct strs without; /* ids of further nodes to take for gone */
	bool patient;        /* other nodes that are lost are expected back */
	bool restorable;     /* the standby of two copies does not count */
	bool unattended;     /* a failover takes a snapshot, even if another copy is newer */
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

/* The part of that which concerns backups. */
int volume_backup_copy(struct object_tree state, const struct volume *v, struct copy_query q,
                       struct volume_copy *out, struct err *e);

/* Whether each of its parts has a good copy within reach. 1, 0, -1. */
int snapshot_is_readable(struct object_tree state, const struct volume_snapshot *s,
                         struct copy_query q, struct err *e);

#endif
