/* The node role's part in a rotation (model/node/authority.h). It reports which CA this node has,
 * passes serve the keys that the state holds for it, and seals records again for the api role.
 * serve restarts this role whenever it has changed the files. */
#include "node/authority.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/crypto/ca_bundle.h"
#include "model/service/secret.h"
#include "os/path.h"
#include "store/sealed.h"

#include <errno.h>
#include <unistd.h>

#define ASK_MS   10000
#define AGAIN_MS 5000

static struct {
	struct arena arena;
	struct str fingerprint, point;
	bool has_former_key;
	int64_t again_ms;
} self;

/* From the files that serve writes last, and that hold no key. */
int authority_open(const struct node_role *n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs peer;
	struct x509 own;
	struct str pem;

	if (path_read(&a, n->rt.data, "peer/cert.pem", PRIVKEY_FILE_MAX, &pem, e) ||
	    certificates_decode(&a, pem, &peer, e))
		return -1;
	if (peer.n < 2 || x509_parse(&a, peer.v[0], &own, e))
		return err_set(e, EINVAL, "peer/cert.pem is damaged");
	self.fingerprint = arena_str(&self.arena, x509_fingerprint(&a, peer.v[1]));
	self.point = arena_str(&self.arena, own.key.q);
	self.has_former_key = faccessat(n->rt.data, FORMER_CA_FILE, F_OK, 0) == 0;
	return 0;
}

void authority_describe(struct node *record)
{
	record->point = self.point;
	record->authority = self.fingerprint;
	record->has_former_key = self.has_former_key;
}

bool authority_is_behind(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct authority now;

	return authority_read(t, &a, &now, NULL) == 0 && strs_has(&now.former, self.fingerprint);
}

static void answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	(void)a;
	if (!m)
		log_failed("this node cannot follow the rotation of the CA", e);
	scan_within(ctx, AGAIN_MS);
}

/* Without keys in the state, the peer role asks another manager. */
static bool files_are_due(const struct node_role *n, struct arena *a, struct authority_files *out)
{
	auto_view t = { 0 };
	struct authority now;

	if (view_begin(n->view, &t, NULL) || authority_read(&t, a, &now, NULL))
		return false;
	out->fingerprint = now.fingerprint;
	if (!strs_has(&now.former, self.fingerprint))
		return self.has_former_key && !now.unfinished &&
		       str_eq(now.fingerprint, self.fingerprint);
	return view_get_raw(&t, a, key_make(a, KEY_AUTHORITY_KEYS, n->id), &out->keys, NULL) == 1 &&
	       view_get_raw(&t, a, STR(KEY_AUTHORITY_CERTIFICATES), &out->certificates, NULL) == 1;
}

void authority_look(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct authority_files files = { 0 };

	if (n->worker || !files_are_due(n, &a, &files))
		return;
	if (clock_mono_ms() < self.again_ms) {
		scan_within(n, self.again_ms - clock_mono_ms());
		return;
	}
	self.again_ms = clock_mono_ms() + AGAIN_MS;
	ipc_chan_request(n->serve, OP_AUTHORITY_TAKE, authority_files_fields, &files, NULL, 0,
	                 ASK_MS, answered, n);
}

/* --- sealing again --- */

/* What no key opens must not hold up the rotation. It gets the new id, and stays unreadable. */
static int seal_again(struct arena *a, const struct secrets_key *k, struct str key,
                      struct str sealed, struct str *out, struct err *e)
{
	struct str plain;
	struct err why;
	int rc;

	if (secret_open(a, k, sealed, &plain, &why)) {
		log_failed("a sealed record is damaged; create it again", &why, L("key", key));
		*out = sealed_relabel(a, &k->sealer, sealed);
		return 0;
	}
	rc = secret_seal(a, &k->sealer, plain, out, e);
	secret_wipe((char *)plain.p, plain.n);
	return rc;
}

/* Else the same bytes would count as new ones at the next deployment, and restart services. */
static int fingerprint_again(struct view_txn *t, struct arena *a, const struct secrets_key *k,
                             const struct secret *s, struct str *out, struct err *e)
{
	struct secret_data data = { 0 };
	struct str plain = STR("");

	if (view_get(t, a, secret_data_key(a, s->account, s->id, s->revision), secret_data_fields,
	             &data, e) < 0)
		return -1;
	if (s->is_config)
		plain = data.bytes;
	else
		secret_open(a, k, data.bytes, &plain, NULL); /* damage: see above */
	*out = secret_fingerprint_with_id(
		a, &k->sealer, secret_scope(a, s->account, s->is_config, s->name), plain);
	secret_wipe((char *)plain.p, plain.n);
	return 0;
}

int op_sealed_renew(struct ipc_req *r, void *in, struct err *e)
{
	const struct node_role *n = r->ctx;
	struct resealing out = { .key = ((const struct resealing *)in)->key };
	struct arena *a = r->arena;
	auto_secrets_key k = { 0 };
	auto_view t = { 0 };
	struct sealed_record it;
	struct authority now;
	int stale;

	if (view_begin(n->view, &t, e) || authority_read(&t, a, &now, e))
		return -1;
	stale = now.unfinished ? sealed_record_stale((struct sealed_source){ .view = &t }, a,
	                                             out.key, now.key_id, &it, e)
	                       : 0;
	if (stale <= 0)
		return stale ?: ipc_reply(r, resealing_fields, &out, NULL, 0);
	if (secrets_key_load(a, n->rt.data, &k, e))
		return -1;
	if (!k.has_former || !str_eq(sealer_key_id(a, &k.sealer), now.key_id))
		return err_set(e, EAGAIN, "this node has not got the new keys yet; try again");
	out.was = str_head(*it.value, RESEALING_WAS_BYTES);
	if (it.is_fingerprint ? fingerprint_again(&t, a, &k, it.record, &out.value, e)
	                      : seal_again(a, &k, out.key, *it.value, &out.value, e))
		return -1;
	return ipc_reply(r, resealing_fields, &out, NULL, 0);
}
