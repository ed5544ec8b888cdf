/* What CloudAPI keeps about a container beyond Docker's record: tags, metadata, deletion protection
 * and an audit trail. A container that CloudAPI has never changed has no such record. Pure. */
#ifndef MODEL_INSTANCE_H
#define MODEL_INSTANCE_H

#include "model/command.h"

#define INSTANCE_KEYS_MAX      128 /* tags, and metadata keys */
#define INSTANCE_KEY_MAX       255 /* bytes */
#define INSTANCE_TAGS_MAX      (16 << 10)
#define INSTANCE_METADATA_MAX  (256 << 10)
#define INSTANCE_AUDIT_MAX     100
#define INSTANCE_SNAPSHOTS_MAX 32

#define LABEL_SYSTEM "com.triton.system" /* for `docker ps --filter`; nothing relies on it */

#define INSTANCE_EDITED "com.triton.edited" /* in an event: the changefeed's sub-resource */

/* Scripts match this beginning of the error. */
#define INSTANCE_PROTECTED "Instance has \"deletion_protection\" enabled"

struct audit_entry {
	struct str action, ip, key_id;
	struct field_time time;
	bool failed;
};

DEFINE_LIST(audit_trail, struct audit_entry); /* oldest first */

struct instance_snapshot {
	struct str name;
	struct str state; /* "queued", then "created" or "failed" */
	struct field_time created, updated;
};
extern const struct field instance_snapshot_fields[];

DEFINE_LIST(instance_snapshots, struct instance_snapshot); /* oldest first */

/* How root's SSH keys depend on the account's (model/account/root_keys.h). */
struct root_key_ties {
	bool are_known;      /* false in a record of an earlier release */
	bool takes_new;      /* the account's later keys count too */
	struct strs digests; /* of the keys that count only while the account or a user has them */
};

struct instance {
	struct pairs tags, metadata; /* values are JSON scalars */
	bool protected;
	bool provisioned; /* created through CloudAPI */
	bool booted;      /* a system container has finished its first boot */
	struct instance_snapshots snapshots;
	struct root_key_ties key_ties;
	struct field_time changed;
	struct audit_trail audit;
	struct str unknown;
};
extern const struct field instance_fields[];

struct map_edit {
	bool clear; /* first */
	struct str remove;
	struct pairs set;
};

struct instance_change {
	struct str id;
	struct map_edit tags, metadata;
	bool protected;
	struct audit_entry audit; /* none without an action */
};
extern const struct field instance_change_fields[];

struct instance_create {
	struct container_create container;
	struct instance_change change;
	struct str name;      /* may contain {{shortId}} */
	bool is_system;       /* a system container */
	bool has_copied_keys; /* the keys in its metadata are the account's, not the client's */
};
extern const struct field instance_create_fields[];

struct snapshot_change {
	struct str id, name;
	struct str state; /* "queued" adds it, "deleted" removes it */
};
extern const struct field snapshot_change_fields[];

enum snapshot_action { SNAPSHOT_CREATE = 1, SNAPSHOT_ROLLBACK, SNAPSHOT_DELETE };

struct snapshot_call {
	struct str account, id, name;
	uint32_t action;
	bool paused; /* for this call: the node ends the pause if nobody else does */
};
extern const struct field snapshot_call_fields[];

int snapshot_name_check(struct str name, struct err *e);
/* NULL with ENOENT. */
struct instance_snapshot *instance_snapshot_find(const struct instance *i, struct str name,
                                                 struct err *e);

struct account_update {
	struct pairs contact;       /* an empty value removes the field */
	struct str default_network; /* id; empty: unchanged */
};
extern const struct field account_update_fields[];

/* A JSON string without its quoting; any other value as it is written. */
struct str scalar_text(struct arena *a, struct str json);
struct str scalar_quote(struct arena *a, struct str text);
/* EINVAL unless `p` can be a tag or a metadata entry. */
int scalar_entry_check(struct arena *a, const char *what, const struct pair *p, struct err *e);

/* The tags that can be changed: the record's, and the labels that configure DNS names. */
struct pairs instance_tags(struct arena *a, const struct instance *i, const struct pairs *labels);

/* Edits tags and metadata. Tags are mirrored into `labels`, where placement, DNS and the firewall
 * read them. Errors: EINVAL, ENOENT; nothing has changed then. */
int instance_edit(struct arena *a, struct instance *i, struct pairs *labels,
                  const struct instance_change *change, struct err *e);

/* The pairs of `all` whose keys are not in `these`. */
struct pairs pairs_except(struct arena *a, const struct pairs *all, const struct pairs *these);

#endif
