/* Stores a snapshot as a packed blob (model/object/object.h), which shares packs with the one
 * before. */
#ifndef API_VOLUME_SNAPSHOT_STORE_H
#define API_VOLUME_SNAPSHOT_STORE_H

#include "api/object/objects.h"
#include "api/volume/packing.h"
#include "api/volume/snapshot_base.h"

struct snapshot_store {
	struct packing packing; /* first; the caller sets its transfer */
	struct object_write write;
	struct snapshot_base base;
	bool may_skip; /* nothing is stored if the base is still current */
	int (*confirm)(struct snapshot_store *s, struct err *e); /* before it gets its name */
	int (*admit)(struct snapshot_store *s, int64_t bytes, struct err *e); /* may be NULL */
	bool is_fair_share; /* for the next pack, as in struct object_write */

	bool is_stored, skipped;
	bool lost_base; /* it has failed, because that was removed meanwhile */

	/* private */
	struct object_reader *manifest; /* of the base */
	struct str upload, link_id;     /* the etag of the base, if a link to that would do */
	struct blob_parts parts;        /* those of the base, and then the new ones */
	size_t shared;
};

/* As of one instant. None gets its name before all have been uploaded. */
int snapshot_stores_run(struct snapshot_store *const *all, size_t count, struct err *e);

#endif
