/* Holds the blocks of large files in a temporary file while a tree is packed, so that a pass takes
 * no time for the blocks that it leaves alone.
 *
 * A run is a sorted list of blocks and patches of one file, to be laid over the run below it. Its
 * list never changes, so a pass that is given up spoils nothing. Runs are numbered from 1. */
#ifndef VOLUME_COPY_SHELF_H
#define VOLUME_COPY_SHELF_H

#include "volume/copy/manifest.h"

#define SHELF_BATCH 128

struct shelf_run {
	uint32_t below; /* or 0 */
	int64_t size;   /* of the file: the blocks beyond it are gone */
	/* The packer's. */
	int64_t bytes;
	uint64_t version;
	uint32_t doubts;

	int64_t first, count; /* of its records */
};

struct shelf {
	int fd;
	struct arena arena;
	LIST_OF(struct shelf_run) runs;
	struct manifest_block unwritten[SHELF_BATCH];
	int64_t records, written;
};

uint32_t shelf_begin(struct shelf *s, struct shelf_run run);
struct shelf_run *shelf_run(const struct shelf *s, uint32_t number); /* until the next begins */

/* To the newest run. A block replaces all that is below it, and without pages it is a hole. */
int shelf_put_block(struct shelf *s, const struct manifest_block *b, struct err *e);
int shelf_put_patch(struct shelf *s, const struct manifest_block *patch, struct err *e);
int shelf_put_stack(struct shelf *s, const struct manifest_stack *stack, struct err *e);

/* Reads a run, merged with all below it. Run 0 is empty. */
struct shelf_reader {
	struct shelf *shelf;
	struct shelf_cursor *cursors; /* topmost first */
	size_t count;
};

struct shelf_reader shelf_read(struct shelf *s, uint32_t number);
int shelf_next(struct shelf_reader *r, struct manifest_stack *out, struct err *e); /* 1, or 0 */
void shelf_reader_release(struct shelf_reader *r);
#define auto_shelf_reader __attribute__((cleanup(shelf_reader_release))) struct shelf_reader

#endif
