/* The object store for every API and for background threads: no call needs an HTTP request.
 * Paths and error codes are those of model/object/object.h.
 *
 * Nothing here authorizes: a call acts as the account that the path names. Reads see this node's
 * replica, so call api_fresh() first. All calls block. Results live in the arena, and `out` may be
 * NULL where something is changed. */
#ifndef API_OBJECTS_H
#define API_OBJECTS_H

#include "api/api.h"
#include "codec/source.h"
#include "object/path.h"

struct objects {
	struct api *api;
	struct arena *a;
	bool for_client; /* as in struct object_change: a client has chosen the paths */
};
#define OBJECTS_OF(r) ((struct objects){ .api = api_of(r), .a = &(r)->arena })
#define OBJECTS_OF_CLIENT(r) \
	((struct objects){ .api = api_of(r), .a = &(r)->arena, .for_client = true })

/* --- names (objects.c) --- */

int object_stat(struct objects o, struct str path, struct object *out, struct err *e);
/* The same for any name. A version may be a delete marker. */
int object_stat_name(struct objects o, struct object_name name, struct object *out, struct err *e);

struct object_query {
	struct str marker; /* the first name, inclusive; with by_time a time */
	size_t limit;
	bool reverse, by_time, no_directories, no_objects;
};
DEFINE_LIST(object_page, struct object); /* below the limit only at the end */
/* In bytewise order of the names, or by_time with the newest first. Then the times differ below the
 * millisecond: mls drops an entry that has the time of the one before. */
int object_list(struct objects o, struct str path, const struct object_query *q,
                struct object_page *out, struct err *e);

int object_remove(struct objects o, struct str path, struct err *e);

/* Any command that takes an object_change: a link, new metadata, the above with conditions. */
int object_command(struct objects o, int cmd, const struct object_change *in, struct object *out,
                   struct err *e);

/* The nodes with a good copy, of the first part if there are several. None: the bytes are in the
 * entry, and so on every node, or the object is lost. */
struct strs object_holders(struct objects o, const struct object *obj);

/* --- writing (write.c) --- */

struct object_write {
	struct str path;
	struct str for_account; /* if it will end up as another's than the path says */
	bool flat;              /* as in struct object_name */
	struct object_lock lock;
	struct object_meta meta;
	struct object_conditions conditions;
	int64_t copies;   /* 0: the default */
	int64_t size;     /* exactly so many bytes must come; -1: any number */
	int64_t max_size; /* 0: OBJECT_SIZE_MAX */
	struct str md5;   /* the 16 bytes to expect; may be empty */
	/* S3's; may be NULL. It is read once the source has ended, whose trailer may bring it. */
	const struct str *checksum;
	bool parents; /* make missing ones */
	/* For a part of an upload: its MD5 is left until somebody asks for it. */
	bool late_md5;
	/* For a default snapshot: if all nodes are short of room, it takes room as others do. */
	bool is_fair_share;
};

/* Stores all of `from` (see source_of_fd); success means that the copies are synced. Checks parent,
 * conditions, quota and space before the first read. If the source fails, even in place of its end,
 * nothing changes. Memory does not grow with the size. */
int object_put(struct objects o, const struct object_write *w, struct source from,
               struct object *out, struct err *e);

/* The same without the command, for a caller whose own command passes `out` to object_apply_put()
 * (store/cmd/object.h) within a minute. Otherwise the files are collected. */
int object_stage(struct objects o, const struct object_write *w, struct source from,
                 struct object_change *out, struct err *e);

/* --- reading (read.c) --- */

struct object_reader;

/* A range within the object. Only verified bytes come out; on a bad block or a dead holder the
 * reader goes on with another copy. Reads the first block, so a lost object fails here. `owner` is
 * whose transfers it counts against; empty: nobody's. */
struct object_reader *object_open(struct objects o, struct str owner, const struct object *obj,
                                  int64_t offset, int64_t length, struct err *e);
/* The same for somebody at `address` who has a link to an object of `owner`, but no key. */
struct object_reader *object_open_keyless(struct objects o, struct str owner, struct str address,
                                          const struct object *obj, int64_t offset, int64_t length,
                                          struct err *e);
/* The next bytes, borrowed until the next call: 1, or 0 at the end, or -1. */
int object_next(struct object_reader *r, struct str *bytes, struct err *e);
struct source object_source(struct object_reader *r);
void object_close(struct object_reader **r); /* fine with a NULL in it */
#define auto_reader __attribute__((cleanup(object_close))) struct object_reader

/* --- multipart uploads (upload.c) ---
 * An upload is the directory upload_path(). Write a part with object_put() to DIRECTORY/NUMBER (0
 * to 10000), and list the parts with object_list(). */

/* `w` describes the object to be. out->name is the upload's id. */
int upload_begin(struct objects o, const struct object_write *w, struct object *out, struct err *e);
/* Also finds one that has ended in the last minutes. */
int upload_stat(struct objects o, struct str login, struct str id, struct object *out,
                struct err *e);
/* The object's checksum. Neither copies anything. */
enum upload_sum {
	UPLOAD_SUM_WHOLE, /* `md5`, for which the parts are read once */
	UPLOAD_SUM_PARTS, /* `parts_etag`, where every node knows that and no MD5 was announced */
};
/* `in` has the upload's path and the parts' etags in order, and may have conditions and `parents`.
 * A repeated commit waits for the first on this node, and succeeds. */
int upload_commit(struct objects o, struct object_change *in, enum upload_sum sum,
                  struct object *out, struct err *e);
/* Reads an object that has only a `parts_etag`, and sets and stores its `md5`. */
int upload_add_md5(struct objects o, struct str path, struct object *obj, struct err *e);
int upload_abort(struct objects o, struct str path, struct err *e);

/* --- the MD5 of a joined object (late_md5.c); all calls are thread safe --- */

/* The `parts_etag` of an object that has no MD5 until somebody asks, and no parts' MD5s either. */
struct str late_md5_etag(struct arena *a);
bool late_md5_is_due(const struct object *obj);
/* Has it computed in the background. The queue is bounded and dies with the process, so whoever
 * finds the MD5 missing asks again. */
void late_md5_request(struct api *api, struct str path);
/* Computes and stores it, or waits for the thread that does. Updates `obj`, which is the entry at
 * `path`. A failure leaves the MD5 empty. */
void late_md5_await(struct objects o, struct str path, struct object *obj);

/* Between these, no other thread reads that object or upload for its MD5. The first one blocks. */
void md5_read_begin(struct str path);
void md5_read_end(struct str path);

/* --- the whole store --- */

/* Cheap: the cost does not grow with the number of objects. */
int storage_health_read(struct view_txn *t, struct storage_health *out, struct err *e);

/* Starts collection, repair and scrub in the background. */
int storage_start(struct api *api, struct err *e);

#endif
