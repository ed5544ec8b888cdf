/* A project's failover switch. While it is on, each of its lasting volumes has the option
 * OPTION_PROJECT_FAILOVER beside whatever schedule its owner has given it
 * (model/volume/volume_snapshot.h). Their standbys share a node (gather.h), and they fail over
 * together (store/volume/failover_set.c). */
#ifndef STORE_PROJECT_FAILOVER_H
#define STORE_PROJECT_FAILOVER_H

#include "model/volume/removed_volume.h"
#include "store/project/read.h"

#define FAILOVER_MANAGERS_MIN 3

/* Whether the switch of this project would cover it. One with two copies fails over anyway. */
bool failover_covers(const struct volume *v, struct str project);
/* EINVAL if the data center has too few managers to outvote a lost one. */
int failover_check_managers(struct object_tree state, struct err *e);

/* The files that the project's failovers have left on their old homes. Each has a label. */
int lost_writes_read(struct object_tree state, struct str account, struct str project,
                     struct removed_volumes *out, struct err *e);

struct str lost_writes_command(struct arena *a, const struct removed_volume *it); /* to get them */

/* --- for other commands --- */

struct command_env;
/* Gives a volume that is about to be created the option, or takes it away, as its project has it.
 */
int failover_admit(struct command_env *c, struct volume *v, struct err *e);
/* Labels the files that a covered volume leaves on its lost node, like the others of that outage.
 */
int lost_writes_label(struct command_env *c, struct removed_volume *it, struct err *e);

#endif
