#include "store/network/ports.h"

#include "model/keys.h"
#include "store/scan.h"

#include <errno.h>
#include <sys/param.h>

#define SHARE_LEAST 16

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
