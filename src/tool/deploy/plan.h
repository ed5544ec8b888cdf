/* The pure half of `triton deploy`: from Compose's resolved file to a release, and from that and
 * the present stack to a plan.
 *
 * A release is an object with Docker's ServiceSpec for each service's name. It names its networks,
 * and whatever else it refers to is immutable: images, secrets, configs and versions of directories
 * are named after their contents. Labels hold the rest. So the services that run are a release too,
 * and going back is a deploy like any other. */
#ifndef TOOL_DEPLOY_PLAN_H
#define TOOL_DEPLOY_PLAN_H

#include "codec/json_tree.h"
#include "model/deploy.h"
#include "model/project.h"

#define STACK_LABEL     "com.docker.stack.namespace"
#define COMPOSE_PROJECT "com.docker.compose.project"
#define COMPOSE_SERVICE "com.docker.compose.service"

/* Paths in a spec. */
#define CONTAINER     "TaskTemplate/ContainerSpec/"
#define SPEC_KEY      "Labels/" LABEL_DEPLOY_SERVICE /* its name in the file */
#define SPEC_AFTER    "Labels/deploy.triton.after"   /* the services that it depends on */
#define SPEC_HOSTS    "Labels/" LABEL_DEPLOY_HOSTS
#define SPEC_PREPARES "Labels/deploy.triton.for" /* a hash of those that wait for this job */
/* JSON: for each writable path of the tree that it binds, the version that belongs there. */
#define SPEC_FILES CONTAINER "Labels/" LABEL_DEPLOY_FILES

#define VERSION_TOP "files" /* in the image of a version */

/* What the data center has. The lists are those of the Docker API. */
struct stack {
	/* By name. Networks in "Spec" have their names. Two members are added: "Progress"
	 * (model/service_progress.h), and "Tasks" with those of the present spec. */
	struct json *services;
	const struct json *released; /* the specs of the last release, or NULL */
	struct json *containers;     /* of `docker compose up` */
	struct json *networks, *volumes, *secrets, *configs;
	const char *bound_volume; /* of the project, if it has one or is about to */
	const char *folder;       /* likewise, the path that leads to its files there */
};

enum source_kind {
	SOURCE_FOREIGN, /* no part of the project: the path means what it does in any bind */
	SOURCE_SECRET,
	SOURCE_CONFIG,
	SOURCE_VERSION, /* a read-only copy */
	SOURCE_LIVE,    /* a path in the tree to which containers write */
};

/* What stands behind a bind, a secret or a config. */
struct source_file {
	struct str key; /* a bind's path, "secrets/NAME" or "configs/NAME" */
	enum source_kind kind;
	const char *shown;
	const char *name;    /* of the secret or config; or a path to bind, but a version */
	const char *version; /* the path of its copy, or NULL */
	uint32_t mode, uid, gid;
	struct str bytes; /* of the secret or config */
	bool is_template;
	bool has_owner;        /* its files get `uid` and `gid` */
	bool has_one_user;     /* so those that are there get them too */
	bool is_pristine;      /* a writable file that is no data yet, so two tasks may have it */
	struct folder *folder; /* folder.h; NULL if nothing is sent */
};

struct project {
	const char *name;
	struct json *compose;
	struct json
		*images; /* by the file's service: the image, with its lasting name in "Pinned" */
	struct json *users; /* by the file's service: "uid" and "gid", where files need them */
	struct strs hosts;  /* as given to --host */
	bool is_copy, online;
	LIST_OF(struct source_file) sources;
};

/* Sentences for the user, each once. */
struct findings {
	struct arena *a;
	struct strs refusals, notes;
};
__attribute__((format(printf, 2, 3))) void refuse(struct findings *f, const char *format, ...);
__attribute__((format(printf, 2, 3))) void note(struct findings *f, const char *format, ...);

/* --- keys.c --- */

enum key_fate { KEY_HONOURED, KEY_NOTED, KEY_REFUSED };

struct compose_keys {
	const char *section; /* '*' stands for any name; the items of a list are in its section */
	enum key_fate fate;
	const char *keys; /* with spaces between them */
	const char *remark;
};
extern const struct compose_keys compose_keys[]; /* ends with the section NULL */

void keys_review(const struct json *compose, struct findings *f);

/* --- translate_copy.c --- */

/* Gives a copy volumes and networks of its own in p->compose. */
void copy_model_fit(struct project *p, struct findings *f);
/* By the name of each volume of the release: that of `volumes`, as `triton project show` lists
 * them, which has its data. */
struct json *copy_volumes_match(const struct project *p, const struct json *release,
                                const struct json *volumes, struct findings *f);

/* --- release.c --- */

struct json *release_make(const struct project *p, const struct stack *s, struct findings *f);
struct json *release_of_stack(struct arena *a, const struct stack *s);
/* The same, and the released spec of each service that was removed by hand or by an interrupted
 * deploy. The guards compare with these, so that they hold after `docker stack rm`. */
struct json *stack_last_specs(struct arena *a, const struct stack *s);
const struct json *stack_last_spec(const struct stack *s, const char *key); /* or NULL */

const char *short_hash(struct arena *a, struct str bytes);
const char *spec_key(const struct json *spec);
bool spec_is_job(const struct json *spec);
bool spec_runs_once(const struct json *spec); /* a job without a schedule */
bool spec_depends_on(const struct json *spec, const char *name);
struct strs spec_hosts(struct arena *a, const struct json *spec); /* its names at the door */
/* The volume or path that keeps two of its tasks from running at once, or NULL. */
const char *spec_writes(const struct json *spec);
bool mount_holds_data(const struct json *mount);
bool spec_publishes(const struct json *spec, const struct json *port);
/* The id of the image that has a version, or NULL for one in the account's tree. */
const char *version_image(struct arena *a, const char *version);
/* The version that the services have at a writable path, or NULL. */
const char *stack_version_at(struct arena *a, const struct stack *s, const char *live);
bool path_is_within(const char *path, const char *top);

/* --- plan.c --- */

enum action {
	ACTION_NONE,
	ACTION_CREATE,
	ACTION_UPDATE,
	ACTION_RESTART,
	ACTION_RUN,
	ACTION_REMOVE
};

struct step {
	struct str name;
	enum action action;
	const struct json *spec;    /* for ACTION_REMOVE, the present one */
	const struct json *present; /* the service, or NULL */
	bool in_the_way;            /* the present service must go before its successor starts */
	bool replaces_tasks;
	struct strs changes; /* never a value */
};

struct plan {
	LIST_OF(struct step) steps; /* each after those that it depends on */
	struct strs snapshots;      /* volumes */
	bool changes;
};

/* `returning`: the release has run before, so its jobs do not run again. */
struct plan release_plan(struct arena *a, const struct stack *s, const struct json *release,
                         bool returning);
/* Files change at this writable path, whether or not its version does. */
void plan_add_files(struct arena *a, const struct stack *s, const char *live, struct plan *plan);
/* Its volumes that are there although it has no service, as after `docker stack rm`. */
struct strs plan_inherited_volumes(struct arena *a, const struct stack *s, const char *project,
                                   const struct plan *plan);
const char *volume_behind(const struct stack *s, const struct json *mount);
/* A glob. Each replica has its own volume where the name has a placeholder. */
struct str volume_pattern(struct arena *a, const char *source);
bool specs_differ(struct arena *a, const struct json *one, const struct json *other);
const char *action_name(enum action action);

const struct json *task_newest(const struct json *tasks);
/* Whether it has done its work and ended with 0, as a service without `restart:` may. */
bool service_has_finished(const struct json *service);

#endif
