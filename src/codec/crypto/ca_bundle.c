#include "codec/crypto/ca_bundle.h"

#include "codec/crypto/pem.h"

#include <errno.h>

#define CERTIFICATE "CERTIFICATE"
#define FORMER      "FORMER CERTIFICATE"

int ca_bundle_split(struct str text, struct ca_bundle *out, struct err *e)
{
	auto_arena a = ARENA_INIT;

	*out = (struct ca_bundle){ 0 };
	for (;;) {
		struct str rest = text, *part;
		struct pem pem = { 0 };
		int found = pem_next(&a, &rest, &pem, e);

		if (found < 0)
			return -1;
		if (!found || str_is(pem.label, CERTIFICATE)) {
			out->certificates = found ? text : STR_NONE;
			return out->key.n ? 0 : err_set(e, EINVAL, "the CA's key is missing");
		}
		secret_wipe((char *)pem.bytes.p, pem.bytes.n);
		part = str_is(pem.label, FORMER) ? &out->former_certificate
		       : out->key.n              ? &out->former_key
		                                 : &out->key;
		if (part->n)
			return err_set(e, EINVAL, "the CA has more than one former one");
		*part = str_head(text, text.n - rest.n);
		text = rest;
	}
}

struct str ca_bundle_former_der(struct arena *a, const struct ca_bundle *b)
{
	struct str rest = b->former_certificate;
	struct pem pem = { 0 };

	return pem_next(a, &rest, &pem, NULL) == 1 ? pem.bytes : STR_NONE;
}

int certificates_decode(struct arena *a, struct str pem, struct strs *out, struct err *e)
{
	struct pem block = { 0 };
	int found;

	*out = (struct strs){ 0 };
	while ((found = pem_next(a, &pem, &block, e)) == 1) {
		if (!str_is(block.label, CERTIFICATE))
			return err_set(e, EINVAL, "a PEM block is not a certificate");
		strs_add(a, out, block.bytes);
	}
	return found;
}

struct str certificates_encode(struct arena *a, struct strs der, size_t first, size_t count)
{
	struct str pem = STR("");

	for (size_t i = first; i < der.n && i - first < count; i++)
		pem = arena_printf(a, "%s%s", pem.p, pem_encode(a, CERTIFICATE, der.v[i]).p);
	return pem;
}

static int cross_sign(struct arena *a, struct str next_der, struct str der, struct str key_pem,
                      struct str *out, struct err *e)
{
	auto_privkey key = { 0 };
	struct x509 ca, next;
	struct signer by;

	if (x509_parse(a, der, &ca, e) || x509_parse(a, next_der, &next, e) ||
	    privkey_parse(a, key_pem, STR_NONE, &key, e))
		return -1;
	by = privkey_signer(&key);
	return x509_make(a,
	                 &(struct x509_spec){ .key = &next.key,
	                                      .subject_cn = next.subject_cn,
	                                      .issuer_cn = ca.subject_cn,
	                                      .not_before = next.not_before,
	                                      .not_after = next.not_after,
	                                      .ca = true },
	                 &by, out, e);
}

int ca_bundle_next(struct arena *a, struct str key, struct str certificates, struct str datacenter,
                   int64_t number, int64_t now, struct ca_bundle *out, struct err *e)
{
	struct str name = arena_printf(a, "%.*s G%lld", STR_ARG(datacenter), (long long)number);
	struct buf pem = BUF_INIT(PRIVKEY_FILE_MAX);
	auto_privkey next = { 0 };
	struct str made[2];
	struct strs old;
	int rc;

	if (certificates_decode(a, certificates, &old, e))
		return -1;
	if (!old.n)
		return err_set(e, EINVAL, "the CA's certificate is missing");
	privkey_generate_p256(a, &next);
	if (x509_make_ca(a, name, &next, now, &made[0], e) ||
	    cross_sign(a, made[0], old.v[0], key, &made[1], e))
		return -1;
	rc = privkey_ec_pem(&next, &pem, e);
	*out = (struct ca_bundle){
		.key = arena_str(a, buf_as_str(&pem)),
		.former_key = arena_str(a, key),
		.former_certificate = pem_encode(a, FORMER, old.v[0]),
		.certificates = arena_printf(
			a, "%s%s", certificates_encode(a, (struct strs){ made, 2 }, 0, 2).p,
			certificates_encode(a, old, 1, CROSS_CERTIFICATES_MAX - 1).p),
	};
	buf_wipe(&pem);
	return rc;
}

/* From our CA onwards, so that a stranger's chain costs one signature. */
int ca_succession_check(struct arena *a, struct strs certificates, struct str ours, struct err *e)
{
	struct x509 trusted, next;
	bool followed = false;
	struct str der;

	if (x509_from_pem(a, ours, &der, e) || x509_parse(a, der, &trusted, e))
		return -1;
	if (certificates.n && str_eq(certificates.v[0], der))
		return 0;
	for (size_t i = certificates.n; i-- > 0 && i <= CROSS_CERTIFICATES_MAX;) {
		if (x509_parse(a, certificates.v[i], &next, NULL) || !next.ca)
			break;
		if (!followed && !str_eq(next.issuer, trusted.subject))
			continue;
		if (!x509_signed_by(&next, &trusted.key))
			break;
		if (i == 0 && followed && pubkey_eq(&next.key, &trusted.key))
			return 0;
		trusted = next;
		followed = true;
	}
	return err_set(e, EPROTO,
	               "that CA does not follow this node's; a node that has missed more than %d "
	               "rotations must be removed and joined again",
	               CROSS_CERTIFICATES_MAX);
}
