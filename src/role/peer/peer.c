#include "role/peer/peer.h"

#include "base/agreed_time.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/version.h"
#include "codec/hex.h"
#include "codec/crypto/pubkey.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "codec/crypto/seal.h"
#include "codec/crypto/x509.h"
#include "http/client.h"
#include "ipc/spawn.h"
#include "model/network/encryption.h"
#include "model/account/account.h"
#include "model/node/check.h"
#include "model/node/join.h"
#include "model/keys.h"
#include "model/node/node_kind.h"
#include "role/confine.h"
#include "role/front.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>

#define CONNECTIONS_MAX  4096
#define VIEW_TIMEOUT_MS  30000
#define DRAIN_MS         1000
#define DEAD_MS          10000                        /* bytes unacknowledged for so long: the link is broken */
#define THREAD_STACK     (192 << 10)                  /* a TLS handshake needs the most */
#define MOVED_MAX        (sizeof(((struct peer *)0)->moved) / sizeof(struct moved))
#define JOIN_BYTES       8192                         /* of a request to join, which anybody may send */
#define JOINS_AT_ONCE    8                            /* whose tokens the leader is asked about, in the operator's queue */
#define NOT_OURS         "this is not the certificate of a node of this data center"
#define JOIN_PUBLIC      1                            /* endpoint flag: answers without a node's certificate */
#define LEAVING_TOO      2                            /* endpoint flag: also to a node that was removed and is still in the log */
#define ANY_LINEAGE      4                            /* endpoint flag: it exchanges addresses only */
#define WORKERS_TOO      0x100                        /* endpoint flag: it tells nothing secret, or limits a worker by itself */

/* --- who is who ---------------------------------------------------------------------------------------- */

static bool met_find(struct peer *p, struct arena *a, struct str id, int64_t server, struct member *out)
{
	bool found = false;

	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < p->met_n && !found; i++) {
		const struct member *m = &p->met[i];

		found = id.n ? str_eq(m->id, id) : m->server == server;
		if (found)
			*out = (struct member){ arena_str(a, m->id), arena_str(a, m->address), m->server, false, STR_NONE, false, false };
	}
	pthread_mutex_unlock(&p->lock);
	return found;
}

/* Only used while this node's state is behind: who leads now may have joined after what we have. As soon as it is not, records say
 * who is a member. */
static void met_add(struct peer *p, const struct member *m)
{
	size_t i = 0;

	if (m->id.n >= 128 || m->address.n >= 128)
		return;
	pthread_mutex_lock(&p->lock);
	while (i < p->met_n && !str_eq(p->met[i].id, m->id))
		i++;
	if (i < MET_MAX) {
		memcpy(p->met_text[i][0], m->id.p, m->id.n);
		memcpy(p->met_text[i][1], m->address.p, m->address.n);
		p->met[i] = (struct member){ str_make(p->met_text[i][0], m->id.n), str_make(p->met_text[i][1], m->address.n), m->server, false, STR_NONE, false, false };
		if (i == p->met_n)
			p->met_n++;
	}
	pthread_mutex_unlock(&p->lock);
}

/* A node that got another address says so with each connection, and its certificate shows that it is the one. Its record follows, but only when the
 * leader has reached it: until then this counts, for as long as the record is the one of then. */
static void moved_add(struct peer *p, const struct node *n, struct str to)
{
	struct moved *m = NULL;

	if (!to.n || to.n >= sizeof m->to || n->address.n >= sizeof m->from || n->id.n >= sizeof m->id ||
	    (str_starts(to, STR("127.")) && !str_starts(n->address, STR("127."))))    /* it has none yet */
		return;
	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < MOVED_MAX && i < p->moved_n && !m; i++)
		if (str_is(n->id, p->moved[i].id))
			m = &p->moved[i];
	if (str_eq(to, n->address)) {                     /* as nearly always; or it is back */
		if (m)
			m->id[0] = '\0';
	} else {
		if (!m)
			m = &p->moved[p->moved_n++ % MOVED_MAX];
		snprintf(m->id, sizeof m->id, "%.*s", STR_ARG(n->id));
		snprintf(m->from, sizeof m->from, "%.*s", STR_ARG(n->address));
		snprintf(m->to, sizeof m->to, "%.*s", STR_ARG(to));
	}
	pthread_mutex_unlock(&p->lock);
}

static struct str address_of(struct peer *p, struct arena *a, const struct node *n)
{
	struct str at = n->address;

	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < MOVED_MAX && i < p->moved_n; i++) {
		const char *id = p->moved[i].id;      /* not str_is: gcc takes its test for NULL as a sign that `p` may be */

		if (str_eq(n->id, str_make(id, strlen(id))) && str_is(n->address, p->moved[i].from))
			at = arena_str(a, str_of(p->moved[i].to));
	}
	pthread_mutex_unlock(&p->lock);
	return at;
}

int members_list(struct peer *p, struct arena *a, struct member **v, size_t *n, struct err *e)
{
	auto_view t = { 0 };
	struct { struct node *v; size_t n; } all = { 0 };

	if (view_begin(p->view, &t, e) || view_list(&t, a, STR("d/"), node_fields, sizeof(struct node), &all, e))
		return -1;
	*v = arena_new_n(a, struct member, all.n);
	*n = all.n;
	for (size_t i = 0; i < all.n; i++)
		(*v)[i] = (struct member){ all.v[i].id, address_of(p, a, &all.v[i]), all.v[i].server, false, all.v[i].key, all.v[i].worker, false };
	return 0;
}

static int member_among(struct peer *p, struct view_txn *t, struct arena *a, struct str prefix, struct str id, int64_t server, struct member *out, struct err *e)
{
	struct { struct node *v; size_t n; } all = { 0 };

	if (view_list(t, a, prefix, node_fields, sizeof(struct node), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (id.n ? str_eq(all.v[i].id, id) : all.v[i].server == server) {
			*out = (struct member){ all.v[i].id, address_of(p, a, &all.v[i]), all.v[i].server, str_is(prefix, "D/"), all.v[i].key, all.v[i].worker, false };
			return out->address.n ? 1 : err_set(e, EHOSTUNREACH, "node %.*s has not said where it is reached", STR_ARG(all.v[i].name));
		}
	return 0;
}

int member_find(struct peer *p, struct arena *a, struct str id, int64_t server, struct member *out, struct err *e)
{
	auto_view t = { 0 };
	int rc;

	if (view_begin(p->view, &t, e))
		return -1;
	rc = member_among(p, &t, a, STR("d/"), id, server, out, e);
	if (rc == 0 && !id.n)
		rc = member_among(p, &t, a, STR("D/"), id, server, out, e);
	if (rc)
		return rc < 0 ? -1 : 0;
	if (!p->current && met_find(p, a, id, server, out))
		return 0;
	return err_set(e, ENOENT, "there is no such node");
}

/* Of a node that is a member, or was removed and is still linked. 1, 0 or -1 as view_get. */
static int node_record(struct view_txn *t, struct arena *a, struct str id, struct node *n, bool *leaving, struct err *e)
{
	int found = view_get(t, a, key_make(a, "d", id, STR_NONE, STR_NONE), node_fields, n, e);

	*leaving = found == 0;
	return found ? found : view_get(t, a, key_make(a, "D", id, STR_NONE, STR_NONE), node_fields, n, e);
}

bool peer_found(struct peer *p, struct arena *a, const struct member *m, const struct conn *c)
{
	auto_view t = { 0 };
	struct node n = { 0 };
	struct x509 cert;
	struct err ignored;
	bool leaving;

	if (view_begin(p->view, &t, &ignored) || node_record(&t, a, m->id, &n, &leaving, &ignored) != 1 || x509_parse(a, c->cert, &cert, &ignored) ||
	    !str_eq(n.key, hash_sha256_hex(a, cert.spki)))
		return false;
	moved_add(p, &n, m->address);
	return true;
}

/* The certificate is of our authority (but see role/peer/authority.c) and names a node; the node's record, where we have one, must know its key. */
static int member_of(struct req *r, struct member *out, struct err *e)
{
	struct peer *p = r->listener->ctx;
	struct arena *a = &r->arena;
	auto_view t = { 0 };
	struct x509 cert;
	struct node n = { 0 };
	bool leaving, certified;
	int found;

	if (r->conn->cert.n == 0)
		return err_set(e, EACCES, "only nodes of this data center come in here");
	if (x509_parse(a, r->conn->cert, &cert, e))
		return -1;
	if (!(str_is(cert.subject_ou, "node") || str_is(cert.subject_ou, WORKER_UNIT)) || !x509_in_time(&cert, clock_wall_ns() / 1000000000))
		return err_set(e, EACCES, NOT_OURS);
	certified = peer_is_certified(r, &cert);
	if (view_begin(p->view, &t, e))
		return -1;
	found = node_record(&t, a, cert.subject_cn, &n, &leaving, e);
	if (found < 0)
		return -1;
	out->leaving = found == 0 && p->current;      /* for REMOVED_HEADER */
	if (!certified && !(found && peer_is_behind(&t, n.id)))
		return err_set(e, EACCES, NOT_OURS);
	if (found == 0 && !p->current && !str_is(cert.subject_ou, WORKER_UNIT)) { /* a worker could claim any place in the log */
		*out = (struct member){ cert.subject_cn, req_header(r, "Triton-Address"), 0, false, STR_NONE, false, false };
		if (!str_to_i64(req_header(r, "Triton-Server"), &out->server))
			return err_set(e, EINVAL, "the node does not say who it is");
		met_add(p, out);
		return 0;
	}
	if (found == 0 || !str_eq(n.key, hash_sha256_hex(a, cert.spki)))
		return err_set(e, EACCES, "node %.*s is not a member of this data center (any more)", STR_ARG(cert.subject_cn));
	moved_add(p, &n, req_header(r, "Triton-Address"));
	*out = (struct member){ n.id, n.address, n.server, leaving, n.key, n.worker, certified };
	return 0;
}

/* The CA's signature alone makes this node give up its log only while it has no record to compare a key with. */
static int same_lineage(struct req *r, const struct member *m, struct err *e)
{
	struct peer *p = r->listener->ctx;
	auto_view t = { 0 };
	bool trusted = m->key.n || (view_begin(p->view, &t, e) == 0 && view_count(&t, STR("d/")) == 0);

	view_end(&t);
	return peer_check_lineage(p, req_header(r, LINEAGE_HEADER), trusted && peer_is_manager(p, m, r->conn), e);
}

/* Also on a rejection: that is how a voter that was removed after a recovery learns of it. */
static void response_headers(struct req *r, struct buf *b)
{
	const struct peer *p = r->listener->ctx;
	const struct member *m = r->principal;

	buf_printf(b, RECORDS_HEADER ": %d\r\n", triton_records);
	if (m && m->leaving)
		buf_puts(b, REMOVED_HEADER ": 1\r\n");
	if (p->lineage.n)
		buf_printf(b, LINEAGE_HEADER ": %.*s\r\n", STR_ARG(p->lineage));
}

static int authorize(struct req *r, struct err *e)
{
	struct member *m = arena_new(&r->arena, struct member);

	r->principal = m;
	if (r->endpoint && r->endpoint->flags & JOIN_PUBLIC)
		return 0;
	if (member_of(r, m, e)) {
		e->code = EACCES;
		return -1;
	}
	if (peer_check_release(r->listener->ctx, &r->arena, m->id, req_header(r, RECORDS_HEADER), e))
		return -1;
	if (m->leaving && !(r->endpoint && r->endpoint->flags & LEAVING_TOO))
		return err_set(e, EACCES, "node %.*s was removed from this data center", STR_ARG(m->id));
	if (!(r->endpoint && r->endpoint->flags & WORKERS_TOO) && peer_asker_is_worker(r))
		return err_set(e, EPERM, "node %.*s is a worker", STR_ARG(m->id));
	if (!(r->endpoint && r->endpoint->flags & ANY_LINEAGE) && same_lineage(r, m, e))
		return -1;
	return req_owner(r, STR_NONE, e);
}

/* --- joining ------------------------------------------------------------------------------------------- */

static int join_check(struct arena *a, const struct join_request *q, struct node_join *in, struct str *point, struct err *e)
{
	struct pubkey k = { .kind = PUBKEY_ECDSA, .curve = CURVE_P256 };
	int64_t apart = llabs(q->now.ns / 1000 - clock_wall_ns() / 1000) / 1000000;

	if (q->protocol != PEER_PROTOCOL)
		return err_set(e, EINVAL, "this node speaks protocol %d, the other one %lld: use versions of triton that are closer together",
		               PEER_PROTOCOL, (long long)q->protocol);
	if (apart > CLOCK_APART_S)
		return err_set(e, EINVAL, "the clocks are %lld seconds apart; set both by NTP and try again", (long long)apart);
	if (!hex_decode(a, q->point, point) || point->n != SEAL_POINT)
		return err_set(e, EINVAL, "the key of the machine is malformed");
	k.q = *point;
	in->token = q->token;
	in->named = q->named;
	in->system_image = q->system_image;
	in->node = (struct node){ .id = q->id, .name = q->name, .address = q->address, .version = q->version, .records = q->records,
		.key = hash_sha256_hex(a, pubkey_spki(a, &k)), .wireguard = q->can_encrypt ? STR(WIREGUARD_READY) : STR_NONE };
	return 0;
}

static int join_command(struct peer *p, struct arena *a, struct node_join *in, struct node_joined *out, struct err *e)
{
	struct command_call call = { .cmd = CMD_NODE_JOIN, .account = STR(OPERATOR_ACCOUNT),
		.payload = rec_encode_arena(a, node_join_fields, in) };
	struct command_done done = { 0 };
	struct ipc_call c = { .op = OP_COMMAND, .in_fields = command_call_fields, .in = &call, .out_fields = command_done_fields,
		.out = &done, .timeout_ms = 20000 };
	int rc;

	budget_rest();
	if (sem_timedwait(&p->joins, &(struct timespec){ .tv_sec = time(NULL) + 3 }))
		return err_set(e, EAGAIN, "too many machines ask to join; try again");
	rc = ipc_call(p->state, a, &c, e);
	sem_post(&p->joins);
	return rc ? -1 : rec_decode(a, done.payload, node_joined_fields, out, e);
}

static int join_take(struct req *r, struct err *e)
{
	struct peer *p = r->listener->ctx;
	struct arena *a = &r->arena;
	struct join_request q = { 0 };
	struct node_join in = { 0 };
	struct node_joined out = { 0 };
	struct ca_seal point = { 0 };
	struct credentials issued = { 0 };
	struct ipc_call c = { .op = OP_CA_SEAL, .in_fields = ca_seal_fields, .in = &point, .out_fields = credentials_fields, .out = &issued,
		.timeout_ms = 5000 };
	struct str body;
	int waits;

	if (p->worker)
		return err_set(e, EPERM, "this node is a worker; join at a manager");
	if (req_body(r, JOIN_BYTES, &body, e) || json_decode(a, body, join_request_fields, &q, e) || join_check(a, &q, &in, &point.point, e))
		return -1;
	waits = q.token.n ? 0 : peer_must_wait(r, &in.node, e);
	if (waits)
		return waits < 0 ? -1 : reply_text(r, 202, "application/json", STR("{}"), e);
	if (join_command(p, a, &in, &out, e) || ipc_call(p->serve, a, &c, e))
		return -1;
	log_info("a machine joined", L("node", out.node.id), L("name", out.node.name), L("address", out.node.address),
	         L("as", out.node.worker ? "worker" : "manager"));
	return reply(r, 200, join_answer_fields, &(struct join_answer){ .ca_pem = p->ca_pem, .sealed = hex_encode(a, issued.sealed),
	             .certificate = issued.certificate,
	             .server = out.node.server, .datacenter = out.cluster.name, .suffix = out.cluster.suffix, .name = out.node.name,
	             .lineage = p->lineage }, e);
}

/* --- links --------------------------------------------------------------------------------------------- */

static void link_options(int fd)
{
	int one = 1, dead = DEAD_MS, idle = 5, interval = 2, count = 3;

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &dead, sizeof dead);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
}

/* POST /link: what comes on this connection from now on is for our state role, frame by frame. */
static int link_take(struct req *r, struct err *e)
{
	struct peer *p = r->listener->ctx;
	const struct member *m = r->principal;
	struct link in = { .server = m->server, .node = arena_str(&r->arena, m->id), .worker = peer_has_worker_certificate(m, r->conn) };
	int pair[2];
	auto_fd ours = -1, theirs = -1;
	/* Asked, not told: an event that loses its descriptor would cost the whole channel. */
	struct ipc_call c = { .op = OP_LINK, .in_fields = link_fields, .in = &in, .fds = &theirs, .nfds = 1, .timeout_ms = 5000 };

	if (m->server == 0)
		return err_set(e, EAGAIN, "node %.*s has no place in the log yet; try again", STR_ARG(m->id));
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair))
		return err_sys(e, "make a socket pair");
	ours = pair[0];
	theirs = pair[1];
	link_options(r->conn->fd);
	if (ipc_call(p->state, &r->arena, &c, e))
		return -1;
	return reply_hijack(r, p->pump, "application/octet-stream", fd_take(&ours), -1, e);
}

/* The node that made the data center was given none, and after a power loss it has no record yet. */
int64_t peer_own_server(struct peer *p, struct arena *a)
{
	struct state_status status = { 0 };
	struct ipc_call c = { .op = OP_STATE_STATUS, .out_fields = state_status_fields, .out = &status, .timeout_ms = 2000 };
	struct err ignored;

	if (!p->server && ipc_call(p->state, a, &c, &ignored) == 0)
		p->server = status.server;
	return p->server;
}

/* Whoever has ever been a node can make a certificate with another's name. */
bool peer_has_key(struct arena *a, const struct conn *c, const struct member *m)
{
	struct x509 cert;

	return !m->key.n || (x509_parse(a, c->cert, &cert, &(struct err){ 0 }) == 0 && str_eq(m->key, hash_sha256_hex(a, cert.spki)));
}

int peer_request(struct peer *p, struct arena *a, const struct member *m, const char *path, struct http_client *c, struct http_head *head, struct err *e)
{
	struct str port, headers = arena_printf(a, "Connection: Upgrade\r\nUpgrade: tcp\r\nTriton-Server: %lld\r\nTriton-Address: %.*s\r\n" LINEAGE_HEADER ": %.*s\r\n" RECORDS_HEADER ": %d\r\n%s",
	                                        (long long)peer_own_server(p, a), STR_ARG(p->address), STR_ARG(p->lineage), triton_records, peer_authority_header().p);
	int64_t number;

	*c = (struct http_client){ .host = m->id, .tls = true, .trust = peer_trust(p, m), .identity = p->tls, .connect_ms = 3000, .stall_ms = 10000 };
	if (!host_port_cut(m->address, &c->address, &port) || !str_to_i64(port, &number))
		return err_set(e, EHOSTUNREACH, "node %.*s is at \"%.*s\", which is no HOST:PORT", STR_ARG(m->id), STR_ARG(m->address));
	c->port = (int)number;
	if (strcmp(path, "/link") == 0)               /* no client waits for it, and to begin again would add to the other's load */
		c->handshake_ms = DEAD_MS;
	if (http_request(c, "POST", str_of(path), headers, STR_NONE, head, e))
		return -1;
	if (!c->conn || !peer_has_key(a, c->conn, m))
		return err_set(e, EACCES, "who answers at %.*s has not the key of node %.*s", STR_ARG(m->address), STR_ARG(m->id));
	if (http_header(head, REMOVED_HEADER).n && peer_is_manager(p, m, c->conn))
		peer_told_removed(p);
	return peer_check_release(p, a, m->id, http_header(head, RECORDS_HEADER), e);
}

struct conn *peer_dial(struct peer *p, struct arena *a, const struct member *m, const char *path, struct str *ahead, struct err *e)
{
	struct http_client c;
	struct http_head head = { 0 };
	struct conn *conn = NULL;

	if (!m->server)                               /* if it still runs, it is of another data center with the same CA */
		return err_set_null(e, EHOSTUNREACH, "node %.*s was lost before this data center was restored from a backup", STR_ARG(m->id));
	if (peer_request(p, a, m, path, &c, &head, e) == 0 && peer_check_lineage(p, http_header(&head, LINEAGE_HEADER), peer_is_manager(p, m, c.conn), e) == 0) {
		if (head.status == 101)
			conn = http_client_take(&c, a, ahead);
		else if (head.status == 503)
			err_set(e, EAGAIN, "node %.*s at %.*s has too many connections; try again", STR_ARG(m->id), STR_ARG(m->address));
		else
			err_set(e, EACCES, "node %.*s at %.*s refuses us (status %d)", STR_ARG(m->id), STR_ARG(m->address), head.status);
	}
	http_client_release(&c);
	if (conn)
		link_options(conn->fd);
	return conn;
}

static int here(struct req *r, struct err *e)
{
	return reply_empty(r, 204, e);                /* authorize() has heard it */
}

struct opening {
	struct peer *peer;
	uint64_t     id;                              /* of the state role's request */
	struct arena a;
	struct link  to;                              /* in `a` */
};

/* By its record, or while our state is behind by what the log says of it; its certificate shows whether it is the one. */
static int opening_find(struct opening *o, struct arena *a, struct member *m, struct err *e)
{
	if (member_find(o->peer, a, STR_NONE, o->to.server, m, e) == 0)
		return 0;
	if (o->peer->current || !o->to.address.n)
		return -1;
	*m = (struct member){ o->to.node, o->to.address, o->to.server, false, STR_NONE, false, false };
	return 0;
}

static int link_connect(struct opening *o, struct arena *a, int *fd, struct err *e)
{
	struct member m;
	struct conn *conn;
	struct str ahead = STR_NONE;
	int pair[2];

	if (opening_find(o, a, &m, e))
		return -1;
	conn = peer_dial(o->peer, a, &m, "/link", &ahead, e);
	if (!conn)
		return -1;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair)) {
		conn_free(conn);
		return err_sys(e, "make a socket pair");
	}
	pump_add(o->peer->pump, conn, pair[0], -1, ahead, PUMP_BOTH);
	*fd = pair[1];
	return 0;
}

static void opening_free(struct opening *o)
{
	struct arena a = o->a;

	arena_release(&a);
	free(o);
}

static void *link_open(void *arg)
{
	struct opening *o = arg;
	auto_arena a = ARENA_INIT;
	struct err e = { 0 }, ignored;
	auto_fd fd = -1;

	if (link_connect(o, &a, &fd, &e))
		ipc_client_reply(o->peer->state, OP_LINK_OPEN, o->id, &e, NULL, NULL, NULL, 0, &ignored);
	else
		ipc_client_reply(o->peer->state, OP_LINK_OPEN, o->id, NULL, NULL, NULL, &fd, 1, &ignored);
	opening_free(o);
	return NULL;
}

int peer_thread(void *(*fn)(void *arg), void *arg, struct err *e)
{
	pthread_attr_t attr;
	pthread_t thread;
	int rc;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, THREAD_STACK);
	pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	rc = pthread_create(&thread, &attr, fn, arg);
	pthread_attr_destroy(&attr);
	return rc ? err_set(e, EAGAIN, "no thread could be started") : 0;
}

/* --- channels ------------------------------------------------------------------------------------------ */

static void peer_revision(struct peer *p, const struct revision *r)
{
	p->current = r->current;
	view_notify(p->view, r->n);
}

static void on_state_event(void *ctx, struct ipc_msg *m)
{
	struct peer *p = ctx;
	auto_arena a = ARENA_INIT;
	struct revision rev = { 0 };
	struct opening *o;
	struct err e, ignored;

	if (m->op == OP_REVISION && rec_decode(&a, m->body, revision_fields, &rev, &e) == 0) {
		agreed_time_set(rev.booted_ns, rev.alone);
		peer_revision(p, &rev);
	}
	if (m->op != OP_LINK_OPEN || m->kind != IPC_REQUEST)
		return;
	o = calloc(1, sizeof *o);
	if (!o)
		abort();
	o->peer = p;
	o->id = m->id;
	if (rec_decode(&o->a, arena_str(&o->a, m->body), link_fields, &o->to, &e) == 0 && peer_thread(link_open, o, &e) == 0)
		return;
	opening_free(o);
	ipc_client_reply(p->state, OP_LINK_OPEN, m->id, &e, NULL, NULL, NULL, 0, &ignored);
}

static void on_api_event(void *ctx, struct ipc_msg *m)
{
	struct peer *p = ctx;

	if (m->op == OP_REMOTE && m->kind == IPC_REQUEST)
		peer_remote(p, p->api, m);
	if (m->op == OP_BUCKET_SESSION && m->kind == IPC_REQUEST)
		peer_bucket(p, m);
	if (m->op == OP_DOOR_CONNECT && m->kind == IPC_REQUEST)
		peer_door_connect(p, m);
	if (m->op == OP_WAITING && m->kind == IPC_REQUEST) {
		auto_arena a = ARENA_INIT;
		struct str report = peer_waiting_report(p, &a);

		ipc_client_reply(p->api, m->op, m->id, NULL, NULL, &report, NULL, 0, &(struct err){ 0 });
	}
}

static void on_node_event(void *ctx, struct ipc_msg *m)
{
	struct peer *p = ctx;

	if (m->op == OP_REMOTE && m->kind == IPC_REQUEST)
		peer_remote(p, p->node, m);
	if (m->op == OP_FETCH && m->kind == IPC_REQUEST)
		peer_fetch(ctx, m);
}

static void on_serve_event(void *ctx, struct ipc_msg *m)
{
	struct peer *p = ctx;
	auto_arena a = ARENA_INIT;
	struct channel ch = { 0 };
	struct err e;
	int fd;

	if (m->op != OP_CHANNEL || rec_decode(&a, m->body, channel_fields, &ch, &e) || (fd = ipc_msg_take(m, 0)) < 0)
		return;
	if (ch.role == ROLE_STATE)
		ipc_client_arm(p->state, fd);
	else if (ch.role == ROLE_BLOB)
		ipc_client_arm(p->blob, fd);
	else if (ch.role == ROLE_NODE)
		ipc_client_arm(p->node, fd);
	else if (ch.role == ROLE_API)
		ipc_client_arm(p->api, fd);
	else
		close(fd);
}

/* --- starting ------------------------------------------------------------------------------------------ */

static const struct endpoint endpoints[] = {
	{ POST, "/join", join_take, JOIN_PUBLIC, "", NULL },
	{ POST, "/probe", peer_probe, JOIN_PUBLIC, "", NULL },
	{ POST, "/link", link_take, LEAVING_TOO | WORKERS_TOO, "", NULL },
	{ POST, "/call", peer_call, WORKERS_TOO, "", NULL },
	{ POST, "/share", peer_share, WORKERS_TOO, "", NULL },
	{ POST, "/here", here, ANY_LINEAGE | WORKERS_TOO, "", NULL },
	{ POST, "/peers", peer_list, ANY_LINEAGE | WORKERS_TOO, "", NULL },
	{ 0 }
};

/* A waiting machine asks every second, and so does `triton log -f` through another node. */
static bool is_routine(const struct req *r)
{
	return r->status == 202 || (r->taken && r->endpoint->fn == peer_call);
}

static int start(struct peer *p, char **argv, struct server **server, struct err *e)
{
	static struct arena a;
	unsigned uid = (unsigned)strtoul(argv[3], NULL, 10);
	struct listener l = { .name = "peer", .fd = spawn_fd("peer", 0), .endpoints = endpoints, .authorize = authorize, .headers = response_headers, .ctx = p,
		.quiet = is_routine };
	struct str key = front_file(&a, "key"), cert = front_file(&a, "cert");

	p->node_id = str_of(argv[2]);                 /* field by field: the pages of its tables stay untouched */
	p->server = strtoll(argv[4], NULL, 10);
	p->address = str_of(argv[5]);
	p->seed = str_of(argv[6]);
	p->lineage = str_of(argv[7]);
	p->yields = strcmp(argv[8], "1") == 0;
	p->ca_pem = front_file(&a, "ca");
	pthread_mutex_init(&p->lock, NULL);
	sem_init(&p->joins, 0, JOINS_AT_ONCE);
	p->tls = tls_identity_new(cert, key, e);
	secret_wipe((char *)key.p, key.n);
	if (!p->tls || peer_credentials_init(p, cert, e) || peer_authority_init(p, cert, e))
		return err_wrap(e, "the node's certificate");
	tls_identity_resume_sessions(p->tls);
	l.tls = p->tls;
	p->names = resolver_files_read(&a);
	p->view = view_open(argv[1], VIEW_TIMEOUT_MS, e);
	if (!p->view || (uid && confine(&confine_peer, uid, "", e)))
		return -1;
	*server = server_new(CONNECTIONS_MAX, CONNECTIONS_MAX);
	if (front_signals(*server, DRAIN_MS, e))
		return -1;
	p->pump = pump_new(e);
	p->state = ipc_client_new(ROLE_STATE, on_state_event, p, e);
	p->blob = ipc_client_new(ROLE_BLOB, NULL, p, e);
	p->node = ipc_client_new(ROLE_NODE, on_node_event, p, e);
	p->api = ipc_client_new(ROLE_API, on_api_event, p, e);
	p->serve = ipc_client_new(ROLE_SERVE, on_serve_event, p, e);
	if (!p->pump || !p->state || !p->blob || !p->node || !p->api || !p->serve || (l.fd >= 0 && server_listen(*server, &l, e)))
		return -1;
	if (p->address.n && peer_thread(peer_discover, p, e))
		return -1;
	ipc_client_arm(p->serve, spawn_fd("serve", 0));
	return ipc_client_event(p->serve, OP_READY, NULL, NULL, NULL, 0, e);
}

int role_peer(int argc, char **argv)
{
	static struct peer p;
	struct server *server = NULL;
	struct err e = { 0 };

	log_open("peer", 2, LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	arena_keep_blocks(true);
	if (argc < 9) {
		err_set(&e, EINVAL, "the peer role is started by triton serve");
		log_failed("peer role cannot start", &e);
		return 2;
	}
	if (start(&p, argv, &server, &e) || server_run(server, &e)) {
		log_failed("peer role failed", &e);
		return 1;
	}
	return 0;
}
