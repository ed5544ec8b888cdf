/* Finding the version that a request names, and a bucket's versioning. */
#include "manta/s3/s3.h"

#include "api/object/blobs.h"

#include <errno.h>

struct object_name s3_name(const struct s3 *s)
{
	return (struct object_name){ s->path, true, s->version };
}

struct object_change s3_change(const struct s3 *s)
{
	return (struct object_change){ .path = s->path, .flat = true, .version = s->version };
}

int s3_version_select(struct s3 *s, struct str id, struct err *e)
{
	if (id.p && !version_name_is_valid(id))
		return err_set(e, EINVAL, "the version id is invalid");
	s->version = id;
	return 0;
}

int s3_version_stat(struct s3 *s, struct object *out, struct err *e)
{
	struct flat_map history = { s->owner, s->root.id, FLAT_HISTORY };
	auto_view t = { 0 };
	struct err ignored;

	if (object_stat_name(s->o, s3_name(s), out, e) == 0)
		return 0;
	if (e->code == ENOENT && s->version.n && s->root.versioning.status)
		return s3_fail(s, "NoSuchVersion", ENOENT, "the key has no such version", e);
	if (e->code == ENOENT && s->root.versioning.status && api_view(s->r, &t, &ignored) == 0 &&
	    history_next(object_tree_of(&t, s->o.a), &history, s->key, STR(""), out, &ignored) >
	            0 &&
	    out->version.marker)
		return 0;
	return -1;
}

int s3_object_find(struct s3 *s, struct object *out, struct err *e)
{
	if (s3_version_stat(s, out, e))
		return -1;
	if (!out->version.marker)
		return 0;
	reply_header(s->r, "x-amz-delete-marker", STR("true"));
	reply_header(s->r, "x-amz-version-id", version_name(out));
	if (!s->version.n)
		return err_set(e, ENOENT, "the key was deleted; its versions may remain");
	reply_header(s->r, "Allow", STR("DELETE"));
	return err_set(e, ENOTTY, "that version is a delete marker");
}

int s3_object_update(struct s3 *s, struct object_change *c, struct err *e)
{
	struct object obj;

	c->path = s->path;
	c->flat = true;
	c->version = s->version;
	if (s3_object_find(s, &obj, e) || object_command(s->o, CMD_OBJECT_UPDATE, c, &obj, e))
		return -1;
	s3_reply_version(s, &obj);
	return 0;
}

void s3_reply_version(struct s3 *s, const struct object *obj)
{
	if (s->root.versioning.status)
		reply_header(s->r, "x-amz-version-id", version_name(obj));
}

void s3_reply_written(struct s3 *s, const struct object *obj)
{
	if (!version_is_null(obj))
		reply_header(s->r, "x-amz-version-id", obj->version.id);
	s3_reply_expiry(s, obj);
}

void s3_reply_found(struct s3 *s, const struct object *obj)
{
	s3_reply_version(s, obj);
	if (!s->version.n)
		s3_reply_expiry(s, obj);
	s3_reply_lock(s, &obj->lock);
}

int s3_versioning_get(struct s3 *s, struct err *e)
{
	int64_t status = s->root.versioning.status;

	(void)e;
	if (status)
		xml_put(s->xml, "Status",
		        status == VERSIONING_ENABLED ? STR("Enabled") : STR("Suspended"));
	return 0;
}

int s3_versioning_put(struct s3 *s, struct err *e)
{
	struct object_change c = { .path = s->path };
	struct str body, status;

	if (s3_document(s, "VersioningConfiguration", &body, e))
		return -1;
	if (str_is(xml_text(s->o.a, body, "MfaDelete"), "Enabled"))
		return err_set(e, ENOTSUP, "MfaDelete is not supported; use object lock");
	if (str_contains(body, "<Exclude"))
		return err_set(e, ENOTSUP, "ExcludedPrefixes and ExcludeFolders are not supported");
	status = xml_text(s->o.a, body, "Status");
	if (!s3_is_among("Enabled Suspended", status))
		return s3_malformed(s, "Status must be Enabled or Suspended", e);
	c.object.versioning.status =
		str_is(status, "Enabled") ? VERSIONING_ENABLED : VERSIONING_SUSPENDED;
	return object_command(s->o, CMD_BUCKET_VERSIONING, &c, NULL, e);
}
