/* What the settings for tenants decide, and the problems that the operator then reads. */
#include "store/account/tenancy.h"

#include "base/clock.h"
#include "base/version.h"
#include "billing/money.h"
#include "model/admin.h"
#include "model/backup/backup_schedule.h"
#include "model/container/vm.h"
#include "model/network/outgoing.h"
#include "model/network/pool.h"
#include "unit/api/problem/reader.h"
#include "unit/store/fixture.h"

#define MIB (INT64_C(1) << 20)
#define GIB (INT64_C(1) << 30)

static struct fixture f;

#define SET(...) RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { __VA_ARGS__ })

static void node_has(int64_t records)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"),
	                 .name = STR("n1"),
	                 .cpus = 64,
	                 .memory = 9 * GIB,
	                 .disk = 160 * GIB,
	                 .server = 1,
	                 .records = records }),
	           f.e);
}

static void open_datacenter(int64_t records)
{
	fixture_open(&f);
	f.now_ns = clock_wall_ns();
	f.operator_ = true;
	node_has(records);
}

static struct limits account_add(const char *login, struct account a)
{
	struct account added = { 0 };

	a.login = str_of(login);
	REQUIRE_OK(fixture_run(&f, CMD_ACCOUNT_PUT, account_put_fields, &(struct account_put){ a },
	                       account_fields, &added),
	           f.e);
	return added.limits;
}

static void limit_set(const char *login, struct limits limits)
{
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { str_of(login), limits }), f.e);
}

static struct container create(int64_t memory, const char *label)
{
	struct container_create q = { .c = { .image_id = f.image_id, .host.memory = memory } };
	struct container c = { 0 };

	if (label)
		pairs_add(&f.a, &q.c.config.labels, str_of(label), STR("1"));
	if (fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q, container_fields,
	                &c))
		c.resources.disk = -1;
	return c;
}

static int64_t price_of(const char *package, int days)
{
	struct price_history h = { 0 };
	const struct price *p;

	fixture_get(&f, key_make(&f.a, KEY_PRICES, str_of(package)), price_history_fields, &h);
	p = price_on(&h, f.now_ns / NS_PER_DAY + days);
	return p ? p->running : -1;
}

TEST(a_new_account_gets_the_limits_that_nobody_has_stated)
{
	struct limits stated = LIMITS_UNSTATED, got;

	open_datacenter(triton_records);
	got = account_add("before", (struct account){ .limits = stated });
	CHECK(!got.containers && !got.memory && !got.disk && !got.objects);
	REQUIRE_OK(SET(.tenants = STR("on")), f.e);
	got = account_add("boss", (struct account){ .limits = stated, .operator_ = true });
	CHECK(!got.containers && !got.memory && !got.disk && !got.objects);

	limit_set("", (struct limits){ 7, -1, -1, 0, -1, -1 });
	stated.memory = 0;
	stated.objects = 9;
	got = account_add("ann", (struct account){ .limits = stated });
	CHECK(got.containers == 7 && !got.memory && !got.addresses && got.objects == 9);
	CHECK(got.disk == got.storage && got.disk >= 10 * GIB);

	REQUIRE_OK(SET(.tenants = STR("off")), f.e);
	got = account_add("after", (struct account){ .limits = LIMITS_UNSTATED });
	CHECK(got.containers == 7 && !got.memory && !got.disk);
	fixture_close(&f);
}

TEST(a_new_account_does_not_inherit_the_pool_of_an_old_login)
{
	struct pool p = { .name = STR("lan"),
		          .subnet = STR("192.0.2.0/24"),
		          .range = STR("192.0.2.9"),
		          .accounts = { &STR("alice"), 1 } };

	open_datacenter(triton_records);
	REQUIRE_OK(fixture_run(&f, CMD_POOL_ADD, pool_fields, &p, NULL, NULL), f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	p = (struct pool){ 0 };
	REQUIRE(fixture_get(&f, STR(KEY_POOL "/lan"), pool_fields, &p));
	CHECK(!pool_admits(&p, STR("alice")) && !pool_admits(&p, STR("bob")));
	fixture_close(&f);
}

TEST(one_price_reaches_every_package_but_not_the_past)
{
	open_datacenter(triton_records);
	REQUIRE_OK(SET(.price = STR("0.02")), f.e);
	CHECK_INT(price_of("t4-standard-128M", 0), 2500);
	CHECK_INT(price_of("t4-standard-4G", 0), 80000);
	CHECK_INT(price_of("t4-standard-4G", -1), -1);
	REQUIRE_OK(SET(.price = STR("0.04")), f.e);
	CHECK_INT(price_of("t4-standard-4G", 0), 80000);
	CHECK_INT(price_of("t4-standard-4G", 1), 160000);
	REQUIRE_OK(
		RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("later"), .memory = 1536 * MIB }),
		f.e);
	CHECK_INT(price_of("later", 0), 60000);
	REQUIRE_OK(SET(.price = STR("none")), f.e);
	REQUIRE_OK(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("free"), .memory = GIB }), f.e);
	CHECK(price_of("free", 1) == -1 && price_of("later", 1) == 60000);
	fixture_close(&f);
}

TEST(a_bad_setting_changes_nothing)
{
	open_datacenter(triton_records);
	CHECK_ERR(SET(.tenants = STR("yes")), f.e, "on or off");
	CHECK_ERR(SET(.tenants = STR("on"), .price = STR("0,02")), f.e, "not a price");
	CHECK_ERR(SET(.price = STR("15000")), f.e, "must be below");
	CHECK_ERR(SET(.price = STR("1"), .block_outgoing = STR("smtp")), f.e, "\"smtp\"");
	f.operator_ = false;
	CHECK_ERR(SET(.tenants = STR("on")), f.e, "only an operator");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { .limits.memory = 1 }), f.e,
	          "only an operator");
	CHECK(!fixture_has(&f, STR(KEY_TENANCY)) && !fixture_count(&f, KEY_PRICES));
	fixture_close(&f);
}

TEST(each_promise_that_does_not_hold_is_a_problem)
{
	struct node_status node = { .name = STR("n1"),
		                    .state = STR("up"),
		                    .server = 1,
		                    .io_problem = STR("no controller") };
	struct status dc = { .nodes = { &node, 1 } };
	struct container c;
	struct view *view;
	const char *listed;

	open_datacenter(triton_records);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	REQUIRE_OK(SET(.tenants = STR("on"), .default_snapshot = STR("off")), f.e);
	while ((c = create(GIB, NULL)).id.n) {
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
		fixture_started(&f, c.id);
	}
	CHECK(strstr(f.e.msg, "ask the operator") && !strstr(f.e.msg, "overcommit"));
	CHECK_STR(reader_all_problems(view, &f.a, &dc), "");

	dc.tenants = true;
	listed = reader_all_problems(view, &f.a, &dc);
	CHECK(strstr(listed, "quotas n1: it has no disk quotas"));
	CHECK(strstr(listed, "io-shares n1: it has no I/O shares"));
	CHECK(strstr(listed, "`triton account limit alice --containers N --memory SIZE --disk"));
	CHECK(strstr(listed, "price t4-standard-1G: tenants use it for free"));
	CHECK(strstr(listed, "alice holds 9 GiB (none in stopped containers)"));
	CHECK(strstr(listed, "pool : there is none") && !strstr(listed, "limit operator"));
	CHECK_STR(reader_problems(view, &f.a, STR("alice")), "");

	node.quotas = true;
	node.io_problem = STR_NONE;
	limit_set("alice", (struct limits){ 50, 8 * GIB, 500 * GIB, 1, GIB, 1 });
	REQUIRE_OK(SET(.price = STR("0")), f.e);
	REQUIRE_OK(RUN(&f, CMD_POOL_ADD, pool,
	               { .name = STR("lan"),
	                 .subnet = STR("192.0.2.0/24"),
	                 .range = STR("192.0.2.9") }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node = STR("node2"),
	                 .name = STR("n2"),
	                 .memory = 8 * GIB,
	                 .records = triton_records }),
	           f.e);
	CHECK_STR(reader_all_problems(view, &f.a, &dc), "");
	view_close(view);
	fixture_close(&f);
}

static struct tenancy tenancy_now(void)
{
	struct tenancy t = { 0 };

	fixture_get(&f, STR(KEY_TENANCY), tenancy_fields, &t);
	return t;
}

static void upgrade_with(const char *tenants, const char *block, int64_t days_ago)
{
	open_datacenter(RECORDS_0_9 - 1);
	f.now_ns -= days_ago * NS_PER_DAY;
	REQUIRE_OK(SET(.tenants = str_of(tenants), .block_outgoing = str_of(block)), f.e);
	CHECK_INT(SET(.block_outgoing = STR("private")), -1);
	CHECK_INT(SET(.block_outgoing = STR("servers,except:10.0.0.1")), -1);
	node_has(RECORDS_0_9);
}

static bool status_tells_how_to_open(void)
{
	struct status dc = { .tenants = true };
	struct view *view;
	bool tells;

	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	tells = strstr(reader_all_problems(view, &f.a, &dc),
	               "set block-outgoing private,servers,tcp/25,except:CIDR`");
	return tells; /* closing the view would destroy the locks that it shares with the fixture */
}

TEST(an_upgrade_closes_the_private_ranges_and_the_status_says_so)
{
	upgrade_with("on", "", 6);
	CHECK(status_tells_how_to_open());
	fixture_close(&f);
}

TEST(an_upgrade_adds_to_a_stated_list_once_and_is_news_for_a_week)
{
	upgrade_with("on", "servers,tcp/25", 8);
	CHECK_STR(tenancy_now().block_outgoing, "private,servers,tcp/25");
	CHECK(!status_tells_how_to_open());
	REQUIRE_OK(SET(.block_outgoing = STR("servers")), f.e);
	node_has(RECORDS_0_9 + 1);
	CHECK_STR(tenancy_now().block_outgoing, "servers");
	fixture_close(&f);
}

TEST(an_upgrade_leaves_the_list_none)
{
	upgrade_with("on", "none", 0);
	CHECK_STR(tenancy_now().block_outgoing, "none");
	CHECK(!tenancy_now().private_closed.ns);
	fixture_close(&f);
}

TEST(an_upgrade_closes_nothing_without_tenants)
{
	upgrade_with("off", "tcp/25", 0);
	CHECK_STR(tenancy_now().block_outgoing, "tcp/25");
	fixture_close(&f);
}

static struct container backup_create(void)
{
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .config.image = STR(BACKUP_IMAGE) } };
	struct container c = { 0 };

	f.account = STR(OPERATOR_ACCOUNT);
	REQUIRE_OK(RUN(&f, CMD_IMAGE_PUT, image_put, { .image.id = f.image_id }), f.e);
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	return c;
}

TEST(an_upgrade_changes_no_terms_but_takes_the_data_centers_containers_off_the_bill)
{
	struct container tenants, own;

	open_datacenter(RECORDS_0_9 - 1);
	REQUIRE_OK(SET(.tenants = STR("on")), f.e);
	tenants = create(0, NULL);
	CHECK(!tenants.booking.firm && !tenants.booking.released);
	own = backup_create();
	own.booking.own = false; /* as 0.8.0 has stored it */
	fixture_put(&f, key_make(&f.a, KEY_CONTAINER, own.account, own.id), container_fields, &own);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { own.id }), f.e);
	CHECK_INT(fixture_count(&f, KEY_TALLY), 1);
	node_has(RECORDS_0_9);
	fixture_started(&f, own.id);
	CHECK_INT(fixture_count(&f, KEY_TALLY), 0);
	f.account = tenants.account;
	CHECK(!fixture_container(&f, tenants.id).booking.firm && create(0, NULL).booking.firm);
	fixture_close(&f);
}

static int vm_create(const char *accelerator, struct container *out)
{
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .host.memory = GIB,
		                             .vm = { str_of(accelerator), STR("q35") } } };

	*out = (struct container){ 0 };
	return fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q, container_fields,
	                   out);
}

TEST(with_tenants_a_vm_needs_kvm_unless_emulation_is_allowed)
{
	struct container earlier, c;
	struct view_txn t = { 0 };
	struct view *view;

	open_datacenter(triton_records);
	REQUIRE_OK(vm_create("emulated", &earlier), f.e);
	REQUIRE_OK(SET(.tenants = STR("on")), f.e);
	CHECK_ERR(vm_create("emulated", &c), f.e, "set emulated-vms on");
	CHECK_ERR(RUN(&f, CMD_CONTAINER_START, by_id, { earlier.id }), f.e, "no KVM");
	CHECK_OK(vm_create("kvm", &c), f.e);

	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	CHECK_ERR(tenancy_admit_vm_here(&t, &f.a, &earlier, &f.e), f.e, "no KVM");
	view_end(&t);

	REQUIRE_OK(SET(.emulated_vms = STR("on")), f.e);
	CHECK_OK(vm_create("emulated", &c), f.e);
	CHECK_OK(RUN(&f, CMD_CONTAINER_START, by_id, { earlier.id }), f.e);
	view_close(view);
	fixture_close(&f);
}
