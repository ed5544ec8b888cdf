/* Has a node turn trees into manifests and packs (volume/copy/manifest.h), as of one instant. It
 * reads only files that have changed since the previous manifest, and delivers only blocks which
 * that lacks. The node needs room for one pack, and for what changes during the run.
 *
 * Nothing here touches the object store. Everything blocks, and results live in r's arena. */
#ifndef API_TRANSFER_PACKING_H
#define API_TRANSFER_PACKING_H

#include "api/volume/transfer.h"
#include "volume/copy/manifest.h"

struct packing {
	/* First, for its tick. From transfer_of(), with the tree's node as `source`. The kind is
	 * TRANSFER_PACK, or TRANSFER_PACK_CONTAINER with the container's id as call.volume. */
	struct transfer transfer;
	struct source previous; /* a manifest; without a read function there is none */
	struct packs available; /* blocks in other packs are delivered again */
	/* Gets each new pack, and must read all of it. The manifest comes last, with the id 0.
	 * Nothing is frozen meanwhile. */
	int (*store)(struct packing *p, struct pack pack, struct source bytes, struct err *e);
	bool gentle;         /* it avoids the freeze if it can, and keeps it brief */
	bool is_overdue;     /* although it is gentle, the freeze may last as long as any */
	bool skip_unchanged; /* if no file has changed, it only sets `unchanged` */
	bool wants_draft; /* if it fails for the length of the pause, a manifest is still stored */
	bool audits;      /* it relies on no tracking of writes from before the run */
	bool branches;    /* `previous` is of a chain that goes on without this run */
	/* These are available too, and a file that is read whole is compared with them, so that
	 * only the pages that differ are delivered. */
	struct packs lent;
	bool (*lend)(struct packing *p, uint64_t pack, int64_t at, void *to, size_t n);

	/* Set before the manifest is stored. */
	struct packs used;    /* by the manifest; a new pack may be missing here */
	int64_t archive_size; /* of what volume/copy/expand.h makes of it */
	bool unchanged;       /* it equals the previous one */
	int64_t frozen_ms;    /* the longest pause */
	uint32_t tracking;    /* enum tracking */
	bool tracked;         /* it is only as right as the tracking of writes */

	bool has_failed; /* it is the cause of the error */
	bool has_draft;  /* the run has failed, and its manifest is only good as a `previous` */

	struct freezer freezer; /* private; it has a count while containers are frozen */
};

/* Each tree is brought up to date while its writers run. Then all those are frozen at once, and
 * each goes on when the last changes of its own trees have been read. Closes the transfers. If a
 * previous manifest cannot be read, it goes on without. */
int packings_run(struct packing *const *all, size_t count, struct err *e);

#endif
