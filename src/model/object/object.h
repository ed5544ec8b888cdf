/* The records and commands of the object store (docs/data/manta.md). Names are in the replicated
 * state. Bytes are in blobs: files that never change, each on several holders.
 *
 * A path is absolute and not escaped: "/LOGIN/stor/a/b". Every layer uses these error codes:
 *
 *   ENOENT   no such entry                ESRCH         the parent directory does not exist
 *   ENOTDIR  a parent is an object        EISDIR        it is a directory
 *   EEXIST   an object has that name      ENOTEMPTY     the directory has entries
 *   ESTALE   a condition does not hold    EILSEQ        the MD5 differs
 *   ENOLINK  a link's source is missing   EMLINK        a link's source is a directory
 *   EDQUOT   a quota or the ceiling       ENOSPC        too few disks have room
 *   EBUSY    the upload has ended         EDOM          the list of parts is invalid
 *   EFBIG    larger than allowed          ENAMETOOLONG  of a name or a path
 *   EAGAIN   too few nodes are up         EROFS         the root or a top-level directory
 *   EPERM    the version is locked        EALREADY      the bucket's state does not allow it */
#ifndef MODEL_OBJECT_H
#define MODEL_OBJECT_H

#include "codec/field.h"

#define KEY_OBJECT  "obj/entry"   /* /<login>/<directory id>/<name>: struct object */
#define KEY_BLOB    "obj/blob"    /* /<blob id>: struct blob */
#define KEY_GROUP   "obj/group"   /* /<group id>: struct blob_group */
#define KEY_MEMBER  "obj/in"      /* /<group id>/<blob id>: empty */
#define KEY_GARBAGE "obj/garbage" /* /<holder>/<blob id>: struct blob_garbage */
#define KEY_EXPIRY  "obj/expiry"  /* /<ns, 20 digits>/<id>: an upload's login; empty for a blob */
#define KEY_STORED  "obj/usage"   /* /<login>: struct object_usage */
#define KEY_DISK    "obj/disk"    /* /<node id>: struct blob_disk */
#define KEY_STORAGE "obj/store"   /* struct storage */

/* The owner of what the data center stores unasked (model/volume/volume_default.h). No account can
 * have this login, so its objects are on nobody's bill or limit, and its blobs are expendable. */
#define EXPENDABLE_LOGIN "_snapshots"

#define OBJECT_NAME_MAX       255
#define OBJECT_PATH_MAX       1024
#define OBJECT_KEY_MAX        1024 /* of S3, within its bucket */
#define OBJECT_HEADERS_MAX    4096 /* bytes of type, headers and role tags */
#define OBJECT_TAGS_MAX       10
#define OBJECT_INLINE_MAX     1024 /* up to this size the bytes are in the entry */
#define OBJECT_SIZE_MAX       (INT64_C(5) << 40)
#define OBJECT_COPIES_DEFAULT 2
#define OBJECT_COPIES_MAX     9
#define OBJECTS_PER_ACCOUNT   2000000 /* unless it has a limit of its own */
#define UPLOAD_PARTS_MAX      10000
#define UPLOAD_PART_MIN       (5 << 20) /* of all but the last */
#define BLOB_ID_DIGITS        24
#define BLOB_BATCH_MAX        500 /* blobs in one command */

/* What a client says about an object or a directory. */
struct object_meta {
	struct str type;
	struct pairs headers; /* names in lower case: "m-color", "cache-control" */
	struct strs roles;    /* role tags */
	struct pairs tags;    /* S3's */
	struct str acl;       /* S3's canned one; empty: private */
};

/* Of the directory /LOGIN/uploads/<first digit>/<id>, whose entries are the parts. The directory's
 * own meta, copies and md5 are those of the object to be. */
struct object_upload {
	struct str target;
	struct str result; /* empty while it is open; "committed", "aborted" */
	int64_t size;      /* as announced; -1: any */
	struct field_time expires;
	bool flat; /* the target is a flat path */
};

/* What a request names. A flat path is "/LOGIN/stor/BUCKET/KEY" with S3's key as it is, which may
 * be no path of the tree (object/keys.h). */
struct object_name {
	struct str path;
	bool flat;
	struct str version; /* with `flat`: an id or "null"; empty: the current object */
};

enum { VERSIONING_ENABLED = 1, VERSIONING_SUSPENDED };
enum { LOCK_GOVERNANCE = 1, LOCK_COMPLIANCE };
enum { HOLD_ON = 1, HOLD_OFF };

/* Of the directory /LOGIN/stor/BUCKET. Every write passes that entry, so this costs it no read. */
struct bucket_versioning {
	int64_t status;
	bool lock;
	int64_t mode, days, years; /* the default retention */
};

struct object_version {
	struct str id; /* newer ones sort first; empty before versioning */
	bool null;     /* clients know it as "null" */
	bool marker;
	struct field_time superseded; /* 0: it is the latest */
};

struct object_lock {
	int64_t mode, hold;
	struct field_time until;
};

struct object {
	struct str name; /* from the key */
	struct str id;   /* of a directory; of an object it is the etag */
	bool directory;
	int64_t size;          /* bytes, or a directory's entries */
	struct str md5;        /* 16 bytes; may be empty if there is a parts_etag */
	struct str parts_etag; /* S3's for a multipart object: the MD5 of the parts' MD5s, "-",
	                          their count */
	struct str checksum;   /* S3's, as object/checksum.h writes it; may be empty */
	struct field_time mtime;
	int64_t copies; /* as requested */
	struct object_meta meta;
	struct str blob, data; /* a blob's id, or else the bytes */
	struct object_upload upload;
	struct object_version version;
	struct object_lock lock;
	struct bucket_versioning versioning;
	struct str unknown;
};

/* A suspect has a file that is damaged, missing or still being written. It does not count as a
 * copy, but its good blocks are read when no holder has them. Both lists are sorted. */
struct blob_copies {
	int64_t wanted;
	struct strs holders, suspects; /* node ids */
	/* It gives way to a full disk, is in no backup, and its loss is no fault of the store. */
	bool expendable;
	struct str group; /* its account's (model/node/group.h): of the workers, only those may hold
	                     it */
};

struct blob_part {
	struct str id;
	int64_t size;
	struct str checksum; /* as in struct object */
	uint64_t pack;       /* its id in a manifest; 0: it is no pack */
};

DEFINE_LIST(blob_parts, struct blob_part);

/* Has either copies, or parts, which are blobs with copies. The parts of a `packed` blob are a
 * manifest (volume/copy/manifest.h) and then its packs, which the account's other snapshots may
 * link to as well, the default ones included (store/cmd/pack.c). It reads as an archive, and its
 * parts bear the charge. */
struct blob {
	int64_t size, links;
	int64_t charged; /* bytes, against the quota and on the bill */
	struct blob_copies copies;
	struct blob_parts parts;
	bool packed;
	/* Of a pack. */
	int64_t default_links; /* those of default snapshots; 0 while it is expendable */
	struct field_time
		disowned; /* when it last went from its account to the default snapshots */
	struct str unknown;
};

/* All blobs with equal `copies`. Status and repair look at groups, never at every blob. */
struct blob_group {
	struct str id;
	struct blob_copies copies;
	int64_t blobs, bytes;
	struct str unknown;
};

/* The permission to delete a file. While it exists, that copy cannot be recorded. */
struct blob_garbage {
	struct field_time since;
	int64_t fence; /* the revision at which it was found to be an orphan; else 0 */
};

struct object_usage {
	int64_t objects, bytes;
	struct str account_id;
	int64_t since_s;     /* when it was last brought up to date */
	int64_t kib_seconds; /* on that day, until then */
	struct str unknown;
};

/* These numbers are stored. */
enum disk_pressure { PRESSURE_NONE, PRESSURE_LOW, PRESSURE_HIGH };

struct blob_disk {
	int64_t free;  /* bytes above the reserve */
	int64_t shard; /* the next one to scrub */
	struct field_time scrubbed;
	int64_t scrubs;    /* storage.scrubs, when the last requested scrub began */
	int64_t unchecked; /* blobs in buckets which that scrub could not reach */
	int64_t pressure;  /* how urgently expendable blobs have to go */
};

struct storage {
	int64_t objects, ceiling;
	int64_t grace_s;        /* until a deleted blob's files go */
	int64_t repair_after_s; /* until a lost node's copies are replaced */
	int64_t repair_rate;    /* bytes per second and node */
	int64_t fence;          /* a blob sealed before this revision may have been collected */
	int64_t scrubs;         /* how often a scrub was requested */
	int64_t lifecycles;     /* how often lifecycle rules were set */
	struct str bucket;      /* the holder of new blobs; empty: the nodes */
	struct str
		encrypted_disks; /* "yes": an operator has declared that all are; "no" or empty */
	struct str unknown;
};
#define STORAGE_DEFAULTS                          \
	((struct storage){ .ceiling = 3000000,    \
	                   .grace_s = 60,         \
	                   .repair_after_s = 600, \
	                   .repair_rate = 100 << 20 })

/* Counts of blobs: objects, and parts of multipart objects. */
struct storage_health {
	int64_t objects, bytes; /* names; bytes of all copies */
	int64_t degraded;       /* readable, but short of copies */
	int64_t unavailable;    /* every good copy is on a node that is down */
	int64_t lost;           /* no node has a good copy */
};

/* --- commands --- */

struct object_conditions {
	struct str match, none_match; /* "*", or etags as in If-Match */
	struct field_time unmodified_since;
};

/* CMD_OBJECT_PUT, _LINK, _UPDATE and _REMOVE, CMD_UPLOAD_BEGIN and _END, CMD_BLOB_ADOPT. */
struct object_change {
	struct str path;
	bool flat; /* as in struct object_name; also of `source` */
	struct str version, source_version;
	bool bypass;     /* of a lock in governance mode */
	bool for_client; /* not the account itself, so it changes no snapshot (object/reserved.h) */
	bool at_once;    /* _REMOVE: the room is needed, so readers get no time to finish */
	struct str
		for_room_on; /* _REMOVE of a default snapshot: the name of the node that needs it */
	struct object object;
	struct object_conditions conditions;
	bool parents;             /* make missing ones; with _REMOVE, remove those left empty */
	bool set_meta, set_roles; /* _LINK, _UPDATE, _PUT of a directory that exists */
	bool set_tags, set_acl;   /* the same */
	/* _LINK: if object.id is set, the source must have it */
	struct str source;   /* _LINK */
	struct strs holders; /* _PUT: they have synced object.blob */
	int64_t sealed;      /* _PUT: a revision from before its files got their names */
	struct strs parts;   /* _END: etags */
	bool abort;          /* _END */
	/* _END: the parts of a packed blob, named by their etags, or by the ids of blobs that are
	 * parts of `source`. `object` has the size and the metadata. */
	struct blob_parts packed;
};

enum blob_verb {
	BLOB_CLAIM = 1, /* becomes a suspect, before a copy is written or adopted */
	BLOB_CONFIRM,   /* a suspect becomes a holder */
	BLOB_SUSPECT,   /* a holder becomes a suspect */
	BLOB_DROP,      /* a surplus copy becomes garbage */
	BLOB_DISCARD,   /* a file that no record names becomes garbage */
	BLOB_COLLECTED, /* garbage was deleted */
};

struct blob_change {
	int64_t verb;
	struct str holder;
	struct strs ids;
};

extern const struct field object_fields[], blob_fields[], blob_copies_fields[], blob_group_fields[],
	blob_garbage_fields[], object_usage_fields[], blob_disk_fields[], storage_fields[],
	storage_health_fields[], object_change_fields[], blob_change_fields[];

#endif
