/* The routes of alerts and silences, which are for every account. */
#include "api/problem/alerts.h"
#include "admin/admin.h"
#include "http/basic_auth.h"
#include "http/client.h"
#include "model/service/secrets_key.h"

#include <errno.h>

#define PERIOD_DEFAULT_S 60

static int list_read(struct req *r, struct alert_list *out, struct err *e)
{
	struct alert_receivers *all = &out->receivers;
	auto_view t = { 0 };

	if (admin_choose_account(r, e) || api_view(r, &t, e) ||
	    view_list(&t, &r->arena, key_prefix(&r->arena, KEY_ALERT_RECEIVER, who(r)->login),
	              alert_receiver_fields, sizeof *all->v, all, e))
		return -1;
	for (struct alert_receiver *to = all->v; to < all->v + all->n; to++) {
		struct alert_report report;

		if (alert_report_read(&t, &r->arena, to, &report, e))
			return -1;
		to->sent = report.sent;
		to->error = report.error;
		to->open = (int64_t)report.open.n;
	}
	return alert_silences_read(&t, &r->arena, who(r)->login, &out->silences, e);
}

int admin_alerts(struct req *r, struct err *e)
{
	struct alert_list list = { 0 };

	return list_read(r, &list, e) ?: reply(r, 200, alert_list_fields, &list, e);
}

static int change_begin(struct req *r, struct err *e)
{
	/* A receiver or a silence would outlive the container whose socket this is. */
	if (r->origin.n)
		return err_set(e, EPERM, "a container cannot change the account's alerts");
	return admin_choose_account(r, e);
}

int admin_alert_add(struct req *r, struct err *e)
{
	struct alert_receiver q = { 0 }, to, added = { 0 };
	struct str login;
	struct url url;

	if (change_begin(r, e) || req_json(r, alert_receiver_fields, &q, e))
		return -1;
	/* The parser's own message would put the secret into logs. */
	if (q.url.n > ALERT_URL_MAX || url_parse_with_login(&r->arena, q.url, &url, &login, e))
		return err_set(e, EINVAL,
		               "a receiver needs an http or https URL of at most %d bytes, without "
		               "spaces; in USER:PASSWORD@, percent-encode the characters %%/?#",
		               ALERT_URL_MAX);
	to = (struct alert_receiver){ .name = q.name.n ? q.name : url.host,
		                      .host = url.host,
		                      .heartbeat = q.heartbeat,
		                      .period_s = q.period_s ?: PERIOD_DEFAULT_S };
	if (to.period_s < ALERT_PERIOD_MIN_NS / NS_PER_SECOND ||
	    to.period_s > NS_PER_DAY / NS_PER_SECOND)
		return err_set(e, EINVAL, "--after and --every take a time from 5s to 24h");
	if (secret_seal(&r->arena, api_of(r)->sealer, q.url, &to.sealed, e) ||
	    api_command(r, CMD_ALERT_ADD, alert_receiver_fields, &to, alert_receiver_fields, &added,
	                e))
		return -1;
	return reply(r, 201, alert_receiver_fields, &added, e);
}

int admin_alert_remove(struct req *r, struct err *e)
{
	struct by_name in = { req_var(r, "name") };

	if (change_begin(r, e) ||
	    api_command(r, CMD_ALERT_REMOVE, by_name_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

int admin_alert_test(struct req *r, struct err *e)
{
	struct str name = req_var(r, "name");
	struct alert_list list = { 0 };
	const struct alert_receivers *all = &list.receivers;

	if (list_read(r, &list, e))
		return -1;
	for (struct alert_receiver *to = all->v; to < all->v + all->n; to++) {
		to->error = STR_NONE;
		if (str_eq(to->name, name))
			return alert_test(r, to, e) ?: reply(r, 200, alert_receiver_fields, to, e);
	}
	return err_set(e, ENOENT, "no such receiver: %.*s; see `triton alert list`",
	               STR_ARG(str_head(name, 64)));
}

int admin_alert_silence(struct req *r, struct err *e)
{
	struct alert_silence in = { 0 }, out = { 0 };

	if (change_begin(r, e) || req_json(r, alert_silence_fields, &in, e) ||
	    api_command(r, CMD_ALERT_SILENCE, alert_silence_fields, &in, alert_silence_fields, &out,
	                e))
		return -1;
	return reply(r, 200, alert_silence_fields, &out, e);
}
