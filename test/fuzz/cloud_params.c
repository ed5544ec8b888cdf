/* Any bytes as the body of a CloudAPI request: refused, or tags that are answered as valid JSON. */
#include "cloud/machine.h"

#include "codec/json.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct instance_change change = { 0 };
	struct instance instance = { 0 };
	struct pairs labels = { 0 };
	struct params p;
	struct err e;

	if (params_parse(&a, STR_NONE, STR("application/x-www-form-urlencoded"), str_make(bytes, n),
	                 &p, &e))
		return 0;
	param_list(&p, "networks");
	uuid_digits(&a, param_text(&p, "image"));
	change.tags.set = params_prefixed(&p, "tag.");
	if (instance_edit(&a, &instance, &labels, &change, &e) == 0 &&
	    json_check(scalars_encode(&a, &instance.tags), &e))
		abort();
	return 0;
}
