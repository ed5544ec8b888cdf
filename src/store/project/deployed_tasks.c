#include "store/project/deployed_tasks.h"

#include "codec/json_tree.h"

bool spec_is_scaled_to_zero(const struct service_spec *spec)
{
	return !spec->replicas && !spec->scale.max &&
	       (spec->mode == MODE_REPLICATED ||
	        (spec->mode == MODE_REPLICATED_JOB && spec->schedule.n));
}

void spec_take_tasks(struct arena *a, struct service_spec *spec,
                     const struct service_spec *deployed)
{
	struct json *json;
	struct err damaged;

	if (!spec_is_scaled_to_zero(spec) || deployed->mode != spec->mode || !deployed->replicas)
		return;
	spec->replicas = deployed->replicas;
	if (!(json = json_parse(a, spec->json.json, &damaged)))
		return;
	json_put(a, json,
	         spec->mode == MODE_REPLICATED ? "Mode/Replicated/Replicas"
	                                       : "Mode/ReplicatedJob/TotalCompletions",
	         json_number(a, spec->replicas));
	spec->json.json = json_print(a, json);
}

int64_t release_changed_from(const struct project_record *p, int64_t number)
{
	for (size_t i = 0; i < p->releases.n; i++)
		if (p->releases.v[i].number == number && p->releases.v[i].author.n)
			return 0;
	for (size_t i = 0; i < p->periods.n; i++)
		if (p->periods.v[i].number == number)
			return i && p->periods.v[i - 1].number < number ? p->periods.v[i - 1].number
			                                                : 0;
	return 0;
}
