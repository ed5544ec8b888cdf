/* GET /triton/v1/containers and /triton/v1/events: those of all accounts, in brief. */
#include "admin/routes.h"

#include "admin/handler.h"
#include "codec/json_format.h"
#include "codec/rec.h"

#define REPLY_MAX  (64 << 20)
#define EVENTS_MAX 1000

int admin_containers(struct req *r, struct err *e)
{
	struct buf *b = reply_buf(r, REPLY_MAX);
	struct containers all = { 0 };

	if (api_list(r, STR(KEY_CONTAINER "/"), container_brief_fields, sizeof *all.v, &all, e))
		return -1;
	buf_char(b, '[');
	for (const struct container *c = all.v; c < all.v + all.n; c++)
		json_printf(b,
		            "%s{'id':'%.*s','name':'%.*s','account':'%.*s','node':'%.*s',"
		            "'state':'%s','package':'%.*s','memory':%lld}",
		            c > all.v ? "," : "", STR_ARG(c->id), STR_ARG(c->name),
		            STR_ARG(c->account), STR_ARG(c->node), container_status_name(c->status),
		            STR_ARG(c->resources.package), (long long)c->resources.memory);
	buf_char(b, ']');
	return reply_json(r, 200, b, e);
}

struct event_row {
	struct field_time time;
	struct str account, type, action, id, name;
};

static const struct field event_row_fields[] = {
	FIELD(0, event_row, time, "time", 0),
	FIELD(0, event_row, account, "account", 0),
	FIELD(0, event_row, type, "type", 0),
	FIELD(0, event_row, action, "action", 0),
	FIELD(0, event_row, id, "id", 0),
	FIELD(0, event_row, name, "name", 0),
	FIELD_END,
};

static int event_write(struct buf *b, struct str record, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct event ev = { 0 };
	struct str command;

	if (rec_decode(&a, record, event_fields, &ev, e))
		return -1;
	if (str_starts(ev.action, STR("exec_"))) /* a tenant's command line may hold secrets */
		str_cut(ev.action, ':', &ev.action, &command);
	json_encode(b, event_row_fields,
	            &(struct event_row){ ev.time, ev.account, ev.type, ev.action, ev.id,
	                                 pairs_value(&ev.attributes, "name") });
	return 0;
}

static bool is_probe(struct str record)
{
	static const struct field probe_fields[] = { FIELD(8, event, probe, "probe", 0),
		                                     FIELD_END };
	auto_arena a = ARENA_INIT;
	struct event ev = { 0 };

	return rec_decode(&a, record, probe_fields, &ev, NULL) == 0 && ev.probe;
}

int admin_events(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct buf *b = reply_buf(r, REPLY_MAX);
	struct str *ring = arena_new_n(&r->arena, struct str, EVENTS_MAX), key, record;
	bool hide_probes = req_query_bool(r, "hide-probes");
	struct view_scan s;
	size_t n = 0;

	if (api_view(r, &t, e) || view_scan(&t, &s, STR(KEY_EVENT "/"), e))
		return -1;
	while (view_next(&s, &key, &record))
		if (!hide_probes || !is_probe(record))
			ring[n++ % EVENTS_MAX] = record;
	view_scan_end(&s);
	buf_char(b, '[');
	for (size_t i = 0; i < n && i < EVENTS_MAX; i++) {
		buf_puts(b, i ? "," : "");
		if (event_write(b, ring[(n - 1 - i) % EVENTS_MAX], e))
			return -1;
	}
	buf_char(b, ']');
	view_end(&t);
	return reply_json(r, 200, b, e);
}
