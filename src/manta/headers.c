/* Between HTTP headers and an object's metadata. */
#include "manta/manta.h"

#include "api/auth/access.h"
#include "base/clock.h"
#include "base/find.h"
#include "codec/base64.h"

#include <errno.h>

bool manta_is_kept(struct str name)
{
	const struct str names = STR("cache-control content-disposition content-encoding "
	                             "content-language expires surrogate-key");

	return str_lists(names, ' ', name) || str_starts(name, STR("m-")) ||
	       str_starts(name, STR("access-control-"));
}

static int roles_read(struct manta *m, struct str list, struct strs *ids, struct err *e)
{
	struct strs names = { 0 };
	auto_view t = { 0 };

	for (struct str name; str_next(&list, ',', &name);)
		if (str_trim(name).n)
			strs_add(m->o.a, &names, str_trim(name));
	if (api_view(m->r, &t, e) == 0 &&
	    api_role_ids(&t, m->o.a, m->path.login, &names, ids, e) == 0)
		return 0;
	if (e->code == EINVAL)
		e->code = EBADSLT;
	return -1;
}

int manta_meta_read(struct manta *m, const struct http_head *h, struct object_change *c,
                    struct err *e)
{
	struct str tags = m->signed_url ? req_query(m->r, "role-tag") : http_header(h, "Role-Tag");
	struct object_meta *meta = &c->object.meta;

	for (size_t i = 0; i < h->headers.n; i++) {
		struct str name = arena_lower(m->o.a, h->headers.v[i].key);

		if (manta_is_kept(name))
			pairs_set(m->o.a, &meta->headers, name, h->headers.v[i].val);
	}
	meta->roles = api_active_role_ids(m->r);
	c->set_meta = meta->headers.n;
	c->set_roles = tags.p;
	c->conditions = manta_conditions(h);
	return tags.p ? roles_read(m, tags, &meta->roles, e) : 0;
}

struct object_conditions manta_conditions(const struct http_head *h)
{
	struct object_conditions c = {
		.match = http_header(h, "If-Match"),
		.none_match = http_header(h, "If-None-Match"),
	};
	int64_t ns;

	if (c.match.p && !c.match.n)
		c.match = STR("\"\"");
	if (clock_parse_http_date(http_header(h, "If-Unmodified-Since"), &ns))
		c.unmodified_since.ns = ns ?: 1;
	return c;
}

static int size_read(const struct http_head *h, const char *name, int64_t *out, struct err *e)
{
	struct str text = http_header(h, name);

	if (text.p && (!str_to_i64(text, out) || *out < 0))
		return err_set(e, EINVAL, "%s must be a number of bytes", name);
	return 0;
}

int manta_write_read(struct manta *m, const struct http_head *h, struct object_write *w,
                     struct err *e)
{
	struct str copies = http_header(h, "Durability-Level"), md5 = http_header(h, "Content-MD5");
	struct object_change c = { 0 };

	if (!copies.p)
		copies = http_header(h, "X-Durability-Level");
	if (copies.p &&
	    (!str_to_i64(copies, &w->copies) || w->copies < 1 || w->copies > OBJECT_COPIES_MAX))
		return err_set(e, ECHRNG, "durability-level must be between 1 and %d",
		               OBJECT_COPIES_MAX);
	if (md5.p && (!base64_decode(m->o.a, md5, &w->md5) || w->md5.n != 16))
		return err_set(e, EBADMSG, "Content-MD5 must be 16 bytes in base64");
	if (http_header(h, "Content-Range").p)
		return err_set(e, EBADMSG, "an object is written whole; use a multipart upload");
	w->size = -1;
	if (size_read(h, "Content-Length", &w->size, e) ||
	    size_read(h, "Max-Content-Length", &w->max_size, e) || manta_meta_read(m, h, &c, e))
		return -1;
	w->meta = c.object.meta;
	w->meta.type = http_header(h, "Content-Type");
	w->conditions = c.conditions;
	return 0;
}

void manta_reply_version(struct manta *m, const struct object *obj)
{
	char date[RFC3339_MAX];

	if (m->s3)
		reply_header(m->r, "ETag", arena_printf(m->o.a, "\"%.*s\"", STR_ARG(obj->id)));
	else if (!obj->directory)
		reply_header(m->r, "Etag", obj->id);
	reply_header(m->r, "Last-Modified", clock_http_date(obj->mtime.ns, date));
}

int manta_reply_meta(struct manta *m, const struct object *obj, struct err *e)
{
	auto_view t = { 0 };
	struct strs names;

	for (size_t i = 0; i < obj->meta.headers.n; i++) {
		const struct pair *h = &obj->meta.headers.v[i];
		const char *name = arena_cstr(m->o.a, h->key);

		if (m->s3 && str_starts(h->key, STR("m-")))
			name = arena_printf(m->o.a, S3_META "%s", name + 2).p;
		/* Where a cookie may be the credential, no object opens itself to other sites or
		 * to shared caches. */
		if (m->mounted ? str_starts(h->key, STR("m-")) : manta_is_kept(h->key))
			reply_header(m->r, name, h->val);
	}
	/* A tenant's HTML is served from the host that also has the other APIs. */
	reply_header(m->r, "X-Content-Type-Options", STR("nosniff"));
	reply_header(m->r, "Content-Security-Policy", STR("sandbox"));
	if (!obj->meta.roles.n || m->signed_url || !str_eq(who(m->r)->login, m->path.login))
		return 0;
	if (api_view(m->r, &t, e) ||
	    api_role_names(&t, m->o.a, m->path.login, &obj->meta.roles, &names, e))
		return -1;
	if (names.n)
		reply_header(m->r, "Role-Tag", strs_join(m->o.a, &names, ','));
	return 0;
}
