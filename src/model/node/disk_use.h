/* What a container or a volume takes of its node's disk, as `triton node df` shows it. */
#ifndef MODEL_DISK_USE_H
#define MODEL_DISK_USE_H

#include "codec/field.h"

struct disk_use {
	struct str kind; /* "container", "task" or "volume" */
	struct str account, name;
	int64_t bytes; /* of a container, its log and its files outside volumes; -1: unknown */
};
extern const struct field disk_use_fields[];

DEFINE_LIST(disk_uses, struct disk_use);

#endif
