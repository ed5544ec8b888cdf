/* /triton/v1/audit: the audit logs of all nodes as one, and their settings. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "audit/line.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "codec/json.h"

#include <errno.h>
#include <poll.h>

#define ASK_MS     3000
#define SILENCE_MS 30000 /* a node may search for so long without a result */
#define FILTER_MAX 256
#define SEND_MIN   (16 << 10)

/* One node's lines, newest first. A worker may send anything, so each is selected again here. */
struct source {
	struct audit_query query;
	int fd;
	char *in; /* AUDIT_LINE_MAX bytes */
	struct str unread;
	struct buf line;
	int64_t time_ns;   /* of `line`; 0: it has no more */
	struct str failed; /* why some of its lines are missing */
};

DEFINE_LIST(sources, struct source);

/* --- the query --- */

static int time_of(struct req *r, const char *name, int64_t *out, struct err *e)
{
	struct str text = req_query(r, name);

	if (!text.n)
		return 0;
	if (!clock_parse_until(text, out))
		return err_set(e, EINVAL,
		               "%s \"%.*s\" is neither a time such as 2027-01-05T09:30:00Z nor a "
		               "duration such as 2h",
		               name, STR_ARG(str_head(text, 40)));
	if (*out < 1)
		*out = 1;
	return 0;
}

static int query_of(struct req *r, struct audit_query *q, struct err *e)
{
	const struct principal *p = who(r);

	*q = (struct audit_query){ .account = req_query(r, "account"),
		                   .tenant = !p->operator_,
		                   .event = req_query(r, "event"),
		                   .match = req_query(r, "match") };
	if (time_of(r, "since", &q->since_ns, e) || time_of(r, "until", &q->until_ns, e) ||
	    req_query_i64(r, "limit", 100, &q->limit, e) ||
	    (q->account.n && account_login_check(q->account, e)))
		return -1;
	if (q->limit < -1)
		return err_set(e, EINVAL, "limit must be a number of lines, or -1 for all");
	if (q->event.n && !audit_is_event(q->event))
		return err_set(e, EINVAL, "there is no event \"%.*s\"; use " AUDIT_EVENTS,
		               STR_ARG(str_head(q->event, 40)));
	if (q->match.n > FILTER_MAX)
		return err_set(e, EINVAL, "match is longer than %d bytes", FILTER_MAX);
	if (!q->tenant)
		return 0;
	if (q->account.n && !str_eq(q->account, p->login))
		return err_set(e, EPERM, "only an operator may name another account");
	q->account = p->login;
	if (q->since_ns < p->account->created.ns) /* somebody else may have had this login */
		q->since_ns = p->account->created.ns;
	return 0;
}

static int nodes_of(struct req *r, struct nodes *out, struct err *e)
{
	if (!req_query(r, "node").n)
		return api_nodes(r, out, e);
	*out = (struct nodes){ arena_new(&r->arena, struct node), 1 };
	return admin_node_named(r, req_query(r, "node"), out->v, e);
}

/* --- one node --- */

static int source_open(struct req *r, struct source *s, const struct node *n, struct err *e)
{
	if (!str_eq(n->id, api_of(r)->node_id)) {
		if (node_is_lost(n))
			return err_set(e, EAGAIN, "it is lost");
	}
	s->in = arena_alloc(&r->arena, AUDIT_LINE_MAX);
	s->fd = api_stream(r, n->id, OP_AUDIT, audit_query_fields, &s->query, ASK_MS, e);
	return s->fd < 0 ? -1 : 0;
}

static int source_read(struct source *s, int64_t until_ms, struct str *line, struct err *e)
{
	struct str rest;

	while (!str_cut(s->unread, '\n', line, &rest)) {
		struct pollfd p = { .fd = s->fd, .events = POLLIN };
		int64_t left_ms = until_ms - clock_mono_ms();
		ssize_t got;

		if (s->unread.n)
			memmove(s->in, s->unread.p, s->unread.n);
		budget_rest();
		if (left_ms <= 0 || poll(&p, 1, (int)left_ms) != 1)
			return err_set(e, ETIMEDOUT, "it did not respond in time");
		got = read(s->fd, s->in + s->unread.n, AUDIT_LINE_MAX - s->unread.n);
		if (got <= 0)
			return err_set(e, EIO, "its search broke off; see `triton log` there");
		s->unread = str_make(s->in, s->unread.n + (size_t)got);
	}
	s->unread = rest;
	return 0;
}

static int source_advance(struct source *s, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SILENCE_MS;
	struct str line;

	s->time_ns = 0;
	do {
		if (source_read(s, until_ms, &line, e))
			return -1;
		budget_work();
	} while (line.n && !audit_select(&s->query, line, &s->line));
	if (line.n)
		audit_time_of(buf_as_str(&s->line), &s->time_ns);
	return 0;
}

/* The error of a connection may name addresses, which are not for tenants. */
static void source_fail(struct req *r, struct source *s, const struct err *why)
{
	s->failed = s->query.tenant ? STR("it is not available")
	                            : arena_str(&r->arena, str_of(why->msg));
}

/* --- all of them --- */

static struct source *newest_of(const struct sources *all)
{
	struct source *newest = NULL;

	for (struct source *s = all->v; s < all->v + all->n; s++)
		if (s->time_ns > (newest ? newest->time_ns : 0))
			newest = s;
	return newest;
}

static int send_pending(struct req *r, struct buf *pending, size_t least, struct err *e)
{
	if (pending->n < least)
		return 0;
	if (reply_write(r, pending->p, pending->n, e))
		return -1;
	pending->n = 0;
	return 0;
}

static int send_merged(struct req *r, const struct sources *all, int64_t limit, struct err *e)
{
	struct buf *pending = reply_buf(r, SEND_MIN + AUDIT_LINE_MAX);
	struct source *s;
	struct err why;

	if (reply_begin(r, 200, "application/x-ndjson", e))
		return -1;
	for (s = all->v; s < all->v + all->n; s++)
		if (!s->failed.n && source_advance(s, &why))
			source_fail(r, s, &why);
	for (int64_t n = 0; n != limit && (s = newest_of(all)); n++) {
		buf_str(pending, buf_as_str(&s->line));
		if (send_pending(r, pending, SEND_MIN, e))
			return -1;
		if (source_advance(s, &why))
			source_fail(r, s, &why);
	}
	for (s = all->v; s < all->v + all->n; s++) {
		if (!s->failed.n)
			continue;
		json_encode(pending, audit_gap_fields,
		            &(struct audit_gap){ s->query.node, s->failed });
		buf_char(pending, '\n');
		if (send_pending(r, pending, SEND_MIN, e))
			return -1;
	}
	return send_pending(r, pending, 0, e) ? -1 : reply_end(r, e);
}

int admin_audit(struct req *r, struct err *e)
{
	struct nodes nodes = { 0 };
	struct audit_query q;
	struct sources all;
	struct err why;
	int rc;

	if (query_of(r, &q, e) || nodes_of(r, &nodes, e))
		return -1;
	all = (struct sources){ arena_new_n(&r->arena, struct source, nodes.n), nodes.n };
	for (size_t i = 0; i < all.n; i++) {
		all.v[i] = (struct source){ .query = q, .fd = -1 };
		all.v[i].query.node = nodes.v[i].name;
		if (source_open(r, &all.v[i], &nodes.v[i], &why))
			source_fail(r, &all.v[i], &why);
	}
	rc = send_merged(r, &all, q.limit, e);
	for (size_t i = 0; i < all.n; i++) {
		fd_close(&all.v[i].fd);
		buf_release(&all.v[i].line);
	}
	return rc;
}

/* It does nothing but have its line written: sshd's clients reach no API otherwise. */
int admin_audit_ssh(struct req *r, struct err *e)
{
	if (!who(r)->local)
		return err_set(e, EPERM, "only `triton ssh-command` on this node reports sessions");
	if (str_find(req_query(r, "command"), ' ') >= 0)
		return err_set(e, EINVAL, "command must be a name without arguments");
	return reply_empty(r, req_query_bool(r, "refused") ? 403 : 204, e);
}

int admin_audit_syslog(struct req *r, struct err *e)
{
	struct audit_syslog in = { 0 };

	if (req_json(r, audit_syslog_fields, &in, e) ||
	    api_command(r, CMD_AUDIT_SYSLOG, by_name_fields, &(struct by_name){ in.url }, NULL,
	                NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
