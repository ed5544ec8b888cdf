/* The answer to the removal of a node, and to the question of what that would do. Plain data. */
#ifndef MODEL_NODE_REMOVAL_H
#define MODEL_NODE_REMOVAL_H

#include "codec/field.h"

/* node_update.step of CMD_NODE_REMOVE. These numbers cross nodes. */
enum removal_step {
	REMOVAL_UNCHECKED, /* as earlier releases ask: it deletes whatever a lost node has */
	REMOVAL_RESCUE,    /* only reschedules the containers that depend on nothing */
	REMOVAL_FINISH, /* reschedules the others, and deletes no lasting volume but `given_up` */
};

/* Among node_update.given_up: the objects whose only copy the node has. Unlike `force`, it
 * overrides no other refusal. */
#define GIVEN_UP_OBJECTS "objects"

/* A volume that was on the node. */
struct volume_fate {
	struct str account, name;
	struct str node; /* the name of its new home */
	/* VOLUME@NAME: what it has failed over with, or what is left of it if it was deleted. */
	struct str snapshot;
	struct str error; /* why it could not be saved, or what has failed on its new node */
	/* If it is restored: the kind of the copy, its time, and for people how old that is. */
	struct str copy, age;
	struct field_time copy_time;
	struct str warning; /* that its project's release is newer than that copy */
	/* The commands that bring that snapshot back: into the empty volume that a service has made
	 * in its place, or into a new one. */
	struct str restore, create;
};
DEFINE_LIST(volume_fates, struct volume_fate);

/* The files that a failover has left on the node, with the writes that it has lost. */
struct lost_writes_fate {
	struct str account;
	struct str project, label; /* empty for a volume that has failed over by itself */
	struct strs volumes;
};
DEFINE_LIST(lost_writes_fates, struct lost_writes_fate);
/* What would be deleted, as a noun phrase. */
struct str lost_writes_describe(struct arena *a, const struct lost_writes_fate *f);

/* In the refusal for a removed volume of a node that is up. */
#define REFUSAL_UNDELETE "which can still be undeleted"

struct node_removed {
	bool votes; /* still: the others need it for the change that takes it out */
	struct volume_fates saved, deleted;
	struct strs deleted_containers; /* ACCOUNT/NAME; no tasks */
	struct str refusal;             /* of a plan: why the removal would be refused */
	bool only_for_objects;          /* it would not be if the node's objects were given up */
	int64_t removed_volumes;        /* that can no longer be undeleted */
	/* Only of a plan. */
	struct strs kept_writes; /* those of them with the only copy of writes from a failover */
	struct lost_writes_fates lost_writes; /* likewise, but of projects, or on a lost node */
	struct strs lost_images; /* ACCOUNT/NAME of those that no node which is up has */
	struct str no_room;      /* why the others cannot take all that a live node has */
	/* With ?progress=1, lines with only `progress` may come first. After one of those, a
	 * failure is a line with only `error`. */
	struct str progress, error;
};
extern const struct field node_removed_fields[];

#endif
