/* What makes a data directory a worker's: the marker, a certificate that a manager has signed, and
 * the absence of keys. Each change can be repeated after a crash. Blocks on the disk. */
#include "serve/datadir.h"

#include "base/fd.h"
#include "model/node/authority.h"
#include "model/node/node_kind.h"
#include "os/fd.h"
#include "os/path.h"
#include "serve/ca_files.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX (256 << 10)

/* The certificate comes first: without the marker, the next start signs a manager's again. */
int worker_files_enter(struct arena *a, struct datadir *d, struct str certificates,
                       struct str ca_pem, struct err *e)
{
	struct x509 cert, ca;
	struct strs chain;

	if (certificates_decode(a, certificates, &chain, e))
		return -1;
	if (chain.n < 2)
		return err_set(e, EPROTO, "the certificate has come without the CA's");
	if (ca_succession_check(a, (struct strs){ chain.v + 1, chain.n - 1 }, ca_pem, e) ||
	    x509_parse(a, chain.v[0], &cert, e) || x509_parse(a, chain.v[1], &ca, e))
		return -1;
	if (!x509_signed_by(&cert, &ca.key) || !str_is(cert.subject_ou, WORKER_UNIT) ||
	    !str_eq(cert.subject_cn, d->node_id) || !pubkey_eq(&cert.key, &d->node_key.pub))
		return err_set(e, EPROTO, "the certificate is not one for this node as a worker");
	if (datadir_update(a, d, "peer", "cert.pem", certificates, 0644, e) ||
	    path_write(d->fd, WORKER_MARKER, STR(""), 0644, true, e))
		return -1;
	d->worker = true;
	return 0;
}

/* As well as a file system allows: its journal and the disk may keep the old bytes. */
static int wipe(struct arena *a, const struct datadir *d, const char *path, struct err *e)
{
	auto_fd fd = openat(d->fd, path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
	struct stat st;

	if (fd < 0 && errno == ENOENT)
		return 0;
	if (fd < 0 || fstat(fd, &st) ||
	    fd_write_all(fd, arena_new_n(a, char, (size_t)st.st_size), (size_t)st.st_size) ||
	    fsync(fd) || unlinkat(d->fd, path, 0))
		return err_sys(e, "wipe %.*s/%s", STR_ARG(d->path), path);
	return 0;
}

int worker_files_open(struct arena *a, struct datadir *d, struct err *e)
{
	static const char *const managers_only[] = { "ca/key.pem", FORMER_CA_FILE, "tls/key.pem",
		                                     "tls/cert.pem" };
	struct strs chain;
	struct str pem;

	for (size_t i = 0; i < sizeof managers_only / sizeof *managers_only; i++)
		if (wipe(a, d, managers_only[i], e))
			return -1;
	if (path_read(a, d->fd, "peer/cert.pem", FILE_MAX, &pem, e) ||
	    certificates_decode(a, pem, &chain, e))
		return err_wrap(e, "this node's certificate (peer/)");
	if (chain.n < 2)
		return err_set(e, EINVAL, "%.*s/peer/cert.pem is damaged", STR_ARG(d->path));
	d->ca_pem = certificates_encode(a, chain, 1, 1);
	d->ca_fingerprint = x509_fingerprint(a, chain.v[1]);
	return datadir_update(a, d, "ca", "cert.pem", d->ca_pem, 0644, e);
}

int worker_files_leave(struct datadir *d, struct err *e)
{
	if ((unlinkat(d->fd, WORKER_MARKER, 0) && errno != ENOENT) || fsync(d->fd))
		return err_sys(e, "remove %.*s/" WORKER_MARKER, STR_ARG(d->path));
	d->worker = false;
	return 0;
}
