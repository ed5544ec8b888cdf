/* The sites' certificates: checking them, and loading them into HAProxy. */
#include "door/sites_private.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "codec/text.h"

#include <errno.h>
#include <sys/param.h>

static bool covers(const struct x509 *certificate, struct str name)
{
	struct str label, parent;

	str_cut(name, '.', &label, &parent);
	for (size_t i = 0; i < certificate->dns.n; i++) {
		struct str has = certificate->dns.v[i];

		if (str_starts(has, STR("*.")) ? str_eq_nocase(str_drop(has, 2), parent)
		                               : str_eq_nocase(has, name))
			return true;
	}
	return false;
}

struct pem_file {
	struct strs certificates; /* DER */
	struct pem key;
	size_t key_line;
};

static bool key_is_plain(const struct pem *key)
{
	return !key->headers.n &&
	       str_lists(STR("PRIVATE KEY,EC PRIVATE KEY,RSA PRIVATE KEY"), ',', key->label);
}

static size_t line_of(struct str text, const char *at)
{
	size_t line = 1;

	for (const char *p = text.p; p < at; p++)
		line += *p == '\n';
	return line;
}

/* No message quotes the text, which is a secret. */
static int blocks_read(struct arena *a, struct str text, struct pem_file *out, struct err *e)
{
	struct str rest = text;

	for (;;) {
		ptrdiff_t begin = str_find_str(rest, STR("-----BEGIN"));
		const char *at = str_drop(rest, (size_t)MAX(begin, 0)).p;
		struct pem block;
		int found = pem_next(a, &rest, &block, NULL);

		if (found < 0 || (!found && begin >= 0 && !(out->certificates.n && out->key_line)))
			return err_set(
				e, EINVAL,
				"the PEM block at line %zu is cut short, damaged or lacks its "
				"line breaks",
				line_of(text, at));
		if (!found)
			return 0;
		if (str_is(block.label, "CERTIFICATE"))
			strs_add(a, &out->certificates, block.bytes);
		if (str_ends(block.label, STR("PRIVATE KEY")) && block.bytes.n &&
		    (key_is_plain(&block) || !out->key_line)) {
			out->key = block;
			out->key_line = line_of(text, at);
		}
	}
}

/* HAProxy takes the first certificate for the site's, but some CAs send the chain from the root.
 * One that we cannot parse is left to OpenSSL. */
static int leaf_move_first(struct arena *a, struct strs *chain, struct str name, struct err *e)
{
	for (size_t i = 0; i < chain->n; i++) {
		struct str der = chain->v[i];
		struct x509 certificate;

		if (x509_parse(a, der, &certificate, NULL) ? i > 0 : !covers(&certificate, name))
			continue;
		memmove(chain->v + 1, chain->v, i * sizeof der);
		chain->v[0] = der;
		return 0;
	}
	return err_set(e, EINVAL, "it has no certificate for %.*s", STR_ARG(name));
}

/* What we cannot parse is left to OpenSSL. */
static bool is_another_key(struct arena *a, struct str key_pem, struct str certificate_der)
{
	auto_privkey key = { 0 };
	struct x509 certificate;
	struct err ignored;

	return privkey_parse(a, key_pem, STR_NONE, &key, &ignored) == 0 &&
	       x509_parse(a, certificate_der, &certificate, &ignored) == 0 &&
	       !pubkey_eq(&key.pub, &certificate.key);
}

int site_pem_clean(struct arena *a, struct str name, struct str file, struct buf *out,
                   struct err *e)
{
	struct pem_file has = { 0 };
	struct str text, key;

	if (str_is(file, DOOR_UNREADABLE))
		return err_set(e, EINVAL, "it is unreadable or larger than %d KiB",
		               DOOR_SECRET_MAX >> 10);
	if (text_decode(a, file, &text, NULL))
		text = file;
	if (blocks_read(a, text, &has, e))
		return -1;
	if (!has.certificates.n && !has.key_line)
		return err_set(e, EINVAL,
		               "it must hold a certificate chain and an unencrypted key, in PEM");
	if (!has.certificates.n || !has.key_line)
		return err_set(e, EINVAL, "it has no %s; put the chain and the key into one secret",
		               has.key_line ? "certificate" : "key");
	if (!key_is_plain(&has.key))
		return err_set(
			e, EINVAL,
			"the key at line %zu is encrypted, or not one for TLS; `openssl pkey "
			"-in FILE` prints a key without its passphrase",
			has.key_line);
	if (leaf_move_first(a, &has.certificates, name, e))
		return -1;
	key = pem_encode(a, arena_cstr(a, has.key.label), has.key.bytes);
	if (is_another_key(a, key, has.certificates.v[0]))
		return err_set(e, EINVAL, "the key at line %zu is not that of its certificate",
		               has.key_line);
	for (size_t i = 0; i < has.certificates.n; i++)
		buf_str(out, pem_encode(a, "CERTIFICATE", has.certificates.v[i]));
	buf_str(out, key);
	if (!buf_ok(out) || out->n > DOOR_PEM_MAX)
		return err_set(e, EINVAL, "its chain and key take more than %d bytes",
		               DOOR_PEM_MAX);
	return 0;
}

static void report(struct arena *a, struct door_reports *to, const struct site *site,
                   const char *error, int64_t expires_ns)
{
	ARENA_APPEND(a, to,
	             (struct door_report){ .subject = ABOUT_SECRET,
	                                   .name = arena_str(a, str_of(site->name)),
	                                   .error = arena_str(a, str_of(error)),
	                                   .expires.ns = expires_ns });
}

/* Of the first certificate; 0 if that cannot be read, or is valid for centuries. */
static int64_t expiry_ns(struct arena *a, struct str pem)
{
	struct x509 leaf;
	struct str der;
	struct err e;

	if (x509_from_pem(a, pem, &der, &e) || x509_parse(a, der, &leaf, &e) ||
	    leaf.not_after < 0 || leaf.not_after > INT64_MAX / NS_PER_SECOND)
		return 0;
	return leaf.not_after * NS_PER_SECOND;
}

/* It names the one host that the certificate serves, whatever other names that has. */
const char *site_list_entry(struct arena *a, const struct sites *s, const struct site *site)
{
	return arena_printf(a, DOOR_DIR "/%d.pem %s%s\n", SLOT(s, site),
	                    site->http1_only ? "[alpn http/1.1] " : "", site->name)
	        .p;
}

static int entry_add(struct sites *s, const struct site *site, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return sites_command(s, "Success", e, "add ssl crt-list " DOOR_CRT_LIST " <<\n%s",
	                     site_list_entry(&a, s, site));
}

static int entry_delete(struct sites *s, const struct site *site, struct err *e)
{
	return sites_command(s, "deleted", e,
	                     "del ssl crt-list " DOOR_CRT_LIST " " DOOR_DIR "/%d.pem",
	                     SLOT(s, site));
}

/* An entry cannot be changed, so for a moment the name has no certificate. */
int site_protocols_set(struct sites *s, struct site *site, bool http1_only, struct err *e)
{
	if (site->http1_only == http1_only)
		return 0;
	site->http1_only = http1_only;
	return site->listed && (entry_delete(s, site, e) || entry_add(s, site, e)) ? -1 : 0;
}

/* A failure leaves the old certificate in place. */
static int certificate_load(struct sites *s, struct site *site, struct err *e)
{
	int n = SLOT(s, site);

	sites_command(s, "", NULL, "new ssl cert " DOOR_DIR "/%d.pem", n); /* it may exist */
	if (sites_command(s, "Transaction", e, "set ssl cert " DOOR_DIR "/%d.pem <<\n%.*s", n,
	                  STR_ARG(buf_as_str(&site->pem))) ||
	    sites_command(s, "Success", e, "commit ssl cert " DOOR_DIR "/%d.pem", n)) {
		sites_command(s, "", NULL, "abort ssl cert " DOOR_DIR "/%d.pem", n);
		return -1;
	}
	if (!site->listed && entry_add(s, site, e))
		return -1;
	site->listed = true;
	return 0;
}

int site_certificate_drop(struct sites *s, struct site *site, struct err *e)
{
	int n = SLOT(s, site);

	buf_wipe(&site->pem);
	if (!site->listed)
		return 0;
	if (entry_delete(s, site, e))
		return -1;
	sites_command(s, "", NULL, "del ssl cert " DOOR_DIR "/%d.pem", n);
	site->listed = false;
	return 0;
}

void sites_load_certificates(struct sites *s, struct arena *a, struct door_reports *reports)
{
	for (struct site *site = s->slots; s->run && site < s->slots + DOOR_NAMES_MAX; site++) {
		struct err why;

		if (site->pem.n && certificate_load(s, site, &why))
			report(a, reports, site, why.msg, 0);
		buf_wipe(&site->pem);
	}
}

void site_certificate_take(struct arena *a, struct site *site, const struct door_site *want,
                           struct door_reports *reports)
{
	struct buf pem = BUF_INIT(DOOR_PEM_MAX);
	struct err why;

	if (site_pem_clean(a, want->host, want->pem, &pem, &why)) {
		buf_wipe(&pem);
		report(a, reports, site, why.msg, 0);
		return;
	}
	buf_wipe(&site->pem);
	site->pem = pem;
	if (want->from_secret)
		report(a, reports, site, "", expiry_ns(a, buf_as_str(&pem)));
}
