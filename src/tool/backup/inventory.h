/* What one backup holds, and where in the destination (backup.h describes the layout). An inventory
 * is either read from a backup's head, or filled and then stored as a new backup. All calls block.
 */
#ifndef TOOL_BACKUP_INVENTORY_H
#define TOOL_BACKUP_INVENTORY_H

#include "base/fd.h"
#include "base/map_values.h"
#include "codec/crypto/sha256.h"
#include "codec/tar.h"
#include "tool/backup/backup.h"

struct piece {
	struct str name, archive;
	int64_t position; /* in its archive, from 1 */
	int64_t size;
	bool hashed; /* it was compared with its digest; releases up to 0.4.0 did not do that */
};

DEFINE_LIST(pieces, struct piece);

struct alias {
	struct str name, piece;
};

DEFINE_LIST(aliases, struct alias);

struct saved_tree {
	struct str name; /* volumes/ACCOUNT/NAME or disks/ACCOUNT/ID */
	int64_t created_ns, size;
	int64_t manifest_at, manifest_size; /* in the file `manifests` */
	int64_t snapshot_ns; /* the `order` of the volume's newest snapshot at that time, or 0 */
};

DEFINE_LIST(saved_trees, struct saved_tree);

struct inventory_lists {
	struct pieces archives; /* each with its name, and the size of all that was written to it */
	struct saved_trees trees;
	struct backup_gaps gaps; /* only of a partial backup */
};
extern const struct field piece_fields[], alias_fields[], inventory_lists_fields[];

struct inventory {
	struct restic *repo;
	struct backup_totals *totals;
	const char *doing; /* for the line of progress */
	struct arena a;
	struct stored stored; /* all that the destination has */
	struct stored_backup backup;
	bool first_format;
	struct scratch state;
	struct inventory_lists lists;
	struct map pieces; /* a name or an alias -> struct piece */
	int manifests;     /* a file without a name */
	struct buf problems;
	struct map broken; /* an archive's name -> the position from which it cannot be read */
	/* The tar file that is being read or written. */
	struct str archive;
	int64_t position;
	struct tar_reader *reader;
	struct tar_entry entry;
	struct tar_writer writer;
};

struct inventory inventory_of(struct restic *repo, struct backup_totals *totals, const char *doing);
void inventory_release(struct inventory *c); /* stops restic */
#define auto_inventory __attribute__((cleanup(inventory_release))) struct inventory

const struct saved_tree *inventory_tree(const struct inventory *c, struct str tree); /* or NULL */
/* The pieces that have a name or an alias which begins with `prefix`, in the order in which they
 * are quickest to read. */
struct pieces inventory_pieces(const struct inventory *c, struct arena *a, struct str prefix);
int piece_order(const void *a, const void *b);
/* The hex digits of the SHA-256 that names a piece of an image. Other pieces have none. */
struct str piece_hash(struct str name);
/* Whether `sum` is of the bytes that such a piece should have. */
bool piece_has_hash(struct str name, const struct sha256 *sum);

/* --- reading (inventory.c), in this order --- */

/* Sets c->stored and c->backup. An empty `name` is the latest complete or partial backup. ENOTUNIQ:
 * that is ambiguous, since several data centers have some. */
int inventory_choose(struct inventory *c, struct str name, struct err *e);
/* Reads c->lists, which the first format lacks until the next call. With `state`, it writes the
 * state to c->state.path. */
int inventory_open(struct inventory *c, bool state, struct err *e);
/* Reads the rest of the head, which in the first format is the whole backup. It first deletes the
 * file of the state, which holds secrets. */
int inventory_read_index(struct inventory *c, struct err *e);
/* Passes a piece's bytes to `write`, which may be NULL. ENOENT: the backup lacks it. EBADMSG: the
 * destination is damaged, or what was passed does not have the piece's hash. */
int inventory_read(struct inventory *c, struct str name, tar_write_fn *write, void *ctx,
                   struct err *e);
/* Lets another inventory use the repository until the next inventory_read(). */
void inventory_pause(struct inventory *c);

/* --- writing (inventory_write.c) --- */

/* Forgets the pieces of `previous` that the next backup should store anew. */
void inventory_retire(struct inventory *previous);
/* Takes over a piece of `previous`. Returns whether `c` now has one of that name. */
bool inventory_reuse(struct inventory *c, const struct inventory *previous, struct str name);
void inventory_alias(struct inventory *c, struct alias alias); /* if `c` has that piece */
/* EIO: `from` has failed or lacks the piece's hash, and the backup can go on without this piece. */
int inventory_add(struct inventory *c, struct str name, int64_t size, struct source from,
                  struct err *e);
/* Ends the last archive and writes the head, which makes it a backup. */
int inventory_store(struct inventory *c, int state, struct err *e);

#endif
