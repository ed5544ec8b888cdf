#include "tool/install/install.h"

#include "base/version.h"
#include "unit/test.h"

#define OLD  "triton 0.7.0"
#define LAST "triton 0.8.0"
#define THIS "triton 0.9.0"

static struct install begin(struct arena *a)
{
	return (struct install){ .a = a, .release = STR(THIS), .dc.status.quorum = true };
}

static void node_add(struct install *i, const char *name, const char *state, int64_t records)
{
	struct node n = { .id = str_of(name), .name = str_of(name), .state = str_of(state) };

	n.records = records;
	ARENA_APPEND(i->a, &i->dc.nodes, (struct node_detail){ .node = n });
}

static void host_add(struct install *i, const char *name, const char *running,
                     const char *installed)
{
	struct host h = { .name = name, .state = *running ? HOST_RUNNING : HOST_STOPPED };

	h.facts = facts_parse(i->a, arena_printf(i->a, "node=%s\nrunning=%s\ninstalled=%s\n", name,
	                                         running, installed));
	h.runs_this = strcmp(running, THIS) == 0;
	h.has_this = strcmp(installed, THIS) == 0;
	ARENA_APPEND(i->a, &i->hosts, h);
}

/* The steps for single hosts. */
static struct str planned(struct install *i)
{
	struct strs texts = { 0 };

	plan_upgrade_at_once(i);
	for (size_t k = 0; k < i->plan.n; k++)
		if (i->plan.v[k].host)
			strs_add(i->a, &texts, i->plan.v[k].text);
	return strs_join(i->a, &texts, '|');
}

TEST(old_nodes_all_stop_before_one_is_upgraded_at_once)
{
	auto_arena a = ARENA_INIT;
	struct install i = begin(&a);

	host_add(&i, "a", OLD, OLD);
	host_add(&i, "b", OLD, THIS);
	node_add(&i, "a", "up", RECORDS_0_8 - 1);
	node_add(&i, "b", "up", RECORDS_0_8 - 1);
	node_add(&i, "c", "lost", RECORDS_0_8 - 1);
	CHECK(hosts_are_too_old(&i) && !hosts_are_torn(&i));
	CHECK_STR(planned(&i), "a: stop its node|b: stop its node|"
	                       "a: upgrade " OLD " to " THIS "|b: upgrade " OLD " to " THIS "|"
	                       "a: start its node|b: start its node");
	CHECK(i.plan_is_partial && !i.failures.n);
	CHECK(i.warnings.n == 1 && str_contains(i.warnings.v[0], "node c is lost"));
	CHECK(str_contains(strs_join(&a, &i.effects, ' '), "no way back"));
}

TEST(an_upgrade_at_once_needs_every_living_node)
{
	auto_arena a = ARENA_INIT;
	struct install i = begin(&a);

	host_add(&i, "a", OLD, OLD);
	node_add(&i, "a", "up", RECORDS_0_8 - 1);
	node_add(&i, "b", "up", RECORDS_0_8 - 1);
	CHECK_STR(planned(&i), "");
	CHECK(i.failures.n == 1 && str_contains(i.failures.v[0], "node b runs"));
}

TEST(an_interrupted_upgrade_at_once_goes_on)
{
	auto_arena a = ARENA_INIT;
	struct install i = begin(&a);

	host_add(&i, "a", THIS, THIS);
	host_add(&i, "b", "", THIS);
	host_add(&i, "c", "", OLD);
	CHECK(hosts_are_torn(&i));
	CHECK_STR(planned(&i),
	          "c: upgrade " OLD " to " THIS "|b: start its node|c: start its node");
}

TEST(nodes_of_the_last_release_are_not_upgraded_at_once)
{
	auto_arena a = ARENA_INIT;
	struct install i = begin(&a);

	host_add(&i, "a", THIS, THIS);
	host_add(&i, "b", LAST, LAST);
	host_add(&i, "c", "", "");
	CHECK(!hosts_are_too_old(&i) && !hosts_are_torn(&i));
}
