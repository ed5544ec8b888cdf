#include "door/sites.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* A request that is between two connection attempts is in no count of its server, and HAProxy 2.6
 * would free the server under it. */
#define DELETE_AFTER_MS 30000

#define PAYLOAD_MAX 16000 /* a command must fit into one of HAProxy's buffers */
#define ACTIVE_MS   10000 /* after a request, so that rare ones do not change the state each */

/* where the frontend `hold` listens */
#define HOLD_FIRST     0x7f010000
#define HOLD_ADDRESSES (1 << 23)
#define HOLD_PORT      81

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
	if (s->run(&a, text, &reply, e))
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

/* --- servers --- */

/* HAProxy 2.6 gives a server that is added at run time no pool of idle connections by default, so
 * each request would open one. */
#define POOL " pool-max-conn -1 pool-purge-delay 5s"

const char *site_server(struct arena *a, const struct site *site, const struct server_slot *server)
{
	int port = (int)server->port;
	char hold[IP_TEXT_MAX];

	return arena_printf(a, "s%d %s:%d%s", port,
	                    port > 0 ? DOOR_BACKENDS_IP : ip_format(site->hold, hold).p,
	                    port > 0 ? port : HOLD_PORT, server->h2c ? " proto h2" : "")
	        .p;
}

static int server_enable(struct sites *s, struct site *site, struct door_server want, struct err *e)
{
	struct server_slot *server = site->servers, added = { .port = want.port, .h2c = want.h2c };
	int n = SLOT(s, site), port = (int)want.port;
	auto_arena a = ARENA_INIT;
	size_t i = 0;

	while (i < site->count && server[i].port != want.port)
		i++;
	if (i == site->count) {
		if (command(s, "registered", e, "add server b%d/%s" POOL, n,
		            site_server(&a, site, &added)))
			return -1;
		server = site->servers =
			or_die(reallocarray(server, ++site->count, sizeof *server));
		server[i] = added;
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

struct stat_line {
	int64_t slot, port; /* slot -1: it is about something else */
	int64_t open, total;
};

/* The columns of `show stat` begin: backend, server, queued, most queued, sessions, most sessions,
 * their limit, their total. */
static bool stat_next(struct str *stats, struct stat_line *out)
{
	struct str line, cell[8];

	if (!str_next(stats, '\n', &line))
		return false;
	for (size_t i = 0; i < 8; i++)
		str_cut(line, ',', &cell[i], &line);
	*out = (struct stat_line){ .slot = -1 };
	str_to_i64(str_drop(cell[0], 1), &out->slot);
	str_to_i64(str_drop(cell[1], 1), &out->port);
	str_to_i64(cell[4], &out->open);
	str_to_i64(cell[7], &out->total);
	return true;
}

static bool has_requests(struct str stats, int64_t port)
{
	struct stat_line one;

	while (stat_next(&stats, &one))
		if (one.port == port)
			return one.open;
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
		    s->run(a, arena_printf(a, "show stat b%d 4 -1", n), &stats, e))
			return -1;
		server->busy = server->busy && has_requests(stats, server->port);
		if (server->busy && server->port > 0) {
			strs_add(a, draining, arena_printf(a, "%d", (int)server->port));
		} else if (!server->busy && now_ms - server->disabled_ms >= DELETE_AFTER_MS) {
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

/* A new version of a map takes effect as a whole. */
static int map_replace(struct sites *s, const char *path, struct str text, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str reply, version;

	if (s->run(&a, arena_printf(&a, "prepare map %s", path), &reply, e))
		return -1;
	str_cut(str_drop(reply, (size_t)(str_find(reply, ':') + 2)), '\n', &version, &reply);
	while (text.n) {
		struct str lines = str_head(text, PAYLOAD_MAX);

		lines.n = (size_t)str_rfind(lines, '\n') + 1;
		text = str_drop(text, lines.n);
		if (command(s, "", e, "add map @%.*s %s <<\n%.*s", STR_ARG(version), path,
		            STR_ARG(lines)))
			return -1;
	}
	return command(s, "", e, "commit map @%.*s %s", STR_ARG(version), path);
}

/* The routes come last, since their entries refer to the other maps. */
static int maps_apply(struct sites *s, const struct mapped_site *v, size_t n, struct err *e)
{
	struct buf maps[DOOR_MAPS];
	int rc = 0;

	for (int i = 0; i < DOOR_MAPS; i++)
		maps[i] = BUF_INIT(SIZE_MAX);
	door_maps_write(v, n, maps);
	for (int i = DOOR_MAPS; i-- > 0;) {
		if (!rc && s->run && !str_eq(buf_as_str(&maps[i]), buf_as_str(&s->maps[i])))
			rc = map_replace(s, door_map_paths[i], buf_as_str(&maps[i]), e);
		buf_release(&s->maps[i]);
		s->maps[i] = maps[i];
	}
	return rc;
}

/* The slot's disabled servers stay until they are drained, also under the next name. */
static int site_close(struct sites *s, struct site *site, int64_t now_ms, struct err *e)
{
	if (certificate_drop(s, site, e) ||
	    servers_apply(s, site, &(struct door_site){ 0 }, now_ms, e))
		return -1;
	buf_wipe(&site->users);
	*site = (struct site){ .servers = site->servers, .count = site->count };
	return 0;
}

/* NULL: all slots are taken. */
static struct site *site_open(struct sites *s, struct str name, struct str route)
{
	struct site *best = NULL;

	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (!site->name[0] && (!best || site->count < best->count))
			best = site;
	if (best) {
		memcpy(best->name, name.p, name.n);
		memcpy(best->route, route.p, route.n);
		best->hold = ip_of_v4(HOLD_FIRST + 1 + s->opened++ % HOLD_ADDRESSES);
		best->users = BUF_INIT(SIZE_MAX);
	}
	return best;
}

static int site_apply(struct sites *s, struct site *site, struct door_site want, int64_t now_ms,
                      struct err *e)
{
	struct door_server hold = { -(int64_t)(ip_v4(site->hold) - HOLD_FIRST), want.h2c };

	site->measured = want.measured;
	site->awake = want.servers.n != 0;
	if (want.users.n || !want.users_version.n) {
		buf_wipe(&site->users);
		buf_str(&site->users, want.users);
		site->users_serial = want.users.n ? ++s->users_files : 0;
	}
	if (door_site_holds(&want))
		want.servers = (typeof(want.servers)){ &hold, 1 };
	if (servers_apply(s, site, &want, now_ms, e))
		return -1;
	return want.version.n ? 0 : certificate_drop(s, site, e);
}

/* A slot is closed only when no map leads to it, so a site that found none needs a second round. */
int sites_apply(struct sites *s, struct arena *a, struct door_plan *plan, int64_t now_ms,
                struct door_reports *reports, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct mapped_site *mapped = arena_new_n(&scratch, struct mapped_site, plan->sites.n);
	auto_map unwanted = { 0 };
	size_t count = 0, homeless = 0;
	struct site *site;

	for (site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->name[0])
			map_put(&unwanted, str_of(site->route), site);
	for (struct door_site *want = plan->sites.v; want < plan->sites.v + plan->sites.n; want++) {
		struct str route;

		want->host = want->host.n ? want->host : want->name; /* from an older node */
		if (!door_site_is_valid(want))
			continue;
		route = arena_printf(&scratch, "%.*s%.*s", STR_ARG(want->host),
		                     STR_ARG(want->options.path));
		site = map_del(&unwanted, route) ?: site_open(s, want->host, route);
		homeless += !site;
		if (!site)
			continue;
		if (site_apply(s, site, *want, now_ms, e))
			return -1;
		if (want->pem.n)
			certificate_take(a, site, want, reports);
		mapped[count++] =
			(struct mapped_site){ want, SLOT(s, site), site->hold, site->users_serial };
	}
	if (maps_apply(s, mapped, count, e))
		return -1;
	sites_load_certificates(s, a, reports);
	for (size_t at = 0; (site = map_next_value(&unwanted, &at));)
		if (site_close(s, site, now_ms, e))
			return -1;
	return homeless && unwanted.n ? sites_apply(s, a, plan, now_ms, reports, e) : 0;
}

/* --- load --- */

/* A burst shows in only one sample, and a request that waits for the first task in none. */
static void site_measure(struct site *site, struct stat_line now, int64_t now_ms)
{
	if (now.open || now.total != site->requests)
		site->active_ms = now_ms + ACTIVE_MS;
	site->requests = now.total;
	site->open = MIN(now.open, site->sampled);
	site->sampled = site->awake ? now.open : 0;
}

static bool is_watched(const struct site *site, int64_t now_ms)
{
	return site->measured && (site->awake || site->active_ms > now_ms);
}

int sites_measure(struct sites *s, struct arena *a, int64_t now_ms, struct err *e)
{
	struct stat_line one;
	struct str stats;
	bool any = false;

	for (int n = 0; n < DOOR_NAMES_MAX; n++)
		any |= is_watched(&s->slots[n], now_ms);
	if (!any || !s->run)
		return 0;
	if (s->run(a, STR("show stat -1 2 -1"), &stats, e))
		return -1;
	while (stat_next(&stats, &one))
		if ((uint64_t)one.slot < DOOR_NAMES_MAX && is_watched(&s->slots[one.slot], now_ms))
			site_measure(&s->slots[one.slot], one, now_ms);
	return 1;
}

bool sites_wake(struct sites *s, struct ip hold, int64_t now_ms)
{
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->measured && site->active_ms <= now_ms && ip_eq(site->hold, hold)) {
			site->active_ms = now_ms + ACTIVE_MS;
			return true;
		}
	return false;
}

struct pairs sites_open_requests(const struct sites *s, struct arena *a, int64_t now_ms)
{
	struct pairs out = { 0 };

	for (const struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->active_ms > now_ms)
			pairs_add(a, &out, str_of(site->route),
			          arena_printf(a, "%lld", (long long)site->open));
	return out;
}
