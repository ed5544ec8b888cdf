/* Nothing of a suspended account runs, through demand, drains, reboots and partitions. Afterwards
 * either its services are whole again, or it is removed with all that it has. */
#include "sim/year.h"

#include "model/account/suspension.h"
#include "model/intent.h"

#define STOP_TICKS (SUSPENSION_GRACE_S + 10)

/* The driver of the intent that it replaces may wake at any time. */
static struct intent intent_replace(enum intent_kind kind)
{
	struct intent earlier = { 0 }, it = { 0 };

	if (!AS_OPERATOR(NULL, CMD_INTENT_BEGIN, intent, { INTENT_RESUME, .name = STR(OWNER) }))
		year_fail("an intent is refused: %s", year.e.msg);
	RESULT(intent, earlier);
	AS_OPERATOR(NULL, CMD_INTENT_BEGIN, intent, { kind, .name = STR(OWNER) });
	RESULT(intent, it);
	year_send(NULL, OPERATOR_ACCOUNT, CMD_INTENT_END, intent_fields, &earlier);
	if (year_scan(STR(KEY_INTENT "/")).n != 1)
		year_fail("the end of an earlier intent has ended a later one");
	return it;
}

static void suspend(void)
{
	const struct intent it = intent_replace(INTENT_SUSPEND);
	struct suspension_progress progress;

	do {
		progress.more = false;
		if (!AS_OPERATOR(NULL, CMD_ACCOUNT_SUSPEND, account_suspend,
		                 { .login = STR(OWNER) }))
			return year_fail("the suspension is refused: %s", year.e.msg);
		RESULT(suspension_progress, progress);
	} while (progress.more);
	year_send(NULL, OPERATOR_ACCOUNT, CMD_INTENT_END, intent_fields, &it);
	if (year_scan(STR(KEY_INTENT "/")).n)
		year_fail("an intent outlives its end");
}

/* The record of one on a lost node changes only when that node is back. */
static bool runs(const struct container *c)
{
	const struct host *h = host_named(c->node);

	return (c->want == WANT_RUNNING || container_is_running(c)) &&
	       !(h && str_is(node_of(h).state, "lost"));
}

static void expect_stillness(int ticks)
{
	for (; ticks > 0 && !year.failed; ticks -= 5) {
		struct containers all = { 0 };

		year_wait(5);
		READ_ALL(KEY_CONTAINER "/" OWNER, container, all);
		EACH_IN (c, all)
			if (runs(c))
				return year_fail("container %.*s runs", STR_ARG(c->name));
	}
}

static void disturb(struct host *h)
{
	int how = h->removed || !host_is_open(h) ? -1 : year_chance(3);

	if (how == 0)
		host_shut_down(h);
	else if (how == 1)
		h->cut = true;
	else if (how == 2)
		told(AS_OPERATOR(NULL, CMD_NODE_UPDATE, node_update,
		                 { .id = h->id, .availability = STR("drain") }));
	apps_demand();
	expect_stillness(90);
	if (how == 0 || how == 1)
		host_mend(h);
	if (how == 2)
		operator_activates(h->name);
	expect_stillness(20);
}

/* Its tasks may have run where no new one may start, as on a drained node. */
static bool lacks_a_node(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);

	EACH_IN (t, all)
		if (t->state == TASK_PENDING && str_starts(t->error, STR("no node can take")))
			return true;
	return false;
}

static void resume(void)
{
	const struct app *broken;

	if (!AS_OPERATOR(NULL, CMD_ACCOUNT_RESUME, account_resume,
	                 { STR(OWNER), .impatient = true }))
		return year_fail("the resumption is refused: %s", year.e.msg);
	broken = settle();
	if (broken && !lacks_a_node(broken)) {
		app_describe(broken);
		year_fail("%s does not come back", broken->name.p);
	}
	check_volumes();
}

static void remove_by_force(void)
{
	struct removal left = { true };

	for (int ticks = 0; left.more; ticks++) {
		left.more = false;
		if (ticks == SETTLE_TICKS ||
		    !AS_OPERATOR(NULL, CMD_ACCOUNT_EMPTY, by_name, { STR(OWNER) }))
			return year_fail("the account is not emptied: %s", year.e.msg);
		RESULT(removal, left);
		year_tick();
	}
	if (!AS_OPERATOR(NULL, CMD_ACCOUNT_RM, by_name, { STR(OWNER) }))
		year_fail("the emptied account is not removed: %s", year.e.msg);
}

static void live_through(const void *unused)
{
	(void)unused;
	if (settle())
		return;
	suspend();
	year_wait(STOP_TICKS);
	disturb(&year.hosts[year_chance(year.host_count)]);
	if (!year.failed)
		year_chance(4) ? resume() : remove_by_force();
}

void check_suspension(void)
{
	if (!year.failed)
		year_check_copy(STR("the account is suspended"), live_through, NULL);
}
