#include "model/backup/backup_summary.h"

static const struct field backup_tree_fields[] = {
	FIELD(1, backup_tree, name, "name", 0),
	FIELD(2, backup_tree, size, "size", 0),
	FIELD_END,
};

const struct field backup_summary_fields[] = {
	FIELD(1, backup_summary, name, "name", FIELD_REQUIRED),
	FIELD(2, backup_summary, datacenter, "datacenter", 0),
	FIELD(3, backup_summary, ca_pem, "ca", 0),
	FIELD(4, backup_summary, encryption, "encryption", 0),
	FIELD(5, backup_summary, newer, "newer", 0),
	FIELD(6, backup_summary, began, "began", 0),
	FIELD(7, backup_summary, has_door, "door", 0),
	FIELD_LIST(8, backup_summary, nodes, "nodes", 0, node_fields, struct node),
	FIELD_LIST(9, backup_summary, trees, "trees", 0, backup_tree_fields, struct backup_tree),
	FIELD(10, backup_summary, other_bytes, "other_bytes", 0),
	FIELD(11, backup_summary, keys, "keys", 0),
	FIELD_END,
};
