/* What `triton install --restore` must know of a backup before it changes anything. Plain data. */
#ifndef MODEL_BACKUP_SUMMARY_H
#define MODEL_BACKUP_SUMMARY_H

#include "model/image/image.h"

struct backup_tree {
	struct str name; /* for people: "volume ann/db" */
	int64_t size;
};

struct backup_summary {
	struct str name, datacenter, ca_pem, encryption;
	struct str newer; /* an incomplete backup that came after it */
	struct field_time began;
	bool has_door;
	struct nodes nodes;
	LIST_OF(struct backup_tree) trees;
	struct strs keys;    /* for people: who gets in, and with which key */
	int64_t other_bytes; /* of objects and images */
};
extern const struct field backup_summary_fields[];

#endif
