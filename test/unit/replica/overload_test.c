/* Replicas that are slow but alive, in virtual time: late messages, pauses, a source that stalls.
 */
#include "base/version.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "model/service/task_log.h"
#include "replica/parts.h"
#include "sched/watch.h"
#include "unit/cluster/simdisk.h"
#include "unit/test.h"

#include <sys/param.h>
#include <sys/stat.h>

#define STEP_MS   10
#define NODES_MAX (MEMBERS_MAX + 8)

struct packet {
	struct packet *next;
	uint64_t from;
	int64_t at;
	struct str bytes;
};

static struct machine {
	struct simdisk disk;
	struct replica *r;
	uint64_t server, hears_only;
	struct packet *inbox;
	int64_t paused_until;
	int64_t bytes_per_ms, busy_until; /* of its link; 0: no limit */
	int reads;
	size_t bytes, messages; /* sent to it */
} rack[NODES_MAX];
static int count;
static int64_t now = 100000, latency_ms;
static bool answered, may_fail;
static struct str result;
static struct arena a;
static struct err e;

static int64_t mono(void *ctx)
{
	(void)ctx;
	return now;
}

static int64_t wall(void *ctx)
{
	return mono(ctx) * 1000000;
}

static uint64_t number(void *ctx)
{
	return sim_random(&((struct machine *)ctx)->disk);
}

static void reply(void *ctx, uint64_t ticket, const struct err *why, struct str bytes, int64_t rev)
{
	(void)ctx, (void)ticket, (void)rev;
	CHECK_STR(why && !may_fail ? why->msg : "", "");
	answered = true;
	result = arena_str(&a, bytes);
}

static void fresh(void *ctx, uint64_t ticket, const struct err *why)
{
	(void)ticket;
	((struct machine *)ctx)->reads += !why;
}

static void post(void *ctx, uint64_t to, struct str bytes)
{
	uint64_t from = ((struct machine *)ctx)->server;

	for (struct machine *m = rack; m < rack + count; m++) {
		struct packet **end = &m->inbox;

		if (m->server != to || (m->hears_only && m->hears_only != from))
			continue;
		m->bytes += bytes.n;
		m->messages++;
		while (*end)
			end = &(*end)->next;
		*end = arena_new(&a, struct packet);
		m->busy_until = MAX(m->busy_until, now) +
		                (m->bytes_per_ms ? (int64_t)bytes.n / m->bytes_per_ms : 0);
		**end = (struct packet){ NULL, from, m->busy_until + latency_ms,
			                 arena_str(&a, bytes) };
	}
}

static void step(struct machine *m)
{
	for (; m->inbox && m->inbox->at <= now; m->inbox = m->inbox->next)
		REQUIRE_OK(replica_receive(m->r, m->inbox->from, m->inbox->bytes, &e), e);
	if (m->inbox && m->bytes_per_ms)
		replica_receiving(m->r, m->inbox->from);
	REQUIRE_OK(replica_tick(m->r, &e), e);
	REQUIRE_OK(replica_run(m->r, &e), e);
	replica_work(m->r);
}

static void pass(int64_t ms)
{
	for (int64_t end = now + ms; now < end; now += STEP_MS)
		for (struct machine *m = rack; m < rack + count; m++)
			if (m->paused_until <= now)
				step(m);
}

static void command(int cmd, const struct field *f, const void *in)
{
	replica_command(rack->r, &(struct replica_call){ .cmd = cmd,
	                                                 .account = STR("operator"),
	                                                 .operator_ = true,
	                                                 .from_node = true,
	                                                 .payload = rec_encode_arena(&a, f, in) });
	answered = false;
	for (int i = 0; !answered && i < 100; i++)
		pass(100);
}

static struct node next_node(void)
{
	return (struct node){ .id = arena_printf(&a, "%032x", count + 1),
		              .key = arena_printf(&a, "%064x", count + 1),
		              .name = arena_printf(&a, "n%d", count),
		              .address = arena_printf(&a, "n%d", count),
		              .records = triton_records };
}

static void start(const struct node *n)
{
	struct machine *m = &rack[count];
	struct replica_hooks hooks = { .ctx = m,
		                       .mono_ms = mono,
		                       .wall_ns = wall,
		                       .random = number,
		                       .reply = reply,
		                       .fresh = fresh,
		                       .send = post };
	struct replica_config cfg = { .disk = &m->disk.disk,
		                      .state_dir = arena_printf(&a, "%s/%d", test_dir(), count).p,
		                      .boot_id = "boot",
		                      .node = n->id,
		                      .join = count > 0,
		                      .server = (uint64_t)n->server,
		                      .snapshot_bytes = 64 << 10 };

	sim_init(&m->disk, (uint64_t)++count);
	REQUIRE(mkdir(cfg.state_dir, 0700) == 0);
	m->r = replica_open(&cfg, &hooks, &e);
	REQUIRE(m->r);
	m->server = replica_status(m->r).server;
}

static void found(int nodes)
{
	struct cluster_init init = { .cluster.name = STR("dc1"), .node = next_node() };

	start(&init.node);
	command(CMD_CLUSTER_INIT, cluster_init_fields, &init);
	while (count < nodes) {
		struct node_join join = { .token = next_node().id, .node = next_node() };
		struct join_token token = { .hash = hash_sha256_hex(&a, join.token),
			                    .expires.ns = 2 * wall(NULL) };
		struct node_joined joined = { 0 };

		command(CMD_TOKEN_CREATE, join_token_fields, &token);
		command(CMD_NODE_JOIN, node_join_fields, &join);
		REQUIRE_OK(rec_decode(&a, result, node_joined_fields, &joined, &e), e);
		start(&joined.node);
		pass(2000);
	}
	REQUIRE(replica_status(rack->r).voters == (size_t)MIN(nodes, 5));
}

static struct machine *leader(void)
{
	for (struct machine *m = rack; m < rack + count; m++)
		if (m->paused_until <= now && replica_status(m->r).leader)
			return m;
	return NULL;
}

TEST(a_read_succeeds_although_each_answer_comes_after_the_retry)
{
	found(3);
	latency_ms = 150;
	for (int i = 0; i < 30; i++) {
		replica_fresh(rack[i % 3].r, 0);
		pass(130);
	}
	pass(2000);
	for (int i = 0; i < 3; i++)
		CHECK_INT(rack[i].reads, 10);
}

TEST(leaders_that_keep_pausing_get_more_time_until_it_is_calm)
{
	int64_t term;

	found(3);
	pass(20000);
	term = replica_status(rack->r).term;
	for (int i = 0; i < 10; i++) {
		REQUIRE(leader());
		leader()->paused_until = now + 900;
		pass(3000);
	}
	CHECK_INT(replica_status(rack->r).term - term, 2);
	pass(30000);
	leader()->paused_until = INT64_MAX;
	pass(800);
	CHECK(leader());
}

TEST(a_slow_member_is_not_sent_the_same_entries_with_each_heartbeat)
{
	enum { ENTRIES = 20, BYTES = 50000 };
	struct volume v = { 0 };

	found(3);
	pairs_add(&a, &v.labels, STR("large"), arena_printf(&a, "%0*d", BYTES, 0));
	rack[2].paused_until = INT64_MAX;
	for (int n = 0; n < ENTRIES; n++) {
		v.name = arena_printf(&a, "volume-%d", n);
		command(CMD_VOLUME_CREATE, volume_fields, &v);
	}
	rack[2].bytes = 0;
	pass(3000);
	CHECK_INT(MAX(rack[2].bytes / ENTRIES / BYTES, 4), 4);

	rack[2].inbox = NULL;
	rack[2].paused_until = 0;
	pass(3000);
	CHECK_INT(replica_status(rack[2].r).revision, replica_status(rack->r).revision);
}

TEST(a_follower_waits_for_an_entry_that_takes_seconds_to_arrive)
{
	enum { BYTES = 60000 };
	struct machine *slow = &rack[MEMBERS_MAX];
	struct volume v = { .name = STR("large") };

	found(MEMBERS_MAX + 1);
	pass(6000);
	pairs_add(&a, &v.labels, STR("large"), arena_printf(&a, "%0*d", BYTES, 0));
	slow->bytes_per_ms = 10;
	slow->bytes = 0;
	command(CMD_VOLUME_CREATE, volume_fields, &v);
	pass(5000);
	CHECK(replica_status(slow->r).leader_server == rack->server);
	pass(3000);
	CHECK_INT(replica_status(slow->r).revision, replica_status(rack->r).revision);
	CHECK_INT(slow->bytes / BYTES, 1);
}

/* The messages that a follower gets for 100 entries within a second, after its own command. */
static size_t messages_after(struct machine *m, int cmd, const struct field *f, const void *in)
{
	struct replica_call call = { .cmd = cmd,
		                     .account = STR("operator"),
		                     .operator_ = true,
		                     .payload = rec_encode_arena(&a, f, in) };

	may_fail = true;
	replica_command(m->r, &call);
	pass(100);
	may_fail = false;
	m->messages = 0;
	call.cmd = CMD_VOLUME_CREATE;
	for (int i = 0; i < 100; i++) {
		struct volume v = { .name = arena_printf(&a, "volume-%d-%d", cmd, i) };

		call.payload = rec_encode_arena(&a, volume_fields, &v);
		replica_command(rack->r, &call);
		pass(STEP_MS);
	}
	return m->messages;
}

TEST(a_follower_gets_entries_at_once_for_a_client_but_not_for_keeping_a_log)
{
	struct machine *m = &rack[MEMBERS_MAX];
	struct task_log_keep keep = { .service = STR("gone"), .task = STR("gone") };

	found(MEMBERS_MAX + 1);
	pass(6000);
	CHECK(messages_after(m, CMD_TASK_LOG_KEEP, task_log_keep_fields, &keep) < 30);
	CHECK(messages_after(m, CMD_VOLUME_CREATE, volume_fields,
	                     &(struct volume){ .name = STR("mine") }) > 40);
}

/* --- members in a large data center, while entries keep coming --- */

static void volume_create(struct machine *m, bool from_node)
{
	static int serial;
	struct volume v = { .name = arena_printf(&a, "paced-%d", serial++) };
	struct replica_call call = { .cmd = CMD_VOLUME_CREATE,
		                     .account = STR("operator"),
		                     .operator_ = true,
		                     .from_node = from_node,
		                     .payload = rec_encode_arena(&a, volume_fields, &v) };

	answered = false;
	replica_command(m->r, &call);
}

/* Lets messages arrive while the time stands still, so that no beat helps. */
static void exchange(void)
{
	for (int round = 0; round < 8; round++)
		for (struct machine *m = rack; m < rack + count; m++)
			if (m->paused_until <= now)
				step(m);
}

static void burst(int entries)
{
	for (int i = 0; i < entries; i++) {
		volume_create(rack, true);
		exchange();
		CHECK(answered);
		now += 2;
	}
}

static void found_busy(void)
{
	found(NODES_MAX);
	pass(6000);
	burst(40);
}

static int64_t lag(const struct machine *m)
{
	return replica_status(rack->r).revision - replica_status(m->r).revision;
}

TEST(only_a_majority_gets_each_entry_at_once_and_the_others_catch_up)
{
	int prompt = 0;

	found_busy();
	for (int i = 0; i < count; i++)
		rack[i].messages = 0;
	burst(100);
	for (int i = 1; i < MEMBERS_MAX; i++) {
		prompt += rack[i].messages >= 100;
		CHECK(rack[i].messages < 40 || (rack[i].messages >= 100 && rack[i].messages < 140));
	}
	CHECK_INT(prompt, 2);
	pass(200);
	for (int i = 1; i < MEMBERS_MAX; i++)
		CHECK_INT(lag(&rack[i]), 0);
}

/* The newest member is left out: the library sends to it only with heartbeats, until it has
 * confirmed an entry. */
TEST(in_a_small_data_center_each_node_learns_of_each_commit_at_once)
{
	found(MEMBERS_MAX);
	pass(6000);
	for (int n = 0; n < 40; n++) {
		burst(1);
		for (int i = 1; i < count - 1; i++)
			CHECK_INT(lag(&rack[i]), 0);
	}
}

TEST(no_command_and_no_read_waits_for_a_beat)
{
	found_busy();
	for (struct machine *m = rack + 1; m < rack + count; m++) {
		burst(3);
		volume_create(m, true);
		exchange();
		CHECK(answered);
		burst(3);
		replica_fresh(m->r, 0);
		exchange();
		CHECK_INT(m->reads, 1);
		CHECK_INT(lag(m), 0);
	}
}

TEST(a_voter_that_stops_delays_one_entry_and_one_read_by_10_ms)
{
	found_busy();
	for (struct machine *m = rack + 1; m < rack + MEMBERS_MAX; m++) {
		m->paused_until = INT64_MAX;
		rack->reads = 0;
		volume_create(rack, true);
		replica_fresh(rack->r, 0);
		exchange();
		CHECK((answered && rack->reads) || replica_deadline(rack->r) <= now + 10);
		now += 10;
		exchange();
		CHECK(answered && rack->reads);
		burst(10);
		m->paused_until = 0;
		burst(50);
	}
}

TEST(nodes_that_join_spread_over_the_members)
{
	int fed = 0;

	found(NODES_MAX);
	pass(6000);
	for (int i = MEMBERS_MAX; i < count; i++) {
		CHECK(replica_status(rack[i].r).current);
		fed += feed_serves(rack->r, rack[i].server);
	}
	CHECK(fed <= (count - MEMBERS_MAX) / 2);
}

TEST(a_follower_whose_sources_stall_is_still_heard_by_the_leader)
{
	int64_t longest = 0;

	found(NODES_MAX);
	for (int i = MEMBERS_MAX; i < count; i++)
		rack[i].hears_only = rack->server;
	for (int k = 0; k < 150; k++) {
		pass(100);
		for (int i = MEMBERS_MAX; i < count; i++)
			longest = MAX(longest, replica_heard(rack->r, rack[i].server));
	}
	CHECK_INT(MAX(longest, WATCH_LOST_MS / 3), WATCH_LOST_MS / 3);
}

TEST(voters_take_their_snapshots_at_different_times)
{
	int64_t before[5] = { 0 };
	int taken = 0, most = 0;

	found(5);
	for (int n = 0; taken < 10 && n < 2000; n++) {
		int together = 0;

		command(CMD_VOLUME_CREATE, volume_fields,
		        &(struct volume){ .name = arena_printf(&a, "volume-%d", n) });
		for (int i = 0; i < 5; i++) {
			together += replica_status(rack[i].r).snapshot_index > before[i];
			before[i] = replica_status(rack[i].r).snapshot_index;
		}
		taken += together;
		most = MAX(most, together);
	}
	CHECK_INT(taken, 10);
	CHECK_INT(most, 1);
}
