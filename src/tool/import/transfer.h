/* Helper containers on both sides, and the copies between them, which the client relays. */
#ifndef TOOL_IMPORT_TRANSFER_H
#define TOOL_IMPORT_TRANSFER_H

#include "tool/import/import.h"

/* The output of a command in a helper, in Docker's frames. */
struct stream {
	struct conn *conn;
	struct stream *peer; /* it gets this one's stdout; NULL: `out` does */
	unsigned char header[8];
	size_t header_n, left;
	struct buf out, line;
	char said[ERR_MSG_MAX]; /* the last line of stderr that is no report */
	int64_t done, total, sent;
	bool idle;
};
int stream_feed(struct stream *s, struct str bytes, struct err *e);

/* A volume or bind of one daemon. */
struct tree {
	struct item *item;
	struct daemon *host;
	const char *placement;         /* the environment of its helper here */
	const char *sender, *receiver; /* ids of helpers */
	const char *dir;               /* where they have it */
	int found;                     /* enum helper_found */
	bool skipped, published;
	struct stream from, to;
};

DEFINE_LIST(trees, struct tree *);

/* For the plan: reads the names and owners in the trees of `app` at the source, and gives each tree
 * that could not be copied a problem. inspection_end() then removes the helpers' images. */
void trees_inspect(struct import *im, const struct app *app);
void inspection_end(struct import *im);

/* Lists the trees of `app`, starts their helpers, and looks at what is here. */
int trees_open(struct import *im, const struct app *app, struct trees *trees, struct err *e);
int trees_connect(struct import *im, struct trees *trees, struct err *e);
int trees_pass(struct trees *trees, bool last, int64_t *sent, struct err *e);
const char *tree_run(struct import *im, const struct tree *t, const char *verb, struct err *e);
void trees_close(struct import *im, struct trees *trees);

const char *secret_fetch(struct import *im, const struct item *secret, struct err *e); /* base64 */

const struct json *tasks_of(struct daemon *g, const char *service, struct err *e);

/* Chooses g->program for g->cpu. */
int helper_choose(const struct import *im, struct daemon *g, struct err *e);
/* Removes all helpers and their images. With `first`, it fails if another import uses one. */
int helpers_remove(struct import *im, bool first, struct err *e);

#endif
