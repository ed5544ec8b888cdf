#include "codec/crypto/x509_path.h"

#include "base/domain.h"
#include "base/ip.h"
#include "codec/crypto/der.h"
#include "codec/crypto/pem.h"

#include <errno.h>

#define SIGNATURES_MAX 32
#define NAME_DNS       DER_CONTEXT(2)
#define NAME_IP        DER_CONTEXT(7)

struct search {
	struct x509_list anchors, intermediates;
	bool *in_path; /* for each intermediate */
	struct str host;
	int64_t now;
	int signatures;
	const char *objection; /* to the last issuer that was rejected */
};

int x509_anchors_parse(struct arena *a, struct str pem, struct x509_list *out, struct err *e)
{
	struct err ignored;
	struct pem block;
	int rc;

	*out = (struct x509_list){ 0 };
	while ((rc = pem_next(a, &pem, &block, e)) == 1) {
		struct x509 cert;

		if (!str_is(block.label, "CERTIFICATE") ||
		    x509_parse_anchor(a, block.bytes, &cert, &ignored))
			continue;
		ARENA_APPEND(a, out, cert);
	}
	if (rc < 0)
		return -1;
	return out->n ? 0 : err_set(e, EINVAL, "no certificate of an authority");
}

/* `range` is an address followed by its mask. */
static bool in_range(struct ip ip, struct str range)
{
	size_t size = ip.family == 4 ? 4 : 16;

	if (range.n != 2 * size)
		return false;
	for (size_t i = 0; i < size; i++)
		if ((ip.b[i] ^ (uint8_t)range.p[i]) & (uint8_t)range.p[size + i])
			return false;
	return true;
}

enum match { UNCONSTRAINED, INSIDE, OUTSIDE, MALFORMED };

/* Only subtrees of the host's own type count: no other name of a server is ever relied on. */
static enum match match_subtrees(struct der *constraints, int tag, struct str host)
{
	enum match match = UNCONSTRAINED;
	struct ip ip;
	bool is_ip = ip_parse(host, &ip);
	struct der list;

	if (der_peek(constraints) != tag)
		return match;
	list = der_enter(constraints, tag);
	while (!der_done(&list)) {
		struct der subtree = der_enter(&list, DER_SEQ);
		struct str name;
		int type;

		if (!der_get_any(&subtree, &type, &name))
			return MALFORMED;
		if (type == (is_ip ? NAME_IP : NAME_DNS) && match != INSIDE)
			match = (is_ip ? in_range(ip, name) : host_in_domain(host, name)) ? INSIDE
			                                                                  : OUTSIDE;
	}
	return match;
}

static bool constraints_allow(struct str extension, struct str host)
{
	struct der all = der_of(extension), constraints = der_enter(&all, DER_SEQ);
	enum match permitted = match_subtrees(&constraints, DER_CONTEXT_CONS(0), host);
	enum match excluded = match_subtrees(&constraints, DER_CONTEXT_CONS(1), host);

	return der_done(&constraints) && der_done(&all) &&
	       (permitted == UNCONSTRAINED || permitted == INSIDE) &&
	       (excluded == UNCONSTRAINED || excluded == OUTSIDE);
}

/* Why `issuer` cannot stand above `depth` intermediates, or NULL. */
static const char *objection_to(const struct search *s, const struct x509 *issuer, bool is_anchor,
                                int depth)
{
	if ((!issuer->ca && !(is_anchor && issuer->version == 1)) || issuer->no_cert_sign)
		return "is signed by one that is no authority";
	if (!is_anchor && !x509_in_time(issuer, s->now))
		return "is signed by an authority that has expired or is not valid yet";
	if (issuer->has_path_max && depth > issuer->path_max)
		return "has a longer chain than its authority allows";
	if (!x509_allows_servers(issuer))
		return "is signed by an authority that is not meant for servers";
	if (issuer->name_constraints.n && s->host.n &&
	    !constraints_allow(issuer->name_constraints, s->host))
		return "is signed by an authority whose name constraints exclude this host";
	return NULL;
}

static bool is_issuer(struct search *s, const struct x509 *cert, const struct x509 *issuer,
                      bool is_anchor, int depth)
{
	const char *objection;

	if (!str_eq(cert->issuer, issuer->subject) || ++s->signatures > SIGNATURES_MAX ||
	    !x509_signed_by(cert, &issuer->key))
		return false;
	objection = objection_to(s, issuer, is_anchor, depth);
	if (objection)
		s->objection = objection;
	return !objection;
}

/* Depth first, with backtracking: a cross-signed certificate may lead to an unknown root. */
static bool reaches_anchor(struct search *s, const struct x509 *cert, int depth)
{
	for (size_t i = 0; i < s->anchors.n; i++)
		if (is_issuer(s, cert, &s->anchors.v[i], true, depth))
			return true;
	for (size_t i = 0; i < s->intermediates.n; i++) {
		const struct x509 *issuer = &s->intermediates.v[i];

		if (s->in_path[i] || !is_issuer(s, cert, issuer, false, depth))
			continue;
		s->in_path[i] = true;
		if (reaches_anchor(s, issuer, depth + 1))
			return true;
		s->in_path[i] = false;
	}
	return false;
}

static bool is_trusted_directly(const struct x509 *leaf, struct x509_list anchors)
{
	for (const struct x509 *anchor = anchors.v; anchor < anchors.v + anchors.n; anchor++)
		if (!anchor->ca && str_eq(anchor->subject, leaf->subject) &&
		    pubkey_eq(&anchor->key, &leaf->key))
			return true;
	return false;
}

int x509_path_verify(struct strs chain, struct x509_list anchors, struct str host, int64_t now,
                     struct err *e)
{
	struct search s = { .anchors = anchors, .host = host, .now = now };
	auto_arena a = ARENA_INIT;
	struct err unusable = { 0 };
	struct x509 leaf;

	if (x509_parse(&a, chain.v[0], &leaf, &unusable))
		return err_set(e, EPROTO, "%s", unusable.msg);
	if (!x509_in_time(&leaf, now))
		return err_set(e, EPROTO, "its certificate has expired or is not valid yet");
	s.intermediates.v = arena_new_n(&a, struct x509, chain.n);
	s.in_path = arena_new_n(&a, bool, chain.n);
	for (size_t i = 1; i < chain.n; i++)
		if (!strs_has(&(struct strs){ chain.v, i }, chain.v[i]) &&
		    x509_parse(&a, chain.v[i], &s.intermediates.v[s.intermediates.n], &unusable) ==
		            0)
			s.intermediates.n++;
	if (is_trusted_directly(&leaf, anchors) || reaches_anchor(&s, &leaf, 0))
		return 0;
	if (s.objection)
		return err_set(e, EPROTO, "its certificate %s", s.objection);
	return err_set(e, EPROTO, "its certificate is not signed by a known authority%s%s",
	               unusable.code ? ", and one in its chain was skipped: " : "", unusable.msg);
}
