/* What commands do to a project (model/project/project.h). Private to store/. Functions that take a
 * record change it, and the caller saves it. */
#ifndef STORE_PROJECT_PROJECT_H
#define STORE_PROJECT_PROJECT_H

#include "model/project/operation.h"
#include "model/service/secret.h"
#include "model/volume/volume_restore.h"
#include "store/cmd.h"
#include "store/project/read.h"
#include "store/volume/places.h"

/* --- cmd/project.c --- */

int project_save(struct command_env *c, struct project_record *p, struct err *e);
int project_delete(struct command_env *c, struct project_record *p, struct err *e);
int project_create(struct command_env *c, struct str name, struct project_record *p, struct err *e);
/* Retires a project without services, and deletes a record that has nothing to remember. */
int project_save_or_retire(struct command_env *c, struct project_record *p, struct err *e);
int deploy_sizes_check(const struct deploy_begin *q, struct err *e);
struct str sender_login(struct command_env *c);
/* Removes the configs in which the client of 0.6.0 kept its history and its lock. */
int project_configs_remove(struct command_env *c, struct str project, struct err *e);

/* Ends its releases, but for those of its snapshots, and the deploy that is under way. */
int project_retire(struct command_env *c, struct project_record *p, struct err *e);
/* A project retires with its last service, as after `docker stack rm`. */
int project_follow_removal(struct command_env *c, const struct service *s, struct err *e);

/* --- queue.c --- */

/* EBUSY unless `holder` has its lock. */
int project_load_locked(struct command_env *c, struct str name, struct str holder,
                        struct project_record *out, struct err *e);
bool project_is_locked(const struct command_env *c, const struct project_record *p);
int project_refuse_busy(struct str name, struct str holder, struct err *e);
int project_unlock(struct command_env *c, struct project_record *p, struct err *e); /* and saves */

/* --- cmd/operation.c --- */

int operation_save(struct command_env *c, struct operation *op, struct err *e);
/* The one that has the project's lock, and its request. EINVAL if a client has that. */
int operation_load_running(struct command_env *c, const struct project_record *p,
                           struct operation *op, struct operation_request *request, struct err *e);
/* `asked` is that of its request. */
struct deploy_begin deploy_of_operation(struct command_env *c, const struct operation *op,
                                        const struct deploy_begin *asked);
/* Deletes those with lower numbers that have ended. */
int operations_trim(struct command_env *c, struct str project, int64_t below, struct err *e);
/* Ends the one that runs, once the project is gone. */
int operation_follow_removal(struct command_env *c, struct str project, struct err *e);

/* --- releases.c --- */

struct stack_digests {
	struct str specs; /* of all that their specs say */
	struct str code;  /* of their containers alone */
};
struct stack_digests stack_digests_of(struct arena *a, const struct stack_members *members);
/* Adds the images that hold the versions of a service's writable binds. They are not mounted; a
 * label has their paths. */
void versions_need(struct arena *a, const struct container *template, struct strs *images);

/* Makes the current release of these services, with the author, commit and inputs of `deploy`.
 * Without inputs, it gets those of the one before. */
int release_add(struct command_env *c, struct project_record *p,
                const struct stack_members *members, const struct deploy_begin *deploy,
                struct err *e);
/* The same for the services as they are, if they have been changed since the last deploy. */
int release_add_drift(struct command_env *c, struct project_record *p, struct err *e);
/* These two write and delete RELEASE_FORMER. */
int former_release_keep(struct command_env *c, struct project_record *p,
                        const struct release_record *last, struct err *e);
int former_release_drop(struct command_env *c, struct project_record *p, struct err *e);
/* Notes these services as those that a deploy has left. */
void project_settle(struct command_env *c, struct project_record *p,
                    const struct stack_members *members);
/* Begins a period if the current release has changed. */
void release_periods_follow(struct command_env *c, struct project_record *p);
/* Gives up all releases but the current one, the previous one, the newest `kept`, and those that a
 * restore would need. With `kept` 0, nothing is kept for a backup. */
int releases_trim(struct command_env *c, struct project_record *p, size_t kept, struct err *e);
int releases_drop(struct command_env *c, struct project_record *p, struct err *e); /* all of them */

/* EINVAL if a kept release needs this secret or config, which a deploy has made. ETXTBSY if its
 * project is retired, so that only a snapshot does. */
int releases_check_secret(struct command_env *c, const struct secret *s, struct err *e);

/* Before a network is removed. The kept releases that need it have its name from then on, and so
 * take its successor. EPERM for a user. */
int releases_leave_network(struct command_env *c, const struct network *n, struct err *e);

/* --- garbage.c --- */

/* Removes the secrets, configs and images that deploys have made, and that nothing needs. `names`
 * are the services whose images count, as the Compose file calls them. */
int project_collect_garbage(struct command_env *c, struct str project, const struct strs *names,
                            struct err *e);
/* The same for a project that is removed, with the images' usual names and the build's cache. */
int project_remove_images(struct command_env *c, const struct project_record *p, struct err *e);
/* Those of the services that run, and of the kept releases. */
int project_service_names(struct command_env *c, struct str project, struct strs *out,
                          struct err *e);

/* --- bound_data.c --- */

/* Points the binds below /deploy/PROJECT at the volume that holds them. Returns how many have
 * changed, or -1. */
int project_binds_route(struct command_env *c, struct mount_points *mounts, struct err *e);
/* At the switch of the restore that takes a project's files out of the tree. */
int project_leave_tree(struct command_env *c, const struct volume_restore *r, struct err *e);

/* --- layout.c --- */

/* The node that the deploy has planned for a volume, if that is still open; else "". */
struct str project_planned_home(struct command_env *c, const struct project_record *p,
                                struct str volume);

/* --- snapshots.c --- */

/* Lists those of its volumes that have a snapshot with this label, with the current release. */
int project_snapshot_add(struct command_env *c, struct project_record *p, struct str label,
                         struct err *e);

/* --- copy.c --- */

/* EBUSY for a copy whose data has not arrived. */
int copy_confirm_filled(struct command_env *c, struct project_record *p, struct err *e);
/* EPERM if this is a service of a copy, and would reach beyond it. */
int copy_check_service(struct command_env *c, const struct service_put *q, struct err *e);
/* The same for a container of such a service that is to join the network. */
int copy_check_connect(struct command_env *c, const struct container *ct, struct str network,
                       struct err *e);

/* --- removal.c --- */

/* Once its removal can no longer be undone, a project loses its former release with the variables.
 * For those that had the removed volume `gone`; with NULL, for all of the data center. */
int removed_projects_forget(struct command_env *c, const struct volume *gone, struct err *e);

/* At the end of a data center's restore. The data of copies is in no backup, so their tasks would
 * wait for the old nodes for ever. */
int copies_remove_unrestored(struct command_env *c, struct err *e);

#endif
