/* The queue of a project, and what the leader lets a client or a driver of an operation do. */
#include "unit/store/fixture.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/project/operation.h"

static struct fixture f;

static void begin(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"), .name = STR("n1"), .records = triton_records }),
	           f.e);
}

static int queue(const char *holder)
{
	return RUN(&f, CMD_PROJECT_LOCK, project_lock,
	           { STR("shop"), str_of(holder), .waits = true });
}

static struct project_record project(void)
{
	struct project_record p = { 0 };

	fixture_get(&f, project_key(&f.a, f.account, STR("shop")), project_record_fields, &p);
	return p;
}

static int hand_over(const char *holder, const char *kind, struct operation_request request)
{
	request.timeout_ms = request.timeout_ms ?: 1000;
	return RUN(&f, CMD_OPERATION_BEGIN, operation_begin,
	           { STR("shop"), str_of(holder), str_of(kind), .request = request });
}

static void deploy_begin(void)
{
	begin();
	REQUIRE_OK(queue("first"), f.e);
	REQUIRE_OK(hand_over("first", "deploy", (struct operation_request){ 0 }), f.e);
}

static int report(int64_t term, int64_t phase)
{
	return RUN(&f, CMD_OPERATION_REPORT, operation_report,
	           { { STR("shop"), 1, term }, { .phase = phase } });
}

static int cancel(void)
{
	return RUN(&f, CMD_OPERATION_MARK, operation_mark, { STR("shop"), .cancelled = true });
}

TEST(operation_of_each_kind_ends_whichever_way_its_phases_go)
{
	for (int round = 0; round < 2000; round++) {
		int64_t kind = 1 + round % (OPERATION_KINDS - 1),
			phase = operation_phase_after(kind, 0);
		bool has_gone_back = false, is_past_the_bar = false;

		CHECK(operation_may_pass(kind, phase, operation_phase_after(kind, phase)));
		for (int moves = 0; phase < PHASE_DONE;) {
			int64_t to = (int64_t)(test_rand() % (OPERATION_PHASES + 2)) - 1;

			is_past_the_bar |= !has_gone_back && !operation_may_go_back(kind, phase);
			if (to == phase || !operation_may_pass(kind, phase, to))
				continue;
			REQUIRE(to > phase && to < OPERATION_PHASES && ++moves < OPERATION_PHASES);
			has_gone_back |= to == PHASE_GOING_BACK;
			phase = to;
		}
		CHECK(!(has_gone_back && is_past_the_bar));
		CHECK(phase == PHASE_FAILED ||
		      phase == (has_gone_back ? PHASE_GONE_BACK : PHASE_DONE));
		CHECK(!operation_may_pass(kind, phase, phase));
	}
}

TEST(operation_has_the_lock_until_it_ends_and_waiters_get_it_in_order)
{
	deploy_begin();
	for (int i = 0; i < PROJECT_WAITERS_MAX; i++)
		REQUIRE_OK(queue(arena_printf(&f.a, "w%d", i).p), f.e);
	CHECK_ERR(queue("late"), f.e, "8 commands wait for shop already");
	CHECK_ERR(hand_over("w0", "deploy", (struct operation_request){ 0 }), f.e, "is under way");

	f.now_ns += NS_PER_HOUR; /* the waiters' places lapse, but not the operation's lock */
	CHECK_ERR(RUN(&f, CMD_PROJECT_LOCK, project_lock,
	              { STR("shop"), STR("0.7.0"), .version = project().lock_version }),
	          f.e, "too old");
	REQUIRE_OK(queue("second") ?: queue("third"), f.e);
	CHECK_INT(project().waiting.n, 2);

	REQUIRE_OK(report(1, PHASE_DONE) ?: queue("third"), f.e);
	CHECK_STR(project().lock_holder, "");
	REQUIRE_OK(queue("second"), f.e);
	CHECK_STR(project().lock_holder, "second");
	fixture_close(&f);
}

TEST(operation_that_is_handed_over_twice_begins_once)
{
	deploy_begin();
	REQUIRE_OK(hand_over("first", "deploy", (struct operation_request){ 0 }), f.e);
	CHECK_INT(fixture_count(&f, KEY_OPERATION "/"), 1);
	fixture_close(&f);
}

TEST(operation_that_is_malformed_or_too_large_changes_nothing)
{
	struct operation_request large = { 0 };

	begin();
	large.origin = arena_printf(&f.a, "%*s", OPERATION_REQUEST_MAX, "");
	REQUIRE_OK(queue("first"), f.e);
	CHECK_ERR(hand_over("first", "dance", (struct operation_request){ 0 }), f.e, "is a deploy");
	CHECK_ERR(hand_over("first", "deploy", (struct operation_request){ .timeout_ms = -1 }), f.e,
	          "time limit");
	CHECK_ERR(hand_over("first", "deploy", large), f.e, "at most 2000 KiB");
	CHECK_ERR(hand_over("other", "deploy", (struct operation_request){ 0 }), f.e, "taken over");
	CHECK_INT(fixture_count(&f, KEY_OPERATION), 0);
	CHECK_STR(project().lock_holder, "first");
	fixture_close(&f);
}

TEST(operation_obeys_only_its_present_driver)
{
	struct operation_command inner = { { STR("shop"), 1, 1 }, .cmd = CMD_DEPLOY_BEGIN };
	struct deploy_begin q = { .project = STR("shop") };

	deploy_begin();
	q.holder = project().lock_holder;
	inner.payload = rec_encode_arena(&f.a, deploy_begin_fields, &q);
	CHECK_ERR(fixture_run(&f, CMD_DEPLOY_BEGIN, deploy_begin_fields, &q, NULL, NULL), f.e,
	          "taken over");
	REQUIRE_OK(RUN(&f, CMD_OPERATION_CLAIM, operation_fence, { STR("shop"), 1, 1 }), f.e);
	CHECK(report(1, PHASE_SAVING));
	CHECK(fixture_run(&f, CMD_IN_OPERATION, operation_command_fields, &inner, NULL, NULL));
	CHECK(!project().deploy_began.ns);

	inner.fence.term = 2;
	REQUIRE_OK(fixture_run(&f, CMD_IN_OPERATION, operation_command_fields, &inner, NULL, NULL),
	           f.e);
	CHECK(project().deploy_began.ns && !fixture_count(&f, KEY_DEPLOYING "/"));
	CHECK_ERR(report(2, PHASE_GONE_BACK), f.e, "cannot pass from verifying to gone-back");
	REQUIRE_OK(report(2, PHASE_FAILED), f.e);
	CHECK(!project().deploy_began.ns && !fixture_count(&f, KEY_OPERATION_REQUEST));
	fixture_close(&f);
}

TEST(operation_in_a_backup_goes_on_only_when_its_data_is_back)
{
	deploy_begin();
	fixture_put(&f, STR(KEY_BACKUP), backup_status_fields,
	            &(struct backup_status){ .restoring = STR("nightly") });
	CHECK_ERR(RUN(&f, CMD_OPERATION_CLAIM, operation_fence, { STR("shop"), 1, 1 }), f.e,
	          "waits for the data");
	fixture_put(&f, STR(KEY_BACKUP), backup_status_fields, &(struct backup_status){ 0 });
	CHECK_OK(RUN(&f, CMD_OPERATION_CLAIM, operation_fence, { STR("shop"), 1, 1 }), f.e);
	fixture_close(&f);
}

TEST(operation_is_cancelled_only_while_it_can_go_back)
{
	begin();
	REQUIRE_OK(queue("first") ?: hand_over("first", "restore", (struct operation_request){ 0 }),
	           f.e);
	REQUIRE_OK(report(1, PHASE_SWITCHING) ?: cancel(), f.e);
	REQUIRE_OK(report(1, PHASE_INSTALLING), f.e);
	CHECK_ERR(cancel(), f.e, "too late to cancel");
	CHECK_ERR(report(1, PHASE_GOING_BACK), f.e, "cannot pass");
	fixture_close(&f);
}
