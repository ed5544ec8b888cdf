/* How one node reaches registries and URLs: flags and environment of its `triton serve`. Passed
 * between its processes and never stored. image/egress.h interprets it. */
#ifndef MODEL_EGRESS_H
#define MODEL_EGRESS_H

#include "codec/field.h"

struct egress {
	struct strs mirrors;                /* "URL" for Docker Hub, or "REGISTRY=URL" */
	struct strs insecure;               /* "HOST[:PORT]" or a CIDR */
	struct str http_proxy, https_proxy; /* may contain a password */
	struct str no_proxy;
};
extern const struct field egress_fields[];

#endif
