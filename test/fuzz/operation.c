/* Any bytes as what a client hands over: the checkout that it stores in the tree, and the JSON of
 * the operation. No path of a checkout may lead out of its directory, and a release that passes
 * its validation can be planned and ordered. */
#include "deploy/checkout.h"
#include "deploy/rollout.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static void checkout_try(struct arena *a, struct str bytes)
{
	struct checkout c;
	struct err e;

	if (checkout_decode(a, bytes, &c, &e))
		return;
	for (size_t i = 0; i < c.changes.n; i++)
		if (str_contains(arena_printf(a, "/%.*s/", STR_ARG(c.changes.v[i].path)), "/../"))
			abort();
}

static void operation_try(struct arena *a, struct str bytes)
{
	struct stack none = { .services = json_make(a, "{}") };
	struct rollout r = { .a = a };
	struct operation_begin q = { 0 };
	struct operation_step *next;
	size_t begun = 0;
	struct plan plan;
	struct err e;

	if (json_decode(a, bytes, operation_begin_fields, &q, &e))
		return;
	r.specs = json_parse(a, q.request.deploy.goal.json, NULL);
	if (release_validate(r.specs, "shop", &e))
		return;
	plan = release_plan(a, &none, r.specs, false);
	r.steps = steps_make(a, &plan, true);
	for (; (next = rollout_next(&r, none.services)); begun++)
		next->state = STEP_DONE;
	if (begun != r.steps.n)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;

	checkout_try(&a, str_make(p, n));
	operation_try(&a, str_make(p, n));
	return 0;
}
