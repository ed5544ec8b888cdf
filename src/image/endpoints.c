/* Where a pull process goes for a reference: its mirrors, then its registry, each with the
 * certificates that certs.d has for it. See pull.h. */
#include "image/pull.h"

#include "base/log.h"
#include "codec/crypto/pem.h"
#include "codec/text.h"
#include "image/registry.h"
#include "os/path.h"

#include <errno.h>

#define PEM_MAX (1 << 20)

static int read_pem(struct pull *p, struct str path, struct str *pem, struct err *e)
{
	struct str file;

	if (path_read(p->arena, p->certs, path.p, PEM_MAX, &file, e)) {
		if (e->code == EACCES)
			err_set(e, EACCES, "%s must be readable by user %u", path.p, getuid());
		return -1;
	}
	if (str_starts(file, STR("\x30\x82")) && !str_ends(path, STR(".key")))
		file = pem_encode(p->arena, "CERTIFICATE", file); /* DER, as Windows exports it */
	return text_decode(p->arena, file, pem, e) ? err_wrap(e, "%s", path.p) : 0;
}

/* As Docker reads it: *.crt are authorities, NAME.cert with NAME.key is a client certificate. */
static int read_certs(struct pull *p, struct str host, struct registry_config *c, struct err *e)
{
	struct arena *a = p->arena;
	struct strs names;

	c->ca_pem = p->ca_pem;
	if (p->certs < 0)
		return 0;
	if (path_list(a, p->certs, arena_cstr(a, host), &names, e))
		return e->code == ENOENT ? 0 : -1;
	for (size_t i = 0; i < names.n; i++) {
		struct str path = arena_printf(a, "%.*s/%s", STR_ARG(host), names.v[i].p), pem;

		if (str_ends(path, STR(".crt"))) {
			if (read_pem(p, path, &pem, e))
				return -1;
			c->ca_pem = arena_printf(a, "%.*s\n%.*s", STR_ARG(pem), STR_ARG(c->ca_pem));
		} else if (str_ends(path, STR(".cert")) && !c->cert_pem.n) {
			struct str stem = str_head(path, path.n - strlen(".cert"));

			if (read_pem(p, path, &c->cert_pem, e) ||
			    read_pem(p, arena_printf(a, "%.*s.key", STR_ARG(stem)), &c->key_pem, e))
				return -1;
		}
	}
	return 0;
}

static int configure(struct pull *p, struct str host, struct registry_config *c, struct err *e)
{
	c->egress = p->start.egress;
	c->is_private_ok = p->start.is_private_ok;
	c->localhost = p->start.localhost;
	return read_certs(p, host, c, e) ? err_wrap(e, "certs.d") : 0;
}

int pull_configure(struct pull *p, struct registry_config *c, struct err *e)
{
	return configure(p, c->ref.host, c, e);
}

static int run_at(struct pull *p, const struct registry_config *c, pull_read_fn *fn,
                  struct last_lines *last, struct err *e)
{
	struct registry *r = registry_new(c);
	int rc;

	p->keep = (struct strs){ 0 }; /* forget what a failed attempt has left */
	p->puts = (struct pull_puts){ 0 };
	rc = fn(p, r, &c->ref, last, e);
	registry_free(r);
	return rc;
}

/* The user's credentials are for the registry, so a mirror gets none. */
static bool try_mirrors(struct pull *p, const struct reference *ref, pull_read_fn *fn,
                        struct last_lines *last, struct err *why)
{
	for (size_t i = 0; i < p->start.egress.mirrors.n; i++) {
		struct registry_config c = { .ref = *ref };
		struct mirror m;

		if (mirror_parse(p->arena, p->start.egress.mirrors.v[i], &m, why) ||
		    !str_eq_nocase(m.registry, ref->host))
			continue;
		c.mirror = m.text;
		if (configure(p, url_authority(p->arena, m.url.host, m.url.port, 443), &c, why) ==
		            0 &&
		    run_at(p, &c, fn, last, why) == 0)
			return true;
		err_wrap(why, "mirror %.*s", STR_ARG(m.text));
		log_info("skipping a registry mirror", L("why", (const char *)why->msg));
	}
	return false;
}

int pull_read(struct pull *p, pull_read_fn *fn, struct last_lines *last, struct err *e)
{
	const struct pull_call *call = &p->start.call;
	struct registry_config c = {
		.username = call->username,
		.password = call->password,
		.identity_token = call->identity_token,
		.registry_token = call->registry_token,
	};
	struct err mirror = { 0 }, origin = { 0 };

	if (reference_parse(p->arena, call->ref, &c.ref, e))
		return -1;
	if (try_mirrors(p, &c.ref, fn, last, &mirror))
		return 0;
	if (pull_configure(p, &c, &origin) == 0 && run_at(p, &c, fn, last, &origin) == 0)
		return 0;
	return err_set(e, origin.code, "%s%s%s", origin.msg, mirror.code ? "; " : "", mirror.msg);
}
