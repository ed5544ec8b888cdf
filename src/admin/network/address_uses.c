/* GET /triton/v1/addresses/ADDRESS: who had an address of a pool, or with ?port= that source port
 * of a node. The newest first. */
#include "admin/account/accounts.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "model/network/port_block.h"
#include "store/network/address_use.h"
#include "store/view_records.h"

#include <errno.h>

struct search {
	struct view_txn t;
	struct arena *a;
	struct ip ip;
	struct str text; /* in its usual form */
	int64_t at_ns;   /* 0: any time */
	int64_t port;    /* 0: none was given */
	struct address_uses found;
};

/* A time is given to the second, and means all of it. */
static void consider(struct search *s, struct address_use use)
{
	int64_t until_ns = use.until.ns ?: INT64_MAX;

	if (!str_eq(s->text, s->ip.family == 6 ? use.ip6 : use.ip) ||
	    until_ns < agreed_now_ns() - ADDRESS_USE_DAYS * NS_PER_DAY ||
	    (s->at_ns && (use.since.ns - NS_PER_SECOND >= s->at_ns || until_ns < s->at_ns)))
		return;
	rec_copy(s->a, address_use_fields, &use, &use);
	ARENA_APPEND(s->a, &s->found, use);
}

static int past_read(struct search *s, struct err *e)
{
	struct str prefix = s->ip.family == 6 ? STR(KEY_ADDRESS_USE "/")
	                                      : key_prefix(s->a, KEY_ADDRESS_USE, s->text);
	auto_records all = view_records(&s->t, prefix, address_use_fields, e);
	struct address_use use;

	while (RECORDS_NEXT(&all, &use))
		consider(s, use);
	return all.failed ? -1 : 0;
}

static int present_read(struct search *s, struct err *e)
{
	auto_records all = view_records(&s->t, STR(KEY_POOL "/"), pool_fields, e);
	struct pool p;

	while (RECORDS_NEXT(&all, &p)) {
		char text[IP_TEXT_MAX];
		struct address_use use;
		struct pool_range r[2];
		int64_t index;
		int held;

		if (pool_parse(&p, r, e))
			return -1;
		index = pool_range_index(&r[s->ip.family == 6], s->ip);
		if (index < 0)
			continue;
		held = address_use_now(object_tree_of(&s->t, s->a), &p,
		                       ip_format(ip_plus(r[0].first, (uint32_t)index), text), &use,
		                       e);
		if (held < 0)
			return -1;
		if (held)
			consider(s, use);
	}
	return all.failed ? -1 : 0;
}

static int ports_read(struct search *s, struct str prefix, struct err *e)
{
	auto_records all = view_records(&s->t, prefix, port_use_fields, e);
	struct port_use use;

	while (s->port && RECORDS_NEXT(&all, &use)) {
		int64_t last = use.first + use.ports - 1;
		struct address_use found = { .account = use.account,
			                     .account_id = use.account_id,
			                     .kind = STR("ports"),
			                     .since = use.since,
			                     .until = use.until,
			                     .node = use.node_name };

		if (s->port < use.first || s->port > last || !strs_has(&use.addresses, s->text))
			continue;
		*(s->ip.family == 6 ? &found.ip6 : &found.ip) = s->text;
		found.name = arena_printf(&all.a, "%d-%d", (int)use.first, (int)last);
		consider(s, found);
	}
	return all.failed ? -1 : 0;
}

int admin_address_uses(struct req *r, struct err *e)
{
	struct str address = req_var(r, "address"), at = req_query(r, "at");
	struct str port = req_query(r, "port");
	struct search s = { .a = &r->arena };
	struct address_uses newest_first = { 0 };
	char text[IP_TEXT_MAX];
	int rc;

	if (!ip_parse(address, &s.ip))
		return err_set(e, EINVAL, "\"%.*s\" is not an IP address",
		               STR_ARG(str_head(address, 64)));
	if (at.p && (!clock_parse_until(at, &s.at_ns) || s.at_ns <= 0))
		return err_set(e, EINVAL,
		               "\"%.*s\" is not a time such as 2027-01-05T09:30:00Z, or 2h for two "
		               "hours ago",
		               STR_ARG(str_head(at, 64)));
	if (port.p && (!str_to_i64(port, &s.port) || s.port < 1 || s.port > UINT16_MAX))
		return err_set(e, EINVAL, "\"%.*s\" is not a port from 1 to 65535",
		               STR_ARG(str_head(port, 64)));
	s.text = ip_format(s.ip, text);
	rc = api_view(r, &s.t, e) || past_read(&s, e) || ports_read(&s, STR(KEY_PORT_USE "/"), e) ||
	     present_read(&s, e) || ports_read(&s, STR(KEY_PORT_BLOCK "/"), e);
	view_end(&s.t);
	for (size_t i = s.found.n; i-- > 0;)
		ARENA_APPEND(s.a, &newest_first, s.found.v[i]);
	return rc ? -1 : reply_array(r, address_use_fields, sizeof *s.found.v, &newest_first, e);
}
