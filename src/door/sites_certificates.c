/* The sites' certificates: checking them, and loading them into HAProxy. */
#include "door/sites_private.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"

#include <errno.h>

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

int site_pem_clean(struct arena *a, struct str name, struct str text, struct buf *out,
                   struct err *e)
{
	static const char *const keys[] = { "PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY" };
	struct str key = STR_NONE, first = STR_NONE;
	struct x509 leaf;
	struct pem block;
	int more;

	while ((more = pem_next(a, &text, &block, e)) > 0) {
		if (str_is(block.label, "CERTIFICATE")) {
			first = first.n ? first : block.bytes;
			buf_str(out, pem_encode(a, "CERTIFICATE", block.bytes));
		}
		for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
			if (str_is(block.label, keys[i]) && !block.headers.n && block.bytes.n)
				key = pem_encode(a, keys[i], block.bytes);
	}
	if (more < 0)
		return -1;
	if (!first.n || !key.n)
		return err_set(e, EINVAL,
		               "it must hold a certificate chain and an unencrypted key, in PEM");
	if (x509_parse(a, first, &leaf, NULL) == 0 && !covers(&leaf, name))
		return err_set(e, EINVAL, "its first certificate is not for %.*s", STR_ARG(name));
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

/* The list names the one host that the certificate serves, whatever other names it has. A failure
 * leaves the old certificate in place. */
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
	if (!site->listed &&
	    sites_command(s, "Success", e,
	                  "add ssl crt-list " DOOR_CRT_LIST " <<\n" DOOR_DIR "/%d.pem %s\n", n,
	                  site->name))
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
	if (sites_command(s, "deleted", e, "del ssl crt-list " DOOR_CRT_LIST " " DOOR_DIR "/%d.pem",
	                  n))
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
