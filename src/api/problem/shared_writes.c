/* The notice for a service whose tasks share a `local` volume between nodes. */
#include "api/problem/list.h"

#include "api/service/services.h"
#include "api/service/shared_writes.h"

static int check_service(struct problem_search *s, const void *record, struct err *e)
{
	const struct service *service = record;
	struct problem p = { .account = service->account,
		             .kind = STR("service"),
		             .name = service->spec.name,
		             .level = PROBLEM_NOTICE };
	struct tasks all = { 0 };

	if (!service->removed && service_tasks(s->a, s->t, service, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && !p.text.n; i++)
		if (task_shared_writes(s->t, s->a, &all.v[i], &p.text, e))
			return -1;
	if (p.text.n)
		problem_report(s, p);
	return 0;
}

int find_shared_writes(struct problem_search *s, struct err *e)
{
	return problem_each(s, KEY_SERVICE, service_fields, sizeof(struct service), check_service,
	                    e);
}
