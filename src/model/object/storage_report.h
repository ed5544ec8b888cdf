/* What /triton/v1/storage says to `triton storage`. */
#ifndef MODEL_STORAGE_REPORT_H
#define MODEL_STORAGE_REPORT_H

#include "model/object/object.h"

struct storage_node {
	struct str id, name, state;
	int64_t copies, bytes, free; /* free -1: not reported yet */
	int64_t only_copies;         /* that no other node that is up has */
	bool scrubbing;              /* on request */
	int64_t unchecked;           /* as in struct blob_disk */
	bool versioned;              /* as in struct bucket */
};

struct storage_report {
	struct storage_health health;
	struct storage settings;
	LIST_OF(struct storage_node) nodes, buckets;
};

struct storage_problem {
	struct str path, state; /* "degraded", "unavailable", "lost" */
};

extern const struct field storage_report_fields[], storage_problem_fields[];

#endif
