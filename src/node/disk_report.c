#include "node/disk_report.h"

#include "base/version.h"
#include "model/keys.h"
#include "model/room.h"
#include "node/report.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define LOOK_MS     2000
#define CHANGE_PART 4 /* each report is an entry of the log, so smaller changes are not sent */
#define CHANGE_MIN  (1 << 20)
#define UNKNOWN     (-1)

static struct {
	struct node_role *node;
	struct loop_timer timer;
	int64_t told; /* what the leader has, as in struct disk_report; or UNKNOWN */
	bool sending;
} self;

static int64_t measure(const struct node_role *n)
{
	struct statvfs fs;
	uint64_t bytes;

	if (fstatvfs(n->rt.data, &fs) || !fs.f_blocks)
		return 0;
	bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	return bytes >= DISK_PLENTY ? 0 : MAX((int64_t)bytes, 1);
}

static bool is_news(int64_t free)
{
	int64_t was = self.told ?: DISK_PLENTY, is = free ?: DISK_PLENTY;

	return self.told == UNKNOWN || llabs(is - was) > MAX(was / CHANGE_PART, CHANGE_MIN);
}

/* Returns whether the leader takes reports. It may still have one from before a restart. */
static bool state_read(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct node_room room = { 0 };
	struct cluster dc = { 0 };

	if (view_begin(n->view, &t, NULL) || view_cluster(&t, &a, &dc, NULL) != 1)
		return false;
	if (view_get(&t, &a, key_make(&a, KEY_ROOM, n->id), node_room_fields, &room, NULL) == 1)
		self.told = room.disk_free;
	return dc.records >= RECORDS_FAULT_REPORTS;
}

static void sent(void *ctx, const struct err *e, struct str payload)
{
	(void)ctx;
	(void)payload;
	self.sending = false;
	if (e)
		self.told = UNKNOWN;
}

static void look(struct loop_timer *timer)
{
	struct node_role *n = self.node;
	struct disk_report report = { measure(n) };

	loop_after(&n->loop, timer, LOOK_MS);
	if (!n->registered || self.sending || !is_news(report.free))
		return;
	if (!state_read(n) || !is_news(report.free))
		return;
	self.told = report.free;
	self.sending = true;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_NODE_DISK, disk_report_fields, &report, sent,
	             NULL);
}

void disk_report_start(struct node_role *n)
{
	self.node = n;
	self.told = UNKNOWN;
	self.timer.fire = look;
	loop_after(&n->loop, &self.timer, LOOK_MS);
}
