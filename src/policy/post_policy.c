#include "policy/post_policy.h"

#include "base/clock.h"
#include "codec/json.h"

#include <errno.h>

struct check {
	struct json_reader json;
	const struct pairs *fields;
	bool *covered; /* for each field */
	struct post_limits *limits;
	size_t conditions;
	struct str failed; /* the first field whose condition does not hold */
};

/* A browser takes the last of several types, so each must begin with it. */
static bool starts_with(struct str name, struct str value, struct str prefix)
{
	struct str one;

	if (!str_eq_nocase(name, STR("content-type")) || !value.n)
		return str_starts(value, prefix);
	while (str_next(&value, ',', &one))
		if (!str_starts(str_trim(one), prefix))
			return false;
	return true;
}

static void compare(struct check *c, struct str name, struct str wanted, bool is_prefix)
{
	struct str value = STR("");

	for (size_t i = 0; i < c->fields->n; i++) {
		if (str_eq_nocase(c->fields->v[i].key, name)) {
			value = c->fields->v[i].val;
			c->covered[i] = true;
		}
	}
	if (!c->failed.p && !(is_prefix ? starts_with(name, value, wanted) : str_eq(value, wanted)))
		c->failed = name;
}

static bool size_read(struct json_reader *r, int64_t *out)
{
	struct str text;

	if (!json_next_item(r))
		return false;
	if (json_peek(r) == JSON_STRING)
		return json_read_str(r, &text) && str_to_i64(text, out) && *out >= 0;
	return json_read_i64(r, out) && *out >= 0;
}

static bool text_read(struct json_reader *r, struct str *out)
{
	return json_next_item(r) && json_read_str(r, out);
}

/* {"NAME": "VALUE"}, ["eq" or "starts-with", "$NAME", "VALUE"], ["content-length-range", 1, 9] */
static bool condition_read(struct check *c)
{
	struct json_reader *r = &c->json;
	struct str verb, name, value;
	int64_t min, max;

	if (json_peek(r) == JSON_OBJECT) {
		if (!json_enter_object(r) || !json_next_member(r, &name) ||
		    !json_read_str(r, &value))
			return false;
		compare(c, name, value, false);
		return !json_next_member(r, &name);
	}
	if (!json_enter_array(r) || !text_read(r, &verb))
		return false;
	if (str_eq_nocase(verb, STR("content-length-range"))) {
		if (!size_read(r, &min) || !size_read(r, &max))
			return false;
		c->limits->min_bytes = min > c->limits->min_bytes ? min : c->limits->min_bytes;
		c->limits->max_bytes = max < c->limits->max_bytes ? max : c->limits->max_bytes;
		return !json_next_item(r);
	}
	if (!(str_eq_nocase(verb, STR("eq")) || str_eq_nocase(verb, STR("starts-with"))) ||
	    !text_read(r, &name) || !str_starts(name, STR("$")) || !text_read(r, &value))
		return false;
	compare(c, str_drop(name, 1), value, !str_eq_nocase(verb, STR("eq")));
	return !json_next_item(r);
}

static int document_read(struct check *c, int64_t *expires_ns, struct err *e)
{
	struct json_reader *r = &c->json;
	struct str name, expiration = STR_NONE;

	json_enter_object(r);
	while (json_next_member(r, &name)) {
		if (str_is(name, "expiration")) {
			json_read_str(r, &expiration);
			continue;
		}
		if (!str_is(name, "conditions"))
			return err_set(e, EINVAL, "the policy has the unknown member \"%.*s\"",
			               STR_ARG(name));
		for (json_enter_array(r); json_next_item(r); c->conditions++)
			if (!condition_read(c))
				return err_set(e, EINVAL,
				               "condition %zu of the policy is malformed",
				               c->conditions + 1);
	}
	if (json_finish(r, e))
		return err_wrap(e, "the policy");
	if (!c->conditions || str_find(expiration, 'T') < 0 || !clock_parse(expiration, expires_ns))
		return err_set(e, EINVAL,
		               "the policy needs conditions, and an expiration such as "
		               "2027-01-31T12:00:00Z");
	return 0;
}

static bool needs_condition(struct str name)
{
	return !str_is(name, "policy") && !str_is(name, "awsaccesskeyid") &&
	       !str_is(name, "signature") && !str_is(name, "x-amz-signature") &&
	       !str_starts(name, STR("x-ignore-")) && !str_starts(name, STR("x-amz-checksum-"));
}

int post_policy_check(struct arena *a, struct str json, const struct pairs *fields, int64_t now_ns,
                      struct post_limits *limits, struct err *e)
{
	struct check c = {
		.json = json_reader_of(a, json),
		.fields = fields,
		.covered = arena_new_n(a, bool, fields->n),
		.limits = limits,
	};
	int64_t expires_ns = 0;

	if (document_read(&c, &expires_ns, e))
		return -1;
	if (now_ns > expires_ns)
		return err_set(e, EPERM, "the form's policy has expired");
	if (c.failed.p)
		return err_set(e, EPERM, "field %.*s does not meet the policy's condition",
		               STR_ARG(c.failed));
	for (size_t i = 0; i < fields->n; i++)
		if (!c.covered[i] && needs_condition(fields->v[i].key))
			return err_set(e, EPERM, "the policy has no condition for field %.*s",
			               STR_ARG(fields->v[i].key));
	return 0;
}
