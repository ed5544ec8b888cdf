/* Docker's TaskSpec as a request to create a container. Private to service_spec.c. Pure. */
#ifndef API_SERVICE_TASK_SPEC_H
#define API_SERVICE_TASK_SPEC_H

#include "api/service/spec.h"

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

#endif
