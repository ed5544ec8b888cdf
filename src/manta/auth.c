/* Who sent a request, and may they do this? Clients sign only the date, so equal requests have
 * equal signatures: CloudAPI's replay table cannot be used, and a cache of verified ones can. */
#include "manta/manta.h"

#include "api/auth/access.h"
#include "api/auth/reserved.h"
#include "api/auth/revocation.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "codec/crypto/sha256.h"
#include "manta/s3/s3.h"
#include "manta/signature.h"

#include <errno.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned char verified[256][32]; /* digests, by their first byte */

static bool is_genuine(struct arena *a, const struct manta_signature *s, const struct pubkey *key)
{
	enum hash_alg hash = s->sig.hash == HASH_NONE ? pubkey_hash(key) : s->sig.hash;
	struct str parts[] = { pubkey_blob(a, key), str_make(&hash, sizeof(hash)), s->text,
		               s->sig.sig };
	unsigned char digest[32];
	struct sha256 sum;
	bool known;

	sha256_init(&sum);
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		sha256_add(&sum, &parts[i].n, sizeof(parts[i].n));
		sha256_add(&sum, parts[i].p, parts[i].n);
	}
	sha256_end(&sum, digest);
	pthread_mutex_lock(&lock);
	known = memcmp(verified[digest[0]], digest, sizeof(digest)) == 0;
	pthread_mutex_unlock(&lock);
	if (known || !pubkey_verify(key, hash, s->text, s->sig.sig))
		return known;
	pthread_mutex_lock(&lock);
	memcpy(verified[digest[0]], digest, sizeof(digest));
	pthread_mutex_unlock(&lock);
	return true;
}

static int verify(struct req *r, const struct manta_signature *s, struct err *e)
{
	struct credential c = {
		.account = s->sig.login,
		.user = s->sig.user,
		.key = s->sig.key,
		.roles = s->roles,
	};
	auto_view t = { 0 };
	struct account_key stored;
	struct pubkey key;
	int found;

	if (api_view(r, &t, e) || api_credential_resolve(&t, &r->arena, &c, e) ||
	    (found = api_key_find(&t, &r->arena, &c, &stored, e)) < 0)
		return -1;
	found = found && pubkey_parse_line(&r->arena, stored.line, &key, NULL, NULL) == 0 &&
	        (s->sig.kind == PUBKEY_NONE || s->sig.kind == key.kind);
	if (!found)
		key = pubkey_decoy(s->sig.kind);
	if (!is_genuine(&r->arena, s, &key) || !found)
		return err_set(e, EKEYREJECTED,
		               "the signature is wrong, or the account does not have that key");
	c.key = stored.fingerprint;
	return api_authenticate(&t, &r->arena, &c, r->principal, e);
}

bool manta_is_signed_url(struct req *r)
{
	return !req_header(r, "Authorization").p && req_query(r, "signature").p;
}

int manta_authenticate(struct req *r, struct err *e)
{
	int64_t now = agreed_request_ns() / NS_PER_SECOND;
	bool by_url = manta_is_signed_url(r);
	struct manta_signature s;

	r->principal = arena_new(&r->arena, struct principal);
	if (manta_fresh(r, e))
		return -1;
	if (!by_url && !req_header(r, "Authorization").p)
		return 0;
	if ((by_url ? manta_signature_of_url : manta_signature_of_headers)(&r->arena, &r->head, now,
	                                                                   &s, e) ||
	    verify(r, &s, e))
		return -1;
	revocation_watch(r, STR_NONE);
	/* Anybody may have a signed URL, so it does not get the account's connection slots. */
	return by_url ? 0 : req_owner(r, who(r)->operator_ ? STR_NONE : who(r)->login, e);
}

static bool is_public(struct req *r, const struct object_path *p)
{
	struct str key = key_make(&r->arena, KEY_ACCOUNT, p->login);
	struct account owner = { 0 };
	struct err ignored;

	return object_path_in(p, "public") &&
	       storage_get(OBJECTS_OF(r), key, account_fields, &owner, &ignored) == 1 &&
	       account_is_open(&owner);
}

int manta_authorize(struct req *r, const char *action, struct str path, struct err *e)
{
	return manta_authorize_name(r, action, (struct object_name){ .path = path }, e)
	               ?: s3_deny_check(r, action, path, e);
}

int manta_authorize_name(struct req *r, const char *action, struct object_name name, struct err *e)
{
	bool directory = str_ends(str_of(action), STR("directory"));
	struct str caller = who(r)->login;
	struct policy_resource resource = { 0 };
	struct policy_request q;
	auto_view t = { 0 };
	struct object_walk w;

	if (object_name_parse(&r->arena, name, &w.path, e))
		return -1;
	if (str_starts(str_of(action), STR("get")) && is_public(r, &w.path))
		return 0;
	if (!str_eq(w.path.login, caller))
		return err_set(e, EPERM, "%.*s is not allowed to access %.*s",
		               STR_ARG((caller.n ? caller : STR("anonymous"))),
		               STR_ARG(w.path.text));
	if (!who(r)->user.n)
		return 0;
	if (api_view(r, &t, e) ||
	    object_locate(object_tree_of(&t, &r->arena), name, directory, &w, e))
		return -1;
	resource.path = w.path.text;
	resource.role_tags = w.chain[w.depth].meta.roles;
	q = api_policy_request(r);
	q.action = str_of(action);
	if (api_authorize(r, action, &resource, e) ||
	    reserved_authorize(r, &t, &who(r)->roles, q, &w.path, object_walk_end(&w), e))
		return -1;
	revocation_watch_object(r, &w);
	return 0;
}
