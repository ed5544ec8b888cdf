/* A node whose role or CA has changed, or a worker whose certificate is old, asks a manager to join
 * again. The leader's record decides what it gets, and serve installs that.
 *
 * The request has no secret, and the answer is of use only with this node's key. So it needs no
 * valid certificate on either side: the manager is known by the key in its record. */
#include "role/peer/peer.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/crypto/x509.h"
#include "codec/hex.h"
#include "codec/json.h"
#include "model/keys.h"
#include "model/node/join.h"
#include "model/node/node_kind.h"

#include <errno.h>

#define ANSWER_MAX  (64 << 10)
#define COMPLAIN_MS 60000

static struct x509 own, ca; /* this node's certificate, and the CA's */

static int parse_pem(struct arena *a, struct str pem, struct x509 *out, struct err *e)
{
	struct str der;

	return x509_from_pem(a, pem, &der, e) || x509_parse(a, der, out, e) ? -1 : 0;
}

int peer_credentials_init(struct peer *p, struct str cert_pem, struct err *e)
{
	static struct arena kept;

	if (parse_pem(&kept, cert_pem, &own, e) || parse_pem(&kept, p->ca_pem, &ca, e))
		return -1;
	p->worker = str_is(own.subject_ou, WORKER_UNIT);
	return 0;
}

/* A worker can sign anything with its own key, so only the CA overrules its record. */
bool peer_has_worker_certificate(const struct member *m, const struct conn *c)
{
	auto_arena a = ARENA_INIT;
	struct x509 cert;

	return x509_parse(&a, c->cert, &cert, &(struct err){ 0 }) ||
	       !str_is(cert.subject_ou, "node") ||
	       (m->worker && !m->certified && !x509_signed_by(&cert, &ca.key));
}

bool peer_asker_is_worker(const struct req *r)
{
	return ((const struct member *)r->principal)->worker ||
	       peer_has_worker_certificate(r->principal, r->conn);
}

bool peer_is_manager(const struct peer *p, const struct member *m, const struct conn *c)
{
	return !(m->worker && p->current) && !peer_has_worker_certificate(m, c);
}

/* Half of its time is over, or it was made while the clocks were ahead. */
static bool certificate_is_old(void)
{
	int64_t now = clock_wall_ns() / NS_PER_SECOND;

	return now < own.not_before ||
	       (now > own.not_before / 2 + own.not_after / 2 && own.not_after < ca.not_after);
}

/* The others may need a demoted node's vote to take it out. */
static bool has_left_the_log(struct peer *p, struct arena *a)
{
	struct state_status status = { 0 };
	struct ipc_call c = { .op = OP_STATE_STATUS,
		              .out_fields = state_status_fields,
		              .out = &status,
		              .timeout_ms = 2000 };

	return ipc_call(p->state, a, &c, &(struct err){ 0 }) == 0 && status.outside;
}

static bool is_due(struct peer *p, struct arena *a, const struct node *self, bool rotated)
{
	if (p->worker)
		return certificate_is_old() || (p->current && (!self->worker || rotated));
	return p->current && (self->worker ? has_left_the_log(p, a) : rotated);
}

static int choose_manager(struct peer *p, struct arena *a, struct member *out, struct err *e)
{
	auto_view t = { 0 };
	struct member *v;
	size_t n, managers = 0;

	if (members_list(p, a, &v, &n, e) || view_begin(p->view, &t, e))
		return -1;
	for (size_t i = 0; i < n; i++)
		if (!v[i].worker && v[i].server && v[i].key.n && !str_eq(v[i].id, p->node_id) &&
		    !peer_is_behind(&t, v[i].id))
			v[managers++] = v[i];
	if (!managers && peer_own_ca_is_former(&t))
		return err_set(e, EINPROGRESS, "no manager has the new CA yet");
	if (!managers)
		return err_set(e, EAGAIN, "no manager is known");
	*out = v[rand_u64() % managers];
	return 0;
}

static int ask(struct peer *p, struct arena *a, const struct node *self, const struct member *m,
               struct join_answer *out, struct err *e)
{
	const struct join_request q = { .protocol = PEER_PROTOCOL,
		                        .id = self->id,
		                        .name = self->name,
		                        .address = p->address,
		                        .point = hex_encode(a, own.key.q),
		                        .now.ns = clock_wall_ns() };
	__attribute__((cleanup(http_client_release))) struct http_client c = {
		.host = m->id,
		.tls = true,
		.trust.insecure = true,
		.connect_ms = 3000,
		.stall_ms = 10000,
	};
	auto_buf body = BUF_INIT(ANSWER_MAX);
	struct http_head head = { 0 };
	struct str port, answer;
	int64_t number;

	if (!host_port_cut(m->address, &c.address, &port) || !str_to_i64(port, &number))
		return err_set(e, EHOSTUNREACH, "it has no address");
	c.port = (int)number;
	json_encode(&body, join_request_fields, &q);
	if (http_request(&c, "POST", STR("/join"), STR("Content-Type: application/json\r\n"),
	                 buf_as_str(&body), &head, e))
		return -1;
	if (!c.conn || !peer_has_key(a, c.conn, m))
		return err_set(e, EACCES, "who answers there has not its key");
	if (http_body(&c, a, ANSWER_MAX, &answer, e))
		return -1;
	if (head.status != 200)
		return err_set(e, EACCES, "status %d: %.*s", head.status,
		               STR_ARG(str_head(answer, 200)));
	return json_decode(a, answer, join_answer_fields, out, e);
}

static int renew(struct peer *p, struct arena *a, const struct node *self, struct err *e)
{
	struct credentials got = { 0 };
	struct ipc_call c = { .op = OP_CREDENTIALS,
		              .in_fields = credentials_fields,
		              .in = &got,
		              .timeout_ms = 10000 };
	struct join_answer answer = { 0 };
	struct member m = { 0 };

	if (choose_manager(p, a, &m, e))
		return -1;
	if (ask(p, a, self, &m, &answer, e))
		return err_wrap(e, "the manager at %.*s", STR_ARG(m.address));
	if (!hex_decode(a, answer.sealed, &got.sealed))
		return err_set(e, EPROTO, "the answer is malformed");
	got.certificate = answer.certificate;
	return ipc_call(p->serve, a, &c, e);
}

void peer_credentials_renew(struct peer *p)
{
	static int64_t complain_ms;
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct node self = { 0 };
	struct err e;
	bool rotated;

	if (view_begin(p->view, &t, &e) ||
	    view_get(&t, &a, key_make(&a, KEY_NODE, p->node_id), node_fields, &self, &e) != 1)
		return;
	rotated = peer_own_ca_is_former(&t);
	view_end(&t);
	if (!is_due(p, &a, &self, rotated) || renew(p, &a, &self, &e) == 0 ||
	    e.code == EINPROGRESS || clock_mono_ms() < complain_ms)
		return;
	log_failed("this node has not got its new credentials yet", &e);
	complain_ms = clock_mono_ms() + COMPLAIN_MS;
}
