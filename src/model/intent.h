/* An intent is long work that somebody has asked for, and that the data center finishes even if the
 * client or the node that began it dies. Plain data.
 *
 *     intent/<account>/<subject>    struct intent, until the work has ended
 *
 * A subject has one intent at a time, so a later wish replaces an earlier one, whose driver stops.
 * A project's long work is an operation instead (model/project/operation.h). */
#ifndef MODEL_INTENT_H
#define MODEL_INTENT_H

#include "base/clock.h"
#include "codec/field.h"

#define KEY_INTENT "intent"

#define INTENT_FAILURE_NS NS_PER_DAY /* for which one that has failed stays */

/* The numbers are stored. */
enum intent_kind {
	INTENT_SUSPEND = 1,
	INTENT_RESUME,
	INTENT_REMOVE_ACCOUNT,
	INTENT_REMOVE_NODE,
	INTENT_GATHER, /* the only one that is not the operators' */
	INTENT_KINDS
};

struct intent {
	int64_t kind;
	struct str name; /* of the account, the node or the project */
	struct str id;   /* of the account or the node; of a gathering, its target node, if any */
	bool force;

	/* Of a node's removal: what its plan was, beyond which it must not go. */
	bool gives_up_objects, node_was_lost;
	struct strs given_up; /* the volumes that it may delete */
	struct str move;      /* of a gathering: the last one that it has begun */

	/* Set by the leader. */
	struct str account;
	int64_t number;    /* tells it from the one that it has replaced */
	struct str driver; /* the node that has begun it */
	struct str error;  /* why it has failed after its client was gone */
	struct field_time failed;
	struct str unknown;
};
extern const struct field intent_fields[];

struct str intent_key(struct arena *a, const struct intent *it);
/* The command line that asks for it. */
struct str intent_command(struct arena *a, const struct intent *it);

#endif
