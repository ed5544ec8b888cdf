#include "model/network/ifname.h"

#include <errno.h>
#include <stdio.h>

int ifname_check(struct str name, struct err *e)
{
	bool good = name.n && name.n < IFNAME_SIZE;

	for (size_t i = 0; good && i < name.n; i++)
		good = name.p[i] > ' ' && name.p[i] < 0x7f && !strchr("/:%", name.p[i]);
	if (!good)
		return err_set(e, EINVAL,
		               "invalid interface name: it needs 1 to %d printable characters, "
		               "without spaces, '/', ':' or '%%'",
		               IFNAME_SIZE - 1);
	if (str_is(name, "lo") || str_is(name, "all") || str_is(name, "default") ||
	    str_is(name, ".") || str_is(name, ".."))
		return err_set(e, EINVAL, "the interface name %.*s is reserved; choose another",
		               STR_ARG(name));
	return 0;
}

struct str endpoint_ifname_wish(const struct endpoint_settings *ep)
{
	return pairs_value(&ep->driver_opts, OPTION_IFNAME);
}

struct str endpoint_ifname(const struct endpoint_settings *ep, char out[IFNAME_SIZE])
{
	struct str wish = endpoint_ifname_wish(ep);

	if (wish.n)
		snprintf(out, IFNAME_SIZE, "%.*s", STR_ARG(wish));
	else
		snprintf(out, IFNAME_SIZE, "eth%d", (int)ep->slot);
	return str_of(out);
}
