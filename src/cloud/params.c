#include "cloud/params.h"

#include "codec/json.h"
#include "model/container/instance.h"

#include <errno.h>

static int form_parse(struct params *p, struct str text, struct err *e)
{
	struct pairs form = { 0 };

	if (!http_query(p->a, text, &form))
		return err_set(e, EINVAL, "the form has a bad escape or too many parameters");
	for (size_t i = 0; i < form.n; i++) {
		struct str key = form.v[i].key, val = form.v[i].val;

		if (!str_is_utf8(key) || !str_is_utf8(val) || str_has_nul(key) || str_has_nul(val))
			return err_set(e, EINVAL, "parameters must be UTF-8 text");
		pairs_set(p->a, &p->all, key, scalar_quote(p->a, val));
	}
	return 0;
}

static int object_parse(struct params *p, struct str text, struct err *e)
{
	struct json_reader r = json_reader_of(p->a, text);
	struct str name, value;

	if (json_peek(&r) == JSON_NULL)
		return json_check(text, e);
	if (!json_enter_object(&r))
		return err_set(e, EINVAL, "expected a JSON object");
	for (size_t n = p->all.n; json_next_member(&r, &name) && json_read_raw(&r, &value); n++) {
		if (n >= PARAMS_MAX)
			return err_set(e, EINVAL, "more than %d parameters", PARAMS_MAX);
		pairs_set(p->a, &p->all, name, value);
	}
	return json_finish(&r, e);
}

int params_parse(struct arena *a, struct str query, struct str content_type, struct str body,
                 struct params *out, struct err *e)
{
	struct str type, charset;

	*out = (struct params){ .a = a };
	if (form_parse(out, query, e))
		return -1;
	if (!body.n)
		return 0;
	str_cut(content_type, ';', &type, &charset);
	type = str_trim(type);
	/* curl -d declares JSON a form. */
	if (!type.n || body.p[0] == '{' || str_eq_nocase(type, STR("application/json")))
		return object_parse(out, body, e);
	if (str_eq_nocase(type, STR("application/x-www-form-urlencoded")))
		return form_parse(out, body, e);
	return err_set(e, EINVAL, "the body must be JSON or a URL-encoded form");
}

int params_of_json(struct arena *a, struct str json, struct params *out, struct err *e)
{
	return params_parse(a, STR_NONE, STR_NONE, json, out, e);
}

int params_read(struct req *r, struct params *out, struct err *e)
{
	struct str body;

	if (req_body(r, PARAMS_BODY_MAX, &body, e))
		return -1;
	return params_parse(&r->arena, r->head.query, req_header(r, "Content-Type"), body, out, e);
}

int params_check(const struct params *p, struct err *e)
{
	return p->err.code ? err_set(e, p->err.code, "%s", p->err.msg) : 0;
}

static struct err *first_error(struct params *p)
{
	return p->err.code ? NULL : &p->err;
}

struct str param_json(const struct params *p, const char *name)
{
	const struct str *json = pairs_get(&p->all, str_of(name));

	return json && !str_is(*json, "null") ? *json : STR_NONE;
}

struct str param_text(struct params *p, const char *name)
{
	struct str json = param_json(p, name);

	if (!json.n)
		return STR_NONE;
	if (json.p[0] == '{' || json.p[0] == '[')
		err_set(first_error(p), EINVAL, "%s must be a single value", name);
	return scalar_text(p->a, json);
}

struct str param_required(struct params *p, const char *name)
{
	struct str text = param_text(p, name);

	if (!text.n)
		err_set(first_error(p), ENODATA, "%s is required", name);
	return text;
}

bool param_bool(struct params *p, const char *name)
{
	struct str text = param_text(p, name);

	if (text.n && !str_is(text, "true") && !str_is(text, "false"))
		err_set(first_error(p), EINVAL, "%s must be true or false", name);
	return str_is(text, "true");
}

int64_t param_int(struct params *p, const char *name, int64_t fallback, int64_t min, int64_t max)
{
	struct str text = param_text(p, name);
	int64_t n;

	if (!text.n)
		return fallback;
	if (str_to_i64(text, &n) && n >= min && n <= max)
		return n;
	err_set(first_error(p), EINVAL, "%s must be an integer from %lld to %lld", name,
	        (long long)min, (long long)max);
	return fallback;
}

struct strs param_list(struct params *p, const char *name)
{
	struct str json = param_json(p, name), item;
	struct json_reader r = json_reader_of(p->a, json);
	struct strs list = { 0 };

	if (json.n && !json_enter_array(&r))
		strs_add(p->a, &list, json);
	while (json.n && list.n <= PARAMS_MAX && json_next_item(&r) && json_read_raw(&r, &item))
		strs_add(p->a, &list, item);
	if (list.n > PARAMS_MAX)
		err_set(first_error(p), EINVAL, "%s has more than %d elements", name, PARAMS_MAX);
	return list;
}

struct pairs params_prefixed(struct params *p, const char *prefix)
{
	struct pairs found = { 0 };

	for (const struct pair *it = p->all.v; it < p->all.v + p->all.n; it++)
		if (str_starts(it->key, str_of(prefix)))
			pairs_add(p->a, &found, str_drop(it->key, strlen(prefix)), it->val);
	return found;
}

bool param_matches(struct params *p, const char *name, struct str value)
{
	auto_arena a = ARENA_INIT; /* this runs for each element of a list */
	struct str json = param_json(p, name);

	return !json.n || str_eq(scalar_text(&a, json), value);
}

void params_unsupported(struct params *p, const char *names)
{
	struct str rest = str_of(names), name;

	while (str_next(&rest, ' ', &name)) {
		struct str value = scalar_text(p->a, param_json(p, arena_cstr(p->a, name)));

		if (value.n && !str_is(value, "false") && !str_is(value, "[]") &&
		    !str_is(value, "{}"))
			err_set(first_error(p), ENOTSUP, "%.*s is not implemented", STR_ARG(name));
	}
}
