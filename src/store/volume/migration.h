/* Migrations on the leader (model/volume/migration.h). Private to store/. */
#ifndef STORE_MIGRATION_H
#define STORE_MIGRATION_H

#include "model/volume/migration.h"
#include "store/cmd.h"

/* Before a volume's files are replaced: aborts its move if the source is lost, else EBUSY. */
int migrations_make_way(struct command_env *c, struct str volume, struct err *e);
/* A shutdown has little time, so a move there waits for no other volume of its project. This gives
 * each of those a move of its own, and adds their names to `volumes`. */
int migration_lead_project(struct command_env *c, struct str id, struct strs *volumes,
                           struct err *e);
int migrations_forget_node(struct command_env *c, struct str node, struct err *e);

/* --- the containers and volumes that move together (migration_group.c) --- */

/* The parts of container_fields that tie a container to others. */
extern const struct field container_tie_fields[];
/* A restart whose start waits: ports stay taken, and --rm does not strike. */
void container_set_held(struct container *ct, bool held);

/* Fills in m->volumes, m->containers and m->bystanders. EINVAL or EBUSY names what cannot move. */
int group_collect(struct command_env *c, struct migration *m, struct err *e);
/* ENOSPC unless m->target takes them all. Changes nothing. */
int group_check_target(struct command_env *c, struct migration *m, struct err *e);
int group_choose_target(struct command_env *c, struct migration *m, struct err *e);
/* Makes a node with other volumes of the group's project the target, if one takes them. */
bool group_joins_project(struct command_env *c, struct migration *m);
/* For a trial: puts the containers and volumes on the target, and stops nothing. */
int group_rehearse(struct command_env *c, struct migration *m, struct err *e);
/* Stops the containers and keeps new ones off the volumes, or ends that. */
int group_hold(struct command_env *c, struct migration *m, bool on, struct err *e);
int group_switch(struct command_env *c, struct migration *m, struct err *e);

/* --- migration_users.c --- */

/* Returns whether a user of the volume can stay out of the group. */
bool user_is_bystander(struct command_env *c, const struct migration *m, const struct container *ct,
                       const struct volume *v);
/* Adds to m->restarts, and sets m->waiting until all that must stop can do so without harm. */
int users_prepare(struct command_env *c, struct migration *m, const struct served_mounts *served,
                  struct err *e);
/* Gives its tasks back to the planner, when they are held or the attempt has ended. */
int users_end_wait(struct command_env *c, struct migration *m, bool held, struct err *e);

/* --- cmd/volume.c --- */

int volume_load(struct command_env *c, struct str name, struct volume *v,
                struct err *e); /* ENOENT */
int volume_save(struct command_env *c, const struct volume *v, struct err *e);
int volume_check_not_held(const struct volume *v, struct err *e); /* EBUSY */
/* ENOSPC unless the node exists and is neither lost nor drained. */
int node_check_open(struct command_env *c, struct str id, struct str *name, struct err *e);

#endif
