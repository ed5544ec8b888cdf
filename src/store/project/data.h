/* Which volumes hold a project's data, and what a restore would put into them. Plans and commands
 * both ask here. Results live in state.a. */
#ifndef STORE_PROJECT_DATA_H
#define STORE_PROJECT_DATA_H

#include "model/image/image.h"
#include "model/volume/volume_copy.h"
#include "store/project/read.h"

struct volume_use {
	struct str stack; /* empty if the user belongs to none */
	struct str user;  /* "service NAME" or "container NAME" */
	struct str place; /* SERVICE:PATH, as a Compose file has them */
	bool writes, is_external;
	struct str run_of; /* the project, if `docker compose run` has made the container */
};

struct used_volume {
	struct volume volume;
	struct str project; /* that its labels or its name give */
	LIST_OF(struct volume_use) uses;
};
DEFINE_LIST(used_volumes, struct used_volume);

/* All of the account's volumes, for any number of projects. */
int used_volumes_read(struct object_tree state, struct str account, struct used_volumes *out,
                      struct err *e);

struct project_volume {
	struct volume volume;
	struct strs places;
	struct str other_user;   /* somebody outside the project who mounts it, if any */
	struct str other_writer; /* likewise, who writes to it or whose it is */
	bool has_files;          /* of which a snapshot can be taken */
	bool is_own;             /* it is removed with the project */
};
DEFINE_LIST(project_volumes, struct project_volume);

/* Those that it has made or that its services mount, but not the account's tree. */
struct project_volumes project_volumes_of(struct arena *a, const struct used_volumes *all,
                                          const struct project_record *p);
int project_volumes_get(struct object_tree state, const struct project_record *p,
                        struct project_volumes *out, struct err *e);

/* The projects whose own volume this is, or would be if nobody else used it. It may have been
 * removed. `whole` is the one with scope=node to which it belongs, or else the same. */
int volume_owners_read(struct object_tree state, const struct volume *v, const struct volume *whole,
                       struct strs *out, struct err *e);

/* The writable paths of the account's tree that these services bind. */
struct strs members_tree_paths(struct arena *a, const struct stack_members *members);

bool volume_snapshot_exists(struct object_tree state, struct str account, struct str volume,
                            struct str label);
/* Those of the record that have not expired, and lack none of their volumes. */
struct project_snapshots project_snapshots_of(struct object_tree state,
                                              const struct project_record *p, int64_t now_ns);

struct restore_plan {
	struct str source;              /* in the words of a message */
	struct str backup;              /* its name, if that is the source */
	struct field_time taken, until; /* each volume was saved between the two */
	int64_t release;
	int64_t deployed_meanwhile; /* a release to which the data may belong just as well, or 0 */
	struct strs volumes;
	struct strs notes; /* on what stays as it is */
};

/* With an empty label, from the scheduled backup. ENOENT. */
int restore_plan_make(struct object_tree state, const struct project_record *p, struct str label,
                      struct restore_plan *out, struct err *e);

#endif
