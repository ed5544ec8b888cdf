#include "firewall/compile.h"
#include "firewall/rule.h"
#include "unit/test.h"

#define WEB "FROM any TO tag web ALLOW "

#include <netinet/in.h>

static struct arena a;
static struct err e;
static struct fw_match m;

static struct str canonical(const char *text)
{
	return fwrule_parse(&a, str_of(text), &m, &e) ? str_of(e.msg) : fwrule_format(&a, &m);
}

TEST(targets_and_ports_are_sorted)
{
	CHECK_STR(canonical("from (tag a=b or ip 10.0.0.1 or tag a) to any block tcp ports 9,2-3"),
	          "FROM (ip 10.0.0.1 OR tag \"a\") TO any BLOCK tcp PORTS 2 - 3, 9");
	CHECK_STR(canonical("FROM\u00a0tag \"\\ud83d\\ude00(\t\" TO any ALLOW ah PRIORITY 0\r\n"),
	          "FROM tag \"\U0001F600\\(\\t\" TO any ALLOW ah");
}

TEST(errors_name_the_place)
{
	static const char *const cases[][2] = {
		{ "", "column 1, at the end: expected FROM" },
		{ WEB "tcp PORT 65536", "column 36, at \"65536\": expected a number from 1 to" },
		{ WEB "tcp PORTS 9-8", "column 37, at \"9-8\": expected an ascending range" },
		{ WEB "sctp", "column 27" },
		{ "FROM tag \"\u00e9\" TOO", "column 14" },
		{ "FROM tag a.b", "need double quotes" },
		{ "FROM tag \"\\udc00\"", "valid escapes" },
		{ "FROM \xff", "not UTF-8" },
		{ "FROM any TO ip 10.0.0.1 ALLOW ah", "affects no container" },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_ERR(fwrule_parse(&a, str_of(cases[i][0]), &m, &e), e, cases[i][1]);
	CHECK_ERR(fwrule_parse(&a, arena_printf(&a, "%4097s", ""), &m, &e), e, "longer than 4096");
}

TEST(canonical_text_is_a_fixed_point)
{
	int accepted = 0;

	for (int i = 0; i < 2000; i++) {
		char text[] =
			"FROM (tag \"\\u00e9\\n some text\" = x OR subnet fd00::1/64) TO all vms "
			"BLOCK udp PORTS 1000-2000, 53 PRIORITY 10";
		struct str once;

		text[test_rand() % (sizeof text - 1)] = (char)(test_rand() % 128);
		if (fwrule_parse(&a, str_make(text, sizeof text - 1), &m, &e))
			continue;
		accepted++;
		once = fwrule_format(&a, &m);
		CHECK_STR(canonical(once.p), once);
	}
	CHECK(accepted > 100);
}

static int compile_with_containers(int count)
{
	static struct fwrule rules[FWRULES_MAX];
	auto_fw_compiler c = { 0 };
	struct fw_filter f;

	REQUIRE_OK(fwrule_parse(&a, STR("FROM all vms TO all vms BLOCK ah"), &m, &e), e);
	for (size_t i = 0; i < FWRULES_MAX; i++)
		rules[i] = (struct fwrule){ .enabled = true, .match = m };
	fw_compiler_init(&c, (struct fwrules){ rules, FWRULES_MAX });
	for (int i = 0; i < count; i++) {
		struct endpoint_settings ep = { .network_id = STR("net") };

		ep.ip = arena_printf(&a, "10.0.%d.2", i);
		fw_compiler_add(&c, &(struct container){ .endpoints = { &ep, 1 } }, true, true);
	}
	return fw_compile(&c, &a, STR("net"), (struct strs){ 0 }, &f, &e);
}

TEST(the_size_of_a_filter_is_limited)
{
	CHECK_OK(compile_with_containers(10), e);
	CHECK_ERR(compile_with_containers(250), e, "too many addresses");
}

static bool passes(const struct fw_chain *chain, uint8_t protocol, bool otherwise)
{
	for (const struct fw_entry *entry = chain->v; entry < chain->v + chain->n; entry++)
		if (!entry->protocol || entry->protocol == protocol)
			return entry->allow;
	return otherwise;
}

TEST(a_filter_beyond_the_limit_admits_nothing_that_a_rule_blocks)
{
	static struct fwrule rules[FWRULES_MAX];
	static const char *const last[] = { "FROM all vms TO any BLOCK udp PORT all",
		                            "FROM any TO all vms BLOCK tcp PORT 80 PRIORITY 1",
		                            "FROM all vms TO all vms ALLOW esp" };
	struct published_port web = { .proto = STR("tcp"), .container_port = 80 };
	auto_fw_compiler c = { 0 };
	struct fw_filter f;

	for (size_t i = 0; i < FWRULES_MAX; i++) {
		size_t left = FWRULES_MAX - 1 - i;

		canonical(left < 3 ? last[left] : "FROM all vms TO all vms ALLOW ah");
		rules[i] = (struct fwrule){ .enabled = true, .match = m };
	}
	fw_compiler_init(&c, (struct fwrules){ rules, FWRULES_MAX });
	for (int i = 0; i < 250; i++) {
		struct endpoint_settings ep = { .network_id = STR("net"),
			                        .ip = arena_printf(&a, "10.0.%d.2", i) };
		struct container ct = { .endpoints = { &ep, 1 }, .ports = { &web, 1 } };

		fw_compiler_add(&c, &ct, true, true);
	}
	CHECK(fw_compile(&c, &a, STR("net"), (struct strs){ 0 }, &f, &e));
	CHECK(!passes(&f.table[0].out, IPPROTO_UDP, true));
	CHECK(!passes(&f.table[0].in, IPPROTO_TCP, false));
	CHECK(!passes(&f.table[0].in, IPPROTO_ESP, false));
	CHECK(c.ranges < FW_RANGES_MAX + 2000);
}

static bool is_filtered_on_other_nodes(const char *label)
{
	struct endpoint_settings ep = { .network_id = STR("net"), .ip = STR("10.0.0.2") };
	struct container ct = { .endpoints = { &ep, 1 } };
	auto_fw_compiler c = { 0 };
	struct fw_filter f;

	pairs_set(&a, &ct.config.labels, str_of(label), STR("shop.example.com"));
	fw_compiler_init(&c, (struct fwrules){ 0 });
	fw_compiler_add(&c, &ct, true, false);
	REQUIRE_OK(fw_compile(&c, &a, STR("net"), (struct strs){ 0 }, &f, &e), e);
	return f.table[0].in.guarded.n > 0;
}

TEST(every_door_filters_for_a_guarded_container_with_a_route)
{
	CHECK(is_filtered_on_other_nodes("triton.http.host"));
	CHECK(is_filtered_on_other_nodes("triton.http.admin.host"));
	CHECK(!is_filtered_on_other_nodes("host"));
}
