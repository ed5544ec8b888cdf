/* The machine's own network: one IPv4 address on a port, a bond or a VLAN, static or by DHCP. */
#include "base/clock.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/services.h"
#include "os/caps.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#define BOND       "bond0"
#define TRIED_FILE INIT_DIR "/network-tried"
#define CARRIER_MS 10000

static bool link_exists(struct arena *a, const char *link)
{
	return file_exists(arena_printf(a, "/sys/class/net/%s", link).p);
}

static int link_up(struct arena *a, const struct conf *c, const char *link, struct err *e)
{
	return RUN(a, e, "ip", "link", "set", link, "mtu", *c->mtu ? c->mtu : "1500", "up") ? -1
	                                                                                    : 0;
}

/* In the order of `macs`: a bond takes the address of its first port. */
static struct strs ports_with(struct arena *a, const char *macs)
{
	struct strs wanted = conf_split(a, macs, " "), all = physical_links(a), ports = { 0 };

	for (size_t w = 0; w < wanted.n; w++)
		for (size_t i = 0; i < all.n; i++)
			if (str_is(wanted.v[w], link_mac(a, all.v[i].p)))
				strs_add(a, &ports, all.v[i]);
	return ports;
}

/* The port that worked last time gets the first attempt alone, so that the address stays. Ports on
 * USB count only if there are no others: a BMC offers one, with a DHCP server of its own. */
static struct strs candidate_ports(struct arena *a, const struct conf *c)
{
	struct strs last = ports_with(a, file_value(a, STORED_MAC)), all = physical_links(a),
		    fixed = { 0 };

	if (*c->interface)
		return ports_with(a, c->interface);
	if (last.n && !file_exists(TRIED_FILE))
		return last;
	for (size_t i = 0; i < all.n; i++)
		if (strncmp(file_value(a, "/sys/class/net/%s/device/modalias", all.v[i].p),
		            "usb:", 4))
			strs_add(a, &fixed, all.v[i]);
	return fixed.n ? fixed : all;
}

static int make_bond(struct arena *a, const struct conf *c, struct strs ports, struct err *e)
{
	if (RUN(a, e, "modprobe", "bonding", "miimon=100", arena_printf(a, "mode=%s", c->bond).p))
		return -1;
	for (size_t i = 0; i < ports.n; i++)
		if (RUN(a, e, "ip", "link", "set", ports.v[i].p, "master", BOND))
			return -1;
	return 0;
}

static int make_link(struct arena *a, const struct conf *c, struct str *link, struct err *e)
{
	const char *port = link->p;

	if (link_up(a, c, port, e))
		return -1;
	if (!*c->vlan)
		return 0;
	*link = arena_printf(a, "%s.%s", port, c->vlan);
	if (!link_exists(a, link->p) && RUN(a, e, "ip", "link", "add", "link", port, "name",
	                                    link->p, "type", "vlan", "id", c->vlan))
		return -1;
	return link_up(a, c, link->p, e);
}

/* The links that could get the address. A port that fails does not hold up the others. */
static int make_links(struct arena *a, const struct conf *c, struct strs *links, struct err *e)
{
	struct strs ports = candidate_ports(a, c);

	if (!ports.n)
		return err_set(e, ENODEV, "found no network port %s", c->interface);
	if (file_store(TRIED_FILE, STR(""), e) || (*c->bond && make_bond(a, c, ports, e)))
		return -1;
	if (*c->bond)
		ports = conf_split(a, BOND, " ");
	for (size_t i = 0; i < ports.n; i++)
		if (make_link(a, c, &ports.v[i], e) == 0)
			strs_add(a, links, ports.v[i]);
	return links->n ? 0 : -1;
}

static int write_resolver(struct arena *a, const struct lease *l, struct err *e)
{
	struct strs servers = conf_split(a, l->dns, " ");
	struct str text = *l->domain ? arena_printf(a, "search %s\n", l->domain) : STR("");
	auto_fd dir = open("/run", O_PATH | O_CLOEXEC);

	for (size_t i = 0; i < servers.n; i++)
		text = arena_printf(a, "%snameserver %s\n", text.p, servers.v[i].p);
	return path_write(dir, "resolv.conf", text, 0644, false, e);
}

static int withdraw(struct arena *a, struct err *e)
{
	const char *link = lease_load(a).link;

	unlink(LEASE_FILE);
	return *link && RUN(a, e, "ip", "-4", "address", "flush", "dev", link) ? -1 : 0;
}

static int apply(struct arena *a, const struct conf *c, struct lease l, struct err *e)
{
	struct lease old = lease_load(a);

	l.gateway = *c->gateway ? c->gateway : l.gateway;
	l.dns = *c->dns ? c->dns : l.dns;
	l.ntp = *c->ntp ? c->ntp : l.ntp;
	if ((strcmp(old.address, l.address) || strcmp(old.link, l.link)) &&
	    (withdraw(a, e) ||
	     RUN(a, e, "ip", "address", "replace", l.address, "broadcast", "+", "dev", l.link)))
		return -1;
	if ((*l.gateway && RUN(a, e, "ip", "route", "replace", "default", "via", l.gateway, "dev",
	                       l.link, "onlink")) ||
	    write_resolver(a, &l, e))
		return -1;
	console_status("network", "");
	console_status(
		"address",
		arena_printf(a, "Address %s on %s (%s)", l.address, l.link, link_mac(a, l.link)).p);
	return file_store(LEASE_FILE, lease_format(a, &l), e);
}

static int use_static(struct arena *a, const struct conf *c, struct strs links, struct err *e)
{
	struct lease l = lease_parse(a, STR("static"));
	const char *reply;

	for (int waited = 0; !*l.link && waited < CARRIER_MS; waited += 100, clock_sleep_ms(100))
		for (size_t i = 0; !*l.link && i < links.n; i++)
			if (*file_value(a, "/sys/class/net/%s/carrier", links.v[i].p) == '1')
				l.link = links.v[i].p;
	if (!*l.link)
		return err_set(e, ENETDOWN, "no network port has a link; check the cable");
	l.address = c->address;
	/* One stick with one address may be used for a second machine. */
	if (!file_exists(STORED_CONF) &&
	    command_capture(a, ARGV("arping", "-D", "-w", "2", "-I", l.link, lease_ip(a, &l)), "",
	                    &reply, e) &&
	    strstr(reply, "reply from"))
		return err_set(e, EADDRINUSE,
		               "another machine has the address %s; give each its own section in "
		               "triton.conf",
		               l.address);
	return apply(a, c, l, e);
}

/* The client exits if it has no lease after 40 s; a spanning tree blocks a new link for 30. */
static pid_t start_client(struct arena *a, const char *link, int events, struct err *e)
{
	const char *vendor = *kernel_option(a, "triton.server") ? "triton-netboot" : "triton";
	const char *script = LIB_DIR "/dhcp-event";
	struct command client = {
		.argv = ARGV("udhcpc", "-fn", "-t", "20", "-T", "2", "-i", link, "-V", vendor, "-s",
		             script),
		.out = events,
		.uid = UID_DHCP,
		.caps = CAP_BIT(NET_RAW) | CAP_BIT(NET_BIND_SERVICE),
	};

	return command_start(&client, e);
}

/* Asks on all links; the first lease wins. */
static int use_dhcp(struct arena *a, const struct conf *c, struct strs links, struct err *e)
{
	pid_t *clients = arena_new_n(a, pid_t, links.n);
	char line[LEASE_MAX];
	bool bound = false;
	int fds[2];
	FILE *events;

	if (pipe2(fds, O_CLOEXEC) || !(events = fdopen(fds[0], "r")))
		return err_sys(e, "create a pipe");
	for (size_t i = 0; i < links.n; i++)
		if ((clients[i] = start_client(a, links.v[i].p, fds[1], e)) < 0)
			return -1;
	close(fds[1]);
	while (fgets(line, sizeof(line), events)) {
		auto_arena scratch = ARENA_INIT;
		struct lease l = lease_parse(&scratch, str_of(line));

		if (!*l.link || !strs_has(&links, str_of(l.link)))
			continue;
		if (bound && !strcmp(l.event, "deconfig") && withdraw(&scratch, e))
			return -1;
		if (!*l.address || (strcmp(l.event, "bound") && strcmp(l.event, "renew")))
			continue;
		for (size_t i = 0; !bound && i < links.n; i++) {
			if (str_is(links.v[i], l.link))
				continue;
			kill(clients[i], SIGKILL);
			command_wait(clients[i]);
			links.v[i] = STR("");
		}
		bound = true;
		if (apply(&scratch, c, l, e))
			return -1;
	}
	return err_set(e, ETIMEDOUT,
	               "no DHCP server answers; check the cable, or set address in triton.conf");
}

int network_service(struct arena *a, struct err *e)
{
	struct strs links = { 0 };
	struct conf c;

	if (conf_load(a, CONF_FILE, &c, e) || RUN(a, e, "ip", "link", "set", "lo", "up") ||
	    make_links(a, &c, &links, e))
		return -1;
	return strchr(c.address, '/') ? use_static(a, &c, links, e) : use_dhcp(a, &c, links, e);
}
