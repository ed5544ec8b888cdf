#include "serve/options.h"

#include "base/ip.h"
#include "check/host_firewall.h"
#include "base/size.h"
#include "codec/text.h"
#include "image/egress.h"
#include "image/address.h"
#include "model/network/cns.h"
#include "model/node/listeners.h"
#include "model/image/image.h"
#include "os/net/netlink.h"
#include "overlay/plan.h"
#include "web/certificate.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stddef.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define HOSTS_WITH_IPV6_MAX 32                        /* names in a certificate: a machine may have thousands of IPv6 addresses */

const char serve_usage[] =
	"usage: triton serve [flags]\n"
	"\n"
	"Runs this machine as a node of a data center. The first start makes the data center.\n"
	"\n"
	"  --data-dir DIR        what must survive (default /var/lib/triton)\n"
	"  --run-dir DIR         sockets and logs (default /run/triton)\n"
	"  --docker HOST:PORT    Docker API over TLS (default: port 2376 of all addresses)\n"
	"  --cloudapi HOST:PORT  CloudAPI over TLS, for triton setup (default: port 8443 of all addresses)\n"
	"  --peer HOST:PORT      other nodes (default 0.0.0.0:2377; without IPv4, [::]:2377)\n"
	"  --manta HOST:PORT     object store over TLS (default: port 8444 of the host of --cloudapi)\n"
	"  --metrics HOST:PORT   Prometheus metrics over TLS (default: port 9163 of that host)\n"
	"  --name NAME           what this node is called (default: its host's, with a number if it is taken)\n"
	"  --join HOST:PORT      become a node of the data center that this node (its --peer) belongs to;\n"
	"                        on a member, without --token: find the others there after their addresses changed\n"
	"  --token TOKEN         with --join: what `triton token` printed there; without it a new\n"
	"                        machine shows a code and waits for `triton node accept CODE`\n"
	"  --authority sha256:X  with --join and no token: join only the data center with this fingerprint\n"
	"  --datacenter NAME     name of a new data center (default dc1)\n"
	"  --suffix DNS          DNS suffix of a new data center (default triton.local)\n"
	"  --dns HOST:PORT       serve the zone DATACENTER.SUFFIX to other machines (default: off)\n"
	"  --dns-ns IP|NAME      a name server of that zone (repeatable; default: this node)\n"
	"  --dns-transfer IP[:PORT]\n"
	"                        a secondary that may transfer the zone and is notified (repeatable)\n"
	"  --hosts A,B           further names and addresses for the server certificate\n"
	"  --tls-cert FILE       a public certificate chain (PEM) for the portal, used for its DNS names only\n"
	"  --tls-key FILE        the key of --tls-cert\n"
	"  --instance NAME       tells instances on one machine apart in cgroups and firewall tables (default main)\n"
	"  --uid-base N          first of seven user ids for the roles (default 64000)\n"
	"  --stop-containers     SIGTERM stops the containers, too (without it they run on)\n"
	"  --no-tuning           leave the disk's I/O controller, conntrack and the links' qdiscs alone\n"
	"  --no-check            found or join although `triton check` fails\n"
	"  --link-speed MBIT     what the link of --peer can send, if its driver does not know (for shares)\n"
	"  --low-memory SIZE     with less memory available, kill containers whose locks, sockets or shared memory\n"
	"                        are far beyond their limit (default 1/8 of the memory; 0: never)\n"
	"  --usage-days N        keep the records of what containers used for N days (default 30)\n"
	"  --public-registries-only\n"
	"                        pull refuses registries at private and loopback addresses\n"
	"  --registry-mirror [REGISTRY=]URL\n"
	"                        pull the images of Docker Hub, or of REGISTRY, from URL first (repeatable)\n"
	"  --insecure-registry HOST[:PORT]|CIDR\n"
	"                        allow plain HTTP and any certificate for these registries (repeatable)\n"
	"\n"
	"HTTPS_PROXY, HTTP_PROXY and NO_PROXY apply to registries, and to the URLs of ADD and import.\n";

static int name_check(const char *flag, const char *s, struct err *e)
{
	size_t n = strlen(s);

	if (n == 0 || n > 24)
		return err_set(e, EINVAL, "%s takes 1 to 24 characters", flag);
	for (size_t i = 0; i < n; i++)
		if (!(s[i] >= 'a' && s[i] <= 'z') && !(s[i] >= '0' && s[i] <= '9') && s[i] != '-')
			return err_set(e, EINVAL, "%s %s: only a-z, 0-9 and '-' are allowed", flag, s);
	return 0;
}

/* --join as people type it (quoted, with a scheme or a slash, without the port) becomes HOST:PORT. */
static int join_address(struct serve_options *o, struct err *e)
{
	static struct arena a;                        /* options live as long as the process */
	struct str s = text_value(str_of(o->join)), path, host, digits;
	ptrdiff_t scheme = str_find_str(s, STR("://"));
	struct ip ip;
	int64_t port;

	str_cut(str_drop(s, scheme < 0 ? 0 : (size_t)scheme + 3), '/', &s, &path);
	if (ip_parse(s, &ip) && ip.family == 6)
		s = arena_printf(&a, "[%.*s]", STR_ARG(s));
	if (str_find(s, ':') < 0 || str_ends(s, STR("]")))
		s = arena_printf(&a, "%.*s:2377", STR_ARG(s));
	if (path.n || !host_port_cut(s, &host, &digits) || !host.n || !str_to_i64(digits, &port) || port < 1 || port > 65535)
		return err_set(e, EINVAL, "--join: %s is not HOST:PORT; give a node's --peer address, as `triton token` prints it", o->join);
	o->join = arena_cstr(&a, s);
	return 0;
}

/* For flags that may be repeated. */
static void move_to_list(const char **value, struct strs *list)
{
	static struct arena a;

	if (*value)
		strs_add(&a, list, text_value(str_of(*value)));
	*value = NULL;
}

int serve_options_parse(int argc, char **argv, struct serve_options *o, struct err *e)
{
	const char *uid = NULL, *usage_days = NULL, *mirror = NULL, *insecure = NULL;
	const char *ns = NULL, *transfer = NULL, *link_speed = NULL, *low_memory = NULL;
	const struct { const char *flag; const char **value; } values[] = {
		{ "--data-dir", &o->data_dir }, { "--run-dir", &o->run_dir }, { "--docker", &o->docker }, { "--cloudapi", &o->cloudapi },
		{ "--peer", &o->peer }, { "--datacenter", &o->datacenter }, { "--suffix", &o->suffix }, { "--hosts", &o->hosts },
		{ "--instance", &o->instance }, { "--uid-base", &uid }, { "--usage-days", &usage_days },
		{ "--manta", &o->manta }, { "--metrics", &o->metrics }, { "--link-speed", &link_speed }, { "--low-memory", &low_memory },
		{ "--dns", &o->dns }, { "--dns-ns", &ns }, { "--dns-transfer", &transfer },
		{ "--registry-mirror", &mirror }, { "--insecure-registry", &insecure },
		{ "--tls-cert", &o->tls_cert }, { "--tls-key", &o->tls_key },
		{ "--join", &o->join }, { "--token", &o->token }, { "--name", &o->name }, { "--authority", &o->authority },
	};

	*o = (struct serve_options){ .data_dir = "/var/lib/triton", .run_dir = "/run/triton", .docker = "[::]:2376",
		.cloudapi = "[::]:8443", .peer = SERVE_PEER_DEFAULT, .datacenter = "dc1", .suffix = "triton.local", .hosts = "",
		.instance = "main", .uid_base = 64000, .private_registries = true, .usage_days = 30 };
	for (int i = 1; i < argc; i++) {
		size_t k = 0, count = sizeof(values) / sizeof(values[0]), n = strcspn(argv[i], "=");

		if (strcmp(argv[i], "--stop-containers") == 0) {
			o->stop_containers = true;
			continue;
		}
		if (strcmp(argv[i], "--no-tuning") == 0) {
			o->no_tuning = true;
			continue;
		}
		if (strcmp(argv[i], "--no-check") == 0) {
			o->no_check = true;
			continue;
		}
		if (strcmp(argv[i], "--public-registries-only") == 0) {
			o->private_registries = false;
			continue;
		}
		while (k < count && (strncmp(argv[i], values[k].flag, n) != 0 || values[k].flag[n]))
			k++;
		if (k == count)
			return err_set(e, EINVAL, "unknown flag %s; triton help serve lists all", argv[i]);
		if (argv[i][n] == '=')
			*values[k].value = argv[i] + n + 1;
		else if (i + 1 < argc)
			*values[k].value = argv[++i];
		else
			return err_set(e, EINVAL, "%s needs a value; triton help serve explains it", argv[i]);
		move_to_list(&ns, &o->dns_ns);
		move_to_list(&transfer, &o->dns_transfer);
		move_to_list(&mirror, &o->egress.mirrors);
		move_to_list(&insecure, &o->egress.insecure);
	}
	if (egress_init(&o->egress, e))
		return -1;
	if (uid && (!str_to_i64(str_of(uid), &o->uid_base) || o->uid_base < 1 || o->uid_base > 900000))
		return err_set(e, EINVAL, "--uid-base %s: a number from 1 to 900000", uid);
	if (usage_days && (!str_to_i64(str_of(usage_days), &o->usage_days) || o->usage_days < 1 || o->usage_days > 3650))
		return err_set(e, EINVAL, "--usage-days %s: a number from 1 to 3650", usage_days);
	o->low_memory = -1;
	if (low_memory && size_parse(str_of(low_memory), &o->low_memory, e))
		return err_wrap(e, "--low-memory");
	if (link_speed && (!str_to_i64(str_of(link_speed), &o->link_speed) || o->link_speed < 1 || o->link_speed > 1000000))
		return err_set(e, EINVAL, "--link-speed %s: a number of Mbit/s from 1 to 1000000", link_speed);
	if (link_speed && (o->no_tuning || !*o->peer))
		return err_set(e, EINVAL, "--link-speed has no effect with %s", o->no_tuning ? "--no-tuning" : "an empty --peer");
	if (!o->join && (o->token || o->authority))
		return err_set(e, EINVAL, "%s needs --join; `triton token` prints the address", o->token ? "--token" : "--authority");
	if (o->authority && !(str_starts(str_of(o->authority), STR("sha256:")) && str_is_hex(str_drop(str_of(o->authority), 7), 64)))
		return err_set(e, EINVAL, "--authority takes sha256: and 64 hex digits, as after the # of the CloudAPI URL");
	if ((o->tls_cert || o->tls_key) && !(o->tls_cert && *o->tls_cert == '/' && o->tls_key && *o->tls_key == '/'))
		return err_set(e, EINVAL, "--tls-cert and --tls-key go together and take absolute paths");
	if (o->tls_cert && portal_tls_check_files(o->tls_cert, o->tls_key, e))
		return -1;
	if (o->join && !*o->peer)
		return err_set(e, EINVAL, "--join needs --peer: the other nodes must reach this one");
	if (o->join && join_address(o, e))
		return -1;
	if (o->name && node_name_check(str_of(o->name), e))
		return err_wrap(e, "--name");
	return name_check("--datacenter", o->datacenter, e) || name_check("--instance", o->instance, e) ? -1 : 0;
}

int host_port(const char *text, char host[256], char port[8], struct err *e)
{
	struct str h, p;

	if (!host_port_cut(str_of(text), &h, &p) || h.n >= 256 || p.n == 0 || p.n > 5)
		return err_set(e, EINVAL, "%s is not HOST:PORT", text);
	snprintf(host, 256, "%.*s", STR_ARG(h));
	snprintf(port, 8, "%.*s", STR_ARG(p));
	return 0;
}

int host_port_resolve(const char *flag, const char *text, char host[256], int64_t *port, struct err *e)
{
	struct addrinfo hints = { .ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM }, *found = NULL, *at;
	char name[256], digits[8];
	int rc;

	if (host_port(text, name, digits, e))
		return err_wrap(e, "%s", flag);
	rc = getaddrinfo(name, digits, &hints, &found);
	for (at = found; at && at->ai_family != AF_INET; at = at->ai_next)
		;
	if (!at)
		at = found;
	if (rc == 0)
		rc = getnameinfo(at->ai_addr, at->ai_addrlen, host, 256, NULL, 0, NI_NUMERICHOST);
	if (found)
		freeaddrinfo(found);
	*port = strtoll(digits, NULL, 10);
	return rc ? err_set(e, EINVAL, "%s %s: %s", flag, text, gai_strerror(rc)) : 0;
}

/* Older releases left out all links named tr*. Those come last, so that an upgrade keeps the first address. */
static void add_addresses(struct arena *a, struct strs *out, struct addr_infos all, bool named_tr)
{
	char text[IP_TEXT_MAX];

	for (const struct addr_info *i = all.v; i < all.v + all.n; i++) {
		if (i->cidr.ip.family != 4 || (strncmp(i->label, "tr", 2) == 0) != named_tr ||
		    plan_is_uplink(i->label) || strcmp(i->label, HOST_FIREWALL_LINK) == 0)
			continue;
		if (!strs_has(out, ip_format(i->cidr.ip, text)))
			strs_add(a, out, arena_str(a, str_of(text)));
	}
}

static void add_addresses6(struct arena *a, struct strs *out, struct addr_infos all)
{
	char text[IP_TEXT_MAX];

	for (const struct addr_info *i = all.v; i < all.v + all.n && out->n < HOSTS_WITH_IPV6_MAX; i++) {
		if (i->cidr.ip.family != 6 || address_class_of_ip(i->cidr.ip) == ADDRESS_FORBIDDEN)
			continue;
		if (!strs_has(out, ip_format(i->cidr.ip, text)))
			strs_add(a, out, arena_str(a, str_of(text)));
	}
}

struct strs serve_hosts(const struct serve_options *o, struct arena *a)
{
	struct strs out = { 0 };
	struct str rest = str_of(o->hosts), one;
	auto_netlink nl = NETLINK_INIT;
	auto_arena listing = ARENA_INIT;
	struct addr_infos all = { 0 };
	char name[256] = "";
	const char *flags[] = { o->docker, o->cloudapi, o->manta ?: "" };

	strs_add(a, &out, STR("localhost"));
	strs_add(a, &out, STR("127.0.0.1"));
	if (gethostname(name, sizeof(name) - 1) == 0 && *name && !strs_has(&out, str_of(name)))
		strs_add(a, &out, arena_str(a, str_of(name)));
	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
		char host[256], port[8];
		struct err ignored;

		if (*flags[i] && host_port(flags[i], host, port, &ignored) == 0 && strcmp(host, "0.0.0.0") && strcmp(host, "::") && *host &&
		    !strs_has(&out, str_of(host)))
			strs_add(a, &out, arena_str(a, str_of(host)));
	}
	if (netlink_open(&nl, -1, NULL) == 0)         /* getifaddrs(3) would also list all links, which takes long with many networks */
		addr_list(&nl, &listing, &all, NULL);
	add_addresses(a, &out, all, false);
	add_addresses(a, &out, all, true);
	add_addresses6(a, &out, all);
	while (str_next(&rest, ',', &one))
		if (one.n && !strs_has(&out, one))
			strs_add(a, &out, one);
	strs_add(a, &out, cns_lower(a, arena_printf(a, STORE_LABEL ".%s.%s", o->datacenter, o->suffix)));
	strs_add(a, &out, arena_printf(a, "*.%.*s", STR_ARG(out.v[out.n - 1]))); /* S3's buckets */
	strs_add(a, &out, STR("my.triton"));          /* what sdc-docker-setup.sh advises for a bare address */
	return out;
}

struct str serve_address(const struct serve_options *o, struct arena *a, const char *flag)
{
	struct strs hosts = serve_hosts(o, a);
	char host[256], port[8];
	struct err ignored;
	struct str best = STR("127.0.0.1");
	struct ip ip;

	if (!*flag || host_port(flag, host, port, &ignored))
		return STR("");
	for (size_t i = 0; i < hosts.n; i++)
		if (ip_parse(hosts.v[i], &ip) && ip.family == 4 && ip.b[0] != 127) {
			best = hosts.v[i];
			break;
		}
	if (*host && strcmp(host, "0.0.0.0") && strcmp(host, "::"))
		best = str_of(host);
	else if ((ip = home_address(&o->home)).family)
		best = ip_format(ip, host);
	return arena_printf(a, str_find(best, ':') < 0 ? "%.*s:%s" : "[%.*s]:%s", STR_ARG(best), port);
}
