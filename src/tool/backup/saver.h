/* The steps that the parts of a backup (save.c, save_trees.c) share. They block. */
#ifndef TOOL_BACKUP_SAVER_H
#define TOOL_BACKUP_SAVER_H

#include "codec/tar.h"
#include "tool/backup/contents.h"
#include "tool/backup/inventory.h"

struct saver {
	struct admin *c;
	struct admin control; /* a second connection, for use during a download */
	struct inventory previous, next;
	struct arena listed; /* of `contents` */
	struct contents contents;
	bool may_be_partial;
	struct map blobs;      /* of the state, by id: 1 + its size, or BLOB_DONE */
	struct pairs failures; /* a tree's name and creation -> why */
	struct map readings;   /* a tree's name -> struct reading (save_trees.c) */
	int64_t renewed_ms;
	/* The tar file that a node is sending, and what is left of its current entry. */
	struct tar_reader *tar;
	struct str unread;
};

/* The backup goes on without something that the data center cannot deliver. */
int saver_leave_out(struct saver *s, const char *kind, struct str name, struct err *e);

/* These read the response of `c`, and the current entry of a tar file in it. They renew the lease.
 */
source_read_fn saver_response_read, saver_entry_read;
typedef int saver_entry_fn(struct saver *s, const struct tar_entry *entry, void *ctx,
                           struct err *e);
/* A response that breaks off counts as a rejection. If the node is gone, the next request tells. */
int saver_each_entry(struct saver *s, saver_entry_fn *fn, void *ctx, struct err *e);

int saver_add_blob(struct saver *s, struct str id, int64_t size, struct err *e);
int saver_read_state(struct saver *s, struct err *e); /* into next.state and `contents` */

/* Ends with a state that is newer than all the trees, and keeps only those that it names. A tree
 * that only this last state has is not missed, since an account may make new ones all the time. */
int saver_add_trees(struct saver *s, struct err *e);

#endif
