/* A project is an application that `triton deploy` has made. Plain data; nothing blocks.
 *
 *     project/<account>/<name>             struct project_record
 *     release/<account>/<name>/<number>    struct release_record, while it can be run again
 *
 * Operations change it (model/project/operation.h).
 *
 * Invariants. The file behind each one upholds it, and test/projects checks them all.
 *
 * 1. What a deploy makes belongs to one project. No project comes to write another's volume, unless
 *    it declares that as external, or takes its host name (store/project/claims.c).
 * 2. A release never changes. The leader makes it from the services as they are, so it has only
 *    what the gate has admitted. Going back names a release, whose services get the rights of their
 *    authors. What the kept releases need cannot be removed (store/project/releases.c).
 * 3. The writable binds of paths in the folder are in the project's own volume, to which
 *    /deploy/NAME in the account's tree leads (store/project/bound_data.c and tree_paths.h).
 * 4. What is missing on the laptop is no order to delete (deploy/merge.c and tool/deploy/inputs.c).
 * 5. The plan compares with the files, routes and ports that are there (deploy/checkout.c).
 * 6. A key that is limited to host names touches only the projects of those names
 *    (store/gate/project.c).
 * 7. A restore changes nothing until all its volumes are unpacked and verified. Then they and the
 *    current release change in one transaction (store/project/restore.c).
 * 8. A copy shares no volume and no network, publishes no port, runs no schedule, is in no backup,
 *    and reaches nothing outside unless it is online (store/project/copy.c).
 * 9. Its volumes share one node, unless a constraint or a lack of room divides them
 *    (store/project/places.h). */
#ifndef MODEL_PROJECT_H
#define MODEL_PROJECT_H

#include "model/service/service.h"

#define KEY_PROJECT "project"
#define KEY_RELEASE "release"
/* deploying/<account>/<name>: struct deploy_begin, for nodes of 0.8.0 (store/project/mixed.h) */
#define KEY_DEPLOYING "deploying"

#define PROJECT_NAME_MAX     48 /* leaves room in the names of its secrets */
#define PROJECTS_PER_ACCOUNT 1000
#define RELEASES_KEPT        5
#define RELEASES_LISTED      100
#define RELEASE_SPECS_MAX    (1000 << 10) /* bytes of JSON */
#define RELEASE_INPUTS_MAX   (64 << 10)
#define PROJECT_VOLUMES_MAX  32 /* that a restore or a copy unpacks side by side */
#define SNAPSHOTS_BY_HAND    50 /* of one project */
#define SNAPSHOTS_AUTOMATIC  20
#define DEPLOY_LEASE_SECONDS 15 /* for which a lock holds without a renewal */
#define PROJECT_WAITERS_MAX  8  /* clients that wait for the lock */

/* On the secrets and configs that a deploy has made. Their bytes never change. */
#define LABEL_DEPLOY_CONTENT "deploy.triton.version"
/* On a container: JSON with the version that belongs at each writable path that it binds. */
#define LABEL_DEPLOY_FILES "deploy.triton.files"
/* On an image that holds a version of a bound path: the project's name. */
#define LABEL_FILES_OF "deploy.triton.files-of"
/* On a volume of a copy: the copy's name. */
#define LABEL_COPY "deploy.triton.copy"
/* On a network: its containers answer the door, but open no connection to the outside. */
#define LABEL_OFFLINE "deploy.triton.offline"

/* How the label begins under which a copy gets the files that a failover has left behind. */
#define LOST_WRITES_LABEL "lost-writes."

/* A release names its images as PROJECT-SERVICE:deploy-ID and triton-files:PROJECT.ID. */
#define PINNED_TAG       "deploy-"
#define PINNED_DIGITS    12
#define FILES_REPOSITORY "triton-files"

/* A project of 0.6.0 has its history in a config, whose name begins with the project's. The client
 * of that release has its lock in another. */
#define CONFIG_OF_HISTORY ".deploy-history"
#define CONFIG_OF_LOCK    ".deploy-lock"

struct release_entry {
	int64_t number;    /* from 1 */
	struct str author; /* a login; empty if the services were changed outside a deploy */
	struct field_time created;
	struct str commit;
	bool kept; /* it has a record */
};
extern const struct field release_entry_fields[];

/* It has been the current release from that time until the next period. */
struct release_period {
	int64_t number;
	struct field_time since;
	struct field_time began; /* its deploy, whose migrations ran before `since` */
};

/* VOLUME@LABEL of each of the volumes, and the release that ran on them. */
struct project_snapshot {
	struct str label, author;
	struct field_time created;
	int64_t release;
	struct strs volumes;
	bool lacks_migrations; /* one of that release was due */
	struct str copy_of;    /* the project whose data it has, if it was taken of a copy */
};
extern const struct field project_snapshot_fields[];
DEFINE_LIST(project_snapshots, struct project_snapshot);

struct project_origin {
	struct str project; /* empty: it is no copy */
	struct str snapshot;
	bool online;
	bool filled; /* all of the data has arrived */
};
extern const struct field project_origin_fields[];

/* What a deploy has planned for its volumes (store/project/layout.h). It ends with the lock. */
struct project_layout {
	bool is_made;
	struct pairs homes; /* volume -> node id */
	int64_t memory;     /* bytes that the services with volumes will need there */
};
extern const struct field project_layout_fields[];

struct project_waiter {
	struct str holder;
	struct field_time renewed;
};
DEFINE_LIST(project_waiters, struct project_waiter);

struct project_record {
	struct str account, name;
	struct str creator; /* as in model/account/author.h */
	struct strs hosts;  /* of its newest release */

	struct str lock_holder;
	int64_t lock_version; /* grows with each renewal */
	struct field_time lock_renewed;
	int64_t operation;              /* that has the lock, without any renewal; or 0 */
	struct project_waiters waiting; /* in order */
	struct project_layout layout;

	LIST_OF(struct release_entry) releases; /* oldest first */
	int64_t current, previous;              /* 0: none. A rollback goes to `previous` */
	struct str specs_digest, code_digest;   /* of the services, as the last deploy left them */
	bool first_has_failed;                  /* so its services are no release to go back to */

	bool failover; /* store/project/failover.h */
	bool has_volume;
	struct field_time left_tree; /* when its bound data moved there, if it was in the tree */
	struct str folder;           /* that has moved along (store/project/tree_paths.h) */
	struct raw last_inputs;      /* of its last deploy, unless the current release has them */
	struct strs former_services; /* as the Compose file called them, for their images' sake */
	bool has_former_release;

	LIST_OF(struct release_period) periods; /* oldest first */
	struct field_time deploy_began;     /* when its operation began to change services, or 0 */
	struct project_snapshots snapshots; /* likewise */
	struct project_origin copy_of;
	/* Its last restore, unless a deploy has made a release since, and the release whose
	 * migrations that data has; 0: unknown (store/project/rerun.h). */
	struct field_time restored;
	int64_t data_release;

	/* A removed project counts as absent until one of these volumes is undeleted. */
	bool removing, removed;
	struct strs removed_volumes;
	struct str unknown;
};
extern const struct field project_record_fields[];
extern const struct field project_folder_fields[]; /* only that, and the name */
DEFINE_LIST(project_records, struct project_record);

struct release_service {
	struct str name, author, image_id;
	struct service_spec spec;
};

/* The last release of a project whose services were removed stays under this number, so that the
 * next deploy can compare with it. It cannot be run, and keeps no image, secret or network. */
#define RELEASE_FORMER 0

struct release_record {
	struct str project;
	int64_t number;
	struct strs images, secrets, networks; /* ids of what it needs */
	LIST_OF(struct release_service) services;
	struct raw inputs; /* how the client has read its folder (tool/deploy/inputs.c) */
	struct str unknown;
};
extern const struct field release_record_fields[];
extern const struct field release_needs_fields[]; /* without the services and inputs */

bool project_name_is_valid(struct str name);
/* The command that makes a copy from the writes that a failover has lost. Each loss gets a copy
 * of its own, which is named after the project and the time. */
struct str project_rescue_command(struct arena *a, struct str project, struct str label);
struct str project_key(struct arena *a, struct str account, struct str name);
struct str release_key(struct arena *a, struct str account, struct str project, int64_t number);

/* Empty unless `triton deploy` has made the service. */
struct str service_project(const struct service_spec *spec);
/* The stack or Compose project to which something with these labels claims to belong. */
struct str labels_project(const struct pairs *labels);
struct volume;
struct str volume_project(const struct volume *v);
bool volume_fails_over_with_project(const struct volume *v); /* by its switch, or by an option */
bool volume_is_of_copy(const struct volume *v);

bool release_is_kept(const struct project_record *p, int64_t number);
int64_t release_current_at(const struct project_record *p, int64_t ns); /* 0: none, or unknown */
/* The first release whose deploy was under way at some time between the two, or 0. */
int64_t release_deployed_during(const struct project_record *p, int64_t from_ns, int64_t to_ns);

/* --- payloads of commands; `holder` must be that of the project's lock --- */

struct project_lock {
	struct str project, holder; /* no holder: it is released */
	int64_t version;            /* that the client has read */
	bool waits, leaves;         /* `holder` queues for it; gives up the lock or its place */
};
extern const struct field project_lock_fields[];

struct deploy_begin {
	struct str project, holder;
	struct raw goal; /* the specs. Clients compare with them, and nothing runs them */
	struct raw inputs;
	struct str commit;
	int64_t release; /* to which it returns, or 0 */
	/* Of a project without releases: the services that the deploy before the last one had, as
	 * their previous specs or as they are. Those become release 1. */
	struct strs as_before, as_now;
	struct str snapshot; /* the label of those that it has taken */
	bool stops;          /* all services, since it is a restore */
	/* Set by the leader. */
	struct str author;
	bool restored; /* the data has gone back, and `snapshot` has it as it was */
};
extern const struct field deploy_begin_fields[];

struct deploy_end {
	struct str project, holder;
	bool succeeded, changed; /* changed: any spec */
};
extern const struct field deploy_end_fields[];

struct release_apply {
	struct str project, holder;
	int64_t release;
	struct service_put put;
};
extern const struct field release_apply_fields[];

struct project_volume_ensure {
	struct str project, holder;
	bool in_tree;            /* the account's tree has files of the project */
	struct str folder;       /* in the tree, which has its data */
	struct container writer; /* whose placement gives a new volume its home */
};
extern const struct field project_volume_ensure_fields[];

struct project_layout_set {
	struct str project, holder;
	struct project_layout layout;
};
extern const struct field project_layout_set_fields[];

struct project_snapshot_set {
	struct str project, holder, label;
	bool forget;
};
extern const struct field project_snapshot_set_fields[];

struct project_restore {
	struct str project, holder;
	struct str snapshot;     /* a label; empty: the scheduled backup */
	struct field_time taken; /* as the plan has said */
	struct strs volumes;     /* likewise */
	struct str undo;         /* at the switch: the label of the snapshots of what it replaces */
};
extern const struct field project_restore_fields[];

struct project_copy {
	struct str project, holder;
	struct project_origin of;
	struct pairs volumes; /* each new one, and its source */
};
extern const struct field project_copy_fields[];

struct project_failover {
	struct str project, holder;
	bool on;
};
extern const struct field project_failover_fields[];

struct project_remove {
	struct str project, holder;
	struct strs volumes; /* that the plan has named */
	bool done;           /* in the result; until then, its containers are stopping */
};
extern const struct field project_remove_fields[];

#endif
