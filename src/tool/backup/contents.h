/* What a saved state (store/backup/backup.h) says there is. Everything lives in the arena. */
#ifndef TOOL_BACKUP_CONTENTS_H
#define TOOL_BACKUP_CONTENTS_H

#include "base/map.h"
#include "model/backup/backup.h"
#include "model/image/image.h"
#include "model/object/object.h"

struct saved_image {
	struct str account, id;
	struct strs digests; /* of its layers, and last of its configuration */
};

/* A volume that has files, or the disk of a system container or VM. */
struct state_tree {
	struct str name;  /* as in an inventory */
	const char *kind; /* "volume" or "instance" */
	struct str account, id, shown;
	struct str group;     /* as in struct backup_gap */
	struct volume volume; /* zeroed for a disk */
	bool is_disk, running;
};

struct contents {
	struct arena *a;
	struct cluster cluster;
	struct backup_status backups;
	struct strs nodes;     /* their ids */
	struct pairs accounts; /* login -> id */
	LIST_OF(struct state_tree) trees;
	LIST_OF(struct volume) unsaved; /* those of projects that are copies */
	LIST_OF(struct saved_image) images;
};

int contents_read(const char *state, struct arena *a, struct contents *out, struct err *e);

/* Adds the names of the pieces that hold snapshots of volumes, each with any value but NULL. */
int contents_snapshot_pieces(const char *state, struct map *out, struct err *e);

struct saved_object {
	struct str path;
	bool flat; /* as in struct object_name */
	struct object object;
	struct blob blob; /* zeroed unless it has parts */
};

DEFINE_LIST(saved_objects, struct saved_object); /* a directory comes before its entries */

/* The entry at `path` and all below it, without the old versions of S3. ENOENT. */
int contents_objects(const char *state, struct arena *a, struct str path, struct saved_objects *out,
                     struct err *e);

/* The names of pieces in an inventory. */
struct str blob_piece(struct arena *a, struct str id);
struct str layer_piece(struct arena *a, struct str digest);

#endif
