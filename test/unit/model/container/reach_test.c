#include "model/container/reach.h"

#include "base/version.h"
#include "model/volume/binds.h"
#include "model/volume/share.h"
#include "unit/test.h"

#include <stdlib.h>

#define MOUNTS 4

enum kind { LOCAL, SHARED, SUBPATH, SHARED_SUBPATH, READ_BIND, WRITE_BIND, ANONYMOUS, HOST, KINDS };

static struct mount_point mounts[MOUNTS];
static struct site site[MOUNTS];
static struct sites sites;
static struct container c;

static void begin(bool task)
{
	c = (struct container){ .node = STR("a"), .mounts.v = mounts };
	c.task.id = task ? STR("task") : STR_NONE;
	sites = (struct sites){ site };
}

static struct site *add(enum kind kind, const char *home)
{
	bool bind = kind == READ_BIND || kind == WRITE_BIND;
	struct mount_point *m = &mounts[c.mounts.n];
	struct site *s = &site[c.mounts.n++];

	*m = (struct mount_point){
		.type = str_of(kind == HOST ? "bind" : "volume"),
		.name = str_of(bind ? BIND_TREE : "data"),
		.source = str_of(bind || kind == HOST ? "/etc" : ""),
		.subpath = str_of(bind || kind == SUBPATH || kind == SHARED_SUBPATH ? "etc" : ""),
		.driver =
			str_of(kind == SHARED || kind == SHARED_SUBPATH ? DRIVER_SHARED : "local"),
		.rw = kind != READ_BIND,
		.anonymous = kind == ANONYMOUS,
	};
	*s = (struct site){
		.volume = { .name = m->name, .driver = m->driver, .node = str_of(home) },
		.home.name = str_of(home)
	};
	return s;
}

TEST(each_kind_of_mount_has_its_cost)
{
	static const enum reach_cost of_container_and_task[KINDS][2] = {
		[LOCAL] = { REACH_SERVED, REACH_SERVED },
		[SUBPATH] = { REACH_MOVE, REACH_MOVE },
		[WRITE_BIND] = { REACH_MOVE, REACH_MOVE },
		[ANONYMOUS] = { REACH_SERVED, REACH_FREE },
		[HOST] = { REACH_NEVER, REACH_FREE },
	};

	for (int i = 0; i < 2 * KINDS; i++) {
		begin(i % 2);
		add(i / 2, "a");
		CHECK_INT(reach_on(&c, &sites, STR("a")).cost, REACH_FREE);
		CHECK_INT(reach_on(&c, &sites, STR("b")).cost, of_container_and_task[i / 2][i % 2]);
		CHECK_INT(reach_on(&c, NULL, REACH_ELSEWHERE).cost,
		          of_container_and_task[i / 2][i % 2]);
	}
}

TEST(a_volume_that_is_served_already_is_no_tie)
{
	begin(true);
	add(LOCAL, "b");
	CHECK_INT(reach_on(&c, &sites, REACH_ELSEWHERE).cost, REACH_FREE);
}

TEST(a_home_that_shuts_down_serves_only_shared_volumes)
{
	begin(true);
	add(SHARED, "a")->home.shutdown = true;
	CHECK_INT(reach_on(&c, &sites, STR("b")).cost, REACH_FREE);
	add(LOCAL, "a")->home.shutdown = true;
	CHECK(reach_on(&c, &sites, STR("b")).home_is_down);
}

TEST(more_mounts_never_cost_less_and_a_restore_is_advised_only_with_a_snapshot)
{
	static const char *const nodes[] = { "a", "b", "c" };

	for (unsigned seed = 1; seed <= 2000; seed++) {
		enum reach_cost before = REACH_FREE;
		auto_arena a = ARENA_INIT;
		unsigned state = seed;
		bool has_copy = false; /* of any lost volume */

		begin(seed % 2);
		for (int i = 0; i < MOUNTS; i++) {
			enum kind kind = rand_r(&state) % KINDS;
			struct site *s = add(kind, nodes[rand_r(&state) % 3]);
			bool lost = str_is(s->volume.node, "c");
			struct reach r;

			s->home.state = str_of(lost ? "lost" : "up");
			s->copy.kind = lost && rand_r(&state) % 2 ? VOLUME_COPY_SNAPSHOT
			                                          : VOLUME_COPY_NONE;
			r = reach_on(&c, &sites, STR("b"));
			REQUIRE(r.cost >= before &&
			        (r.cost >= REACH_MOVE || !lost || kind >= ANONYMOUS));
			REQUIRE(!reach_explain(&a, &r).n == (r.cost == REACH_FREE));
			has_copy |= s->copy.kind;
			if (strstr(reach_explain(&a, &r).p, "volume restore"))
				REQUIRE(r.home_is_down && has_copy);
			else
				REQUIRE(!r.home_is_down || !r.site->copy.kind);
			before = r.cost;
		}
	}
}

TEST(the_remedy_names_each_lost_volume_once)
{
	static const char *const names[] = { "rows", "files", "rows", "cache" };
	auto_arena a = ARENA_INIT;
	const char *text, *rows;
	struct reach r;

	begin(true);
	for (size_t i = 0; i < MOUNTS; i++) {
		struct site *s = add(LOCAL, "a");

		s->volume.name = str_of(names[i]);
		s->home.state = STR("lost");
		s->copy.kind = i == 1 ? VOLUME_COPY_NONE : VOLUME_COPY_SNAPSHOT;
	}
	r = reach_on(&c, &sites, REACH_ELSEWHERE);
	text = arena_cstr(&a, reach_explain(&a, &r));
	REQUIRE((rows = strstr(text, "`triton volume restore rows --if-down`")));
	CHECK(!strstr(rows + 1, "`triton volume restore rows"));
	CHECK(strstr(text, "`triton volume restore cache --if-down`"));
	CHECK(strstr(text, "volume files is on node") && !strstr(text, "restore files"));
}

TEST(one_command_is_advised_for_what_a_project_has_on_one_node)
{
	static const char *const names[] = { "rows", "files", "far", "other" };
	auto_arena a = ARENA_INIT;
	const char *text;
	struct reach r;

	begin(true);
	for (size_t i = 0; i < MOUNTS; i++) {
		struct site *s = add(LOCAL, i == 2 ? "b" : "a");

		s->volume.name = str_of(names[i]);
		s->home.state = STR("lost");
		s->copy.kind = VOLUME_COPY_SNAPSHOT;
		pairs_add(&a, &s->volume.labels, STR("com.docker.compose.project"),
		          i == 3 ? STR("blog") : STR("shop"));
	}
	r = reach_on(&c, &sites, REACH_ELSEWHERE);
	text = arena_cstr(&a, reach_explain(&a, &r));
	CHECK(strstr(text, "restore other --if-down") && strstr(text, "restore far --if-down"));
	CHECK(strstr(text, "restore rows --if-down") && !strstr(text, "restore files"));
	CHECK(strstr(text, "also restores files"));
}
