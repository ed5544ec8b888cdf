/* Volumes with two copies on the leader (model/volume/drbd_volume.h). Private to store/. */
#ifndef STORE_DRBD_VOLUME_H
#define STORE_DRBD_VOLUME_H

#include "model/volume/drbd_volume.h"
#include "model/volume/migration.h"
#include "store/cmd.h"

int drbd_volume_load(struct command_env *c, struct str account, struct str volume,
                     struct drbd_volume *m, struct err *e); /* 1: found */
int drbd_volume_save(struct command_env *c, const struct drbd_volume *m, struct err *e);
int drbd_volumes_load(struct command_env *c, struct drbd_volumes *all, struct err *e);

/* --- which nodes have the copies (store/volume/drbd_volume_nodes.c) --- */

bool node_has_drbd(struct command_env *c, struct str node);
/* For a new volume: refuses copies=2 where the data center cannot give that. */
int drbd_volume_check_new(struct command_env *c, const struct volume *v, struct err *e);
/* For a volume that has got its first home. */
int drbd_volume_create(struct command_env *c, const struct volume *v, struct err *e);
/* Nothing for other volumes. The nodes delete their copies, unless the home is lost. */
int drbd_volume_drop(struct command_env *c, const struct volume *v, struct err *e);
/* For a restore that has given the volume another home. Without DRBD there, or a standby, the files
 * are restored all the same. */
int drbd_volume_rehome(struct command_env *c, const struct volume *v, struct err *e);
/* For a restore that has put new files on the home. They get a new image if the old one is kept. */
int drbd_volume_renew(struct command_env *c, const struct volume *v, struct err *e);
/* For an undelete that has put an image with a file system on the home, under this id. */
int drbd_volume_adopt(struct command_env *c, const struct volume *v, struct str id, struct err *e);
struct str drbd_volume_restore_target(struct command_env *c, struct str volume); /* "": any */
/* ENOSPC unless `node` can become the standby. */
int drbd_volume_check_standby(struct command_env *c, const struct drbd_volume *m, struct str node,
                              struct err *e);
/* Neither saves `m`. ENOSPC: no other node can be the standby. */
int drbd_volume_set_standby(struct command_env *c, struct drbd_volume *m, struct str node,
                            struct err *e);
int drbd_volume_replace_standby(struct command_env *c, struct drbd_volume *m, struct err *e);
/* EBUSY if a DRBD volume has this port: publishing it would redirect DRBD's connections. */
int drbd_port_check(struct command_env *c, struct str proto, int64_t port, struct err *e);

/* --- changes of the home (cmd/mirror.c) --- */

/* Whether the volume could fail over to `node` now. */
bool drbd_volume_can_follow(struct command_env *c, const struct volume *v, struct str node);
/* A restore has put new files on the home, from which it makes a new file system. */
int drbd_volume_refill(struct command_env *c, const struct volume *v, struct err *e);
/* Before the node's volumes are dropped: it is nobody's standby any more. With `hand_over`, its
 * own standbys take over what they can. */
int drbd_volumes_forget_node(struct command_env *c, struct str node, bool hand_over, struct err *e);

/* In a migration, such a volume is not copied: its standby becomes the home. */
/* "": any */
struct str drbd_volumes_move_target(struct command_env *c, const struct migration *m);
int drbd_volumes_move_check(struct command_env *c, const struct migration *m, struct err *e);
int drbd_volumes_move_prepare(struct command_env *c, const struct migration *m, struct err *e);
/* Before v->node changes. EAGAIN: the copy there is not current. */
int drbd_volume_move_switch(struct command_env *c, const struct volume *v, struct str target,
                            struct err *e);

#endif
