/* The resyncs of many volumes. test/sim/drbd_volume.c has the life of one. */
#include "sched/drbd_volume.h"

#include "unit/test.h"

#define NODES   4
#define VOLUMES 12

static struct pairing {
	struct drbd_volume record;
	int nodes[2]; /* the home, the standby */
	bool paused[2];
} all[VOLUMES];

static struct drbd_status device_of(const struct pairing *p, int side)
{
	return (struct drbd_status){
		.exists = true,
		.primary = side == 0,
		.link = p->record.in_sync ? DRBD_CONNECTED : DRBD_RESYNC,
		.disk = side == 0 || p->record.in_sync ? DRBD_UP_TO_DATE : DRBD_STALE,
		.peer_disk = side == 1 || p->record.in_sync ? DRBD_UP_TO_DATE : DRBD_STALE,
		.paused = p->paused[side],
		.paused_by_peer = p->paused[!side],
	};
}

/* Returns whether the node did anything. */
static bool look(struct pairing *p, int side)
{
	struct drbd_volume_facts f = { .record = &p->record,
		                       .is_home = side == 0,
		                       .device = device_of(p, side),
		                       .attached = true,
		                       .right_peer = true,
		                       .mounted = side == 0 };
	enum drbd_volume_action action;

	for (const struct pairing *o = all; o < all + VOLUMES; o++) {
		int its_side = o->nodes[1] == p->nodes[side];
		struct drbd_status device = device_of(o, its_side);

		if (o->nodes[its_side] == p->nodes[side])
			f.resyncs_ahead +=
				drbd_volume_resync_is_ahead(&o->record, &device, &p->record);
	}
	action = drbd_volume_plan(&f);
	if (!action)
		return false;
	REQUIRE(action == (p->paused[side] ? DO_RESUME_SYNC : DO_PAUSE_SYNC));
	p->paused[side] = !p->paused[side];
	return true;
}

static void settle(void)
{
	for (int round = 0, actions = 1; actions; round++) {
		REQUIRE(round <= 2 * VOLUMES);
		actions = 0;
		for (int i = 0; i < 2 * VOLUMES; i++)
			actions += look(&all[i / 2], i % 2);
	}
}

/* Returns how many resyncs ran. */
static int copy_some(void)
{
	int busy[NODES] = { 0 }, running = 0;

	for (struct pairing *p = all; p < all + VOLUMES; p++) {
		if (p->record.in_sync || p->paused[0] || p->paused[1])
			continue;
		running++;
		for (int side = 0; side < 2; side++)
			REQUIRE(++busy[p->nodes[side]] <= 2);
		p->record.percent += (int64_t)(test_rand() % 40);
		p->record.in_sync = p->record.percent >= 100;
	}
	return running;
}

TEST(a_node_runs_two_resyncs_at_most_and_all_of_them_end)
{
	for (int run = 0; run < 50; run++) {
		for (int i = 0; i < VOLUMES; i++) {
			int home = (int)(test_rand() % NODES);

			all[i] = (struct pairing){
				.record = { .id = str_make(&"abcdefghijkl"[i], 1),
				            .formatted = true,
				            .size = DRBD_VOLUME_SIZE_MIN << test_rand() % 3 },
				.nodes = { home,
				           (home + 1 + (int)(test_rand() % (NODES - 1))) % NODES },
			};
		}
		do
			settle();
		while (copy_some());
		for (int i = 0; i < VOLUMES; i++)
			CHECK(all[i].record.in_sync);
	}
}
