/* Chooses the addresses at which the hosts will reach each other, by trying them. Addresses alone
 * do not tell: clouds give machines private ones that lead nowhere, and others with a /32 that do.
 *
 * Each fresh host listens on a node's ports meanwhile (probe.h). Where ufw or firewalld is still to
 * be opened, any answer from the host must do, and the ports are tried once it is open. */
#include "tool/install/install.h"

#include "base/ip.h"

#include <errno.h>

#define ANY_ADDRESS "0.0.0.0"

static int addresses_read(struct install *i, struct host *h, struct err *e)
{
	struct str rest, line;
	struct ip ip;

	h->addresses = (struct strs){ 0 };
	if (host_call(i, h, ARGV("probe", "addresses"), &rest, e))
		return -1;
	while (str_next(&rest, '\n', &line))
		if (ip_parse(line, &ip))
			strs_add(i->a, &h->addresses, arena_str(i->a, line));
	return h->addresses.n || (i->hosts.n == 1 && !i->manager)
	               ? 0
	               : err_set(e, ENOENT, "%s has no IPv4 address, which several nodes need",
	                         h->name);
}

/* A machine that was wiped would join beside its own former node, which still counts as a manager.
 */
static void check_address_is_free(struct install *i, const struct host *h)
{
	EACH_NODE (d, i) {
		const struct leaver *l = leaver_of(i, d->node.id);
		struct str host, port;
		int64_t number;

		if (host_port_cut(d->node.address, &host, &port) && strs_has(&h->addresses, host) &&
		    str_to_i64(port, &number) && number == h->peer_port &&
		    survey_node(i, h) != &d->node && !(l && leaver_is_dead(l)))
			install_fail(
				i, h,
				"it has the address of node %.*s, but not its data; mount that, "
				"or replace the node with --remove %.*s",
				STR_ARG(d->node.name), STR_ARG(d->node.name));
	}
}

static struct str target_of(struct install *i, const struct host *h, struct str ip)
{
	struct str ports = arena_printf(i->a, "%s%s:%lld", h->state == HOST_FRESH ? "+" : "", ip.p,
	                                (long long)h->peer_port);

	if (!host_fact(h, "firewall").n || i->firewalls_are_open)
		return ports;
	return arena_printf(i->a, "%s,%s:%lld,%s", ip.p, ip.p, (long long)h->remote.ssh_port,
	                    ports.p);
}

/* Sets the host's address to the one from which it reaches the first target, unless it has one. */
static int try_from(struct install *i, struct host *h, struct strs targets, struct err *e)
{
	struct strs words = { 0 };
	struct str source, rest;
	struct ip ip;

	strs_add(i->a, &words, STR("probe"));
	strs_add(i->a, &words, STR("try"));
	strs_add(i->a, &words, h->peer_ip.n ? h->peer_ip : STR(ANY_ADDRESS));
	for (size_t k = 0; k < targets.n; k++)
		strs_add(i->a, &words, targets.v[k]);
	if (host_call(i, h, subprocess_argv(i->a, words), &source, e))
		return -1;
	str_cut(source, '\n', &source, &rest);
	if (!ip_parse(source, &ip))
		return err_set(e, EPROTO, "%s: the probe names no address", h->name);
	h->peer_ip = arena_str(i->a, source);
	return 0;
}

/* The firewalls of nodes that were not named cannot be opened, so they must be open already. */
static void try_unnamed(struct install *i, struct host *from)
{
	for (const struct node_detail *d = i->dc.nodes.v; d < i->dc.nodes.v + i->dc.nodes.n; d++) {
		struct str address = d->node.address, host, port;
		struct err e;
		struct ip ip;

		if (survey_is_named(i, &d->node) || str_is(d->node.state, "lost") ||
		    !host_port_cut(address, &host, &port) || !ip_parse(host, &ip) || !ip_v4(ip))
			continue;
		if (try_from(i, from, (struct strs){ &address, 1 }, &e))
			install_fail(i, NULL,
			             "from %s; name node %.*s too, so that its firewall is opened",
			             e.msg, STR_ARG(d->node.name));
	}
}

/* Every fresh host must reach `first`, and then all the others. */
static int try_all(struct install *i, struct host *first, struct err *e)
{
	struct str target = target_of(i, first, first->peer_ip);

	EACH_HOST (h, i)
		if (h != first && h->state == HOST_FRESH &&
		    try_from(i, h, (struct strs){ &target, 1 }, e))
			return -1;
	EACH_HOST (h, i) {
		struct strs others = { 0 };

		EACH_HOST (other, i)
			if (other != h && (other != first || h == first))
				strs_add(i->a, &others, target_of(i, other, other->peer_ip));
		if (h->state == HOST_FRESH && others.n && try_from(i, h, others, e))
			return -1;
	}
	return 0;
}

/* Such as that of docker0, which is the same on every machine. */
static bool is_fresh_hosts_own(const struct install *i, struct str address)
{
	EACH_HOST (h, i)
		if (h->state == HOST_FRESH && strs_has(&h->addresses, address))
			return true;
	return false;
}

/* The addresses of the first host that the others might use, the private ones first. */
static struct strs candidates_of(struct install *i, const struct host *first)
{
	const struct node *n = survey_node(i, first);
	struct strs all = { 0 };

	/* A node that is alone has taken the address of its default route, for lack of a reason. */
	if (n && i->dc.nodes.n == 1 && !host_fact(first, "peer").n &&
	    !address_is_private(first->peer_ip))
		for (size_t k = 0; k < n->other_ips.n; k++)
			if (address_is_private(n->other_ips.v[k]) &&
			    !is_fresh_hosts_own(i, n->other_ips.v[k]))
				strs_add(i->a, &all, arena_str(i->a, n->other_ips.v[k]));
	if (first->peer_ip.n)
		strs_add(i->a, &all, first->peer_ip);
	for (int private = 1; private >= 0 && !first->peer_ip.n; private --)
		for (size_t k = 0; k < first->addresses.n; k++)
			if (address_is_private(first->addresses.v[k]) == private)
				strs_add(i->a, &all, first->addresses.v[k]);
	return all;
}

static void try_candidates(struct install *i, struct host *first)
{
	struct strs candidates = candidates_of(i, first), reasons = { 0 };
	struct str *given = arena_new_n(i->a, struct str, i->hosts.n);
	struct err e;

	EACH_HOST (h, i)
		given[h - i->hosts.v] = h->peer_ip;
	for (size_t k = 0; k < candidates.n; k++) {
		EACH_HOST (h, i)
			h->peer_ip = given[h - i->hosts.v];
		first->peer_ip = candidates.v[k];
		if (try_all(i, first, &e) == 0)
			return;
		strs_add(i->a, &reasons, arena_printf(i->a, "from %s", e.msg));
	}
	for (size_t k = 0; k < reasons.n; k++)
		install_fail(i, NULL, "%s", reasons.v[k].p);
	install_fail(i, NULL,
	             "the hosts do not all reach each other; give them a private network or a VPN, "
	             "and admit TCP %lld and UDP %lld, %lld and 4789 between them",
	             (long long)first->peer_port, (long long)first->peer_port,
	             (long long)first->peer_port + 1);
}

static void try_while_listening(struct install *i, struct host *first)
{
	struct err e;

	EACH_HOST (h, i) {
		const char *port = arena_printf(i->a, "%lld", (long long)h->peer_port).p;
		const char *login = arena_cstr(i->a, h->remote.login_pid);

		if (h->state == HOST_FRESH &&
		    host_call(i, h, ARGV("listener_start", port, login), NULL, &e))
			install_fail(i, NULL, "%s", e.msg);
	}
	if (!i->failures.n)
		try_candidates(i, first);
	EACH_HOST (h, i)
		if (h->state == HOST_FRESH && host_call(i, h, ARGV("listener_stop"), NULL, &e))
			install_fail(i, NULL, "%s", e.msg);
}

int network_verify(struct install *i, struct err *e)
{
	bool was_guessed = false;

	EACH_HOST (h, i)
		was_guessed |= host_fact(h, "firewall").n && !i->firewalls_are_open;
	i->firewalls_are_open = true;
	if (was_guessed && i->hosts.n > 1)
		try_while_listening(i, i->manager ?: i->hosts.v);
	return failures_print(i, e);
}

/* A new data center encrypts if its first node can, and then admits only nodes that can. */
static void check_encryption(struct install *i, struct host *first)
{
	bool encrypted = str_is(i->dc.status.encryption, "on");
	struct err e;

	EACH_HOST (h, i) {
		if (h->state != HOST_FRESH)
			continue;
		if (host_call(i, h, ARGV("probe", "wireguard"), NULL, &e) == 0)
			encrypted |= h == first;
		else if (encrypted ||
		         (h == first && h->peer_ip.n && !address_is_private(h->peer_ip)))
			install_fail(
				i, NULL, "%s; %s", e.msg,
				encrypted
					? "the data center encrypts, so every node needs it"
					: "the nodes share only a public network, which needs it");
		else if (h == first)
			install_warn(i, NULL, "%s; traffic between nodes will not be encrypted",
			             e.msg);
	}
	if (i->dc.nodes.n == 1 && !encrypted && address_is_public_ipv4(first->peer_ip))
		install_fail(
			i, first,
			"the nodes would share only a public network, in clear text; run `triton "
			"datacenter set encryption on` there, which needs WireGuard, or give them "
			"a "
			"private network");
}

void network_choose(struct install *i)
{
	struct host *first = i->manager ?: i->hosts.v;
	struct err e;

	EACH_HOST (h, i)
		if (h->state == HOST_FRESH && addresses_read(i, h, &e))
			install_fail(i, NULL, "%s", e.msg);
		else if (h->state == HOST_FRESH)
			check_address_is_free(i, h);
	if (i->failures.n || !survey_count(i, HOST_FRESH))
		return;
	if (i->manager && !first->peer_ip.n)
		install_fail(i, first,
		             "its node has no IPv4 address for others; give it one with --peer");
	else if (i->hosts.n > 1)
		try_while_listening(i, first);
	EACH_HOST (h, i)
		if (h->state == HOST_FRESH && !i->failures.n)
			try_unnamed(i, h);
	if (i->failures.n)
		return;
	check_encryption(i, first);
	/* A node that runs has no probe, so the way back from it needs `triton check --join`. */
	EACH_HOST (h, i)
		if (i->manager && h->state == HOST_FRESH && !host_fact(h, "firewall").n &&
		    !host_fact(first, "firewall").n)
			checks_run(i, h,
			           arena_printf(i->a, "%s:%lld", first->peer_ip.p,
			                        (long long)first->peer_port)
			                   .p);
}
