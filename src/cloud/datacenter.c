/* What the data center is and has: ping, its authority, services, packages, data centers. */
#include "cloud/cloud.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/pattern.h"
#include "billing/calendar.h"
#include "billing/money.h"
#include "cloud/machine.h"
#include "codec/json.h"
#include "model/keys.h"

#include <errno.h>

int cloud_ping(struct req *r, struct err *e)
{
	return cloud_reply(r, 200, STR("{\"ping\":\"pong\",\"cloudapi\":{\"versions\":[\"7.0.0\",\"8.0.0\",\"9.0.0\"]}}"), e);
}

int cloud_ca(struct req *r, struct err *e)
{
	return reply_text(r, 200, "application/x-pem-file", cloud_of(r)->client_cas, e);
}

/* --- where things are --------------------------------------------------------------------------------- */

static bool is_host(struct str s)
{
	for (size_t i = 0; i < s.n; i++) {
		char c = s.p[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') && c != '.' && c != '-' && c != '_' &&
		    c != ':' && c != '[' && c != ']')
			return false;
	}
	return true;
}

/* "dc1.example" of "dc1.example:8443": the name under which the client reached us is one that it can use again, and that our
 * certificate has. Falls back to what the operator gave. */
static struct str host_of(struct req *r)
{
	struct str host = req_header(r, "Host"), docker = cloud_of(r)->docker_endpoint;
	ptrdiff_t port = str_rfind(host, ':');

	if (port > str_rfind(host, ']'))              /* the colons of an address in brackets are not it */
		host = str_head(host, (size_t)port);
	if (host.n == 0 || host.n > 255 || !is_host(host))
		host = str_head(docker, (size_t)(str_rfind(docker, ':') < 0 ? 0 : str_rfind(docker, ':')));
	return host;
}

static struct str cloudapi_url(struct req *r)
{
	struct str host = req_header(r, "Host");

	return host.n && host.n < 300 && is_host(host) ? arena_printf(&r->arena, "https://%.*s", STR_ARG(host)) : arena_printf(&r->arena, "https://%.*s:8443", STR_ARG(host_of(r)));
}

struct str cloud_service_url(struct req *r, int port)
{
	struct str host = host_of(r);

	return port ? arena_printf(&r->arena, "https://%.*s:%d", STR_ARG(host), port) : STR_NONE;
}

struct services { struct str cloudapi, cmon, docker, manta; };
const struct field services_fields[] = {
	FIELD(0, services, cloudapi, "cloudapi", FIELD_OMIT_EMPTY),
	FIELD(0, services, docker,   "docker",   FIELD_OMIT_EMPTY),
	FIELD(0, services, manta,    "manta",    FIELD_OMIT_EMPTY),
	FIELD(0, services, cmon,     "cmon",     FIELD_OMIT_EMPTY),
	FIELD_END
};

int cloud_services(struct req *r, struct err *e)
{
	struct str docker = cloud_of(r)->docker_endpoint;
	ptrdiff_t colon = str_rfind(docker, ':');
	struct services s = { .cloudapi = cloudapi_url(r) };

	if (cloud_owns(r, e))
		return -1;
	if (colon >= 0)                               /* "": this node has no Docker API */
		s.docker = arena_printf(&r->arena, "tcp://%.*s%.*s", STR_ARG(host_of(r)), STR_ARG(str_drop(docker, (size_t)colon)));
	s.cmon = cloud_service_url(r, cloud_of(r)->metrics_port);
	s.manta = cloud_service_url(r, cloud_of(r)->manta_port);
	return cloud_reply_object(r, services_fields, &s, e);
}

int cloud_datacenter_list(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(8192);

	if (cloud_owns(r, e))
		return -1;
	buf_char(&b, '{');
	json_quote(&b, cloud_of(r)->datacenter);
	buf_char(&b, ':');
	json_quote(&b, cloudapi_url(r));
	buf_char(&b, '}');
	return cloud_reply(r, 200, buf_as_str(&b), e);
}

int cloud_datacenter_get(struct req *r, struct err *e)
{
	struct str name = req_var(r, "name"), url = cloudapi_url(r);

	if (cloud_owns(r, e))
		return -1;
	if (!str_eq(name, cloud_of(r)->datacenter))
		return err_set(e, ENOENT, "data center %.*s does not exist", STR_ARG(str_head(name, 64)));
	reply_header(r, "Location", url);
	return cloud_reply(r, 302, arena_printf(&r->arena, "{\"code\":\"ResourceMoved\",\"message\":\"%.*s\"}", STR_ARG(url)), e);
}

/* --- packages ----------------------------------------------------------------------------------------- */

struct package_view {                                 /* sizes in MiB */
	struct str id, name, version, group, description;
	struct str price, stopped_price, currency;    /* per hour, today; empty without a price */
	int64_t    memory, disk, swap, lwps, vcpus;
	bool       default_;
};
struct package_views { struct package_view *v; size_t n; };
const struct field package_view_fields[] = {
	FIELD(0, package_view, id,          "id",          0),
	FIELD(0, package_view, name,        "name",        0),
	FIELD(0, package_view, memory,      "memory",      0),
	FIELD(0, package_view, disk,        "disk",        0),
	FIELD(0, package_view, swap,        "swap",        0),
	FIELD(0, package_view, vcpus,       "vcpus",       0),
	FIELD(0, package_view, lwps,        "lwps",        0),
	FIELD(0, package_view, default_,    "default",     0),
	FIELD(0, package_view, version,     "version",     0),
	FIELD(0, package_view, group,       "group",       0),
	FIELD(0, package_view, description, "description", 0),
	FIELD(0, package_view, price,       "price",       FIELD_OMIT_EMPTY),
	FIELD(0, package_view, stopped_price, "stopped_price", FIELD_OMIT_EMPTY),
	FIELD(0, package_view, currency,    "currency",    FIELD_OMIT_EMPTY),
	FIELD_END
};

/* Whole CPUs, as the original's clients expect; the exact share is in the description. */
static struct package_view view_of(struct arena *a, const struct package *p)
{
	return (struct package_view){
		.id = package_public_id(a, p), .name = p->name, .memory = p->memory >> 20, .disk = p->disk >> 20, .swap = p->swap >> 20, .lwps = p->pids,
		.vcpus = (p->nano_cpus + 999999999) / 1000000000, .version = STR("1.0.0"), .group = STR("Standard"),
		.default_ = str_is(p->name, PACKAGE_DEFAULT),
		.description = arena_printf(a, "%lld MiB memory, %lld.%04lld CPUs, %lld GiB disk", (long long)(p->memory >> 20),
					    (long long)(p->nano_cpus / 1000000000), (long long)(p->nano_cpus % 1000000000 / 100000),
					    (long long)(p->disk >> 30)),
	};
}

static int price_add(struct req *r, struct package_view *v, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	int64_t today = agreed_now_ns() / NS_PER_DAY;
	struct price_history history = { 0 };
	struct billing billing = { 0 };
	const struct price *price;

	if (api_view(r, &t, e) || view_get(&t, a, STR(KEY_BILLING), billing_fields, &billing, e) < 0 ||
	    view_get(&t, a, key_make(a, KEY_PRICES, v->name, STR_NONE, STR_NONE), price_history_fields, &history, e) < 0)
		return -1;
	if ((price = price_on(&history, today))) {
		v->price = price_format(a, price->running);
		v->stopped_price = price_format(a, price->stopped);
		v->currency = currency_on(&billing, today).code;
	}
	return 0;
}

static int packages(struct req *r, struct packages *all, struct err *e)
{
	auto_view t = { 0 };

	*all = (struct packages){ 0 };
	return cloud_owns(r, e) || view_begin(cloud_of(r)->view, &t, e) ||
	       view_list(&t, &r->arena, STR("p/"), package_fields, sizeof(*all->v), all, e) ? -1 : 0;
}

/* All that the query says must be so; texts may have stars. */
static bool package_wanted(struct req *r, const struct package_view *v)
{
	const struct { const char *name; struct str is; } texts[] = { { "name", v->name }, { "version", v->version }, { "group", v->group } };
	const struct { const char *name; int64_t is; } numbers[] = { { "memory", v->memory }, { "disk", v->disk }, { "swap", v->swap },
		{ "lwps", v->lwps }, { "vcpus", v->vcpus } };
	struct str want;
	int64_t n;

	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		if ((want = req_query(r, texts[i].name)).p && !pattern_match(want, texts[i].is))
			return false;
	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		if ((want = req_query(r, numbers[i].name)).p && (!str_to_i64(want, &n) || n != numbers[i].is))
			return false;
	return true;
}

int cloud_package_list(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(4 << 20);
	struct packages all;
	struct package_views views;

	if (packages(r, &all, e))
		return -1;
	views = (struct package_views){ arena_new_n(&r->arena, struct package_view, all.n), 0 };
	for (size_t i = 0; i < all.n; i++) {
		views.v[views.n] = view_of(&r->arena, &all.v[i]);
		if (price_add(r, &views.v[views.n], e))
			return -1;
		views.n += package_wanted(r, &views.v[views.n]);
	}
	json_encode_list(&b, package_view_fields, sizeof(*views.v), &views);
	return buf_ok(&b) ? cloud_reply(r, 200, buf_as_str(&b), e) : err_set(e, EOVERFLOW, "the answer is too long");
}

int cloud_package_find(struct req *r, struct str ref, struct package *out, struct err *e)
{
	struct packages all;

	if (packages(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		*out = all.v[i];
		if (str_eq(ref, out->name) || str_eq(ref, out->id) || str_eq(ref, package_public_id(&r->arena, out)))
			return 0;
	}
	return err_set(e, ENOENT, "package %.*s does not exist", STR_ARG(str_head(ref, 64)));
}

int cloud_package_get(struct req *r, struct err *e)
{
	struct package_view v;
	struct package p;

	if (cloud_package_find(r, req_var(r, "name"), &p, e))
		return -1;
	v = view_of(&r->arena, &p);
	return price_add(r, &v, e) ?: cloud_reply_object(r, package_view_fields, &v, e);
}
