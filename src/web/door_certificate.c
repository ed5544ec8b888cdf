/* The certificate of `triton datacenter set certificate`, which the door orders and renews. */
#include "web/certificate.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/crypto/privkey.h"
#include "store/service/routes.h"

#define RETRY_MS 1000

static struct tls_identity *servers[2];
static _Atomic uint64_t installed; /* version_of() what they have */

void door_certificate_serve(struct tls_identity *cloudapi, struct tls_identity *store)
{
	servers[0] = cloudapi;
	servers[1] = store;
}

/* 0: none. */
static uint64_t version_of(const struct certificate *cert)
{
	uint64_t hash = 0;

	for (size_t i = 0; i < cert->chain.n; i++)
		hash = (hash ^ (unsigned char)cert->chain.p[i]) * 0x100000001b3; /* FNV-1a */
	return hash;
}

/* The one before is never freed, since handshakes may use it: a few KiB for each renewal. */
static void install(const struct certificate *cert, struct tls_identity *identity)
{
	for (size_t i = 0; i < sizeof servers / sizeof *servers; i++)
		tls_identity_publish(servers[i], identity, cert->name);
	installed = version_of(cert);
}

static void fetch(struct req *r, struct str id)
{
	struct tls_identity *identity = NULL;
	struct certificate cert = { 0 };
	struct err e;

	(void)id;
	if (api_node(r, OP_DOOR_API_CERTIFICATE, NULL, NULL, certificate_fields, &cert, NULL, 0,
	             NULL, NULL, NODE_TIMEOUT_MS, &e) == 0)
		identity = tls_identity_new(cert.chain, cert.key, &e);
	secret_wipe((char *)cert.key.p, cert.key.n);
	if (identity) {
		install(&cert, identity);
		return;
	}
	log_failed("cannot use the door's certificate", &e);
	clock_sleep_ms(RETRY_MS);
}

void door_certificate_scan(struct api *api, struct view_txn *t)
{
	struct certificate cert = { 0 };
	auto_arena a = ARENA_INIT;
	struct door door;

	if (door_read(t, &a, &door, NULL) ||
	    (door.api_name.n && view_get(t, &a, certificate_key(&a, door.api_name),
	                                 certificate_fields, &cert, NULL) < 0) ||
	    version_of(&cert) == installed)
		return;
	if (cert.chain.n)
		background_run(api, fetch, STR(OPERATOR_ACCOUNT), STR("certificate"));
	else
		install(&cert, NULL);
}
