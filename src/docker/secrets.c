/* /secrets and /configs: the wire format. The operations are in api/service/secrets.c. */
#include "docker/swarm.h"

#include "api/handler.h"
#include "api/service/services.h"
#include "codec/base64.h"
#include "codec/json_format.h"

#include <errno.h>

#define LIST_MAX (2 * SECRETS_BYTES_PER_ACCOUNT)

struct spec_json {
	struct str name, data; /* data: base64 */
	struct pairs labels;
	struct raw driver, templating;
};
static const struct field spec_json_fields[] = {
	FIELD(0, spec_json, name, "Name", 0),
	FIELD(0, spec_json, labels, "Labels", 0),
	FIELD(0, spec_json, data, "Data", FIELD_OMIT_EMPTY),
	FIELD(0, spec_json, driver, "Driver", FIELD_OMIT_EMPTY),
	FIELD(0, spec_json, templating, "Templating", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static bool is_for_configs(struct req *r)
{
	return str_starts(str_of(r->endpoint->path), STR("/configs"));
}

static int render(struct view_txn *t, const struct secret *s, bool with_data, struct buf *b,
                  struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct spec_json spec = { .name = s->name, .labels = s->labels };
	struct str bytes;

	if (s->is_template)
		spec.templating.json = json_format(&a, "{'Name':'golang'}");
	if (with_data) {
		if (secret_read(t, &a, s->account, s->id, s->revision, &bytes, e))
			return -1;
		spec.data = base64_encode(&a, bytes);
	}
	swarm_object_begin(b, s->id, s->version, s->created, s->updated);
	json_printf(b, "'Spec':");
	json_encode(b, spec_json_fields, &spec);
	buf_char(b, '}');
	return 0;
}

/* A user's right to list does not include the right to read each config. */
int secrets_get(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "id", "label", "name", "names", NULL };
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(LIST_MAX);
	struct secrets all;
	struct filters f;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) ||
	    api_view(r, &t, e) ||
	    secrets_list(&t, &r->arena, who(r)->login, is_for_configs(r), &all, e))
		return -1;
	for (const struct secret *s = all.v; s < all.v + all.n; s++) {
		if (!filters_match_prefix(&f, "id", s->id) ||
		    !filters_match_prefix(&f, "name", s->name) ||
		    !filters_match(&f, "names", s->name) || !filters_match_labels(&f, &s->labels))
			continue;
		if (render(&t, s, s->is_config && !who(r)->user.n, json_array_next(&b), e))
			return -1;
	}
	view_end(&t);
	return reply_json(r, 200, json_array_end(&b), e);
}

static int secret_of(struct req *r, struct view_txn *t, struct secret *s, struct err *e)
{
	if (api_view(r, t, e))
		return -1;
	return secret_find(t, &r->arena, who(r)->login, is_for_configs(r), req_var(r, "id"), s, e);
}

int secret_inspect(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(LIST_MAX);
	struct secret s;

	if (secret_of(r, &t, &s, e) || render(&t, &s, s.is_config, &b, e))
		return -1;
	view_end(&t);
	return reply_json(r, 200, &b, e);
}

static int put_spec(struct req *r, struct secret_put *put, struct str *id, struct err *e)
{
	const char *noun = secret_noun(put->is_config);
	struct spec_json j = { .name = put->name };
	struct str plain = STR_NONE;
	struct spec_json language = { 0 };

	if (req_json(r, spec_json_fields, &j, e) ||
	    (raw_given(j.templating) &&
	     json_decode(&r->arena, j.templating.json, spec_json_fields, &language, e)))
		return -1;
	if (raw_given(j.driver))
		return err_set(e, ENOTSUP, "drivers of %ss are not supported", noun);
	if (language.name.n && !str_is(language.name, "golang"))
		return err_set(e, EINVAL, "the only template driver is golang");
	if (j.data.n || language.name.n) /* an update of the labels need not repeat it */
		put->is_template = language.name.n;
	if (j.data.n && !base64_decode_lines(&r->arena, j.data, &plain))
		return err_set(e, EINVAL, "the Data of a %s must be base64", noun);
	put->name = j.name;
	put->labels = j.labels;
	return api_secret_put(r, put, plain, id, e);
}

int secret_create(struct req *r, struct err *e)
{
	static const struct field fields[] = { FIELD(0, by_id, id, "ID", 0), FIELD_END };
	struct secret_put put = { .is_config = is_for_configs(r) };
	struct by_id made;

	return put_spec(r, &put, &made.id, e) ?: reply(r, 201, fields, &made, e);
}

int secret_update(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct secret_put put;
	struct secret s;

	if (secret_of(r, &t, &s, e))
		return -1;
	view_end(&t);
	put = (struct secret_put){
		.id = s.id, .name = s.name, .is_config = s.is_config, .is_template = s.is_template
	};
	if (req_query_i64(r, "version", -1, &put.version, e))
		return -1;
	if (put.version < 0)
		return err_set(e, EINVAL,
		               "invalid %s version: give the Version.Index that you read",
		               secret_noun(s.is_config));
	return put_spec(r, &put, &s.id, e) ?: reply_text(r, 200, "text/plain", STR(""), e);
}

int secret_remove(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct secret s;

	if (secret_of(r, &t, &s, e))
		return -1;
	view_end(&t);
	if (api_command(r, CMD_SECRET_REMOVE, by_id_fields, &(struct by_id){ s.id }, NULL, NULL,
	                e) == 0)
		return reply_empty(r, 204, e);
	if (e->code != ETXTBSY)
		return -1;
	/* It stays for a snapshot. That must not fail `docker stack rm`, which gives whole ids. */
	e->code = EINVAL;
	return str_eq(req_var(r, "id"), s.id) ? reply_empty(r, 204, e) : -1;
}
