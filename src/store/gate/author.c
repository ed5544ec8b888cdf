#include "store/gate/author.h"

#include "model/account/author.h"
#include "model/account/rbac.h"
#include "store/cmd.h"
#include "store/gate/changes.h"
#include "store/volume/places.h"

#include <errno.h>

int author_check_named(struct command_env *c, const struct container *ct, struct err *e)
{
	if (!ct->author.n)
		return err_set(e, EPERM,
		               "the command does not say for whom it creates a container");
	if (ct->author.n && gate_sender(c).n && !str_eq(ct->author, gate_sender(c)))
		return err_set(e, EPERM, "a user cannot write a container for somebody else");
	return 0;
}

static struct judge judge_without_request(struct command_env *c, struct arena *a,
                                          struct str account, struct str user_id)
{
	struct judge j = { .state = command_state(c),
		           .account = account,
		           .user_id = user_id,
		           .request.now_ns = c->now_ns };

	j.state.a = a;
	return j;
}

/* A removed user's services are the account's to run. They still get nothing that no user can
 * have, such as a path of the node. */
static void removed_user_assume(struct judge *j)
{
	j->request.user = STR("(removed)");
	ARENA_APPEND(j->state.a, &j->roles,
	             (struct policy_role){ .name = STR(ROLE_ADMINISTRATOR) });
}

int author_check_effects(struct command_env *c, struct object_tree state, struct str user_id,
                         const struct effects *effects, struct err *e)
{
	struct judge j = judge_without_request(c, state.a, c->account, user_id);

	if (!effects->n)
		return 0;
	j.state = state;
	j.request.is_past = true;
	if (!txn_has(c->t, key_make(state.a, KEY_USER, c->account, user_id)))
		removed_user_assume(&j);
	else if (judge_roles_read(&j, NULL, e))
		return -1;
	/* The volumes that the service's own tasks have created carry the tags of these roles. */
	for (size_t i = 0; i < j.roles.n; i++)
		strs_add(state.a, &j.roles.v[i].rules, STR("CAN getvolume"));
	if (judge_added(&j, effects, e) == 0)
		return 0;
	return err_wrap(e, "the service has the rights of the user who wrote it (to take it over, "
	                   "change its image's name or its command)");
}

/* 1, 0, -1. */
static int is_later_stranger(struct command_env *c, struct str name, int64_t since_ns,
                             const struct strs *tags, struct err *e)
{
	struct role_tags own = { 0 };
	struct volume v = { 0 };

	if (txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, c->account, name), volume_fields, &v,
	            e) < 0 ||
	    txn_get(c->t, c->a, role_tags_key(c->a, c->account, STR("volumes"), name),
	            role_tags_fields, &own, e) < 0)
		return -1;
	for (size_t i = 0; i < own.roles.n; i++)
		if (strs_has(tags, own.roles.v[i]))
			return 0;
	return v.created.ns > since_ns;
}

/* A service without tags cannot tell its tasks' volumes from others, and must not stop for them. */
int author_check_task(struct command_env *c, const struct container *ct, int64_t service_created_ns,
                      const struct strs *tags, struct err *e)
{
	struct str user_id = author_user_id(ct->author);
	struct effects all, later = { 0 };

	if (!user_id.n || !tags->n)
		return 0;
	all = effects_of(c->a, ct);
	for (const struct effect *it = all.v; it < all.v + all.n; it++) {
		int is_later =
			it->kind == EFFECT_VOLUME && !it->anonymous
				? is_later_stranger(c, it->object, service_created_ns, tags, e)
				: 0;

		if (is_later < 0)
			return -1;
		if (is_later)
			ARENA_APPEND(c->a, &later, *it);
	}
	return author_check_effects(c, command_state(c), user_id, &later, e);
}

int author_check_nesting(struct command_env *c, const struct container *ct, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j = judge_without_request(c, &a, ct->account, author_user_id(ct->author));

	if (!ct->nesting || !j.user_id.n)
		return 0;
	j.request.is_past = true;
	if (judge_roles_read(&j, NULL, e) == 0 &&
	    judge_collection(&j, ACTION_NESTING, "machines", e) == 0)
		return 0;
	return err_wrap(e, "this container nests with the rights of the user who wrote it (to "
	                   "take over a service, change its image or command)");
}

/* No request has been judged for this, so a rule that tests one does not match. */
int author_check_schedule(struct command_env *c, struct str author, const struct volume *v,
                          struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j = judge_without_request(c, &a, v->account, author);

	if (!author.n)
		return 0;
	return judge_roles_read(&j, NULL, e) ?: judge_volume_loss(&j, v, e);
}

/* Of all role tags, only those of the collection bear on nesting. */
static bool may_end_nesting(const struct change *change)
{
	return !change_of(change, KEY_ROLE_TAGS).p || str_ends(change->key, STR("/machines/"));
}

int gate_follow_roles(struct command_env *c, struct txn_mark mark, struct err *e)
{
	static const char *const rights[] = { KEY_USER "/", KEY_ROLE "/", KEY_POLICY "/",
		                              KEY_ROLE_TAGS "/", NULL };
	struct account account = { 0 };
	auto_changes all = { 0 };
	bool matters = false;
	struct strs stopped;

	changes_collect(&all, c->t, mark, rights);
	for (size_t i = 0; i < all.n; i++)
		matters |= may_end_nesting(&all.v[i]);
	if (!matters)
		return 0;
	if (account_get(c, c->account, &account, e) < 0)
		return -1;
	return account.nesting ? nesting_withdraw(c, c->account, &stopped, e) : 0;
}
