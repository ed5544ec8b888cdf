/* One project, as the API of its data center shows it. The client reads it to make a plan, and the
 * driver of an operation to carry that out, each over a connection of its own. Everything blocks.
 */
#ifndef DEPLOY_REMOTE_H
#define DEPLOY_REMOTE_H

#include "deploy/plan.h"
#include "volume/sync/connection.h"

struct remote {
	struct arena *a;
	const char *project;
	struct http_client *http;
	/* Sends a request, and leaves the body of its answer in `http`. A refusal is EIO. */
	int (*open)(struct remote *dc, const char *method, struct str target, struct str body,
	            struct err *e);
	/* Waits before another attempt, or says why there is to be none. NULL: it sleeps. */
	int (*pause)(struct remote *dc, int ms, struct err *e);
	bool is_patient; /* a GET outlasts an election or the restart of a node */

	struct str cloudapi;   /* its URL, for advice */
	struct strs untouched; /* services whose profiles are not named, which it does not see */
	struct stack stack;
	/* The answer of GET .../deploy, and:
	 *
	 *     current    the specs of the current release
	 *     former     those of the last one, if its services have been removed
	 *     inputs     of the last deploy (tool/deploy/inputs.c) */
	struct json *history;

	struct sync_stream tree;
	const char *origin; /* the project's directory in the tree, if Compose has used it */
};

/* --- requests; an empty answer is null --- */

struct json *remote_get(struct remote *dc, struct arena *a, struct str target, struct err *e);
struct json *remote_send(struct remote *dc, const char *method, struct str target,
                         const struct json *body, struct err *e);
/* One attempt, with little time for the answer. */
struct json *remote_probe(struct remote *dc, struct arena *a, struct str target, struct err *e);
/* Whether the request may well succeed if it is repeated. */
bool remote_is_outage(const struct err *e);

/* The word and the value are escaped. */
struct str target_of(struct arena *a, const char *prefix, const char *word, const char *suffix);
struct str target_with(struct arena *a, struct str target, const char *name, const char *value);
struct str target_filtered(struct arena *a, const char *path, struct str filters);
struct str project_target(struct remote *dc, const char *below);
struct str release_target(struct remote *dc, int64_t number, const char *below);

/* --- what it has --- */

/* Fills dc->stack and dc->history. ENOTSUP if the data center is too old. */
int remote_read(struct remote *dc, struct err *e);
int stack_read(struct remote *dc, struct err *e);
struct json *services_read_all(struct remote *dc, struct arena *a, struct err *e);
int services_refresh(struct remote *dc, struct err *e);
struct json *history_read(struct remote *dc, struct err *e);
/* Has "inputs", "lost" and "specs". Release 0 has no services. */
struct json *release_read(struct remote *dc, int64_t number, struct err *e);
/* The last `tail` lines that a task has printed, or with "all" every one. */
int task_output_read(struct remote *dc, struct arena *a, const char *task, const char *tail,
                     struct strs *lines, struct err *e);

void spec_networks_name(struct arena *a, const struct json *networks, struct json *spec);
void untouched_hide(const struct remote *dc, struct arena *a, struct json *by_name);

#endif
