/* GET and HEAD of objects and directories. */
#include "manta/manta.h"

#include "api/auth/revocation.h"
#include "api/object/archive.h"
#include "api/object/objects.h"
#include "base/clock.h"
#include "base/scan.h"
#include "codec/base64.h"
#include "codec/json_format.h"
#include "http/seats.h"

#include <errno.h>

#define TYPE_DIRECTORY "application/x-json-stream; type=directory" /* clients compare all of it */
#define PAGE_DEFAULT   256
#define PAGE_MAX       1024
#define PAGE_BYTES     (32 << 20)
#define LATE_MD5_MAX   (256 << 20) /* bytes that a download waits to be read */

struct str manta_time(struct arena *a, int64_t ns)
{
	char text[RFC3339_MAX];

	clock_rfc3339(ns, text);
	return arena_printf(a, "%.*s.%03dZ", 19, text, (int)(ns / 1000000 % 1000));
}

static struct str type_of(const struct object *obj)
{
	return obj->meta.type.n ? obj->meta.type : STR("application/octet-stream");
}

/* The copies that there are, up to those that were asked for. Every node has a small object. */
static long long durability(struct objects o, const struct object *obj)
{
	auto_view t = { 0 };
	struct err ignored;
	size_t have = 0;

	if (obj->blob.n)
		have = object_holders(o, obj).n;
	else if (view_begin(o.api->view, &t, &ignored) == 0)
		have = view_count(&t, STR(KEY_NODE "/"));
	return (int64_t)have < obj->copies ? (int64_t)have : obj->copies;
}

/* A JSON string in ASCII: the tools decode each chunk of a listing by itself, and garble a
 * character that spans two. Names are valid UTF-8. */
static void put_name(struct buf *b, struct str name)
{
	buf_char(b, '"');
	while (name.n) {
		uint32_t c = utf8_next(&name);

		if (c > 0xffff)
			buf_printf(b, "\\u%04x\\u%04x", 0xd800 + ((c - 0x10000) >> 10),
			           0xdc00 + (c & 0x3ff));
		else if (c < ' ' || c > '~' || c == '"' || c == '\\')
			buf_printf(b, "\\u%04x", c);
		else
			buf_char(b, (char)c);
	}
	buf_char(b, '"');
}

static void put_entry(struct buf *b, struct api *api, const struct object *obj, bool by_time)
{
	auto_arena a = ARENA_INIT;
	struct str time = manta_time(&a, obj->mtime.ns);

	if (by_time)
		time = arena_printf(&a, "%.*s%06dZ", (int)time.n - 1, time.p,
		                    (int)(obj->mtime.ns % 1000000));
	json_printf(b, "{'name':");
	put_name(b, obj->name);
	json_printf(b, ",'type':'%s','mtime':'%s'", obj->directory ? "directory" : "object",
	            time.p);
	if (!obj->directory) {
		json_printf(b, ",'etag':'%.*s','size':%lld,'durability':%lld", STR_ARG(obj->id),
		            (long long)obj->size,
		            durability((struct objects){ .api = api, .a = &a }, obj));
		if (obj->md5.n)
			json_printf(b, ",'contentMD5':'%.*s'",
			            STR_ARG(base64_encode(&a, obj->md5)));
		json_printf(b, ",'contentType':'%.*s'", STR_ARG(type_of(obj)));
	}
	buf_puts(b, "}\n");
}

static int query_read(struct req *r, struct object_query *q, struct err *e)
{
	bool directories = req_query_bool(r, "dir"), objects = req_query_bool(r, "obj");
	struct str sort = req_query(r, "sort"), order = req_query(r, "sort_order");
	int64_t limit;

	if (req_query_i64(r, "limit", PAGE_DEFAULT, &limit, e) || limit < 1 || limit > PAGE_MAX)
		return err_set(e, EINVAL, "limit must be between 1 and %d", PAGE_MAX);
	*q = (struct object_query){
		.marker = req_query(r, "marker"),
		.limit = (size_t)limit,
		.reverse = str_is(order, "reverse"),
		.by_time = str_is(sort, "mtime"),
		.no_directories = objects && !directories,
		.no_objects = directories && !objects,
	};
	if ((sort.n && !q->by_time && !str_is(sort, "name") && !str_is(sort, "none")) ||
	    (order.n && !q->reverse))
		return err_set(e, EINVAL, "sort is name or mtime, and sort_order is reverse");
	return 0;
}

static bool is_owner(struct manta *m)
{
	return !m->signed_url && !m->mounted && str_eq(who(m->r)->login, m->path.login);
}

static void request_md5s(struct manta *m, const struct object_page *page)
{
	for (const struct object *it = page->v; it < page->v + page->n; it++)
		if (late_md5_is_due(it) && is_owner(m) && !object_is_packed(m->o, it))
			late_md5_request(m->o.api,
			                 arena_printf(m->o.a, "%.*s/%.*s", STR_ARG(m->path.text),
			                              STR_ARG(it->name)));
}

static int send_directory(struct manta *m, const struct object *dir, struct err *e)
{
	struct buf *b = reply_buf(m->r, PAGE_BYTES);
	struct object_page page = { 0 };
	struct object_query q;

	if (query_read(m->r, &q, e) ||
	    (manta_method_is(m, "GET") && object_list(m->o, m->path.text, &q, &page, e)) ||
	    (!dir->upload.target.n && manta_reply_meta(m, dir, e)))
		return -1;
	for (size_t i = 0; i < page.n; i++)
		put_entry(b, m->o.api, &page.v[i], q.by_time);
	request_md5s(m, &page);
	manta_reply_version(m, dir);
	reply_header(m->r, "Result-Set-Size", arena_printf(m->o.a, "%lld", (long long)dir->size));
	return reply_text(m->r, 200, TYPE_DIRECTORY, buf_as_str(b), e);
}

static bool is_unmodified(struct req *r, const struct object *obj)
{
	struct str etags = req_header(r, "If-None-Match");
	int64_t since;

	if (etags.n)
		return etag_matches(etags, obj->id);
	return clock_parse_http_date(req_header(r, "If-Modified-Since"), &since) &&
	       obj->mtime.ns / NS_PER_SECOND <= since / NS_PER_SECOND;
}

static struct str range_of(struct req *r, const struct object *obj)
{
	struct str only_if = req_header(r, "If-Range");
	char date[RFC3339_MAX];

	if (only_if.n && !etag_matches(only_if, obj->id) &&
	    !str_eq(only_if, clock_http_date(obj->mtime.ns, date)))
		return STR_NONE;
	/* mjob share asks for the start of objects that may be empty. */
	return obj->size ? req_header(r, "Range") : STR_NONE;
}

/* A failure after the head closes the connection short of the announced length. */
static int send_body(struct req *r, int status, const char *type, struct object_reader *from,
                     int64_t length, struct err *e)
{
	struct str bytes = STR_NONE;
	int rc = from ? object_next(from, &bytes, e) : 0;

	if (rc >= 0 && (int64_t)bytes.n == length)
		return reply_text(r, status, type, bytes, e);
	if (rc < 0 || reply_begin_sized(r, status, type, length, e))
		return -1;
	for (; rc > 0; rc = object_next(from, &bytes, e))
		if (reply_write(r, bytes.p, bytes.n, e))
			return -1;
	return rc ? -1 : reply_end(r, e);
}

static struct object_reader *reader_of(struct manta *m, const struct object *obj, int64_t offset,
                                       int64_t length, struct err *e)
{
	struct str caller = who(m->r)->login;
	const struct seat *seat = m->r->conn->on_free_arg;

	if (caller.n && !m->signed_url)
		return object_open(m->o, caller, obj, offset, length, e);
	return object_open_keyless(m->o, m->path.login, seat ? seat_address(seat) : STR_NONE, obj,
	                           offset, length, e);
}

/* If Content-MD5 comes with such a checksum, Amazon's JavaScript SDK takes the checksum for that of
 * the whole body, and rejects the download. */
static bool sends_composite_checksum(const struct manta *m)
{
	const struct str *type = pairs_get(&m->headers, STR("x-amz-checksum-type"));

	return type && str_is(*type, "COMPOSITE");
}

static int send_object(struct manta *m, const struct object *obj, struct err *e)
{
	auto_reader *from = NULL;
	struct req *r = m->r;
	struct arena *a = m->o.a;
	long long size = obj->size;
	int64_t offset, length;
	int ranged = object_range_parse(range_of(r, obj), obj->size, &offset, &length);

	if (ranged < 0) {
		reply_header(r, "Content-Range", arena_printf(a, "bytes */%lld", size));
		return err_set(e, ERANGE, "the range is outside the object's %lld bytes", size);
	}
	if ((manta_method_is(m, "GET") && !(from = reader_of(m, obj, offset, length, e))) ||
	    manta_reply_meta(m, obj, e))
		return -1;
	manta_reply_version(m, obj);
	for (size_t i = 0; i < m->headers.n; i++)
		reply_header(r, arena_cstr(a, m->headers.v[i].key), m->headers.v[i].val);
	reply_header(r, "Accept-Ranges", STR("bytes"));
	reply_header(r, "Durability-Level", arena_printf(a, "%lld", durability(m->o, obj)));
	if (ranged)
		reply_header(r, "Content-Range",
		             arena_printf(a, "bytes %lld-%lld/%lld", (long long)offset,
		                          (long long)offset + length - 1, size));
	else if (obj->md5.n && !sends_composite_checksum(m))
		reply_header(r, "Content-MD5", base64_encode(a, obj->md5));
	return send_body(r, ranged ? 206 : 200, arena_cstr(a, type_of(obj)), from, length, e);
}

int manta_send(struct manta *m, const struct object *obj, struct err *e)
{
	struct object_conditions c = manta_conditions(&m->r->head);

	if (obj->directory)
		return send_directory(m, obj, e);
	c.none_match = STR_NONE;
	if (object_conditions_check(&c, obj, e))
		return -1;
	if (!is_unmodified(m->r, obj))
		return send_object(m, obj, e);
	manta_reply_version(m, obj);
	return reply_empty(m->r, 304, e);
}

/* Clients look before they write, so whoever may create the entry learns that it is missing. */
static int report_missing(struct manta *m, struct err *e)
{
	static const char *const actions[] = { "putobject", "putdirectory", "putlink",
		                               "getdirectory", "getobject" };
	struct err denied;

	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++)
		if (manta_authorize(m->r, actions[i], m->path.text, &denied) == 0)
			return -1;
	*e = denied;
	return -1;
}

/* Manta's tools expect an MD5, which an object that S3 joined from parts lacks at first. HEAD is
 * how they ask for it, so that waits at any size. A failure is no error: an unreadable object must
 * still answer HEAD. Snapshots are many and may be large, so only a download pays for theirs. */
static void md5_supply(struct manta *m, struct object *obj)
{
	if (!late_md5_is_due(obj) || !is_owner(m) || req_header(m->r, "Range").n)
		return;
	if (obj->size <= LATE_MD5_MAX ||
	    (manta_method_is(m, "HEAD") && !object_is_packed(m->o, obj)))
		late_md5_await(m->o, m->path.text, obj);
	else if (!manta_method_is(m, "HEAD"))
		late_md5_request(m->o.api, m->path.text);
}

int manta_get(struct manta *m, struct err *e)
{
	struct object obj;

	/* If it is replaced between the lookup and the read, the client gets the new one. */
	for (int tries = 0; tries < 8; tries++) {
		if (object_stat(m->o, m->path.text, &obj, e))
			return report_missing(m, e);
		if (manta_authorize(m->r, obj.directory ? "getdirectory" : "getobject",
		                    m->path.text, e))
			return -1;
		if (object_path_in(&m->path, "public") &&
		    (who(m->r)->user.n || !str_eq(who(m->r)->login, m->path.login)))
			revocation_watch_public(m->r, m->path.text);
		md5_supply(m, &obj);
		if (manta_send(m, &obj, e) == 0)
			return 0;
		if (e->code != ENOENT || m->r->status)
			return -1;
	}
	return err_set(e, EAGAIN, "%.*s keeps changing; try again", STR_ARG(m->path.text));
}
