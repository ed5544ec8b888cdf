/* The routes of `triton sync`. With POST /triton/binds/sync, the connection becomes a session of
 * volume/sync/protocol.h. */
#include "docker/docker.h"

#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/project/projects.h"
#include "api/project/tree.h"
#include "model/volume/binds.h"

#include <errno.h>

struct client {
	struct conn *conn;
	struct str ahead; /* what came with the request */
};

static ssize_t client_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct client *c = ctx;
	struct str part = str_head(c->ahead, n);

	if (!part.n)
		return c->conn->ops->read(c->conn, p, n, e);
	memcpy(p, part.p, part.n);
	c->ahead = str_drop(c->ahead, part.n);
	return (ssize_t)part.n;
}

static int client_write(void *ctx, struct str bytes, struct err *e)
{
	return conn_write_all(((struct client *)ctx)->conn, bytes.p, bytes.n, e);
}

/* While the tree has one part, a failure to open that is the answer to the request. */
static int tree_check(struct tree_session *s, bool create, struct err *e)
{
	struct tree_route top;
	struct volumes others;

	if ((create && tree_check_account(s->r, e)) || project_volumes_read(s->r, &others, e))
		return -1;
	if (others.n && !create)
		return 0;
	if (tree_route(s, STR("/"), create, &top, e))
		return others.n ? 0 : -1;
	return top.part ? 0
	                : err_set(e, ENOENT, "account %.*s " BIND_TREE_ABSENT,
	                          STR_ARG(who(s->r)->login));
}

int binds_sync(struct req *r, struct err *e)
{
	struct client client = { 0 };
	auto_sync_stream stream = { .in = { client_read, &client }, .write = client_write };
	auto_tree_session s = { .r = r };
	struct err why;

	if (bind_tree_authorize(r, "syncfiles", e) ||
	    (!req_query_bool(r, "lazy") && tree_check(&s, req_query_bool(r, "create"), e)) ||
	    !(client.conn = reply_take(r, "application/octet-stream", &client.ahead, e)))
		return -1;
	client.conn->timeout_ms = -1;
	if (tree_relay(&s, &stream, &why))
		sync_send(&stream, &(struct sync_message){ SYNC_END, .data = str_of(why.msg) }, e);
	conn_free(client.conn);
	return 0;
}

/* The folders that lead to the data of a project which the caller may write. */
int binds_folders(struct req *r, struct err *e)
{
	static const struct field fields[] = { FIELD(0, pair, key, "name", 0),
		                               FIELD(0, pair, val, "folder", 0), FIELD_END };
	auto_tree_session s = { .r = r };
	struct pairs own = { 0 };
	auto_view t = { 0 };
	struct err refused;

	if (bind_tree_authorize(r, "syncfiles", e) || tree_folders_read(&s, e) ||
	    api_view(r, &t, e))
		return -1;
	for (const struct pair *it = s.folders.v; it < s.folders.v + s.folders.n; it++)
		if (project_authorize(r, &t, it->key, &refused) == 0)
			pairs_add(&r->arena, &own, it->key, it->val);
	view_end(&t);
	return reply_array(r, fields, sizeof *own.v, &own, e);
}
