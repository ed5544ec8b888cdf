/* Turns manifests (volume/copy/manifest.h) and their packs back into archives. All calls block. */
#ifndef TOOL_BACKUP_EXPAND_H
#define TOOL_BACKUP_EXPAND_H

#include "tool/backup/contents.h"
#include "tool/backup/inventory.h"
#include "volume/copy/manifest.h"

struct str pack_piece(struct arena *a, struct str tree, uint64_t id);

/* A part of a file, as a source. */
struct file_range {
	int fd;
	int64_t at, left;
};
source_read_fn file_range_read;
struct file_range tree_manifest(const struct inventory *c, const struct saved_tree *tree);

struct tree_packs {
	struct packs present, absent; /* in the inventory */
	int64_t bytes;                /* that the tree takes on a disk */
};
int tree_packs(const struct inventory *c, const struct saved_tree *tree, struct arena *a,
               struct tree_packs *out, struct err *e);
/* EBADMSG unless `c` has a place for each block. */
int tree_check(const struct inventory *c, const struct saved_tree *tree, struct err *e);

/* Writes an archive that only a restore can use, because its data is in the order of the packs. It
 * needs temporary room for one pack. */
int tree_expand(struct inventory *c, const struct saved_tree *tree, int to, struct err *e);
/* Writes the very bytes of a snapshot's object. It needs temporary room for all its packs. */
int object_expand(struct inventory *c, const struct blob *packed, int to, struct err *e);

#endif
