/* The project's files in the account's tree (api/project/tree.h), below /deploy/PROJECT:
 *
 *     files/PATH        a path to which containers write; merge.h has the rules for it
 *     outside/BIND      the same for a path above the project's directory
 *     origin            a link to where `triton sync` had put the project, in place of those two
 *     sent/BIND         the ledger of each (ledger.c)
 *     sent/BIND.next    its last checkout (checkout.h)
 *     images/HEX        a version (tool/deploy/version.c)
 *
 * No path depends on the laptop. A file crosses the network once; the nodes make the copies.
 * Everything blocks. */
#ifndef DEPLOY_TREE_H
#define DEPLOY_TREE_H

#include "deploy/remote.h"

struct str tree_path(struct remote *dc, const char *below);
/* "./data" for the live path of that. */
const char *tree_shown_path(struct remote *dc, const char *live);

/* These open a session if need be; sync_disconnect(&dc->tree) ends it. */
int tree_connect(struct remote *dc, struct err *e);
/* Calls `each` with the paths below m.path, as a file_row has them. */
int tree_list(struct remote *dc, struct sync_message m, sync_entry_fn *each, void *ctx,
              struct err *e);
/* Leaves `out` empty if there is no such file. */
int tree_fetch(struct remote *dc, struct str path, struct buf *out, struct err *e);
int tree_has(struct remote *dc, const char *path, struct err *e); /* 1, 0, -1 */
int tree_send(struct remote *dc, const struct sync_message *change, struct err *e);
int tree_await(struct remote *dc, struct err *e); /* the changes that were sent */
int tree_store(struct remote *dc, struct str path, struct str bytes, struct err *e);
int tree_directory_ensure(struct remote *dc, const struct operation_directory *it, struct err *e);

#endif
