/* The services that are down at this moment. Unlike the list of problems, this gives no time to one
 * that is starting, so a client can wait for it. */
#include "api/problem/problems.h"

#include "api/handler.h"
#include "api/service/services.h"
#include "store/backup/restored.h"
#include "store/view_records.h"

static bool lacks_image(struct view_txn *t, struct arena *a, const struct service *s)
{
	struct task_template template = { 0 };

	view_get(t, a, task_template_key(a, s, s->spec.template), task_template_fields, &template,
	         NULL);
	return restored_image_node(t, a, s->account, template.container.image_id).n;
}

/* Its last task has succeeded, and its restart policy asks for no other. */
static bool has_completed(const struct tasks *all)
{
	const struct task *newest = all->v;

	for (size_t i = 1; i < all->n; i++)
		if (all->v[i].serial > newest->serial)
			newest = &all->v[i];
	return all->n && newest->state == TASK_COMPLETE;
}

int services_down_read(struct view_txn *t, struct arena *a, struct status *out, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_SERVICE "/"), service_fields, e);
	struct service s;

	while (RECORDS_NEXT(&all, &s)) {
		struct service_counts n;
		struct tasks tasks;

		if (s.removed || mode_is_job(s.spec.mode) || account_is_suspended_in(t, s.account))
			continue;
		if (service_tasks(&all.a, t, &s, &tasks, e))
			return -1;
		n = service_count(t, &s, &tasks);
		if (n.running || !n.desired || has_completed(&tasks))
			continue;
		strs_add(a, &out->services_down,
		         arena_printf(a, "%.*s/%.*s", STR_ARG(s.account), STR_ARG(s.spec.name)));
		out->services_lack_images |= lacks_image(t, &all.a, &s);
	}
	return all.failed ? -1 : 0;
}
