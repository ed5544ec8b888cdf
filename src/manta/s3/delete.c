/* DeleteObject and DeleteObjects. */
#include "manta/s3/s3.h"

#include "base/budget.h"

#include <errno.h>

struct deletion {
	struct str key, version, etag;
};

DEFINE_LIST(deletions, struct deletion);

/* Where there are versions, to destroy one is a right of its own. */
static int authorize(struct s3 *s, const struct object *obj, struct err *e)
{
	const char *action = key_is_folder_name(s->key) && (!obj || obj->directory)
	                             ? "deletedirectory"
	                             : "deleteobject";

	if (s->version.n && s->root.versioning.status)
		action = "deleteobjectversion";
	return s3_authorize(s, "DeleteObject", action, e);
}

/* Succeeds if there is no such key or version. `out` is the marker that was made, or the version
 * that was destroyed. */
static int key_delete(struct s3 *s, struct str etag, struct object *out, struct err *e)
{
	struct object_change c = s3_change(s);
	struct object obj;
	bool found = object_stat_name(s->o, s3_name(s), &obj, e) == 0;

	*out = (struct object){ 0 };
	if ((!found && e->code != ENOENT) || authorize(s, found ? &obj : NULL, e))
		return -1;
	if (!found && (s->version.n || !s->root.versioning.status))
		return 0;
	if (etag.n && (!found || !etag_matches(etag, s3_etag(s, &obj))))
		return err_set(e, ESTALE, "the ETag does not match");
	if (found && etag.n)
		c.conditions.match = obj.id;
	if (manta_snapshot_release(s->r, s->o, s3_name(s), e))
		return -1;
	c.parents = c.set_meta = true;
	c.bypass = s3_bypasses(s);
	return object_command(s->o, CMD_OBJECT_REMOVE, &c, out, e) && e->code != ENOENT ? -1 : 0;
}

int s3_delete(struct s3 *s, struct err *e)
{
	struct object gone;

	if (key_delete(s, req_header(s->r, "If-Match"), &gone, e))
		return -1;
	if (gone.version.marker)
		reply_header(s->r, "x-amz-delete-marker", STR("true"));
	if (gone.version.marker || s->version.n)
		reply_header(s->r, "x-amz-version-id",
		             s->version.n ? s->version : version_name(&gone));
	return 0;
}

static int deletions_read(struct s3 *s, struct str list, struct deletions *out, struct err *e)
{
	struct arena *a = s->o.a;
	struct str one, unused;
	int rc;

	while ((rc = xml_next(&list, "Object", &one)) > 0 && out->n < S3_PAGE_MAX) {
		struct deletion d = { xml_text(a, one, "Key"), xml_text(a, one, "VersionId"),
			              xml_text(a, one, "ETag") };
		struct str rest = one;

		if (!d.key.n || (!d.version.p && xml_next(&rest, "VersionId", &unused)))
			break;
		if (xml_text(a, one, "Size").p || xml_text(a, one, "LastModifiedTime").p)
			return err_set(e, ENOTSUP, "Size and LastModifiedTime are not supported");
		ARENA_APPEND(a, out, d);
	}
	return rc ? s3_malformed(s, "list at most 1000 objects, each with a key", e) : 0;
}

static int delete_listed(struct s3 one, const struct deletion *d, bool quiet, struct err *e)
{
	struct object gone = { 0 };
	bool failed;

	one.key = d->key;
	failed = s3_path_set(&one, e) ||
	         s3_version_select(&one, d->version.n ? d->version : STR_NONE, e) ||
	         key_delete(&one, d->etag, &gone, e);
	if (failed && (e->code == EAGAIN || e->code == ETIMEDOUT))
		return -1;
	if (quiet && !failed)
		return 0;
	buf_puts(one.xml, failed ? "<Error>" : "<Deleted>");
	xml_put(one.xml, "Key", d->key);
	if (d->version.n)
		xml_put(one.xml, "VersionId", d->version);
	if (gone.version.marker) {
		xml_put(one.xml, "DeleteMarker", STR("true"));
		xml_put(one.xml, "DeleteMarkerVersionId", version_name(&gone));
	}
	if (failed)
		s3_put_error(&one, e);
	buf_puts(one.xml, failed ? "</Error>" : "</Deleted>");
	return 0;
}

int s3_delete_many(struct s3 *s, struct err *e)
{
	struct deletions all = { 0 };
	struct str list;
	bool quiet;

	if (s3_document(s, "Delete", &list, e) || deletions_read(s, list, &all, e))
		return -1;
	quiet = str_is(xml_text(s->o.a, list, "Quiet"), "true");
	for (size_t i = 0; i < all.n; i++)
		if (delete_listed(*s, &all.v[i], quiet, e) || budget_check(e))
			return -1;
	return 0;
}
