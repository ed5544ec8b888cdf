/* What CloudAPI keeps about a container beyond Docker's record: tags, metadata, deletion protection
 * and an audit trail. A container that CloudAPI has never changed has no such record. Pure. */
#ifndef MODEL_INSTANCE_H
#define MODEL_INSTANCE_H

#include "model/command.h"

#define INSTANCE_KEYS_MAX     128 /* tags, and metadata keys */
#define INSTANCE_KEY_MAX      255 /* bytes */
#define INSTANCE_TAGS_MAX     (16 << 10)
#define INSTANCE_METADATA_MAX (256 << 10)
#define INSTANCE_AUDIT_MAX    100

#define INSTANCE_EDITED "com.triton.edited" /* in an event: "tags" or "customer_metadata" */

/* Scripts match this beginning of the error. */
#define INSTANCE_PROTECTED "Instance has \"deletion_protection\" enabled"

struct audit_entry {
	struct str action, ip, key_id;
	struct field_time time;
	bool failed;
};

struct audit_trail {
	struct audit_entry *v; /* oldest first */
	size_t n;
};

struct instance {
	struct pairs tags, metadata; /* values are JSON scalars */
	bool protected;
	bool provisioned; /* created through CloudAPI */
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
	struct str name; /* may contain {{shortId}} */
};
extern const struct field instance_create_fields[];

struct account_update {
	struct pairs contact;       /* an empty value removes the field */
	struct str default_network; /* id; empty: unchanged */
};
extern const struct field account_update_fields[];

/* A JSON string without its quoting; any other value as it is written. */
struct str scalar_text(struct arena *a, struct str json);
struct str scalar_quote(struct arena *a, struct str text);

/* The tags that can be changed: the record's, and the labels that configure DNS names. */
struct pairs instance_tags(struct arena *a, const struct instance *i, const struct pairs *labels);

/* Edits tags and metadata. Tags are mirrored into `labels`, where placement, DNS and the firewall
 * read them. Errors: EINVAL, ENOENT; nothing has changed then. */
int instance_edit(struct arena *a, struct instance *i, struct pairs *labels,
                  const struct instance_change *change, struct err *e);

/* The pairs of `all` whose keys are not in `these`. */
struct pairs pairs_except(struct arena *a, const struct pairs *all, const struct pairs *these);

#endif
