/* The grant overcommit, the terms for tenants and Compose's replacements, in the books of the
 * nodes. */
#include "store/container/booking.h"

#include "model/account/grant.h"
#include "model/account/loss.h"
#include "model/command_list.h" /* for the payloads */
#include "model/container/oom.h"
#include "model/container/sizing.h"
#include "store/service/service.h"
#include "unit/store/fixture.h"

#include <errno.h>

#define GIB (1ll << 30)

static struct fixture f;

static void add_node(const char *name, int64_t gib)
{
	f.node = str_of(name);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node,
	                 .name = f.node,
	                 .cpus = 2,
	                 .memory = gib * GIB,
	                 .disk = 80 * GIB,
	                 .records = triton_records }),
	           f.e);
}

static void allow(bool on)
{
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_GRANT, grant_change,
	               { STR("alice"), STR(GRANT_OVERCOMMIT), .allow = on }),
	           f.e);
	f.operator_ = false;
}

static void open_node(int64_t gib, bool overcommit)
{
	fixture_open(&f);
	add_node("node1", gib);
	allow(overcommit);
}

/* `service`: of a Compose project, or NULL. */
static int create(int64_t limit, int64_t reservation, const char *service, struct container *out)
{
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .config.image = STR("busybox"),
		                             .host = { .memory = limit,
		                                       .memory_reservation = reservation } } };

	if (service) {
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_PROJECT), STR("shop"));
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_SERVICE), str_of(service));
		pairs_set(&f.a, &q.c.config.labels, STR(LABEL_COMPOSE_NUMBER), STR("1"));
	}
	*out = (struct container){ 0 };
	return fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q, container_fields,
	                   out);
}

static struct container created(int64_t limit, int64_t reservation, const char *service)
{
	struct container c;

	REQUIRE_OK(create(limit, reservation, service, &c), f.e);
	return c;
}

static int start(struct str id)
{
	if (RUN(&f, CMD_CONTAINER_START, by_id, { id }))
		return -1;
	fixture_started(&f, id);
	return 0;
}

static void discard(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = id, .force = true }),
	           f.e);
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = id, .removed = true }), f.e);
}

static struct node_room room(void)
{
	struct node_room n = { 0 };

	REQUIRE(fixture_get(&f, STR("R/node1"), node_room_fields, &n));
	return n;
}

TEST(with_the_grant_only_the_reservation_of_what_runs_is_booked)
{
	struct container first, second;

	open_node(3, true);
	for (int i = 0; i < 8; i++)
		REQUIRE_OK(start(created(2 * GIB + 1, 0, NULL).id), f.e);
	first = created(0, 2 * GIB, NULL);
	second = created(0, 2 * GIB, NULL);
	CHECK_INT(room().kept.memory + room().elastic.memory, 0);
	REQUIRE_OK(start(first.id), f.e);
	CHECK_INT(room().kept.memory, 2 * GIB);
	CHECK_ERR(start(second.id), f.e, "too little memory left for 2048 MiB");
	fixture_exited(&f, first.id, 0);
	REQUIRE_OK(start(second.id), f.e);
	fixture_close(&f);
}

TEST(a_reservation_raises_the_default_package)
{
	struct container c;

	open_node(6, false);
	CHECK_STR(created(0, GIB + 1, NULL).resources.package, "t4-standard-2G");
	c = created(0, GIB, NULL);
	CHECK_INT(room().kept.memory, 2 * GIB);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_UPDATE, container_update,
	               { .id = c.id, .host.memory_reservation = 3 * GIB }),
	           f.e);
	CHECK_INT(room().kept.memory, 6 * GIB);
	CHECK_ERR(create(GIB, 0, NULL, &c), f.e, "`triton account allow alice overcommit`");
	fixture_close(&f);
}

TEST(the_room_passes_to_a_replacement)
{
	struct container old, next, other;

	open_node(3, false);
	old = created(2 * GIB, 0, "db");
	REQUIRE_OK(start(old.id), f.e);
	CHECK_ERR(create(2 * GIB, 0, "web", &other), f.e, "no node has room");
	next = created(2 * GIB, 0, "db");
	CHECK_ERR(start(next.id), f.e, "too little memory");
	discard(old.id);
	CHECK_ERR(create(2 * GIB, 0, NULL, &other), f.e, "no node has room");
	REQUIRE_OK(start(next.id), f.e);

	fixture_exited(&f, next.id, 0); /* the order of Compose 1 */
	REQUIRE_OK(start(created(2 * GIB, 0, "db").id), f.e);
	CHECK_ERR(start(next.id), f.e, "too little memory");
	discard(next.id);
	CHECK_INT(room().kept.memory, 2 * GIB);
	fixture_close(&f);
}

TEST(placement_follows_what_nodes_use)
{
	open_node(4, true);
	add_node("node2", 4);
	CHECK(!str_eq(created(0, 0, NULL).node, created(0, 0, NULL).node));
	REQUIRE_OK(RUN(&f, CMD_NODE_DISK, disk_report, { .memory_used = 3 * GIB }), f.e);
	for (int i = 0; i < 10; i++)
		CHECK_STR(created(0, 0, NULL).node, "node1");
	add_node("small", 1);
	CHECK_STR(created(2 * GIB, 0, NULL).node, "node1");
	CHECK_STR(created(GIB, 0, NULL).node, "small");
	fixture_close(&f);
}

TEST(the_limits_of_an_account_end_borrowing)
{
	const struct node_offer offer = { 3 * GIB, 9000 };
	struct container c;

	open_node(3, true);
	c = created(0, 0, NULL);
	CHECK_INT(sizing_limits(&c, offer).memory, 3 * GIB);
	CHECK_INT(sizing_limits(&c, offer).disk, 80 * GIB);
	CHECK_INT(sizing_limits(&c, offer).pids, 9000);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit,
	               { STR("alice"), { .memory = 2 * GIB, .disk = 500 * GIB } }),
	           f.e);
	c = created(0, 0, NULL);
	CHECK_INT(sizing_limits(&c, offer).memory, GIB);
	CHECK_INT(sizing_limits(&c, offer).disk, 80 * GIB);
	CHECK_ERR(create(0, 0, NULL, &c), f.e, "its limit is 2048 MiB");
	fixture_close(&f);
}

TEST(a_stated_disk_holds_beyond_the_package)
{
	struct container_create q = { .c = { .host.memory = GIB, .resources.disk = 60 * GIB } };
	struct container c = { 0 };

	open_node(3, true);
	q.c.image_id = f.image_id;
	pairs_set(&f.a, &q.c.host.storage_opt, STR("size"), STR("60g"));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	CHECK_INT(sizing_disk(&c), 60 * GIB);
	fixture_close(&f);
}

/* --- with tenants on --- */

static void admit_tenants(int64_t memory_limit)
{
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .tenants = STR("on") }), f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit,
	               { STR("alice"), { .memory = memory_limit } }),
	           f.e);
	f.operator_ = false;
}

static void price_stopped(const char *price, const char *from)
{
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_BILLING_PRICE, price_text,
	               { STR(PACKAGE_DEFAULT), str_of(from), STR("1"), str_of(price) }),
	           f.e);
	f.operator_ = false;
}

TEST(a_tenant_reserves_the_default_package_while_it_runs)
{
	struct container idle, first, c;

	open_node(8, false);
	admit_tenants(0);
	idle = created(0, 0, NULL);
	first = created(0, 0, NULL);
	CHECK_INT(room().kept.memory + room().elastic.memory, 0);
	REQUIRE_OK(start(first.id), f.e);
	for (int i = 1; i < 8; i++)
		REQUIRE_OK(start(created(0, 0, NULL).id), f.e);
	CHECK_INT(room().kept.memory, 8 * GIB);
	CHECK_ERR(create(0, 0, NULL, &c), f.e, "no node has room");
	CHECK_ERR(start(idle.id), f.e, "too little memory left for 1024 MiB");
	fixture_exited(&f, first.id, 0);
	REQUIRE_OK(start(idle.id), f.e);
	fixture_close(&f);
}

TEST(the_limit_of_a_tenant_counts_what_is_reserved)
{
	struct container first, second;

	open_node(8, false);
	admit_tenants(GIB);
	first = created(0, 0, NULL);
	second = created(0, 0, NULL);
	REQUIRE_OK(start(first.id), f.e);
	CHECK_ERR(start(second.id), f.e, "would have 2048 MiB of memory");
	CHECK_ERR(RUN(&f, CMD_CONTAINER_RESTART, container_stop, { .id = second.id }), f.e,
	          "its limit");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_RESTART, container_stop, { .id = first.id }), f.e);
	discard(first.id);
	REQUIRE_OK(start(second.id), f.e);
	fixture_close(&f);
}

TEST(a_stopped_container_keeps_its_room_if_that_is_paid_or_it_starts_by_itself)
{
	struct container c;

	open_node(8, false);
	f.now_ns = clock_wall_ns();
	admit_tenants(0);
	price_stopped("0.1", "today");
	c = created(0, 0, NULL);
	CHECK_INT(room().kept.memory, GIB);
	price_stopped("0", "tomorrow");
	CHECK_INT(room().kept.memory, 0);

	REQUIRE_OK(RUN(&f, CMD_CONTAINER_UPDATE, container_update,
	               { .id = c.id, .host.restart_policy.name = STR("always") }),
	           f.e);
	REQUIRE_OK(start(c.id), f.e);
	fixture_exited(&f, c.id, 1);
	CHECK_INT(room().kept.memory, GIB);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = STR("alice") }), f.e);
	CHECK_INT(fixture_container(&f, c.id).want, WANT_STOPPED);
	CHECK_INT(room().kept.memory, GIB);
	fixture_close(&f);
}

TEST(five_services_of_a_tenant_run_on_any_server)
{
	for (int64_t gib = 1; gib <= 8; gib++) {
		struct container all[5];
		char name[2] = "a";

		open_node(gib, false);
		admit_tenants(8 * GIB);
		for (int i = 0; i < 5; i++, name[0]++)
			all[i] = created(0, 0, arena_cstr(&f.a, str_of(name)));
		for (int i = 0; i < 5; i++)
			REQUIRE_OK(start(all[i].id), f.e);
		CHECK_INT(room().kept.memory, 5 * all[0].resources.memory);
		CHECK(all[0].resources.memory == GIB || 12 * all[0].resources.memory > gib * GIB);
		for (int i = 0; i < 5; i++)
			discard(all[i].id);
		fixture_close(&f);
	}
}

TEST(what_is_created_together_can_start_together)
{
	struct container all[4];

	open_node(4, false);
	add_node("node2", 12);
	admit_tenants(0);
	for (int i = 0; i < 4; i++)
		all[i] = created(4 * GIB, 0, NULL);
	created(4 * GIB, 0, NULL); /* and what does not fit beside them is created all the same */
	for (int i = 0; i < 4; i++)
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { all[i].id }), f.e);
	fixture_close(&f);
}

static void service_create(const char *name, int64_t replicas)
{
	const struct service_put q = {
		.spec = { .name = str_of(name), .replicas = replicas, .template = STR("t1") },
		.template = { .hash = STR("t1"),
		              .container = { .image_id = f.image_id,
		                             .config.image = STR("busybox") } },
	};

	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &q, NULL, NULL), f.e);
}

TEST(what_ran_before_the_switch_keeps_its_terms)
{
	struct container old;

	open_node(8, false);
	REQUIRE_OK(RUN(&f, CMD_SWARM_SET, swarm_set, { true }), f.e);
	old = created(0, 0, NULL);
	service_create("old", 10);
	admit_tenants(0);
	service_create("new", 2);
	CHECK_INT(room().kept.memory, 2 * GIB);
	CHECK_INT(room().elastic.memory, 11 * GIB);
	REQUIRE_OK(start(old.id), f.e);
	fixture_exited(&f, old.id, 0);
	CHECK_INT(room().elastic.memory, 11 * GIB);
	fixture_close(&f);
}

TEST(the_victim_of_a_shortage_has_one_loss_record)
{
	struct container c;

	open_node(8, false);
	c = created(0, 0, NULL);
	for (int i = 0; i < 3; i++) {
		REQUIRE_OK(start(c.id), f.e);
		REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
		               { .id = c.id,
		                 .exited = true,
		                 .gen = i + 1,
		                 .oom_killed = true,
		                 .error = i ? STR(OOM_NODE_WAS_SHORT) : STR("") }),
		           f.e);
		CHECK_INT(fixture_count(&f, KEY_LOSS "/"), i > 0);
	}
	fixture_close(&f);
}

static void random_step(struct container *c)
{
	int64_t limit = (int64_t)(test_rand() % 3) * GIB;
	int64_t reservation = (int64_t)(test_rand() % 2) * (limit ?: 2 * GIB);
	int rc = 0;

	if (!c->id.n) {
		rc = create(limit, reservation, test_rand() % 2 ? "db" : NULL, c);
	} else if (test_rand() % 4 == 0) {
		discard(c->id);
		c->id = STR_NONE;
	} else if (test_rand() % 4 == 0) {
		rc = RUN(&f, CMD_CONTAINER_UPDATE, container_update,
		         { .id = c->id,
		           .host = { .memory = limit, .memory_reservation = reservation } });
	} else if (container_is_running(c)) {
		fixture_exited(&f, c->id, 0);
	} else {
		rc = start(c->id);
	}
	REQUIRE(rc == 0 || f.e.code == ENOSPC);
}

TEST(the_books_agree_with_the_containers_whatever_happens)
{
	struct container all[6] = { 0 };

	open_node(5, false);
	for (int step = 0; step < 1000; step++) {
		struct node_room sum = { 0 }, books;

		if (step == 500)
			admit_tenants(0);
		if (test_rand() % 20 == 0)
			allow(test_rand() % 2);
		random_step(&all[test_rand() % 6]);
		for (struct container *c = all; c < all + 6; c++) {
			struct place_need need;

			if (!c->id.n)
				continue;
			*c = fixture_container(&f, c->id);
			need = place_need_of(c);
			room_book(&sum, &need, 1);
			REQUIRE(!container_is_running(c) || !c->booking.released);
		}
		books = room();
		REQUIRE(memcmp(&books.kept, &sum.kept, sizeof sum.kept) == 0);
		REQUIRE(memcmp(&books.elastic, &sum.elastic, sizeof sum.elastic) == 0);
		REQUIRE(books.containers == sum.containers &&
		        books.kept.memory <= books.has.memory);
	}
	fixture_close(&f);
}
