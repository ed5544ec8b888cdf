#include "store/account/loss.h"

#include "sched/rerun.h"
#include "store/cmd.h"
#include "store/project/read.h"

static int save(struct command_env *c, struct loss *l, struct err *e)
{
	l->time.ns = c->now_ns;
	l->revision = c->revision;
	return txn_put(c->t, loss_key(c->a, l), loss_fields, l, e);
}

/* Deletes the account's expired records, and counts those beyond the limit. */
static int trim(struct command_env *c, struct str account, struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_LOSS, account), loss_fields, e);
	struct loss l, rest = { STR(LOSS_LEFT_OUT_ID), account, .kind = STR(LOSS_LEFT_OUT) };
	struct losses listed = { 0 };

	while (SCAN_NEXT(&all, &l)) {
		if (loss_is_expired(&l, c->now_ns)) {
			if (txn_del(c->t, all.key, e))
				return -1;
		} else if (str_is(l.id, LOSS_LEFT_OUT_ID)) {
			rest = l;
		} else {
			ARENA_APPEND(c->a, &listed, l);
		}
	}
	if (all.rc || listed.n <= LOSSES_MAX)
		return all.rc;
	losses_sort_by_gravity(&listed);
	for (size_t i = LOSSES_MAX; i < listed.n; i++, rest.count++)
		if (txn_del(c->t, loss_key(c->a, &listed.v[i]), e))
			return -1;
	return save(c, &rest, e);
}

int losses_record(struct command_env *c, const struct losses *all, struct err *e)
{
	struct strs accounts = { 0 };
	size_t number = 0;

	if (!all->n)
		return 0;
	for (struct loss *l = all->v; l < all->v + all->n; l++) {
		if (!str_is(l->account, LOSS_OF_ALL) &&
		    !txn_has(c->t, key_make(c->a, KEY_ACCOUNT, l->account)))
			continue;
		do /* the commands of a batch share a revision */
			l->id = loss_id(c->a, c->revision, number++);
		while (txn_has(c->t, loss_key(c->a, l)));
		if (save(c, l, e))
			return -1;
		if (!strs_has(&accounts, l->account))
			strs_add(c->a, &accounts, l->account);
	}
	for (size_t i = 0; i < accounts.n; i++)
		if (trim(c, accounts.v[i], e))
			return -1;
	return 0;
}

static bool reruns_migrations(struct object_tree state, const struct project_record *p)
{
	struct stack_members members;
	struct err ignored;

	if (stack_members_read(state, p->account, p->name, &members, &ignored))
		return false;
	for (size_t i = 0; i < members.n; i++)
		if (service_is_migration(&members.v[i].service.spec))
			return true;
	return false;
}

struct str loss_release_warning(struct object_tree state, const struct volume *v, int64_t taken_ns)
{
	struct str name = volume_project(v);
	struct project_record p;
	struct err ignored;

	if (!taken_ns || !name.n || project_get(state, v->account, name, &p, &ignored) != 1 ||
	    !p.current || release_current_at(&p, taken_ns) == p.current)
		return STR("");
	return arena_printf(
		state.a, "Project %.*s stays at release %lld, which is newer than this data, so %s",
		STR_ARG(name), (long long)p.current,
		reruns_migrations(state, &p) ? "its migrations run again"
					     : "the data lacks any migrations that it has run");
}
