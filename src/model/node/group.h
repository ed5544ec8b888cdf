/* Groups of nodes. Each node and each account is in one, and an account's work and data go only to
 * the nodes of its group. A worker gets only the records of that group (store/node/sight.h). Pure.
 *
 * The member `group` is what an operator has decided; empty means GROUP_DEFAULT. While work is
 * still where that puts it no longer, `former_group` is the name of the group before:
 *
 * - Such a node still belongs to the former group. It takes no new work, and learns nothing of its
 *   new group until the old work has left.
 * - Such an account gets new work only in its new group, but the nodes of both know it.
 *
 *     m/groups               the revision (decimal) at which a second group was first named
 *     last-group/<login>     the name of the group of an account that was removed since then
 *     changing-group/<login> the account has a former group
 *     regrouping/<login>     the key of the next object whose blobs get the account's new group */
#ifndef MODEL_GROUP_H
#define MODEL_GROUP_H

#include "model/account/account.h"
#include "model/image/image.h"
#include "model/node/node_kind.h"

#define KEY_GROUPS         "m/groups"
#define KEY_LAST_GROUP     "last-group"
#define KEY_REGROUPING     "regrouping"
#define KEY_CHANGING_GROUP "changing-group"

#define GROUP_DEFAULT  "default"
#define GROUP_MANAGERS "managers" /* of `triton install --dedicated-managers` */

int group_name_check(struct str name, struct err *e); /* EINVAL */

static inline struct str group_name(struct str member)
{
	return member.n ? member : STR(GROUP_DEFAULT);
}

/* The group whose work the node may have now. */
static inline struct str node_present_group(const struct node *n)
{
	return n->former_group.n ? n->former_group : group_name(n->group);
}

/* The built-in account runs the door and the backups there, whatever the groups are. */
static inline bool is_operator_on_manager(const struct node *n, const struct account *a)
{
	return !n->worker && str_is(a->login, OPERATOR_ACCOUNT);
}

/* Whether the account's work may stay on the node. */
static inline bool group_suits(const struct node *n, const struct account *a)
{
	return is_operator_on_manager(n, a) || str_eq(group_name(n->group), group_name(a->group));
}

/* Whether the node may get new work of the account, or its data. */
static inline bool group_takes(const struct node *n, const struct account *a)
{
	return is_operator_on_manager(n, a) || (!n->former_group.n && group_suits(n, a));
}

static inline bool node_is_open_to(const struct node *n, const struct account *a)
{
	return group_takes(n, a) && !str_is(n->state, "lost") && !node_is_leaving(n);
}

/* Whether it may get copies of the account's objects and images. Managers keep them for all. */
static inline bool node_keeps_for(const struct node *n, const struct account *a)
{
	return !n->worker || group_takes(n, a);
}

/* Whether the nodes of that group may have work of the account. */
static inline bool group_has(struct str group, const struct account *a)
{
	return str_eq(group, group_name(a->group)) || str_eq(group, a->former_group);
}

/* Whether the node may know the account: its records and its packets. */
static inline bool node_knows(const struct node *n, const struct account *a)
{
	return !n->worker || group_has(node_present_group(n), a);
}

/* These set `group` and `former_group` as an operator's command does. EINVAL, EBUSY. */
int node_group_set(struct node *n, struct str group, struct err *e);
int account_group_set(struct account *a, struct str group, struct err *e);

struct group_change {
	struct str id; /* of a node, or an account's login */
	struct str group;
	bool settles; /* if it is still going to that group, all its work has now left the former */
};
extern const struct field group_change_fields[];

/* The plan of a change, or what is left of it. */
struct regrouping {
	struct str name, group;
	struct str former_group; /* empty: the change has ended */
	int64_t left;            /* containers, volumes and their copies that have to move */
	struct strs named;       /* the first of them */
	int64_t going, waiting;  /* how many things that hold it up can leave now, and cannot */
	int64_t moves,
		copies; /* migrations that run, and copies of objects and images that are due */
	struct strs obstacles;
	bool of_operator;
};
extern const struct field regrouping_fields[];

#endif
