/* A task that stops and later starts again, for a move or for its node's reboot. See task.h. */
#include "store/service/task.h"

#include <stdlib.h>
#include <sys/param.h>

bool task_has_sibling(struct command_env *c, const struct task *t, task_test_fn *test)
{
	struct str prefix = key_prefix(c->a, KEY_TASK, t->account, t->service);
	auto_scan s = scan_readable(c, prefix, task_fields, NULL);
	struct task sibling;

	while (SCAN_NEXT(&s, &sibling))
		if (test(&sibling))
			return true;
	return false;
}

/* The planner's next step clears `serving`, and changes the service's address with it. */
int task_withdraw(struct command_env *c, struct task *t, struct err *e)
{
	if (!t->serving || t->draining.ns)
		return 0;
	t->draining.ns = c->now_ns;
	t->compose.withdrawn = true;
	return task_save_and_wake(c, t, e);
}

static bool serves(const struct task *t)
{
	return t->serving;
}

/* Where no other task takes the new requests, a long wait for the open ones would do more harm. */
bool task_has_requests(struct command_env *c, const struct task *t)
{
	struct service s = { 0 };

	if (task_has_sibling(c, t, serves))
		txn_get(c->t, c->a, service_key(c->a, t->account, t->service), service_fields, &s,
		        NULL);
	if (llabs(c->now_ns - t->draining.ns) >= MAX(s.spec.grace_ns, RELEASE_MIN_NS))
		return false;
	return t->serving || !task_is_released_by_all(c, t);
}

int task_probe_again(struct command_env *c, struct container *ct, struct err *e)
{
	const struct service s = { .id = ct->task.service, .account = ct->account };
	struct task_template template = { 0 };
	struct task t = { 0 };

	if (!ct->task.id.n)
		return 0;
	if (txn_get(c->t, c->a, task_key(c->a, s.account, s.id, ct->task.id), task_fields, &t, e) <
	            0 ||
	    template_get(c, &s, t.template, &template, e) < 0)
		return -1;
	ct->task.probe_port = template.container.task.probe_port;
	return 0;
}
