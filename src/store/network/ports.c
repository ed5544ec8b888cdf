#include "store/network/ports.h"

#include "model/keys.h"
#include "model/node/listeners.h"
#include "store/account/tenancy.h"
#include "store/record.h"
#include "store/scan.h"

#include <errno.h>
#include <sys/param.h>

#define SHARE_LEAST 16
#define SSH_PORT    22

int port_check_listeners(struct command_env *c, struct str proto, int64_t port, struct err *e)
{
	auto_scan s = scan_all(c, STR(KEY_NODE "/"), node_fields, e);
	struct node n;

	while (SCAN_NEXT(&s, &n))
		if (listeners_check_port(&n.listeners, proto, port, e)) {
			e->code = EBUSY;
			return -1;
		}
	return s.rc;
}

int port_check_tenant(struct command_env *c, struct str login, struct str proto, int64_t port,
                      struct err *e)
{
	struct account owner = { 0 };
	struct tenancy tenancy;

	if (tenancy_load(c, &tenancy, e) || account_get(c, login, &owner, e) < 0)
		return -1;
	if (!tenancy.on || account_is_unfiltered(&owner))
		return 0;
	if (port == SSH_PORT && str_is(proto, "tcp"))
		return err_set(
			e, EBUSY,
			"port %d of the nodes is kept for the servers' SSH; publish another, "
			"or use an address of a pool",
			SSH_PORT);
	return port_check_listeners(c, proto, port, e);
}

int port_share_lower(struct command_env *c, struct port_share *share, struct str proto,
                     size_t wanted, struct err *e)
{
	auto_scan s = scan_keys(c->t, key_prefix(c->a, KEY_PORT, proto), e);
	int64_t size = share->last - share->first + 1, left = size - (int64_t)wanted;
	int64_t port, previous = 0;
	struct str digits, address;

	while (scan_keys_next(&s))
		if (str_cut(s.name, '/', &digits, &address) && str_to_i64(digits, &port)) {
			left -= port != previous && port >= share->first && port <= share->last;
			previous = port;
		}
	if (left < size / 4)
		share->most = MIN(share->most, (size_t)MAX(SHARE_LEAST, left / 8));
	return s.rc;
}

int port_share_check(const struct port_share *share, struct str account, size_t published,
                     struct err *e)
{
	if (published <= share->most)
		return 0;
	return err_set(e, EBUSY,
	               "account %.*s would publish %zu ports, but most ports from %d to %d are "
	               "taken, so it can have only %zu now; publish fewer, or name lower ones",
	               STR_ARG(account), published, share->first, share->last, share->most);
}
