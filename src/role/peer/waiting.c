/* The peer role's part of joining without a token (model/node/waiting.h). */
#include "role/peer/peer.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/cond.h"
#include "base/ip.h"
#include "codec/rec.h"
#include "model/keys.h"

#include <errno.h>

/* Only spares the leader a stranger's requests; the join command decides. */
static bool is_accepted(struct peer *p, struct arena *a, const struct node *n)
{
	auto_view t = { 0 };
	struct join_token token = { 0 };
	struct node member = { 0 };
	struct err e;

	if (view_begin(p->view, &t, &e))
		return false;
	if (view_get(&t, a, key_make(a, KEY_NODE, n->id), node_fields, &member, &e) == 1)
		return str_eq(member.key, n->key); /* it missed the response */
	return view_get(&t, a, key_make(a, KEY_JOIN_TOKEN, n->key), join_token_fields, &token,
	                &e) == 1 &&
	       !token.used.ns && token.expires.ns > agreed_now_ns();
}

int peer_must_wait(struct req *r, const struct node *n, struct err *e)
{
	struct peer *p = r->listener->ctx;
	struct waiting w = { .key = n->key, .name = n->name };
	struct str port;
	int rc;

	if (!str_is_hex(n->id, 32))
		return err_set(e, EINVAL, "the id of the machine is malformed");
	if (node_name_check(n->name, e))
		return -1;
	host_port_cut(str_of(r->conn->peer), &w.address, &port);
	rc = !is_accepted(p, &r->arena, n);
	LOCK_GUARD(&p->lock);
	if (rc == 0)
		waiting_remove(&p->waiting, n->key);
	else if (!waiting_add(&p->waiting, &w, clock_mono_ms()))
		rc = err_set(e, EAGAIN, "too many machines wait to be accepted; use a token");
	return rc;
}

struct str peer_waiting_report(struct peer *p, struct arena *a)
{
	struct waiting_report out;

	LOCK_GUARD(&p->lock);
	out.machines = waiting_all(&p->waiting, a, clock_mono_ms());
	return rec_encode_arena(a, waiting_report_fields, &out);
}
