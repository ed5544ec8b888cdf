/* The labels that a deploy warns of (api/container/labels.h). */
#include "api/service/services.h"

#include "api/container/labels.h"
#include "model/service/service_endpoint.h"

struct spec_labels {
	struct pairs own, tasks;
};

static const struct pair *first_of_scale(const struct pairs *labels, const struct pairs *except)
{
	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++)
		if (str_starts(l->key, STR(LABEL_SCALE)) && !pairs_get(except, l->key))
			return l;
	return NULL;
}

/* These are in the right place, but the rest of the spec leaves them without effect. */
static void idle_labels_warn(struct arena *a, const struct spec_labels *given,
                             struct service_request *q)
{
	const struct pair *passed_over = first_of_scale(&given->tasks, &given->own);

	if (passed_over && first_of_scale(&given->own, &(struct pairs){ 0 }))
		strs_add(a, &q->create.warnings,
		         arena_printf(a,
		                      "The label %.*s has no effect on the containers, since the "
		                      "service has such labels too; put it beside those",
		                      STR_ARG(str_head(passed_over->key, 80))));
	if (pairs_get(&given->own, STR(LABEL_ADDRESS)) && !ports_have_ingress(&q->spec.ports))
		strs_add(a, &q->create.warnings,
		         STR("The label " LABEL_ADDRESS " needs a port in the mode ingress"));
}

void service_labels_warn(struct arena *a, struct service_request *q)
{
	const struct spec_labels given = { q->spec.labels, q->create.config.labels };

	labels_warn(a, &given.own, ON_SERVICE, &q->create.warnings);
	labels_warn(a, &given.tasks, ON_TASK, &q->create.warnings);
	idle_labels_warn(a, &given, q);
}
