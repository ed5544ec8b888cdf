/* Docker's ServiceSpec: from JSON to a service's record and the request for its containers, and
 * back. What is not supported is refused by name. Pure; api/service/services.c looks up what a spec
 * names.
 */
#ifndef API_SERVICE_SPEC_H
#define API_SERVICE_SPEC_H

#include "api/container/create.h"
#include "base/clock.h"
#include "model/service/service.h"

struct network_attachment {
	struct str target; /* a name or an id */
	struct strs aliases;
	struct pairs driver_opts;
};
DEFINE_LIST(network_attachments, struct network_attachment);

/* What a constraint on node.role becomes in the environment of `create`. */
#define ONLY_MANAGERS "constraint:node.role==manager"
#define ONLY_WORKERS  "constraint:node.role==worker"

#define TASK_GRACE_NS (10 * NS_PER_SECOND) /* the default */

struct service_request {
	struct service_spec spec;     /* but for json, template and networks */
	struct create_request create; /* but for its networks; with placeholders */
	struct network_attachments networks;
	bool has_outer_networks;     /* in Spec.Networks, where they are expected back too */
	int64_t force;               /* ForceUpdate */
	struct raw secrets, configs; /* of the ContainerSpec */
	struct raw task, update, rollback, endpoint; /* as sent */
	struct str hostname;                         /* as some task could have it */
	struct str image_name;                       /* as it was given, once `create` has the id */
	bool one_off;                                /* it is planned for `triton service run` */
	const struct release_service *released;      /* if set, that has its image and its author */
};

/* EINVAL, ENOTSUP; EFBIG beyond SERVICE_SPEC_MAX. An empty name stays empty. */
int service_decode(struct arena *a, struct str body, struct service_request *out, struct err *e);

/* Sets q->spec.json, with the counts and network ids that clients expect back, and returns the
 * TaskSpec in it. */
struct raw service_encode(struct arena *a, struct service_request *q);

/* spec->json as Swarm returns it, which decodes to the same service. `inserted`: as with
 * insertDefaults. */
struct raw service_read_back(struct arena *a, const struct service_spec *spec, bool inserted);

/* --- task_spec.c, private to this folder --- */

struct task_spec_parts { /* left to the caller */
	struct raw restart, networks;
};

/* From q->task to q->create and what else of `q` it decides. */
int task_spec_decode(struct arena *a, struct service_request *q, struct task_spec_parts *parts,
                     struct err *e);

bool spec_part_is_set(struct raw part); /* neither absent nor null */
int spec_part_decode(struct arena *a, struct raw part, const struct field *f, void *out,
                     struct err *e); /* leaves `out` alone unless it is set */
int spec_span_check(const char *what, int64_t ns, struct err *e);

/* --- secret_files.c --- */

/* Adds to `out`, with ids and names as the client gave them. A target is a clean absolute path
 * that no other file has. EINVAL, also beyond SECRET_FILES_MAX; ENOTSUP. */
int secret_files_decode(struct arena *a, struct raw list, bool configs, struct secret_files *out,
                        struct err *e);

#endif
