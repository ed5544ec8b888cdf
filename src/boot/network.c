/* The machine's own network: one IPv4 address on a port, a bond or a VLAN, static or by DHCP. */
#include "base/clock.h"
#include "boot/address.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/port_rule.h"

#include <errno.h>

#define BOND           "bond0"
#define TRIED_FILE     INIT_DIR "/network-tried"
#define DRIVERS_MS     60000 /* after boot, by when all ports should have appeared */
#define LOOK_AGAIN_MS  5000
#define NEIGHBOURS_MAX 3

static int link_up(struct arena *a, const struct conf *c, const char *link, struct err *e)
{
	return RUN(a, e, "ip", "link", "set", link, "mtu", *c->mtu ? c->mtu : "1500", "up");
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

/* By DHCP the port that worked last time gets the first attempt alone, so that the address stays.
 * Ports on USB count only if there are no others: a BMC offers one, with a DHCP server of its own.
 */
static struct strs candidate_ports(struct arena *a, const struct conf *c)
{
	struct strs last = ports_with(a, file_value(a, STORED_MAC)), all = physical_links(a),
		    fixed = { 0 };

	if (*c->interface)
		return ports_with(a, c->interface);
	if (last.n && !strchr(c->address, '/') && !file_exists(TRIED_FILE))
		return last;
	for (size_t i = 0; i < all.n; i++)
		if (strs_has(&last, all.v[i]) ||
		    strncmp(file_value(a, "/sys/class/net/%s/device/modalias", all.v[i].p),
		            "usb:", 4))
			strs_add(a, &fixed, all.v[i]);
	return fixed.n ? fixed : all;
}

/* By default 802.3ad hashes MAC addresses, and so sends all traffic to one peer over one link. */
static int make_bond(struct arena *a, const struct conf *c, struct strs ports, struct err *e)
{
	if (RUN(a, e, "modprobe", "bonding", "miimon=100", arena_printf(a, "mode=%s", c->bond).p) ||
	    file_put("/sys/class/net/" BOND "/bonding/xmit_hash_policy", STR("layer3+4"), e))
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
	if (!file_exists(arena_printf(a, "/sys/class/net/%s", link->p).p) &&
	    RUN(a, e, "ip", "link", "add", "link", port, "name", link->p, "type", "vlan", "id",
	        c->vlan))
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

/* The addresses of the own network that should answer on the right port. */
static struct strs neighbours(struct arena *a, const struct conf *c)
{
	const char *known = arena_printf(a, "%s %s %s", c->join, c->dns, c->ntp).p;
	struct strs words = conf_split(a, known, " :"), found = conf_split(a, c->gateway, " ");

	for (size_t i = 0; i < words.n && found.n < NEIGHBOURS_MAX; i++)
		if (subnet_has(c->address, words.v[i].p) && !strs_has(&found, words.v[i]))
			strs_add(a, &found, words.v[i]);
	return found;
}

/* By an ARP probe (RFC 5227), which needs no address on the link. */
static bool answers(struct arena *a, const char *link, const char *ip, const char *seconds)
{
	const char *reply;

	return command_capture(a, ARGV("arping", "-D", "-w", seconds, "-I", link, ip), "", &reply,
	                       NULL) &&
	       strstr(reply, "reply from");
}

static struct port_choice look_at_ports(struct arena *a, const struct conf *c, struct strs links,
                                        int64_t waited_ms)
{
	struct port *ports = arena_new_n(a, struct port, links.n);
	struct strs ask = links.n > 1 ? neighbours(a, c) : (struct strs){ 0 };

	for (size_t i = 0; i < links.n; i++) {
		struct port *p = &ports[i];

		p->link = links.v[i].p;
		p->stored = address_was_on(a, p->link);
		p->carrier = *file_value(a, "/sys/class/net/%s/carrier", p->link) == '1';
		for (size_t k = 0; p->carrier && !p->answers && k < ask.n; k++)
			p->answers = answers(a, p->link, ask.v[k].p, "1");
	}
	return port_choose(ports, links.n, ask.n > 0, waited_ms);
}

static int put_static(struct arena *a, const struct conf *c, const char *link, struct err *e)
{
	struct lease l = lease_parse(a, STR("static"));

	l.link = link;
	l.address = c->address;
	if (!strcmp(lease_load(a).link, link) && !strcmp(lease_load(a).address, l.address))
		return 0;
	/* One stick with one address may be used for a second machine. */
	if (!file_exists(STORED_CONF) && !file_exists(LEASE_FILE) &&
	    answers(a, link, lease_ip(a, &l), "2"))
		return err_set(e, EADDRINUSE,
		               "another machine has the address %s; give each its own section in "
		               "triton.conf",
		               l.address);
	return address_apply(a, c, l, e);
}

static int use_static(const struct conf *c, struct strs links, struct err *e)
{
	int64_t began = clock_mono_ms();

	for (;; clock_sleep_ms(file_exists(LEASE_FILE) ? LOOK_AGAIN_MS : 100)) {
		auto_arena a = ARENA_INIT;
		int64_t waited = clock_mono_ms() - began;
		struct port_choice chosen = look_at_ports(&a, c, links, waited);

		if (chosen.port && put_static(&a, c, chosen.port->link, e))
			return -1;
		if (chosen.final) {
			console_status("port", "");
			address_remember(&a);
			return 0;
		}
		if (chosen.port)
			console_status("port", "Warning: neither the gateway nor a node answers; "
			                       "still trying all ports");
		else if (waited > 2 * PORT_HEAD_START_MS)
			return err_set(e, ENETDOWN, "no network port has a link; check the cable");
		if (chosen.port && waited > PORT_PATIENCE_MS + LOOK_AGAIN_MS)
			clock_sleep_ms(5 * LOOK_AGAIN_MS);
	}
}

int network_service(struct arena *a, struct err *e)
{
	struct strs links = { 0 };
	struct conf c;

	while (file_exists(LOADING_FILE) && clock_mono_ms() < DRIVERS_MS)
		clock_sleep_ms(100);
	if (conf_load(a, CONF_FILE, &c, e) || RUN(a, e, "ip", "link", "set", "lo", "up") ||
	    make_links(a, &c, &links, e))
		return -1;
	return strchr(c.address, '/') ? use_static(&c, links, e) : dhcp_run(a, &c, links, e);
}
