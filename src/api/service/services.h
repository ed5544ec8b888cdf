/* Operations on the caller's services, secrets and configs, for every API. */
#ifndef API_SERVICE_SERVICES_H
#define API_SERVICE_SERVICES_H

#include "api/api.h"
#include "api/service/spec.h"
#include "model/service/service_progress.h"
#include "store/service/secret.h"

/* Those that are not being removed, by id. */
int services_read(struct req *r, struct view_txn *t, struct services *out, struct err *e);
/* By id, name or a prefix of the id. ENOENT; EINVAL if that is ambiguous. */
int service_find(struct req *r, struct view_txn *t, struct str ref, struct service *out,
                 struct err *e);
int service_tasks(struct arena *a, struct view_txn *t, const struct service *s, struct tasks *out,
                  struct err *e);
/* By id or a prefix of it, with its service. Errors as service_find(). */
int task_find(struct req *r, struct view_txn *t, struct str ref, struct service *s,
              struct task *out, struct err *e);

struct service_counts {
	int64_t running, desired, completed;
};
/* A task on a lost node does not run, whatever it has last reported. */
struct service_counts service_count(struct view_txn *view, const struct service *s,
                                    const struct tasks *tasks);

/* What a prune must leave, because a present or previous spec names it (named.c). The first gives
 * each such one among `volumes` a user. */
int services_need_volumes(struct req *r, struct view_txn *t, const struct volumes *volumes,
                          struct users *users, struct err *e);
bool services_need_network(const struct services *all, struct str id);

/* Returns whether `v` has the files that a global service keeps on one node, with scope=node. They
 * are of no use on another. */
bool volume_is_of_global_service(struct view_txn *t, const struct volume *v);

/* The slots of a project's service whose task has ended with status 0 and is not to be restarted.
 * They are done, and no fault. A server is never done, so a service with a published port or a
 * route has none. Nor has one under Swarm's rules, which has jobs for that. */
int64_t service_finished_slots(const struct service *s, const struct tasks *tasks);

/* Whether its deploy has come to an end, and to which (progress.c). */
int service_progress_read(struct view_txn *t, struct arena *a, const struct service *s,
                          struct service_progress *out, struct err *e);

/* Creates a service, or updates `old`, of which the client has read `version`. An image that the
 * account lacks is pulled with the credentials in `pull`. Adds to q->create.warnings. Blocks until
 * the spec is stored, not until its tasks run. */
int api_service_put(struct req *r, const struct service *old, int64_t version,
                    struct service_request *q, struct pull_call *pull, struct str *id,
                    struct err *e);
/* All of that but the command. */
int api_service_prepare(struct req *r, const struct service *old, struct service_request *q,
                        struct pull_call *pull, struct service_put *put, struct err *e);
int service_roles_relax(struct req *r, struct service_request *q, struct err *e);
/* The container of its tasks. The names of its volumes keep their placeholders. */
int service_container_plan(struct req *r, struct service_request *q, struct container *out,
                           struct err *e);
/* Its first half: all checks, the image, and put->template.container. Stores no service. */
int api_service_plan(struct req *r, const struct service *old, struct service_request *q,
                     struct pull_call *pull, struct service_put *put, struct err *e);
int api_service_rollback(struct req *r, const struct service *s, int64_t version, struct err *e);
int api_service_remove(struct req *r, const struct service *s,
                       struct err *e); /* until it is gone */
/* The same for a client that removes a whole stack, one service after the other (removal.c). */
int api_stack_service_remove(struct req *r, const struct service *s, struct err *e);

/* --- image.c --- */

/* "app:latest" for "docker.io/library/app:latest@sha256:...". An image id stays as it is. */
struct str service_image_tag(struct arena *a, struct str name);

/* Sets `*id`, and may pull and add warnings to `q`. `old` is NULL for a new service. A spec that
 * the client has only read and returned, as `service scale` does, keeps its image even if the tag
 * has moved; one `from_file` does not. */
int service_image_resolve(struct req *r, const struct service *old, struct service_request *q,
                          bool from_file, struct pull_call *pull, struct str *id, struct err *e);

/* Waits for the second copies of the images that it mounts. */
int service_mounts_replicate(struct req *r, const struct container *c, struct service_request *q,
                             struct err *e);
/* What to look up for the spec's image: its name, or the id to which a deploy has pinned that. */
struct str service_image_reference(struct arena *a, const struct service_request *q);

/* --- secrets.c --- */

/* What users' rules call them. */
static inline const char *secret_collection(bool is_config)
{
	return is_config ? "configs" : "secrets";
}

/* Creates one, or with put->id updates it. `plain` is empty to keep the bytes; a secret's are
 * sealed and then wiped. Blocks until it is stored, not until its services have rolled. */
int api_secret_put(struct req *r, struct secret_put *put, struct str plain, struct str *id,
                   struct err *e);

/* Gives `c`, whose mounts are planned, the files that the spec names, without revisions. */
int secret_files_plan(struct req *r, const struct service_request *q, struct container *c,
                      struct err *e);

/* --- schedule.c --- */

/* Fills in q->spec what the labels triton.schedule* say. */
int service_schedule_read(struct service_request *q, struct err *e);
int schedule_label_check(struct arena *a, struct pair label, struct err *e);

/* --- labels.c --- */

/* Adds a warning to `q` for each label that is misspelt, misplaced or without effect. */
void service_labels_warn(struct arena *a, struct service_request *q);

#endif
