#include "boot/address.h"

#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "os/path.h"

#include <fcntl.h>
#include <stdlib.h>

static int write_resolver(struct arena *a, const struct lease *l, struct err *e)
{
	struct strs servers = conf_split(a, l->dns, " ");
	struct str text = *l->domain ? arena_printf(a, "search %s\n", l->domain) : STR("");
	auto_fd dir = open("/run", O_PATH | O_CLOEXEC);

	for (size_t i = 0; i < servers.n; i++)
		text = arena_printf(a, "%snameserver %s\n", text.p, servers.v[i].p);
	return path_write(dir, "resolv.conf", text, 0644, false, e);
}

void address_set_mtu(struct arena *a, const char *link, const char *mtu)
{
	const char *port = conf_split(a, link, ".").v[0].p; /* below a VLAN */
	struct err e;

	if (!strcmp(file_value(a, "/sys/class/net/%s/mtu", link), mtu))
		return; /* some drivers reset the link for it */
	if (strtol(file_value(a, "/sys/class/net/%s/mtu", port), NULL, 10) < strtol(mtu, NULL, 10))
		RUN(a, NULL, "ip", "link", "set", port, "mtu", mtu);
	if (RUN(a, &e, "ip", "link", "set", link, "mtu", mtu))
		console_statusf("mtu", "Warning: cannot set the MTU %s (%s)", mtu, e.msg);
}

/* One that the kernel refuses must not cost the machine its address. */
static void change_routes(struct arena *a, const struct lease *l, const char *verb)
{
	struct strs words = conf_split(a, l->routes, " ");

	for (size_t i = 0; i < words.n; i += 2) {
		const char *to = words.v[i].p, *router = words.v[i + 1].p;

		if (!strcmp(router, "0.0.0.0"))
			RUN(a, NULL, "ip", "route", verb, to, "dev", l->link);
		else
			RUN(a, NULL, "ip", "route", verb, to, "via", router, "dev", l->link,
			    "onlink");
	}
}

int address_withdraw(struct arena *a, struct err *e)
{
	const char *link = lease_load(a).link;

	unlink(LEASE_FILE);
	return *link ? RUN(a, e, "ip", "-4", "address", "flush", "dev", link) : 0;
}

int address_apply(struct arena *a, const struct conf *c, struct lease l, struct err *e)
{
	struct lease old = lease_load(a);

	l.gateway = *c->gateway ? c->gateway : l.gateway;
	l.dns = *c->dns ? c->dns : l.dns;
	l.ntp = *c->ntp ? c->ntp : l.ntp;
	l.mtu = *c->mtu ? c->mtu : l.mtu;
	if (*l.mtu)
		address_set_mtu(a, l.link, l.mtu);
	if (strcmp(old.routes, l.routes))
		change_routes(a, &old, "del");
	if ((strcmp(old.address, l.address) || strcmp(old.link, l.link)) &&
	    (address_withdraw(a, e) ||
	     RUN(a, e, "ip", "address", "replace", l.address, "broadcast", "+", "dev", l.link)))
		return -1;
	change_routes(a, &l, "replace");
	if ((*l.gateway && RUN(a, e, "ip", "route", "replace", "default", "via", l.gateway, "dev",
	                       l.link, "onlink")) ||
	    write_resolver(a, &l, e))
		return -1;
	console_status("network", "");
	console_statusf("address", "Address %s on %s (%s)", l.address, l.link, link_mac(a, l.link));
	return file_store(LEASE_FILE, lease_format(a, &l), e);
}

void address_remember(struct arena *a)
{
	struct lease l = lease_load(a);

	if (!*l.link || !file_exists(STORED_CONF) ||
	    (address_was_on(a, l.link) && !strcmp(file_value(a, STORED_ADDRESS), l.address)))
		return;
	file_store(STORED_MAC, str_of(link_mac(a, l.link)), NULL);
	file_store(STORED_ADDRESS, str_of(l.address), NULL);
}

bool address_was_on(struct arena *a, const char *link)
{
	const char *mac = file_value(a, STORED_MAC);

	return *mac && !strcmp(mac, link_mac(a, link));
}
