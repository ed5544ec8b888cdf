#include "serve/ca_files.h"

#include "base/fd.h"
#include "codec/crypto/seal.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>

int datadir_update(struct arena *a, const struct datadir *d, const char *directory,
                   const char *name, struct str text, mode_t mode, struct err *e)
{
	auto_fd dir = path_open(d->fd, directory, O_RDONLY | O_DIRECTORY, 0, e);
	struct str has = STR_NONE;
	bool same;

	if (dir < 0)
		return -1;
	same = path_read(a, dir, name, PRIVKEY_FILE_MAX, &has, NULL) == 0 && str_eq(has, text);
	secret_wipe((char *)has.p, has.n);
	return same ? 0 : path_write(dir, name, text, mode, true, e);
}

int ca_file_read(struct arena *a, const struct datadir *d, struct ca_file *out, struct err *e)
{
	if (path_read(a, d->fd, "ca/key.pem", PRIVKEY_FILE_MAX, &out->text, e) ||
	    ca_bundle_split(out->text, &out->bundle, e))
		return -1;
	return out->bundle.certificates.n ? 0
	                                  : path_read(a, d->fd, "ca/cert.pem", PRIVKEY_FILE_MAX,
	                                              &out->bundle.certificates, e);
}

void ca_file_wipe(struct ca_file *f)
{
	secret_wipe((char *)f->text.p, f->text.n);
}

int ca_file_install(struct arena *a, const struct datadir *d, struct str sealed,
                    struct str certificates, struct err *e)
{
	auto_ca_file got = { 0 };
	auto_privkey key = { 0 };
	struct strs chain;
	struct str opened;
	struct x509 ca;

	if (unseal(a, &d->node_key, sealed, &opened, e))
		return -1;
	got.text = arena_printf(a, "%.*s%.*s", STR_ARG(opened), STR_ARG(certificates));
	secret_wipe((char *)opened.p, opened.n);
	if (ca_bundle_split(got.text, &got.bundle, e) ||
	    certificates_decode(a, got.bundle.certificates.n ? got.bundle.certificates : d->ca_pem,
	                        &chain, e) ||
	    ca_succession_check(a, chain, d->ca_pem, e) || x509_parse(a, chain.v[0], &ca, e) ||
	    privkey_parse(a, got.bundle.key, STR_NONE, &key, e))
		return -1;
	if (!pubkey_eq(&key.pub, &ca.key))
		return err_set(e, EPROTO, "the key is not that of this data center's CA");
	if (!d->worker && str_eq(x509_fingerprint(a, ca.der), d->ca_fingerprint))
		return 0;
	return datadir_update(a, d, "ca", "key.pem", got.text, 0600, e) ?: 1;
}

int ca_file_drop_former_key(struct arena *a, const struct datadir *d, struct err *e)
{
	auto_ca_file was = { 0 };
	auto_ca_file now = { 0 };

	if (ca_file_read(a, d, &was, e))
		return -1;
	if (!was.bundle.former_key.n)
		return 0;
	now.text = arena_printf(a, "%.*s%.*s", STR_ARG(was.bundle.key),
	                        STR_ARG(was.bundle.certificates));
	return datadir_update(a, d, "ca", "key.pem", now.text, 0600, e) ?: 1;
}
