/* Restores in place on the leader (model/volume/volume_restore.h). Private to store/. */
#ifndef STORE_RESTORE_H
#define STORE_RESTORE_H

#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_standby.h"
#include "store/cmd.h"

int restore_load(struct command_env *c, struct str volume, struct volume_restore *r,
                 struct err *e); /* 1: found */
/* `r` has what CMD_RESTORE_BEGIN takes, or for an undelete also its target, and becomes the record.
 */
int restore_begin(struct command_env *c, struct volume_restore *r, struct err *e);
int restore_put(struct command_env *c, const struct volume_restore *r, struct err *e);
void restore_end(struct command_env *c, struct volume_restore *r, struct str error);
int restore_switch(struct command_env *c, struct volume_restore *r, struct err *e); /* saves it */
int restore_forget(struct command_env *c, const struct volume *v, struct err *e);   /* it is gone */
/* Gives up those that have not switched to this node, lest they surprise anybody when it is back.
 */
int restores_node_lost(struct command_env *c, struct str node, struct err *e);
/* Resumes those that had switched there, and that a failover was to complete elsewhere. */
int restores_node_back(struct command_env *c, struct str node, struct err *e);

/* --- a whole project leaves a lost node (failover_set.c) --- */

/* As restore_begin() for `v`, and for the others of its project. */
int failover_set_begin(struct command_env *c, const struct volume *v, struct volume_restore *r,
                       struct err *e);
/* The same for all of r->with, in the removal of their lost node. */
int rescue_set_begin(struct command_env *c, struct volume_restore *r, struct err *e);
/* These concern the others of r->set. ETIME: one is still being unpacked. */
int failover_set_check_staged(struct command_env *c, const struct volume_restore *r, struct err *e);
int failover_set_switch(struct command_env *c, struct volume_restore *r, struct err *e); /* r too */
int failover_set_end(struct command_env *c, const struct volume_restore *failed, struct err *e);

/* --- the volume's containers, and those that share their namespaces (restore_users.c) --- */

#define RESTORE_UNWANTED "no container is waiting for it" /* why a failover is needless */

/* For a volume whose home is lost, or that has none. ENOSPC. */
int restore_choose_target(struct command_env *c, struct volume_restore *r, struct err *e);
int restore_take_target(struct command_env *c, struct volume_restore *r, struct str node,
                        struct err *e); /* of a failover, if that node would do */
/* The containers that a failover from s->home would move. `partner` is the node that one of their
 * other volumes would draw them to, or "". */
int restore_foresee(struct command_env *c, const struct volume_standby *s, struct migration *m,
                    struct str *partner, struct err *e);
/* For a failover to r->target. EBUSY: it would bring none of them back. EAGAIN: one is fenced. */
int restore_check_failover(struct command_env *c, struct volume_restore *r, bool lease_over,
                           struct err *e);
/* Begins to restore their anonymous volumes on the lost node, which nobody knows by name. */
int restore_anonymous_volumes(struct command_env *c, struct volume_restore *r, struct err *e);
/* Holds them all, and takes to the target what can leave a lost node; r->notes names the rest.
 * ETIME: one that must not run twice may still be running there. */
int restore_hold_users(struct command_env *c, struct volume_restore *r, struct err *e);
/* Of those that no other volume holds. */
int restore_release_users(struct command_env *c, const struct volume_restore *r, struct err *e);

/* --- the standby of a volume with failover=snapshot (cmd/standby.c) --- */

int standby_load(struct command_env *c, struct str volume, struct volume_standby *s,
                 struct err *e); /* 1: found */
/* The volume's newest snapshot or its options may have changed. */
int standby_refresh(struct command_env *c, struct str volume, struct err *e);
/* The node has more free disk space than before, so it may be tried again where it was full. */
int standbys_node_has_room(struct command_env *c, struct str node, struct err *e);

/* cmd/volume.c: saves a volume that was removed, under a name that is free. */
int volume_recreate(struct command_env *c, struct volume *v, struct err *e);
/* cmd/volume.c: saves it with a new home. A lost home sets its files aside when it is back. */
int volume_rehome(struct command_env *c, struct volume *v, struct str node, struct err *e);

#endif
