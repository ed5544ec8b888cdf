#include "object/s3_url.h"

#include "http/client.h"

#define AMAZON STR(".amazonaws.com")

/* Where the store's own name begins after that of a bucket, which may contain ".s3."; or 0. */
static size_t store_offset(struct str host)
{
	for (size_t i = host.n; i > 1; i--)
		if (str_starts(str_drop(host, i - 1), STR(".s3.")) ||
		    str_starts(str_drop(host, i - 1), STR(".s3-")))
			return i;
	return 0;
}

struct str s3_url_path_style(struct arena *a, struct str url)
{
	struct str host;
	struct url u;
	struct err e;
	size_t at;

	if (url_parse(a, url, &u, &e) || u.fragment.n || !(at = store_offset(u.host)))
		return url;
	/* A VPC endpoint has this form too, and takes the bucket in the path. */
	if (!str_is(u.path, "/") &&
	    (!str_ends(u.host, AMAZON) || str_ends(u.host, STR(".vpce.amazonaws.com"))))
		return url;
	host = url_authority(a, str_drop(u.host, at), u.port, str_is(u.scheme, "https") ? 443 : 80);
	return arena_printf(a, "%.*s://%.*s/%.*s%.*s", STR_ARG(u.scheme), STR_ARG(host),
	                    (int)at - 1, u.host.p, STR_ARG(u.path));
}

struct str s3_url_region(struct arena *a, struct str url)
{
	struct str name;
	struct url u;
	struct err e;

	if (url_parse(a, url, &u, &e) || !str_ends(u.host, AMAZON) ||
	    !str_starts(u.host, STR("s3")))
		return STR_NONE;
	name = str_drop(str_head(u.host, u.host.n - AMAZON.n), strlen("s3."));
	name = str_drop(name, (size_t)(str_rfind(name, '.') + 1));
	return str_glob(STR("*-*-?"), name) ? name : STR_NONE;
}
