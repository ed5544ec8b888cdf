/* --dns: checks the flags and opens the sockets. Only the dns role reads from them. */
#include "dns/config.h"
#include "dns/zone.h"
#include "ipc/rundir.h"
#include "model/network/cns.h"
#include "serve/listen.h"
#include "serve/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define ZONE_MAX 128 /* leaves room for NAME.inst.ACCOUNT */

static bool is_on(const struct serve *s)
{
	return s->o.dns && *s->o.dns;
}

static struct str zone_of(const struct serve *s, struct arena *a)
{
	return cns_lower(a, arena_printf(a, "%s.%s", s->o.datacenter, s->o.suffix));
}

int serve_dns_check(const struct serve *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str zone = zone_of(s, &a);
	struct dns_config config;

	if (dns_config_parse(&a, zone, strs_join(&a, &s->o.dns_ns, ','),
	                     strs_join(&a, &s->o.dns_transfer, ','), &config, e))
		return -1;
	if (!is_on(s) && config.nsecondaries)
		return err_set(e, EINVAL, "--dns-transfer needs --dns HOST:PORT");
	if (is_on(s) && (!zone_name_is_valid(zone) || zone.n > ZONE_MAX))
		return err_set(e, EINVAL,
		               "--dns needs a --suffix like example.com, with no final dot, and a "
		               "zone of at most %d bytes; the zone is %s",
		               ZONE_MAX, zone.p);
	return 0;
}

int serve_dns_listen(struct serve *s, struct err *e)
{
	char host[256];
	int64_t port;
	struct ip ip;

	s->dns_tcp = s->dns_udp = -1;
	if (serve_dns_check(s, e))
		return -1;
	if (!is_on(s))
		return 0;
	if (*s->o.dns == ':')
		s->o.dns = arena_printf(&s->arena, "0.0.0.0%s", s->o.dns).p;
	if (host_port_resolve("--dns", s->o.dns, host, &port, e))
		return -1;
	if (!port || !ip_parse(str_of(host), &ip))
		return err_set(
			e, EINVAL,
			"--dns %s: give an address without a scope, and a port from 1 to 65535",
			s->o.dns);
	s->o.dns = arena_printf(&s->arena, ip.family == 6 ? "[%s]:%d" : "%s:%d", host, (int)port).p;
	s->dns_tcp = listen_tcp("--dns", s->o.dns, e);
	s->dns_udp = s->dns_tcp < 0 ? -1 : listen_udp("--dns", s->dns_tcp, s->o.dns, e);
	return s->dns_udp < 0 ? -1 : 0;
}

void serve_dns_begin_term(struct serve *s)
{
	unlinkat(s->run, DNS_NEXT_FILE, 0);
	s->dns_term = openat(s->run, DNS_NEXT_FILE, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

void serve_dns_end_term(struct serve *s)
{
	unlinkat(s->run, DNS_NEXT_FILE, 0);
	unlinkat(s->run, DNS_TERM_FILE, 0);
}

void serve_dns_announce(const struct serve *s)
{
	auto_arena a = ARENA_INIT;
	struct str zone = zone_of(s, &a);

	if (!is_on(s))
		return;
	printf("  DNS         %s, zone %s\n", s->o.dns, zone.p);
	if (str_ends(zone, STR(".local")))
		fputs("triton serve: warning: many clients look up .local by multicast DNS only; "
		      "create the data center with a --suffix of your own\n",
		      stderr);
}
