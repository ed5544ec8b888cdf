/* PUT of objects, directories, links and metadata, and DELETE. */
#include "manta/manta.h"

#include "base/clock.h"
#include "codec/base64.h"

#include <errno.h>

#define STREAM_PAUSE_MS (15 * 60000)

ssize_t manta_body_read(void *r, void *to, size_t n, struct err *e)
{
	ssize_t got = req_body_read(r, to, n, e);

	if (got < 0)
		e->code = EBADMSG;
	return got;
}

/* A body without a length comes from a program such as pg_dump, which may be silent for long. */
static ssize_t content_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct manta *m = ctx;
	ssize_t got;

	if (m->r->head.chunked && !m->signed_url)
		m->r->body_until_ms = clock_mono_ms() + STREAM_PAUSE_MS;
	got = manta_body_read(m->r, to, n, e);
	m->r->body_until_ms = 0;
	return got;
}

int manta_receive(struct manta *m, struct err *e)
{
	struct object_write w = { .path = m->path.text };
	struct req *r = m->r;
	struct object obj;

	if (r->head.length < 0 && !r->head.chunked)
		return err_set(e, EBADMSG, "an object needs a Content-Length or a chunked body");
	/* The client waits for 100 Continue even before an empty body. */
	if (manta_write_read(m, &r->head, &w, e) ||
	    object_put(m->o, &w, (struct source){ content_read, m }, &obj, e) || req_continue(r, e))
		return -1;
	manta_reply_version(m, &obj);
	reply_header(r, "Computed-MD5", base64_encode(m->o.a, obj.md5));
	return reply_empty(r, 204, e);
}

static int apply(struct manta *m, int cmd, struct object_change *c, struct err *e)
{
	struct object obj;

	c->path = m->path.text;
	if (object_command(m->o, cmd, c, &obj, e))
		return -1;
	if (obj.id.n)
		manta_reply_version(m, &obj);
	return reply_empty(m->r, 204, e);
}

static bool is_directory(struct manta *m)
{
	struct object obj;
	struct err ignored;

	return object_stat(m->o, m->path.text, &obj, &ignored) == 0 && obj.directory;
}

/* New tags on an existing entry could turn a user's right to write it into one to read it. An entry
 * that is created gets its tags without `set_roles`. */
static int authorize_tags(struct manta *m, struct object_change *c, struct err *e)
{
	struct object old;

	if (!c->set_roles || !who(m->r)->user.n ||
	    manta_authorize(m->r, "setroletags", m->path.text, e) == 0)
		return 0;
	c->set_roles = false;
	if (object_stat(m->o, m->path.text, &old, e))
		return e->code == ENOENT ? 0 : -1;
	return strs_eq(&old.meta.roles, &c->object.meta.roles) ? 0 : -1;
}

static int put_metadata(struct manta *m, struct err *e)
{
	static const char *const fixed[] = { "content-md5", "durability-level",
		                             "x-durability-level" };
	struct object_change c = { .object.meta.type = req_header(m->r, "Content-Type") };

	if (manta_authorize(m->r, is_directory(m) ? "putdirectory" : "putobject", m->path.text,
	                    e) ||
	    manta_meta_read(m, &m->r->head, &c, e))
		return -1;
	for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
		if (req_header(m->r, fixed[i]).p)
			return err_set(e, EBADRQC, "overwrite of \"%s\" forbidden", fixed[i]);
	if (m->r->head.length > 0)
		return err_set(e, EBADRQC, "overwrite of \"content-length\" forbidden");
	c.set_meta |= c.object.meta.type.n || !c.set_roles; /* mchmod leaves the rest alone */
	return authorize_tags(m, &c, e) ?: apply(m, CMD_OBJECT_UPDATE, &c, e);
}

static int put_directory(struct manta *m, struct err *e)
{
	struct object_change c = { .object.directory = true };

	if (manta_authorize(m->r, "putdirectory", m->path.text, e) ||
	    manta_meta_read(m, &m->r->head, &c, e))
		return -1;
	return authorize_tags(m, &c, e) ?: apply(m, CMD_OBJECT_PUT, &c, e);
}

static int put_link(struct manta *m, struct err *e)
{
	struct object_change c = { 0 };

	if (m->signed_url)
		return err_set(e, EPERM, "a signed URL cannot make a link");
	if (!http_unescape(m->o.a, req_header(m->r, "Location"), false, &c.source) || !c.source.n)
		return err_set(e, EBADMSG, "a link needs its source in the Location header");
	if (manta_authorize(m->r, "putlink", m->path.text, e) ||
	    manta_authorize(m->r, "getobject", c.source, e) ||
	    manta_meta_read(m, &m->r->head, &c, e))
		return -1;
	c.set_roles = true;
	return apply(m, CMD_OBJECT_LINK, &c, e);
}

static bool type_has(struct manta *m, const char *parameter)
{
	struct str rest = req_header(m->r, "Content-Type"), one;

	while (str_next(&rest, ';', &one))
		if (str_eq_nocase(str_trim(one), str_of(parameter)))
			return true;
	return false;
}

int manta_put(struct manta *m, struct err *e)
{
	if (req_query(m->r, "metadata").p && !str_is(req_query(m->r, "metadata"), "false"))
		return put_metadata(m, e);
	if (type_has(m, "type=directory"))
		return put_directory(m, e);
	if (type_has(m, "type=link"))
		return put_link(m, e);
	return manta_authorize(m->r, "putobject", m->path.text, e) ? -1 : manta_receive(m, e);
}

int manta_delete(struct manta *m, struct err *e)
{
	struct object_change c = { .conditions = manta_conditions(&m->r->head) };

	if (manta_authorize(m->r, is_directory(m) ? "deletedirectory" : "deleteobject",
	                    m->path.text, e))
		return -1;
	return apply(m, CMD_OBJECT_REMOVE, &c, e);
}
