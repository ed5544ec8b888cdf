/* What the files of `triton import` share. survey.c reads the source, plan.c asks what would work
 * here, and move.c brings one application after another, with objects.c and transfer.c.
 *
 * An import keeps no state of its own. A repeat finds out how far the last one got from the label
 * LABEL_IMPORT, on containers here and on services at the source, and from the volumes' contents.
 */
#ifndef TOOL_IMPORT_IMPORT_H
#define TOOL_IMPORT_IMPORT_H

#include "tool/import/daemon.h"

#define LABEL_IMPORT   "com.triton.import"
#define LABEL_HELPER   "com.triton.import.helper"
#define CONTAINER_SPEC "TaskTemplate/ContainerSpec/"
#define CONSTRAINTS    "TaskTemplate/Placement/Constraints"
#define NETWORKS       "TaskTemplate/Networks"
#define NO_NODE        "node.id==moved-to-triton" /* the constraint that stops a global service */

/* In the order in which they are brought. Containers and services are workloads. */
enum kind { IMAGE, NETWORK, SECRET, CONFIG, VOLUME, BIND, CONTAINER, SERVICE };
extern const char *const kind_names[];

DEFINE_LIST(items, struct item *);

DEFINE_LIST(daemons, struct daemon *);

struct item {
	enum kind kind;
	const char *name, *id;
	const struct json *doc;     /* as the source describes it */
	const struct json *request; /* a workload's, with the source's ids */
	const struct json *spec;    /* a service's at the source, before any import stopped it */
	const char *project;        /* a workload's stack or Compose project, or else its name */
	const char *new_id;         /* once it is known to exist here */
	const char *new_name;       /* an image's, for requests here */
	struct app *app;            /* NULL: it is brought for whichever workload needs it first */
	struct items needs;
	struct daemons copies; /* those that have a volume of this name */
	struct daemons hosts;  /* where an image, volume or bind is read */
	struct texts nodes;    /* ids of those on which a service has tasks */
	struct texts notes, problems;
	bool used, ordered;
	bool written; /* a workload may change its files; a network has static addresses */
	bool foreign; /* no node has the image's CPU */
	int64_t runs; /* how many of a workload ran before any import stopped it */
	bool stopped; /* an earlier import has stopped it, and it has not run at the source since */
	bool started; /* here */
};

/* What has to move together. */
struct app {
	struct items items;
	bool chosen;
};

struct import {
	struct daemon here;
	struct daemons sources; /* further ones are other nodes of the first one's Swarm */
	struct items items;
	const struct json *nodes;             /* the data center's */
	struct texts only, renamed, programs; /* --only, --node and --helper */
	const char *key;                      /* the value of LABEL_HELPER */
	bool privileged;
	int64_t timeout_ms;
};

/* survey.c */
int survey(struct import *im, struct err *e);
struct item *item_find(const struct import *im, enum kind kind, const char *name_or_id);
void items_tie(struct item *x, struct item *y); /* into one application */
bool path_within(const char *path, const char *dir);
#define NOTE(it, ...)    APPEND(&(it)->notes, TEXT(__VA_ARGS__))
#define PROBLEM(it, ...) APPEND(&(it)->problems, TEXT(__VA_ARGS__))

/* plan.c */
int plan_make(struct import *im, struct err *e);
void app_print(const struct app *app);
const char *app_describe(const struct app *app);  /* the same as JSON */
struct items app_contents(const struct app *app); /* with what it needs, by kind */
bool app_leads(const struct item *it);            /* true for one item of each chosen application */
bool app_is_blocked(const struct app *app);
const char *app_name(const struct app *app);
bool bind_is_provided(const char *path); /* by triton itself, so it is not copied */

struct constraint {
	const char *key, *value;
	bool equal;
};
struct constraint constraint_parse(const char *text);

/* objects.c */
const struct json *network_request(const struct item *network);
int object_bring(struct import *im, struct item *it, struct err *e);
int workload_create(struct import *im, struct item *it, const struct json *request, struct err *e);
/* The topmost paths that a container has added or changed outside its mounts. */
int layer_changes(struct import *im, const struct item *it, struct texts *paths, size_t *deleted,
                  struct err *e);
int layer_copy(struct import *im, const struct item *it, struct err *e);

/* command.c */
__attribute__((format(printf, 1, 2))) void say(const char *format, ...);
int import_wait(int ms, struct err *e); /* EINTR once the user has interrupted the import */

/* move.c */
bool service_is_job(const struct item *it);
int app_move(struct import *im, struct app *app, int64_t *pause_ms, struct err *e);

#endif
