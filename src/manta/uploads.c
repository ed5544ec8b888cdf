/* /LOGIN/uploads: multipart uploads. Whoever may write the target may use its upload. */
#include "manta/manta.h"

#include "codec/base64.h"
#include "codec/crypto/sigv4.h"
#include "codec/json.h"

#include <errno.h>

struct request {
	struct str path;
	struct raw headers;
	struct strs parts;
};

static const struct field request_fields[] = {
	FIELD(0, request, path, "objectPath", 0),
	FIELD(0, request, headers, "headers", 0),
	FIELD(0, request, parts, "parts", 0),
	FIELD_END,
};

struct state {
	struct str id, state, result, directory, target;
	struct pairs headers;
	int64_t copies, created_ms;
};

static const struct field state_fields[] = {
	FIELD(0, state, id, "id", 0),
	FIELD(0, state, state, "state", 0),
	FIELD(0, state, result, "result", FIELD_OMIT_EMPTY),
	FIELD(0, state, directory, "partsDirectory", 0),
	FIELD(0, state, target, "targetObject", 0),
	FIELD(0, state, headers, "headers", 0),
	FIELD(0, state, copies, "numCopies", 0),
	FIELD(0, state, created_ms, "creationTimeMs", 0),
	FIELD_END,
};

static int reply_state(struct manta *m, int status, const struct object *upload, struct err *e)
{
	struct arena *a = m->o.a;
	struct state s = {
		.id = upload->id,
		.state = upload->upload.result.n ? STR("done") : STR("created"),
		.result = upload->upload.result,
		.directory = upload_path(a, m->path.login, upload->id),
		.target = upload->upload.target,
		.headers = upload->meta.headers,
		.copies = upload->copies,
		.created_ms = upload->mtime.ns / 1000000,
	};

	if (upload->meta.type.n)
		pairs_add(a, &s.headers, STR("content-type"), upload->meta.type);
	if (upload->md5.n)
		pairs_add(a, &s.headers, STR("content-md5"), base64_encode(a, upload->md5));
	if (status == 201)
		reply_header(m->r, "Location", s.directory);
	return reply(m->r, status, state_fields, &s, e);
}

/* Clients give some values as numbers. */
static int headers_read(struct arena *a, struct str json, struct pairs *out, struct err *e)
{
	struct json_reader r = json_reader_of(a, json.n ? json : STR("{}"));
	struct str name, value;

	json_enter_object(&r);
	while (json_next_member(&r, &name) &&
	       (json_peek(&r) == JSON_NUMBER ? json_read_raw : json_read_str)(&r, &value)) {
		if (out->n == HTTP_HEADERS_MAX)
			return err_set(e, EDOM, "an upload has at most %d headers",
			               HTTP_HEADERS_MAX);
		if (str_eq_nocase(str_head(name, 3), STR("if-")))
			return err_set(e, EDOM,
			               "send conditions with the commit, not with the upload");
		pairs_add(a, out, name, value);
	}
	return json_finish(&r, e) ? err_wrap(e, "headers") : 0;
}

static int create(struct manta *m, struct err *e)
{
	struct object_write w = { 0 };
	struct http_head given = { 0 };
	struct request q = { 0 };
	struct object upload;

	if (req_json(m->r, request_fields, &q, e))
		return -1;
	if (!q.path.n || !http_unescape(m->o.a, q.path, false, &w.path))
		return err_set(e, EDOM, "an upload needs an objectPath, URL-encoded");
	if (manta_authorize(m->r, "putobject", w.path, e) ||
	    manta_snapshot_release(m->r, m->o, (struct object_name){ .path = w.path }, e) ||
	    headers_read(m->o.a, q.headers.json, &given.headers, e) ||
	    manta_write_read(m, &given, &w, e) || upload_begin(m->o, &w, &upload, e))
		return -1;
	return reply_state(m, 201, &upload, e);
}

static int commit(struct manta *m, const struct object *upload, struct err *e)
{
	struct object_change c = {
		.path = upload_path(m->o.a, m->path.login, upload->id),
		.conditions = manta_conditions(&m->r->head),
	};
	struct request q = { 0 };
	struct object obj;

	if (req_json(m->r, request_fields, &q, e))
		return -1;
	if (!q.parts.n && upload->size)
		return err_set(e, EDOM, "the commit lists no parts; give their etags in order");
	c.parts = q.parts;
	if (upload_commit(m->o, &c, UPLOAD_SUM_WHOLE, &obj, e))
		return -1;
	manta_reply_version(m, &obj);
	reply_header(m->r, "Location", sigv4_escape(m->o.a, upload->upload.target, true));
	if (obj.md5.n)
		reply_header(m->r, "Computed-MD5", base64_encode(m->o.a, obj.md5));
	return reply_empty(m->r, 201, e);
}

static int use_upload(struct manta *m, const struct object *upload, struct err *e)
{
	struct str last = m->path.names.n == 4 ? m->path.names.v[3] : STR_NONE;
	struct object entry;

	if (manta_is_read(m) && str_is(last, "state"))
		return reply_state(m, 200, upload, e);
	if (manta_is_read(m)) {
		if (object_stat(m->o, m->path.text, &entry, e))
			return -1;
		/* The right to write the target is no right to read it. */
		if (entry.directory || manta_method_is(m, "HEAD"))
			return manta_send(m, &entry, e);
	}
	if (manta_method_is(m, "PUT") && !req_query(m->r, "metadata").p)
		return manta_receive(m, e);
	if (manta_method_is(m, "POST") && str_is(last, "commit"))
		return commit(m, upload, e);
	if (manta_method_is(m, "POST") && str_is(last, "abort"))
		return upload_abort(m->o, object_path_head(&m->path, 3), e)
		               ? -1
		               : reply_empty(m->r, 204, e);
	return manta_bad_method(m, e);
}

int manta_uploads(struct manta *m, struct err *e)
{
	const struct strs *names = &m->path.names;
	bool by_id = names->n > 1 && names->v[1].n > 1; /* uploads/ID, without the first digit */
	struct str directory, rest;
	struct object upload;

	if (!by_id && names->n < 3) {
		if (manta_is_read(m))
			return manta_get(m, e);
		if (names->n == 1 && manta_method_is(m, "POST"))
			return create(m, e);
		return manta_method_is(m, "PUT") ? manta_put(m, e) : manta_bad_method(m, e);
	}
	if (upload_stat(m->o, m->path.login, names->v[by_id ? 1 : 2], &upload, e) ||
	    manta_authorize(m->r, "putobject", upload.upload.target, e))
		return -1;
	if (!by_id)
		return use_upload(m, &upload, e);
	directory = upload_path(m->o.a, m->path.login, upload.id);
	rest = str_drop(m->path.text, object_path_head(&m->path, 2).n);
	reply_header(m->r, "Location", arena_printf(m->o.a, "%s%.*s", directory.p, STR_ARG(rest)));
	return reply_empty(m->r, 301, e);
}
