/* Grants of accounts (model/account/grant.h). */
#include "store/cmd.h"

#include "codec/rec.h"
#include "model/account/grant.h"
#include "store/gate/gate.h"
#include "store/record.h"

#include <errno.h>
#include <signal.h>

#define NAMED_MAX 1000 /* containers in the result of a deny */

int grant_check(struct command_env *c, const struct container *ct, struct err *e)
{
	struct account a = { .login = ct->account };

	if (!grant_of(ct))
		return 0;
	if (account_get(c, ct->account, &a, e) < 0)
		return -1;
	return grant_need(&a, grant_of(ct), "starting this container", e)
	               ?: author_check_nesting(c, ct, e);
}

/* The container chooses its stop signal and its timeout, so neither counts here. The wish is
 * recorded also for a lost node, which heeds it when it is back. */
static int withdraw(struct command_env *c, struct str id, struct strs *names, struct err *e)
{
	struct container ct = { 0 };
	struct str ignored;
	struct err why;

	if (container_load(c, id, &ct, e))
		return -1;
	if (grant_check(c, &ct, &why) == 0)
		return 0;
	if (names->n < NAMED_MAX)
		strs_add(c->a, names, ct.name);
	if (!container_is_running(&ct) && !place_lost(c, ct.node))
		return cmd_container_stop(c, &(struct container_stop){ .id = id }, &ignored, e);
	ct.want = WANT_STOPPED;
	ct.stopped_by_user = true;
	ct.want_paused = false;
	ct.stop_signal = STR("SIGKILL");
	ct.stop_timeout_s = 0;
	ct.error = arena_printf(c->a,
	                        "killed when it lost the right to nest, and down until docker "
	                        "start, whatever its restart policy. At that time: %s",
	                        why.msg);
	return kill_event(c, &ct, SIGKILL, e) ?: container_save(c, &ct, e);
}

static int nesting_list(struct command_env *c, struct strs *ids, struct err *e)
{
	auto_scan s =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct))
		if (ct.nesting && ct.want != WANT_REMOVED &&
		    (ct.want == WANT_RUNNING || container_is_running(&ct)))
			strs_add(c->a, ids, arena_str(c->a, ct.id));
	return s.rc;
}

int nesting_withdraw(struct command_env *c, struct str account, struct strs *names, struct err *e)
{
	struct command_env owner = *c;
	struct strs ids = { 0 };

	*names = (struct strs){ 0 };
	owner.account = account;
	if (nesting_list(&owner, &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n; i++)
		if (withdraw(&owner, ids.v[i], names, e))
			return -1;
	return 0;
}

static bool relies_on(const struct container *ct, struct str grant)
{
	if (str_is(grant, GRANT_OVERCOMMIT))
		return ct->booking.overcommits;
	return grant_of(ct) && str_is(grant, grant_of(ct));
}

static int list_holders(struct command_env *c, struct grant_change *q, struct err *e)
{
	auto_scan s =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, q->login), container_fields, e);
	struct container ct;

	while (q->running.n != NAMED_MAX && SCAN_NEXT(&s, &ct))
		if (relies_on(&ct, q->grant) && container_is_running(&ct))
			strs_add(c->a, &q->running, arena_str(c->a, ct.name));
	return s.rc;
}

COMMAND(cmd_account_grant)
{
	struct grant_change *q = in;
	struct str key = key_make(c->a, KEY_ACCOUNT, q->login);
	bool nesting = str_is(q->grant, GRANT_NESTING);
	struct account a = { 0 };
	const struct {
		const char *name;
		bool *held;
	} grants[] = {
		{ GRANT_NET_ADMIN, &a.net_admin },
		{ GRANT_NESTING, &a.nesting },
		{ GRANT_OVERCOMMIT, &a.overcommit },
		{ GRANT_UNFILTERED, &a.unfiltered },
		{ 0 },
	}, *grant = grants;

	if (operators_only(c, e))
		return -1;
	while (grant->name && !str_is(q->grant, grant->name))
		grant++;
	if (!grant->name)
		return err_set(e, EINVAL,
		               "there is no grant \"%.*s\"; use net-admin, nesting, overcommit or "
		               "unfiltered",
		               STR_ARG(str_head(q->grant, 40)));
	if (record_load(c, key, account_fields, &a, e, "No such account: %.*s",
	                STR_ARG(str_head(q->login, 64))))
		return -1;
	*grant->held = q->allow;
	a.own_localhost |= grant->held == &a.unfiltered;
	if (txn_put(c->t, key, account_fields, &a, e))
		return -1;
	if (!q->allow &&
	    (nesting ? nesting_withdraw(c, q->login, &q->running, e) : list_holders(c, q, e)))
		return -1;
	*result = rec_encode_arena(c->a, grant_change_fields, q);
	return 0;
}
