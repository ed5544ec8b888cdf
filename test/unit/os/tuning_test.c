/* On a directory that plays /sys and /proc. The kernel's part, showing a value in its own words
 * after a write, is played by the tests. */
#include "os/cgroup/io_shares.h"
#include "os/net/conntrack_size.h"
#include "os/path.h"
#include "os/topology.h"

#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sysmacros.h>

#define QOS   "sys/fs/cgroup/io.cost.qos"
#define FLOWS "proc/sys/net/netfilter/nf_conntrack_"
#define GIB   (1ll << 30)
#define SDA   makedev(8, 0)

#define FORMAT(...) arena_printf(&arena, __VA_ARGS__).p

static struct arena arena;
static struct err err;
static struct tunables t;

static void machine(void)
{
	t.root = t.run = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void put(const char *path, const char *text)
{
	const char *name = strrchr(path, '/');
	auto_fd dir = path_mkdirs(t.root, FORMAT("%.*s", (int)(name - path), path), 0755, &err);

	REQUIRE_OK(path_write(dir, name + 1, str_of(FORMAT("%s\n", text)), 0644, false, &err), err);
}

/* A write does not truncate, so the end of the old text may follow. */
static bool begins(const char *path, const char *text)
{
	return str_starts(tunable_read(&arena, t.root, path), str_of(text));
}

static void link_to(const char *dir, const char *name, const char *device)
{
	auto_fd fd = path_mkdirs(t.root, dir, 0755, &err);

	REQUIRE(symlinkat(FORMAT("%s/block/%s", test_dir(), device), fd, name) == 0);
}

static void device(const char *path, const char *number)
{
	put(FORMAT("block/%s/dev", path), number);
	put(FORMAT("block/%s/uevent", path), FORMAT("MAJOR=1\nDEVNAME=%s", path));
	link_to("sys/dev/block", number, path);
}

static void disk(const char *name, const char *number, const char *scheduler, int queues,
                 bool rotational)
{
	device(name, number);
	put(FORMAT("block/%s/queue/scheduler", name), scheduler);
	put(FORMAT("block/%s/queue/rotational", name), rotational ? "1" : "0");
	put(FORMAT("block/%s/queue/iosched/low_latency", name), "1");
	for (int i = 0; i < queues; i++)
		put(FORMAT("block/%s/mq/%d/cpu_list", name, i), "0");
}

TEST(a_disk_with_one_queue_gets_bfq_and_later_its_scheduler_back)
{
	machine();
	put(QOS, "");
	disk("sda", "8:0", "none [mq-deadline]", 1, false);
	CHECK_STR(io_shares_read(&arena, t.root, SDA).problem,
	          "disk sda has neither BFQ nor io.cost");
	REQUIRE_OK(io_shares_enable(&t, SDA, &err), err);
	CHECK(begins("block/sda/queue/scheduler", "bfq") && !begins(QOS, "8:0"));
	CHECK(begins("block/sda/queue/iosched/low_latency", "0"));
	put("block/sda/queue/scheduler", "none mq-deadline [bfq]");
	CHECK_STR(io_shares_read(&arena, t.root, SDA).controller, "bfq");
	REQUIRE_OK(io_shares_enable(&t, SDA, &err), err); /* the next serve */
	REQUIRE_OK(tunables_restore(&t, &err), err);
	CHECK(begins("block/sda/queue/scheduler", "mq-deadline"));
	CHECK(faccessat(t.run, TUNABLE_JOURNAL, F_OK, 0) != 0);
}

TEST(a_fast_disk_gets_io_cost_or_nothing)
{
	machine();
	disk("sda", "8:0", "[none] mq-deadline bfq", 2, false);
	CHECK_ERR(io_shares_enable(&t, SDA, &err), err,
	          "BFQ would slow it down: io.cost needs cgroup v2");
	put(QOS, "18:0 enable=1 ctrl=auto\n8:0 enable=0 ctrl=auto");
	REQUIRE_OK(io_shares_enable(&t, SDA, &err), err);
	CHECK(begins(QOS, "8:0 enable=1 ctrl=user") &&
	      begins("block/sda/queue/scheduler", "[none]"));
	put(QOS, "8:0 enable=1 ctrl=user rpct=75.00 rlat=25000 wpct=75.00 wlat=25000");
	CHECK_STR(io_shares_read(&arena, t.root, SDA).controller, "io.cost");
	REQUIRE_OK(tunables_restore(&t, &err), err);
	CHECK(begins(QOS, "8:0 enable=0 ctrl=auto"));
}

TEST(what_the_operator_chose_stays)
{
	machine();
	disk("sda", "8:0", "[none] mq-deadline bfq", 1, true);
	put(QOS, "8:0 enable=0 ctrl=user rpct=95.00");
	CHECK_ERR(io_shares_enable(&t, SDA, &err), err, "its scheduler was set to none");
	CHECK(begins(QOS, "8:0 enable=0") && begins("block/sda/queue/scheduler", "[none]"));

	put("block/sda/queue/scheduler", "none [mq-deadline] bfq");
	REQUIRE_OK(io_shares_enable(&t, SDA, &err), err);
	put("block/sda/queue/scheduler", "[kyber] bfq"); /* while the node runs */
	REQUIRE_OK(tunables_restore(&t, &err), err);
	CHECK(begins("block/sda/queue/scheduler", "[kyber]"));
}

TEST(a_mirror_of_partitions_needs_both_disks)
{
	machine();
	disk("sda", "8:0", "[bfq]", 1, true);
	disk("sdb", "8:16", "[mq-deadline]", 1, true);
	device("sda/sda4", "8:4");
	device("sdb/sdb4", "8:20");
	put("block/sda/sda4/partition", "4");
	put("block/sdb/sdb4/partition", "4");
	device("md0", "9:0");
	link_to("block/md0/slaves", "sda4", "sda/sda4");
	link_to("block/md0/slaves", "sdb4", "sdb/sdb4");
	CHECK_STR(io_shares_read(&arena, t.root, makedev(9, 0)).problem,
	          "disk sdb has neither BFQ nor io.cost");
	REQUIRE_OK(io_shares_enable(&t, makedev(9, 0), &err), err);
	CHECK(begins("block/sdb/queue/scheduler", "bfq"));
	CHECK(begins("block/sda/queue/iosched/low_latency", "1"));
	CHECK_STR(io_shares_read(&arena, t.root, makedev(0, 33)).controller, "none");
}

static int64_t entries_for(int64_t memory, const char *before)
{
	put(FLOWS "max", before);
	put(FLOWS "buckets", "262144");
	REQUIRE_OK(conntrack_size_raise(&t, memory, &err), err);
	return strtoll(tunable_read(&arena, t.root, FLOWS "max").p, NULL, 10);
}

TEST(the_conntrack_table_grows_with_memory)
{
	machine();
	CHECK(conntrack_size_raise(&t, GIB, &err) == -1 && err.code == ENOENT);
	CHECK_INT(entries_for(4 * GIB, "262144"), 262144);
	CHECK_INT(entries_for(64 * GIB, "0"), 0);
	CHECK_INT(entries_for(64 * GIB, "9000000"), 9000000);
	CHECK_INT(entries_for(1024 * GIB, "262144"), 8 << 20);
	REQUIRE_OK(tunables_restore(&t, &err), err);
	CHECK_INT(entries_for(64 * GIB, "262144"), 2 << 20);
	CHECK(begins(FLOWS "buckets", "524288"));
	REQUIRE_OK(tunables_restore(&t, &err), err);
	CHECK(begins(FLOWS "max", "262144") && begins(FLOWS "buckets", "262144"));
}

TEST(the_topology_of_alternately_numbered_sockets_is_read)
{
	struct topology got;

	machine();
	topology_read(&got, t.root);
	CHECK(got.core[5] == 5 && got.numa[5] == 0);
	put("sys/devices/system/cpu/online", "0-7");
	for (int cpu = 0; cpu < 8; cpu++)
		put(FORMAT("sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu),
		    FORMAT("%d,%d", cpu % 4, cpu % 4 + 4));
	put("sys/devices/system/node/online", "0,2-3");
	put("sys/devices/system/node/node0/cpulist", "0,2,4,6");
	put("sys/devices/system/node/node2/cpulist", "1,3,5,7");
	put("sys/devices/system/node/node3/cpulist", ""); /* memory alone */
	topology_read(&got, t.root);
	for (int cpu = 0; cpu < 8; cpu++)
		CHECK(got.core[cpu] == cpu % 4 && got.numa[cpu] == cpu % 2);
}
