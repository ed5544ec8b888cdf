#include "policy/policy.h"

#include "base/buf.h"
#include "base/clock.h"
#include "unit/test.h"

#include <stdlib.h>

static bool allows(struct str rule, bool tagged)
{
	struct policy_role role = { STR("id"), STR("dev"), { &rule, 1 } };
	struct pair tags[] = { { STR("env"), STR("a test") }, { STR("n"), STR("10") } };
	struct policy_request q = {
		.user = STR("joe"),
		.action = STR("getmachine"),
		.resource = { .path = STR("/ann/machines/1234"),
		              .alias = STR("/ann/machines/web-1"),
		              .role_tags = { &role.id, tagged },
		              .tags = { tags, 2 } },
		.source_ip = STR("10.1.2.3"),
		.method = STR("GET"),
	};
	struct err e;

	CHECK(clock_parse(STR("2027-01-06T09:30:00Z"), &q.now_ns)); /* a Wednesday */
	CHECK_OK(policy_rule_check(rule, &e), e);
	return policy_allows(&(struct policy_roles){ &role, 1 }, &q);
}

TEST(rules_decide)
{
	enum { NEVER, IF_TAGGED, ALWAYS };
	static const struct {
		const char *rule;
		int when;
	} cases[] = {
		{ "CAN getmachine", IF_TAGGED },
		{ "can a, b, and GetMachine\r\n", IF_TAGGED },
		{ "CAN getmachinelogs *", NEVER },
		{ "CAN get *", NEVER },
		{ "CAN get* and list* everything", ALWAYS },
		{ "CAN /^(GET|list)/i::regex, x *", ALWAYS },
		{ "CAN * /my/machines/web-*", ALWAYS },
		{ "CAN * \"/ann/machines/1234\"", ALWAYS },
		{ "CAN * /my, /my/machines, /bob/*, /my/machines/WEB-1", NEVER },
		{ "bob and joe CAN * *", ALWAYS },
		{ "bob CAN * *", NEVER },
		{ "CAN * WHEN sourceip=10.0.0.0/8", IF_TAGGED },
		{ "CAN * * IF sourceip IN (10.1.2.4, fd00::/8)", NEVER },
		{ "CAN * * IF requesttime::day IN (Mon, W) AND day = 3", ALWAYS },
		{ "CAN * * IF time >= 09:30 AND time < 09:30:01 AND time > 00:00", ALWAYS },
		{ "CAN * * IF date <= 2027-01-06 AND date > 2027-01-06T10:00:00+01:00", ALWAYS },
		{ "CAN * * IF date < 2027-01-06", NEVER },
		{ "CAN * * IF tag_n::number > 9 AND tag_n < 9", ALWAYS },
		{ "CAN * * IF tag_env = \"a test\" AND (tag_env LIKE /(X|T)$/i)", ALWAYS },
		{ "CAN * * IF method = GET OR method = a AND method = b", ALWAYS },
		{ "CAN * * IF NOT tag_absent = x", NEVER },
		{ "CAN * * IF ip != 10.0.0.1", NEVER },
		{ "CAN * * IF NOT tag_env::number = 1", NEVER },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (allows(str_of(cases[i].rule), true) != (cases[i].when != NEVER) ||
		    allows(str_of(cases[i].rule), false) != (cases[i].when == ALWAYS))
			test_failed(__FILE__, __LINE__, "%s", cases[i].rule);
}

TEST(errors_name_the_place)
{
	static const char *const cases[][2] = {
		{ "", "column 1: expected CAN" },
		{ "CAN a,", "column 7: expected an action" },
		{ "CAN NOT a", "column 5: expected an action" },
		{ "CAN a b", "column 7: expected a comma" },
		{ "CAN \"a", "a closing quote" },
		{ "CAN /(/::regex", "a regular expression" },
		{ "CAN a IF", "expected sourceip" },
		{ "CAN a IF sourceip > 10.0.0.1", "!= or IN" },
		{ "CAN a IF sourceip = 10.0.0.300", "an address" },
		{ "CAN a IF time < 25:00", "a time" },
		{ "CAN a IF day::ip = 1", "the type date" },
		{ "CAN a IF day = Mon)", "the end of the rule" },
		{ "CAN a IF ((((((((((((((((((((", "less nesting" },
		{ "CAN \xff", "UTF-8" },
	};
	struct err e;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_ERR(policy_rule_check(str_of(cases[i][0]), &e), e, cases[i][1]);
}

/* Writes a random condition and returns its value. */
static bool generate(struct buf *b, unsigned *seed, int depth)
{
	int kind = rand_r(seed) % (depth ? 5 : 2);
	bool left, right;

	if (kind < 2) {
		buf_puts(b, kind ? "method = GET" : "day > Fri");
		return kind;
	}
	buf_puts(b, kind == 2 ? "NOT " : "(");
	left = generate(b, seed, depth - 1);
	if (kind == 2)
		return !left;
	buf_puts(b, kind == 3 ? " and " : " OR ");
	right = generate(b, seed, depth - 1);
	buf_char(b, ')');
	return kind == 3 ? left && right : left || right;
}

TEST(random_conditions_follow_boolean_logic)
{
	for (unsigned i = 0, seed = 1; i < 500; i++) {
		auto_buf b = BUF_INIT(POLICY_RULE_MAX);
		bool want;

		buf_puts(&b, "CAN * * WHEN ");
		want = generate(&b, &seed, 6);
		CHECK_INT(allows(buf_as_str(&b), false), want);
	}
}

TEST(a_tag_counts_only_for_its_own_role)
{
	struct policy_role v[] = { { STR("1"), STR("strong"), { &STR("CAN *"), 1 } },
		                   { STR("2"), STR("weak"), { &STR("CAN get*"), 1 } },
		                   { STR("3"), STR(ROLE_ADMINISTRATOR), { NULL, 0 } } };
	struct policy_request q = { .action = STR("deletemachine"),
		                    .resource = { .path = STR("/ann/machines/1"),
		                                  .role_tags = { &v[1].id, 1 } } };

	CHECK(!policy_allows(&(struct policy_roles){ v, 2 }, &q));
	CHECK(policy_allows(&(struct policy_roles){ v, 3 }, &q));
}

TEST(a_role_names_only_the_actions_that_it_spells_out)
{
	static const struct {
		const char *rule;
		bool names;
	} cases[] = {
		{ "CAN usehostname /my/hostnames/a.test", true },
		{ "joe CAN a, b and UseHostName * WHEN day = Mon", true },
		{ "CAN use* everything", false },
		{ "CAN * /my/hostnames/usehostname", false },
		{ "usehostname CAN a *", false },
		{ "CAN a * WHEN tag_x = usehostname", false },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct str rule = str_of(cases[i].rule);
		struct policy_role role = { .rules = { &rule, 1 } };

		CHECK_INT(policy_role_names(&role, STR("usehostname")), cases[i].names);
	}
}
