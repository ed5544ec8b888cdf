/* How nodes find each other when the replicated state cannot tell them: after a change of address,
 * and after a forced recovery.
 *
 * Every request between peers carries the caller's address and lineage, and its certificate proves
 * who it is. So a node only has to call the others. The node that --join names lists where they are
 * now; that list decides whom to call, and is believed no further. */
#include "role/peer/peer.h"

#include "base/clock.h"
#include "base/cond.h"
#include "base/log.h"
#include "base/rand.h"
#include "cluster/lineage.h"
#include "codec/json.h"
#include "model/node/join.h"

#include <errno.h>

#define ROUND_MS          1000
#define LEADERLESS_ROUNDS 5 /* between calls of a node that has not moved but finds no leader */
#define REMOVED_SURE_MS   2000
#define REMOVED_FORGET_MS 60000
#define CALLS_AT_ONCE     32
#define LEADERLESS_CALLS  64 /* of all nodes together, since overload makes them all leaderless */
#define LIST_BYTES        (512 << 10)

static const struct field member_fields[] = {
	FIELD(1, member, id, "id", FIELD_REQUIRED),
	FIELD(2, member, address, "address", 0),
	FIELD(3, member, server, "server", 0),
	FIELD_END,
};

DEFINE_LIST(members, struct member);

int peer_check_lineage(struct peer *p, struct str theirs, bool trusted, struct err *e)
{
	enum lineage_relation relation = lineage_compare(p->lineage, theirs);
	auto_arena a = ARENA_INIT;
	struct rejoin to = { .lineage = theirs };

	if (relation == LINEAGE_SAME)
		return 0;
	if (relation == LINEAGE_INVALID)
		return err_set(e, EACCES, "its lineage is malformed");
	if (relation == LINEAGE_OLDER)
		return err_set(
			e, EAGAIN,
			"it has not rejoined since `triton recover`; if that lasts, upgrade it");
	if (relation == LINEAGE_DIVERGED && !p->yields)
		return err_set(e, EACCES,
		               "it was recovered separately; run `triton recover --rejoin` on the "
		               "side whose changes you give up");
	to.server = trusted ? peer_own_server(p, &a) : 0;
	if (to.server)
		ipc_client_event(p->serve, OP_REJOIN, rejoin_fields, &to, NULL, 0, e);
	return err_set(e, EAGAIN,
	               "the data center was recovered, and this node has not rejoined yet");
}

/* A manager may not have applied our own join yet, so it takes a second answer some time later. */
void peer_told_removed(struct peer *p)
{
	static _Atomic int64_t first_ms;
	int64_t now = clock_mono_ms(), since = first_ms;

	if (!since || now - since > REMOVED_FORGET_MS)
		first_ms = now;
	else if (now - since >= REMOVED_SURE_MS)
		ipc_client_event(p->state, OP_REMOVED, NULL, NULL, NULL, 0, &(struct err){ 0 });
}

static void members_add(struct arena *a, struct members *all, struct member m)
{
	if (!m.server)
		return;
	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].id, m.id) && str_eq(all->v[i].address, m.address))
			return;
	m.id = arena_str(a, m.id);
	m.address = arena_str(a, m.address);
	ARENA_APPEND(a, all, m);
}

/* After a power loss there may be no records until a leader is found, only the nodes that called.
 */
static int members_known(struct peer *p, struct arena *a, struct members *all, struct err *e)
{
	struct members recorded;

	if (members_list(p, a, &recorded.v, &recorded.n, e))
		return -1;
	for (size_t i = 0; i < recorded.n; i++)
		members_add(a, all, recorded.v[i]);
	LOCK_GUARD(&p->lock);
	for (size_t i = 0; i < p->met_n && !p->current; i++)
		members_add(a, all, p->met[i]);
	return 0;
}

int peer_list(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(LIST_BYTES);
	struct members all = { 0 };

	if (members_known(r->listener->ctx, &r->arena, &all, e))
		return -1;
	json_encode_list(&b, member_fields, sizeof *all.v, &all);
	if (!buf_ok(&b))
		return err_set(e, E2BIG, "there are too many nodes to list");
	return reply_text(r, 200, "application/json", buf_as_str(&b), e);
}

static int ask_seed(struct peer *p, struct arena *a, struct members *all, struct err *e)
{
	struct member seed = { .id = STR(PEER_ANY_NODE), .address = p->seed };
	__attribute__((cleanup(http_client_release))) struct http_client c = { 0 };
	struct http_head head = { 0 };
	struct members listed = { 0 };
	struct str body;

	if (peer_request(p, a, &seed, "/peers", &c, &head, e))
		return -1;
	if (head.status != 200)
		return err_set(e, EACCES, "status %d: %s", head.status,
		               head.status == 404 ? "it runs an older triton"
		                                  : "this node is not a member there");
	if (http_body(&c, a, LIST_BYTES, &body, e) ||
	    json_decode_list(a, body, member_fields, sizeof *listed.v, &listed, e))
		return -1;
	for (size_t i = 0; i < listed.n; i++)
		members_add(a, all, listed.v[i]);
	return 0;
}

struct call {
	struct peer *peer;
	const struct member *to;
	sem_t *done;
};

static void *call_run(void *arg)
{
	const struct call *call = arg;
	auto_arena a = ARENA_INIT;
	struct http_client c = { 0 };
	struct http_head head = { 0 };
	struct err ignored;

	if (peer_request(call->peer, &a, call->to, "/here", &c, &head, &ignored) == 0 &&
	    peer_found(call->peer, &a, call->to, c.conn))
		peer_check_lineage(call->peer, http_header(&head, LINEAGE_HEADER),
		                   peer_is_manager(call->peer, call->to, c.conn), &ignored);
	http_client_release(&c);
	sem_post(call->done);
	return NULL;
}

/* In parallel, since each obsolete address costs a timeout. Rounds go on at `*next`. */
static void call_some(struct peer *p, const struct members *all, size_t most, size_t *next)
{
	struct call calls[CALLS_AT_ONCE];
	size_t started = 0;
	sem_t done;

	sem_init(&done, 0, 0);
	for (size_t i = 0; i < all->n && i < most && i < CALLS_AT_ONCE; i++) {
		calls[i] = (struct call){ p, &all->v[(*next)++ % all->n], &done };
		if (!str_eq(calls[i].to->id, p->node_id))
			started += peer_thread(call_run, &calls[i], NULL) == 0;
	}
	while (started)
		started -= sem_wait(&done) == 0;
	sem_destroy(&done);
}

static bool address_is_recorded(struct peer *p, struct arena *a)
{
	struct member self;
	struct err ignored;

	if (member_find(p, a, p->node_id, 0, &self, &ignored))
		return false;
	/* Loopback in place of a real address: the machine has none yet (serve's address_look). */
	return str_eq(self.address, p->address) ||
	       (str_starts(p->address, STR("127.")) && !str_starts(self.address, STR("127.")));
}

void *peer_discover(void *arg)
{
	struct peer *p = arg;
	bool recorded = false, warned = false;
	size_t leaderless = 0, next = (uint32_t)rand_u64();

	for (bool first = true;; first = false, clock_sleep_ms(ROUND_MS)) {
		auto_arena a = ARENA_INIT;
		struct members all = { 0 };
		struct err e;
		bool announces;

		peer_credentials_renew(p);
		recorded = recorded || address_is_recorded(p, &a);
		leaderless = p->current ? 0 : leaderless + 1;
		announces = !recorded || (first && p->seed.n);
		if (!announces && leaderless < LEADERLESS_ROUNDS)
			continue;
		leaderless = 0;
		if (members_known(p, &a, &all, &e))
			continue;
		if (p->seed.n && !str_eq(p->seed, p->address) && ask_seed(p, &a, &all, &e) &&
		    !warned) {
			log_warn("no node of this data center responds at the --join address",
			         L("address", p->seed), L("why", (const char *)e.msg));
			warned = true;
		}
		call_some(p, &all, announces ? all.n : (LEADERLESS_CALLS / (all.n ?: 1) ?: 1),
		          &next);
	}
	return NULL;
}
