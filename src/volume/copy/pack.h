/* Turns a tree into a manifest and packs (volume/copy/manifest.h), on the orders that come over the
 * copy's stream. Each pass merges the tree with the manifest of the pass before, so memory grows
 * only with the largest directory and with the number of hard links.
 *
 * The caller sends:
 *   COPY_BLOCKS    data: struct pack, for those that the previous manifest may go on using;
 *                  patched: the caller can read patches; count: 1 for an audit, which reads all of
 *                  each tracked file once, as one run a day does anyway; offset: 1 if the manifest
 *                  is of another chain, whose mark at the tracker it must leave alone
 *   COPY_BLOCKS    optionally again, with mode: 1, for packs that the caller lends, and keeps
 * anyway COPY_DATA      the previous manifest, in pieces; it is ignored if it is not whole
 *   COPY_PASS      count: enum pack_order; size: the ms after which it is given up, or 0;
 *                  mode: 1 if a frozen pass may look at files that have long been unchanged only
 *                  after its answer (volume/copy/spans.h). If one has changed, it is not confirmed
 *
 * It receives:
 *   COPY_BUSY      size, offset: bytes of files, in all and so far
 *   COPY_PACK      rdev: its id; size. So many bytes follow as COPY_DATA
 *   COPY_BORROW    in a live pass, for `size` bytes at `offset` of the lent pack `rdev`. The answer
 *                  is a COPY_DATA, which is empty if they cannot be read
 *   COPY_VERIFIED  ends a pass. data: the digest, which is void except after PACK_FROZEN_READ;
 *                  count: 0 if nothing can have changed since the
 *                  pass before, so that the manifest is of one instant without any freeze; size: of
 *                  a live pass, the ms spent on what a frozen one would do too; offset: 1 if it
 *                  was given up, which leaves the manifest of the pass before; mode: enum tracking;
 *                  rdev: 1 if files are tracked, so that a further pass reads only their changes
 *
 * PACK_FINISH is answered with the last packs, COPY_BLOCKS with the packs in use, COPY_END (size:
 * of the archive; count: 0 if the manifest is the previous one), and the manifest as pack 0. If
 * the last pass cannot be confirmed, it fails. With `patched`, it is then answered with a
 * COPY_VERIFIED instead, and the caller must make its passes and its freeze again. */
#ifndef VOLUME_COPY_PACK_H
#define VOLUME_COPY_PACK_H

#include "volume/copy/copy.h"
#include "volume/copy/manifest.h"

#define PACKS_MAX 8192 /* of one manifest; about a quarter of that is reached */

enum pack_order {
	PACK_LIVE = 1,
	/* These two send no pack, so they never wait for the network. The first clones the files
	 * that have changed, where it can, and leaves them for PACK_FINISH to read. */
	PACK_FROZEN,
	PACK_FROZEN_READ,
	PACK_FINISH,
	PACK_REHEARSE,       /* a live pass that reads all that a frozen one would have to */
	PACK_FROZEN_TRACKED, /* as PACK_FROZEN, but it clones no file that is tracked */
	/* No pass. The count of its COPY_VERIFIED is 0 if PACK_FINISH would be accepted now. 0.8.0
	 * lacks it. */
	PACK_CONFIRM,
};

struct pack_scratch {
	int manifests[2], spool, clones; /* empty files on the node's disk */
	struct str boot_id;
	int shelf; /* another one */
};

/* Of c->trees[0]. An error is also sent to the caller. */
int copy_pack(struct copy *c, const struct pack_scratch *scratch, struct err *e);

#endif
