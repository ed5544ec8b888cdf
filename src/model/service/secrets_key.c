/* See secrets_key.h. The labels of the derivation are part of the stored format. */
#include "model/service/secrets_key.h"

#include "codec/crypto/ca_bundle.h"
#include "codec/crypto/privkey_parts.h"
#include "codec/hex.h"
#include "model/node/node_kind.h"
#include "os/fd.h"
#include "os/path.h"

#include <bearssl.h>

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>

/* The id is the beginning of the public key's x. A bare value begins with 4, as a point does. */
#define ID_MARK  1
#define ID_BYTES 8
#define LABEL    (1 + ID_BYTES)

void secrets_key_derive(struct arena *a, const struct privkey *ca, struct secrets_key *out)
{
	static const char label[] = "triton secrets key 1";
	br_hkdf_context kdf;
	char x[32];

	*out = (struct secrets_key){ 0 };
	br_hkdf_init(&kdf, &br_sha256_vtable, NULL, 0);
	br_hkdf_inject(&kdf, ca->x.p, ca->x.n);
	br_hkdf_flip(&kdf);
	br_hkdf_produce(&kdf, label, sizeof label - 1, out->sealer.fingerprint_key,
	                sizeof out->sealer.fingerprint_key);
	do { /* one value in 2^32 is no scalar of the curve */
		privkey_wipe(&out->key);
		br_hkdf_produce(&kdf, label, sizeof label - 1, x, sizeof x);
	} while (privkey_set_ec(a, CURVE_P256, str_make(x, sizeof x), &out->key, NULL));
	memcpy(out->sealer.point, out->key.pub.q.p, SEAL_POINT);
	secret_wipe(x, sizeof x);
	secret_wipe(&kdf, sizeof kdf);
}

static int worker_key_load(struct arena *a, int data_dir, struct secrets_key *out, struct err *e)
{
	struct str pem;
	int rc;

	*out = (struct secrets_key){ 0 };
	if (path_read(a, data_dir, "peer/key.pem", PRIVKEY_FILE_MAX, &pem, e))
		return -1;
	rc = privkey_parse(a, pem, STR_NONE, &out->key, e);
	secret_wipe((char *)pem.p, pem.n);
	if (rc || out->key.pub.q.n != SEAL_POINT)
		return err_set(e, EINVAL, "peer/key.pem is damaged");
	memcpy(out->sealer.point, out->key.pub.q.p, SEAL_POINT);
	return 0;
}

static int derive_from_pem(struct arena *a, struct str pem, struct secrets_key *out, struct err *e)
{
	auto_privkey ca = { 0 };

	if (privkey_parse(a, pem, STR_NONE, &ca, e))
		return -1;
	secrets_key_derive(a, &ca, out);
	return 0;
}

int secrets_key_load(struct arena *a, int data_dir, struct secrets_key *out, struct err *e)
{
	struct secrets_key former = { 0 };
	struct ca_bundle ca;
	struct str pem;
	int rc;

	if (data_dir_is_workers(data_dir))
		return worker_key_load(a, data_dir, out, e);
	if (path_read(a, data_dir, "ca/key.pem", PRIVKEY_FILE_MAX, &pem, e))
		return err_wrap(e, "the secrets key");
	rc = ca_bundle_split(pem, &ca, e) ?: derive_from_pem(a, ca.key, out, e);
	if (rc == 0 && ca.former_key.n) {
		rc = derive_from_pem(a, ca.former_key, &former, e);
		out->former = former.key;
		out->has_former = rc == 0;
		secret_wipe(&former, sizeof former);
	}
	secret_wipe((char *)pem.p, pem.n);
	return rc ? err_wrap(e, "the secrets key: ca/key.pem") : 0;
}

void secrets_key_wipe(struct secrets_key *k)
{
	privkey_wipe(&k->key);
	privkey_wipe(&k->former);
	secret_wipe(&k->sealer, sizeof k->sealer);
}

static bool has_id(struct str sealed)
{
	return sealed.n > LABEL && sealed.p[0] == ID_MARK;
}

static struct str bare(struct str sealed)
{
	return has_id(sealed) ? str_drop(sealed, LABEL) : sealed;
}

size_t sealed_size(struct str sealed)
{
	size_t n = bare(sealed).n;

	return n > SEAL_OVERHEAD ? n - SEAL_OVERHEAD : 0;
}

struct str sealer_key_id(struct arena *a, const struct sealer *s)
{
	return hex_encode(a, str_make(s->point + 1, ID_BYTES));
}

struct str sealed_key_id(struct arena *a, struct str sealed)
{
	return has_id(sealed) ? hex_encode(a, str_make(sealed.p + 1, ID_BYTES)) : STR_NONE;
}

struct str sealed_relabel(struct arena *a, const struct sealer *s, struct str sealed)
{
	struct str rest = bare(sealed);
	char *out = arena_alloc(a, LABEL + rest.n);

	out[0] = ID_MARK;
	memcpy(out + 1, s->point + 1, ID_BYTES);
	bytes_copy(out + LABEL, rest.p, rest.n);
	return str_make(out, LABEL + rest.n);
}

int secret_seal(struct arena *a, const struct sealer *s, struct str plain, struct str *sealed,
                struct err *e)
{
	if (seal(a, str_make(s->point, SEAL_POINT), plain, sealed, e))
		return -1;
	*sealed = sealed_relabel(a, s, *sealed);
	return 0;
}

static bool may_open(const struct privkey *k, struct str sealed)
{
	return !has_id(sealed) || memcmp(sealed.p + 1, k->pub.q.p + 1, ID_BYTES) == 0;
}

int secret_open(struct arena *a, const struct secrets_key *k, struct str sealed, struct str *plain,
                struct err *e)
{
	bool present = may_open(&k->key, sealed);
	bool former = k->has_former && may_open(&k->former, sealed);

	if (!present && !former)
		return err_set(e, EAGAIN,
		               "it is sealed for a key that this node does not have; during a "
		               "rotation, try again");
	if (present && unseal(a, &k->key, bare(sealed), plain, former ? NULL : e) == 0)
		return 0;
	return former ? unseal(a, &k->former, bare(sealed), plain, e) : -1;
}

static int open_all(int data_dir, const struct strs *sealed, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_secrets_key key = { 0 };
	struct str plain;

	if (secrets_key_load(&a, data_dir, &key, e))
		return -1;
	for (size_t i = 0; i < sealed->n; i++) {
		if (secret_open(&a, &key, sealed->v[i], &plain, e))
			return -1;
		if (fd_write_all(out, plain.p, plain.n))
			return err_sys(e, "write");
	}
	return lseek(out, 0, SEEK_SET) ? err_sys(e, "rewind") : 0;
}

int secrets_open_to_file(int data_dir, const struct strs *sealed, struct err *e)
{
	auto_fd file = memfd_create("secrets", MFD_CLOEXEC), from_child = -1;
	struct err result = { 0 };
	int report[2];
	pid_t child;

	if (file < 0 || pipe2(report, O_CLOEXEC))
		return err_sys(e, "open secrets");
	from_child = report[0];
	child = fork();
	if (child == 0) {
		open_all(data_dir, sealed, file, &result);
		_exit(fd_write_all(report[1], &result, sizeof result) != 0);
	}
	close(report[1]);
	if (fd_read_full(from_child, &result, sizeof result) != sizeof result)
		err_set(&result, EAGAIN,
		        "the node is short of processes or memory; try again later");
	if (child > 0)
		waitpid(child, NULL, 0);
	return result.code ? err_set(e, result.code, "open secrets: %s", result.msg)
	                   : fd_take(&file);
}

struct str secret_fingerprint(struct arena *a, const struct sealer *s, struct str scope,
                              struct str plain)
{
	br_hmac_key_context key;
	br_hmac_context mac;
	char sum[32];

	br_hmac_key_init(&key, &br_sha256_vtable, s->fingerprint_key, sizeof s->fingerprint_key);
	br_hmac_init(&mac, &key, 0);
	br_hmac_update(&mac, scope.p, scope.n);
	br_hmac_update(&mac, "", 1);
	br_hmac_update(&mac, plain.p, plain.n);
	br_hmac_out(&mac, sum);
	secret_wipe(&mac, sizeof mac);
	return hex_encode(a, str_make(sum, sizeof sum));
}

struct str secret_fingerprint_with_id(struct arena *a, const struct sealer *s, struct str scope,
                                      struct str plain)
{
	struct str id = sealer_key_id(a, s), sum = secret_fingerprint(a, s, scope, plain);

	return arena_printf(a, "%.*s%.*s", STR_ARG(id), STR_ARG(sum));
}
