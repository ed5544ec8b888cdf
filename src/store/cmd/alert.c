/* Receivers of alerts, their reports, and silences (model/alert.h). */
#include "model/alert.h"
#include "codec/rec.h"
#include "store/cmd.h"

#include <errno.h>
#include <sys/param.h>

static struct str key_of(struct command_env *c, const char *kind, struct str name)
{
	return key_make(c->a, kind, c->account, name.n ? str_head(name, ALERT_NAME_MAX) : STR(""));
}

static int receiver_load(struct command_env *c, struct str name, struct alert_receiver *out,
                         struct err *e)
{
	return record_load(c, key_of(c, KEY_ALERT_RECEIVER, name), alert_receiver_fields, out, e,
	                   "no such receiver: %.*s; see `triton alert list`",
	                   STR_ARG(str_head(name, 64)));
}

COMMAND(cmd_alert_add)
{
	struct alert_receiver *to = in;
	struct str key = key_of(c, KEY_ALERT_RECEIVER, to->name);
	struct strs keys;

	if (account_there(c, e) ||
	    txn_keys(c->t, c->a, key_of(c, KEY_ALERT_RECEIVER, STR_NONE), SIZE_MAX, &keys, e))
		return -1;
	if (!str_is_name(to->name, 1, ALERT_NAME_MAX))
		return err_set(
			e, EINVAL,
			"a receiver's name has letters, digits and _.-; choose one with --name");
	if (txn_has(c->t, key))
		return err_set(e, EEXIST,
		               "receiver %.*s exists; remove it, or choose another --name",
		               STR_ARG(to->name));
	if (keys.n >= ALERT_RECEIVERS_MAX)
		return err_set(e, EPERM, "the account has %d receivers; remove one first",
		               ALERT_RECEIVERS_MAX);
	to->account = c->account;
	to->created.ns = c->now_ns;
	*result = rec_encode_arena(c->a, alert_receiver_fields, to);
	return txn_put(c->t, key, alert_receiver_fields, to, e);
}

COMMAND(cmd_alert_remove)
{
	struct str name = ((const struct by_name *)in)->name;

	return receiver_load(c, name, &(struct alert_receiver){ 0 }, e)
	       ?: txn_del(c->t, key_of(c, KEY_ALERT_RECEIVER, name), e)
	       ?: txn_del(c->t, key_of(c, KEY_ALERT_REPORT, name), e);
}

COMMAND(cmd_alert_report)
{
	const struct alert_report *news = in;
	struct str key = key_of(c, KEY_ALERT_REPORT, news->name);
	struct alert_receiver to = { 0 };
	struct alert_report report = { 0 };

	if (receiver_load(c, news->name, &to, e) ||
	    txn_get(c->t, c->a, key, alert_report_fields, &report, e) < 0)
		return -1;
	if (to.created.ns != news->receiver_created.ns)
		return err_set(e, ENOENT, "receiver %.*s has been replaced", STR_ARG(to.name));
	report.account = to.account;
	report.name = to.name;
	report.error = news->error;
	if (news->sequence == report.sequence + 1) {
		report.sequence++;
		report.open = news->open;
		report.losses_sent = MAX(report.losses_sent, news->losses_sent);
		report.sent.ns = c->now_ns;
	}
	return txn_put(c->t, key, alert_report_fields, &report, e);
}

/* Deletes the account's silences that have ended, and returns the number of the others. */
static int64_t silences_sweep(struct command_env *c, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_of(c, KEY_ALERT_SILENCE, STR_NONE), alert_silence_fields, e);
	struct alert_silence s;
	int64_t left = 0;

	while (SCAN_NEXT(&all, &s))
		if (s.until.ns > c->now_ns)
			left++;
		else if (txn_del(c->t, all.key, e))
			return -1;
	return all.rc ?: left;
}

COMMAND(cmd_alert_silence)
{
	struct alert_silence *s = in;
	struct str key = key_of(c, KEY_ALERT_SILENCE, s->name);
	struct alert_receiver to = { 0 };
	struct err no_receiver;
	int64_t others;

	if (!str_is_name(s->name, 1, ALERT_NAME_MAX))
		return err_set(e, EINVAL,
		               "give the name of a receiver, an object or a type of problem");
	if (s->seconds < 0 || s->seconds > ALERT_SILENCE_MAX_NS / NS_PER_SECOND)
		return err_set(e, EINVAL, "a silence lasts at most a year");
	if (s->seconds && receiver_load(c, s->name, &to, &no_receiver) == 0 && to.heartbeat)
		return err_set(e, EINVAL,
		               "%.*s is a heartbeat, whose silence would raise the alarm; "
		               "pause the check at that service",
		               STR_ARG(s->name));
	if (!s->seconds && !txn_has(c->t, key))
		return err_set(e, ENOENT, "%.*s is not silenced; see `triton alert list`",
		               STR_ARG(s->name));
	if (account_there(c, e) || txn_del(c->t, key, e) || (others = silences_sweep(c, e)) < 0)
		return -1;
	if (others >= ALERT_SILENCES_MAX)
		return err_set(e, EPERM, "the account has %d silences; end one first",
		               ALERT_SILENCES_MAX);
	s->until.ns = c->now_ns + s->seconds * NS_PER_SECOND;
	*result = rec_encode_arena(c->a, alert_silence_fields, s);
	return s->seconds ? txn_put(c->t, key, alert_silence_fields, s, e) : 0;
}
