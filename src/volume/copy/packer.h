/* Shared by pack.c, which writes manifests and packs, and by pack_walk.c and pack_pages.c, which
 * read the tree. */
#ifndef VOLUME_COPY_PACKER_H
#define VOLUME_COPY_PACKER_H

#include "volume/copy/pack.h"
#include "volume/copy/parts.h"
#include "volume/copy/shelf.h"
#include "volume/copy/spans.h"

#include <sys/statfs.h>

struct packer {
	struct copy *copy;
	struct pack_scratch files; /* manifests[0] is read, and [1] is written */
	struct arena arena, scratch;
	struct str origin;
	char *block;
	char *sending; /* apart from `block`, which the caller of packer_store() may still need */
	enum pack_order order;
	int64_t passes;
	bool rehearses;       /* `order` is then PACK_LIVE */
	int64_t deadline_ms;  /* of this pass, or 0 */
	int64_t live_only_ms; /* of this pass, spent on what a frozen one would not do */

	struct manifest_reader old;
	bool stamps_hold; /* those of `old` */
	struct buf path;
	struct map links; /* device and inode -> the first path */
	struct arena first_paths;
	int64_t changes; /* in this pass: entries that have changed, or may have */
	bool differs;    /* from the previous manifest */
	bool waited, holds_clones;
	bool was_given_up; /* the last pass, so the counts are not those of the manifest */
	struct statfs fs;
	struct map slots; /* device and inode -> its place and room among the clones */
	uint64_t slots_end;
	int64_t cloned_bytes; /* of the files that have been cloned under a quota */

	struct spans spans;

	struct shelf shelf;
	struct shelf_reader shelved; /* the blocks of the old entry, if it has a run */
	struct shelf_run *shelving;  /* gets the blocks of the last entry; may be NULL */
	struct copy_frame head;      /* of the previous manifest, without its strings */
	bool resumed, audits;        /* its versions hold; they are checked and not relied on */
	bool branches;               /* off another chain */
	uint32_t doubts;             /* that the newest manifest has dealt with */
	bool patched, any_patched;   /* the last entry; any of this pass */
	bool read_whole;             /* the last tracked file */

	struct copy_stream out;
	struct buf blocks;   /* of the last entry, not written yet */
	int64_t depth, size; /* of that entry */
	struct sha256 digest;
	int64_t bytes, inodes; /* that the tree needs */

	struct map packs; /* id -> struct pack_use */
	struct pack_use *open;
	int64_t pack_bytes;           /* at which the open one is sent */
	struct manifest_block *known; /* a hash table of the previous manifest's blocks, or NULL */
};

int packer_put_entry(struct packer *p, const struct copy_frame *entry, struct err *e);
int packer_put_block(struct packer *p, const struct manifest_stack *s, struct err *e);
/* Between entries: the offset in the next manifest, or -1. */
int64_t packer_position(struct packer *p, struct err *e);
void packer_seek_old(struct packer *p, int64_t offset); /* then p->old.stream reads from there */
/* Puts these entries of the old manifest as they are, and takes p->old to the one behind. */
int packer_put_old(struct packer *p, int64_t from, int64_t to, struct err *e);
/* Whether the next manifest may refer to that block's place. */
bool packer_can_keep(const struct packer *p, const struct manifest_block *b);
/* Loads a block of full length into p->block. 0: its pack is not lent, or has other bytes. */
int packer_borrow(struct packer *p, const struct manifest_block *b, struct err *e);
/* Sets the place of `b`, whose bytes are `data`. The second first looks for an equal block. */
int packer_store(struct packer *p, struct manifest_block *b, const char *data, struct err *e);
int packer_place(struct packer *p, struct manifest_block *b, const char *data, struct err *e);
struct manifest_block packer_describe_block(const struct file_block *from); /* without a place */
/* Gives the reader's current block a place: that of `old`, if it has the same bytes. */
int packer_place_block(struct packer *p, struct file_block *from, const struct manifest_block *old,
                       struct manifest_block *out, struct err *e);
int packer_report(struct packer *p, struct err *e); /* ETIME: the deadline has passed */

/* Puts a regular file. `had`: p->old is at its entry, and passes that. */
int packer_put_tracked(struct packer *p, struct copy_frame *entry, int fd, const struct stat *st,
                       struct file_changes *changes, bool had, struct err *e);

/* Both read p->old to its end, and put all entries. ETIME: the deadline has passed. */
int packer_walk(struct packer *p, struct err *e);
int packer_rewrite(struct packer *p, struct err *e); /* without the tree; it reads the clones */

#endif
