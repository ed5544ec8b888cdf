/* The ulimits that a container asks for, by name or by a capability.
 *
 * The kernel honours IPC_LOCK and SYS_NICE only in the host's user namespace. What programs want of
 * them, mlockall(2) and a negative nice value, a ulimit gives as well, within the control group. */
#include "model/container/container.h"

#include "os/caps.h"

static void add_default(struct ulimits *all, const char *name, int64_t value)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_is(all->v[i].name, name))
			return;
	all->v[all->n++] = (struct ulimit){ .name = str_of(name), .soft = value, .hard = value };
}

struct ulimits host_ulimits(struct arena *a, const struct host_config *h)
{
	struct ulimits all = { arena_new_n(a, struct ulimit, h->ulimits.n + 2), h->ulimits.n };
	uint64_t caps;

	for (size_t i = 0; i < all.n; i++)
		all.v[i] = h->ulimits.v[i];
	if (!h->cap_add.n || h->privileged || str_is(h->userns_mode, "host") ||
	    caps_choose(CAPS_DEFAULT, &h->cap_add, &h->cap_drop, &caps, NULL))
		return all;
	if (caps & CAP_BIT(IPC_LOCK))
		add_default(&all, "memlock", -1);
	if (caps & CAP_BIT(SYS_NICE))
		add_default(&all, "nice", 40); /* down to -20 */
	return all;
}
