#include "door/sites.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"

#include <errno.h>
#include <stdlib.h>

/* A request that is between two connection attempts is in no count of its server, and HAProxy 2.6
 * would free the server under it. */
#define DELETE_AFTER_MS 30000

#define SLOT(s, site) ((int)((site) - (s)->slots))

/* `expected` is part of a good reply; "" stands for an empty one. */
__attribute__((format(printf, 4, 5))) static int command(struct sites *s, const char *expected,
                                                         struct err *e, const char *format, ...)
{
	auto_arena a = ARENA_INIT;
	struct str text, reply, verb, rest;
	va_list args;

	if (!s->run)
		return 0;
	va_start(args, format);
	text = arena_vprintf(&a, format, args);
	va_end(args);
	if (s->run(s->ctx, &a, text, &reply, e))
		return -1;
	while (str_ends(reply, STR("\n")))
		reply.n--;
	if (*expected ? str_find_str(reply, str_of(expected)) >= 0 : !reply.n)
		return 0;
	str_cut(text, '\n', &verb, &rest);
	return err_set(e, EINVAL, "HAProxy refused \"%.*s\": %.*s", STR_ARG(str_head(verb, 40)),
	               STR_ARG(str_head(reply, 180)));
}

/* --- certificates --- */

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

	command(s, "", NULL, "new ssl cert " DOOR_DIR "/%d.pem", n); /* it may exist */
	if (command(s, "Transaction", e, "set ssl cert " DOOR_DIR "/%d.pem <<\n%.*s", n,
	            STR_ARG(buf_as_str(&site->pem))) ||
	    command(s, "Success", e, "commit ssl cert " DOOR_DIR "/%d.pem", n)) {
		command(s, "", NULL, "abort ssl cert " DOOR_DIR "/%d.pem", n);
		return -1;
	}
	if (!site->listed &&
	    command(s, "Success", e,
	            "add ssl crt-list " DOOR_CRT_LIST " <<\n" DOOR_DIR "/%d.pem %s\n", n,
	            site->name))
		return -1;
	site->listed = true;
	return 0;
}

static int certificate_drop(struct sites *s, struct site *site, struct err *e)
{
	int n = SLOT(s, site);

	buf_wipe(&site->pem);
	if (!site->listed)
		return 0;
	if (command(s, "deleted", e, "del ssl crt-list " DOOR_CRT_LIST " " DOOR_DIR "/%d.pem", n))
		return -1;
	command(s, "", NULL, "del ssl cert " DOOR_DIR "/%d.pem", n);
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

static void certificate_take(struct arena *a, struct site *site, const struct door_site *want,
                             struct door_reports *reports)
{
	struct buf pem = BUF_INIT(DOOR_PEM_MAX);
	struct err why;

	if (site_pem_clean(a, want->name, want->pem, &pem, &why)) {
		buf_wipe(&pem);
		report(a, reports, site, why.msg, 0);
		return;
	}
	buf_wipe(&site->pem);
	site->pem = pem;
	if (want->from_secret)
		report(a, reports, site, "", expiry_ns(a, buf_as_str(&pem)));
}

/* --- servers --- */

/* HAProxy 2.6 gives a server that is added at run time no pool of idle connections by default, so
 * each request would open one. */
#define POOL " pool-max-conn -1 pool-purge-delay 5s"

static int server_enable(struct sites *s, struct site *site, struct door_server want, struct err *e)
{
	struct server_slot *server = site->servers;
	int n = SLOT(s, site), port = (int)want.port;
	size_t i = 0;

	while (i < site->count && server[i].port != want.port)
		i++;
	if (i == site->count) {
		if (command(s, "registered", e, "add server b%d/s%d " DOOR_BACKENDS_IP ":%d%s" POOL,
		            n, port, port, want.h2c ? " proto h2" : ""))
			return -1;
		server = site->servers =
			or_die(reallocarray(server, ++site->count, sizeof *server));
		server[i] = (struct server_slot){ .port = want.port, .h2c = want.h2c };
	}
	if (!server[i].enabled && command(s, "", e, "enable server b%d/s%d", n, port))
		return -1;
	server[i].enabled = true;
	server[i].busy = false;
	return 0;
}

static bool is_wanted(const struct door_site *want, int64_t port)
{
	for (size_t i = 0; i < want->servers.n; i++)
		if (want->servers.v[i].port == port)
			return true;
	return false;
}

/* New servers first, so that there is no moment without any. */
static int servers_apply(struct sites *s, struct site *site, const struct door_site *want,
                         int64_t now_ms, struct err *e)
{
	for (size_t i = 0; i < want->servers.n; i++)
		if (server_enable(s, site, want->servers.v[i], e))
			return -1;
	for (size_t i = 0; i < site->count; i++) {
		struct server_slot *server = &site->servers[i];

		if (!server->enabled || is_wanted(want, server->port))
			continue;
		if (command(s, "", e, "disable server b%d/s%d", SLOT(s, site), (int)server->port))
			return -1;
		server->enabled = false;
		server->busy = s->run != NULL;
		server->disabled_ms = now_ms;
	}
	return 0;
}

/* `stats` is CSV whose columns begin: backend, server, queued, most queued, sessions. */
static bool has_requests(struct str stats, int64_t port)
{
	struct str line;

	while (str_next(&stats, '\n', &line)) {
		struct str cell[5] = { 0 };
		int64_t named;

		for (size_t i = 0; i < 5; i++)
			str_cut(line, ',', &cell[i], &line);
		if (str_to_i64(str_drop(cell[1], 1), &named) && named == port)
			return !str_is(cell[4], "0");
	}
	return false;
}

static int site_drain(struct sites *s, struct arena *a, struct site *site, int64_t now_ms,
                      struct strs *draining, struct err *e)
{
	struct str stats = STR_NONE;
	int n = SLOT(s, site), left = 0;

	for (size_t i = site->count; i-- > 0;) {
		struct server_slot *server = &site->servers[i];

		if (server->enabled)
			continue;
		if (server->busy && !stats.n &&
		    s->run(s->ctx, a, arena_printf(a, "show stat b%d 4 -1", n), &stats, e))
			return -1;
		server->busy = server->busy && has_requests(stats, server->port);
		if (server->busy) {
			strs_add(a, draining, arena_printf(a, "%d", (int)server->port));
		} else if (now_ms - server->disabled_ms >= DELETE_AFTER_MS) {
			server->disabled_ms = now_ms;
			if (command(s, "deleted", NULL, "del server b%d/s%d", n,
			            (int)server->port) == 0) {
				*server = site->servers[--site->count];
				continue;
			}
		}
		left++;
	}
	return left;
}

int sites_drain(struct sites *s, struct arena *a, int64_t now_ms, struct strs *draining,
                struct err *e)
{
	int all = 0;

	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++) {
		int left = site_drain(s, a, site, now_ms, draining, e);

		if (left < 0)
			return -1;
		all += left;
	}
	return all;
}

/* --- sites --- */

/* The slot's disabled servers stay until they are drained, also under the next name. */
static int site_close(struct sites *s, struct site *site, int64_t now_ms, struct err *e)
{
	if ((site->mapped && command(s, "", e, "del map " DOOR_MAP " %s", site->name)) ||
	    certificate_drop(s, site, e) ||
	    servers_apply(s, site, &(struct door_site){ 0 }, now_ms, e))
		return -1;
	site->mapped = false;
	site->name[0] = 0;
	return 0;
}

/* NULL: all slots are taken. */
static struct site *site_open(struct sites *s, struct str name)
{
	struct site *best = NULL;

	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (!site->name[0] && (!best || site->count < best->count))
			best = site;
	if (best) {
		memcpy(best->name, name.p, name.n);
		best->name[name.n] = 0;
	}
	return best;
}

static int site_apply(struct sites *s, struct site *site, const struct door_site *want,
                      int64_t now_ms, struct err *e)
{
	if (servers_apply(s, site, want, now_ms, e) ||
	    (!site->mapped &&
	     command(s, "", e, "add map " DOOR_MAP " %s b%d", site->name, SLOT(s, site))))
		return -1;
	site->mapped = true;
	return want->version.n ? 0 : certificate_drop(s, site, e);
}

int sites_apply(struct sites *s, struct arena *a, const struct door_plan *plan, int64_t now_ms,
                struct door_reports *reports, struct err *e)
{
	auto_map wanted = { 0 }, open = { 0 };
	int rc = 0;

	for (size_t i = 0; i < plan->sites.n; i++)
		map_put(&wanted, plan->sites.v[i].name, s);
	for (struct site *site = s->slots; rc == 0 && site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->name[0] && map_get(&wanted, str_of(site->name)))
			map_put(&open, str_of(site->name), site);
		else if (site->name[0])
			rc = site_close(s, site, now_ms, e);
	for (size_t i = 0; rc == 0 && i < plan->sites.n; i++) {
		const struct door_site *want = &plan->sites.v[i];
		struct site *site = map_get(&open, want->name);

		if (!door_name_is_valid(want->name) ||
		    (!site && !(site = site_open(s, want->name))))
			continue;
		rc = site_apply(s, site, want, now_ms, e);
		if (want->pem.n)
			certificate_take(a, site, want, reports);
	}
	if (rc == 0)
		sites_load_certificates(s, a, reports);
	return rc;
}

void sites_release(struct sites *s)
{
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++) {
		buf_wipe(&site->pem);
		free(site->servers);
		*site = (struct site){ 0 };
	}
}
