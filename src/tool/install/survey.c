/* Finds out what the hosts are, and what their data center has. It changes nothing. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/ip.h"
#include "codec/crypto/x509.h"
#include "tool/install/release.h"

#include <errno.h>

#define PEER_PORT   2377
#define ELECTION_MS 15000

static int authority_read(struct install *i, struct host *h, struct err *e)
{
	char *pem = arena_cstr(i->a, host_fact(h, "ca"));
	struct str der;

	for (char *c = pem; *c; c++)
		*c = *c == '|' ? '\n' : *c;
	if (x509_from_pem(i->a, str_of(pem), &der, e))
		return err_wrap(e, "%s: ca/cert.pem in its data directory", h->name);
	h->ca_pem = str_of(pem);
	h->ca = x509_fingerprint(i->a, der);
	return 0;
}

/* A wildcard or a name leaves peer_ip empty. */
static void peer_set(struct install *i, struct host *h, struct str address)
{
	struct str host, port;
	struct ip ip;

	h->peer_ip = STR("");
	if (!host_port_cut(address, &host, &port) || !str_to_i64(port, &h->peer_port))
		h->peer_port = PEER_PORT;
	else if (ip_parse(host, &ip) && ip_v4(ip))
		h->peer_ip = arena_str(i->a, host);
}

/* Two builds may have one name, as those from a source archive do. */
static void programs_compare(struct install *i, struct host *h)
{
	struct str hash = host_fact(h, "installed").n ? host_program_hash(i, h) : STR_NONE;

	if (host_has_package(h) && !release_package(i->a, i->flags.from, host_fact(h, "arch"))) {
		if (hash.n && str_eq(host_fact(h, "installed"), i->release) &&
		    !str_eq(host_fact(h, "installed_hash"), hash))
			install_warn(i, h,
			             "its package is another build of %s; to replace it, "
			             "give --from the folder with this one",
			             i->release.p);
		hash = host_fact(h, "installed_hash");
	}
	h->runs_this = str_eq(host_fact(h, "running"), i->release) &&
	               (!hash.n || str_eq(host_fact(h, "running_hash"), hash));
	h->has_this = str_eq(host_fact(h, "installed"), i->release) &&
	              (!hash.n || str_eq(host_fact(h, "installed_hash"), hash));
}

int survey_host(struct install *i, struct host *h, struct err *e)
{
	struct str text, arch;
	int64_t time;

	if (host_call(i, h, ARGV("survey"), &text, e))
		return -1;
	h->facts = facts_parse(i->a, text);
	if (str_to_i64(host_fact(h, "time"), &time) && time >= 0)
		h->clock_ahead_s = time - clock_wall_ns() / 1000000000;
	arch = host_fact(h, "arch");
	if (!str_is(arch, "x86_64") && !str_is(arch, "aarch64"))
		return err_set(e, ENOTSUP, "%s is neither x86-64 nor arm64, which triton needs",
		               h->name);
	programs_compare(i, h);
	h->worker = host_fact(h, "worker").n;
	h->has_left = i->flags.remove && host_fact(h, "retired").n;
	h->replica = (struct state_status){ 0 };
	h->state = !host_fact(h, "ca").n       ? HOST_FRESH
	           : host_fact(h, "running").n ? HOST_RUNNING
	                                       : HOST_STOPPED;
	peer_set(i, h, host_fact(h, "peer"));
	return h->state == HOST_FRESH ? 0 : authority_read(i, h, e);
}

const struct node *survey_node(const struct install *i, const struct host *h)
{
	for (size_t k = 0; k < i->dc.nodes.n; k++)
		if (str_eq(i->dc.nodes.v[k].node.id, host_fact(h, "node")))
			return &i->dc.nodes.v[k].node;
	return NULL;
}

bool survey_is_named(const struct install *i, const struct node *n)
{
	EACH_HOST (h, i)
		if (survey_node(i, h) == n)
			return true;
	return false;
}

size_t survey_count(const struct install *i, enum host_state state)
{
	size_t n = 0;

	EACH_HOST (h, i)
		n += h->state == state;
	return n;
}

/* A node that is known only from a backup has no server id. It takes no address and no vote. */
static int nodes_read(struct install *i, struct err *e)
{
	struct datacenter *dc = &i->dc;
	struct node_details all = { 0 };
	struct str text;

	if (manager_call(i, &text, e, "node", "list", "--json") ||
	    json_decode_list(i->a, text, node_detail_fields, sizeof *all.v, &all, e))
		return -1;
	dc->nodes = (struct node_details){ 0 };
	dc->old_nodes = (struct nodes){ 0 };
	for (size_t k = 0; k < all.n; k++)
		if (all.v[k].node.server)
			ARENA_APPEND(i->a, &dc->nodes, all.v[k]);
		else
			ARENA_APPEND(i->a, &dc->old_nodes, all.v[k].node);
	return 0;
}

int survey_status(struct install *i, struct err *e)
{
	struct str text;

	i->dc.status = (struct status){ 0 };
	return host_call(i, i->manager, ARGV("status"), &text, e)
	               ?: json_decode(i->a, text, status_fields, &i->dc.status, e);
}

int survey_volumes(struct install *i, struct volume_homes *out, struct err *e)
{
	struct str text;

	*out = (struct volume_homes){ 0 };
	return manager_call(i, &text, e, "volume", "list", "--all", "--json")
	               ?: json_decode_list(i->a, text, volume_home_fields, sizeof *out->v, out, e);
}

int survey_door(struct install *i, struct err *e)
{
	struct str text;

	i->dc.door = (struct door_status){ 0 };
	return manager_call(i, &text, e, "door", "status", "--json")
	               ?: json_decode(i->a, text, door_status_fields, &i->dc.door, e);
}

static int settings_read(struct install *i, struct err *e)
{
	struct datacenter *dc = &i->dc;
	struct str text;

	if (manager_call(i, &text, e, "account", "list", "--json") ||
	    json_decode_list(i->a, text, account_fields, sizeof *dc->accounts.v, &dc->accounts, e))
		return -1;
	if (manager_call(i, &text, NULL, "door", "status", "--json"))
		return 0; /* The first releases have no door. */
	return json_decode(i->a, text, door_status_fields, &dc->door, e) ||
	                       manager_call(i, &text, e, "account", "domain", "list", "--json") ||
	                       json_decode(i->a, text, domain_list_fields, &dc->domains, e)
	               ? -1
	               : 0;
}

/* The first with a quorum, or else the newest that does not know itself removed. Its status is
 * read. */
static int manager_choose(struct install *i, struct err *e)
{
	struct host *member = NULL;
	struct status its = { 0 };

	EACH_HOST (h, i) {
		if (h->state != HOST_RUNNING || h->worker)
			continue;
		i->manager = h;
		if (survey_status(i, e))
			return -1;
		if (i->dc.status.quorum)
			return 0;
		if (i->dc.status.state.removed)
			continue;
		h->replica = i->dc.status.state;
		if (member && h->replica.revision < member->replica.revision)
			continue;
		member = h;
		its = i->dc.status;
	}
	if (!member)
		return err_set(e, ENOENT,
		               "%s was removed from its data center; name one of the managers",
		               i->manager->name);
	i->manager = member;
	i->dc.status = its;
	return 0;
}

static struct strs silent_managers(struct install *i)
{
	struct strs names = { 0 };

	EACH_NODE (d, i)
		if (!d->node.worker && !node_answers_manager(i, d->node.id))
			strs_add(i->a, &names, d->node.name);
	return names;
}

static int no_quorum(struct install *i, struct err *e)
{
	struct strs silent = silent_managers(i);

	if (!silent.n)
		return err_set(e, EAGAIN,
		               "%s: its data center has no quorum; see `triton status` there",
		               i->manager->name);
	return err_set(e, EAGAIN,
	               "%s: its data center has no quorum; start the other managers and name them "
	               "too, or give --remove %s if they are gone for good",
	               i->manager->name, arena_cstr(i->a, strs_join(i->a, &silent, ',')));
}

/* A node that has only just died is not called lost yet, and one that is back may still be. */
static int64_t undecided_count(const struct install *i)
{
	int64_t count = 0;

	EACH_LEAVER (l, i)
		count += l->node && leaver_is_dead(l) == node_answers_manager(i, l->id);
	return count;
}

/* Without a quorum, it succeeds only if a recovery is asked for. */
static int members_read(struct install *i, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + ELECTION_MS;

	for (struct patience p = { 0 };;) {
		bool quorum;

		if (manager_choose(i, e) || nodes_read(i, e))
			return -1;
		quorum = i->dc.status.quorum;
		if (i->flags.remove)
			leavers_find(i);
		if (i->failures.n || (quorum ? !undecided_count(i) : leavers_were_majority(i)))
			return 0;
		if (!quorum && clock_mono_ms() > until_ms)
			return no_quorum(i, e);
		if (!patience_wait(i, &p, undecided_count(i) + !quorum,
		                   "silent nodes to be declared lost"))
			return err_set(e, EBUSY,
			               "%s cannot reach a node that others still hear; mend the "
			               "network, or switch that node off",
			               i->manager->name);
	}
}

int survey_all(struct install *i, struct err *e)
{
	i->manager = NULL;
	i->dc = (struct datacenter){ 0 };
	for (struct host *h = i->hosts.v; h < i->hosts.v + i->hosts.n; h++) {
		if (survey_host(i, h, e))
			return -1;
		if (!i->manager && h->state == HOST_RUNNING && !h->worker && !h->has_left)
			i->manager = h;
	}
	/* Without the nodes that are to be started or upgraded, there may be no quorum. */
	if (!i->manager || survey_count(i, HOST_STOPPED) || hosts_are_torn(i) ||
	    data_disks_are_unmounted(i))
		return 0;
	if (members_read(i, e) || (i->dc.status.quorum && settings_read(i, e)))
		return -1;
	EACH_HOST (h, i)
		if (survey_node(i, h))
			peer_set(i, h, survey_node(i, h)->address);
	return 0;
}
