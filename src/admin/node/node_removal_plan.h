/* What the removal of a node would save and what it would delete. Nothing here changes anything. */
#ifndef ADMIN_NODE_REMOVAL_PLAN_H
#define ADMIN_NODE_REMOVAL_PLAN_H

#include "admin/admin.h"
#include "model/node/node_removal.h"
#include "model/volume/volume_copy.h"

/* A volume on the node. */
struct resident {
	struct volume volume;
	struct volume_copy copy;
	struct volume_copy promised; /* of a restore: no older copy comes back */
	struct str warning;          /* as in struct volume_fate */
	bool lasting;                /* store/volume/lasting.h */
	bool to_save;                /* it is to be restored or moved, and is still on the node */
	bool to_delete; /* a refusal names it, so --force may; with `to_save` only if that fails
	                   again */
	bool waits;     /* its container starts after others, so it is restored after theirs */
	struct str restore, move; /* the ids of what is being done for it */
	struct str error;         /* why it cannot be saved */
};

struct removal_plan {
	struct req *r;
	struct str ref; /* names the node */
	bool force, gives_up_objects;
	struct node node;
	LIST_OF(struct resident) residents;
	struct containers containers; /* on the node; no tasks */
	int64_t removed_volumes;
};

/* Has only the node's name and the flags of the request. */
struct removal_plan removal_plan_asked(struct req *r);
/* Fills in the rest. */
int removal_plan_read(struct removal_plan *p, struct err *e);

/* EBUSY if the removal has to be refused. The message names the volumes that --force deletes. */
int removal_plan_check(struct removal_plan *p, struct err *e);

/* The command that ends the removal. */
struct node_update removal_plan_command(const struct removal_plan *p);

/* Reads what has become of a volume, and returns whether it has a home on another node. */
bool resident_has_left(struct view_txn *t, struct arena *a, const struct resident *it,
                       struct volume *now);

/* Adds to `f` that it is restored from this copy. */
void fate_set_copy(struct arena *a, struct volume_fate *f, const struct volume_copy *copy);

static inline struct str qualified_name(struct arena *a, struct str account, struct str name)
{
	return arena_printf(a, "%.*s/%.*s", STR_ARG(account), STR_ARG(name));
}

#endif
