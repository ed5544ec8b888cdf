/* Stores a snapshot as a packed blob (model/object.h), which shares packs with the one before. */
#ifndef API_VOLUME_SNAPSHOT_STORE_H
#define API_VOLUME_SNAPSHOT_STORE_H

#include "api/object/objects.h"
#include "api/transfer/packing.h"

struct snapshot_store {
	struct packing packing; /* first; the caller sets its transfer */
	struct object_write write;
	struct str previous; /* the path of the volume's latest snapshot or draft; may be empty */
	bool leaving;        /* the home is going down, so its copies of packs do not count */
	int (*confirm)(struct snapshot_store *s, struct err *e); /* before it gets its name */
	int (*admit)(struct snapshot_store *s, int64_t bytes, struct err *e); /* may be NULL */

	/* With packing.gentle, nothing is stored if the previous snapshot is still current. */
	bool skipped;

	/* private */
	struct str upload, link_id; /* the etag of the previous snapshot, if that is sound */
	struct blob_parts parts;    /* those of the previous snapshot, and then the new ones */
	size_t shared;
};

int snapshot_store_run(struct snapshot_store *s, struct err *e);

#endif
