/* The door and the scheduled backups are containers, but they do the node's own work. So they reach
 * the Internet as the node does: through its proxy, and trusting the CAs that it trusts. */
#include "node/container/start_steps.h"

#include "model/container/sizing.h"
#include "os/fd.h"
#include "os/trust_store.h"

#include <sys/stat.h>

#define BUNDLE_MAX (600 << 10) /* a spec must fit into one message */

/* curl reads only the lower-case http_proxy, and Go both. */
static void variable_add(struct arena *a, struct runtime_spec *s, const char *name,
                         struct str value)
{
	if (value.n)
		strs_add(a, &s->env, arena_printf(a, "%s=%.*s", name, STR_ARG(value)));
}

static struct str bundle_read(struct arena *a)
{
	auto_fd file = trust_store_open();
	struct stat st;
	char *text;

	if (fstat(file, &st) || st.st_size > BUNDLE_MAX)
		return STR_NONE;
	text = arena_alloc(a, (size_t)st.st_size);
	return fd_read_full(file, text, (size_t)st.st_size) == st.st_size
	               ? str_make(text, (size_t)st.st_size)
	               : STR_NONE;
}

void own_egress_add(const struct node_role *n, struct arena *a, const struct container *c,
                    struct runtime_spec *s)
{
	const struct egress *egress = image_host_egress(n->images);
	struct runtime_mount bundle = { .kind = MOUNT_SECRET,
		                        .target = STR(TRUST_STORE_OF_NODE),
		                        .read_only = true,
		                        .mode = 0444 };

	if (!container_is_datacenters(c))
		return;
	variable_add(a, s, "http_proxy", egress->http_proxy);
	variable_add(a, s, "https_proxy", egress->https_proxy);
	variable_add(a, s, "no_proxy", egress->no_proxy);
	bundle.data = bundle_read(a);
	if (bundle.data.n)
		ARENA_APPEND(a, &s->mounts, bundle);
}
