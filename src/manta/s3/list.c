/* Listings of buckets, keys and versions. */
#include "manta/s3/s3.h"

#include "api/object/blobs.h"
#include "base/budget.h"
#include "codec/hex.h"
#include "object/cursor.h"

#include <errno.h>

#define BUCKETS_MAX 10000 /* on one page */

struct listing {
	struct str prefix, delimiter, marker;
	bool versions;
	struct str version_marker;
	struct str last;         /* key or common prefix on the page */
	struct str last_version; /* its name; empty after a common prefix */
	struct strs prefixes;
	struct strs shown; /* whose directories a user must be allowed to list */
	int64_t limit, count;
	bool truncated;
};

/* Where a listing goes on: at the key `from`, or with `within`, after its version `id`. */
struct position {
	struct key_cursor cursor;
	struct str from, id;
	bool within;
	bool latest; /* of the version that was found last */
};

struct str s3_etag(struct s3 *s, const struct object *obj)
{
	if (obj->parts_etag.n)
		return obj->parts_etag;
	return obj->directory ? STR("d41d8cd98f00b204e9800998ecf8427e") /* of no bytes */
	                      : hex_encode(s->o.a, obj->md5);
}

void s3_put_version(struct s3 *s, const struct object *obj)
{
	struct str etag = s3_etag(s, obj);

	xml_put(s->xml, "LastModified", manta_time(s->o.a, obj->mtime.ns));
	buf_printf(s->xml, "<ETag>&quot;%.*s&quot;</ETag>", STR_ARG(etag));
}

static bool is_encoded(struct s3 *s)
{
	return str_is(req_query(s->r, "encoding-type"), "url");
}

void s3_put_key(struct s3 *s, const char *element, struct str key)
{
	auto_arena a = ARENA_INIT;

	xml_put(s->xml, element, is_encoded(s) ? sigv4_escape(&a, key, true) : key);
}

void s3_put_truncated(struct s3 *s, bool truncated)
{
	xml_put(s->xml, "IsTruncated", truncated ? STR("true") : STR("false"));
	if (is_encoded(s))
		xml_put(s->xml, "EncodingType", STR("url"));
}

int s3_page_size(struct s3 *s, const char *parameter, int64_t *out, struct err *e)
{
	if (req_query_i64(s->r, parameter, S3_PAGE_MAX, out, e) || *out < 0)
		return err_set(e, EINVAL, "%s must be a number, 0 or more", parameter);
	if (*out > S3_PAGE_MAX)
		*out = S3_PAGE_MAX;
	return 0;
}

static void put_object(struct s3 *s, const struct listing *l, const struct object *obj, bool latest)
{
	const char *element = obj->version.marker ? "DeleteMarker" : "Version";

	if (!l->versions)
		element = "Contents";
	buf_printf(s->xml, "<%s>", element);
	s3_put_key(s, "Key", obj->name);
	if (l->versions) {
		xml_put(s->xml, "VersionId", version_name(obj));
		xml_put(s->xml, "IsLatest", latest ? STR("true") : STR("false"));
	}
	if (obj->version.marker) {
		xml_put(s->xml, "LastModified", manta_time(s->o.a, obj->mtime.ns));
	} else {
		s3_put_version(s, obj);
		xml_put_number(s->xml, "Size", obj->directory ? 0 : obj->size);
		xml_put(s->xml, "StorageClass", STR("STANDARD"));
		s3_put_algorithm(s, obj->checksum);
	}
	if (!req_query(s->r, "list-type").n || req_query_bool(s->r, "fetch-owner"))
		s3_put_owner(s);
	buf_printf(s->xml, "</%s>", element);
}

/* A user needs getdirectory on each directory whose names are shown. */
int s3_parent_authorize(struct s3 *s, struct str key, struct err *e)
{
	struct str parent = str_head(key, (size_t)(str_rfind(key, '/') + 1));

	if (!who(s->r)->user.n)
		return 0;
	return s3_authorize_at(s, "ListBucket", "getdirectory", STR_NONE,
	                       key_join(s->o.a, key_join(s->o.a, s->path, STR("/")), parent), e);
}

/* The marker's version may have been deleted, and an older one have become the latest. */
static int resume(struct s3 *s, struct object_tree t, const struct listing *l, struct position *at,
                  struct err *e)
{
	struct object_name null = { key_join(t.a, key_join(t.a, s->path, STR("/")), l->marker),
		                    true, STR(VERSION_NULL) };
	const struct object *marked;
	struct object_walk w;
	struct object latest;
	int found;

	at->from = l->marker;
	at->id = l->version_marker;
	if (str_is(at->id, VERSION_NULL)) {
		if (!(marked = object_lookup(t, null, &w, e)))
			return e->code == ENOENT ? 0 : -1;
		at->id = marked->version.id;
	}
	found = version_seek(t, &at->cursor, at->from, &latest, e);
	at->within = found > 0 && str_eq(latest.name, at->from) &&
	             str_cmp(latest.version.id, at->id) <= 0;
	return found < 0 ? -1 : 0;
}

static int next(struct object_tree t, const struct listing *l, struct position *at,
                struct object *out, struct err *e)
{
	at->latest = true;
	if (at->within)
		return version_after(t, &at->cursor, at->from, at->id, out, &at->latest, e);
	return (l->versions ? version_seek : key_seek)(t, &at->cursor, at->from, out, e);
}

/* Adds an object, or the common prefix that it has, and moves past that. */
static void page_add(struct s3 *s, struct listing *l, struct position *at, struct object *obj)
{
	struct arena *a = s->o.a;
	ptrdiff_t cut =
		l->delimiter.n ? str_find_str(str_drop(obj->name, l->prefix.n), l->delimiter) : -1;

	if (cut >= 0)
		obj->name.n = l->prefix.n + (size_t)cut + l->delimiter.n;
	at->within = l->versions && cut < 0;
	at->id = arena_str(a, obj->version.id);
	at->from = key_join(a, obj->name,
	                    cut >= 0     ? KEY_AFTER_ALL
	                    : at->within ? STR("")
	                                 : KEY_JUST_AFTER);
	if (cut >= 0 && str_cmp(obj->name, l->marker) <= 0)
		return;
	l->truncated = l->count == l->limit;
	if (l->truncated)
		return;
	l->count++;
	l->last = str_head(at->from, obj->name.n);
	l->last_version = !at->within            ? STR_NONE
	                  : version_is_null(obj) ? STR(VERSION_NULL)
	                                         : at->id;
	if (obj->name.n > l->prefix.n)
		strs_add(a, &l->shown, str_head(l->last, l->last.n - 1));
	if (cut < 0)
		put_object(s, l, obj, at->latest);
	else
		strs_add(a, &l->prefixes, l->last);
}

static int page_fill(struct s3 *s, struct listing *l, struct err *e)
{
	struct position at = { .cursor = { s->owner, s->root.id }, .from = l->prefix };
	bool resumes = l->marker.n && str_cmp(l->marker, l->prefix) >= 0;
	auto_view t = { 0 };

	if (resumes)
		at.from = key_join(s->o.a, l->marker, KEY_JUST_AFTER);
	budget_work();
	if (api_view(s->r, &t, e) ||
	    (resumes && l->version_marker.n && resume(s, object_tree_of(&t, s->o.a), l, &at, e)))
		return -1;
	while (!l->truncated) {
		auto_arena a = ARENA_INIT;
		struct object obj;
		int found = next(object_tree_of(&t, &a), l, &at, &obj, e);

		if (found <= 0 || !str_starts(obj.name, l->prefix))
			return found < 0 ? -1 : 0;
		page_add(s, l, &at, &obj);
	}
	return 0;
}

/* Everything but the markers. */
static int put_page(struct s3 *s, struct listing *l, struct err *e)
{
	l->prefix = req_query(s->r, "prefix");
	l->delimiter = req_query(s->r, "delimiter");
	if (str_has_nul(l->prefix) || str_has_nul(l->marker))
		return err_set(e, EINVAL, "a prefix or marker has no NUL");
	if (s3_page_size(s, "max-keys", &l->limit, e) || s3_parent_authorize(s, l->prefix, e) ||
	    (l->limit && page_fill(s, l, e)))
		return -1;
	for (size_t i = 0; i < l->shown.n; i++)
		if (str_find(str_drop(l->shown.v[i], l->prefix.n), '/') >= 0 &&
		    (budget_check(e) || s3_parent_authorize(s, l->shown.v[i], e)))
			return -1;
	for (size_t i = 0; i < l->prefixes.n; i++) {
		buf_puts(s->xml, "<CommonPrefixes>");
		s3_put_key(s, "Prefix", l->prefixes.v[i]);
		buf_puts(s->xml, "</CommonPrefixes>");
	}
	xml_put(s->xml, "Name", s->bucket);
	s3_put_key(s, "Prefix", l->prefix);
	if (l->delimiter.n)
		s3_put_key(s, "Delimiter", l->delimiter);
	xml_put_number(s->xml, "MaxKeys", l->limit);
	s3_put_truncated(s, l->truncated);
	return 0;
}

static void put_markers(struct s3 *s, const struct listing *l, struct str token, bool v2)
{
	struct str given = req_query(s->r, v2 ? "start-after" : "marker");

	if (token.n)
		xml_put(s->xml, "ContinuationToken", token);
	if (!v2 || given.n)
		s3_put_key(s, v2 ? "StartAfter" : "Marker", given);
	if (v2)
		xml_put_number(s->xml, "KeyCount", l->count);
	if (l->truncated && v2)
		xml_put(s->xml, "NextContinuationToken", hex_encode(s->o.a, l->last));
	else if (l->truncated)
		s3_put_key(s, "NextMarker", l->last);
}

int s3_list_objects(struct s3 *s, struct err *e)
{
	bool v2 = str_is(req_query(s->r, "list-type"), "2");
	struct str token = req_query(s->r, "continuation-token");
	struct listing l = { .marker = req_query(s->r, v2 ? "start-after" : "marker") };

	if (str_has_nul(l.marker))
		return err_set(e, EINVAL, "a prefix or marker has no NUL");
	if (token.n && (!hex_decode(s->o.a, token, &l.marker) || str_has_nul(l.marker)))
		return err_set(e, EINVAL, "the continuation token is invalid");
	if (put_page(s, &l, e))
		return -1;
	put_markers(s, &l, token, v2);
	return 0;
}

int s3_list_versions(struct s3 *s, struct err *e)
{
	struct listing l = {
		.versions = true,
		.marker = req_query(s->r, "key-marker"),
		.version_marker = req_query(s->r, "version-id-marker"),
	};

	if (l.version_marker.n && (!l.marker.n || !version_name_is_valid(l.version_marker)))
		return err_set(e, EINVAL, "version-id-marker must be a version of key-marker");
	if (put_page(s, &l, e))
		return -1;
	s3_put_key(s, "KeyMarker", l.marker);
	xml_put(s->xml, "VersionIdMarker", l.version_marker);
	if (l.truncated)
		s3_put_key(s, "NextKeyMarker", l.last);
	if (l.truncated && l.last_version.n)
		xml_put(s->xml, "NextVersionIdMarker", l.last_version);
	return 0;
}

int s3_list_buckets(struct s3 *s, struct err *e)
{
	struct str prefix = req_query(s->r, "prefix"),
		   token = req_query(s->r, "continuation-token");
	struct object_query q = { .marker = token.n ? token : prefix, .no_objects = true };
	struct object_page page;
	int64_t limit;

	if (req_query_i64(s->r, "max-buckets", BUCKETS_MAX, &limit, e) || limit < 1 ||
	    limit > BUCKETS_MAX)
		return err_set(e, EINVAL, "max-buckets must be between 1 and %d", BUCKETS_MAX);
	q.limit = (size_t)limit + 1;
	if (object_list(s->o, s->path, &q, &page, e))
		return -1;
	while (page.n && !str_starts(page.v[page.n - 1].name, prefix))
		page.n--;
	if (page.n == q.limit)
		xml_put(s->xml, "ContinuationToken", page.v[--page.n].name);
	s3_put_owner(s);
	buf_puts(s->xml, "<Buckets>");
	for (size_t i = 0; i < page.n; i++) {
		buf_puts(s->xml, "<Bucket>");
		xml_put(s->xml, "Name", page.v[i].name);
		xml_put(s->xml, "CreationDate", manta_time(s->o.a, page.v[i].mtime.ns));
		buf_puts(s->xml, "</Bucket>");
	}
	buf_puts(s->xml, "</Buckets>");
	return 0;
}
