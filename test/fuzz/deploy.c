/* Any JSON as Compose's output and as the present stack. A tree must print as what it reads back,
 * and the plan must have a step for each service of the release. */
#include "base/find.h"
#include "tool/deploy/release.h"

#include <stdlib.h>

#define INPUT_MAX 2048 /* the plan compares each service with each */

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct json *all = n > INPUT_MAX ? NULL : json_parse(&a, str_make(p, n), NULL);
	struct project project = { .name = "p",
		                   .compose = all,
		                   .images = json_at(all, "x-images") };
	struct stack stack = { .services = json_at(all, "x-stack") };
	struct findings found = { .a = &a };
	struct str printed = json_print(&a, all);
	const struct json *release;
	struct plan plan;

	if (!str_eq(printed, json_print(&a, json_parse(&a, printed, NULL))))
		abort();
	strs_add(&a, &project.hosts, str_of(json_text(all, "x-host")));
	release = release_make(&project, &stack, &found);
	plan = release_plan(&a, &stack, release, false);
	JSON_EACH (spec, release)
		if (!FIND_BY(&plan.steps, name, str_of(spec->name)))
			abort();
	return 0;
}
