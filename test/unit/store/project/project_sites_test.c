/* A project's volumes share one node, whatever gives them a home. */
#include "store/project/gather.h"

#include "model/node/shutdown.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_standby.h"
#include "sched/rules.h"
#include "store/project/layout.h"
#include "store/service/service.h"
#include "unit/store/fixture.h"

#define GIB (INT64_C(1) << 30)

static struct fixture f;
static struct view *view;

static struct str node_id(int number)
{
	return arena_printf(&f.a, "node%d", number);
}

/* Each has 7.5 GiB for containers. */
static void begin(int nodes)
{
	fixture_open(&f);
	for (int i = 1; i <= nodes; i++) {
		f.node = node_id(i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = arena_printf(&f.a, "n%d", i),
		                 .cpus = 8,
		                 .memory = 8 * GIB,
		                 .memory_reserve = GIB / 2,
		                 .disk = 800 * GIB,
		                 .records = triton_records }),
		           f.e);
	}
	f.node = STR_NONE;
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
}

static void end(void)
{
	view_close(view);
	fixture_close(&f);
}

/* `volumes` has names with spaces between them. `rule` is a constraint, or "". */
static struct container member(const char *project, int64_t gib, const char *volumes,
                               const char *rule)
{
	struct container c = { .image_id = f.image_id, .host.memory = gib * GIB };
	struct str names = str_of(volumes), name;
	struct pairs labels = { 0 };

	if (*project) {
		pairs_add(&f.a, &c.config.labels, STR(LABEL_STACK), str_of(project));
		pairs_add(&f.a, &labels, STR(LABEL_STACK), str_of(project));
	}
	if (*rule)
		pairs_add(&f.a, &c.config.labels, STR(LABEL_CONSTRAINTS),
		          arena_printf(&f.a, "[\"%s\"]", rule));
	while (names.n && str_next(&names, ' ', &name))
		ARENA_APPEND(&f.a, &c.mounts,
		             (struct mount_point){ STR("volume"), name, .destination = name,
		                                   .rw = true, .labels = labels });
	return c;
}

static struct container create(struct container c)
{
	struct container out = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields,
	                       &(struct container_create){ .c = c }, container_fields, &out),
	           f.e);
	return out;
}

/* A size is rounded up to that of a package, so this takes one GiB at a time. */
static void fill(int gib, const char *rule)
{
	while (gib--)
		create(member("", 1, "", rule));
}

static struct migration move(struct migration_begin q)
{
	struct migration m = { 0 };

	q.automatic = true;
	REQUIRE_OK(fixture_run(&f, CMD_MIGRATION_BEGIN, migration_begin_fields, &q,
	                       migration_fields, &m),
	           f.e);
	return m;
}

static void move_abort(const struct migration *m)
{
	REQUIRE_OK(RUN(&f, CMD_MIGRATION_ACTION, migration_step,
	               { .id = m->id, .action = STR("abort") }),
	           f.e);
}

static struct str volumes_of(const struct migration *m)
{
	struct strs names = { 0 };

	for (size_t i = 0; i < m->volumes.n; i++)
		strs_add(&f.a, &names, m->volumes.v[i].key);
	return strs_join(&f.a, &names, ' ');
}

/* --- first homes --- */

TEST(project_volumes_share_a_node_in_any_order_and_projects_spread)
{
	static const char *const mounts[] = { "a", "b", "c", "a b", "c d", "" };

	for (int round = 0; round < 20; round++) {
		struct str homes[3] = { 0 };

		begin(3);
		for (int i = 0; i < 12; i++) {
			const char *which = mounts[test_rand() % 6];
			size_t p = test_rand() % 3;
			struct container c = member(arena_printf(&f.a, "p%zu", p).p, 0, which, "");

			for (size_t k = 0; k < c.mounts.n; k++)
				c.mounts.v[k].name = arena_printf(&f.a, "p%zu_%.*s", p,
				                                  STR_ARG(c.mounts.v[k].name));
			c = create(c);
			if (*which && !homes[p].n)
				homes[p] = c.node;
			CHECK(!*which || str_eq(c.node, homes[p]));
		}
		for (size_t p = 0; p < 3; p++)
			CHECK(!homes[p].n || !str_eq(homes[p], homes[(p + 1) % 3]));
		end();
	}
}

TEST(project_begins_where_there_is_room_for_more)
{
	begin(2);
	fill(5, "node==n1");
	for (int i = 0; i < 6; i++)
		create(member("", 0, "", "node==n2"));
	CHECK_STR(create(member("shop", 1, "rows", "")).node, "node2");
	end();
}

TEST(project_draws_the_tree_and_a_volume_that_is_made_from_a_snapshot)
{
	struct volume v = { STR("old"), .node = STR("node1"), .hold = STR(HOLD_RESTORE) },
		      out = { 0 };

	begin(3);
	v.labels = create(member("shop", 1, "rows", "node==n2")).config.labels;
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_CREATE, volume_fields, &v, volume_fields, &out), f.e);
	CHECK_STR(out.node, "node2");
	out = (struct volume){ 0 };
	REQUIRE_OK(fixture_run(&f, CMD_BIND_TREE_ENSURE, by_name_fields, &(struct by_name){ 0 },
	                       volume_fields, &out),
	           f.e);
	CHECK_STR(out.node, "node2");
	end();
}

/* --- a deploy --- */

static void service_add(struct layout_request *q, const char *name, int64_t mode,
                        struct container template)
{
	ARENA_APPEND(&f.a, &q->services,
	             (struct layout_service){
			     .spec = { .name = str_of(name), .mode = mode, .replicas = 1 },
			     .template = template });
}

static struct layout_forecast foresee(struct layout_request q)
{
	auto_view t = { 0 };
	auto_trial *trial = NULL;
	struct layout_forecast out;

	q.account = STR("alice");
	q.project = STR("shop");
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE((trial = trial_new(&t, f.now_ns, &f.e)));
	REQUIRE_OK(layout_foresee(trial, &f.a, &q, &out, &f.e), f.e);
	return out;
}

static void layout_store(struct project_layout layout)
{
	REQUIRE_OK(
		RUN(&f, CMD_PROJECT_LOCK, project_lock, { STR("shop"), STR("me"), .waits = true }),
		f.e);
	REQUIRE_OK(
		RUN(&f, CMD_PROJECT_LAYOUT, project_layout_set, { STR("shop"), STR("me"), layout }),
		f.e);
}

/* The cache would choose the node that has no container, and the migration any. */
TEST(project_layout_keeps_room_for_the_services_that_follow)
{
	struct layout_request q = { 0 };
	struct layout_forecast seen;

	begin(3);
	fill(1, "node==n1");
	fill(1, "node==n3");
	service_add(&q, "cache", MODE_REPLICATED, member("shop", 2, "", ""));
	service_add(&q, "migrate", MODE_REPLICATED_JOB, member("shop", 1, "rows", ""));
	service_add(&q, "worker", MODE_REPLICATED, member("shop", 2, "rows", ""));
	service_add(&q, "web", MODE_REPLICATED, member("shop", 4, "rows uploads", ""));
	service_add(&q, "mail", MODE_REPLICATED, member("shop", 1, "mail", ""));
	seen = foresee(q);
	CHECK_INT(seen.served.n, 0);
	CHECK_INT(seen.layout.memory, 7 * GIB);
	layout_store(seen.layout);
	CHECK(!str_is(create(q.services.v[0].template).node, "node2"));
	for (size_t i = 2; i < q.services.n; i++)
		CHECK_STR(create(q.services.v[i].template).node, "node2");
	end();
}

TEST(project_layout_follows_the_constraints_of_later_services)
{
	struct layout_request q = { 0 };
	struct layout_forecast seen;

	begin(3);
	service_add(&q, "migrate", MODE_REPLICATED_JOB, member("shop", 0, "rows", ""));
	service_add(&q, "search", MODE_REPLICATED, member("shop", 0, "index", "node!=n1"));
	service_add(&q, "db", MODE_REPLICATED, member("shop", 0, "rows", "node!=n2"));
	seen = foresee(q);
	CHECK_STR(pairs_value(&seen.layout.homes, "rows"), "node3");
	CHECK_STR(pairs_value(&seen.layout.homes, "index"), "node3");

	service_add(&q, "one", MODE_REPLICATED, member("shop", 0, "mail", "node==n1"));
	service_add(&q, "two", MODE_REPLICATED, member("shop", 0, "mail", "node==n2"));
	seen = foresee(q);
	REQUIRE(seen.served.n == 1);
	CHECK_STR(seen.served.v->service, "two");
	CHECK_STR(seen.served.v->volume, "mail");
	CHECK_STR(seen.served.v->home, "n1");
	CHECK_STR(seen.gather_on, "");
	end();
}

TEST(project_layout_names_the_node_on_which_a_grown_project_fits)
{
	struct layout_request q = { 0 };
	struct layout_forecast seen;

	begin(2);
	fill(4, "node==n1");
	create(member("shop", 1, "rows", "node==n1"));
	service_add(&q, "worker", MODE_REPLICATED, member("shop", 4, "rows", ""));
	seen = foresee(q);
	REQUIRE(seen.served.n == 1);
	CHECK_STR(seen.served.v->node, "n2");
	CHECK_STR(seen.gather_on, "n2");
	end();
}

/* --- changes of the home --- */

/* The constraints are soft, so they hold nothing there. */
static void shop_on_n1(void)
{
	create(member("shop", 1, "rows", "node==~n1"));
	create(member("shop", 4, "uploads", ""));
	create(member("blog", 0, "posts", "node==n1"));
}

TEST(project_moves_as_a_whole_unless_a_constraint_or_room_keeps_a_part)
{
	struct migration m;

	begin(3);
	shop_on_n1();
	create(member("shop", 0, "pinned", "node==n1"));
	fill(5, "node==n2");
	for (int i = 0; i < 6; i++)
		create(member("", 0, "", "node==n3"));
	m = move((struct migration_begin){ STR("rows"), .alone = false });
	CHECK_STR(m.target, "node3");
	CHECK_STR(volumes_of(&m), "rows uploads");
	CHECK_STR(create(member("shop", 0, "later", "")).node, "node3");
	CHECK_STR(move((struct migration_begin){ .volume = STR("pinned") }).target, "node3");
	move_abort(&m);

	m = move((struct migration_begin){ STR("rows"), .node = STR("node2") });
	CHECK_STR(volumes_of(&m), "rows");
	move_abort(&m);
	m = move((struct migration_begin){ STR("rows"), .node = STR("node3"), .alone = true });
	CHECK_STR(volumes_of(&m), "rows");
	end();
}

static struct str restore_target(const char *volume)
{
	struct volume_restore r = { .volume = str_of(volume), .snapshot = STR("v@s") }, out = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_RESTORE_BEGIN, volume_restore_fields, &r,
	                       volume_restore_fields, &out),
	           f.e);
	return out.target;
}

TEST(project_comes_back_together_where_all_of_it_has_room)
{
	begin(4);
	shop_on_n1();
	create(member("shop", 0, "mail", ""));
	fill(5, "node==n2");
	fill(5, "node==n4");
	for (int i = 0; i < 6; i++)
		create(member("", 0, "", "node==n3"));
	f.operator_ = true;
	f.node = STR("node2");
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { STR("node1"), .state = STR("lost") }),
	           f.e);
	CHECK_STR(restore_target("rows"), "node3");
	CHECK_STR(restore_target("mail"), "node3");
	CHECK_STR(restore_target("uploads"), "node3");
	end();
}

static struct container failing_over(const char *volume)
{
	struct container c = member("shop", 0, volume, "node==~n1");

	pairs_set(&f.a, &c.mounts.v->options, STR("snapshot"), STR("1h"));
	pairs_set(&f.a, &c.mounts.v->options, STR("failover"), STR("snapshot"));
	c = create(c);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	return c;
}

TEST(project_has_its_standbys_on_one_node)
{
	struct str node = STR_NONE;

	begin(9);
	for (int i = 0; i < 5; i++) {
		struct str name = arena_printf(&f.a, "v%d", i);
		struct volume_standby s = { 0 };

		failing_over(name.p);
		REQUIRE_OK(RUN(&f, CMD_STANDBY_REVIEW, by_name, { name }), f.e);
		REQUIRE(fixture_get(&f, key_make(&f.a, KEY_STANDBY, STR("alice"), name),
		                    volume_standby_fields, &s));
		node = i ? node : s.node;
		CHECK(node.n && str_eq(s.node, node));
	}
	end();
}

TEST(project_follows_the_volume_that_a_shutdown_moves)
{
	struct migrations all;
	auto_view t = { 0 };

	begin(5);
	shop_on_n1();
	failing_over("stock");
	f.node = STR("node1");
	for (int round = 0; round < 2; round++)
		REQUIRE_OK(RUN(&f, CMD_NODE_SHUTDOWN, node_shutdown, { SHUTDOWN_MOVE }), f.e);
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(view_list(&t, &f.a, STR(KEY_MIGRATION "/"), migration_fields, sizeof *all.v,
	                     &all, &f.e),
	           f.e);
	view_end(&t);
	CHECK_INT(all.n, 3);
	for (size_t i = 0; i < all.n; i++)
		CHECK(all.v[i].volumes.n == 1 && str_eq(all.v[i].target, all.v[0].target));
	end();
}

/* Only within one move do services stop in the order of depends_on. */
TEST(project_with_failover_leaves_a_shutdown_in_one_move)
{
	struct migrations all;
	auto_view t = { 0 };

	begin(5);
	failing_over("stock");
	failing_over("orders");
	create(member("shop", 0, "scratch", ""));
	f.node = STR("node1");
	for (int round = 0; round < 2; round++)
		REQUIRE_OK(RUN(&f, CMD_NODE_SHUTDOWN, node_shutdown, { SHUTDOWN_MOVE }), f.e);
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(view_list(&t, &f.a, STR(KEY_MIGRATION "/"), migration_fields, sizeof *all.v,
	                     &all, &f.e),
	           f.e);
	view_end(&t);
	REQUIRE(all.n == 2);
	CHECK_STR(volumes_of(&all.v[all.v[0].volumes.n == 1]), "orders stock");
	CHECK(str_eq(all.v[0].target, all.v[1].target));
	end();
}

/* --- gathering --- */

/* Returns how many projects get a notice. */
static size_t gathering_of(const char *node, struct gathering *g, int *rc)
{
	auto_view t = { 0 };
	auto_trial *trial = NULL;
	struct divided_projects divided;
	struct command_env c;

	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE((trial = trial_new(&t, f.now_ns, &f.e)));
	c = trial_env(trial, &f.a, STR("alice"));
	REQUIRE_OK(divided_projects_find(&c, &divided, &f.e), f.e);
	*rc = gathering_plan(&c, STR("shop"), str_of(node), g, &f.e);
	return divided.n;
}

TEST(project_is_called_divided_only_if_it_can_be_gathered)
{
	struct gathering g;
	int rc;

	begin(3);
	create(member("shop", 2, "rows", "node==~n1"));
	CHECK_INT(gathering_of("", &g, &rc), 0);
	CHECK(rc == 0 && !g.target.n);

	create(member("shop", 4, "uploads", "node==~n2"));
	fill(2, "node==n1");
	fill(2, "node==n2");
	CHECK_INT(gathering_of("", &g, &rc), 1);
	CHECK_STR(g.target, "node3");
	gathering_of("node1", &g, &rc);
	CHECK_ERR(rc, f.e, "too little memory");

	create(member("shop", 0, "mail", "node==n1"));
	CHECK_INT(gathering_of("", &g, &rc), 0);
	CHECK(rc < 0);
	gathering_of("node3", &g, &rc);
	CHECK(rc == 0 && str_is(g.volume, "mail"));
	end();
}
