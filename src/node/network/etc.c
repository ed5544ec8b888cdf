/* Files that every container has of us: hosts, resolv.conf, hostname. */
#include "node/network/etc.h"

#include "base/scan.h"
#include "model/container/link.h"
#include "os/fd.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* The machine's own; often a link. */
static void machine_file(const char *path, struct buf *b)
{
	char text[64 << 10];
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : fd_read_full(fd, text, sizeof(text));

	if (n > 0)
		buf_add(b, text, (size_t)n);
	if (n > 0 && text[n - 1] != '\n')
		buf_char(b, '\n');
}

static int by_slot(const void *a, const void *b)
{
	int64_t x = ((const struct endpoint_settings *)a)->slot, y = ((const struct endpoint_settings *)b)->slot;

	return (x > y) - (x < y);
}

static void etc_hosts(struct arena *a, const struct container *c, struct runtime_spec *s)
{
	struct endpoints_settings l = { arena_new_n(a, struct endpoint_settings, c->endpoints.n + 1), c->endpoints.n };
	struct str domain = c->config.domainname, full = s->hostname, first, rest;
	struct buf b = BUF_INIT(1 << 20);

	/* With its domain and without, wherever the client said it: programs look up what hostname(1) says. */
	if (domain.n)
		full = arena_printf(a, "%.*s.%.*s", STR_ARG(full), STR_ARG(domain));
	if (str_cut(full, '.', &first, &rest))
		full = arena_printf(a, "%.*s %.*s", STR_ARG(full), STR_ARG(first));
	if (str_is(c->host.network_mode, "host"))     /* whose name it has */
		machine_file("/etc/hosts", &b);
	else
		buf_puts(&b, "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::\tip6-localnet\n"
			     "ff00::\tip6-mcastprefix\nff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n");
	for (size_t i = 0; i < c->host.extra_hosts.n; i++) {
		struct str name, ip;

		if (!str_cut(c->host.extra_hosts.v[i], ':', &name, &ip))
			str_cut(c->host.extra_hosts.v[i], '=', &name, &ip);
		if (str_is(ip, "host-gateway"))
			ip = c->endpoints.n ? container_resolver(c)->gateway : STR("127.0.0.1");
		buf_printf(&b, "%.*s\t%.*s\n", STR_ARG(ip), STR_ARG(name));
	}
	for (size_t i = 0; i < c->link_hosts.n; i++)
		buf_printf(&b, "%.*s\n", STR_ARG(c->link_hosts.v[i].val));
	if (l.n)
		memcpy(l.v, c->endpoints.v, l.n * sizeof *l.v);
	qsort(l.v, l.n, sizeof *l.v, by_slot);
	for (size_t i = 0; i < 2 * l.n; i++) {
		struct str ip = i % 2 ? endpoint_named_ip6(&l.v[i / 2]) : l.v[i / 2].ip;

		if (ip.n)
			buf_printf(&b, "%.*s\t%.*s\n", STR_ARG(ip), STR_ARG(full));
	}
	s->etc_hosts = arena_str(a, buf_as_str(&b));
	buf_release(&b);
	s->etc_hostname = arena_printf(a, "%.*s\n", STR_ARG(s->hostname));
}

/* resolv.conf(5): what the last line "search" or "domain" says. */
static struct str search_of(struct str conf)
{
	struct str line, word, list = STR_NONE;

	while (str_next(&conf, '\n', &line))
		for (size_t i = 0; i < line.n; i++)
			if (line.p[i] == ' ' || line.p[i] == '\t') {
				word = str_head(line, i);
				if (str_is(word, "search") || str_is(word, "domain"))
					list = str_trim(str_drop(line, i));
				break;
			}
	return list;
}

static bool has_ndots(const struct container *c)
{
	for (size_t i = 0; i < c->host.dns_options.n; i++)
		if (str_starts(c->host.dns_options.v[i], STR("ndots:")))
			return true;
	return false;
}

static void line_add(struct buf *b, const char *keyword, struct strs words)
{
	if (!words.n)
		return;
	buf_puts(b, keyword);
	for (size_t i = 0; i < words.n; i++)
		buf_printf(b, " %.*s", STR_ARG(words.v[i]));
	buf_char(b, '\n');
}

/* All but "ndots", with which a search domain could take the place of a container's name. */
static void machine_options(struct arena *a, struct str conf, struct strs *out)
{
	for (struct str line; str_next(&conf, '\n', &line);) {
		if (!str_starts(line, STR("options ")) && !str_starts(line, STR("options\t")))
			continue;
		line = str_drop(line, strlen("options"));
		while ((line = str_trim(line)).n && !strchr("#;", line.p[0])) {
			struct str word = str_head(line, str_cspan(line, " \t"));

			if (!str_starts(word, STR("ndots:")))
				strs_add(a, out, word);
			line = str_drop(line, word.n);
		}
	}
}

/* As in Docker, the machine's search list and options hold unless the container has its own, and "ndots:0" asks for a name as it is
 * first. That is needed without a search list too, since glibc then takes the domain of the host name.
 * Returns the length without the last options, which is the file that a container of 0.7.0 still has. */
static size_t etc_resolv(struct arena *a, const struct container *c, struct runtime_spec *s)
{
	auto_buf b = BUF_INIT(128 << 10);
	auto_buf machine = BUF_INIT(64 << 10);
	bool wants_ndots = !has_ndots(c);
	struct strs options = { 0 };
	struct str search;
	size_t former;

	machine_file("/etc/resolv.conf", &machine);
	search = search_of(buf_as_str(&machine));
	if (!c->endpoints.n && !c->host.dns.n)        /* for network host and none; a later search list replaces the machine's */
		buf_str(&b, buf_as_str(&machine));
	else if (!c->host.dns_options.n)
		machine_options(a, buf_as_str(&machine), &options);
	line_add(&b, "search", c->host.dns_search);
	if (!c->host.dns_search.n && search.n && (c->endpoints.n || c->host.dns.n)) {
		buf_printf(&b, "search %.*s\n%s", STR_ARG(search), wants_ndots && c->endpoints.n ? "options ndots:0\n" : "");
		wants_ndots = false;
	}
	if (container_has_user_network(c) || (c->endpoints.n && !c->host.dns.n)) /* the dns role forwards to --dns */
		buf_printf(&b, "nameserver %.*s\n", STR_ARG(container_resolver(c)->gateway));
	else
		for (size_t i = 0; i < c->host.dns.n; i++)
			buf_printf(&b, "nameserver %.*s\n", STR_ARG(c->host.dns.v[i]));
	line_add(&b, "options", c->host.dns_options);
	former = b.n;
	if (wants_ndots && container_has_user_network(c))
		strs_add(a, &options, STR("ndots:0"));
	line_add(&b, "options", options);
	s->etc_resolv = arena_str(a, buf_as_str(&b));
	return former;
}

void etc_make(struct arena *a, const struct container *c, struct runtime_spec *s)
{
	etc_hosts(a, c, s);
	etc_resolv(a, c, s);
}

/* The endpoints that the files were made for: those joined, with those that leave now. */
static struct container before(struct arena *a, const struct container *c)
{
	struct container old = *c;

	old.endpoints = (struct endpoints_settings){ arena_new_n(a, struct endpoint_settings, c->endpoints.n + c->leaving.n + 1), 0 };
	for (size_t i = 0; i < c->endpoints.n; i++)
		if (c->endpoints.v[i].joined)
			old.endpoints.v[old.endpoints.n++] = c->endpoints.v[i];
	for (size_t i = 0; i < c->leaving.n; i++)
		if (c->leaving.v[i].joined)
			old.endpoints.v[old.endpoints.n++] = c->leaving.v[i];
	return old;
}

int etc_change(struct node_role *n, const struct container *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct container was = before(&a, c), is = *c;
	struct runtime_spec old = { .hostname = c->config.hostname }, now = { .hostname = c->config.hostname };
	size_t former = etc_resolv(&a, &was, &old);

	etc_hosts(&a, &was, &old);
	is.link_hosts = links_remaining(&a, c, c->link_hosts);
	etc_make(&a, &is, &now);
	return runtime_file_change(&n->rt, c->id, "hosts", old.etc_hosts, now.etc_hosts, e) ||
	       runtime_file_change(&n->rt, c->id, "resolv.conf", str_head(old.etc_resolv, former), now.etc_resolv, e) ||
	       runtime_file_change(&n->rt, c->id, "resolv.conf", old.etc_resolv, now.etc_resolv, e) ? -1 : 0;
}
