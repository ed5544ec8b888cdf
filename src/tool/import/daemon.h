/* A Docker API: that of a source, or the data center's. Everything blocks. Nothing that it answers
 * is trusted, and error messages may quote it, so clean them before printing. */
#ifndef TOOL_IMPORT_DAEMON_H
#define TOOL_IMPORT_DAEMON_H

#include "codec/source.h"
#include "http/client.h"
#include "tool/import/shorthand.h"

struct daemon {
	struct http_client http;
	const char *name;        /* for messages */
	const char *headers;     /* of each request */
	const struct json *info; /* the answer to GET /info */
	const char *cpu;         /* as images name it: "amd64" */
	const char *node;        /* the data center's node that takes this one's volumes, or NULL */
	const char *program, *helper_image; /* the file for its helpers, and the image made of it */
};

/* `address` is a socket, an ssh:// URL or a Docker context. */
int daemon_open(struct daemon *g, const char *address, struct err *e);

/* Returns the answer, or NULL. Only that to a GET must be JSON; any other then counts as null.
 * Errors: ENOENT 404, EEXIST 409, EPERM 403, EINVAL other refusals. */
const struct json *daemon_call(struct daemon *g, const char *method, const char *target,
                               const char *body, struct err *e);
#define daemon_get(g, e, ...)           daemon_call(g, "GET", TEXT(__VA_ARGS__), "", e)
#define daemon_delete(g, e, ...)        daemon_call(g, "DELETE", TEXT(__VA_ARGS__), "", e)
#define daemon_post(g, target, body, e) daemon_call(g, "POST", target, body, e)
struct str daemon_read(struct daemon *g, const char *target); /* any bytes; none after an error */
const char *daemon_create(struct daemon *g, const char *target, const char *body,
                          struct err *e); /* the new id */
/* Posts `body`. The answer is a stream of progress, of which the last line is returned. */
const char *daemon_load(struct daemon *g, const char *target, struct str body, struct err *e);

/* Pipes the archive that `from` answers with into a request to `to`, and returns as daemon_load().
 * `filter` copies it from the answer to the descriptor, in a child process; NULL copies all. */
typedef int daemon_filter_fn(struct source from, int to, struct err *e);
const char *daemon_pipe(struct daemon *from, const char *get, daemon_filter_fn *filter,
                        struct daemon *to, const char *method, const char *target, struct err *e);

/* Posts to all targets at once, and waits for them. */
int daemon_post_all(struct daemon *g, struct texts targets, struct err *e);

/* Runs a command in a container, and returns its multiplexed stream. `*ahead` was read already. */
struct conn *daemon_exec(struct daemon *g, const char *container, const char *command,
                         struct str *ahead, struct err *e);

const char *url_escaped(const char *text);

#endif
