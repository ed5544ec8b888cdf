/* What a change of groups (model/node/group.h) has yet to take off nodes that must not have it. */
#ifndef API_GROUP_STRAYS_H
#define API_GROUP_STRAYS_H

#include "model/admin.h"
#include "model/node/group.h"
#include "store/view.h"

enum stray_kind {
	STRAY_CONTAINER,
	STRAY_VOLUME,
	STRAY_STANDBY,
	STRAY_SECOND_COPY,
	STRAY_REMOVED,  /* a removed volume, which stays until its time is over */
	STRAY_OLD_COPY, /* of a move */
	STRAY_KINDS
};

struct stray {
	enum stray_kind kind;
	const struct account *owner;
	const struct node *node;
	struct str name; /* of a volume or a container; of an old copy, the id of its move */
	struct str key;
	bool unchecked; /* an old copy that may be the only good one */
	bool stays;     /* its node is on the way into the account's group */
};

struct group_survey {
	struct nodes nodes;
	struct accounts accounts; /* by login */
	LIST_OF(struct stray) strays;
};

int group_survey_begin(struct view_txn *t, struct arena *a, struct group_survey *out,
                       struct err *e);
/* Finds the strays. Before that, a plan changes the groups of the nodes and accounts in `s`. */
int group_survey_finish(struct view_txn *t, struct arena *a, struct group_survey *s, struct err *e);

/* Whether a node that is up takes new work of the account. */
bool group_survey_has_taker(const struct group_survey *s, const struct account *owner);

/* Whether the change of that node or that account, of which one is NULL, has to wait for it. */
static inline bool stray_holds_up(const struct stray *it, const struct node *n,
                                  const struct account *owner)
{
	return n ? it->node == n && !it->stays : it->owner == owner;
}

bool group_change_is_held_up(const struct group_survey *s, const struct node *n,
                             const struct account *a); /* by any */

#endif
