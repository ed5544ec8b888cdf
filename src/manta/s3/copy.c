/* CopyObject, which within an account is a link, and the source of a copied part. */
#include "manta/s3/s3.h"

#include "base/clock.h"

#include <errno.h>

static int source_check(struct s3 *s, struct object source, struct err *e)
{
	struct object_conditions c = {
		.match = req_header(s->r, "x-amz-copy-source-if-match"),
		.none_match = req_header(s->r, "x-amz-copy-source-if-none-match"),
	};
	int64_t ns;

	if (clock_parse_http_date(req_header(s->r, "x-amz-copy-source-if-unmodified-since"), &ns))
		c.unmodified_since.ns = ns ?: 1;
	if (clock_parse_http_date(req_header(s->r, "x-amz-copy-source-if-modified-since"), &ns) &&
	    source.mtime.ns / NS_PER_SECOND <= ns / NS_PER_SECOND)
		return err_set(e, ESTALE, "the source was not modified since then");
	source.id = s3_etag(s, &source);
	return object_conditions_check(&c, &source, e);
}

static int source_find(struct s3 *from, struct str version, struct object *out, struct err *e)
{
	if (s3_bucket_find(from, who(from->r)->login, req_header(from->r, S3_SOURCE_OWNER_HEADER),
	                   e))
		return -1;
	if (!from->owner.n)
		return s3_denied(from, "GetObject", e);
	if (s3_path_set(from, e) || s3_version_select(from, version, e) ||
	    s3_authorize(from, "GetObject", "getobject", e) || s3_bucket_check(from, e) ||
	    s3_owner_check(from, S3_SOURCE_OWNER_HEADER, e) || s3_version_stat(from, out, e))
		return -1;
	s3_right_watch(from);
	return s3_acl_recheck(from, out, e);
}

int s3_copy_source(struct s3 *s, struct s3 *from, struct object *out, struct err *e)
{
	struct str source, query, version = STR_NONE;

	*from = (struct s3){ .r = s->r, .o = s->o, .route = s->route };
	*out = (struct object){ 0 };
	if (str_cut(req_header(s->r, "x-amz-copy-source"), '?', &source, &query))
		version = str_drop(query, strlen("versionId="));
	if ((version.p && !str_starts(query, STR("versionId="))) ||
	    !http_unescape(s->o.a, source, false, &source) ||
	    !str_cut(str_drop(source, str_starts(source, STR("/"))), '/', &from->bucket,
	             &from->key) ||
	    !from->bucket.n || !from->key.n)
		return err_set(e, EINVAL, "x-amz-copy-source must be BUCKET/KEY[?versionId=ID]");
	if (source_find(from, version, out, e)) {
		s->code = from->code;
		return -1;
	}
	if (out->version.marker)
		return err_set(e, version.n ? EBADRQC : ENOENT, "the source is a delete marker");
	if (from->root.versioning.status)
		reply_header(s->r, "x-amz-copy-source-version-id", version_name(out));
	if (out->directory)
		out->size = 0;
	return source_check(s, *out, e);
}

static int directive_read(struct s3 *s, const char *header, bool *replace, struct err *e)
{
	struct str value = req_header(s->r, header);

	*replace = str_is(value, "REPLACE");
	if (value.n && !*replace && !str_is(value, "COPY"))
		return err_set(e, EINVAL, "%s must be COPY or REPLACE", header);
	return 0;
}

/* The metadata of a copy that is no link. */
static struct object_meta meta_of(struct s3 *s, const struct object_change *c,
                                  const struct object *source)
{
	struct object_meta meta = c->object.meta;

	if (!c->set_meta) {
		meta.type = source->meta.type;
		meta.headers =
			source->directory ? folder_headers(s->o.a, source) : source->meta.headers;
	}
	if (!c->set_tags)
		meta.tags = source->meta.tags;
	return meta;
}

/* There is no link between a folder and an object, nor between accounts, since each pays for its
 * own bytes. `obj` is the source, and becomes the copy. */
static int copy_apply(struct s3 *s, struct s3 *from, struct object_change *c, struct object *obj,
                      struct err *e)
{
	struct object source = *obj;
	struct object_write w = {
		.path = s->path,
		.flat = true,
		.meta = meta_of(s, c, &source),
		.lock = c->object.lock,
		.conditions = c->conditions,
		.size = source.size,
		.checksum = &c->object.checksum,
		.parents = true,
	};
	int folder = s3_becomes_folder(s, !source.size, e);
	auto_reader *bytes = NULL;

	if (folder)
		return folder < 0 ? -1 : s3_folder_put(s, w.meta, obj, e);
	if (!source.directory && str_eq(from->owner, s->owner))
		return object_command(s->o, CMD_OBJECT_LINK, c, obj, e);
	if (!c->object.checksum.n && !source.parts_etag.n)
		c->object.checksum = source.checksum;
	bytes = object_open(s->o, STR_NONE, &source, 0, source.size, e);
	return bytes ? object_put(s->o, &w, s3_rechecked(s, object_source(bytes)), obj, e) : -1;
}

/* Has anything been decided by the source as it was found, which may since have been replaced? */
static bool rests_on_source(struct s3 *s, const struct s3 *from, const struct object_change *c)
{
	const struct pairs *h = &s->r->head.headers;

	for (size_t i = 0; i < h->n; i++)
		if (str_starts(arena_lower(s->o.a, h->v[i].key), STR("x-amz-copy-source-if-")))
			return true;
	return from->by_acl || c->object.checksum.n;
}

int s3_copy(struct s3 *s, struct err *e)
{
	struct object_change c = {
		.path = s->path, .flat = true, .object.meta = s3_meta(s), .parents = true
	};
	const struct checksum_algorithm *k;
	struct object obj;
	struct s3 from;

	if (directive_read(s, "x-amz-metadata-directive", &c.set_meta, e) ||
	    directive_read(s, "x-amz-tagging-directive", &c.set_tags, e) ||
	    s3_checksum_algorithm(s, &k, e) || s3_copy_source(s, &from, &obj, e) ||
	    s3_conditions(s, &c.conditions, e) || s3_lock_read(s, &c.object.lock, e))
		return -1;
	c.source = from.path;
	c.source_version = from.root.versioning.status ? version_name(&obj) : from.version;
	c.set_roles = !str_eq(c.source, c.path);
	if (!c.set_roles && !c.set_meta && !k && !from.version.n &&
	    !req_header(s->r, "x-amz-storage-class").n)
		return err_set(e, EBADRQC,
		               "a copy onto itself needs x-amz-metadata-directive: REPLACE");
	if (c.set_meta && !c.object.meta.type.n)
		c.object.meta.type = STR("application/octet-stream");
	if (obj.meta.tags.n && !c.set_tags &&
	    s3_authorize(&from, "GetObjectTagging", "getobject", e))
		return err_wrap(e, "the source has tags; send x-amz-tagging-directive: REPLACE");
	if (k && s3_checksum_of(s, &obj, k, &c.object.checksum, e))
		return -1;
	if (rests_on_source(s, &from, &c))
		c.object.id = obj.id;
	if (copy_apply(s, &from, &c, &obj, e))
		return -1;
	s3_reply_written(s, &obj);
	s3_put_version(s, &obj);
	s3_put_checksum(s, obj.checksum, checksum_type(obj.checksum));
	return 0;
}
