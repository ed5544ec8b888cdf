/* Where a service is reached, and the tasks that its connections go to. Plain data.
 *
 *     E/<account>/<service>                 struct service_endpoint
 *     serving/<account>/<service>/<task>    struct backend
 *     m/endpoints                           the revision (decimal) at which one changed last
 *
 * The leader writes them (store/service/endpoint.c), and they are all that nodes read to balance
 * (node/network/balance.c). Each task in rotation has a record of its own, so that a change costs
 * the same in a service of any size. The addresses and ports have the usual keys, A/, M/ and P/,
 * with the holder "service:<account>/<name>". */
#ifndef MODEL_SERVICE_ENDPOINT_H
#define MODEL_SERVICE_ENDPOINT_H

#include "model/service/service.h"

#define KEY_ENDPOINT          "E"
#define KEY_TASK_SERVING      "serving"
#define KEY_ENDPOINTS_CHANGED "m/endpoints"
#define SERVICE_HOLDER        "service:"
#define LABEL_ADDRESS         "triton.network.address" /* asks for this address of a pool */

struct endpoint_port {
	struct service_port asked;
	int64_t number;        /* asked.published, or the one that was chosen */
	int64_t former_target; /* in the previous spec */
};

struct backend { /* a task in rotation */
	struct str container, node;
	struct endpoints_settings endpoints; /* network_id, ip, ip6 */
	struct str template;
	struct str gateway; /* id of the network that has its default route */

	/* These depend on the endpoint, and are stored only in its own list. */
	bool enters; /* its default route is in the network `entry` */
	bool former; /* it is of the previous spec */
};
extern const struct field backend_fields[];
DEFINE_LIST(backends, struct backend);

struct service_endpoint {
	struct str account, name;
	struct endpoints_settings vips; /* one in each network, with the service's aliases there */
	struct endpoint_settings
		entry; /* where published ports lead: network_id, gateway, gateway6 */
	LIST_OF(struct endpoint_port) ports;
	struct own_address
		own;          /* with it, ingress ports are there and not on the nodes; IPv4 only */
	struct str announcer; /* the node that answers for `own`; empty: none can */
	struct str service, template; /* its id and present version */
	bool holds;                   /* it pauses, so new TCP connections to `vips` wait */
};
extern const struct field service_endpoint_fields[];
extern const struct field service_endpoint_brief_fields[]; /* name, vips, ports and own */

struct str service_endpoint_key(struct arena *a, struct str account, struct str service);

/* Sets `enters` and `former`, for a service whose present version is `template`. */
void backend_relate(struct backend *b, const struct service_endpoint *s, struct str template);

/* As clients see them: with the numbers that were chosen. */
struct service_ports service_endpoint_ports(struct arena *a, const struct service_endpoint *s,
                                            bool host_mode_only);

static inline bool port_is_ingress(const struct service_port *p)
{
	return !str_is(p->mode, "host");
}

static inline bool port_is_on_nodes(const struct service_endpoint *s, const struct endpoint_port *p)
{
	return !s->own.ip.n || !port_is_ingress(&p->asked);
}

bool ports_have_ingress(const struct service_ports *ports);

#endif
