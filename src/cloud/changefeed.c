/* GET /:account/changefeed: the account's container events, as messages on a WebSocket. */
#include "cloud/machine.h"

#include "api/auth/access.h"
#include "base/budget.h"
#include "base/clock.h"
#include "codec/json_format.h"
#include "codec/rec.h"
#include "http/websocket.h"
#include "os/fd.h"
#include "store/event.h"
#include "store/view_records.h"

#include <errno.h>

#define SUBSCRIPTION_MAX (64 << 10)
#define BATCH_BYTES      (256 << 10)
#define POLL_MS          250
#define STALL_MS         30000

struct subscription {
	struct str resource;
	struct strs parts, vms;
};

static const struct field subscription_fields[] = {
	FIELD(0, subscription, resource, "resource", 0),
	FIELD(0, subscription, parts, "subResources", 0),
	FIELD(0, subscription, vms, "vms", 0),
	FIELD_END,
};

struct feed {
	struct req *r;
	struct conn *conn;
	struct websocket frames;
	struct buf in, out;
	struct buf next; /* the key from which events have not been read */
	struct subscription wanted;
};

static void frame_add(struct feed *f, enum websocket_op op, struct str payload)
{
	unsigned char head[WEBSOCKET_HEAD_MAX];

	buf_add(&f->out, head, websocket_head(head, op, payload.n));
	buf_str(&f->out, payload);
}

static int subscribe(struct feed *f, struct str piece, struct err *e)
{
	struct arena *a = &f->r->arena;

	buf_str(&f->in, piece);
	if (f->wanted.resource.n || !buf_ok(&f->in))
		return err_set(e, EINVAL, "send one subscription of at most 64 KiB");
	if (f->frames.left || f->frames.in_message)
		return 0;
	if (json_decode(a, arena_str(a, buf_as_str(&f->in)), subscription_fields, &f->wanted, e))
		return -1;
	return str_is(f->wanted.resource, "vm") ? 0 : err_set(e, EINVAL, "resource must be vm");
}

static int frames_take(struct feed *f, unsigned char *p, size_t n, struct err *e)
{
	struct str piece;
	int op;

	while ((op = websocket_next(&f->frames, &p, &n, &piece, e)) != WEBSOCKET_MORE) {
		if (op < 0 || (op == WEBSOCKET_DATA && subscribe(f, piece, e)))
			return -1;
		if (op == WEBSOCKET_CLOSE)
			return err_set(e, EPIPE, "closed by the client");
		if (op == WEBSOCKET_PING)
			frame_add(f, WEBSOCKET_PONG, piece);
	}
	return 0;
}

/* The sub-resource that an event changes; empty if none. */
static struct str part_of(const struct event *ev)
{
	static const char *const parts[][2] = {
		{ "create", "state" }, { "start", "state" },      { "die", "state" },
		{ "rename", "alias" }, { "move", "server_uuid" }, { "destroy", "destroyed" },
	};
	const struct str *edited = pairs_get(&ev->attributes, STR(INSTANCE_EDITED));

	if (str_is(ev->type, "network") && str_ends(ev->action, STR("connect")))
		return STR("nics");
	if (!str_is(ev->type, "container"))
		return STR_NONE;
	if (str_is(ev->action, "pause") || str_is(ev->action, "unpause") ||
	    str_is(ev->action, "stop") || str_starts(ev->action, STR("health_status")))
		return STR("condition");
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		if (str_is(ev->action, parts[i][0]))
			return str_of(parts[i][1]);
	return edited ? *edited : STR_NONE;
}

static int event_publish(struct feed *f, struct view_txn *t, struct str record, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf message = BUF_INIT(CLOUD_REPLY_MAX);
	struct event ev = { 0 };
	struct str part, uuid;
	const struct str *id;
	struct machine m;

	if (rec_decode(&a, record, event_fields, &ev, e))
		return -1;
	part = part_of(&ev);
	id = str_is(ev.type, "network") ? pairs_get(&ev.attributes, STR("container")) : &ev.id;
	if (!str_eq(ev.account, who(f->r)->login) || !id || !part.n ||
	    !strs_has(&f->wanted.parts, part))
		return 0;
	uuid = uuid_of_id(&a, *id);
	if (f->wanted.vms.n && !strs_has(&f->wanted.vms, uuid))
		return 0;
	if (machine_load(t, &a, key_make(&a, KEY_CONTAINER, ev.account, *id), &m, e))
		return -1;
	if (!machine_is_visible(f->r, t, &m))
		return 0;
	json_printf(&message,
	            "{'changedResourceId':'%.*s','published':'%lld','resourceState':'%s',"
	            "'changeKind':{'resource':'vm','subResources':['%.*s']}",
	            STR_ARG(uuid), (long long)(ev.time.ns / NS_PER_MS),
	            m.c.id.n ? machine_state(&m) : "deleted", STR_ARG(part));
	if (m.c.id.n) {
		json_printf(&message, ",'resourceObject':");
		machine_encode(&message, &a, &m, false);
	}
	buf_char(&message, '}');
	frame_add(f, WEBSOCKET_TEXT, buf_as_str(&message));
	return 0;
}

static int events_read(struct feed *f, struct err *e)
{
	auto_view t = { 0 };
	int rc = 0;

	if (api_view(f->r, &t, e) || api_reauthenticate(f->r, &t, e))
		return -1;
	auto_records s = view_keys_from(&t, STR(KEY_EVENT "/"), buf_as_str(&f->next), e);

	if (s.failed)
		return -1;
	while (rc == 0 && f->wanted.resource.n && f->out.n < BATCH_BYTES && view_keys_next(&s)) {
		rc = event_publish(f, &t, s.val, e);
		f->next.n = 0;
		buf_printf(&f->next, "%.*s+", STR_ARG(s.key));
	}
	return rc;
}

static int flush(struct feed *f, struct err *e)
{
	size_t n = f->out.n;

	f->out.n = 0;
	f->conn->timeout_ms = STALL_MS;
	return n ? conn_write_all(f->conn, f->out.p, n, e) : 0;
}

static int client_read(struct feed *f, struct err *e)
{
	unsigned char bytes[1024];
	ssize_t n;

	budget_rest();
	if (!f->conn->ops->pending(f->conn) && !fd_readable(f->conn->fd, POLL_MS))
		return 0;
	n = f->conn->ops->read(f->conn, bytes, sizeof bytes, e);
	return n > 0 ? frames_take(f, bytes, (size_t)n, e)
	             : err_set(e, EPIPE, "the client has gone");
}

int cloud_changefeed(struct req *r, struct err *e)
{
	struct feed f = { .r = r,
		          .in = BUF_INIT(SUBSCRIPTION_MAX),
		          .out = BUF_INIT(CLOUD_REPLY_MAX),
		          .next = BUF_INIT(TXN_KEY_MAX) };
	auto_view t = { 0 };
	struct str accept, ahead, first;
	const char *status;

	if (websocket_check(&r->arena, &r->head, &accept, e) || api_view(r, &t, e))
		return -1;
	first = event_key(&r->arena, view_revision(&t) + 1, 0);
	view_end(&t);
	f.conn = reply_websocket(r, accept, &ahead, e);
	if (!f.conn)
		return -1;
	buf_str(&f.next, first);
	if (frames_take(&f, (unsigned char *)arena_cstr(&r->arena, ahead), ahead.n, e) == 0)
		while (events_read(&f, e) == 0 && flush(&f, e) == 0 && client_read(&f, e) == 0)
			;
	status = e->code == EPIPE ? "\x03\xe8" : "\x03\xf0"; /* 1000 normal, 1008 refused */
	frame_add(&f, WEBSOCKET_CLOSE, arena_printf(&r->arena, "%s%.120s", status, e->msg));
	flush(&f, e);
	conn_free(f.conn);
	buf_release(&f.in);
	buf_release(&f.out);
	buf_release(&f.next);
	return 0;
}
