/* Triton's Container Name Service: what a container is called in DNS, and which services it
 * belongs to. Pure. */
#ifndef MODEL_CNS_H
#define MODEL_CNS_H

#include "model/container/container.h"

#define CNS_TTL 30 /* seconds */

#define LABEL_CNS          "triton.cns."
#define LABEL_CNS_SERVICES LABEL_CNS "services"
#define LABEL_CNS_STATUS   LABEL_CNS "status"
#define LABEL_CNS_DISABLE  LABEL_CNS "disable"
#define LABEL_CNS_PTR      LABEL_CNS "reverse_ptr"
#define LABEL_CNS_ADDRESS  LABEL_CNS "address" /* of a node */

struct cns_service {
	struct str name;                 /* as cns_label() returns it */
	uint16_t port, priority, weight; /* port 0: no SRV record */
};

DEFINE_LIST(cns_services, struct cns_service);

/* A service resolves to its members of the highest rank. So neither a wrong health check nor a
 * stopped `serve` erases the name of containers that still work. */
enum cns_rank { CNS_OUT, CNS_NODE_LOST, CNS_UNHEALTHY, CNS_HEALTHY };

extern const struct field container_cns_fields[]; /* the part of the record that DNS needs */

struct str cns_lower(struct arena *a, struct str name);
struct str cns_label(struct arena *a, struct str name); /* lower case, with '-' for '_' and '.' */
struct str cns_uuid(struct arena *a, const struct container *c);

struct str cns_tag(const struct container *c, const char *key); /* "" if it is not set */
bool cns_is_disabled(const struct container *c);
enum cns_rank cns_rank(const struct container *c); /* provided that its node is up */

/* From the Compose service and triton.cns.services; the first 64 of each. */
struct cns_services cns_services(struct arena *a, const struct container *c);

/* EINVAL for a value of which DNS would ignore a part, or which it would have to guess at. */
int cns_label_check(struct arena *a, struct pair label, struct err *e);

/* The labels without those that bring requests to a container: its routes, its names in DNS and
 * its own address. For one that only runs a command beside those which serve. */
struct pairs labels_without_traffic(struct arena *a, const struct pairs *labels);

#endif
