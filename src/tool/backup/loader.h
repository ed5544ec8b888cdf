/* The steps that a whole restore (load.c) and that of single things (pick.c) share. They block. */
#ifndef TOOL_BACKUP_LOADER_H
#define TOOL_BACKUP_LOADER_H

#include "model/volume/volume_restore.h"
#include "tool/backup/contents.h"
#include "tool/backup/inventory.h"

#include <pthread.h>

/* A request whose body is written to the pipe `to`, while a thread sends it. */
struct upload {
	struct admin *c;
	const char *method;
	struct str target;
	struct http_upload body;
	int to;
	pthread_t thread;
	struct load_answer answer;
	int rc;
	struct err err;
};

/* `size` -1: unknown. */
int upload_start(struct upload *u, struct admin *c, const char *method, struct str target,
                 int64_t size, struct err *e);
/* `rc` is that of writing the body. */
int upload_finish(struct upload *u, int rc, struct err *e);
/* Reads an answer of JSON lines, the last of which may tell of a failure. */
int load_answer_read(struct admin *c, struct load_answer *out, struct err *e);

/* A restore goes on without what the node rejects or the backup cannot deliver: this counts and
 * prints such an error, and returns -1 for any other. */
int load_problem(struct inventory *from, const char *kind, struct str name, struct err *e);

void load_warn_of_older(const char *kind, struct str name, struct str backup);

/* Stores `o` at `path`. *kept: something is there already, and `replace` was not set. */
int load_object(struct admin *c, struct inventory *from, const struct saved_object *o,
                struct str path, bool replace, bool *kept, struct err *e);

/* Names of snapshots, as VOLUME@NAME, and the path of one. */
struct str first_format_snapshot(struct arena *a, const struct inventory *from,
                                 const struct volume *v);
struct str staged_name(struct arena *a, const struct inventory *from, struct str tree,
                       struct str to);
struct str staged_path(struct arena *a, struct str account, struct str name);
/* Stores a tree as the snapshot `name`, which counts against no limit. `source` is the snapshot
 * that a backup of the first format has of it, else NULL. One that `may_stay` as the snapshot of a
 * restored volume gets the usual number of copies, and any other a single one. */
int tree_stage(struct admin *c, struct inventory *from, const struct saved_tree *tree,
               const struct saved_object *source, struct str account, struct str name,
               int64_t quota, bool may_stay, struct err *e);
void snapshot_discard(struct admin *c, struct str account, struct str snapshot);

/* Waits until the volume has no restore under way, and reads the last one. EIO: it has had none. */
int volume_await(struct admin *c, struct inventory *from, struct arena *a, const struct volume *v,
                 struct volume_restore *out, struct err *e);
/* Replaces the volume's files with those of a snapshot, VOLUME@NAME. */
int volume_fill(struct admin *c, struct inventory *from, const struct volume *v,
                struct str snapshot, struct err *e);

#endif
