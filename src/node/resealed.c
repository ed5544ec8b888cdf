/* Secrets and initial files on a worker. It cannot open the records, so before a container starts
 * it asks a manager to seal them again for its own key, and keeps the result in memory for a
 * minute. The plain text under a key never changes, so the key names a copy. */
#include "node/container/start_steps.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/container/initial_files.h"
#include "model/node/node_kind.h"
#include "model/service/secret.h"
#include "node/authority.h"

#include <errno.h>
#include <stdlib.h>

#define ASK_MS      15000
#define AGAIN_MS    500
#define PATIENCE_MS 30000 /* then the start fails */
#define KEEP_MS     60000
#define ASKING_MAX  8

struct copy {
	struct arena arena;
	struct str sealed; /* empty: it has not come */
	bool asking;
	struct err failure;
	int64_t began_ms, again_ms, used_ms;
};

static struct {
	struct map copies; /* by the record's key */
	struct loop_timer expiry;
	struct node_role *n;
	int asking;
	char point[SEAL_POINT];
} self;

/* The keys of the sealed records that the next start of `c` reads. */
static int keys_of(struct view_txn *t, struct arena *a, const struct container *c, struct strs *out,
                   struct err *e)
{
	for (const struct secret_file *f = c->secrets.v; f < c->secrets.v + c->secrets.n; f++)
		if (!f->is_config)
			strs_add(a, out, secret_data_key(a, c->account, f->id, f->revision));
	for (size_t i = 0; c->initial.due && i < c->initial.archives.n; i++) {
		struct initial_chunk chunk = { 0 };

		for (int64_t index = 0; !chunk.last; index++) {
			struct str key = initial_chunk_key(a, c, c->initial.archives.v[i], index);
			auto_arena scratch = ARENA_INIT;
			int found = view_get(t, &scratch, key, initial_chunk_fields, &chunk, e);

			if (found <= 0)
				return found ? -1 : err_set(e, EIO, "an archive is incomplete");
			if (chunk.sealed)
				strs_add(a, out, key);
		}
	}
	return 0;
}

/* --- the worker --- */

static void copy_free(struct str key)
{
	struct copy *c = map_del(&self.copies, key);

	arena_release(&c->arena);
	free(c);
}

static void expire(struct loop_timer *timer)
{
	for (struct map_entry it = { 0 }; map_next_entry(&self.copies, &it);) {
		const struct copy *c = it.val;

		if (!c->asking && clock_mono_ms() - c->used_ms >= KEEP_MS)
			copy_free(it.key);
	}
	if (self.copies.n)
		loop_after(&self.n->loop, timer, KEEP_MS);
}

static void answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct copy *c = ctx;
	struct secret_data got = { 0 };

	self.asking--;
	c->asking = false;
	c->again_ms = clock_mono_ms() + AGAIN_MS;
	if (!m)
		c->failure = *e;
	else if (rec_decode(a, m->body, secret_data_fields, &got, NULL) ||
	         got.bytes.n < SEAL_OVERHEAD)
		err_set(&c->failure, EBADMSG, "the answer is malformed");
	else
		c->sealed = arena_str(&c->arena, got.bytes);
	scan_within(self.n, 0);
}

static int point_load(const struct node_role *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_secrets_key key = { 0 };

	if (secrets_key_load(&a, n->rt.data, &key, e))
		return -1;
	memcpy(self.point, key.sealer.point, SEAL_POINT);
	return 0;
}

static int ask(struct copy *c, const struct container *of, struct str key, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct reseal_call q = { str_make(self.point, SEAL_POINT), of->account, of->id, key };
	struct remote_call call = { .op = OP_RESEAL, .timeout_ms = ASK_MS };

	if (!self.point[0] && point_load(self.n, e))
		return -1;
	call.body = rec_encode_arena(&a, reseal_call_fields, &q);
	c->asking = true;
	self.asking++;
	ipc_chan_request(self.n->peer, OP_REMOTE, remote_call_fields, &call, NULL, 0, ASK_MS,
	                 answered, c);
	return 0;
}

static struct copy *copy_of(struct node_role *n, struct str key)
{
	struct copy *c = map_get(&self.copies, key);

	if (!c) {
		c = or_die(malloc(sizeof *c));
		*c = (struct copy){ .began_ms = clock_mono_ms() };
		map_put(&self.copies, key, c);
	}
	c->used_ms = clock_mono_ms();
	self.n = n;
	self.expiry.fire = expire;
	if (!self.expiry.slot)
		loop_after(&n->loop, &self.expiry, KEEP_MS);
	return c;
}

static int fetch_one(struct node_role *n, const struct container *of, struct str key, struct err *e)
{
	struct copy *c = copy_of(n, key);

	if (c->sealed.n || c->asking)
		return c->asking;
	if (c->failure.code &&
	    (c->failure.code == ENOENT || c->used_ms - c->began_ms > PATIENCE_MS)) {
		err_set(e, c->failure.code,
		        "no manager has given this node the container's secrets: %s",
		        c->failure.msg);
		copy_free(key);
		return -1;
	}
	if (!n->peer || c->used_ms < c->again_ms || self.asking >= ASKING_MAX) {
		scan_within(n, AGAIN_MS);
		return 1;
	}
	return ask(c, of, key, e) ? -1 : 1;
}

int resealed_fetch(struct node_role *n, struct view_txn *t, const struct container *c,
                   struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs keys = { 0 };
	bool may_wait = n->worker || ((c->secrets.n || c->initial.due) && authority_is_behind(t));
	int rc = may_wait ? keys_of(t, &a, c, &keys, e) : 0;

	if (!n->worker) /* until serve has installed the new key, and restarts this role */
		return rc ?: keys.n > 0;
	for (size_t i = 0; rc >= 0 && i < keys.n; i++) {
		int one = fetch_one(n, c, keys.v[i], e);

		rc = one < 0 ? -1 : rc | one;
	}
	return rc;
}

int resealed_take(const struct node_role *n, struct arena *a, struct str key, struct str *sealed,
                  struct err *e)
{
	const struct copy *c = map_get(&self.copies, key);

	if (!n->worker)
		return 0;
	if (!c || !c->sealed.n)
		return err_set(e, EAGAIN, "no manager has sealed it for this node");
	*sealed = arena_str(a, c->sealed);
	return 0;
}

/* --- the manager --- */

static int sealed_read(struct view_txn *t, struct arena *a, struct str key, struct str *out,
                       struct err *e)
{
	struct initial_chunk chunk = { 0 };
	struct secret_data data = { 0 };
	int found = str_starts(key, STR(KEY_SECRET_DATA "/"))
	                    ? view_get(t, a, key, secret_data_fields, &data, e)
	                    : view_get(t, a, key, initial_chunk_fields, &chunk, e);

	*out = data.bytes.n ? data.bytes : chunk.data;
	if (found == 0 || (found > 0 && out->n < SEAL_OVERHEAD))
		return err_set(e, ENOENT, "a secret has been removed or replaced");
	return found < 0 ? -1 : 0;
}

/* The peer role is not believed: only the container's own node can open the result. */
static int reseal_check(struct view_txn *t, struct arena *a, const struct reseal_call *q,
                        struct err *e)
{
	const struct pubkey point = { .kind = PUBKEY_ECDSA, .curve = CURVE_P256, .q = q->point };
	struct container c = { 0 };
	struct node node = { 0 };
	struct strs keys = { 0 };

	if (view_get(t, a, key_make(a, KEY_CONTAINER, q->account, q->container), container_fields,
	             &c, e) < 0 ||
	    view_get(t, a, key_make(a, KEY_NODE, c.node), node_fields, &node, e) < 0 ||
	    keys_of(t, a, &c, &keys, e))
		return -1;
	if (q->point.n != SEAL_POINT || !strs_has(&keys, q->key) ||
	    !str_eq(node.key, hash_sha256_hex(a, pubkey_spki(a, &point))))
		return err_set(e, EPERM, "no container on that node has this secret");
	return 0;
}

int op_reseal(struct ipc_req *r, void *in, struct err *e)
{
	const struct node_role *n = r->ctx;
	const struct reseal_call *q = in;
	struct secret_data out = { 0 };
	auto_view t = { 0 };
	struct str sealed, plain;
	int rc;

	if (n->worker)
		return err_set(e, EAGAIN, "the node that was asked is a worker");
	if (view_begin(n->view, &t, e) || reseal_check(&t, r->arena, q, e) ||
	    sealed_read(&t, r->arena, q->key, &sealed, e) ||
	    secret_unseal(n, r->arena, sealed, &plain, e))
		return -1;
	rc = seal(r->arena, q->point, plain, &out.bytes, e);
	secret_wipe((char *)plain.p, plain.n);
	return rc ? -1 : ipc_reply(r, secret_data_fields, &out, NULL, 0);
}
