#include "runtime/sysctls.h"

#include "os/path.h"

#include <errno.h>
#include <stdio.h>

/* Linux 6.1 has no file for these in the network namespace of a user namespace, not even for the
 * machine's root. Returns NULL for all others. */
static const char *default_of_hidden(struct str name)
{
	if (str_is(name, "net.core.somaxconn"))
		return "4096";
	return str_is(name, "net.unix.max_dgram_qlen") ? "10" : NULL;
}

int sysctls_apply(int root, const struct pairs *sysctls, int log, struct err *e)
{
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sysctls->n; i++) {
		struct str name = sysctls->v[i].key;
		char *path = arena_cstr(&a, arena_printf(&a, "proc/sys/%.*s", STR_ARG(name)));
		const char *kept = default_of_hidden(name);

		for (char *dot = path; (dot = strchr(dot, '.'));)
			*dot = '/';
		if (path_put(root, path, arena_cstr(&a, sysctls->v[i].val), e) == 0)
			continue;
		if (e->code != ENOENT || !kept)
			return err_wrap(e, "sysctl %.*s", STR_ARG(name));
		dprintf(log,
		        "triton: %.*s stays at %s; to change it, the node needs a newer kernel\n",
		        STR_ARG(name), kept);
	}
	return 0;
}
