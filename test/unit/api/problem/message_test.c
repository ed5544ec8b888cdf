#include "api/problem/message.h"

#include "codec/json.h"
#include "codec/json_tree.h"
#include "unit/test.h"

#include <stdlib.h>

static struct arena arena;
static struct alert_input in = { .period_ms = 60000, .now_ms = 1 };
static struct map since;

static struct problem *add(const char *type, const char *kind, const char *name)
{
	ARENA_APPEND(&arena, &in.found,
	             (struct problem){ .type = str_of(type),
	                               .kind = str_of(kind),
	                               .name = str_of(name),
	                               .text = STR("broken") });
	return &in.found.v[in.found.n - 1];
}

/* Looks once a second, and returns the messages as "SECOND: +firing -resolved;". */
static const char *run(int seconds)
{
	const char *all = "";

	for (int second = 0; second < seconds; second++, in.now_ms += 1000) {
		struct alert_message m;

		if (!alert_plan(&arena, &in, &since, &m))
			continue;
		all = arena_printf(&arena, "%s%d:", all, second).p;
		for (size_t i = 0; i < m.firing.n; i++)
			all = arena_printf(&arena, "%s +%.*s", all, STR_ARG(m.firing.v[i].name)).p;
		for (size_t i = 0; i < m.resolved.n; i++)
			all = arena_printf(&arena, "%s -%.*s", all, STR_ARG(m.resolved.v[i].name))
			              .p;
		for (size_t i = 0; i < m.losses.n; i++)
			all = arena_printf(&arena, "%s !%.*s", all, STR_ARG(m.losses.v[i].id)).p;
		while (in.losses.n && in.losses.v[in.losses.n - 1].revision <= m.losses_sent)
			in.losses.n--;
		all = arena_printf(&arena, "%s;", all).p;
		in.open = m.open;
	}
	return all;
}

TEST(a_problem_waits_for_as_long_as_its_kind_asks)
{
	add("service", "service", "brief");
	CHECK_STR(run(59), "");
	in.found.n = 0;
	add("job", "service", "now")->wait = WAIT_NONE;
	add("service", "service", "usual");
	add("images", "images", "long")->wait = WAIT_LONG;
	add("other", "volume", "never")->level = PROBLEM_NOTICE;
	CHECK_STR(run(2000), "0: +now;60: +usual;900: +long;");
	in.found.n = 0;
	CHECK_STR(run(100), "30: -long -usual -now;");
}

static void lose_writes(int64_t revision)
{
	ARENA_APPEND(&arena, &in.losses,
	             (struct loss){ .id = arena_printf(&arena, "%lld", (long long)revision),
	                            .kind = STR("volume"),
	                            .name = STR("data"),
	                            .effect = STR(EFFECT_ROLLED_BACK),
	                            .cause = STR(CAUSE_NODE_LOST),
	                            .revision = revision });
}

TEST(each_failover_is_sent_once_also_while_the_problem_of_the_first_is_open)
{
	add(PROBLEM_LOST_WRITES, "volume", "data")->wait = WAIT_NONE;
	lose_writes(7);
	CHECK_STR(run(100), "0: !7;");
	lose_writes(9);
	CHECK_STR(run(100), "0: !9;");
	in.found.n = 0;
	CHECK_STR(run(100), "30: -data;");
}

/* Looks once a second, and returns the lines of the messages. */
static const char *chat(int seconds)
{
	const char *all = "";

	for (int second = 0; second < seconds; second++) {
		struct alert_message m;

		in.now_ms += 1000;
		in.now_ns += NS_PER_SECOND;
		for (size_t i = 0; i < in.found.n; i++)
			in.found.v[i].since_ns = in.now_ns;
		if (!alert_plan(&arena, &in, &since, &m))
			continue;
		all = arena_printf(&arena, "%s%d: %s;", all, second,
		                   json_text(json_parse(&arena,
		                                        alert_body(&arena, STR("dc"), STR(""), &m),
		                                        NULL),
		                             "message"))
		              .p;
		in.losses.n = m.losses_sent ? 0 : in.losses.n;
		in.open = m.open;
	}
	return all;
}

static struct problem *shop_goes_down(enum problem_wait wait)
{
	struct problem *p = add(PROBLEM_PROJECT_DOWN, "project", "shop");

	p->account = STR("ann");
	p->wait = wait;
	return p;
}

TEST(a_failover_is_two_messages)
{
	shop_goes_down(WAIT_NONE)->text = STR("its server n1 does not answer");
	add("service", "service", "shop_db")->wait = WAIT_FOR_CAUSE;
	CHECK_STR(chat(20), "0: shop is down: its server n1 does not answer (account ann);");
	ARENA_APPEND(&arena, &in.losses,
	             (struct loss){ STR("7"), STR("ann"), STR("project"), STR("shop"),
	                            .revision = 7, .since.ns = 47 * NS_PER_SECOND,
	                            .text = STR("get them") });
	CHECK_STR(chat(11), "");
	in.found.n = 0;
	add(PROBLEM_LOST_WRITES, "project", "shop")->wait = WAIT_FOR_CAUSE;
	CHECK_STR(chat(1000),
	          "10: shop is up again after 31 s, without the writes since 1970-01-01 "
	          "00:00:47 UTC (account ann)\n"
	          "warning: Project shop of account ann: get them;");
}

TEST(an_outage_of_a_minute_is_sent_and_a_restart_is_not)
{
	shop_goes_down(WAIT_BRIEF);
	CHECK_STR(chat(20), "");
	in.found.n = 0;
	CHECK_STR(chat(100), "");
	shop_goes_down(WAIT_BRIEF);
	add("service", "service", "other");
	CHECK_STR(chat(55), "30: shop is down: broken (account ann);");
	in.found.n = 0;
	CHECK_STR(chat(100), "10: shop is up again after 55 s (account ann);");
}

TEST(a_lost_node_and_its_effects_are_one_message)
{
	add("node", "node", "n3");
	CHECK_STR(run(20), "");
	add("service", "service", "db");
	add("copies", "volume", "data");
	CHECK_STR(run(200), "60: +n3 +db +data;");
}

TEST(only_a_lasting_rise_of_the_level_is_sent_again)
{
	struct problem *disk = add("disk", "node", "n1");

	CHECK_STR(run(100), "60: +n1;");
	disk->level = PROBLEM_CRITICAL;
	CHECK_STR(run(100), "60: +n1;");
	disk->level = PROBLEM_WARNING;
	CHECK_STR(run(100), "");
	CHECK_INT(in.open.n, 1);
}

TEST(what_cannot_be_seen_is_not_resolved)
{
	add("disk", "node", "n1");
	add("service", "service", "web");
	CHECK_STR(run(100), "60: +n1 +web;");
	in.found.n = 0;
	add(PROBLEM_NODE_DOWN, "node", "n1");
	add("service", PROBLEM_LEFT_OUT, "");
	CHECK_STR(run(100), "60: +n1 +;");
}

TEST(a_silence_only_postpones)
{
	strs_add(&arena, &in.silenced, STR("clock"));
	add("clock", "node", "n1");
	CHECK_STR(run(100), "");
	in.silenced.n = 0;
	CHECK_STR(run(100), "0: +n1;");
}

/* Problems come and go, and leaders forget their timers. */
TEST(firing_and_resolved_alternate_and_end_in_the_truth)
{
	static const char *const names[] = { "0", "1", "2", "3", "4", "5" };
	bool wrong[6] = { 0 }, told[6] = { 0 };
	unsigned seed = 1;

	for (int step = 0; step < 20000; step++, in.now_ms += 5000) {
		bool calm = step % 200 >= 160;
		struct alert_message m;

		if (!calm && rand_r(&seed) % 4 == 0)
			wrong[rand_r(&seed) % 6] ^= true;
		if (!calm && rand_r(&seed) % 50 == 0)
			map_release(&since);
		in.found = (struct problems){ 0 };
		for (int i = 0; i < 6; i++)
			if (wrong[i])
				add("service", "service", names[i]);
		if (alert_plan(&arena, &in, &since, &m))
			in.open = m.open;
		for (size_t i = 0; i < m.firing.n + m.resolved.n; i++) {
			bool fires = i < m.firing.n;
			int which = *(fires ? m.firing.v[i] : m.resolved.v[i - m.firing.n]).name.p -
			            '0';

			REQUIRE(told[which] != fires && wrong[which] == fires);
			told[which] = fires;
		}
		REQUIRE(step % 200 != 199 || !memcmp(told, wrong, sizeof told));
	}
}

struct body {
	struct str text;
	int64_t omitted;
	struct problems problems;
};

static struct body body_of(size_t *bytes)
{
	static const struct field fields[] = {
		FIELD(0, body, text, "text", 0),
		FIELD(0, body, omitted, "omitted", 0),
		FIELD_LIST(0, body, problems, "problems", 0, problem_fields, struct problem),
		FIELD_END,
	};
	struct str json = alert_body(&arena, STR("dc1"), STR("hooks.slack.com"),
	                             &(struct alert_message){ .firing = in.found });
	struct body b = { 0 };
	struct err e;

	REQUIRE_OK(json_decode(&arena, json, fields, &b, &e), e);
	*bytes = json.n;
	return b;
}

TEST(only_a_workflow_of_teams_gets_a_card)
{
	const struct alert_message test = { 0 };
	struct str teams =
		alert_body(&arena, STR("dc1"), STR("prod-1.westus.logic.azure.com"), &test);
	struct err e;

	CHECK_OK(json_check(teams, &e), e);
	CHECK(str_contains(teams,
	                   "{\"type\":\"TextRun\",\"text\":\"Alerts reach this receiver.\"}"));
	CHECK(!str_contains(alert_body(&arena, STR("dc1"), STR("hooks.slack.com"), &test),
	                    "attachments"));
}

TEST(text_stays_text_and_mentions_nobody)
{
	struct problem *p = add("service", "service", "web");
	size_t bytes;

	p->severity = STR("warning");
	p->text = STR("```\n@everyone <!here> \"db@latest\"");
	CHECK_STR(body_of(&bytes).text, "triton dc1: 1 problem\n```\nwarning: Service web: ''' "
	                                "\uff20everyone \u2039!here\u203a \"db@latest\"\n```");
	CHECK_STR(body_of(&bytes).problems.v[0].text, p->text);
}

TEST(a_body_fits_every_receiver)
{
	static const char worst[] = "\x01\"<\xff";

	for (const char *c = worst; *c; c++) {
		char *text = memset(arena_alloc(&arena, 2000), *c, 2000);
		struct body b;
		size_t bytes;

		in.found.n = 0;
		for (int i = 0; i < ALERT_OPEN_MAX; i++)
			add("service", "service", "web")->text = str_make(text, 2000);
		b = body_of(&bytes);
		CHECK(bytes < ALERT_BODY_MAX);
		CHECK(b.text.n <= ALERT_TEXT_MAX);
		CHECK(str_contains(b.text, "more; see triton status"));
		CHECK_INT(b.problems.n + (size_t)b.omitted, ALERT_OPEN_MAX);
	}
}
