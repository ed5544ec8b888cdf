/* Any bytes as the spec of a service. What is stored for clients must decode to the same again. */
#include "api/service/spec.h"

#include "codec/json.h"
#include "model/service/placeholder.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct service_request q, again;
	struct err e;

	placeholders_expand(&a, str_make(p, n),
	                    &(struct placeholder_values){ .task_slot = STR("1") });
	if (service_decode(&a, str_make(p, n), &q, &e))
		return 0;
	service_encode(&a, &q);
	if (json_check(service_read_back(&a, &q.spec, true).json, &e))
		abort();
	if (q.spec.json.json.n <= SERVICE_SPEC_MAX &&
	    (service_decode(&a, q.spec.json.json, &again, &e) || again.spec.mode != q.spec.mode ||
	     again.spec.replicas != q.spec.replicas || again.networks.n != q.networks.n))
		abort();
	return 0;
}
