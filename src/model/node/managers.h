/* The answer of GET /triton/v1/managers, which a client keeps in its profile. Plain data. */
#ifndef MODEL_MANAGERS_H
#define MODEL_MANAGERS_H

#include "codec/field.h"

#define MANAGERS_ROUTE      "/triton/v1/managers"
#define MANAGERS_LISTED_MAX 8 /* a client waits for each one that is silent */

struct managers {
	struct strs endpoints; /* of the Docker API: "tcp://HOST:PORT" */
};
extern const struct field managers_fields[];

#endif
