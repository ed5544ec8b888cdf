#include "node/disk_report.h"

#include "model/keys.h"
#include "model/node/room.h"
#include "node/offer.h"
#include "node/report.h"
#include "os/machine.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define LOOK_MS           2000
#define CHANGE_PART       4 /* each report is an entry of the log, so smaller changes are not sent */
#define CHANGE_MIN        (1 << 20)
#define MEMORY_CHANGE_MIN (64 << 20)
#define UNKNOWN           (-1)

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct disk_report told; /* what the leader has; or `free` is UNKNOWN */
	bool sending;
} self;

static int64_t disk_free(const struct node_role *n)
{
	struct statvfs fs;
	uint64_t bytes;

	if (fstatvfs(n->rt.data, &fs) || !fs.f_blocks)
		return 0;
	bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	return bytes >= DISK_PLENTY ? 0 : MAX((int64_t)bytes, 1);
}

/* What the containers hold. Other programs count once they make memory short. */
static int64_t memory_used(struct node_role *n)
{
	int64_t offer = offer_of_node().memory, available = machine_memory_available(), used = 0;
	struct cgroup_stats all;

	if (n->locals.n && cgroup_read_usage(&n->rt.cgroups, ".", &all, NULL) == 0)
		used = cgroup_memory_held(&all);
	if (available && available < offer / 2)
		used = MAX(used, offer - available);
	return MIN(used, offer);
}

static bool is_news(const struct disk_report *now)
{
	int64_t was = self.told.free ?: DISK_PLENTY, is = now->free ?: DISK_PLENTY;
	int64_t used = self.told.memory_used, unused = offer_of_node().memory - used;

	return self.told.free == UNKNOWN || llabs(is - was) > MAX(was / CHANGE_PART, CHANGE_MIN) ||
	       llabs(now->memory_used - used) >
	               MAX(MIN(used, unused) / CHANGE_PART, MEMORY_CHANGE_MIN);
}

/* Returns whether there is a state. The leader may still have a report from before a restart. */
static bool state_read(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct node_room room = { 0 };
	struct cluster dc = { 0 };

	if (view_begin(n->view, &t, NULL) || view_cluster(&t, &a, &dc, NULL) != 1)
		return false;
	if (view_get(&t, &a, key_make(&a, KEY_ROOM, n->id), node_room_fields, &room, NULL) == 1)
		self.told = (struct disk_report){ room.disk_free, room.memory_used };
	return true;
}

static void sent(void *ctx, const struct err *e, struct str payload)
{
	(void)ctx;
	(void)payload;
	self.sending = false;
	if (e)
		self.told.free = UNKNOWN;
}

static void look(struct loop_timer *timer)
{
	struct node_role *n = self.node;
	struct disk_report report = { disk_free(n), memory_used(n) };

	loop_after(&n->loop, timer, LOOK_MS);
	if (!n->registered || self.sending || !is_news(&report))
		return;
	if (!state_read(n) || !is_news(&report))
		return;
	self.told = report;
	self.sending = true;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_NODE_DISK, disk_report_fields, &report, sent,
	             NULL);
}

void disk_report_start(struct node_role *n)
{
	self.node = n;
	self.told.free = UNKNOWN;
	self.timer.fire = look;
	loop_after(&n->loop, &self.timer, LOOK_MS);
}
