/* Is a request S3's, and which bucket and key does it name?
 *
 * Every account has its own buckets. One that is shared with others also has its name in an index
 * of the whole data center. Only a request without a signature, or one that names the bucket's
 * owner, finds it there: anybody can share any name, and would get what was meant for another. */
#include "manta/s3/s3.h"

#include "api/handler.h"
#include "model/node/listeners.h"

#include <errno.h>

/* BUCKET.manta.DC.SUFFIX, or BUCKET.localhost through a tunnel. Empty for any other host. */
static struct str bucket_of_host(struct req *r)
{
	struct str host = req_header(r, "Host"), port;
	ptrdiff_t end;

	if (str_find(host, '.') < 0 || host.n > 300)
		return STR_NONE;
	host = arena_lower(&r->arena, host);
	str_cut(host, ':', &host, &port);
	if (str_ends(host, STR(".localhost")))
		return str_head(host, host.n - strlen(".localhost"));
	if (str_find_str(host, STR("." STORE_LABEL ".")) < 0)
		return STR_NONE;
	end = str_find_str(host,
	                   arena_lower(&r->arena, arena_printf(&r->arena, "." STORE_LABEL ".%.*s.",
	                                                       STR_ARG(api_of(r)->datacenter))));
	return end < 0 ? STR_NONE : str_head(host, (size_t)end);
}

static struct str segment_next(struct str *path)
{
	struct str segment = STR_NONE;

	while (!segment.n && str_next(path, '/', &segment))
		;
	return segment;
}

bool s3_is_signed(struct req *r)
{
	return str_starts(req_header(r, "Authorization"), STR("AWS")) ||
	       req_query(r, "X-Amz-Algorithm").p || req_query(r, "X-Amz-Credential").p ||
	       req_query(r, "AWSAccessKeyId").p;
}

/* The path's first name may be a login or a bucket's. If it is both or neither, the second decides.
 */
bool s3_is_meant(struct req *r)
{
	struct str path, first, second;
	bool is_bucket, is_login;

	if (str_is(r->head.method, "OPTIONS") || bucket_of_host(r).n ||
	    form_data_is(req_header(r, "Content-Type")))
		return true;
	if (!http_unescape(&r->arena, r->head.path, false, &path))
		return false;
	first = segment_next(&path);
	second = segment_next(&path);
	if (!first.n || first.n > OBJECT_NAME_MAX)
		return false;
	is_bucket = api_has(r, s3_name_key(&r->arena, first));
	is_login = api_has(r, key_make(&r->arena, KEY_ACCOUNT, first));
	return is_bucket == is_login ? !object_is_top(second) : is_bucket;
}

int s3_address_read(struct s3 *s, struct err *e)
{
	struct req *r = s->r;

	if (!http_query(s->o.a, r->head.query, &r->query) ||
	    !http_unescape(s->o.a, r->head.path, false, &s->url_path))
		return s3_fail(s, "InvalidURI", EINVAL, "the URL has a bad escape, or is not UTF-8",
		               e);
	s->bucket = bucket_of_host(r);
	s->by_host = s->bucket.n;
	if (s->by_host)
		s->key = str_drop(s->url_path, 1);
	else
		str_cut(str_drop(s->url_path, 1), '/', &s->bucket, &s->key);
	if (str_find(s->bucket, '/') >= 0 || (s->key.n && !s->bucket.n))
		return s3_fail(s, "InvalidURI", EINVAL, "the URL names no bucket", e);
	return 0;
}

/* Sets s->root if the account has the bucket. */
static int bucket_stat(struct s3 *s, struct str login, struct err *e)
{
	struct str path =
		arena_printf(s->o.a, "/%.*s/stor/%.*s", STR_ARG(login), STR_ARG(s->bucket));
	struct object dir = { 0 };

	if (object_stat(s->o, path, &dir, e))
		return e->code == ENOENT || e->code == EINVAL || e->code == ENAMETOOLONG ? 0 : -1;
	if (dir.directory) {
		s->root = dir;
		s->owner = login;
	}
	return 0;
}

/* Leaves `out` empty unless an account that is open shares a bucket of that name. */
static int sharer_find(struct s3 *s, struct account *out, struct err *e)
{
	auto_view t = { 0 };
	struct str login;
	int found;

	if (!s->bucket.n || s->bucket.n > OBJECT_NAME_MAX)
		return 0;
	if (api_view(s->r, &t, e))
		return -1;
	found = view_get_raw(&t, s->o.a, s3_name_key(s->o.a, s->bucket), &login, e);
	if (found > 0)
		found = view_get(&t, s->o.a, key_make(s->o.a, KEY_ACCOUNT, login), account_fields,
		                 out, e);
	if (!account_is_open(out))
		*out = (struct account){ 0 };
	return found < 0 ? -1 : 0;
}

int s3_bucket_find(struct s3 *s, struct str caller, struct str named, struct err *e)
{
	struct account sharer = { 0 };

	s->owner = account_login_check(caller, NULL) ? STR_NONE : caller;
	if ((!caller.n || named.n) && sharer_find(s, &sharer, e))
		return -1;
	if (sharer.login.n &&
	    (!caller.n || str_eq(named, sharer.login) || str_eq(named, sharer.id))) {
		s->owner_id = sharer.id;
		return bucket_stat(s, sharer.login, e);
	}
	return s->owner.n ? bucket_stat(s, caller, e) : 0;
}

/* Each of these places is covered by the signature. The headers of a form are not. */
struct str s3_named_owner(struct s3 *s)
{
	if (s->form)
		return sigv4_value(&s->form->fields, S3_OWNER_HEADER);
	for (const struct pair *p = s->r->query.v; p < s->r->query.v + s->r->query.n; p++)
		if (str_eq_nocase(p->key, STR(S3_OWNER_HEADER)))
			return p->val;
	return req_header(s->r, S3_OWNER_HEADER);
}

int s3_bucket_share(struct s3 *s, struct err *e)
{
	struct str shared;

	if (s3_setting_get(s, S3_SHARED, &shared, e))
		return -1;
	return shared.n ? 0 : s3_setting_put(s, S3_SHARED, STR("1"), e);
}

struct str s3_location(struct s3 *s)
{
	struct arena *a = s->o.a;

	return arena_printf(a, "https://%.*s/%s%s%s", STR_ARG(req_header(s->r, "Host")),
	                    s->by_host ? "" : sigv4_escape(a, s->bucket, false).p,
	                    s->by_host ? "" : "/", sigv4_escape(a, s->key, true).p);
}
