/* S3's multipart uploads, on those of api/object/objects.h. */
#include "manta/s3/s3.h"

#include "manta/s3/body.h"

#include <errno.h>
#include <stdlib.h>

/* The request was authorized for its key, so the upload must be one for that key. */
static int upload_find(struct s3 *s, bool ended_too, struct object *out, struct err *e)
{
	struct str id = req_query(s->r, "uploadId");

	*out = (struct object){ 0 };
	if (str_is_name(id, 1, 64) && upload_stat(s->o, s->owner, id, out, e) && e->code != ENOENT)
		return -1;
	if (!str_eq(out->upload.target, s->path) || (out->upload.result.n && !ended_too))
		return err_set(e, EBUSY, "this key has no such upload");
	return 0;
}

static struct str directory_of(struct s3 *s, const struct object *upload)
{
	return upload_path(s->o.a, s->owner, upload->id);
}

static void put_target(struct s3 *s)
{
	xml_put(s->xml, "Bucket", s->bucket);
	xml_put(s->xml, "Key", s->key);
}

int s3_upload_begin(struct s3 *s, struct err *e)
{
	struct object_write w = { .path = s->path, .flat = true, .meta = s3_meta(s), .size = -1 };
	struct str kind = STR_NONE;
	struct object upload;

	w.checksum = &kind;
	if (s3_lock_read(s, &w.lock, e) || s3_checksum_announce(s, &kind, e) ||
	    upload_begin(s->o, &w, &upload, e))
		return -1;
	s3_reply_expiry(s, &upload);
	put_target(s);
	xml_put(s->xml, "UploadId", upload.id);
	return 0;
}

static int64_t part_number(struct str text) /* 0 if invalid */
{
	int64_t n;

	return str_to_i64(text, &n) && n > 0 && n <= UPLOAD_PARTS_MAX ? n : 0;
}

static int part_path(struct s3 *s, struct str *out, struct str *kind, struct err *e)
{
	int64_t number = part_number(req_query(s->r, "partNumber"));
	struct object upload;

	if (!number)
		return err_set(e, EINVAL, "partNumber must be between 1 and %d", UPLOAD_PARTS_MAX);
	if (upload_find(s, false, &upload, e))
		return -1;
	*out = arena_printf(s->o.a, "%s/%d", directory_of(s, &upload).p, (int)number);
	*kind = upload.checksum;
	return 0;
}

int s3_upload_part(struct s3 *s, struct err *e)
{
	struct object_write w = { 0 };
	struct str kind = STR_NONE;

	return part_path(s, &w.path, &kind, e) ?: s3_receive(s, &w, kind, e);
}

/* Unlike a download's, it is not cut to the source's size. */
static int copy_range_read(struct s3 *s, int64_t size, int64_t *offset, int64_t *length,
                           struct err *e)
{
	struct str range = req_header(s->r, "x-amz-copy-source-range"), from, to;
	int64_t last = size - 1;

	*offset = 0;
	if (range.p && (!str_starts(range, STR("bytes=")) ||
	                !str_cut(str_drop(range, strlen("bytes=")), '-', &from, &to) ||
	                !str_to_i64(from, offset) || !str_to_i64(to, &last) || last < *offset))
		return err_set(e, EINVAL, "x-amz-copy-source-range must be bytes=FIRST-LAST");
	if (last >= size)
		return err_set(e, ERANGE,
		               "x-amz-copy-source-range is outside the source's %lld bytes",
		               (long long)size);
	*length = last + 1 - *offset;
	return 0;
}

int s3_upload_copy(struct s3 *s, struct err *e)
{
	auto_reader *bytes = NULL;
	struct object_write w = { 0 };
	struct str kind = STR_NONE;
	struct object source, part;
	struct s3_sum sum = { 0 };
	int64_t offset;
	struct s3 from;

	if (part_path(s, &w.path, &kind, e) || s3_copy_source(s, &from, &source, e) ||
	    copy_range_read(s, source.size, &offset, &w.size, e))
		return -1;
	sum.required = checksum_algorithm_of(kind);
	w.checksum = &sum.text;
	bytes = object_open(s->o, STR_NONE, &source, offset, w.size, e);
	if (!bytes ||
	    object_put(s->o, &w, s3_summed(s->o.a, s3_rechecked(s, object_source(bytes)), &sum),
	               &part, e))
		return -1;
	s3_put_version(s, &part);
	s3_put_checksum(s, part.checksum, NULL);
	return 0;
}

static int list_all(struct s3 *s, struct str path, struct object_page *out, struct err *e)
{
	return object_list(s->o, path, &(struct object_query){ .limit = SIZE_MAX }, out, e);
}

static const struct object **parts_by_number(struct s3 *s, const struct object *upload,
                                             struct err *e)
{
	const struct object **parts = arena_array(s->o.a, UPLOAD_PARTS_MAX + 1, sizeof(*parts));
	struct object_page all;

	if (list_all(s, directory_of(s, upload), &all, e))
		return NULL;
	for (size_t i = 0; i < all.n; i++)
		parts[part_number(all.v[i].name)] = &all.v[i];
	return parts;
}

static int parts_choose(struct s3 *s, const struct object *upload, struct str list,
                        struct object_change *c, struct err *e)
{
	const struct object **parts = parts_by_number(s, upload, e);
	struct object_page chosen = { 0 };
	int64_t last = 0;
	struct str one;
	int rc;

	if (!parts)
		return -1;
	while ((rc = xml_next(&list, "Part", &one)) > 0) {
		int64_t n = part_number(xml_text(s->o.a, one, "PartNumber"));

		if (!n || !parts[n] ||
		    !etag_matches(xml_text(s->o.a, one, "ETag"), s3_etag(s, parts[n])))
			return err_set(e, EDOM, "part %d is missing, or has another ETag", (int)n);
		if (n <= last)
			return s3_fail(s, "InvalidPartOrder", EDOM, "list the parts in order", e);
		if (last && parts[last]->size < UPLOAD_PART_MIN)
			return s3_fail(s, "EntityTooSmall", EDOM,
			               "all parts but the last need 5 MiB", e);
		if (s3_part_checksum_check(s, parts[n], one, e))
			return -1;
		strs_add(s->o.a, &c->parts, parts[n]->id);
		ARENA_APPEND(s->o.a, &chosen, *parts[n]);
		last = n;
	}
	if (rc || !last)
		return s3_malformed(s, "the list of parts is malformed", e);
	return s3_checksum_complete(s, upload->checksum, &chosen, &c->object.checksum, e);
}

int s3_upload_commit(struct s3 *s, struct err *e)
{
	struct object_change c = { .parents = true };
	struct object upload, obj;
	struct str list;

	if (s3_document(s, "CompleteMultipartUpload", &list, e) || upload_find(s, true, &upload, e))
		return -1;
	if (!upload.upload.result.n &&
	    (s3_conditions(s, &c.conditions, e) || parts_choose(s, &upload, list, &c, e)))
		return -1;
	c.path = directory_of(s, &upload);
	if (upload_commit(s->o, &c, UPLOAD_SUM_PARTS, &obj, e) ||
	    (upload.upload.result.n && s3_completion_check(s, obj.checksum, obj.size, e)))
		return -1;
	s3_reply_written(s, &obj);
	xml_put(s->xml, "Location", s3_location(s));
	put_target(s);
	s3_put_version(s, &obj);
	s3_put_checksum(s, obj.checksum, checksum_type(obj.checksum));
	return 0;
}

int s3_upload_abort(struct s3 *s, struct err *e)
{
	struct object upload;

	return upload_find(s, true, &upload, e) ?: upload_abort(s->o, directory_of(s, &upload), e);
}

/* The account stands for whichever of its users began the upload. */
static void put_owners(struct s3 *s)
{
	buf_puts(s->xml, "<Initiator>");
	s3_put_account(s);
	buf_puts(s->xml, "</Initiator>");
	s3_put_owner(s);
}

int s3_list_parts(struct s3 *s, struct err *e)
{
	int64_t last = part_number(req_query(s->r, "part-number-marker")), room, n;
	const struct object **parts;
	struct object upload;

	if (s3_page_size(s, "max-parts", &room, e) || upload_find(s, false, &upload, e) ||
	    !(parts = parts_by_number(s, &upload, e)))
		return -1;
	put_target(s);
	xml_put(s->xml, "UploadId", upload.id);
	xml_put_number(s->xml, "PartNumberMarker", last);
	xml_put_number(s->xml, "MaxParts", room);
	xml_put(s->xml, "StorageClass", STR("STANDARD"));
	put_owners(s);
	s3_put_algorithm(s, upload.checksum);
	for (n = last + 1; n <= UPLOAD_PARTS_MAX; n++) {
		if (!parts[n])
			continue;
		if (!room--)
			break;
		last = n;
		buf_puts(s->xml, "<Part>");
		xml_put_number(s->xml, "PartNumber", n);
		xml_put_number(s->xml, "Size", parts[n]->size);
		s3_put_version(s, parts[n]);
		s3_put_checksum(s, parts[n]->checksum, NULL);
		buf_puts(s->xml, "</Part>");
	}
	xml_put_number(s->xml, "NextPartNumberMarker", last);
	s3_put_truncated(s, n <= UPLOAD_PARTS_MAX);
	return 0;
}

static int by_key_and_id(const void *left, const void *right)
{
	const struct object *a = left, *b = right;

	return str_cmp(a->name, b->name) ?: str_cmp(a->id, b->id);
}

/* The bucket's open uploads after the markers, with their keys as names. */
static int uploads_read(struct s3 *s, struct object_page *out, struct err *e)
{
	struct arena *a = s->o.a;
	struct str top = arena_printf(a, "/%.*s/uploads", STR_ARG(s->owner));
	struct str prefix = req_query(s->r, "prefix"), id = req_query(s->r, "upload-id-marker");
	struct object marker = { .name = req_query(s->r, "key-marker"),
		                 .id = id.n ? id : STR("~") };
	struct object_page shards;

	prefix = arena_printf(a, "%.*s/%.*s", STR_ARG(s->path), STR_ARG(prefix));
	if (list_all(s, top, &shards, e))
		return -1;
	for (size_t i = 0; i < shards.n; i++) {
		struct object_page page = { 0 };

		if (list_all(s, arena_printf(a, "%s/%s", top.p, shards.v[i].name.p), &page, e) &&
		    e->code != ENOENT)
			return -1;
		for (struct object *u = page.v; u < page.v + page.n; u++) {
			u->name = str_drop(u->upload.target, s->path.n + 1);
			if (!str_starts(u->upload.target, prefix) || by_key_and_id(u, &marker) <= 0)
				continue;
			ARENA_APPEND(a, out, *u);
		}
	}
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), by_key_and_id);
	return 0;
}

int s3_list_uploads(struct s3 *s, struct err *e)
{
	struct object_page all = { 0 };
	int64_t limit;

	if (req_query(s->r, "delimiter").n)
		return err_set(e, ENOTSUP, "uploads cannot be listed with a delimiter");
	if (s3_page_size(s, "max-uploads", &limit, e) || uploads_read(s, &all, e))
		return -1;
	xml_put(s->xml, "Bucket", s->bucket);
	s3_put_truncated(s, all.n > (size_t)limit);
	for (size_t i = 0; i < all.n && i < (size_t)limit; i++) {
		if (s3_parent_authorize(s, all.v[i].name, e))
			return -1;
		buf_puts(s->xml, "<Upload>");
		s3_put_key(s, "Key", all.v[i].name);
		xml_put(s->xml, "UploadId", all.v[i].id);
		xml_put(s->xml, "Initiated", manta_time(s->o.a, all.v[i].mtime.ns));
		xml_put(s->xml, "StorageClass", STR("STANDARD"));
		put_owners(s);
		s3_put_algorithm(s, all.v[i].checksum);
		buf_puts(s->xml, "</Upload>");
		if (i + 1 == (size_t)limit) {
			s3_put_key(s, "NextKeyMarker", all.v[i].name);
			xml_put(s->xml, "NextUploadIdMarker", all.v[i].id);
		}
	}
	return 0;
}
