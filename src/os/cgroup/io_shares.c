/* Kernel documentation: block/bfq-iosched, and "IO Interface Files" in admin-guide/cgroup-v2. */
#include "os/cgroup/io_shares.h"

#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define QOS       "sys/fs/cgroup/io.cost.qos"
#define DEPTH_MAX 8 /* of stacked devices */

/* io.cost holds groups to their weights while the disk is saturated. By default it sees that only
 * when the queue has no slot left, which on a deep queue is never, so it gets a latency target. A
 * low percentile and a floor keep a disk that stalls now and then from being throttled for it. */
#define QOS_ON      "%s enable=1 ctrl=user rpct=75 rlat=%d wpct=75 wlat=%d min=5 max=10000"
#define SSD_US      25000
#define SPINNING_US 100000

struct disk {
	const char *dir, *name, *number; /* number: "8:0" */
	struct str scheduler;            /* empty: it has no request queue */
	struct str qos;                  /* its line of io.cost.qos, or empty */
	bool rotational, multiqueue;
};

static const char *below(struct arena *a, const char *dir, const char *name)
{
	return arena_printf(a, "%s/%s", dir, name).p;
}

static bool exists(int root, const char *path)
{
	return faccessat(root, path, F_OK, 0) == 0;
}

/* Adds the numbers of the disks below a block device. */
static void find_disks(struct arena *a, int root, const char *dir, int depth, struct strs *out)
{
	struct strs slaves = { 0 };

	if (exists(root, below(a, dir, "partition")))
		dir = below(a, dir, "..");

	auto_fd fd = openat(root, dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct str number = tunable_read(a, fd, "dev");

	if (depth < DEPTH_MAX)
		path_list(a, fd, "slaves", &slaves, NULL);
	for (size_t i = 0; i < slaves.n; i++)
		find_disks(a, root, below(a, below(a, dir, "slaves"), slaves.v[i].p), depth + 1,
		           out);
	if (slaves.n == 0 && number.n && !strs_has(out, number))
		strs_add(a, out, number);
}

static struct strs disks_of(struct arena *a, int root, dev_t dev)
{
	struct strs all = { 0 };

	find_disks(a, root, arena_printf(a, "sys/dev/block/%u:%u", major(dev), minor(dev)).p, 0,
	           &all);
	return all;
}

static struct disk disk_read(struct arena *a, int root, const char *number)
{
	struct disk d = { .dir = below(a, "sys/dev/block", number), .number = number };
	auto_fd dir = openat(root, d.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct str others;

	d.name = tunable_line(a, dir, "uevent", STR("DEVNAME=")).p;
	d.qos = tunable_line(a, root, QOS, arena_printf(a, "%s ", number));
	d.rotational = str_is(tunable_read(a, dir, "queue/rotational"), "1");
	d.multiqueue = exists(dir, "mq/1");
	if (!exists(dir, "mq"))
		return d;
	d.scheduler = tunable_read(a, dir, "queue/scheduler"); /* "none [mq-deadline] kyber" */
	if (str_cut(d.scheduler, '[', &others, &d.scheduler))
		str_cut(d.scheduler, ']', &d.scheduler, &others);
	else
		d.scheduler = STR("none");
	return d;
}

static const char *controller_of(const struct disk *d)
{
	if (str_is(d->scheduler, "bfq"))
		return "bfq";
	return d->scheduler.n && str_contains(d->qos, "enable=1") ? "io.cost" : NULL;
}

struct io_shares io_shares_read(struct arena *a, int root, dev_t dev)
{
	struct strs disks = disks_of(a, root, dev);
	const char *common = NULL;

	for (size_t i = 0; i < disks.n; i++) {
		struct disk d = disk_read(a, root, disks.v[i].p);
		const char *own = controller_of(&d);
		const char *lack = d.scheduler.n ? "neither BFQ nor io.cost" : "no request queue";

		if (!own)
			return (struct io_shares){ STR("none"), arena_printf(a, "disk %s has %s",
				                                             d.name, lack) };
		common = !common || strcmp(common, own) == 0 ? own : "mixed";
	}
	if (!common)
		return (struct io_shares){
			STR("none"), STR("the data directory has no block device of its own")
		};
	return (struct io_shares){ .controller = str_of(common) };
}

static bool suits_bfq(const struct disk *d)
{
	return d->rotational || !d->multiqueue;
}

bool io_shares_possible(int root, dev_t dev)
{
	auto_arena a = ARENA_INIT;
	struct strs disks = disks_of(&a, root, dev);

	for (size_t i = 0; i < disks.n; i++) {
		struct disk d = disk_read(&a, root, disks.v[i].p);

		if (!d.scheduler.n || !(controller_of(&d) || suits_bfq(&d) || exists(root, QOS)))
			return false;
	}
	return disks.n > 0;
}

static int enable_bfq(struct arena *a, const struct tunables *t, const struct disk *d,
                      struct err *e)
{
	struct tunable_change c = { below(a, d->dir, "queue/scheduler"), "bfq", "[bfq]",
		                    arena_cstr(a, d->scheduler) };

	/* The kernel starts with mq-deadline, or with none where there are several queues. */
	if (!str_is(d->scheduler, "mq-deadline") &&
	    !(d->multiqueue && str_is(d->scheduler, "none")))
		return err_set(e, EEXIST, "its scheduler was set to %s", c.undo);
	if (tunable_set(t, &c, e))
		return err_wrap(e, "switch to BFQ");
	/* It would multiply the weight of whatever looks interactive. */
	path_put(t->root, below(a, d->dir, "queue/iosched/low_latency"), "0", NULL);
	return 0;
}

static int enable_io_cost(struct arena *a, const struct tunables *t, const struct disk *d,
                          struct err *e)
{
	int target_us = d->rotational ? SPINNING_US : SSD_US;
	struct tunable_change c = {
		.path = QOS,
		.value = arena_printf(a, QOS_ON, d->number, target_us, target_us).p,
		.shown = arena_printf(a, "%s enable=1 ctrl=user rpct=75.00 rlat=%d ", d->number,
		                      target_us)
		                 .p,
		.undo = arena_printf(a, "%s enable=0 ctrl=auto", d->number).p,
	};

	if (!exists(t->root, QOS))
		return err_set(e, ENOTSUP, "io.cost needs cgroup v2 and CONFIG_BLK_CGROUP_IOCOST");
	if (str_contains(d->qos, "ctrl=user"))
		return err_set(e, EEXIST, "io.cost was configured and turned off");
	return tunable_set(t, &c, e);
}

/* BFQ needs no model of the disk and divides it at any load, but takes one lock for each request.
 * That would cost an SSD with several queues most of its speed. */
static int disk_enable(struct arena *a, const struct tunables *t, const struct disk *d,
                       struct err *e)
{
	struct err bfq = { .msg = "BFQ would slow it down" };

	if (controller_of(d))
		return 0;
	if (!d->scheduler.n)
		return err_set(e, ENOTSUP, "disk %s has no request queue", d->name);
	if (suits_bfq(d) && enable_bfq(a, t, d, &bfq) == 0)
		return 0;
	return enable_io_cost(a, t, d, e) ? err_wrap(e, "disk %s: %s", d->name, bfq.msg) : 0;
}

int io_shares_enable(const struct tunables *t, dev_t dev, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs disks = disks_of(&a, t->root, dev);
	int rc = 0;

	for (size_t i = 0; i < disks.n; i++) {
		struct disk d = disk_read(&a, t->root, disks.v[i].p);

		rc |= disk_enable(&a, t, &d, e);
	}
	return rc;
}
