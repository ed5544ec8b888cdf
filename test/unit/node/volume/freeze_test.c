/* A directory stands in for the container's control group. */
#include "node/volume/transfer.h"

#include "os/cgroup/cgroup_v.h"
#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>
#include <sys/socket.h>

static struct node_role node;
static struct err e;

static void on_scan(struct loop_timer *t)
{
	(void)t;
}

static void turn(void)
{
	REQUIRE_OK(loop_step(&node.loop, 1000, &e), e);
}

static void order(int caller, char word)
{
	REQUIRE(send(caller, &word, 1, 0) == 1);
	turn();
	REQUIRE(recv(caller, &word, 1, MSG_DONTWAIT) == 1 && word == 'y');
}

static bool is_frozen_without(int caller)
{
	close(caller);
	turn();
	return cgroup_is_frozen(&node.rt.cgroups, "db");
}

TEST(a_caller_that_is_only_ready_keeps_nothing_frozen)
{
	struct local db = { .n = &node, .id = STR("db"), .account = STR("ann"), .phase = RUNNING };
	int dir = open(test_dir(), O_RDONLY | O_DIRECTORY), callers[3];

	SKIP_UNLESS_ROOT();
	REQUIRE_OK(loop_init(&node.loop, &e), e);
	node.scan.fire = on_scan;
	node.rt.run = dir;
	node.rt.cgroups.version = 1;
	for (int i = 0; i < CGROUP_KINDS; i++)
		node.rt.cgroups.parent[i] = i == CGROUP_FREEZER ? dir : -1;
	REQUIRE_OK(path_mkdirs(dir, "db", 0700, &e), e);
	REQUIRE_OK(path_write(dir, "db/freezer.state", STR("THAWED"), 0600, false, &e), e);
	map_put(&node.locals, db.id, &db);
	for (int i = 0; i < 3; i++) {
		REQUIRE_OK(callers[i] = freeze_open(&node, db.account, db.id, &e), e);
		order(callers[i], FREEZE_READY);
	}
	order(callers[0], FREEZE_APPLY);
	order(callers[1], FREEZE_APPLY);
	CHECK(is_frozen_without(callers[0]));
	CHECK(!is_frozen_without(callers[1]));
	CHECK(freeze_covers(&db));
	CHECK(!is_frozen_without(callers[2]));
}
