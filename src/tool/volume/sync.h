/* `triton sync` and `triton bind`, and their connection to the account's tree. */
#ifndef TOOL_SYNC_H
#define TOOL_SYNC_H

#include "tool/admin.h"
#include "volume/sync/connection.h"

int tool_sync(int argc, char **argv);
int tool_bind(int argc, char **argv);
extern const char sync_usage[], bind_usage[];
extern const struct option sync_options[], bind_options[];

/* Sets c->as to the account that the docker command uses, where the files must go. */
int sync_choose_account(struct admin *c, struct err *e);

/* Opens the zeroed `stream`; does nothing if it is open. */
int sync_connect(struct admin *c, bool create, struct sync_stream *stream, struct err *e);
int sync_connect_with(struct admin *c, const char *query, struct sync_stream *stream,
                      struct err *e);

/* The path that docker and Compose would send for `typed`: absolute, with links not resolved. */
int sync_absolute(struct arena *a, const char *typed, struct str *path, struct err *e);

/* For tree_path_resolve(). There are none if the data center refuses the question, as an older one
 * does. */
int sync_project_folders(struct admin *c, struct pairs *out, struct err *e);

/* The patterns of the directory's .tritonignore, if it has one. */
int sync_read_ignored(struct arena *a, const char *directory, struct str *patterns, struct err *e);
void sync_show_progress(int64_t sent, int64_t planned); /* on the standard error */

#endif
