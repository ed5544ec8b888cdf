/* Where the Internet reaches each host. Behind NAT that address is on none of its links, and only
 * this machine knows it. So every run compares it with the node's label, and with the flag --hosts,
 * which puts it into the node's certificate. */
#include "tool/install/install.h"

#include "base/find.h"

#include <arpa/inet.h>
#include <netdb.h>

static struct str ssh_address(struct install *i, const struct host *h)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM }, *found;
	char text[INET_ADDRSTRLEN];

	if (getaddrinfo(h->remote.host.p, NULL, &hints, &found))
		return h->peer_ip;
	inet_ntop(AF_INET, &((struct sockaddr_in *)found->ai_addr)->sin_addr, text, sizeof text);
	freeaddrinfo(found);
	return arena_str(i->a, str_of(text));
}

/* Where this machine reaches the host is the best guess at where others do, unless that is over a
 * VPN. Without a public address, it is that guess all the same. */
struct str host_public_ip(struct install *i, const struct host *h)
{
	const struct node *n = survey_node(i, h);
	struct str guess = ssh_address(i, h);

	if (address_is_public_ipv4(guess))
		return guess;
	if (address_is_public_ipv4(h->peer_ip))
		return h->peer_ip;
	return n && address_is_public_ipv4(node_public_ip(n)) ? node_public_ip(n) : guess;
}

/* Empty if there is no NAT. A login over a private network tells nothing new. */
static struct str nat_ip(struct install *i, const struct host *h)
{
	const struct node *n = survey_node(i, h);
	struct str ip = ssh_address(i, h);

	if (!address_is_public_ipv4(ip))
		return n ? node_nat_ip(n) : STR("");
	if (n ? str_eq(ip, node_ip(n)) || strs_has(&n->other_ips, ip) : strs_has(&h->addresses, ip))
		return STR("");
	return ip;
}

static void name_add(struct install *i, struct strs *names, struct str name)
{
	if (name.n && !strs_has(names, name))
		strs_add(i->a, names, name);
}

/* A former address goes, since the provider will give it to somebody else. */
struct str host_names(struct install *i, const struct host *h)
{
	const struct node *n = survey_node(i, h);
	struct str rest = host_fact(h, "hosts"), ip = nat_ip(i, h), name;
	struct strs names = { 0 };

	while (str_next(&rest, ',', &name))
		if (!n || !str_eq(name, node_nat_ip(n)) || str_eq(name, ip))
			name_add(i, &names, name);
	if (!strs_has(&h->addresses, h->remote.host))
		name_add(i, &names, h->remote.host);
	name_add(i, &names, ip);
	return strs_join(i->a, &names, ',');
}

int public_address_label(struct install *i, const struct host *h, struct err *e)
{
	const struct node *n = survey_node(i, h);
	struct str ip = nat_ip(i, h);

	if (str_eq(ip, node_nat_ip(n)))
		return 0;
	return manager_call(i, NULL, e, "node", "label", arena_cstr(i->a, n->id),
	                    ip.n ? arena_printf(i->a, LABEL_PUBLIC_IP "=%.*s", STR_ARG(ip)).p
	                         : LABEL_PUBLIC_IP);
}

static bool certificate_lacks_address(struct install *i, const struct host *h)
{
	struct str ip = nat_ip(i, h);

	return ip.n && !str_lists(host_fact(h, "hosts"), ',', ip);
}

static int address_set(struct install *i, const struct step *step, struct err *e)
{
	struct host *h = step->host;

	i->has_new_addresses |= !h->worker;
	if (!h->worker)
		name_add(i, &i->former_addresses, node_nat_ip(survey_node(i, h)));
	if (certificate_lacks_address(i, h) &&
	    host_call(i, h, ARGV("hosts_set", arena_cstr(i->a, host_names(i, h))), NULL, e))
		return -1;
	return public_address_label(i, h, e);
}

void plan_public_addresses(struct install *i)
{
	EACH_HOST (h, i) {
		const struct node *n = survey_node(i, h);
		bool restarts;

		if (!n || host_is_leaving(i, h))
			continue;
		restarts = certificate_lacks_address(i, h);
		if (restarts || !str_eq(nat_ip(i, h), node_nat_ip(n)))
			plan_add(i, (struct step){ .run = address_set, .host = h },
			         "record its public address %s%s",
			         arena_cstr(i->a, host_public_ip(i, h)),
			         restarts
			                 ? ", and restart its node with it; containers keep running"
			                 : "");
	}
}
