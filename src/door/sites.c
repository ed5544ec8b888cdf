#include "door/sites_private.h"

#include "base/map_values.h"
#include "codec/crypto/privkey.h"
#include "door/htpasswd.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* A request that is between two connection attempts is in no count of its server, and HAProxy 2.6
 * would free the server under it. */
#define DELETE_AFTER_MS 30000

#define ACTIVE_MS 10000 /* after a request, so that rare ones do not change the state each */

/* where the frontend `hold` listens */
#define HOLD_FIRST     0x7f010000
#define HOLD_ADDRESSES (1 << 23)
#define HOLD_PORT      81

int sites_command(struct sites *s, const char *expected, struct err *e, const char *format, ...)
{
	auto_arena a = ARENA_INIT;
	struct str text, reply, verb, rest;
	va_list args;

	if (!s->run)
		return 0;
	va_start(args, format);
	text = arena_vprintf(&a, format, args);
	va_end(args);
	if (s->run(&a, text, &reply, e ?: &(struct err){ 0 }))
		return -1;
	while (str_ends(reply, STR("\n")))
		reply.n--;
	if (*expected ? str_find_str(reply, str_of(expected)) >= 0 : !reply.n)
		return 0;
	str_cut(text, '\n', &verb, &rest);
	return err_set(e, EINVAL, "HAProxy refused \"%.*s\": %.*s", STR_ARG(str_head(verb, 40)),
	               STR_ARG(str_head(reply, 180)));
}

/* --- servers --- */

/* HAProxy 2.6 gives a server that is added at run time no pool of idle connections by default, so
 * each request would open one. */
#define POOL " pool-max-conn -1 pool-purge-delay 5s"

/* A container's certificate is one that it has made itself, so there is nothing to verify it by. */
#define TLS " ssl verify none alpn h2,http/1.1 sni req.hdr(host),field(1,:),rtrim(.)"

const char *site_server(struct arena *a, const struct site *site, const struct server_slot *server)
{
	int port = (int)server->port;
	char hold[IP_TEXT_MAX];

	return arena_printf(a, "s%d %s:%d%s%s", port,
	                    port > 0 ? DOOR_BACKENDS_IP : ip_format(site->hold, hold).p,
	                    port > 0 ? port : HOLD_PORT, server->h2c ? " proto h2" : "",
	                    server->tls ? TLS : "")
	        .p;
}

static struct str port_key(const int64_t *port)
{
	return str_make(port, sizeof *port);
}

static int server_add(struct sites *s, struct site *site, struct door_server want, struct err *e)
{
	struct server_slot added = { .port = want.port, .h2c = want.h2c, .tls = want.tls };
	auto_arena a = ARENA_INIT;

	if (sites_command(s, "registered", e, "add server b%d/%s" POOL, SLOT(s, site),
	                  site_server(&a, site, &added)))
		return -1;
	site->servers = or_die(reallocarray(site->servers, site->count + 1, sizeof added));
	site->servers[site->count++] = added;
	return 0;
}

static int server_switch(struct sites *s, struct site *site, struct server_slot *server, bool on,
                         int64_t now_ms, struct err *e)
{
	if (server->enabled == on)
		return 0;
	if (sites_command(s, "", e, "%s server b%d/s%d", on ? "enable" : "disable", SLOT(s, site),
	                  (int)server->port))
		return -1;
	server->enabled = on;
	server->busy = !on && s->run;
	server->disabled_ms = now_ms;
	server->sweeps = false;
	return 0;
}

/* New servers first, so that there is no moment without any. */
static int servers_apply(struct sites *s, struct site *site, const struct door_site *want,
                         int64_t now_ms, struct err *e)
{
	auto_map unwanted = { 0 }; /* port -> its place in `site->servers`, plus one */

	for (size_t i = 0; i < site->count; i++)
		map_count_set(&unwanted, port_key(&site->servers[i].port), i + 1);
	for (size_t i = 0; i < want->servers.n; i++) {
		struct str key = port_key(&want->servers.v[i].port);
		size_t place = map_count(&unwanted, key);

		map_del(&unwanted, key);
		if ((!place && server_add(s, site, want->servers.v[i], e)) ||
		    server_switch(s, site, &site->servers[(place ?: site->count) - 1], true, now_ms,
		                  e))
			return -1;
	}
	for (size_t i = 0; i < site->count; i++)
		if (map_count(&unwanted, port_key(&site->servers[i].port)) &&
		    server_switch(s, site, &site->servers[i], false, now_ms, e))
			return -1;
	return 0;
}

struct stat_line {
	int64_t slot, port; /* slot -1: it is about something else */
	int64_t open, total;
	int64_t answers, errors;
};

enum { STAT_2XX = 40, STAT_5XX = 43, STAT_COLUMNS };

/* The columns of `show stat` begin: backend, server, queued, most queued, sessions, most sessions,
 * their limit, their total. */
static bool stat_next(struct str *stats, struct stat_line *out)
{
	struct str line, cell[STAT_COLUMNS];

	if (!str_next(stats, '\n', &line))
		return false;
	for (size_t i = 0; i < STAT_COLUMNS; i++)
		str_cut(line, ',', &cell[i], &line);
	*out = (struct stat_line){ .slot = -1 };
	str_to_i64(str_drop(cell[0], 1), &out->slot);
	str_to_i64(str_drop(cell[1], 1), &out->port);
	str_to_i64(cell[4], &out->open);
	str_to_i64(cell[7], &out->total);
	str_to_i64(cell[STAT_5XX], &out->errors);
	for (size_t i = STAT_2XX; i <= STAT_5XX; i++) {
		int64_t count;

		out->answers += str_to_i64(cell[i], &count) ? count : 0;
	}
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
			if (sites_command(s, "deleted", NULL, "del server b%d/s%d", n,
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
	if (site_certificate_drop(s, site, e) ||
	    servers_apply(s, site, &(struct door_site){ 0 }, now_ms, e))
		return -1;
	buf_wipe(&site->users);
	buf_release(&site->allow);
	*site = (struct site){ .servers = site->servers, .count = site->count };
	return 0;
}

/* A request that is still in a free slot's backend could be tried again, and would then reach the
 * slot's next site. So those are ended, and the slot is used only when its backend has none. */
static bool slot_vacate(struct sites *s, struct site *site)
{
	auto_arena a = ARENA_INIT;
	struct stat_line one;
	struct str stats;
	int n = SLOT(s, site);

	if (!s->run || !site->count)
		return true;
	for (size_t i = 0; i < site->count; i++)
		if (site->servers[i].busy)
			sites_command(s, "", NULL, "shutdown sessions server b%d/s%d", n,
			              (int)site->servers[i].port);
	if (s->run(&a, arena_printf(&a, "show stat b%d 2 -1", n), &stats, NULL))
		return false;
	while (stat_next(&stats, &one))
		if (one.slot == n)
			return !one.open;
	return false;
}

/* A slot without servers is preferred, since no request can be left in it. NULL: there is none. */
static struct site *slot_find(struct sites *s)
{
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (!site->name[0] && !site->count)
			return site;
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (!site->name[0] && slot_vacate(s, site))
			return site;
	return NULL;
}

static struct site *site_open(struct sites *s, struct str name, struct str route)
{
	struct site *site = slot_find(s);

	if (!site)
		return NULL;
	memcpy(site->name, name.p, name.n);
	memcpy(site->route, route.p, route.n);
	site->hold = ip_of_v4(HOLD_FIRST + 1 + s->opened++ % HOLD_ADDRESSES);
	site->users = site->allow = BUF_INIT(SIZE_MAX);
	return site;
}

static void users_take(struct sites *s, struct arena *a, struct site *site,
                       const struct door_site *want, struct door_reports *reports)
{
	struct pair only = { STR_NONE, want->users };
	struct pairs files = want->users.n ? (struct pairs){ &only, 1 } : want->users_files;

	if (!files.n && want->users_version.n)
		return; /* they came with an earlier plan, or will with a later one */
	buf_wipe(&site->users);
	site->users_serial = files.n ? ++s->serials : 0;
	for (const struct pair *file = files.v; file < files.v + files.n; file++) {
		struct err why = { 0 };

		if (file > files.v)
			buf_char(&site->users, 0);
		htpasswd_clean(file->val, &site->users, &why);
		if (file->key.n)
			ARENA_APPEND(
				a, reports,
				(struct door_report){ .subject = ABOUT_HTPASSWD,
			                              .account = arena_str(a, want->account),
			                              .name = arena_str(a, file->key),
			                              .error = arena_str(a, str_of(why.msg)) });
	}
}

static void allow_take(struct sites *s, struct site *site, struct str list)
{
	if (str_eq(buf_as_str(&site->allow), list))
		return;
	buf_release(&site->allow);
	buf_str(&site->allow, list);
	site->allow_serial = list.n ? ++s->serials : 0;
}

static int site_apply(struct sites *s, struct site *site, struct door_site want, int64_t now_ms,
                      struct err *e)
{
	struct door_server hold = { -(int64_t)(ip_v4(site->hold) - HOLD_FIRST), .h2c = want.h2c };

	site->measured = want.measured;
	site->awake = want.servers.n != 0;
	allow_take(s, site, want.options.allow);
	if (door_site_holds(&want))
		want.servers = (typeof(want.servers)){ &hold, 1 };
	if (servers_apply(s, site, &want, now_ms, e) ||
	    site_protocols_set(s, site, want.options.http1_only, e))
		return -1;
	site_streams_ends_take(site, &want, now_ms);
	return want.version.n ? 0 : site_certificate_drop(s, site, e);
}

/* The sites that the plan speaks of, by their routes. The caller releases the map. */
static struct map sites_concerned(struct sites *s, const struct door_plan *plan)
{
	struct map concerned = { 0 };
	auto_map hosts = { 0 };

	for (size_t i = 0; i < plan->sites.n; i++)
		map_count_set(&hosts, plan->sites.v[i].host, 1);
	for (size_t i = 0; i < plan->gone.n; i++)
		map_count_set(&hosts, plan->gone.v[i], 1);
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->name[0] && (!plan->changes || map_count(&hosts, str_of(site->name))))
			map_put(&concerned, str_of(site->route), site);
	return concerned;
}

/* A slot is closed only when no map leads to it, so a site that found none needs a second round. */
int sites_apply(struct sites *s, struct arena *a, struct door_plan *plan, int64_t now_ms,
                struct sites_news *news, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct mapped_site *mapped = arena_new_n(&scratch, struct mapped_site, plan->sites.n);
	auto_map unwanted = sites_concerned(s, plan);
	struct site *site;
	size_t count = 0;

	news->homeless = (struct strs){ 0 };
	for (struct door_site *want = plan->sites.v; want < plan->sites.v + plan->sites.n; want++) {
		struct str route;

		if (!door_site_is_valid(want))
			continue;
		route = arena_printf(&scratch, "%.*s%.*s", STR_ARG(want->host),
		                     STR_ARG(want->options.path));
		site = map_del(&unwanted, route) ?: site_open(s, want->host, route);
		if (!site) {
			strs_add(a, &news->homeless, arena_str(a, want->host));
			continue;
		}
		if (site_apply(s, site, *want, now_ms, e))
			return -1;
		snprintf(site->account, sizeof site->account, "%.*s", STR_ARG(want->account));
		users_take(s, a, site, want, &news->reports);
		if (want->pem.n)
			site_certificate_take(a, site, want, &news->reports);
		mapped[count++] = (struct mapped_site){ .site = want,
			                                .slot = SLOT(s, site),
			                                .hold = site->hold,
			                                .users = site->users_serial,
			                                .allow = site->allow_serial,
			                                .lines = site->lines };
	}
	if (sites_nodes_map_apply(s, &plan->nodes, e) ||
	    sites_proxies_map_apply(s, plan->proxies, e) ||
	    sites_maps_apply(s, mapped, count, &unwanted, e))
		return -1;
	sites_load_certificates(s, a, &news->reports);
	for (size_t at = 0; (site = map_next_value(&unwanted, &at));)
		if (site_close(s, site, now_ms, e))
			return -1;
	return news->homeless.n && unwanted.n ? sites_apply(s, a, plan, now_ms, news, e) : 0;
}

struct strs sites_hosts(const struct sites *s, struct arena *a)
{
	struct strs hosts = { 0 };

	for (const struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		if (site->name[0])
			strs_add(a, &hosts, str_of(site->name));
	return hosts;
}

/* --- load --- */

/* A sample is the number of the route's requests that are open at this moment. The smaller of the
 * last two counts as its load, so that a burst, which shows in only one, adds no task. A sample
 * from before the first task was ready counts as 0: those requests only waited for it. */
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

void sites_answers_sample(struct sites *s, struct arena *a, int64_t now_ms, struct sites_news *news)
{
	auto_arena scratch = ARENA_INIT;
	struct stat_line one;
	struct str stats;
	struct err ignored;

	if (!s->run || !s->opened || s->run(&scratch, STR("show stat -1 2 -1"), &stats, &ignored))
		return;
	while (stat_next(&stats, &one) && news->answers.n < ANSWERS_TOLD_MAX) {
		struct site *site =
			(uint64_t)one.slot < DOOR_NAMES_MAX ? &s->slots[one.slot] : NULL;
		enum answers_news found;

		if (!site || !site->name[0])
			continue;
		found = answers_sample(&site->answers, one.answers, one.errors, now_ms);
		if (found != ANSWERS_AS_BEFORE)
			ARENA_APPEND(a, &news->answers,
			             (struct door_report){
					     .subject = ABOUT_ANSWERS,
					     .name = arena_str(a, str_of(site->name)),
					     .account = arena_str(a, str_of(site->account)),
					     .error = found == ANSWERS_FAIL ? STR("5xx") : STR_NONE,
				     });
	}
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
