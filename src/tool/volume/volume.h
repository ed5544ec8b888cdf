/* What the files of `triton volume` share, also with `triton node drain` and `remove`. */
#ifndef TOOL_VOLUME_H
#define TOOL_VOLUME_H

#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "tool/request.h"

#define VOLUMES "/triton/v1/volumes"

/* A request for the account that --account names. It decodes the answer if `f` is given. */
int volume_request(struct admin *c, const char *method, struct str path, const struct field *f,
                   void *out, struct err *e);
/* Asks about work that goes on in the data center whatever happens to this connection. If it is
 * `patient`, it waits for as long as the data center says that a node or the quorum is missing. */
int volume_poll(struct admin *c, struct str path, bool patient, const struct field *f, void *out,
                struct err *e);
/* With --all, the table begins with a column for the account. */
struct table volume_table(struct admin *c, const char *columns);
/* One line that is rewritten on a terminal, else a line for each change. Empty: the end. */
void volume_progress(const struct admin *c, struct str line);
/* Warns if the files that a restore is about to replace will not be kept. */
void volume_warn_unkept(struct admin *c, const struct volume_restore *r);
/* Shows its progress until it has ended, and leaves the outcome in `r`. */
int volume_await_restore(struct admin *c, struct volume_restore *r, struct err *e);

/* --- volume_move.c --- */

/* Shows its progress until it has ended. Fails unless it has switched. */
int volume_follow_move(struct admin *c, struct migration *m, struct err *e);
/* Begins a move and follows it. With `node` NULL, triton chooses one. */
int volume_move(struct admin *c, const char *name, const char *node, struct migration *m,
                struct err *e);
/* Follows the move by which an undeleted volume goes to its project, if there is one. */
void volume_follow_rejoin(struct admin *c, const struct volume_restore *undelete);
int volume_move_verb(struct admin *c, char **word, struct err *e);
int volume_gather(struct admin *c, char **word, struct err *e);
int volume_list_moves(struct admin *c, char **word, struct err *e);
int volume_abort_move(struct admin *c, char **word, struct err *e);
int volume_finalize_move(struct admin *c, char **word, struct err *e);

/* --- volume_removed.c --- */

int volume_list_removed(struct admin *c, char **word, struct err *e);
int volume_undelete(struct admin *c, char **word, struct err *e);
int volume_purge(struct admin *c, char **word, struct err *e);

/* --- node_remove.c --- */

int node_remove(struct admin *c, char **word, struct err *e);

/* --- volume_tree.c --- */

/* Before a restore of the account's tree: names the projects that go back, and asks on a terminal.
 * `parts` gets their volumes. */
int tree_restore_confirm(struct admin *c, const char *volume, const char *label, struct strs *parts,
                         struct err *e);
int volumes_await_restores(struct admin *c, struct strs volumes, struct err *e);

#endif
