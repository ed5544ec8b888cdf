/* `triton alert`: where problems are sent. */
#include "model/alert.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

#define ROUTE "/triton/v1/alerts"

const char alert_usage[] =
	"usage: triton alert add URL [--name NAME] [--after TIME]\n"
	"       triton alert add --heartbeat URL [--name NAME] [--every TIME]\n"
	"       triton alert list\n"
	"       triton alert remove NAME\n"
	"       triton alert test NAME\n"
	"       triton alert silence NAME TIME\n"
	"\n"
	"Sends the problems of `triton status` to a webhook of Slack, Mattermost,\n"
	"Discord, ntfy or your own: once when a problem has lasted, and once when it\n"
	"ends.\n"
	"@add\n"
	"The URL - is read from standard input.\n"
	"@silence\n"
	"`silence` takes the name of a\n"
	"receiver, of an object such as a node or a service, or of a type of problem,\n"
	"and a time such as 2h, or off.\n";

const struct option alert_options[] = {
	OPTION_VALUE_OF("add", admin, alert.name, "name", 0, "NAME",
	                "add: the receiver's name (default: the URL's host)"),
	OPTION_VALUE_OF("add", admin, alert.after, "after", 0, "TIME",
	                "add: how long a problem must last (default 1m)"),
	OPTION_SWITCH_OF("add", admin, alert.heartbeat, "heartbeat", 0,
	                 "add: call the URL while the data center has a quorum"),
	OPTION_VALUE_OF("add", admin, alert.every, "every", 0, "TIME",
	                "add: the time between heartbeats (default 1m)"),
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	ADMIN_OPTIONS,
	ACT_AS_OPTION(admin, act_as),
	OPTION_END,
};

static struct str of_account(struct admin *c, struct str path)
{
	return admin_query(c, path, "account", c->owner);
}

/* `in` is sent as JSON, and replaced by the answer. */
static int post(struct admin *c, struct str path, const struct field *f, void *in, struct err *e)
{
	auto_buf body = BUF_INIT(8 * ALERT_URL_MAX);

	json_encode(&body, f, in);
	if (!buf_ok(&body))
		return err_set(e, E2BIG, "the URL or the name is too long");
	return admin_send(c, "POST", of_account(c, path), f, in, e) ?: admin_decode(c, f, in, e);
}

static int seconds_parse(const char *text, int64_t *seconds, struct err *e)
{
	int64_t ns;

	if (!clock_parse_span(str_of(text), &ns) || ns < NS_PER_SECOND)
		return err_set(e, EINVAL, "\"%.40s\" is not a time such as 30s, 2h or 1d", text);
	*seconds = ns / NS_PER_SECOND;
	return 0;
}

/* Returns the flag as a hint repeats it, or "" if it was not given. */
static const char *flag_shown(struct admin *c, const char *flag, const char *value)
{
	return value ? arena_printf(&c->arena, " %s %s", flag, value).p : "";
}

static int add(struct admin *c, char **word, struct err *e)
{
	struct alert_receiver to = { .name = str_of(c->alert.name),
		                     .url = str_of(word[0]),
		                     .heartbeat = c->alert.heartbeat };
	const char *period = to.heartbeat ? c->alert.every : c->alert.after;
	const char *as = flag_shown(c, "--as", c->as); /* a request fills in the default */

	if (to.heartbeat ? c->alert.after : c->alert.every)
		return err_set(e, EINVAL,
		               "a heartbeat takes --every, and other receivers take --after");
	if ((period && seconds_parse(period, &to.period_s, e)) ||
	    (str_is(to.url, "-") && admin_file(c, "-", 2 * ALERT_URL_MAX, &to.url, e)))
		return -1;
	while (str_ends(to.url, STR("\n")) || str_ends(to.url, STR("\r")))
		to.url.n--;
	if (post(c, STR(ROUTE), alert_receiver_fields, &to, e))
		return -1;
	to.name = table_clean(&c->arena, to.name);
	admin_report(c, "Added receiver %.*s. Try it with `triton alert test %.*s%s%s`.",
	             STR_ARG(to.name), STR_ARG(to.name), as, flag_shown(c, "--account", c->owner));
	return 0;
}

static struct str span(struct admin *c, int64_t ns)
{
	return table_span(&c->arena, ns / NS_PER_SECOND);
}

static int list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|HOST|SENDS|>OPEN|LAST MESSAGE|ERROR");
	struct alert_list all = { 0 };

	(void)word;
	if (admin_ask(c, "GET", of_account(c, STR(ROUTE)), alert_list_fields, &all, e))
		return -1;
	if (c->json)
		return admin_puts(c->answer), 0;
	for (size_t i = 0; i < all.receivers.n; i++) {
		const struct alert_receiver *to = &all.receivers.v[i];

		table_row(&t, to->name, to->host);
		table_cellf(&t, "%s %s", to->heartbeat ? "a heartbeat every" : "problems after",
		            table_span(&c->arena, to->period_s).p);
		table_cellf(&t, "%lld", (long long)to->open);
		table_cellf(&t, "%s%s",
		            to->sent.ns ? span(c, clock_wall_ns() - to->sent.ns).p : "-",
		            to->sent.ns ? " ago" : "");
		table_cell(&t, to->error);
	}
	table_print(&t, stdout);
	for (const struct alert_silence *s = all.silences.v; s < all.silences.v + all.silences.n;
	     s++)
		printf("%.*s is silenced for another %s.\n",
		       STR_ARG(table_clean(&c->arena, s->name)),
		       span(c, s->until.ns - clock_wall_ns()).p);
	return 0;
}

static int remove_receiver(struct admin *c, char **word, struct err *e)
{
	return admin_do(c, "DELETE", of_account(c, admin_path(c, ROUTE "/", word[0], "")), e);
}

static int test(struct admin *c, char **word, struct err *e)
{
	if (admin_do(c, "POST", of_account(c, admin_path(c, ROUTE "/", word[0], "/test")), e))
		return -1;
	admin_report(c, "Delivered.");
	return 0;
}

static int silence(struct admin *c, char **word, struct err *e)
{
	struct alert_silence s = { .name = str_of(word[0]) };

	if ((strcmp(word[1], "off") && seconds_parse(word[1], &s.seconds, e)) ||
	    post(c, STR("/triton/v1/silences"), alert_silence_fields, &s, e))
		return -1;
	if (c->json || s.seconds)
		admin_report(c, "Receivers, objects and types named %s are silent for %s.", word[0],
		             table_span(&c->arena, s.seconds).p);
	return 0;
}

int tool_alert(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add", 1, add, 0 },
		{ "list", 0, list, 0 },
		{ "remove", 1, remove_receiver, 0 },
		{ "test", 1, test, 0 },
		{ "silence", 2, silence, 0 },
		{ 0 },
	};

	return admin_verbs("alert", alert_options, verbs, argc, argv);
}
