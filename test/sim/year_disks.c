/* Tenants who fill one node's disk, each within its limit, with files and with removed volumes. The
 * node is a model, which measures, asks sched/disk_shares.h, and sends the real commands. Whatever
 * they do:
 *
 * - An account at its limit can still create a volume of any size.
 * - An account that holds less than the average loses nothing, and can go on writing.
 * - Each deletion is a loss record, and an account that is stopped has a critical problem. */
#include "sim/year.h"

#include "base/find.h"
#include "model/account/loss.h"
#include "model/command_list.h" /* for the payloads */
#include "sched/disk_shares.h"

#include <sys/param.h>

#define GIB   (INT64_C(1) << 30)
#define DISK  (100 * GIB)
#define LIMIT (40 * GIB)
#define STEPS 60

static const char *const logins[] = { "dora", "eve", "finn", "gus", "hal" }; /* dora is modest */
#define COUNT (int)(sizeof logins / sizeof *logins)

static int64_t files[COUNT];
static struct disk_share shares[COUNT];
static int64_t free_bytes;

static struct removed_volumes removed_of(int i)
{
	struct removed_volumes all;

	year_list(key_prefix(&year.tick, KEY_REMOVED, str_of(logins[i])).p, removed_volume_fields,
	          sizeof *all.v, &all);
	return all;
}

static void measure_and_report(void)
{
	struct disk_holding all[COUNT];

	free_bytes = DISK;
	for (int i = 0; i < COUNT; i++) {
		struct removed_volumes removed = removed_of(i);

		shares[i].bytes = files[i];
		EACH_IN (it, removed) {
			shares[i].bytes += it->bytes;
		}
		free_bytes -= shares[i].bytes;
	}
	disk_shares_judge(shares, COUNT, DISK, free_bytes);
	for (int i = 0; i < COUNT; i++)
		all[i] = (struct disk_holding){ .account = str_of(logins[i]),
			                        .bytes = files[i],
			                        .other = shares[i].bytes - files[i],
			                        .pays = shares[i].pays,
			                        .is_stopped = !shares[i].room };
	if (!AS_OPERATOR(year.hosts, CMD_DISK_HOLDINGS, disk_holdings_report, { { all, COUNT } }))
		year_fail("the node's report is refused: %s", year.e.msg);
}

static bool is_small(int i)
{
	int64_t holders = 0;

	for (int k = 0; k < COUNT; k++)
		holders += shares[k].bytes > 0;
	return shares[i].bytes * holders < DISK - free_bytes;
}

static void check_deletions(int i, struct removed_volumes had)
{
	struct removed_volumes has = removed_of(i);
	struct losses listed;

	year_list(key_prefix(&year.tick, KEY_LOSS, str_of(logins[i])).p, loss_fields,
	          sizeof *listed.v, &listed);
	EACH_IN (it, had) {
		if (FIND_BY(&has, id, it->id))
			continue;
		if (is_small(i))
			year_fail("%s holds less than the average, and loses a volume", logins[i]);
		if (!FIND_BY(&listed, name, it->volume.name))
			year_fail("%s is not told of a removed volume that is deleted", logins[i]);
	}
}

static void make_room(void)
{
	struct tidy q = { .bytes = DISK / 5 - free_bytes };
	struct removed_volumes had[COUNT];

	for (int i = 0; i < COUNT; i++) {
		had[i] = removed_of(i);
		if (shares[i].pays)
			strs_add(&year.tick, &q.payers, str_of(logins[i]));
	}
	told(year_send(year.hosts, OPERATOR_ACCOUNT, CMD_REMOVED_TIDY, tidy_fields, &q));
	for (int i = 0; i < COUNT; i++)
		check_deletions(i, had[i]);
}

static void check_stopped(void)
{
	struct problems all = status_problems();

	for (int i = 0; i < COUNT; i++) {
		bool is_told = false;

		EACH_IN (p, all) {
			is_told |= str_is(p->account, logins[i]) && str_is(p->type, "no-room") &&
			           p->level == PROBLEM_CRITICAL;
		}
		if (is_told != !shares[i].room)
			year_fail("the status is wrong about the room of %s", logins[i]);
	}
	if (!shares[0].room)
		year_fail("%s holds little, and cannot write", logins[0]);
}

/* It moves some of its files into a volume of a large size, and removes that. */
static void remove_volume(int i, int step)
{
	struct volume v = { .name = arena_printf(&year.tick, "v%d", step),
		            .node = year.hosts->id,
		            .hold = STR(HOLD_RESTORE),
		            .size = 10 * LIMIT };
	struct removed_report q = { .bytes = files[i] / (2 + year_roll(3)) };
	struct removed_volumes removed;

	if (!year_send(NULL, logins[i], CMD_VOLUME_CREATE, volume_fields, &v))
		return year_fail("%s cannot create an empty volume: %s", logins[i], year.e.msg);
	RESULT(volume, v);
	v.hold = STR_NONE;
	told(year_send(NULL, logins[i], CMD_VOLUME_RESTORED, volume_fields, &v));
	told(year_send(NULL, logins[i], CMD_VOLUME_REMOVE, by_name_fields,
	               &(struct by_name){ v.name }));
	removed = removed_of(i);
	q.id = FIND_BY(&removed, volume.name, v.name)->id;
	told(year_send(year.hosts, logins[i], CMD_REMOVED_REPORT, removed_report_fields, &q));
	files[i] -= q.bytes;
}

void check_disks(void)
{
	host_join();
	for (int i = 0; i < COUNT; i++)
		told(AS_OPERATOR(
			NULL, CMD_ACCOUNT_PUT, account_put,
			{ .account = { .login = str_of(logins[i]), .limits.disk = LIMIT } }));
	files[0] = GIB;
	remove_volume(0, STEPS);
	measure_and_report();
	for (int step = 0; step < STEPS && !year.failed; step++) {
		int i = 1 + year_roll(COUNT - 1), what = year_roll(8);

		if (what == 0)
			files[i] /= 2;
		else if (what < 3)
			remove_volume(i, step);
		else
			files[i] += MIN(LIMIT - files[i], shares[i].room) / (1 + year_roll(2));
		measure_and_report();
		check_stopped();
		make_room();
		measure_and_report();
	}
}
