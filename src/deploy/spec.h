/* What the specs of a project say. Pure.
 *
 * A release is an object with Docker's ServiceSpec for each service's name. It names its networks,
 * and whatever else it refers to is immutable: images, secrets, configs and versions of directories
 * are named after their contents. Labels hold the rest. So the services that run are a release too,
 * and going back is a deploy like any other. */
#ifndef DEPLOY_SPEC_H
#define DEPLOY_SPEC_H

#include "codec/json_tree.h"
#include "model/door/route_labels.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/project/operation.h"

#define STACK_LABEL     "com.docker.stack.namespace"
#define COMPOSE_PROJECT "com.docker.compose.project"
#define COMPOSE_SERVICE "com.docker.compose.service"

/* Paths in a spec. */
#define CONTAINER     "TaskTemplate/ContainerSpec/"
#define SPEC_KEY      "Labels/" LABEL_DEPLOY_SERVICE /* its name in the file */
#define SPEC_AFTER    "Labels/deploy.triton.after"   /* the services that it depends on */
#define SPEC_HOSTS    "Labels/" LABEL_DEPLOY_HOSTS
#define SPEC_PREPARES "Labels/deploy.triton.for" /* a hash of those that wait for this job */
#define SPEC_RULES    "Labels/" LABEL_DEPLOY_RULES
#define SPEC_AWAITS   "Labels/deploy.triton.awaits" /* keys of those that must be healthy */
#define SPEC_NETWORKS "TaskTemplate/Networks"
/* JSON: for each writable path of the tree that it binds, the version that belongs there. */
#define SPEC_FILES CONTAINER "Labels/" LABEL_DEPLOY_FILES

#define VERSION_TOP "files" /* in the image of a version */

/* What the data center has. The lists are those of the Docker API. */
struct stack {
	/* By name. Networks in "Spec" have their names. Two members are added: "Progress"
	 * (model/service/service_progress.h), and "Tasks" with those of the present spec. */
	struct json *services;
	const struct json *released; /* the specs of the last release, or NULL */
	struct json *containers;     /* of `docker compose up` */
	struct json *networks, *volumes, *secrets, *configs;
	const char *bound_volume; /* of the project, if it has one or is about to */
	const char *folder;       /* likewise, the path that leads to its files there */
};

const char *short_hash(struct arena *a, struct str bytes);
bool path_is_within(const char *path, const char *top);
struct strs words_of(struct arena *a, const struct json *list);
const char *words_join(struct arena *a, struct strs words); /* with commas */

/* --- one spec --- */

const char *spec_key(const struct json *spec);
bool spec_is_job(const struct json *spec);
bool spec_runs_once(const struct json *spec); /* a job without a schedule */
bool spec_depends_on(const struct json *spec, const char *name);
struct strs spec_hosts(struct arena *a, const struct json *spec); /* its names at the door */
struct route_requests spec_routes(struct arena *a, const struct json *spec);
/* The volume or path that keeps two of its tasks from running at once, or NULL. */
const char *spec_writes(const struct json *spec);
bool mount_holds_data(const struct json *mount);
bool spec_publishes(const struct json *spec, const struct json *port);
struct json *spec_versions(struct arena *a, const struct json *spec); /* SPEC_FILES, parsed */
/* The id of the image that has a version, or NULL for one in the account's tree. */
const char *version_image(struct arena *a, const char *version);

bool spec_has_rule(const struct json *spec, const char *rule);
/* Whether it needs more than the start of the service that the file calls `key`. */
bool spec_awaits_health(const struct json *spec, const char *key);
/* Takes out the labels that ask for the rules, which a spec of 0.6.0 lacks. */
void spec_drop_rules(struct arena *a, struct json *spec);

/* Gives `spec` the routes or networks of `present` that it lacks, where these two allow it. */
bool spec_can_keep_routes(const struct json *spec, const struct json *present);
bool spec_can_keep_networks(const struct json *spec, const struct json *present);
void spec_keep(struct arena *a, struct json *spec, const struct json *present, bool routes,
               bool networks);

/* --- a whole release --- */

/* EINVAL unless it has the specs of that project's services under their names, and is of a shape
 * that compares quickly. */
int release_validate(const struct json *release, const char *project, struct err *e);
struct json *release_of_stack(struct arena *a, const struct stack *s);
/* The version that the services have at a writable path, or NULL. */
const char *stack_version_at(struct arena *a, const struct stack *s, const char *live);
/* Whether the port is published by a service or container of the project itself. */
bool stack_has_port(const struct stack *s, const struct json *port);

#endif
