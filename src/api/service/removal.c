/* The removal of a service, and how long its client is kept waiting. See services.h. */
#include "api/handler.h"
#include "api/service/services.h"
#include "sched/stop_order.h"

/* Returns 1 if the client may go on, 0 or -1. */
typedef int removal_test(struct view_txn *t, const struct service *s, struct err *e);

static int is_gone(struct view_txn *t, const struct service *s, struct err *e)
{
	auto_arena a = ARENA_INIT;

	(void)e;
	return !view_count(t, service_key(&a, s->account, s->id));
}

static bool awaits_removal(struct arena *a, struct services all, const struct service *s)
{
	struct services dependents = { 0 };

	if (s->stop_phase == STOP_WAITS)
		dependents = stop_order_dependents(a, all, s);
	for (size_t i = 0; i < dependents.n; i++)
		if (!dependents.v[i].removed)
			return true;
	return false;
}

/* The client sends its next request only after this answer. So it gets that at once while a service
 * waits for dependents that it has yet to remove, and a later request waits for them all. */
static int stack_may_go_on(struct view_txn *t, const struct service *s, struct err *e)
{
	struct services all = { 0 };
	auto_arena a = ARENA_INIT;
	bool any_left = false;

	if (view_list(t, &a, key_prefix(&a, KEY_SERVICE, s->account), service_fields, sizeof *all.v,
	              &all, e))
		return -1;
	for (const struct service *it = all.v; it < all.v + all.n; it++) {
		if (!it->removed || !stop_order_relates(s, it))
			continue;
		if (awaits_removal(&a, all, it))
			return 1;
		any_left = true;
	}
	return !any_left && is_gone(t, s, e);
}

static int remove_until(struct req *r, const struct service *s, removal_test *is_over,
                        struct err *e)
{
	if (api_command(r, CMD_SERVICE_REMOVE, by_id_fields, &(struct by_id){ s->id }, NULL, NULL,
	                e))
		return -1;
	for (;;) {
		auto_view t = { 0 };
		int64_t seen;
		int over;

		if (api_view(r, &t, e) || (over = is_over(&t, s, e)) < 0)
			return -1;
		if (over)
			return 0;
		seen = view_revision(&t);
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
}

/* Its networks and volumes may be removed straight afterwards. */
int api_service_remove(struct req *r, const struct service *s, struct err *e)
{
	return remove_until(r, s, is_gone, e);
}

int api_stack_service_remove(struct req *r, const struct service *s, struct err *e)
{
	return remove_until(r, s, stop_order_applies(s) ? stack_may_go_on : is_gone, e);
}
