#include "serve/datadir.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/rand.h"
#include "cluster/lineage.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/seal.h"
#include "codec/crypto/x509.h"
#include "model/node/authority.h"
#include "model/node/join.h"
#include "model/node/node_kind.h"
#include "os/path.h"
#include "serve/ca_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX (256 << 10)
#define RENEW_SECONDS (400 * 86400)                   /* of 800 days; serve checks every few seconds */

int datadir_make(const char *path, int mode, struct err *e)
{
	auto_fd at = open(path[0] == '/' ? "/" : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct str rest = str_of(path), part;
	char name[256];

	while (str_next(&rest, '/', &part)) {
		int next, made;

		if (part.n == 0 || str_is(part, "."))
			continue;
		if (part.n >= sizeof(name))
			return err_set(e, ENAMETOOLONG, "%s: a part of the path is too long", path);
		snprintf(name, sizeof(name), "%.*s", STR_ARG(part));
		made = mkdirat(at, name, (mode_t)mode) == 0;
		if (!made && errno != EEXIST)
			return err_sys(e, "create directory %s", path);
		if (made && fsync(at))                /* else all that is kept below could go with the name */
			return err_sys(e, "sync the directory of %s", path);
		next = openat(at, name, O_DIRECTORY | O_CLOEXEC | O_RDONLY);
		if (next < 0)
			return err_sys(e, "open directory %s", path);
		close(at);
		at = next;
	}
	return fd_take(&at);
}

static int file_read(struct arena *a, int dir, const char *name, struct str *out, struct err *e)
{
	auto_fd fd = openat(dir, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	struct stat st;

	if (fd < 0 || fstat(fd, &st))
		return err_sys(e, "open %s", name);
	if (st.st_size > FILE_MAX)
		return err_set(e, EFBIG, "%s is %lld bytes long, more than any file of ours", name, (long long)st.st_size);
	char *p = arena_alloc(a, (size_t)st.st_size + 1);
	ssize_t n = read(fd, p, (size_t)st.st_size);

	if (n < 0)
		return err_sys(e, "read %s", name);
	*out = str_make(p, (size_t)n);
	return 0;
}

static int subdir(int dir, const char *path, int mode, unsigned uid, struct err *e)
{
	if (mkdirat(dir, path, (mode_t)mode) && errno != EEXIST)
		return err_sys(e, "create directory %s", path);
	if (fchmodat(dir, path, (mode_t)mode, 0) || fchownat(dir, path, uid, uid, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "set mode and owner of %s", path);
	return 0;
}

/* The state role's files stay its user's; with another one it could not open them. */
static int same_owner(int dir, const char *path, struct datadir_owner owner, struct err *e)
{
	struct stat st;

	if (fstatat(dir, "state", &st, AT_SYMLINK_NOFOLLOW) || st.st_uid == owner.state_uid || st.st_uid == 0)
		return 0;
	return err_set(e, EEXIST, "the state in %s belongs to user %u: start with --uid-base %u as before", path, st.st_uid,
		       st.st_uid - owner.state_uid_offset);
}

static int layout(int dir, struct datadir_owner owner, struct err *e)
{
	const struct { const char *path; int mode; unsigned uid; } dirs[] = {
		{ "ca", 0700, 0 }, { "tls", 0700, 0 }, { "peer", 0700, 0 }, { "state", 0700, owner.state_uid }, { "blobs", 0711, 0 },
		{ "blobs/sha256", 0711, 0 }, { "staging", 0711, 0 }, { "certs.d", 0755, 0 },
		{ "fs", 0700, 0 }, { "fs/layers", 0711, 0 }, { "fs/containers", 0711, 0 }, { "fs/volumes", 0711, 0 },
		{ "fs/trash", 0700, 0 }, { "containers", 0711, 0 },
	};

	for (size_t i = 0; i < sizeof(dirs) / sizeof(dirs[0]); i++)
		if (subdir(dir, dirs[i].path, dirs[i].mode, dirs[i].uid, e))
			return -1;
	return 0;
}

static int ec_pem(struct arena *a, const struct privkey *k, struct str *out, struct err *e)
{
	struct buf b = BUF_INIT(FILE_MAX);
	int rc = privkey_ec_pem(k, &b, e);

	if (rc == 0)
		*out = arena_str(a, buf_as_str(&b));
	buf_wipe(&b);
	return rc;
}

static int ca_make(struct arena *a, int dir, struct str datacenter, struct err *e)
{
	auto_privkey key = { 0 };
	struct str der, pem;

	privkey_generate_p256(a, &key);
	return x509_make_ca(a, datacenter, &key, clock_wall_ns() / 1000000000, &der, e) || ec_pem(a, &key, &pem, e) ||
	       path_write(dir, "key.pem", pem, 0600, true, e) ||
	       path_write(dir, "cert.pem", pem_encode(a, "CERTIFICATE", der), 0644, true, e) ? -1 : 0;
}

struct ca {
	struct x509 cert;
	struct privkey key;
	struct strs chain;                            /* DER: its certificate, then its cross-certificates */
};

/* `former` may be NULL. Its key stays empty unless a rotation is unfinished. */
static int ca_load(struct arena *a, const struct datadir *d, struct ca *ca, struct ca *former, struct err *e)
{
	auto_ca_file file = { 0 };
	const struct ca_bundle *b = &file.bundle;

	if (ca_file_read(a, d, &file, e) || certificates_decode(a, b->certificates, &ca->chain, e) ||
	    x509_parse(a, ca->chain.n ? ca->chain.v[0] : STR_NONE, &ca->cert, e) || privkey_parse(a, b->key, STR_NONE, &ca->key, e) ||
	    (former && b->former_key.n &&
	     (x509_parse(a, ca_bundle_former_der(a, b), &former->cert, e) || privkey_parse(a, b->former_key, STR_NONE, &former->key, e))))
		return err_wrap(e, "the data center's authority (ca/)");
	return 0;
}

static struct str with_chain(struct arena *a, struct str der, const struct ca *ca)
{
	return arena_printf(a, "%s%s", pem_encode(a, "CERTIFICATE", der).p, certificates_encode(a, ca->chain, 0, SIZE_MAX).p);
}

static int former_file(struct arena *a, const struct datadir *d, const struct ca *former, struct err *e)
{
	if (former->key.x.n)
		return datadir_update(a, d, "ca", strchr(FORMER_CA_FILE, '/') + 1, pem_encode(a, "CERTIFICATE", former->cert.der), 0644, e);
	return unlinkat(d->fd, FORMER_CA_FILE, 0) && errno != ENOENT ? err_sys(e, "remove " FORMER_CA_FILE) : 0;
}

static int server_make(struct arena *a, int dir, const struct ca *ca, struct str datacenter, struct strs hosts, struct err *e)
{
	auto_privkey key = { 0 };
	struct strs dns = { 0 }, ip = { 0 };
	struct str der, pem, list = STR_NONE;
	struct ip address;

	for (size_t i = 0; i < hosts.n; i++) {
		strs_add(a, ip_parse(hosts.v[i], &address) ? &ip : &dns, hosts.v[i]);
		list = arena_printf(a, "%.*s%.*s\n", STR_ARG(list), STR_ARG(hosts.v[i]));
	}
	privkey_generate_p256(a, &key);
	return x509_make_server(a, &ca->cert, &ca->key, &key.pub, datacenter, dns, ip, clock_wall_ns() / 1000000000, &der, e) ||
	       ec_pem(a, &key, &pem, e) || path_write(dir, "key.pem", pem, 0600, true, e) ||
	       path_write(dir, "cert.pem", pem_encode(a, "CERTIFICATE", der), 0644, true, e) ||
	       path_write(dir, "hosts", list, 0644, true, e) ? -1 : 0;
}

/* Good for a while, or as long as the authority, and not made when the clock was ahead. A clock that is behind the authority's birth is not set
 * yet: it judges nothing. */
static bool lasts(const struct x509 *cert, const struct ca *ca, int64_t now)
{
	return (cert->not_after > now + RENEW_SECONDS || cert->not_after >= ca->cert.not_after) &&
	       (cert->not_before <= now || now < ca->cert.not_before);
}

/* Is the certificate there, and does it last? Then it is in *cert, too. */
static bool cert_good(struct arena *a, int dir, const char *path, const struct ca *ca, struct x509 *cert)
{
	struct str pem, der;
	struct err e;

	return file_read(a, dir, path, &pem, &e) == 0 && x509_from_pem(a, pem, &der, &e) == 0 && x509_parse(a, der, cert, &e) == 0 &&
	       lasts(cert, ca, clock_wall_ns() / 1000000000);
}

/* The server's, and is it of this CA and for these hosts? */
static bool server_fits(struct arena *a, int dir, const struct ca *ca, struct strs hosts)
{
	struct str list, want = STR_NONE;
	struct x509 cert;
	struct err e;

	for (size_t i = 0; i < hosts.n; i++)
		want = arena_printf(a, "%.*s%.*s\n", STR_ARG(want), STR_ARG(hosts.v[i]));
	return cert_good(a, dir, "cert.pem", ca, &cert) && file_read(a, dir, "hosts", &list, &e) == 0 && str_eq(list, want) &&
	       x509_signed_by(&cert, &ca->cert.key) && faccessat(dir, "key.pem", R_OK, 0) == 0;
}

static int node_identity(struct arena *a, struct datadir *d, struct err *e)
{
	struct str line;

	if (faccessat(d->fd, "node", F_OK, 0)) {
		if (faccessat(d->fd, "ca/cert.pem", F_OK, 0) == 0) /* under another id none of the volumes would be its own */
			return err_set(e, ENOENT, "%.*s/node is gone: write this node's id there, `triton node list` on another one tells it", STR_ARG(d->path));
		line = arena_printf(a, "%.*s\n", STR_ARG(rand_hex(a, 32)));
		if (path_write(d->fd, "node", line, 0644, true, e))
			return -1;
	}
	if (file_read(a, d->fd, "node", &line, e))
		return -1;
	d->node_id = str_head(line, 32);
	if (d->node_id.n != 32)
		return err_set(e, EINVAL, "%.*s/node does not hold a node id of 32 digits", STR_ARG(d->path));
	return 0;
}

/* The key that other nodes know this one by; made before anything is known of a data center. */
static int node_key(struct arena *a, struct datadir *d, struct err *e)
{
	auto_fd dir = openat(d->fd, "peer", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct str pem;

	if (dir < 0)
		return err_sys(e, "open %.*s/peer", STR_ARG(d->path));
	if (faccessat(dir, "key.pem", F_OK, 0) == 0) {
		if (file_read(a, dir, "key.pem", &pem, e) || privkey_parse(a, pem, STR_NONE, &d->node_key, e))
			return err_wrap(e, "%.*s/peer/key.pem", STR_ARG(d->path));
		secret_wipe((char *)pem.p, pem.n);
	} else {
		privkey_generate_p256(a, &d->node_key);
		if (ec_pem(a, &d->node_key, &pem, e) || path_write(dir, "key.pem", pem, 0600, true, e))
			return -1;
		secret_wipe((char *)pem.p, pem.n);
	}
	d->node_key_hash = hash_sha256_hex(a, pubkey_spki(a, &d->node_key.pub));
	return 0;
}

/* The certificate beside that key. Other nodes ask for it by the node's id; one that joins knows no id yet, but the authority. */
static int node_certificate(struct arena *a, struct datadir *d, const struct ca *ca, struct err *e)
{
	auto_fd dir = openat(d->fd, "peer", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct strs dns = { 0 };
	struct str der;
	struct x509 cert;

	if (dir < 0)
		return err_sys(e, "open %.*s/peer", STR_ARG(d->path));
	if (cert_good(a, dir, "cert.pem", ca, &cert) && x509_signed_by(&cert, &ca->cert.key) && pubkey_eq(&cert.key, &d->node_key.pub) &&
	    !str_is(cert.subject_ou, WORKER_UNIT))
		return 0;
	strs_add(a, &dns, d->node_id);
	strs_add(a, &dns, STR(PEER_ANY_NODE));
	if (x509_make_node(a, &ca->cert, &ca->key, &d->node_key.pub, d->node_id, dns, (struct strs){ 0 },
	                   clock_wall_ns() / 1000000000, &der, e))
		return -1;
	return path_write(dir, "cert.pem", with_chain(a, der, ca), 0644, true, e);
}

static int server_certificate(struct arena *a, struct datadir *d, const struct ca *ca, struct str datacenter, struct strs hosts, struct err *e)
{
	auto_fd dir = openat(d->fd, "tls", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return err_sys(e, "open %.*s/tls", STR_ARG(d->path));
	return server_fits(a, dir, ca, hosts) ? 0 : server_make(a, dir, ca, datacenter, hosts, e);
}

int datadir_certificates(struct arena *a, struct datadir *d, struct str datacenter, struct strs hosts, struct err *e)
{
	auto_fd dir = openat(d->fd, "ca", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct ca ca = { 0 }, former = { 0 };
	int rc;

	if (dir < 0)
		return err_sys(e, "open %.*s/ca", STR_ARG(d->path));
	if (d->worker)
		return worker_files_open(a, d, e);
	/* Once: serve comes here again when its address changes, and a second authority would shut everybody out. */
	if (d->fresh && !d->joined.n && faccessat(dir, "cert.pem", F_OK, 0) && ca_make(a, dir, datacenter, e))
		return -1;
	rc = ca_load(a, d, &ca, &former, e);
	if (rc == 0) {
		d->ca_pem = certificates_encode(a, ca.chain, 0, 1);
		d->ca_fingerprint = x509_fingerprint(a, ca.cert.der);
		rc = datadir_update(a, d, "ca", "cert.pem", d->ca_pem, 0644, e) ||
		     server_certificate(a, d, former.key.x.n ? &former : &ca, datacenter, hosts, e) || former_file(a, d, &former, e) ||
		     node_certificate(a, d, &ca, e) ? -1 : 0;
	}
	privkey_wipe(&former.key);
	privkey_wipe(&ca.key);
	return rc;
}

bool datadir_certified(struct arena *a, const struct datadir *d)
{
	int64_t now = clock_wall_ns() / 1000000000;
	struct str der;
	struct x509 cert;
	struct ca ca;
	struct err e;

	if (d->worker || x509_from_pem(a, d->ca_pem, &der, &e) || x509_parse(a, der, &ca.cert, &e) || !x509_in_time(&ca.cert, now))
		return true;
	return cert_good(a, d->fd, "tls/cert.pem", &ca, &cert) && cert_good(a, d->fd, "peer/cert.pem", &ca, &cert);
}

int datadir_set_joined(struct arena *a, struct datadir *d, int64_t server, struct str datacenter, struct str suffix, struct err *e)
{
	d->joined = arena_printf(a, "%lld %.*s %.*s\n", (long long)server, STR_ARG(datacenter), STR_ARG(suffix));
	return path_write(d->fd, "joined", d->joined, 0644, true, e);
}

/* The certificate is written last: with it the directory belongs to the data center. */
int datadir_adopt(struct arena *a, struct datadir *d, const struct datadir_adopted *in, struct err *e)
{
	auto_fd dir = openat(d->fd, "ca", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return err_sys(e, "open %.*s/ca", STR_ARG(d->path));
	return datadir_set_joined(a, d, in->server, in->datacenter, in->suffix, e) ||
	       (in->certificate.n ? worker_files_enter(a, d, in->certificate, in->ca_pem, e)
	                          : path_write(dir, "key.pem", in->ca_key, 0600, true, e) || worker_files_leave(d, e)) ||
	       path_write(dir, "cert.pem", in->ca_pem, 0644, true, e) ? -1 : 0;
}

int datadir_seal_authority(struct arena *a, struct datadir *d, struct str point, struct str *sealed, struct err *e)
{
	auto_fd dir = openat(d->fd, "ca", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct str key;
	int rc;

	if (dir < 0 || file_read(a, dir, "key.pem", &key, e))
		return dir < 0 ? err_sys(e, "open %.*s/ca", STR_ARG(d->path)) : -1;
	rc = seal(a, point, key, sealed, e);
	secret_wipe((char *)key.p, key.n);
	return rc;
}

int datadir_certify_worker(struct arena *a, struct datadir *d, struct str id, struct str point, struct str *pem, struct err *e)
{
	struct pubkey key = { .kind = PUBKEY_ECDSA, .curve = CURVE_P256, .q = point };
	struct ca ca = { 0 };
	struct str der;
	int rc;

	rc = ca_load(a, d, &ca, NULL, e) || x509_make_worker(a, &ca.cert, &ca.key, &key, id, clock_wall_ns() / 1000000000, &der, e) ? -1 : 0;
	privkey_wipe(&ca.key);
	if (rc == 0)
		*pem = with_chain(a, der, &ca);
	return rc;
}

static int read_joined(struct arena *a, struct datadir *d, struct err *e)
{
	struct str rest;
	struct str server;

	if (faccessat(d->fd, "joined", F_OK, 0))
		return 0;
	if (file_read(a, d->fd, "joined", &d->joined, e))
		return -1;
	rest = str_trim(d->joined);
	if (!str_cut(rest, ' ', &server, &rest) || !str_to_i64(server, &d->server) || !str_cut(rest, ' ', &d->datacenter, &d->suffix))
		return err_set(e, EINVAL, "%.*s/joined is damaged", STR_ARG(d->path));
	while (d->suffix.n && d->suffix.p[d->suffix.n - 1] == '\n')
		d->suffix.n--;
	return 0;
}

static bool has_entries(int dir, const char *path)
{
	int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	bool found = false;

	for (struct dirent *n; d && !found && (n = readdir(d));)
		found = n->d_name[0] != '.';
	if (d)
		closedir(d);
	return found;
}

/* Without its state a node would found a data center anew, which knows of none of the files here and removes them. */
static int state_is_there(int dir, const char *path, struct err *e)
{
	if (faccessat(dir, "state/log/meta-0", F_OK, 0) == 0 || (!has_entries(dir, "fs/volumes") && !has_entries(dir, "fs/containers")))
		return 0;
	return err_set(e, ENOENT, "%s has volumes or containers, but its state is gone (state/log): is a disk not mounted? To begin anew move fs away",
		       path);
}

/* `triton install --data-disk` leaves this file below the mount point, where the disk hides it. */
static int disk_is_mounted(int dir, const char *path, struct err *e)
{
	if (faccessat(dir, "disk-not-mounted", F_OK, 0))
		return 0;
	return err_set(e, ENODEV, "the data disk is not mounted at %s: attach it, and run `systemctl start triton`", path);
}

int datadir_open(struct arena *a, const char *path, struct datadir_owner owner, struct datadir *d, struct err *e)
{
	char real[4096];

	d->fd = datadir_make(path, 0711, e);
	if (d->fd < 0 || disk_is_mounted(d->fd, path, e))
		return -1;
	if (!realpath(path, real))
		return err_sys(e, "resolve %s", path);
	d->path = arena_str(a, str_of(real));
	d->lock = openat(d->fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (d->lock < 0)
		return err_sys(e, "open %s/lock", path);
	if (flock(d->lock, LOCK_EX | LOCK_NB))
		return errno == EWOULDBLOCK ? err_set(e, EBUSY, "another triton serve uses %s: stop that one (`make down`, `systemctl stop triton`), or choose another --data-dir for a second node", path)
					    : err_sys(e, "lock %s", path);
	if (state_is_there(d->fd, path, e) || same_owner(d->fd, path, owner, e) || layout(d->fd, owner, e) || node_identity(a, d, e) || node_key(a, d, e) || read_joined(a, d, e))
		return -1;
	d->fresh = faccessat(d->fd, "ca/cert.pem", F_OK, 0) != 0;
	d->worker = !d->fresh && data_dir_is_workers(d->fd);
	d->state = openat(d->fd, "state", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return d->state < 0 ? err_sys(e, "open %s/state", path) : lineage_read(a, d->state, &d->lineage, e);
}
