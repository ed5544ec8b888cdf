#include "base/domain.h"

bool host_in_domain(struct str host, struct str domain)
{
	if (str_ends(host, STR(".")))
		host.n--;
	if (host.n < domain.n || !str_eq_nocase(str_drop(host, host.n - domain.n), domain))
		return false;
	return !domain.n || host.n == domain.n || domain.p[0] == '.' ||
	       host.p[host.n - domain.n - 1] == '.';
}
