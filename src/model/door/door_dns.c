#include "model/door/door_dns.h"

#include "base/domain.h"
#include "model/node/node_address.h"
#include "model/node/node_kind.h"

#include <errno.h>

static struct str parent_of(struct str name)
{
	struct str label;

	str_cut(name, '.', &label, &name);
	return name;
}

int door_dns_name_parse(struct arena *a, struct str text, struct str *name, struct err *e)
{
	if (door_name_parse(a, text, name, e))
		return -1;
	if (name->n > DOOR_DNS_NAME_MAX)
		return err_set(e, EINVAL, "the door's name may have at most %d characters",
		               DOOR_DNS_NAME_MAX);
	if (str_find(parent_of(*name), '.') < 0)
		return err_set(e, EINVAL,
		               "%.*s is a whole domain, which stays at your provider; choose an "
		               "unused name in it, such as door.%.*s",
		               STR_ARG(*name), STR_ARG(*name));
	return 0;
}

int door_dns_domain_check(struct str name, struct str domain, struct err *e)
{
	if (!name.n || !domain.n || !host_in_domain(domain, name))
		return 0;
	return err_set(e, EINVAL,
	               "the door's name %.*s would hide the sites of %.*s; give the door an unused "
	               "name, such as door.%.*s",
	               STR_ARG(name), STR_ARG(domain), STR_ARG(domain));
}

/* A node without a server id is known only from a backup. */
struct str door_dns_address(const struct node *n)
{
	struct str ip = node_public_ip(n);

	return n->server && node_is_manager(n) && address_is_public_ipv4(ip) ? ip : STR_NONE;
}

bool door_dns_is_silent(const struct node *n)
{
	return door_dns_address(n).n && !str_is(n->state, "lost") && !n->shutdown &&
	       !pairs_get(&n->listeners, STR(DOOR_DNS_LISTENER));
}

struct str door_dns_server_name(struct arena *a, struct str name, struct str address)
{
	struct str parent = parent_of(name);
	char *label = arena_cstr(a, address);

	for (char *dot = label; (dot = strchr(dot, '.'));)
		*dot = '-';
	return arena_printf(a, "ns-%s.%.*s", label, STR_ARG(parent));
}

void door_dns_delegation(struct arena *a, struct str name, struct str address, struct strs *out)
{
	struct str server = door_dns_server_name(a, name, address);

	strs_add(a, out, arena_printf(a, "%.*s. NS %s.", STR_ARG(name), server.p));
	strs_add(a, out, arena_printf(a, "%s. A %.*s", server.p, STR_ARG(address)));
}
