#include "model/account/session.h"
#include "base/clock.h"
#include "store/cmd.h"

#include <errno.h>

static struct str record_key(struct command_env *c, struct str hash)
{
	return key_make(c->a, KEY_SESSION, c->account, hash);
}

static struct record_scan scan_sessions(struct command_env *c, struct err *e)
{
	return scan_copies(c, record_key(c, STR("")), portal_session_fields, e);
}

/* Deletes what has expired. A key never displaces the sessions of another. */
static int make_room(struct command_env *c, struct str md5, struct err *e)
{
	auto_scan all = scan_sessions(c, e);
	struct portal_session s;
	struct str first = STR_NONE;
	int64_t first_ns = INT64_MAX;
	size_t live = 0, own = 0;

	while (SCAN_NEXT(&all, &s)) {
		if (s.expires.ns <= c->now_ns) {
			if (txn_del(c->t, all.key, e))
				return -1;
			continue;
		}
		live++;
		own += str_eq(s.key, md5);
		if (str_eq(s.key, md5) && s.expires.ns < first_ns) {
			first = all.key;
			first_ns = s.expires.ns;
		}
	}
	if (all.rc || (own < SESSIONS_PER_KEY && live < SESSIONS_MAX))
		return all.rc;
	if (own)
		return txn_del(c->t, first, e);
	return err_set(e, EBUSY, "account %.*s has %d portal sessions; sign out of one",
	               STR_ARG(c->account), SESSIONS_MAX);
}

static int save(struct command_env *c, struct str hash, struct portal_session s, int64_t seconds,
                struct err *e)
{
	if (!str_is_hex(hash, 64))
		return err_set(e, EINVAL, "a session is named by the SHA-256 of its secret");
	s.created.ns = c->now_ns;
	s.expires.ns = c->now_ns + seconds * NS_PER_SECOND;
	return txn_put(c->t, record_key(c, hash), portal_session_fields, &s, e);
}

COMMAND(cmd_session_link)
{
	const struct session_change *q = in;
	struct portal_session link = { .key = q->key, .key_added = q->key_added, .is_link = true };

	if (q->seconds < 1 || q->seconds > LINK_SECONDS_MAX)
		return err_set(e, EINVAL, "a link is valid for 1 to %d seconds", LINK_SECONDS_MAX);
	if (account_there(c, e) || make_room(c, q->key, e))
		return -1;
	return save(c, q->link, link, q->seconds, e);
}

COMMAND(cmd_session_begin)
{
	const struct session_change *q = in;
	struct portal_session link = { 0 };

	if (txn_get(c->t, c->a, record_key(c, q->link), portal_session_fields, &link, e) < 0)
		return -1;
	if (!link.is_link || link.expires.ns <= c->now_ns)
		return err_set(e, EACCES, "this link was already used or has expired");
	if (txn_del(c->t, record_key(c, q->link), e))
		return -1;
	link.is_link = false;
	return save(c, q->token, link, SESSION_SECONDS, e);
}

static int end_all(struct command_env *c, struct str md5, struct err *e)
{
	auto_scan all = scan_sessions(c, e);
	struct portal_session s;

	while (SCAN_NEXT(&all, &s))
		if (str_eq(s.key, md5) && txn_del(c->t, all.key, e))
			return -1;
	return all.rc;
}

int root_sessions_end(struct command_env *c, const struct account *leaving, struct err *e)
{
	struct command_env root = *c;

	root.account = STR(OPERATOR_ACCOUNT);
	return leaving->operator_ ? end_all(&root, STR_NONE, e) : 0;
}

COMMAND(cmd_session_end)
{
	const struct session_change *q = in;

	return q->token.n ? txn_del(c->t, record_key(c, q->token), e) : end_all(c, q->key, e);
}
