/* Which labels a deploy refuses, and which it only warns of (api/labels.h). */
#include "api/service/services.h"

#include "api/labels.h"
#include "image/change.h"

struct spec_labels {
	struct pairs own, tasks;
};

static void accepted_add(struct arena *a, const struct service_spec *spec, struct spec_labels *to)
{
	struct service_request was;
	struct err ignored;

	to->own = pairs_merge(a, &to->own, &spec->labels);
	if (spec->json.json.n && service_decode(a, spec->json.json, &was, &ignored) == 0)
		to->tasks = pairs_merge(a, &to->tasks, &was.create.config.labels);
}

int service_labels_review(struct req *r, const struct service *old, struct service_request *q,
                          struct err *e)
{
	struct arena *a = &r->arena;
	const struct spec_labels given = { q->spec.labels, q->create.config.labels };
	struct spec_labels accepted = { 0 };

	if (http_header(&r->head, "Triton-Import").n) {
		accepted = given;
	} else if (old) { /* A client may roll back by sending the previous spec. */
		accepted_add(a, &old->spec, &accepted);
		accepted_add(a, &old->previous, &accepted);
	}
	if (labels_admit(a, &given.own, ON_SERVICE, &accepted.own, e) ||
	    labels_admit(a, &given.tasks, ON_TASK, &accepted.tasks, e))
		return -1;
	labels_warn(a, &given.own, ON_SERVICE, &q->create.warnings);
	labels_warn(a, &given.tasks, ON_TASK, &q->create.warnings);
	return 0;
}
