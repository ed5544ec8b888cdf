/* Removed volumes on the leader (model/volume/removed_volume.h). Private to store/. */
#ifndef STORE_REMOVED_H
#define STORE_REMOVED_H

#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "store/cmd.h"

/* These record that `v` is about to leave its files on v->node. They do nothing for a volume that
 * has none. */
int removed_keep(struct command_env *c, const struct volume *v, const char *reason, struct err *e);
int removed_keep_lost(struct command_env *c, const struct volume *v, struct str successor,
                      struct err *e);
int removed_keep_moved(struct command_env *c, const struct volume *v, const struct migration *m,
                       struct err *e);
bool volume_has_files(const struct volume *v); /* of its own, that are worth keeping */
/* The same for the writable layer of a container that leaves its lost node. `key` gets that of the
 * record, if there is one. */
int removed_keep_container(struct command_env *c, const struct container *ct, struct str *key,
                           struct err *e);
bool removed_has_expired(struct command_env *c, const struct removed_volume *it);

/* The caller's removed volumes with these ids. ENOENT. */
int removed_load(struct command_env *c, const struct strs *ids, struct removed_volumes *out,
                 struct err *e);
/* Finds the one that is the image of this DRBD volume. 1: found. */
int removed_find_copy(struct command_env *c, struct str account, struct str copy,
                      struct removed_volume *out, struct err *e);
/* The name of the volume that an undelete is making of it, or "". */
struct str removed_claimant(struct command_env *c, const struct removed_volume *it);

/* Gives up as many as it takes to keep the account's within its disk limit. */
int removed_trim(struct command_env *c, struct str account, struct err *e);
/* Gives up the old copies that this move has left. */
int removed_forget_move(struct command_env *c, const struct migration *m, struct err *e);
/* EBUSY while the node has one that its owner may still want back. */
int removed_check_node(struct command_env *c, const struct node *n, struct err *e);
/* 1: there are more. */
int removed_forget_node(struct command_env *c, struct str node, struct err *e);

/* Keeps the old copies of that move from every purge that nobody has asked for, or ends that. */
int removed_set_unchecked(struct command_env *c, const struct migration *m, bool unchecked,
                          struct err *e);

int keep_removed_set(struct command_env *c, struct str value, struct err *e);

#endif
