/* The Condition element of a bucket policy. */
#include "policy/bucket_policy.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/scan.h"

#include <errno.h>

enum type { STRING, CASELESS, GLOB, NUMBER, DATE, ADDRESS, BOOL, ABSENCE };
enum order { LESS = 1, EQUAL = 2, GREATER = 4 };

static const struct bucket_operator {
	const char *name;
	enum type type;
	unsigned wanted; /* orders */
	bool negated;
} operators[] = {
	{ "StringEquals", STRING, EQUAL, false },
	{ "StringNotEquals", STRING, EQUAL, true },
	{ "StringEqualsIgnoreCase", CASELESS, EQUAL, false },
	{ "StringNotEqualsIgnoreCase", CASELESS, EQUAL, true },
	{ "StringLike", GLOB, EQUAL, false },
	{ "StringNotLike", GLOB, EQUAL, true },
	{ "NumericEquals", NUMBER, EQUAL, false },
	{ "NumericNotEquals", NUMBER, EQUAL, true },
	{ "NumericLessThan", NUMBER, LESS, false },
	{ "NumericLessThanEquals", NUMBER, LESS | EQUAL, false },
	{ "NumericGreaterThan", NUMBER, GREATER, false },
	{ "NumericGreaterThanEquals", NUMBER, GREATER | EQUAL, false },
	{ "DateLessThan", DATE, LESS, false },
	{ "DateLessThanEquals", DATE, LESS | EQUAL, false },
	{ "DateGreaterThan", DATE, GREATER, false },
	{ "DateGreaterThanEquals", DATE, GREATER | EQUAL, false },
	{ "IpAddress", ADDRESS, EQUAL, false },
	{ "NotIpAddress", ADDRESS, EQUAL, true },
	{ "Bool", BOOL, EQUAL, false },
	{ "Null", ABSENCE, EQUAL, false },
	{ 0 },
};

#define KEYS                                                                                      \
	"aws:SourceIp aws:SecureTransport aws:CurrentTime aws:Referer aws:UserAgent s3:prefix "   \
	"s3:delimiter s3:max-keys s3:x-amz-acl s3:x-amz-copy-source s3:x-amz-metadata-directive " \
	"s3:if-match s3:if-none-match"

#define FACT_MAX 2048 /* bytes that a pattern is tried on */

static bool number_parse(enum type type, struct str text, int64_t *out)
{
	return type == NUMBER ? str_to_i64(text, out)
	                      : clock_parse(text, out) || clock_parse_date(text, out);
}

static bool is_valid(enum type type, struct str value)
{
	struct cidr subnet;
	int64_t n;

	if (type == BOOL || type == ABSENCE)
		return str_eq_nocase(value, STR("true")) || str_eq_nocase(value, STR("false"));
	if (type == NUMBER || type == DATE)
		return number_parse(type, value, &n);
	return type != ADDRESS || cidr_or_ip_parse(value, &subnet);
}

int bucket_condition_init(struct bucket_condition *c, struct str operator_, struct err *e)
{
	struct str name = operator_;

	c->if_exists = str_ends(name, STR("IfExists"));
	if (c->if_exists)
		name.n -= strlen("IfExists");
	for (c->op = operators; !str_is(name, c->op->name);)
		if (!(++c->op)->name)
			return err_set(e, EINVAL, "the operator %.*s is not supported",
			               STR_ARG(operator_));
	if (!str_lists_nocase(STR(KEYS), ' ', c->key))
		return err_set(e, EINVAL, "the condition key %.*s is not supported",
		               STR_ARG(c->key));
	for (size_t i = 0; i < c->values.n; i++)
		if (!is_valid(c->op->type, c->values.v[i]))
			return err_set(e, EINVAL, "\"%.*s\" is no value for %s",
			               STR_ARG(c->values.v[i]), c->op->name);
	return 0;
}

/* 0 if they differ and have no order. */
static unsigned order_of(enum type type, struct str fact, struct str value)
{
	struct cidr subnet;
	int64_t left, right;
	struct ip ip;
	bool equal;

	if (type == NUMBER || type == DATE) {
		if (!number_parse(type, fact, &left) || !number_parse(type, value, &right))
			return 0;
		return left < right ? LESS : left > right ? GREATER : EQUAL;
	}
	if (type == ADDRESS)
		equal = ip_parse(fact, &ip) && cidr_or_ip_parse(value, &subnet) &&
		        cidr_has(subnet, ip);
	else if (type == GLOB)
		equal = str_glob(value, str_head(fact, FACT_MAX));
	else
		equal = type == STRING ? str_eq(fact, value) : str_eq_nocase(fact, value);
	return equal ? EQUAL : 0;
}

bool bucket_condition_holds(const struct bucket_condition *c, const struct pairs *facts)
{
	struct str fact = STR_NONE;
	bool any = false;

	for (size_t i = 0; i < facts->n; i++)
		if (str_eq_nocase(facts->v[i].key, c->key))
			fact = facts->v[i].val;
	if (c->op->type == ABSENCE)
		fact = fact.p ? STR("false") : STR("true");
	if (!fact.p)
		return c->if_exists || c->op->negated;
	for (size_t i = 0; i < c->values.n && !any; i++)
		any = order_of(c->op->type, fact, c->values.v[i]) & c->op->wanted;
	return any != c->op->negated;
}

/* As at Amazon, a subnet wider than /8 limits nothing. */
bool bucket_condition_limits_address(const struct bucket_condition *c)
{
	struct cidr subnet;

	if (c->op->type != ADDRESS || c->op->negated || !str_eq_nocase(c->key, STR("aws:SourceIp")))
		return false;
	for (size_t i = 0; i < c->values.n; i++)
		if (!cidr_or_ip_parse(c->values.v[i], &subnet) ||
		    subnet.bits < (subnet.ip.family == 4 ? 8 : 32))
			return false;
	return true;
}
