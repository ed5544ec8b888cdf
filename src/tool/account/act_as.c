#include "tool/account/act_as.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "model/account/account.h"
#include "os/fd.h"
#include "os/path.h"
#include "tool/request.h"
#include "tool/setup_key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY "/.triton/act-as/"

static int certificate_read(struct arena *a, struct str dir, struct x509 *out, struct err *e)
{
	auto_fd fd = open(dir.p, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct str pem, der;

	if (fd < 0)
		return err_sys(e, "cannot open %s", dir.p);
	if (path_read(a, fd, "cert.pem", (size_t)2 * X509_MAX, &pem, e) ||
	    x509_from_pem(a, pem, &der, e) || x509_parse(a, der, out, e))
		return err_wrap(e, "%s", dir.p);
	return 0;
}

/* The agent comes first, since it asks for no passphrase. Profiles of earlier releases name no
 * file. */
static int key_open(struct arena *a, const struct profile *p, struct setup_key *k, struct err *e)
{
	const char *file = p->key_file.n ? arena_cstr(a, p->key_file) : setup_key_usual_file(a);

	if (setup_key_open(a, arena_cstr(a, p->key), k, e) == 0)
		return 0;
	setup_key_close(k);
	if (file && setup_key_open(a, file, k, e) && e->code != ENOENT)
		return -1;
	if (k->by.pub && str_eq(pubkey_sha256(a, k->by.pub), p->key))
		return 0;
	return err_set(
		e, ENOENT,
		"--act-as needs the SSH key %.*s of account %.*s; add it to the ssh-agent, or "
		"name it once with `triton env --act-as LOGIN -k KEY`",
		STR_ARG(p->key), STR_ARG(p->account));
}

static int directory_make(struct arena *a, const struct profile *p, struct str dir, struct err *e)
{
	static const char *const linked[] = { "key.pem", "ca.pem" };

	for (size_t n = strlen(getenv("HOME")) + 1; n <= dir.n; n++)
		if ((n == dir.n || dir.p[n] == '/') &&
		    mkdir(arena_cstr(a, str_head(dir, n)), 0700) && errno != EEXIST)
			return err_sys(e, "cannot make %s", dir.p);
	for (size_t i = 0; i < sizeof linked / sizeof *linked; i++) {
		struct str target =
			arena_printf(a, "../../../docker/%.*s/%s", STR_ARG(p->account), linked[i]);

		if (symlink(target.p, arena_printf(a, "%s/%s", dir.p, linked[i]).p) &&
		    errno != EEXIST)
			return err_sys(e, "cannot write to %s", dir.p);
	}
	return 0;
}

/* It expires with the profile's own. */
static int certificate_make(struct arena *a, const struct profile *p, const struct x509 *own,
                            const char *login, const char *key, struct str *der, struct err *e)
{
	struct setup_key k;
	int rc = key ? setup_key_open(a, key, &k, e) : key_open(a, p, &k, e);

	if (rc == 0)
		rc = x509_make_acting(a, p->account, str_of(login), &own->key, &k.by,
		                      clock_wall_ns() / NS_PER_SECOND, own->not_after, der, e);
	setup_key_close(&k);
	return rc;
}

int act_as_profile(struct arena *a, struct profile *p, const char *login, const char *key,
                   struct err *e)
{
	struct x509 own, made;
	struct str dir, der;
	bool fits;

	if (account_login_check(str_of(login), e) || certificate_read(a, p->dir, &own, e))
		return -1;
	dir = arena_printf(a, "%s" DIRECTORY "%.*s/%s", getenv("HOME"), STR_ARG(p->account), login);
	fits = !key && certificate_read(a, dir, &made, e) == 0 && pubkey_eq(&made.key, &own.key);
	if (!fits &&
	    (certificate_make(a, p, &own, login, key, &der, e) || directory_make(a, p, dir, e)))
		return -1;
	p->dir = dir;
	return fits ? 0
	            : profile_file_replace(a, p, "cert.pem", pem_encode(a, "CERTIFICATE", der), e);
}

/* --- which profile --- */

static bool is_operator(const char *login)
{
	struct admin c = { .as = login };
	struct err e;
	int rc = admin_do(&c, "GET", STR("/triton/v1/nodes"), &e);

	admin_finish(&c, "", 0, &e);
	return rc == 0;
}

static const char *operator_beside(struct arena *a, struct strs logins, const char *usual)
{
	for (size_t i = 0; i < logins.n; i++)
		if (str_eq(profile_ca(a, logins.v[i]), profile_ca(a, str_of(usual))) &&
		    is_operator(logins.v[i].p))
			return logins.v[i].p;
	return NULL;
}

void operator_profile_choose(struct admin *c)
{
	struct strs logins = profile_list(&c->arena);
	struct admin usual = ADMIN_INIT;
	struct err e;

	if (c->as || c->run_dir || logins.n < 2)
		return;
	if (admin_choose(&usual, &e) == 0 && usual.as) {
		if (!is_operator(usual.as))
			c->as = operator_beside(&c->arena, logins, usual.as);
		else if (c->act_as) /* `triton env` and `triton sync` have another default */
			c->as = arena_cstr(&c->arena, str_of(usual.as));
	}
	admin_finish(&usual, "", 0, &e);
}

static bool follow_docker(struct admin *c)
{
	struct str path = str_of(getenv("DOCKER_CERT_PATH")), operator_, login;
	ptrdiff_t at = str_find_str(path, STR(DIRECTORY));

	if (at < 0 ||
	    !str_cut(str_drop(path, (size_t)at + strlen(DIRECTORY)), '/', &operator_, &login))
		return false;
	c->as = arena_cstr(&c->arena, operator_);
	c->act_as = c->act_as ?: arena_cstr(&c->arena, login);
	return true;
}

void act_as_choose(struct admin *c)
{
	if (c->as || c->run_dir || str_of(getenv("TRITON_AS")).n)
		return;
	if (!follow_docker(c) && c->act_as)
		operator_profile_choose(c);
}
