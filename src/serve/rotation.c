/* serve's part in a rotation (model/node/authority.h): it makes the next CA without keeping it, and
 * installs the one that the state then names, like every other manager. */
#include "serve/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "model/node/authority.h"
#include "model/service/secrets_key.h"
#include "serve/ca_files.h"

#include <errno.h>

static int describe(struct arena *a, const struct ca_bundle *next, struct authority_rotation *q,
                    struct err *e)
{
	auto_secrets_key secrets = { 0 };
	auto_privkey key = { 0 };
	struct str der;

	if (x509_from_pem(a, next->certificates, &der, e) ||
	    privkey_parse(a, next->key, STR_NONE, &key, e))
		return -1;
	secrets_key_derive(a, &key, &secrets);
	q->fingerprint = x509_fingerprint(a, der);
	q->key_id = sealer_key_id(a, &secrets.sealer);
	q->certificates = next->certificates;
	return 0;
}

int serve_authority_make(struct ipc_req *r, void *in, struct err *e)
{
	const struct serve *s = ((struct child *)r->ctx)->serve;
	struct authority_rotation *q = in;
	struct arena *a = r->arena;
	auto_ca_file ours = { 0 };
	auto_ca_file keys = { 0 };
	struct ca_bundle next;
	int rc;

	if (s->data.worker || s->uncertified || !str_eq(q->replaces, s->data.ca_fingerprint))
		return err_set(e, EAGAIN,
		               "this node has not got the data center's CA yet; try again");
	if (ca_file_read(a, &s->data, &ours, e) ||
	    ca_bundle_next(a, ours.bundle.key, ours.bundle.certificates, str_of(s->o.datacenter),
	                   q->number, clock_wall_ns() / NS_PER_SECOND, &next, e))
		return -1;
	keys.text = arena_printf(a, "%.*s%.*s%.*s", STR_ARG(next.key), STR_ARG(next.former_key),
	                         STR_ARG(next.former_certificate));
	rc = describe(a, &next, q, e);
	secret_wipe((char *)next.key.p, next.key.n);
	secret_wipe((char *)next.former_key.p, next.former_key.n);
	for (struct pair *p = q->keys.v; rc == 0 && p < q->keys.v + q->keys.n; p++)
		rc = seal(a, p->val, keys.text, &p->val, e);
	if (rc)
		return -1;
	log_info("CA keys released for a rotation", L("next", q->fingerprint),
	         L("managers", (int64_t)q->keys.n));
	return ipc_reply(r, authority_rotation_fields, q, NULL, 0);
}

int serve_authority_changed(struct serve *s, struct err *e)
{
	struct str was = s->data.ca_fingerprint;

	if (serve_certify(s))
		return err_set(e, EIO, "this node's certificates cannot be written");
	if (!str_eq(was, s->data.ca_fingerprint)) {
		log_info("this node has the new CA", L("fingerprint", s->data.ca_fingerprint));
		serve_announce_cloudapi(s);
	}
	serve_users_again(s);
	return 0;
}

int serve_authority_take(struct ipc_req *r, void *in, struct err *e)
{
	struct serve *s = ((struct child *)r->ctx)->serve;
	const struct authority_files *q = in;
	int changed = 0;

	if (s->stopping || s->data.worker)
		return 0;
	if (q->keys.n)
		changed = ca_file_install(r->arena, &s->data, q->keys, q->certificates, e);
	else if (str_eq(q->fingerprint, s->data.ca_fingerprint))
		changed = ca_file_drop_former_key(r->arena, &s->data, e);
	if (changed < 0)
		return -1;
	if (changed && !q->keys.n)
		log_info("the former CA's key is deleted");
	return changed || s->uncertified ? serve_authority_changed(s, e) : 0;
}
