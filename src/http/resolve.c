#include "http/resolve.h"

#include "base/buf.h"
#include "base/cond.h"
#include "base/ip.h"
#include "base/map.h"
#include "codec/source.h"
#include "http/conn.h"
#include "http/dial.h"

#include <arpa/inet.h>
#include <errno.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS     5000
#define CONNECT_MS     2000
#define BLANKS         " \t\r\n"
#define HOSTS_MAX      (64 << 10)
#define FLAG_TRUNCATED 0x0200

static size_t be16(const void *bytes)
{
	const unsigned char *p = bytes;

	return (size_t)p[0] << 8 | p[1];
}

/* What follows the name at the start of `s`; empty if the name is malformed. */
static struct str skip_name(struct str s)
{
	int n = dn_skipname((const unsigned char *)s.p, (const unsigned char *)s.p + s.n);

	return str_drop(s, n < 0 ? s.n : (size_t)n);
}

void resolve_parse_response(struct arena *a, struct str message, struct strs *addresses)
{
	size_t limit = addresses->n + RESOLVE_ADDRESSES_MAX;
	struct str rest;

	if (message.n < NS_HFIXEDSZ || be16(message.p + 4) != 1)
		return;
	rest = str_drop(skip_name(str_drop(message, NS_HFIXEDSZ)), NS_QFIXEDSZ);
	for (size_t left = be16(message.p + 6); left && addresses->n < limit; left--) {
		size_t type, size;

		rest = skip_name(rest);
		if (rest.n < NS_RRFIXEDSZ || be16(rest.p + 8) > rest.n - NS_RRFIXEDSZ)
			return;
		type = be16(rest.p);
		size = be16(rest.p + 8);
		if ((type == ns_t_a && size == 4) || (type == ns_t_aaaa && size == 16)) {
			struct ip ip = { .family = size == 4 ? 4 : 6 };

			memcpy(ip.b, rest.p + NS_RRFIXEDSZ, size);
			strs_add(a, addresses, ip_format(ip, arena_alloc(a, IP_TEXT_MAX)));
		}
		rest = str_drop(rest, NS_RRFIXEDSZ + size);
	}
}

static void read_resolv_conf(struct arena *a, struct resolver_files *out)
{
	FILE *f = fopen(_PATH_RESCONF, "re");
	char line[1024], address[64];

	out->ndots = 1;
	while (f && fgets(line, sizeof line, f)) {
		const char *ndots = strstr(line, "ndots:"), *keyword;
		char *rest;

		line[strcspn(line, "#;")] = 0;
		if (out->servers.n < MAXNS && sscanf(line, "nameserver %63s", address) == 1)
			strs_add(a, &out->servers, arena_str(a, str_of(address)));
		keyword = strtok_r(line, BLANKS, &rest) ?: "";
		if (ndots && strcmp(keyword, "options") == 0)
			out->ndots = (int)strtol(ndots + strlen("ndots:"), NULL, 10);
		if (strcmp(keyword, "search") != 0 && strcmp(keyword, "domain") != 0)
			continue;
		out->search = (struct strs){ 0 };
		for (const char *one;
		     out->search.n < MAXDNSRCH && (one = strtok_r(NULL, BLANKS, &rest));)
			if (strcmp(one, ".") != 0)
				strs_add(a, &out->search, arena_str(a, str_of(one)));
	}
	if (f)
		fclose(f);
	if (!out->servers.n)
		strs_add(a, &out->servers, STR("127.0.0.1"));
}

static ssize_t read_conn(void *ctx, void *p, size_t n, struct err *e)
{
	struct conn *c = ctx;

	return c->ops->read(c, p, n, e);
}

/* The response of the server that accepts first, or nothing. */
static struct str exchange(struct arena *a, struct strs servers, int connect_ms,
                           unsigned char *query, size_t size)
{
	unsigned char length[2] = { (unsigned char)(size >> 8), (unsigned char)size };
	struct iovec parts[] = { { length, 2 }, { query, size } };
	int fd = dial(servers, NS_DEFAULTPORT, connect_ms, NULL);
	struct source from = { read_conn, NULL };
	char *response = NULL;
	struct err ignored;
	struct conn *c;
	ssize_t n = 0;

	if (fd < 0)
		return STR_NONE;
	from.ctx = c = conn_plain(fd);
	c->timeout_ms = TIMEOUT_MS;
	if (conn_writev_all(c, parts, 2, &ignored) == 0 &&
	    source_read_full(from, length, 2, &ignored) == 2) {
		response = arena_alloc(a, be16(length));
		n = source_read_full(from, response, be16(length), &ignored);
	}
	conn_free(c);
	return n >= 2 && be16(response) == be16(query) ? str_make(response, (size_t)n) : STR_NONE;
}

/* getaddrinfo does not say that an answer was truncated, so UDP is asked once more: a firewall
 * that drops TCP must not delay the error for every mistyped name. */
static void retry_over_tcp(struct arena *a, const char *name, int type, struct strs *addresses)
{
	unsigned char query[NS_PACKETSZ], answer[NS_PACKETSZ];
	int size = res_mkquery(ns_o_query, name, ns_c_in, type, NULL, 0, NULL, query, sizeof query);
	struct resolver_files conf = { 0 };

	if (size < 0 || res_send(query, size, answer, sizeof answer) < NS_HFIXEDSZ ||
	    !(be16(answer + 2) & FLAG_TRUNCATED))
		return;
	read_resolv_conf(a, &conf);
	resolve_parse_response(a, exchange(a, conf.servers, TIMEOUT_MS, query, (size_t)size),
	                       addresses);
}

void resolve_truncated(struct arena *a, const char *name, struct strs *addresses)
{
	retry_over_tcp(a, name, ns_t_a, addresses);
	retry_over_tcp(a, name, ns_t_aaaa, addresses);
}

struct resolver_files resolver_files_read(struct arena *a)
{
	auto_buf hosts = BUF_INIT(HOSTS_MAX);
	struct resolver_files files = { 0 };
	FILE *f = fopen("/etc/hosts", "re");

	for (int c; f && buf_ok(&hosts) && (c = getc(f)) != EOF;)
		buf_char(&hosts, (char)(c == '\t' || c == '\r' ? ' ' : c));
	if (f)
		fclose(f);
	files.hosts = arena_str(a, buf_as_str(&hosts));
	read_resolv_conf(a, &files);
	return files;
}

static void hosts_find(struct arena *a, struct str hosts, struct str host, struct strs *addresses)
{
	for (struct str line, address, word; str_next(&hosts, '\n', &line);) {
		str_cut(line, '#', &line, &word);
		str_cut(str_trim(line), ' ', &address, &line);
		while (str_next(&line, ' ', &word))
			if (str_eq_nocase(word, host))
				strs_add(a, addresses, address);
	}
}

enum outcome { NO_ANSWER, NO_NAME, ANSWERED };

static enum outcome ask_server(struct arena *a, struct str server, const char *name, int type,
                               struct strs *addresses)
{
	unsigned char query[NS_PACKETSZ];
	int size = res_mkquery(ns_o_query, name, ns_c_in, type, NULL, 0, NULL, query, sizeof query);
	struct str response;
	int rcode;

	if (size < 0)
		return NO_NAME;
	response = exchange(a, (struct strs){ &server, 1 }, CONNECT_MS, query, (size_t)size);
	rcode = response.n < NS_HFIXEDSZ ? ns_r_servfail : response.p[3] & 15;
	if (rcode != ns_r_noerror)
		return rcode == ns_r_nxdomain ? NO_NAME : NO_ANSWER;
	resolve_parse_response(a, response, addresses);
	return ANSWERED;
}

/* `server` is where to begin, and stays at the one that answered. */
static enum outcome ask_servers(struct arena *a, const struct strs *servers, size_t *server,
                                const char *name, struct strs *addresses)
{
	for (size_t tried = 0; tried < servers->n; tried++, *server = (*server + 1) % servers->n) {
		enum outcome got = ask_server(a, servers->v[*server], name, ns_t_a, addresses);

		if (got == ANSWERED && !addresses->n)
			got = ask_server(a, servers->v[*server], name, ns_t_aaaa, addresses);
		if (got != NO_ANSWER)
			return got;
	}
	return NO_ANSWER;
}

static struct strs candidates(struct arena *a, const struct resolver_files *files, struct str host)
{
	struct strs names = { 0 };
	int dots = 0;

	for (size_t i = 0; i < host.n; i++)
		dots += host.p[i] == '.';
	if (dots >= files->ndots)
		strs_add(a, &names, host);
	for (size_t i = 0; i < files->search.n && !str_ends(host, STR(".")); i++)
		strs_add(a, &names,
		         arena_printf(a, "%.*s.%.*s", STR_ARG(host), STR_ARG(files->search.v[i])));
	if (dots < files->ndots)
		strs_add(a, &names, host);
	return names;
}

/* Remembers `addresses` for the host or, if there are none, recalls them. */
static void last_good(struct arena *a, struct str host, struct strs *addresses)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct map by_host; /* -> addresses, with spaces; operators name the hosts */
	struct str rest, one;

	LOCK_GUARD(&lock);
	if (addresses->n) {
		free(map_del(&by_host, host));
		map_put(&by_host, host, strdup(arena_cstr(a, strs_join(a, addresses, ' '))));
	} else {
		for (rest = str_of(map_get(&by_host, host)); rest.n && str_next(&rest, ' ', &one);)
			strs_add(a, addresses, arena_str(a, one));
	}
}

int resolve_confined(struct arena *a, const struct resolver_files *files, struct str host,
                     struct strs *addresses, struct err *e)
{
	const char *name = arena_cstr(a, host);
	struct strs names = candidates(a, files, host);
	struct in6_addr numeric;
	bool unanswered = false;
	size_t server = 0;

	*addresses = (struct strs){ 0 };
	if (inet_pton(AF_INET, name, &numeric) == 1 || inet_pton(AF_INET6, name, &numeric) == 1)
		strs_add(a, addresses, host);
	else
		hosts_find(a, files->hosts, host, addresses);
	if (addresses->n)
		return 0;
	for (size_t i = 0; i < names.n && !addresses->n; i++)
		unanswered |= ask_servers(a, &files->servers, &server, arena_cstr(a, names.v[i]),
		                          addresses) == NO_ANSWER;
	if (addresses->n || unanswered)
		last_good(a, host, addresses);
	if (addresses->n)
		return 0;
	return err_set(e, EHOSTUNREACH, "lookup %s: %s", name,
	               unanswered ? "no name server of /etc/resolv.conf answers over TCP"
	                          : "no such host");
}
