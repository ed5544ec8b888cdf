/* What is left of a volume without its node. store/volume/volume_copy.h finds it. Plain data. */
#ifndef MODEL_VOLUME_COPY_H
#define MODEL_VOLUME_COPY_H

#include "base/arena.h"

enum volume_copy_kind {
	VOLUME_COPY_NONE,
	VOLUME_COPY_STANDBY, /* the second of two copies, which lacks no write */
	VOLUME_COPY_SNAPSHOT,
	VOLUME_COPY_FILES, /* that a move has left on another node */
	VOLUME_COPY_BACKUP,
};

struct volume_copy {
	enum volume_copy_kind kind;
	int64_t time_ns;    /* it lacks the writes since then */
	struct str ref;     /* VOLUME@NAME, the id of a removed volume, or a backup's name */
	bool manual;        /* a backup that the data center cannot read by itself */
	struct str place;   /* of that, if it is known; only for operators */
	bool restored;      /* a snapshot that is older than `time_ns`, when it was put in place */
	struct str drained; /* the name of the node that has the files, if it takes no containers */
};

/* Whether `triton volume restore` can bring it back. */
bool volume_copy_is_restorable(const struct volume_copy *c);

struct str volume_copy_kind_name(const struct volume_copy *c); /* "none", "snapshot", ... */
/* "the snapshot of 2027-01-05 09:30 UTC" */
struct str volume_copy_describe(struct arena *a, const struct volume_copy *c);
/* The writes that it lacks: "nothing", "4 minutes" or "everything". */
struct str volume_copy_loss(struct arena *a, const struct volume_copy *c, int64_t now_ns);
/* How an operator restores a manual one. */
struct str volume_copy_manual_remedy(struct arena *a, struct str account, struct str volume);

#endif
