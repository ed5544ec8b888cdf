/* Looks after the data partition while the node runs: halves of the mirror that go and come, errors
 * of the file system, trimming and scrubbing. */
#include "base/clock.h"
#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/raid.h"
#include "boot/storage.h"

#include <fcntl.h>
#include <stdlib.h>

#define LOOK_MS    3000
#define ROUTINE_MS 3600000
#define DAY_S      INT64_C(86400)
#define ALARM_MS   60000   /* between damage and the reboot, for a scrape to see it */
#define RELAPSE_MS 3600000 /* after a boot that repaired, so that a bad disk cannot loop */
#define TRIED_FILE INIT_DIR "/halves-tried"

static void show(const struct disk_health *h)
{
	if (str_is(h->raid, "degraded"))
		console_status("mirror", "Warning: the mirror is running on one disk");
	else if (str_is(h->raid, "rebuilding"))
		console_status("mirror", "The mirror is being rebuilt");
	else if (h->raid.n)
		console_status("mirror", "The mirror is complete");
}

/* A file system can only be repaired while it is not mounted. */
static void on_damage(struct arena *a)
{
	data_fs_request_repair(a, installed_disks(a));
	console_status("damage",
	               "Error: the file system is damaged; the machine will reboot to repair it");
	do
		clock_sleep_ms(ALARM_MS);
	while (file_exists(REPAIRED_FILE) && clock_mono_ms() < RELAPSE_MS);
	kill(1, SIGNAL_REBOOT);
	pause();
}

/* Changes when a disk or a partition comes or goes. */
static struct str block_devices(struct arena *a)
{
	struct strs disks = file_names(a, "/sys/block"), words = file_names(a, "/sys/class/block"),
		    all = { 0 };

	for (size_t i = 0; i < disks.n; i++)
		if (!str_starts(disks.v[i], STR("loop")) && !str_starts(disks.v[i], STR("drbd")))
			strs_add(a, &all, disk_attachment(a, disks.v[i].p));
	for (size_t i = 0; i < words.n; i++)
		if (!str_starts(words.v[i], STR("loop")) && !str_starts(words.v[i], STR("drbd")))
			strs_add(a, &all, words.v[i]);
	return strs_join(a, &all, ' ');
}

/* A member that fails where it is would fail again. It gets another chance only when it is plugged
 * in again, or at the next boot. */
static int on_devices_changed(struct arena *a, struct err *e)
{
	struct strs tried = conf_split(a, file_value(a, TRIED_FILE), " ");
	auto_fd lock = change_begin(e);

	if (lock < 0)
		return -1;
	RUN(a, NULL, "mdadm", RAID_DEVICE, "--fail", "detached", "--remove", "detached");

	struct raid_members members = data_health(a).members;

	for (const struct raid_member *m = members.v; m < members.v + members.n; m++)
		if (!strs_has(&tried, disk_attachment(a, m->disk.p)))
			strs_add(a, &tried, disk_attachment(a, m->disk.p));

	int rc = installed_disks(a).n == 1 ? raid_rejoin(a, &tried, e) : 0;

	return file_store(TRIED_FILE, strs_join(a, &tried, ' '), e) ? -1 : rc;
}

int disks_service(struct arena *a, struct err *e)
{
	auto_fd kmsg = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	lseek(kmsg, 0, SEEK_END); /* past the damage that this boot has repaired */
	for (struct str known = STR("");; clock_sleep_ms(LOOK_MS)) {
		auto_arena scratch = ARENA_INIT;
		struct disk_health h = data_health(&scratch);

		show(&h);
		if (h.errors || data_fs_damage_logged(&scratch, kmsg))
			on_damage(&scratch);
		if (!h.raid.n || !file_exists(READY_FILE) || str_eq(block_devices(&scratch), known))
			continue;
		disks_settle(1000);
		arena_release(a);
		known = block_devices(a);
		if (on_devices_changed(&scratch, e))
			return -1;
		console_status("disks", "");
	}
}

/* The first period begins now, and so does one after the clock has gone back. */
static bool is_due(struct arena *a, const char *stamp, int days)
{
	int64_t now = clock_wall_ns() / NS_PER_SECOND,
		last = strtoll(file_value(a, "%s", stamp), NULL, 10);
	bool due = last && now - last >= days * DAY_S;

	if (due || !last || last > now)
		file_store(stamp, arena_printf(a, "%lld", (long long)now), NULL);
	return due;
}

/* A scrub reads both halves, and md rewrites a sector that one of them cannot read. */
int routine_service(struct arena *a, struct err *e)
{
	for (;; clock_sleep_ms(ROUTINE_MS), arena_release(a)) {
		if (is_due(a, SYSTEM_DIR "/trimmed", 7) && RUN(a, NULL, "fstrim", DATA_DIR) == 0)
			console_say("Trimmed the data partition"); /* not every disk can */
		if (str_is(data_health(a).raid, "ok") && is_due(a, SYSTEM_DIR "/scrubbed", 30)) {
			if (file_put("/sys/block/md0/md/sync_action", STR("check"), e))
				return -1;
			console_say("Scrubbing the mirror");
		}
	}
}
