/* GET /triton/v1/containers and /triton/v1/events: those of all accounts, in brief. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "base/clock.h"
#include "codec/json_format.h"
#include "codec/rec.h"
#include "store/view_records.h"

#define REPLY_MAX  (64 << 20)
#define EVENTS_MAX 1000

int admin_containers(struct req *r, struct err *e)
{
	struct buf *b = reply_buf(r, REPLY_MAX);
	struct containers all = { 0 };

	if (api_list(r, STR(KEY_CONTAINER "/"), container_brief_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct container *c = all.v; c < all.v + all.n; c++)
		json_printf(json_array_next(b),
		            "{'id':'%.*s','name':'%.*s','account':'%.*s','node':'%.*s',"
		            "'state':'%s','package':'%.*s','memory':%lld}",
		            STR_ARG(c->id), STR_ARG(c->name), STR_ARG(c->account), STR_ARG(c->node),
		            container_status_name(c->status), STR_ARG(c->resources.package),
		            (long long)c->resources.memory);
	return reply_json(r, 200, json_array_end(b), e);
}

static void event_write(struct buf *b, struct event ev)
{
	char time[RFC3339_MAX];
	struct str command;

	if (str_starts(ev.action, STR("exec_"))) /* a tenant's command line may hold secrets */
		str_cut(ev.action, ':', &ev.action, &command);
	json_printf(b,
	            "{'time':'%s','account':'%.*s','type':'%.*s','action':'%.*s','id':'%.*s',"
	            "'name':'%.*s'}",
	            clock_rfc3339(ev.time.ns, time).p, STR_ARG(ev.account), STR_ARG(ev.type),
	            STR_ARG(ev.action), STR_ARG(ev.id),
	            STR_ARG(pairs_value(&ev.attributes, "name")));
}

/* The newest come first. */
int admin_events(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct buf *b = reply_buf(r, REPLY_MAX);
	bool hide_probes = req_query_bool(r, "hide-probes");
	int rc = 0;

	if (api_view(r, &t, e))
		return -1;
	auto_records s = view_keys_down(&t, STR(KEY_EVENT "/"), STR(KEY_EVENT "/~"), e);

	if (s.failed)
		return -1;
	for (int n = 0; rc == 0 && n < EVENTS_MAX && view_keys_next(&s);) {
		struct event ev = { 0 };

		rc = rec_decode(&s.a, s.val, event_fields, &ev, e);
		if (rc || (hide_probes && ev.probe))
			continue;
		event_write(json_array_next(b), ev);
		n++;
	}
	view_records_end(&s);
	view_end(&t);
	return rc ? -1 : reply_json(r, 200, json_array_end(b), e);
}
