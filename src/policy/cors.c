#include "policy/cors.h"

#include "codec/xml.h"

#include <errno.h>

static bool is_line(struct str text)
{
	for (size_t i = 0; i < text.n; i++)
		if (text.p[i] < ' ' || text.p[i] > '~')
			return false;
	return text.n;
}

static bool is_pattern(struct str text)
{
	return is_line(text) && str_find(text, '*') == str_rfind(text, '*');
}

static bool is_method(struct str text)
{
	return str_is(text, "GET") || str_is(text, "HEAD") || str_is(text, "PUT") ||
	       str_is(text, "POST") || str_is(text, "DELETE");
}

static bool is_seconds(struct str text)
{
	uint64_t n;

	return str_to_u64(text, &n) && n <= INT32_MAX;
}

static const struct element {
	const char *name;
	size_t offset;
	bool (*is_valid)(struct str text);
	const char *expected;
} elements[] = {
	{ "ID", offsetof(struct cors_rule, id), str_is_utf8, "text" },
	{ "AllowedOrigin", offsetof(struct cors_rule, origins), is_pattern,
	  "an origin with at most one *" },
	{ "AllowedMethod", offsetof(struct cors_rule, methods), is_method,
	  "GET, HEAD, PUT, POST or DELETE" },
	{ "AllowedHeader", offsetof(struct cors_rule, headers), is_pattern,
	  "a name with at most one *" },
	{ "ExposeHeader", offsetof(struct cors_rule, exposed), is_line, "a name" },
	{ "MaxAgeSeconds", offsetof(struct cors_rule, max_age), is_seconds, "a number" },
	{ 0 },
};

static struct strs *values_of(const struct cors_rule *rule, const struct element *k)
{
	return (struct strs *)((char *)rule + k->offset);
}

static int rule_parse(struct arena *a, struct str xml, struct cors_rule *out, struct err *e)
{
	struct str name, content, text;
	int rc;

	*out = (struct cors_rule){ 0 };
	while ((rc = xml_child(&xml, &name, &content)) > 0) {
		const struct element *k = elements;

		while (k->name && !str_is(name, k->name))
			k++;
		if (!k->name)
			return err_set(e, EINVAL, "a CORSRule has no %.*s", STR_ARG(name));
		text = str_trim(xml_decode(a, content));
		if (!text.p || !k->is_valid(text))
			return err_set(e, EINVAL, "%s must be %s, not \"%.*s\"", k->name,
			               k->expected, STR_ARG(content));
		strs_add(a, values_of(out, k), text);
	}
	if (rc || !out->origins.n || !out->methods.n || out->id.n > 1 || out->max_age.n > 1)
		return err_set(e, EINVAL,
		               "a CORSRule needs an AllowedOrigin and an AllowedMethod, and has at "
		               "most one ID and MaxAgeSeconds");
	return 0;
}

int cors_parse(struct arena *a, struct str xml, struct cors_rules *out, struct err *e)
{
	struct str name, content;
	int rc;

	*out = (struct cors_rules){ 0 };
	while ((rc = xml_child(&xml, &name, &content)) > 0 && str_is(name, "CORSRule") &&
	       out->n < CORS_RULES_MAX) {
		out->v = arena_more(a, out->v, out->n, sizeof(*out->v));
		if (rule_parse(a, content, &out->v[out->n++], e))
			return -1;
	}
	if (rc || !out->n)
		return err_set(e, EINVAL, "a CORSConfiguration holds 1 to %d CORSRule elements",
		               CORS_RULES_MAX);
	return 0;
}

void cors_format(struct buf *b, const struct cors_rules *rules)
{
	for (size_t i = 0; i < rules->n; i++) {
		buf_puts(b, "<CORSRule>");
		for (const struct element *k = elements; k->name; k++) {
			const struct strs *values = values_of(&rules->v[i], k);

			for (size_t n = 0; n < values->n; n++)
				xml_put(b, k->name, values->v[n]);
		}
		buf_puts(b, "</CORSRule>");
	}
}

static bool any_matches(const struct strs *patterns, struct str text)
{
	for (size_t i = 0; i < patterns->n; i++) {
		struct str head, tail;

		if (!str_cut(patterns->v[i], '*', &head, &tail)
		            ? str_eq_nocase(head, text)
		            : text.n >= head.n + tail.n &&
		                      str_eq_nocase(str_head(text, head.n), head) &&
		                      str_eq_nocase(str_drop(text, text.n - tail.n), tail))
			return true;
	}
	return false;
}

static bool allows_headers(const struct cors_rule *rule, struct str list)
{
	for (struct str one; str_next(&list, ',', &one);)
		if (str_trim(one).n && !any_matches(&rule->headers, str_trim(one)))
			return false;
	return true;
}

const struct cors_rule *cors_match(const struct cors_rules *rules, struct str origin,
                                   struct str method, struct str headers)
{
	for (const struct cors_rule *rule = rules->v;
	     rule < rules->v + rules->n && headers.n <= CORS_HEADERS_MAX; rule++)
		if (strs_has(&rule->methods, method) && any_matches(&rule->origins, origin) &&
		    allows_headers(rule, headers))
			return rule;
	return NULL;
}
