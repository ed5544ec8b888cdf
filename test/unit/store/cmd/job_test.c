#include "model/object/job.h"
#include "store/cmd.h"
#include "unit/store/fixture.h"

#include <stdlib.h>

#define QUEUE(phase) arena_printf(&f.a, "node1-%d-0", (int)(phase))

static struct fixture f;
static struct job job;

static int change(struct job_change q)
{
	struct str key = job_key(&f.a, STR("alice"), q.id = job.id);
	int rc = fixture_run(&f, CMD_JOB_CHANGE, job_change_fields, &q, NULL, NULL);

	job = (struct job){ 0 };
	fixture_get(&f, key, job_fields, &job);
	return rc;
}

static void begin(void)
{
	fixture_open(&f);
	f.operator_ = f.from_node = true;
	REQUIRE_OK(
		RUN(&f, CMD_NODE_REGISTER, node, { .id = STR("node1"), .records = triton_records }),
		f.e);
}

static void submit(struct job_phase *phases, size_t n, int inputs)
{
	struct job in = { .phases = { phases, n } };
	struct job_change add = { .verb = JOB_ADD };
	struct by_id made = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_JOB_CREATE, job_fields, &in, by_id_fields, &made), f.e);
	job.id = made.id;
	while (inputs--)
		strs_add(&f.a, &add.inputs, STR("/alice/stor/a"));
	REQUIRE_OK(change(add), f.e);
	REQUIRE_OK(change((struct job_change){ .verb = JOB_CLOSE }), f.e);
}

static int finish(int phase, int64_t number)
{
	struct object_change output = {
		.path = job_path(&f.a, &job, arena_printf(&f.a, "%d", (int)number).p),
		.object = { .md5 = STR("0123456789abcdef"), .copies = 1 },
	};

	return change((struct job_change){
		.verb = JOB_FINISH, .queue = QUEUE(phase), .number = number, .output = output });
}

TEST(job_results_count_once_in_any_order)
{
	unsigned seed = 1;

	begin();
	for (int round = 0; round < 20; round++) {
		int inputs = rand_r(&seed) % 5, width = inputs, tasks = 0, accepted = 0;
		struct job_phase phases[3] = { 0 };
		size_t entries;

		for (struct job_phase *p = phases; p < phases + 3; p++) {
			p->count = rand_r(&seed) % 3;
			p->type = p->count ? STR("reduce") : STR("map");
			p->exec = STR("cat");
			width = (int)p->count ?: width;
			tasks += width;
		}
		submit(phases, 3, inputs);
		entries = fixture_count(&f, KEY_OBJECT);
		for (int i = 0; i < 5000 && !job_has_ended(&job); i++) {
			int phase = rand_r(&seed) % 3;

			accepted += finish(phase, rand_r(&seed) % job.stats.tasks) == 0;
		}
		CHECK_INT(accepted, tasks);
		CHECK_INT(job.stats.outputs, width);
		CHECK_OK(change((struct job_change){ .verb = JOB_CLEAN }), f.e);
		CHECK_INT(fixture_count(&f, KEY_OBJECT) - entries, width);
		CHECK_OK(change((struct job_change){ .verb = JOB_DROP }), f.e);
		CHECK_INT(fixture_count(&f, "job/"), 0);
	}
	fixture_close(&f);
}

TEST(a_cancelled_job_takes_no_result_and_goes_with_its_account)
{
	begin();
	submit(&(struct job_phase){ .type = STR("map"), .exec = STR("cat") }, 1, JOB_BATCH_MAX);
	CHECK_OK(finish(0, 0), f.e);
	CHECK_OK(change((struct job_change){ .verb = JOB_CANCEL }), f.e);
	CHECK_ERR(finish(0, 1), f.e, "has ended");
	while (fixture_has(&f, STR("a/alice")))
		REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	CHECK_INT(fixture_count(&f, "job/"), 0);
	fixture_close(&f);
}
