/* The steps that start, upgrade and add nodes, and open their firewalls. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/ip.h"

#include <errno.h>

#define SETTLE_MS 120000
#define POLL_MS   500
#define API_PORTS "2376 8443 8444 9163"

void plan_add(struct install *i, struct step step, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	step.text = arena_vprintf(i->a, format, ap);
	va_end(ap);
	if (step.host)
		step.text = arena_printf(i->a, "%s: %s", step.host->name, step.text.p);
	ARENA_APPEND(i->a, &i->plan, step);
}

/* --- nodes that are stopped --- */

static int start(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("start"), NULL, e);
}

static int await_starts(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	EACH_HOST (h, i)
		if (h->state == HOST_STOPPED && host_call(i, h, ARGV("await_start"), NULL, e))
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
	return h->state == HOST_FRESH || (i->flags.domain && !i->dc.door.enabled && !h->worker);
}

static int firewall_call(struct install *i, struct host *h, const char *function,
                         struct str *output, struct err *e)
{
	bool door = i->flags.domain || i->dc.door.enabled;
	struct strs words = { 0 };
	struct str ip, port;

	strs_add(i->a, &words, str_of(function));
	strs_add(i->a, &words, h->remote.client);
	strs_add(i->a, &words, str_of(opens_to_clients(i, h) ? "all" : "nodes"));
	strs_add(i->a, &words, str_of(h->worker ? "" : door ? API_PORTS " 80 443" : API_PORTS));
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
			         opens_to_clients(i, h) && !h->worker
			                 ? ", and the ports for clients to all"
			                 : "");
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
	struct host *h = step->host;
	struct strs words = { 0 };

	if (network_verify(i, e))
		return -1;
	strs_add(i->a, &words, STR("first_start"));
	if (h->peer_ip.n && h->addresses.n > 1 && !host_fact(h, "peer").n)
		add_flag(i, &words, "--peer",
		         arena_printf(i->a, "%s:%lld", h->peer_ip.p, (long long)h->peer_port));
	if (!strs_has(&h->addresses, h->remote.host) && !host_fact(h, "hosts").n)
		add_flag(i, &words, "--hosts", h->remote.host);
	if ((i->manager && add_token(i, h, &words, e)) || host_stage_images(i, h, e) ||
	    host_call(i, h, subprocess_argv(i->a, words), NULL, e))
		return -1;
	i->manager = i->manager ?: h;
	return 0;
}

static size_t managers_count(const struct install *i)
{
	size_t n = 0;

	for (size_t k = 0; k < i->dc.nodes.n; k++)
		n += !i->dc.nodes.v[k].node.worker;
	return n;
}

static int await_voters(struct install *i, const struct step *step, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SETTLE_MS;

	(void)step;
	while (survey_datacenter(i, e) || i->dc.status.state.voters < INSTALL_MANAGERS) {
		if (clock_mono_ms() > until_ms)
			return err_set(e, ETIMEDOUT,
			               "not all managers vote; see `triton status` on %s",
			               i->manager->name);
		clock_sleep_ms(POLL_MS);
	}
	return 0;
}

static void plan_new_nodes(struct install *i)
{
	size_t before = managers_count(i), managers = before;

	EACH_HOST (h, i) {
		if (h->state != HOST_FRESH)
			continue;
		plan_add(i, (struct step){ .run = first_start, .host = h },
		         "install %s%s, and %s%s%s", i->release.p,
		         host_has_package(h) ? " with the package" : "",
		         h->worker  ? "join as a worker"
		         : managers ? "join as a manager"
		                    : "make a data center",
		         h->peer_ip.n ? " at " : "", h->peer_ip.p);
		managers += !h->worker;
	}
	if (before < INSTALL_MANAGERS && managers >= INSTALL_MANAGERS)
		plan_add(i, (struct step){ .run = await_voters }, "wait until three managers vote");
}

int plan_nodes(struct install *i, struct err *e)
{
	size_t managers = managers_count(i);

	EACH_HOST (h, i)
		if (h->state == HOST_FRESH)
			h->worker = managers++ >= INSTALL_MANAGERS;
	checks_door_ports(i);
	if (plan_firewalls(i, e))
		return -1;
	plan_upgrades(i);
	plan_new_nodes(i);
	return 0;
}
