/* Clients queue for one project, hand operations over and fall silent, in a copy of the state that
 * a history has left. Drivers report, are replaced and wake late. One runs at a time, and only the
 * present driver changes anything. */
#include "sim/year.h"

#include "codec/rec.h"
#include "model/node/node_kind.h"
#include "model/project/deploy.h"
#include "model/project/operation.h"

#define PROJECT STR("site-operated")
#define MOVES   60
#define CLIENTS 3

static struct project_record project_now(void)
{
	struct project_records all = { 0 };

	READ_ALL(KEY_PROJECT, project_record, all);
	EACH_IN (p, all) {
		if (str_eq(p->name, PROJECT))
			return *p;
	}
	return (struct project_record){ 0 };
}

static struct operation operation_running(void)
{
	LIST_OF(struct operation) all = { 0 };
	struct operation running = { 0 };

	READ_ALL(KEY_OPERATION, operation, all);
	EACH_IN (op, all) {
		if (operation_has_ended(op))
			continue;
		if (running.number)
			year_fail("two operations of a project run");
		running = *op;
	}
	if (running.number != project_now().operation ||
	    !running.number != !year_scan(operation_request_key(&year.tick, STR(OWNER), PROJECT)).n)
		year_fail("an operation runs without its lock or its request, or has left them");
	return running;
}

static const struct host *any_host(void)
{
	return &year.hosts[year_chance(year.host_count)];
}

static void client_move(struct str *holder, int move)
{
	const char *kind = operation_kind_name(1 + year_chance(OPERATION_KINDS - 1));
	bool may_begin;

	if (!holder->n)
		*holder = arena_printf(&year.lasting, "client %d", move);
	if (!AS_OWNER(NULL, CMD_PROJECT_LOCK, project_lock, { PROJECT, *holder, .waits = true }))
		year_fail("a client cannot queue: %s", year.e.msg);
	may_begin = str_eq(project_now().lock_holder, *holder);
	if (may_begin != AS_OWNER(any_host(), CMD_OPERATION_BEGIN, operation_begin,
	                          { PROJECT, *holder, str_of(kind), .request.timeout_ms = 1000 }))
		year_fail("a hand-over does not follow the lock: %s", year.e.msg);
	if (may_begin)
		*holder = STR_NONE;
}

/* A driver of an earlier term may wake at any time. */
static void driver_move(const struct operation *op)
{
	struct operation_fence fence = { PROJECT, op->number, op->term - (year_chance(4) == 0) };
	const struct project_layout_set layout = { PROJECT,
		                                   .holder = operation_holder(&year.tick, op) };
	int64_t phase = op->progress.phase;
	bool is_present = fence.term == op->term;

	if (phase == PHASE_GOING_BACK)
		phase = PHASE_GONE_BACK;
	else if (op->cancelled_by.n && operation_may_go_back(op->kind, phase))
		phase = PHASE_GOING_BACK;
	else
		phase = operation_phase_after(op->kind, phase);
	if (year_send(NULL, OWNER, CMD_PROJECT_LAYOUT, project_layout_set_fields, &layout))
		year_fail("the name of an operation passes for its driver");
	if (is_present != AS_OWNER(NULL, CMD_IN_OPERATION, operation_command,
	                           { fence, CMD_PROJECT_LAYOUT,
	                             rec_encode_arena(&year.tick, project_layout_set_fields,
	                                              &layout) }) ||
	    is_present != AS_OWNER(NULL, CMD_OPERATION_REPORT, operation_report,
	                           { fence, { .phase = phase } }))
		year_fail("the leader mistakes the driver of an operation: %s", year.e.msg);
}

static void claim(const struct operation *op)
{
	const struct host *claimer = any_host();
	struct node driver = node_of(host_named(op->node));
	bool may = str_eq(claimer->id, op->node) || !driver.id.n || !node_is_manager(&driver) ||
	           node_is_lost(&driver);

	if (may != AS_OWNER(claimer, CMD_OPERATION_CLAIM, operation_fence,
	                    { PROJECT, op->number, op->term }))
		year_fail("an operation is taken from a driver that is up, or left to a lost one");
}

static void operations_live(const void *unused)
{
	struct str holders[CLIENTS] = { 0 };

	(void)unused;
	for (int move = 0; move < MOVES && !year.failed; move++) {
		struct operation op = operation_running();
		int what = (int)year_chance(10);

		if (!op.number || what < 2)
			client_move(&holders[year_chance(CLIENTS)], move);
		else if (what == 2)
			claim(&op);
		else if (what == 3)
			told(AS_OWNER(NULL, CMD_OPERATION_MARK, operation_mark,
			              { PROJECT, .cancelled = true }));
		else
			driver_move(&op);
	}
}

void check_operations(void)
{
	if (!year.failed)
		year_check_copy(STR("a project has operations"), operations_live, NULL);
}
