/* /triton/v1/authority: the CA, and the steps of its rotation (model/node/authority.h). The client
 * drives them; each can be repeated, on any manager, and answers with the progress. */
#include "admin/admin.h"

#include "admin/door/routes.h"
#include "api/handler.h"
#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/seal.h"
#include "codec/crypto/x509.h"
#include "model/messages.h"
#include "model/node/node_kind.h"
#include "store/sealed.h"

#include <errno.h>

#define RESEAL_KEYS_MAX 256 /* for one request */
#define RESEAL_MS       1000
#define MAKE_MS         30000

static int list_nodes(struct req *r, struct view_txn *t, const struct authority *now,
                      struct authority_status *out, struct err *e)
{
	struct nodes all = { 0 };

	if (view_nodes(t, &r->arena, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		if (!n->key.n) /* only known from a backup */
			continue;
		if (!str_eq(n->authority, now->fingerprint) ||
		    (n->has_former_key && !now->unfinished))
			strs_add(&r->arena, node_is_lost(n) ? &out->down : &out->waiting, n->name);
	}
	return 0;
}

int admin_authority_show(struct req *r, struct err *e)
{
	struct arena *a = &r->arena;
	struct authority_status out = { 0 };
	struct str pem = api_of(r)->ca_pem, der;
	auto_view t = { 0 };
	struct authority now;

	if (api_view(r, &t, e) || authority_read(&t, a, &now, e) ||
	    view_get_raw(&t, a, STR(KEY_AUTHORITY_CERTIFICATES), &pem, e) < 0 ||
	    x509_from_pem(a, pem, &der, e) ||
	    (now.fingerprint.n && list_nodes(r, &t, &now, &out, e)))
		return -1;
	out.fingerprint = x509_fingerprint(a, der);
	out.ca_pem = pem_encode(a, "CERTIFICATE", der);
	if (api_of(r)->portal.address.n && !api_of(r)->worker)
		out.cloudapi = arena_printf(a, "https://%.*s", STR_ARG(api_of(r)->portal.address));
	out.began = now.began;
	out.unfinished = now.unfinished;
	if (now.unfinished)
		out.to_reseal = sealed_records_stale((struct sealed_source){ .view = &t }, a,
		                                     now.key_id, 0, NULL, e);
	view_end(&t);
	return out.to_reseal < 0 ? -1 : reply(r, 200, authority_status_fields, &out, e);
}

/* This node comes first, so that one manager that is up has the keys however many there are. */
static int list_managers(struct req *r, struct view_txn *t, struct pairs *out, struct err *e)
{
	struct arena *a = &r->arena;
	struct nodes all = { 0 };

	if (view_nodes(t, a, &all, e))
		return -1;
	for (int others = 0; others <= 1; others++) {
		for (const struct node *n = all.v; n < all.v + all.n; n++) {
			const struct pubkey k = { .kind = PUBKEY_ECDSA,
				                  .curve = CURVE_P256,
				                  .q = n->point };

			if (str_eq(n->id, api_of(r)->node_id) != others && node_is_manager(n) &&
			    out->n < AUTHORITY_KEYS_MAX && n->point.n == SEAL_POINT &&
			    str_eq(n->key, hash_sha256_hex(a, pubkey_spki(a, &k))))
				pairs_add(a, out, n->id, n->point);
		}
		if (!out->n)
			return err_set(e, EAGAIN, "this node is not ready as a manager; try again");
	}
	return 0;
}

/* 1 if that CA has been replaced already, else 0 or -1. */
static int rotation_prepare(struct req *r, struct authority_rotation *q, struct err *e)
{
	struct arena *a = &r->arena;
	auto_view t = { 0 };
	struct authority now;
	struct str der;

	if (api_view(r, &t, e) || authority_read(&t, a, &now, e) ||
	    x509_from_pem(a, api_of(r)->ca_pem, &der, e))
		return -1;
	if (strs_has(&now.former, q->replaces))
		return 1;
	if (!str_eq(q->replaces, now.fingerprint.n ? now.fingerprint : x509_fingerprint(a, der)))
		return err_set(e, EINVAL, "fingerprint must be that of the CA to replace");
	q->number = (now.number ?: 1) + 1;
	return list_managers(r, &t, &q->keys, e);
}

int admin_authority_rotate(struct req *r, struct err *e)
{
	struct authority_rotation q = { 0 }, made = { 0 };
	struct authority_named old = { 0 };
	int done;

	if (req_json(r, authority_named_fields, &old, e))
		return -1;
	if (api_of(r)->worker)
		return err_set(e, EPERM, "this node is a worker; rotate on a manager");
	q.replaces = old.fingerprint;
	done = rotation_prepare(r, &q, e);
	if (done)
		return done < 0 ? -1 : admin_authority_show(r, e);
	if (api_role_call(r, api_of(r)->serve, OP_AUTHORITY_MAKE, authority_rotation_fields, &q,
	                  authority_rotation_fields, &made, MAKE_MS, e) ||
	    api_command(r, CMD_AUTHORITY_ROTATE, authority_rotation_fields, &made, NULL, NULL, e))
		return -1;
	return admin_authority_show(r, e);
}

static int reseal(struct req *r, struct str key, struct err *e)
{
	struct resealing in = { .key = key }, made = { 0 };

	if (api_role_call(r, api_of(r)->node, OP_SEALED_RENEW, resealing_fields, &in,
	                  resealing_fields, &made, NODE_TIMEOUT_MS, e))
		return -1;
	return api_command(r, CMD_AUTHORITY_RESEAL, resealing_fields, &made, NULL, NULL, e);
}

int admin_authority_reseal(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct strs keys = { 0 };
	struct authority now;
	int64_t until_ms;

	if (api_of(r)->worker)
		return err_set(e, EPERM, "this node is a worker; rotate on a manager");
	if (api_view(r, &t, e) || authority_read(&t, &r->arena, &now, e) ||
	    (now.unfinished && sealed_records_stale((struct sealed_source){ .view = &t }, &r->arena,
	                                            now.key_id, RESEAL_KEYS_MAX, &keys, e) < 0))
		return -1;
	view_end(&t);
	until_ms = clock_mono_ms() + RESEAL_MS;
	for (size_t i = 0; i < keys.n && clock_mono_ms() < until_ms; i++)
		if (reseal(r, keys.v[i], e))
			return -1;
	return admin_authority_show(r, e);
}

int admin_authority_finish(struct req *r, struct err *e)
{
	struct authority_named q = { 0 };

	if (req_json(r, authority_named_fields, &q, e) ||
	    acme_account_make(r, &q.acme_key, &q.acme_thumbprint, e) ||
	    api_command(r, CMD_AUTHORITY_FINISH, authority_named_fields, &q, NULL, NULL, e))
		return -1;
	return admin_authority_show(r, e);
}
