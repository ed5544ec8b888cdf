/* What is known about an object beside its bytes: ?attributes, ?partNumber, and headers of a GET.
 */
#include "manta/s3/s3.h"

#include "api/object/blobs.h"
#include "base/clock.h"

#include <errno.h>

/* None unless S3 joined the object from parts. */
static int parts_read(struct s3 *s, const struct object *obj, struct blob_parts *out, struct err *e)
{
	struct blob b = { 0 };

	if (obj->parts_etag.n && obj->blob.n && blob_get(s->o, obj->blob, &b, e))
		return -1;
	*out = b.packed ? (struct blob_parts){ 0 } : b.parts;
	return 0;
}

static void header_add_number(struct s3 *s, struct pairs *headers, const char *name, size_t n)
{
	pairs_add(s->o.a, headers, str_of(name), arena_printf(s->o.a, "%zu", n));
}

/* Makes the request one for the range of a part, and `obj` have the part's checksum. */
static int part_select(struct s3 *s, struct object *obj, size_t *count, struct err *e)
{
	struct blob_part part = { .size = obj->size, .checksum = obj->checksum };
	struct blob_parts parts;
	int64_t number, offset = 0;

	if (!str_to_i64(req_query(s->r, "partNumber"), &number) || number < 1 ||
	    number > UPLOAD_PARTS_MAX)
		return err_set(e, EINVAL, "partNumber must be between 1 and %d", UPLOAD_PARTS_MAX);
	if (req_header(s->r, "Range").p && !s->by_part)
		return err_set(e, EBADRQC, "give either Range or partNumber");
	if (parts_read(s, obj, &parts, e))
		return -1;
	if ((size_t)number > (parts.n ?: 1))
		return s3_fail(s, "InvalidPartNumber", ERANGE, "the object has no such part", e);
	for (int64_t i = 0; i < number - 1; i++)
		offset += parts.v[i].size;
	if (parts.n)
		part = parts.v[number - 1];
	*count = parts.n;
	obj->checksum = part.checksum;
	if (!part.size) { /* no range is empty */
		obj->size = 0;
		obj->blob = obj->md5 = STR_NONE;
	}
	s->by_part = true;
	pairs_set(s->o.a, &s->r->head.headers, STR("Range"),
	          arena_printf(s->o.a, "bytes=%lld-%lld", (long long)offset,
	                       (long long)(offset + part.size - 1)));
	return 0;
}

/* A header that Manta's tools stored with the object would stand beside the bucket's. */
static void cors_headers_drop(struct object_meta *meta)
{
	size_t n = 0;

	for (size_t i = 0; i < meta->headers.n; i++)
		if (!str_starts(meta->headers.v[i].key, STR("access-control-")))
			meta->headers.v[n++] = meta->headers.v[i];
	meta->headers.n = n;
}

int s3_get_prepare(struct s3 *s, struct object *obj, struct pairs *headers, struct err *e)
{
	struct str mode = req_header(s->r, "x-amz-checksum-mode");
	const char *type = checksum_type(obj->checksum);
	int64_t offset, length;
	struct err ignored;
	size_t parts = 0;

	if (s3_acl_recheck(s, obj, e) ||
	    (req_query(s->r, "partNumber").p && part_select(s, obj, &parts, e)))
		return -1;
	if (mode.n && !str_eq_nocase(mode, STR("ENABLED")))
		return err_set(e, EINVAL, "x-amz-checksum-mode must be ENABLED");
	if (object_range_parse(req_header(s->r, "Range"), obj->size, &offset, &length) < 0 &&
	    !obj->size && !s->by_part)
		return err_set(e, ERANGE, "the object is empty, so it has no such range");
	if (mode.n && (s->by_part || length == obj->size))
		*headers = s3_checksum_headers(s, obj->checksum, type);
	if (parts)
		header_add_number(s, headers, "x-amz-mp-parts-count", parts);
	if (obj->meta.tags.n && s3_authorize(s, "GetObjectTagging", "getobject", &ignored) == 0)
		header_add_number(s, headers, "x-amz-tagging-count", obj->meta.tags.n);
	if (s->cors)
		cors_headers_drop(&obj->meta);
	return 0;
}

static int header_number(struct s3 *s, const char *name, int64_t *out, struct err *e)
{
	struct str text = req_header(s->r, name);

	if (text.p && (!str_to_i64(text, out) || *out < 0))
		return err_set(e, EINVAL, "%s must be a number, 0 or more", name);
	return 0;
}

static int put_parts(struct s3 *s, const struct object *obj, struct err *e)
{
	int64_t limit = S3_PAGE_MAX, marker = 0, n;
	struct blob_parts parts;

	if (header_number(s, "x-amz-max-parts", &limit, e) ||
	    header_number(s, "x-amz-part-number-marker", &marker, e) ||
	    parts_read(s, obj, &parts, e))
		return -1;
	if (!parts.n)
		return 0;
	limit = limit < S3_PAGE_MAX ? limit : S3_PAGE_MAX;
	buf_puts(s->xml, "<ObjectParts>");
	for (n = marker; n < (int64_t)parts.n && n - marker < limit; n++) {
		buf_puts(s->xml, "<Part>");
		xml_put_number(s->xml, "PartNumber", n + 1);
		xml_put_number(s->xml, "Size", parts.v[n].size);
		s3_put_checksum(s, parts.v[n].checksum, NULL);
		buf_puts(s->xml, "</Part>");
	}
	xml_put_number(s->xml, "PartsCount", (int64_t)parts.n);
	xml_put_number(s->xml, "PartNumberMarker", marker);
	xml_put_number(s->xml, "NextPartNumberMarker", n);
	xml_put_number(s->xml, "MaxParts", limit);
	s3_put_truncated(s, n < (int64_t)parts.n);
	buf_puts(s->xml, "</ObjectParts>");
	return 0;
}

static int attributes_read(struct s3 *s, struct strs *out, struct err *e)
{
	const struct pairs *h = &s->r->head.headers;

	for (size_t i = 0; i < h->n; i++) {
		if (!str_eq_nocase(h->v[i].key, STR("x-amz-object-attributes")))
			continue;
		for (struct str rest = h->v[i].val, one; str_next(&rest, ',', &one);) {
			if (!s3_is_among("ETag Checksum ObjectParts StorageClass ObjectSize",
			                 str_trim(one)))
				return err_set(e, EINVAL, "objects have no attribute %.*s",
				               STR_ARG(one));
			strs_add(s->o.a, out, str_trim(one));
		}
	}
	return out->n ? 0 : err_set(e, EBADRQC, "header x-amz-object-attributes is missing");
}

int s3_attributes(struct s3 *s, struct err *e)
{
	struct strs wanted = { 0 };
	struct str bare, count;
	char date[RFC3339_MAX];
	struct object obj;

	if (attributes_read(s, &wanted, e) || s3_object_find(s, &obj, e) ||
	    s3_acl_recheck(s, &obj, e))
		return -1;
	s3_reply_version(s, &obj);
	reply_header(s->r, "Last-Modified", clock_http_date(obj.mtime.ns, date));
	if (strs_has(&wanted, STR("ETag")))
		xml_put(s->xml, "ETag", s3_etag(s, &obj));
	if (strs_has(&wanted, STR("Checksum")) && obj.checksum.n) {
		str_cut(obj.checksum, '-', &bare, &count);
		buf_puts(s->xml, "<Checksum>");
		s3_put_checksum(s, bare, checksum_type(obj.checksum));
		buf_puts(s->xml, "</Checksum>");
	}
	if (strs_has(&wanted, STR("StorageClass")))
		xml_put(s->xml, "StorageClass", STR("STANDARD"));
	if (strs_has(&wanted, STR("ObjectSize")))
		xml_put_number(s->xml, "ObjectSize", obj.directory ? 0 : obj.size);
	return strs_has(&wanted, STR("ObjectParts")) ? put_parts(s, &obj, e) : 0;
}
