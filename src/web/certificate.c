#include "web/certificate.h"

#include "base/ip.h"
#include "codec/crypto/x509.h"
#include "http/tls.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>

#define PEM_MAX (256 << 10)

void portal_tls_init(struct api *api, struct arena *a, struct tls_identity *tls,
                     struct str cert_pem, struct str address)
{
	struct str der;

	tls_identity_for_browsers(tls, NULL, (struct strs){ 0 });
	api->portal.address = address;
	if (x509_from_pem(a, cert_pem, &der, NULL) == 0)
		api->portal.certificate = x509_fingerprint(a, der);
}

static struct tls_identity *pair_load(struct arena *a, struct str cert_pem, struct str key_pem,
                                      struct x509 *cert, struct err *e)
{
	struct privkey key;
	struct str der;
	bool matches;

	if (x509_from_pem(a, cert_pem, &der, e) || x509_parse(a, der, cert, e) ||
	    privkey_parse(a, key_pem, STR_NONE, &key, e))
		return NULL;
	matches = str_eq(pubkey_sha256(a, &key.pub), pubkey_sha256(a, &cert->key));
	privkey_wipe(&key);
	if (!matches)
		return err_set_null(e, EINVAL, "the key does not belong to the first certificate");
	return cert->dns.n ? tls_identity_new(cert_pem, key_pem, e)
	                   : err_set_null(e, EINVAL, "the certificate has no DNS name");
}

int portal_tls_add_public(struct api *api, struct arena *a, struct tls_identity *tls,
                          struct str cert_pem, struct str key_pem, struct err *e)
{
	struct str host, port;
	struct x509 cert;
	struct tls_identity *other = pair_load(a, cert_pem, key_pem, &cert, e);

	if (!other)
		return -1;
	tls_identity_for_browsers(tls, other, cert.dns);
	if (str_starts(cert.dns.v[0], STR("*")) ||
	    !host_port_cut(api->portal.address, &host, &port))
		return 0;
	api->portal.address = arena_printf(a, "%.*s:%.*s", STR_ARG(cert.dns.v[0]), STR_ARG(port));
	api->portal.certificate = x509_fingerprint(a, cert.der);
	api->portal.is_public = true;
	return 0;
}

static int pem_read(struct arena *a, const char *path, struct str *out, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	char *text = arena_alloc(a, PEM_MAX);
	ssize_t n = fd < 0 ? -1 : pread(fd, text, PEM_MAX, 0);

	*out = str_make(text, n < 0 ? 0 : (size_t)n);
	return n < 0 ? err_sys(e, "cannot read %s", path) : 0;
}

int portal_tls_check_files(const char *cert_path, const char *key_path, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct tls_identity *other;
	struct str cert_pem, key_pem;
	struct x509 cert;

	if (pem_read(&a, cert_path, &cert_pem, e) || pem_read(&a, key_path, &key_pem, e))
		return -1;
	other = pair_load(&a, cert_pem, key_pem, &cert, e);
	secret_wipe((char *)key_pem.p, key_pem.n);
	if (!other)
		return err_wrap(e, "--tls-cert %s", cert_path);
	tls_identity_free(other);
	return 0;
}
