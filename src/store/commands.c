#include "store/commands.h"

#include "codec/rec.h"
#include "sched/limits.h"
#include "store/account/account_limits.h"
#include "store/account/disk_holdings.h"
#include "store/books.h"
#include "model/volume/volume_restore.h"
#include "store/cmd.h"
#include "store/node/failover.h"
#include "store/gate/gate.h"
#include "store/gate/losses.h"
#include "store/gate/route_book.h"
#include "store/billing/ledger.h"
#include "store/volume/migration.h"
#include "store/network/pool.h"
#include "store/sealed.h"
#include "store/node/worker.h"

#include <errno.h>

#include "model/command_list.h"                       /* for the payloads */
#undef DECLARE

/* The account, and so its limits, are read only for a command that MAKES. */
#define DECLARE(constant, number, name, type, function, flags) _Static_assert(!((flags) & TAKES) || ((flags) & MAKES), name " has TAKES without MAKES");
#include "model/command_list.h"
#undef DECLARE

static const struct command_def commands[] = {
#define DECLARE(constant, number, name, type, function, flags) { constant, type##_fields, sizeof(struct type), function, flags },
#include "model/command_list.h"
#undef DECLARE
	{ 0 }
};

const struct command_def *command_find(int cmd)
{
	for (const struct command_def *d = commands; d->cmd; d++)
		if (d->cmd == cmd)
			return d;
	return NULL;
}

int operators_only(struct command_env *c, struct err *e)
{
	return c->operator_ ? 0 : err_set(e, EPERM, "only an operator may do this");
}

int attributes_check(const char *what, const struct pairs *l, struct err *e)
{
	size_t bytes = 0;

	if (l->n > ATTRIBUTES_MAX)
		return err_set(e, EINVAL, "%zu %s are too many, at most %d", l->n, what, ATTRIBUTES_MAX);
	for (size_t i = 0; i < l->n; i++)
		bytes += l->v[i].key.n + l->v[i].val.n;
	return bytes <= ATTRIBUTES_BYTES ? 0 : err_set(e, EINVAL, "%zu bytes of %s are too many, at most %d", bytes, what, ATTRIBUTES_BYTES);
}

static int run_within_limits(struct command_env *c, const struct account *a, const struct command_def *d, void *in, struct str *result, struct err *e)
{
	struct limits before;

	if (!(d->flags & TAKES) || !limits_any(&a->limits))
		return d->fn(c, in, result, e);
	if (books_read(c->t, c->account, &before, e))
		return -1;
	return d->fn(c, in, result, e) ? -1 : account_limits_check(c, c->account, &before, e);
}

/* The gate judges a command together with those that it has run in its turn, and follows it up. The limits of the door hold for each by itself, so that
 * a task can wait for them; what a node reports has happened already. */
static int run_through_gate(struct command_env *c, const struct account *a, const struct command_def *d, void *in, struct str *result, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	struct command_env inner = *c;

	inner.nested = true;
	if (run_within_limits(&inner, a, d, in, result, e))
		return -1;
	if (!c->nested && (gate_check_rights(&inner, d, mark, e) || gate_follow_roles(&inner, mark, e)))
		return -1;
	if (!c->nested && gate_record_losses(c, d->cmd, in, mark, e))
		return -1;
	if (!c->nested && disk_holdings_follow_books(c, c->account, e))
		return -1;
	return d->flags & FROM_NODE ? 0 : routes_check_limits(c->t, mark, e);
}

/* `written`: bytes of the command that has just run; `held`: its account's before. A record has to keep room for what nodes report of it. */
static int may_make(struct command_env *c, const struct account *a, size_t written, int64_t held, struct err *e)
{
	int64_t now = txn_held(c->t, c->account);

	if (written > TXN_VALUE_MAX / 4 * 3)
		return err_set(e, E2BIG, "%zu bytes of labels, options and names are too much for one record", written);
	if (now <= ACCOUNT_HELD_MAX || now <= held || !a->login.n || a->operator_)
		return 0;
	return err_set(e, EPERM, "account %.*s has %lld MiB of containers, images, tags, volumes and networks in the state already (each counts as 2.5 KiB at least, "
		       "each label, port or step of a history as 64 bytes or more): remove what is not needed",
		       STR_ARG(c->account), ACCOUNT_HELD_MAX >> 20);
}

int command_run(struct command_env *c, int cmd, struct str payload, struct str *result, struct err *e)
{
	const struct command_def *d = command_find(cmd);
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n, held;
	struct account a = { 0 };                     /* its record decides: a node puts down images for everybody, with an operator's rights */
	void *in;

	*result = STR_NONE;
	if (!d)
		return err_set(e, EINVAL, "unknown command %d", cmd);
	if ((d->flags & FROM_NODE) && !c->from_node)
		return err_set(e, EPERM, "%s is not for clients", command_name(cmd));
	in = arena_alloc(c->a, d->in_size);
	if (rec_decode(c->a, payload, d->in, in, e))
		return err_wrap(e, "%s", command_name(cmd));
	if (worker_command_check(c, d, in, e))
		return -1;
	if ((d->flags & MAKES) && txn_get(c->t, c->a, key_make(c->a, "a", c->account, STR_NONE, STR_NONE), account_fields, &a, e) < 0)
		return -1;
	if ((d->flags & MAKES) && !c->operator_ && !a.login.n)
		return account_there(c, e);           /* removed while this was on its way: nobody could remove what it made */
	held = txn_held(c->t, c->account);
	if (run_through_gate(c, &a, d, in, result, e) == 0 && !c->t->broken && buf_ok(&c->t->set) &&
	    sealed_writes_check(c, str_drop(txn_set(c->t), mark.set), e) == 0 &&
	    (!(d->flags & MAKES) || may_make(c, &a, c->t->set.n - mark.set, held, e) == 0))
		return 0;
	if (buf_ok(&c->t->set) && c->t->broken)
		return err_set(e, EIO, "the state could not be written");
	if (!buf_ok(&c->t->set))
		err_set(e, E2BIG, "%s changes too much at once", command_name(cmd));
	*c->event_n = events;
	*result = STR_NONE;
	if (txn_undo(c->t, mark, NULL))
		return err_set(e, EIO, "the state could not be written");
	return -1;
}
