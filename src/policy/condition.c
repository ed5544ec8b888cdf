/* The part of a rule after WHEN. Nothing is short-circuited: all of it must be read. */
#include "policy/reader.h"

#include "base/clock.h"
#include "base/ip.h"

#define S_PER_DAY 86400

enum type { STRING, IP, NUMBER, DATE, DAY, TIME, TYPES };

static const struct {
	const char *name, *example;
} types[TYPES] = {
	[STRING] = { "string", "a value" },
	[IP] = { "ip", "an address or a subnet" },
	[NUMBER] = { "number", "an integer" },
	[DATE] = { "date", "a date such as 2027-01-31 or 2027-01-31T12:00:00Z" },
	[DAY] = { "day", "a day such as Mon" },
	[TIME] = { "time", "a time such as 07:30:00" },
};

enum order { LESS = 1, EQUAL = 2, GREATER = 4 };

struct fact {
	enum type type;
	bool is_clock;
	struct str text;
};

static bool day_parse(struct str s, int64_t *day)
{
	static const char *const names[] = { "monday", "tuesday",  "wednesday", "thursday",
		                             "friday", "saturday", "sunday" };

	for (*day = 1; s.n && *day <= 7; ++*day)
		if (str_eq_nocase(s, str_head(str_of(names[*day - 1]), s.n)))
			return true;
	return str_to_i64(s, day) && *day >= 1 && *day <= 7;
}

static bool time_parse(struct str s, int64_t *ns)
{
	char first_day[] = "1970-01-01T00:00:00Z";

	if (s.n != 5 && s.n != 8)
		return false;
	memcpy(first_day + 11, s.p, s.n);
	return clock_parse(str_of(first_day), ns);
}

static bool number_parse(enum type type, struct str s, int64_t *n)
{
	static bool (*const parsers[TYPES])(struct str, int64_t *) = {
		[NUMBER] = str_to_i64,
		[DATE] = clock_parse_date,
		[DAY] = day_parse,
		[TIME] = time_parse,
	};

	return parsers[type](s, n);
}

/* A date without a time stands for the whole day. */
static int64_t clock_as(enum type type, int64_t now_ns, struct str compared_with)
{
	int64_t s = now_ns / NS_PER_SECOND;

	if (type == DAY)
		return (s / S_PER_DAY + 3) % 7 + 1; /* 1970 began on a Thursday */
	if (type == TIME)
		return s % S_PER_DAY * NS_PER_SECOND;
	return (compared_with.n == 10 ? s - s % S_PER_DAY : s) * NS_PER_SECOND;
}

static bool fact_find(struct rule_reader *r, struct str name, struct fact *out)
{
	const struct policy_request *q = r->q;
	const struct {
		const char *name;
		struct fact fact;
	} facts[] = {
		{ "sourceip", { IP, false, q->source_ip } },
		{ "ip", { IP, false, q->resource.ip } },
		{ "method", { STRING, false, q->method } },
		{ "user-agent", { STRING, false, q->user_agent } },
		{ "datacenter", { STRING, false, q->datacenter } },
		{ "requesttime", { DATE, true, STR_NONE } },
		{ "date", { DATE, true, STR_NONE } },
		{ "day", { DAY, true, STR_NONE } },
		{ "time", { TIME, true, STR_NONE } },
	};

	if (str_starts(name, STR("tag_"))) {
		const struct str *value = pairs_get(&q->resource.tags, str_drop(name, 4));

		*out = (struct fact){ STRING, false, value ? *value : STR_NONE };
		r->lacking |= !value;
		return true;
	}
	for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
		if (str_eq_nocase(name, str_of(facts[i].name))) {
			*out = facts[i].fact;
			r->lacking |= !out->is_clock && !out->text.n;
			return true;
		}
	return rule_expected(
		r, "sourceip, date, day, time, method, user-agent, datacenter, ip or tag_NAME");
}

static bool fact_read(struct rule_reader *r, struct fact *f)
{
	ptrdiff_t colons = str_find_str(r->token, STR("::"));
	struct str name = colons < 0 ? r->token : str_head(r->token, (size_t)colons);

	if (!fact_find(r, name, f))
		return false;
	if (colons >= 0) {
		struct str type = str_drop(r->token, name.n + 2);

		f->type = f->is_clock ? DATE : STRING;
		while (f->type < TYPES && !str_eq_nocase(type, str_of(types[f->type].name)))
			f->type++;
		if (f->type == TYPES)
			return rule_expected(
				r, f->is_clock ? "the type date, day or time"
					       : "the type string, ip, number, date, day or time");
	}
	rule_next(r);
	return true;
}

/* Reads a value: is the fact in one of these orders to it? */
static bool compare(struct rule_reader *r, const struct fact *f, unsigned orders)
{
	int64_t have = 0, want = 0;
	struct cidr subnet = { 0 };
	struct ip ip = { 0 };
	bool valid = rule_at_word(r);

	if (f->type == STRING) {
		have = str_cmp(f->text, r->token);
	} else if (f->type == IP) {
		valid = valid && cidr_or_ip_parse(r->token, &subnet);
		r->lacking |= !f->text.n || !ip_parse(f->text, &ip);
		have = !valid || !cidr_has(subnet, ip);
	} else {
		valid = valid && number_parse(f->type, r->token, &want);
		if (f->is_clock)
			have = clock_as(f->type, r->q->now_ns, r->token);
		else
			r->lacking |= !number_parse(f->type, f->text, &have);
	}
	if (!valid)
		return rule_expected(r, types[f->type].example);
	rule_next(r);
	return orders & (have < want ? LESS : have > want ? GREATER : EQUAL);
}

static bool is_among(struct rule_reader *r, const struct fact *f)
{
	bool found = false;

	if (!rule_take(r, "("))
		return rule_expected(r, "(");
	do
		found |= compare(r, f, EQUAL);
	while (rule_take(r, ","));
	return rule_take(r, ")") ? found : rule_expected(r, "a comma or )");
}

static bool test(struct rule_reader *r)
{
	static const struct {
		const char *text;
		unsigned orders;
	} operators[] = { { "=", EQUAL },   { "!=", LESS | GREATER },
		          { "<", LESS },    { "<=", LESS | EQUAL },
		          { ">", GREATER }, { ">=", GREATER | EQUAL } };
	struct fact f = { 0 };

	if (!fact_read(r, &f))
		return false;
	if (rule_take(r, "in"))
		return is_among(r, &f);
	if (f.type == STRING && rule_take(r, "like")) {
		bool matches = rule_regex_matches(r, f.text);

		rule_next(r);
		return matches;
	}
	for (size_t i = 0; i < (f.type == IP ? 2 : sizeof operators / sizeof *operators); i++)
		if (rule_take(r, operators[i].text))
			return compare(r, &f, operators[i].orders);
	return rule_expected(r, f.type == IP ? "=, != or IN" : "a comparison or IN");
}

static bool factor(struct rule_reader *r, int depth)
{
	bool holds;

	if (depth > POLICY_DEPTH_MAX)
		return rule_expected(r, "less nesting");
	if (rule_take(r, "not"))
		return !factor(r, depth + 1);
	if (!rule_take(r, "("))
		return test(r);
	holds = rule_condition(r, depth + 1);
	return rule_take(r, ")") ? holds : rule_expected(r, "AND, OR or )");
}

bool rule_condition(struct rule_reader *r, int depth)
{
	bool any = false;

	do {
		bool all = true;

		do
			all &= factor(r, depth);
		while (rule_take(r, "and"));
		any |= all;
	} while (rule_take(r, "or"));
	return any;
}
