/* Which tasks start in an account that is at its disk limit. */
#include "codec/rec.h"
#include "model/keys.h"
#include "store/service/task.h"
#include "unit/store/fixture.h"

#define GIB (1LL << 30)

static struct fixture f;
static struct service_put put;

static void open_datacenter(void)
{
	fixture_open(&f);
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node,
	                 .name = f.node,
	                 .cpus = 8,
	                 .memory = 8 * GIB,
	                 .disk = 800 * GIB,
	                 .records = triton_records }),
	           f.e);
	f.operator_ = true;
}

static int volume_create(const char *name, int64_t size, bool with_standby)
{
	struct volume v = { .name = str_of(name), .size = size };

	if (with_standby) {
		pairs_set(&f.a, &v.options, STR("snapshot"), STR("1h"));
		pairs_set(&f.a, &v.options, STR("failover"), STR("snapshot"));
	}
	return fixture_run(&f, CMD_VOLUME_CREATE, volume_fields, &v, NULL, NULL);
}

static void deploy(const char *template, int64_t disk)
{
	struct by_id done = { 0 };

	put.spec.template = str_of(template);
	pairs_set(&f.a, &put.template.container.host.storage_opt, STR("size"),
	          arena_printf(&f.a, "%lld", (long long)disk));
	put.template.container.resources.disk = disk;
	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done),
	           f.e);
	put.id = done.id;
	put.version++;
}

static void job_create(const char *name)
{
	put = (struct service_put){ .spec = { .name = str_of(name),
		                              .mode = MODE_REPLICATED_JOB,
		                              .replicas = 1,
		                              .max_concurrent = 1,
		                              .schedule = STR("@every 24h") },
		                    .template.container.image_id = f.image_id };
	deploy("one", 4 * GIB);
}

static void step(void)
{
	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

static int newest_keep(void *newest, struct str key, struct str record)
{
	struct task t = { 0 };

	(void)key;
	REQUIRE_OK(rec_decode(&f.a, arena_str(&f.a, record), task_fields, &t, &f.e), f.e);
	if (t.serial > ((struct task *)newest)->serial)
		*(struct task *)newest = t;
	return 0;
}

/* Runs the job to its end and returns "ran", or returns why its task is refused. */
static const char *job_run(void)
{
	struct task newest = { 0 };
	struct txn t;

	REQUIRE_OK(RUN(&f, CMD_SERVICE_TRIGGER, by_id, { put.id }), f.e);
	step();
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_scan(&t, key_prefix(&f.a, KEY_TASK, f.account, put.id), STR_NONE,
	                    newest_keep, &newest, &f.e),
	           f.e);
	txn_abort(&t);
	if (!newest.container.n)
		return arena_str(&f.a, newest.error).p;
	fixture_started(&f, newest.container);
	fixture_exited(&f, newest.container, 0);
	step();
	return "ran";
}

#define CHECK_REFUSED(limit) CHECK(strstr(job_run(), "its limit is " limit " MiB"))

static void limit_set(int64_t disk)
{
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit,
	               { .login = f.account, .limits.disk = disk }),
	           f.e);
}

/* It holds 20 GiB, half of them in a standby, and 24 while the job runs. */
static void open_account(void)
{
	open_datacenter();
	REQUIRE_OK(volume_create("data", 10 * GIB, true), f.e);
	job_create("job");
	REQUIRE(strcmp(job_run(), "ran") == 0);
}

/* Leaves the records as release 0.4.0 would have written them. */
static void open_older_account(int64_t disk_limit)
{
	struct service s;
	struct task_template template = { 0 };
	struct account a = { 0 };
	struct str account_key, template_key;
	struct txn t;

	open_account();
	s = (struct service){ .account = f.account, .id = put.id };
	account_key = key_make(&f.a, KEY_ACCOUNT, f.account);
	template_key = task_template_key(&f.a, &s, put.spec.template);
	REQUIRE(fixture_get(&f, account_key, account_fields, &a));
	REQUIRE(fixture_get(&f, template_key, task_template_fields, &template));
	a.limits.disk = disk_limit;
	a.counts_standbys = template.counts_standbys = false;
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, account_key, account_fields, &a, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, template_key, task_template_fields, &template, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

TEST(a_next_run_must_fit_the_limit_that_the_operator_has_set)
{
	open_account();
	limit_set(21 * GIB);
	CHECK_REFUSED("21504");
	limit_set(GIB);
	CHECK_REFUSED("1024");
	limit_set(25 * GIB);
	CHECK_STR(job_run(), "ran");
}

TEST(what_fitted_before_standbys_counted_runs_on_until_the_limit_is_set)
{
	open_older_account(15 * GIB);
	CHECK_STR(job_run(), "ran");
	CHECK_ERR(volume_create("more", 1 << 20, false), f.e, "its limit is 15360 MiB");
	deploy("two", 4 * GIB);
	CHECK_STR(job_run(), "ran");
	limit_set(15 * GIB);
	CHECK_REFUSED("15360");
}

TEST(an_older_account_that_did_not_fit_either_is_told_its_real_limit)
{
	open_older_account(12 * GIB);
	CHECK_REFUSED("12288");
}

TEST(an_older_account_cannot_fill_the_room_of_a_resting_task_and_then_start_it)
{
	open_older_account(23 * GIB);
	CHECK_STR(job_run(), "ran");
	REQUIRE_OK(volume_create("more", 2 * GIB, false), f.e);
	CHECK_REFUSED("23552");
}

TEST(an_older_account_cannot_grow_by_a_deploy)
{
	open_older_account(20 * GIB);
	deploy("larger", 5 * GIB);
	CHECK_REFUSED("20480");
	deploy("one", 4 * GIB);
	CHECK_STR(job_run(), "ran");
	job_create("another");
	CHECK_REFUSED("20480");
}
