/* The snapshot that the next snapshot or a backup builds on. Results live in o.a. */
#ifndef API_TRANSFER_SNAPSHOT_BASE_H
#define API_TRANSFER_SNAPSHOT_BASE_H

#include "api/object/objects.h"
#include "model/volume/volume_snapshot.h"
#include "volume/copy/manifest.h"

struct snapshot_base {
	struct volume_snapshot snapshot; /* without a path: there is none */
	struct str etag;
	struct blob_part manifest;
	bool manifest_is_sound;
	struct blob_parts packs; /* those that are sound */
};

/* Of `all`, oldest first, the newest that is packed and whose manifest can be read. The copies on
 * the node `leaving`, which may be empty, make nothing sound. */
struct snapshot_base snapshot_base_choose(struct objects o, const struct volume_snapshots *all,
                                          struct str leaving);

struct packs snapshot_base_packs(struct arena *a, const struct snapshot_base *base);

#endif
