/* What a restore leaves without content. A backup holds records only: the files of images, volumes
 * and containers were on nodes that never come back. */
#ifndef STORE_RESTORED_H
#define STORE_RESTORED_H

#include "model/admin.h"
#include "store/view.h"

struct txn;

/* "missing", on images and volumes; for display only. */
#define LABEL_CONTENT "com.triton.content"
void restored_unmark(struct pairs *labels); /* removes that label */

/* Whether the restore of the data center has yet to fill it. */
bool volume_awaits_backup(const struct volume *v, const struct backup_status *status);

/* Rewrites `*val` if it is the record of something with content. `node` is the restored node,
 * `made_ns` the time of the backup, `data` its name if its data will follow. */
int restored_mark(struct arena *a, struct str key, struct str *val, struct str node,
                  int64_t made_ns, struct str data, struct err *e);

/* The same for an image. */
void restored_mark_image(struct arena *a, struct image *image, struct str node);

/* The node that is to pull the image again. Empty if the image has content or does not exist. */
struct str restored_image_node(struct view_txn *t, struct arena *a, struct str account,
                               struct str id);

/* ENOENT if the image has no content, which makes Docker clients pull it. `name` is for the
 * message. */
int restored_image_check(struct view_txn *t, struct str account, struct str id, struct str name,
                         struct err *e);
int restored_image_check_txn(struct txn *t, struct str account, struct str id, struct str name,
                             struct err *e);

/* One of the names that the image has, or "". It lives in state.a. */
struct object_tree;
struct str image_first_tag(struct object_tree state, const struct image *image);

/* Fills in s->no_content; s->nodes must be there. */
int restored_count(struct view_txn *t, struct status *s, struct err *e);

#endif
