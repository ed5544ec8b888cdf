/* Drives the steps of a rotation (model/node/authority.h). The state says which is next, so a
 * second run goes on where the first one ended. Each step restarts the API that we ask. */
#include "tool/verbs.h"

#include "base/clock.h"
#include "model/node/authority.h"
#include "tool/docker_context.h"
#include "tool/profile.h"
#include "tool/request.h"

#include <errno.h>
#include <stdarg.h>

#define POLL_MS     200
#define FORCED_MS   5000
#define PATIENCE_MS 60000 /* without progress; a node that is down counts as lost before that */

struct rotation {
	struct admin *c;
	struct authority_status is;
	struct str in_profile; /* ca.pem */
};

static void __attribute__((format(printf, 2, 3)))
say(const struct rotation *r, const char *fmt, ...)
{
	va_list ap;

	if (r->c->json)
		return;
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	fflush(stdout);
}

/* `step` is "" to look. */
static int ask_once(struct rotation *r, const char *step, struct err *e)
{
	struct str target = arena_printf(&r->c->arena, "/triton/v1/authority%s", step);
	const struct authority_named named = { .fingerprint = r->is.fingerprint };
	struct authority_status now = { 0 };

	http_client_release(&r->c->http);
	if (admin_send(r->c, *step ? "POST" : "GET", target, authority_named_fields,
	               *step ? &named : NULL, e) ||
	    admin_decode(r->c, authority_status_fields, &now, e))
		return -1;
	r->is = now;
	return 0;
}

/* Until the rotation has begun, a refusal is final. Later it may come from a role that restarts. */
static int ask(struct rotation *r, const char *step, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + PATIENCE_MS;

	while (ask_once(r, step, e)) {
		if (clock_mono_ms() >= until_ms || (e->code == EIO && !strcmp(step, "/rotate")))
			return -1;
		clock_sleep_ms(POLL_MS);
	}
	return 0;
}

static const char *names(const struct rotation *r, const struct strs *all)
{
	return arena_cstr(&r->c->arena, strs_join(&r->c->arena, all, ','));
}

static int await_nodes(struct rotation *r, struct err *e)
{
	int64_t patience_ms = r->c->force ? FORCED_MS : PATIENCE_MS;
	int64_t until_ms = clock_mono_ms() + patience_ms;

	while (r->is.waiting.n) {
		size_t before = r->is.waiting.n;

		if (clock_mono_ms() >= until_ms && r->c->force)
			return 0;
		if (clock_mono_ms() >= until_ms)
			return err_set(e, ETIMEDOUT,
			               "%.100s did not follow; read the log there, or add --force",
			               names(r, &r->is.waiting));
		clock_sleep_ms(POLL_MS);
		if (ask(r, "", e))
			return -1;
		if (r->is.waiting.n < before)
			until_ms = clock_mono_ms() + patience_ms;
	}
	return 0;
}

static int reseal(struct rotation *r, struct err *e)
{
	for (int64_t said_ms = 0; r->is.to_reseal;) {
		if (clock_mono_ms() - said_ms >= 5000) {
			say(r, "Sealing records for the new key: %lld left.\n",
			    (long long)r->is.to_reseal);
			said_ms = clock_mono_ms();
		}
		if (ask(r, "/reseal", e))
			return -1;
	}
	return 0;
}

/* For each profile here that trusts the same as ours. */
static int profiles_trust(struct rotation *r, struct str pem, struct err *e)
{
	struct arena *a = &r->c->arena;
	struct strs logins = r->c->as ? profile_list(a) : (struct strs){ 0 };

	for (size_t i = 0; i < logins.n; i++) {
		struct profile p;

		if (!str_eq(profile_ca(a, logins.v[i]), r->in_profile))
			continue;
		if (profile_set_ca(a, logins.v[i], pem, e) || profile_load(a, logins.v[i].p, &p, e))
			return -1;
		docker_context_mend(a, &p);
	}
	r->in_profile = pem;
	return 0;
}

/* The new certificate has come over a connection that the former CA vouched for. */
static int trust_both(struct rotation *r, struct err *e)
{
	struct str *trusted = &r->c->http.trust.ca_pem;

	if (!r->c->as)
		return 0;
	r->in_profile = *trusted;
	if (!memmem(trusted->p, trusted->n, r->is.ca_pem.p, r->is.ca_pem.n))
		*trusted = arena_printf(&r->c->arena, "%.*s%.*s", STR_ARG(*trusted),
		                        STR_ARG(r->is.ca_pem));
	return profiles_trust(r, *trusted, e);
}

/* A node that is late may seal a record for the former key until the very end. */
static int finish(struct rotation *r, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + PATIENCE_MS;

	while (r->is.unfinished && ask_once(r, "/finish", e)) {
		clock_sleep_ms(POLL_MS);
		if (clock_mono_ms() >= until_ms || ask(r, "", e) || reseal(r, e))
			return -1;
	}
	return 0;
}

static int steps(struct rotation *r, struct err *e)
{
	say(r, "Giving the nodes the new CA.\n");
	if (trust_both(r, e) || await_nodes(r, e) || reseal(r, e))
		return -1;
	if (r->c->keep_old)
		return 0;
	say(r, "Retiring the former CA.\n");
	if (finish(r, e) || profiles_trust(r, r->is.ca_pem, e))
		return -1;
	await_nodes(
		r, &(struct err){ 0 }); /* a second run would rotate again; the report names them */
	return 0;
}

/* A node knows only its own address, which may be a private one. */
static struct str setup_url(const struct rotation *r)
{
	struct profile p;

	if (r->c->as && profile_load(&r->c->arena, r->c->as, &p, NULL) == 0)
		return p.cloudapi;
	return r->is.cloudapi.n ? r->is.cloudapi : STR("https://HOST:8443");
}

static void report(const struct rotation *r)
{
	const struct authority_status *is = &r->is;

	if (r->c->json)
		admin_puts(r->c->answer);
	if (is->down.n)
		say(r, "Down, and given the new CA when back: %s\n", names(r, &is->down));
	if (is->waiting.n)
		say(r, "Still to follow: %s\n", names(r, &is->waiting));
	say(r, "The CA is now %.*s\n", STR_ARG(is->fingerprint));
	say(r, "Join tokens from before are void. Take a new backup.\n");
	if (r->c->as)
		say(r, "The profiles on this machine are up to date.\n");
	if (is->unfinished)
		say(r, "The APIs still show the former CA. /ca.pem has both, and `triton setup` "
		       "takes both.\n"
		       "When the clients have them, run this again without --keep-old.\n");
	else
		say(r, "Each client needs the new CA:\n    triton setup '%.*s#%.*s'\n",
		    STR_ARG(setup_url(r)), STR_ARG(is->fingerprint));
}

int datacenter_rotate(struct admin *c, char **word, struct err *e)
{
	struct rotation r = { .c = c };

	(void)word;
	if (ask_once(&r, "", e))
		return -1;
	if (r.is.unfinished)
		say(&r, "Resuming a rotation. If you have removed or demoted a manager since it "
		        "began, rotate once more.\n");
	else if (ask(&r, "/rotate", e))
		return -1;
	if (steps(&r, e))
		return r.is.unfinished ? err_wrap(e, "not finished, so run it again") : -1;
	report(&r);
	return 0;
}
