/* The copies of a Compose service. Compose numbers them, and replaces one by creating a container
 * with the same project, service and number; for a while both exist. */
#ifndef STORE_SERVICE_SERVICE_H
#define STORE_SERVICE_SERVICE_H

#include "model/container/container.h"
#include "store/commands.h"

#define LABEL_COMPOSE_PROJECT "com.docker.compose.project"
#define LABEL_COMPOSE_SERVICE "com.docker.compose.service"
#define LABEL_COMPOSE_NUMBER  "com.docker.compose.container-number"
#define LABEL_COMPOSE_ONEOFF  "com.docker.compose.oneoff"

static inline bool container_is_compose_run(const struct container *ct)
{
	return str_is(pairs_value(&ct->config.labels, LABEL_COMPOSE_ONEOFF), "True");
}

struct service_copy {
	struct str id, node, number;
	struct own_address own;
	int64_t created_ns;
	bool same_number; /* it replaces the container that was asked about, or the reverse */
};

DEFINE_LIST(service_copies, struct service_copy);

/* A digest of account, project, service and number, which a replacement shares. "" for a container
 * that is no copy of a service, such as one of `compose run`. */
struct str service_identity(struct arena *a, const struct container *ct);

/* The labels that make it a copy of a service, and no others. */
struct pairs service_labels_of(struct arena *a, const struct container *ct);

/* The other containers of its service, by number, and within a number the newest first. Reads all
 * containers of the account, unless `ct` is no copy of a service. */
int service_copies(struct command_env *c, const struct container *ct, struct service_copies *out,
                   struct err *e);

/* The nodes of the service's other numbers, once for each. A replaced container does not count. */
int service_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                  struct err *e);

#endif
