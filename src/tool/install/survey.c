/* Finds out what the hosts are, and what their data center has. It changes nothing. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/ip.h"
#include "codec/crypto/x509.h"
#include "tool/install/release.h"

#include <errno.h>

#define PEER_PORT 2377

static int authority_read(struct install *i, struct host *h, struct err *e)
{
	char *pem = arena_cstr(i->a, host_fact(h, "ca"));
	struct str der;

	for (char *c = pem; *c; c++)
		*c = *c == '|' ? '\n' : *c;
	if (x509_from_pem(i->a, str_of(pem), &der, e))
		return err_wrap(e, "%s: ca/cert.pem in its data directory", h->name);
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

static int survey_host(struct install *i, struct host *h, struct err *e)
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
static void restored_nodes_drop(struct datacenter *dc)
{
	size_t kept = 0;

	for (size_t k = 0; k < dc->nodes.n; k++)
		if (dc->nodes.v[k].node.server)
			dc->nodes.v[kept++] = dc->nodes.v[k];
	dc->nodes.n = kept;
}

int survey_datacenter(struct install *i, struct err *e)
{
	struct datacenter *dc = &i->dc;
	struct str text;

	*dc = (struct datacenter){ 0 };
	if (host_call(i, i->manager, ARGV("status"), &text, e) ||
	    json_decode(i->a, text, status_fields, &dc->status, e))
		return -1;
	if (!dc->status.quorum)
		return err_set(e, EAGAIN,
		               "%s: its data center has no quorum; name the other managers too, or "
		               "see `triton status` there",
		               i->manager->name);
	if (manager_call(i, &text, e, "node", "list", "--json") ||
	    json_decode_list(i->a, text, node_detail_fields, sizeof *dc->nodes.v, &dc->nodes, e) ||
	    manager_call(i, &text, e, "account", "list", "--json") ||
	    json_decode_list(i->a, text, account_fields, sizeof *dc->accounts.v, &dc->accounts, e))
		return -1;
	restored_nodes_drop(dc);
	if (manager_call(i, &text, NULL, "door", "status", "--json"))
		return 0; /* The first releases have no door. */
	return json_decode(i->a, text, door_status_fields, &dc->door, e) ||
	                       manager_call(i, &text, e, "account", "domain", "list", "--json") ||
	                       json_decode(i->a, text, domain_list_fields, &dc->domains, e)
	               ? -1
	               : 0;
}

int survey_all(struct install *i, struct err *e)
{
	i->manager = NULL;
	EACH_HOST (h, i) {
		if (survey_host(i, h, e))
			return -1;
		if (!i->manager && h->state == HOST_RUNNING && !h->worker)
			i->manager = h;
	}
	/* Without the nodes that are to be started, there may be no quorum. */
	if (!i->manager || survey_count(i, HOST_STOPPED))
		return 0;
	if (survey_datacenter(i, e))
		return -1;
	EACH_HOST (h, i)
		if (survey_node(i, h))
			peer_set(i, h, survey_node(i, h)->address);
	return 0;
}
