/* The steps that start, upgrade and add nodes, and open their firewalls. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/ip.h"

#include <errno.h>

#define SETTLE_MS 120000
#define POLL_MS   500
#define API_PORTS "2376/tcp 8443/tcp 8444/tcp 9163/tcp"
#define WEB_PORTS " 80/tcp 443/tcp"
#define DNS_PORTS " 53/udp 53/tcp"

/* --- nodes that are stopped --- */

static int start(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("start"), NULL, e);
}

/* The nodes that are to be removed may have taken the quorum with them. */
static int await_starts(struct install *i, const struct step *step, struct err *e)
{
	const char *function = i->flags.remove ? "await_answer" : "await_start";

	(void)step;
	EACH_HOST (h, i)
		if (h->state == HOST_STOPPED && host_call(i, h, ARGV(function), NULL, e))
			return -1;
	return 0;
}

void plan_starts(struct install *i)
{
	EACH_HOST (h, i)
		if (h->state == HOST_STOPPED)
			plan_add(i, (struct step){ .run = start, .host = h }, "start its node");
	plan_add(i, (struct step){ .run = await_starts }, "wait for the nodes, and plan the rest");
}

/* --- firewalls --- */

static void add_address(struct install *i, struct strs *words, struct str ip)
{
	if (ip.n && !strs_has(words, ip))
		strs_add(i->a, words, ip);
}

/* Otherwise it is opened only to the nodes, since its operator may have made it stricter. */
static bool opens_to_clients(const struct install *i, const struct host *h)
{
	return h->state == HOST_FRESH || h->promoted ||
	       (i->flags.domain && !i->dc.door.enabled && !h->worker);
}

/* A restore brings its door only with the second plan. */
static struct str public_ports(struct install *i, const struct host *h)
{
	bool opens = !h->worker && (opens_to_clients(i, h) || i->flags.restore);
	bool door = i->flags.domain || i->dc.door.enabled;

	return arena_printf(i->a, "%s%s%s", opens ? API_PORTS : "", opens && door ? WEB_PORTS : "",
	                    host_gets_dns(i, h) ? DNS_PORTS : "");
}

static int firewall_call(struct install *i, struct host *h, const char *function,
                         struct str *output, struct err *e)
{
	struct strs words = { 0 };
	struct str ip, port;

	strs_add(i->a, &words, str_of(function));
	strs_add(i->a, &words, h->remote.client);
	strs_add(i->a, &words, str_of(opens_to_clients(i, h) ? "all" : "nodes"));
	strs_add(i->a, &words, public_ports(i, h));
	strs_add(i->a, &words, arena_printf(i->a, "%lld", (long long)h->peer_port));
	for (size_t k = 0; k < i->dc.nodes.n; k++)
		if (host_port_cut(i->dc.nodes.v[k].node.address, &ip, &port) &&
		    ip_parse(ip, &(struct ip){ 0 }) && !str_eq(ip, h->peer_ip))
			add_address(i, &words, ip);
	EACH_HOST (other, i)
		if (other != h)
			add_address(i, &words, other->peer_ip);
	return host_call(i, h, subprocess_argv(i->a, words), output, e);
}

static int firewall_open(struct install *i, const struct step *step, struct err *e)
{
	return firewall_call(i, step->host, "firewall_open", NULL, e);
}

static int plan_firewalls(struct install *i, struct err *e)
{
	struct str missing;

	EACH_HOST (h, i) {
		struct str kind = host_fact(h, "firewall");

		if (!kind.n)
			continue;
		if (firewall_call(i, h, "firewall_missing", &missing, e))
			return -1;
		if (missing.n)
			plan_add(i, (struct step){ .run = firewall_open, .host = h },
			         "open %.*s to the other nodes%s", STR_ARG(kind),
			         !public_ports(i, h).n ? ""
			         : str_is(public_ports(i, h), DNS_PORTS)
			                 ? ", and port 53 to all"
			                 : ", and the ports for clients to all");
	}
	return 0;
}

/* --- upgrades --- */

static int upgrade(struct install *i, const struct step *step, struct err *e)
{
	return host_stage_images(i, step->host, e)
	               ?: host_call(i, step->host, ARGV("upgrade"), NULL, e);
}

static int enable(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("systemctl", "enable", "triton.service"), NULL, e);
}

/* The leader comes last, so that there is only one election. */
static void plan_upgrades(struct install *i)
{
	for (int leaders = 0; leaders <= 1; leaders++)
		EACH_HOST (h, i) {
			const struct node *n = survey_node(i, h);
			struct str running = host_fact(h, "running");

			if (!n || (n->server == i->dc.status.state.leader_server) != leaders)
				continue;
			if (!h->runs_this)
				plan_add(i, (struct step){ .run = upgrade, .host = h },
				         "upgrade %.*s to %s%s", STR_ARG(running),
				         str_eq(running, i->release) ? "another build of it"
				                                     : i->release.p,
				         host_has_package(h) ? ", with the package" : "");
			if (str_is(host_fact(h, "enabled"), "disabled"))
				plan_add(i, (struct step){ .run = enable, .host = h },
				         "start its node at boot");
		}
}

/* --- new nodes --- */

static void add_flag(struct install *i, struct strs *words, const char *flag, struct str value)
{
	strs_add(i->a, words, str_of(flag));
	strs_add(i->a, words, value);
}

static int add_token(struct install *i, const struct host *h, struct strs *words, struct err *e)
{
	struct token_answer token = { 0 };
	struct str text;

	if (manager_call(i, &text, e, "token", "--json", h->worker ? "--worker" : "--manager") ||
	    json_decode(i->a, text, token_answer_fields, &token, e))
		return -1;
	add_flag(i, words, "--join", token.peer);
	add_flag(i, words, "--token", token.token);
	return 0;
}

/* Without --peer a node follows its link's address, so it gets that flag only if there is a choice.
 * Clients use the name that ssh uses, which on a cloud machine is on none of its links. */
static int first_start(struct install *i, const struct step *step, struct err *e)
{
	bool restores = i->flags.restore && !i->manager;
	struct host *h = step->host;
	struct strs words = { 0 };

	if (network_verify(i, e))
		return -1;
	strs_add(i->a, &words, str_of(restores ? "restore_state" : "first_start"));
	if (restores) {
		strs_add(i->a, &words, str_of(i->flags.restore));
		strs_add(i->a, &words, i->backup.name);
	}
	if (h->peer_ip.n && h->addresses.n > 1 && !host_fact(h, "peer").n)
		add_flag(i, &words, "--peer",
		         arena_printf(i->a, "%s:%lld", h->peer_ip.p, (long long)h->peer_port));
	if (!str_eq(host_names(i, h), host_fact(h, "hosts")))
		add_flag(i, &words, "--hosts", host_names(i, h));
	if ((i->manager && add_token(i, h, &words, e)) || host_stage_images(i, h, e) ||
	    (restores ? host_call_with_key : host_call)(i, h, subprocess_argv(i->a, words), NULL,
	                                                e))
		return -1;
	i->manager = i->manager ?: h;
	i->has_new_nodes = true;
	return 0;
}

static size_t managers_count(const struct install *i)
{
	size_t n = 0;

	EACH_NODE (d, i)
		n += !d->node.worker && !leaver_of(i, d->node.id);
	return n;
}

static int await_voters(struct install *i, const struct step *step, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SETTLE_MS;

	(void)step;
	while (survey_status(i, e) || i->dc.status.state.voters < INSTALL_MANAGERS) {
		if (clock_mono_ms() > until_ms)
			return err_set(e, ETIMEDOUT,
			               "%s: not all managers vote; see `triton status` there",
			               i->manager->name);
		clock_sleep_ms(POLL_MS);
	}
	return 0;
}

/* It can join only when that node's name and address are free. */
static bool replaces_dead_node(const struct install *i, const struct host *h)
{
	EACH_LEAVER (l, i)
		if (leaver_is_dead(l) && host_takes_place_of(h, l->node))
			return true;
	return false;
}

static const char *first_start_text(struct install *i, const struct host *h)
{
	if (i->manager || h != i->hosts.v)
		return h->worker ? "join as a worker" : "join as a manager";
	return i->flags.restore ? "restore the backup's state" : "make a data center";
}

static void plan_new_nodes(struct install *i, bool replacements)
{
	EACH_HOST (h, i) {
		if (h->state != HOST_FRESH || replaces_dead_node(i, h) != replacements)
			continue;
		plan_data_disk(i, h);
		plan_add(i, (struct step){ .run = first_start, .host = h },
		         "install %s%s, and %s%s%s", i->release.p,
		         host_has_package(h) ? " with the package" : "", first_start_text(i, h),
		         h->peer_ip.n ? " at " : "", h->peer_ip.p);
	}
}

/* --- the first node's address --- */

static int peer_move(struct install *i, const struct step *step, struct err *e)
{
	struct host *h = step->host;
	struct str peer = arena_printf(i->a, "%s:%lld", h->peer_ip.p, (long long)h->peer_port);

	return network_verify(i, e) ?: host_call(i, h, ARGV("peer_move", peer.p), NULL, e);
}

static void plan_peer_move(struct install *i)
{
	struct host *h = i->manager;

	if (h && h->peer_ip.n && !str_eq(h->peer_ip, node_ip(survey_node(i, h))))
		plan_add(i, (struct step){ .run = peer_move, .host = h },
		         "meet the other nodes at its private address %s", h->peer_ip.p);
}

/* --- enough managers --- */

static int promote(struct install *i, const struct step *step, struct err *e)
{
	return manager_call(i, NULL, e, "node", "promote",
	                    arena_cstr(i->a, host_fact(step->host, "node")));
}

/* A second manager does not vote, so with fewer than three nodes only the last one is replaced. */
static void roles_choose(struct install *i)
{
	size_t managers = managers_count(i), nodes = survey_count(i, HOST_FRESH), wanted;

	EACH_NODE (d, i)
		nodes += !leaver_of(i, d->node.id);
	wanted = nodes >= INSTALL_MANAGERS ? INSTALL_MANAGERS : 1;
	EACH_HOST (h, i)
		if (h->state == HOST_FRESH)
			h->worker = managers++ >= INSTALL_MANAGERS;
	EACH_HOST (h, i) {
		h->promoted = h->worker && managers < wanted && !host_is_leaving(i, h) &&
		              host_is_in_managers_group(i, h);
		h->worker &= !h->promoted;
		managers += h->promoted;
	}
	EACH_HOST (h, i)
		if (!h->worker && !host_is_leaving(i, h))
			return;
	install_fail(i, NULL, "name a manager that stays, or a new host");
}

void plan_replacements(struct install *i)
{
	size_t before = managers_count(i), managers = before;

	plan_new_nodes(i, true);
	EACH_HOST (h, i) {
		if (h->promoted)
			plan_add(i, (struct step){ .run = promote, .host = h },
			         "make this worker a manager, which gives it the data center's "
			         "keys");
		managers += h->promoted || (h->state == HOST_FRESH && !h->worker);
	}
	if (before < INSTALL_MANAGERS && managers >= INSTALL_MANAGERS)
		plan_add(i, (struct step){ .run = await_voters, .is_implied = true },
		         "wait until three managers vote");
}

int plan_nodes(struct install *i, struct err *e)
{
	size_t before;

	roles_choose(i);
	checks_door_ports(i);
	checks_cpus(i);
	checks_dns(i);
	if (plan_firewalls(i, e))
		return -1;
	before = i->plan.n;
	plan_upgrades(i);
	plan_peer_move(i);
	plan_new_nodes(i, false);
	return i->plan.n > before;
}
