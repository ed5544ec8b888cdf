/* Below api/object/objects.h: sessions with holders (object/frame.h), and what the state says of
 * blobs. All calls block and are thread safe. */
#ifndef API_BLOBS_H
#define API_BLOBS_H

#include "api/object/objects.h"
#include "base/map.h"
#include "object/frame.h"
#include "object/keys.h"
#include "object/placement.h"
#include "store/state_walk.h"

/* --- sessions (blob_session.c) --- */

struct blob_session {
	struct str holder; /* empty: closed */
	int fd;
	bool busy; /* within a request, so not reusable; who sets it after an OK also clears it */
	struct frame *frame;
};

/* Sends a request on a pooled or new session and reads the response into s->frame. */
int blob_request(struct api *api, struct blob_session *s, struct str holder, enum frame_type type,
                 const struct blob_request *q, struct err *e);
int blob_response(struct blob_session *s, struct err *e); /* a further one */
int blob_decode(struct arena *a, const struct blob_session *s, const struct field *f, void *out,
                struct err *e);
void blob_session_close(struct blob_session *s);
#define auto_session __attribute__((cleanup(blob_session_close))) struct blob_session
void blob_sessions_expire(void);
bool holder_is_failing(struct str holder);
bool blob_is_damaged(const struct err *e);
/* Can this node write, read and delete in that bucket? Sets b->versioned. */
int bucket_probe(struct objects o, struct bucket *b, struct err *e);

/* --- writing one blob to several holders (blob_write.c) --- */

struct blob_writer {
	struct objects o;
	struct str id;
	bool expendable;
	struct str group;    /* as in struct blob_copies */
	struct strs holders; /* one for each session */
	struct blob_session sessions[OBJECT_COPIES_MAX];
	int64_t blocks;
	size_t unsent;      /* bytes of frames in the first session's buffer */
	struct err refusal; /* of the last holder that was passed over */
};

/* Opens a session with one more holder, trying all that are not in `have` or `skip`. */
int blob_writer_add(struct blob_writer *w, const struct holders *all, const struct strs *have,
                    struct strs *skip, struct str preferred, int64_t size, struct err *e);
int blob_writer_add_bucket(struct blob_writer *w, struct str holder, struct err *e);
char *blob_writer_block(struct blob_writer *w); /* room for BLOB_BLOCK bytes */
int blob_writer_send(struct blob_writer *w, size_t n, struct err *e);
/* Returns when every holder has synced the file. */
int blob_writer_seal(struct blob_writer *w, const struct blob_label *label, struct err *e);
void blob_writer_close(struct blob_writer *w);
#define auto_writer __attribute__((cleanup(blob_writer_close))) struct blob_writer

/* Around the writing of a small blob. Leaving may wait for others (batch.c). */
void object_batch_enter(void), object_batch_leave(void);

/* All of a blob, from the copies that `b` names if its record is gone (read.c). */
struct object_reader *blob_open(struct objects o, struct str id, const struct blob *b,
                                struct err *e);

/* --- the state (blobs.c) --- */

DEFINE_LIST(blob_groups, struct blob_group);

struct storage_view {
	struct storage settings;
	struct holders holders;
	struct str generation;
};

bool bucket_is_writable(struct view_txn *t, struct arena *a, struct str id);
int storage_view_read(struct view_txn *t, struct arena *a, struct storage_view *out, struct err *e);
int blob_groups_read(struct view_txn *t, struct arena *a, struct blob_groups *out, struct err *e);
/* These have a transaction of their own. */
int storage_view_get(struct objects o, struct storage_view *out, struct err *e);
int storage_get(struct objects o, struct str key, const struct field *f, void *out,
                struct err *e);                                                 /* 1, 0, -1 */
int blob_get(struct objects o, struct str id, struct blob *out, struct err *e); /* ENOENT */

/* As api_command(). With an empty `login` it is the store's own, with an operator's rights. */
int storage_command(struct objects o, struct str login, int cmd, const struct field *f,
                    const void *in, const struct field *of, void *out, struct err *e);
int blob_record(struct objects o, enum blob_verb verb, struct str holder, struct str id,
                struct err *e);
/* If `why` says that the copy is damaged, logs and records that. */
void blob_report(struct objects o, struct str holder, struct str id, const struct err *why);

/* --- backups with data (blob_backup.c) --- */

/* Also opens one that was deleted, as long as its files have not been collected. */
struct object_reader *blob_backup_open(struct objects o, struct str id, int64_t size,
                                       struct err *e);

/* Gives a blob that has lost its copies a new one; the repair makes the others. If the blob is
 * readable or gone, it changes nothing and does not read `from`. */
int blob_backup_restore(struct objects o, struct str id, struct source from, struct err *e);

/* --- background work (blob_collect.c, blob_repair.c, blob_scrub*.c) --- */

void *blob_repair_run(void *api), *blob_scrub_run(void *api); /* threads that never end */
void *lifecycle_run(void *api);                               /* the same (lifecycle.c) */
/* If a lost node has left only the copy on `node` in reach, makes another without the usual wait.
 * Returns 1 if it has, 0, or -1. */
int blob_repair_apart(struct api *api, struct str id, struct str node, struct err *e);
/* Gives the writer's one holder a recorded copy of `size` bytes, at `rate` per second at most. */
int blob_copy(struct blob_writer *to, struct source from, const struct blob_label *label,
              int64_t size, int64_t rate, struct err *e);
/* Has the holder read its copy, at `rate` bytes per second at most. */
int blob_verify(struct api *api, struct str holder, struct str id, int64_t size, int64_t rate,
                struct err *e);
int blob_label_read(struct objects o, struct str holder, struct str id, struct blob_label *out,
                    struct err *e);
/* Adds the ids of a shard's blobs that are `wanted`. Those in `except` are not even decoded. */
typedef bool blob_filter_fn(const struct api *api, const struct blob *b);
int shard_list(struct objects o, int64_t shard, const struct map *except, blob_filter_fn *wanted,
               struct strs *ids, struct err *e);
/* On the first node that is up, reads that shard's blobs in buckets: `whole`, or their last blocks.
 * Those that cannot be reached are added to *unchecked. */
int buckets_scrub(struct api *api, int64_t shard, bool whole, int64_t *unchecked, struct err *e);
/* Sleeps until `bytes` since `start_ms` are no more than `rate` per second. */
void blob_pace(int64_t start_ms, int64_t bytes, int64_t rate);

#endif
