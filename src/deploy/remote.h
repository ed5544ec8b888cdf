/* One project, as the API of its data center shows it. The client reads it to make a plan, and the
 * driver of an operation to carry that out, each over a connection of its own. Everything blocks.
 */
#ifndef DEPLOY_REMOTE_H
#define DEPLOY_REMOTE_H

#include "deploy/plan.h"
#include "deploy/state.h"
#include "volume/sync/connection.h"

/* A release that the data center keeps. Release 0 has no services. */
struct kept_release {
	struct json *specs;  /* by name */
	struct json *inputs; /* of its deploy (tool/deploy/inputs.c), or NULL */
	struct strs lost;    /* the services that lack an image */
};

/* The project's record, and what that leads to. All is zero until it has been read. */
struct history {
	bool is_read;
	struct deploy_state state;
	struct operation last; /* the head of state.operation; number 0: there is none */
	struct json *current;  /* the specs of the current release */
	struct json *former;   /* those of the last one, if its services have been removed */
	struct json *inputs;   /* of the last deploy, or NULL */
};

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
	struct history history;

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
/* `query` is empty, or begins with its question mark. These three zero `out` if they fail. */
int deploy_state_read(struct remote *dc, struct arena *a, const char *query,
                      struct deploy_state *out, struct err *e);
int history_read(struct remote *dc, struct history *out, struct err *e);
int release_read(struct remote *dc, int64_t number, struct kept_release *out, struct err *e);
const struct release_entry *history_release(const struct history *h, int64_t number); /* or NULL */
/* The last `tail` lines that a task has printed, or with "all" every one. */
int task_output_read(struct remote *dc, struct arena *a, const char *task, const char *tail,
                     struct strs *lines, struct err *e);

void spec_networks_name(struct arena *a, const struct json *networks, struct json *spec);
void untouched_hide(const struct remote *dc, struct arena *a, struct json *by_name);

#endif
