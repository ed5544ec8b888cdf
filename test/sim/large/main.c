/* Usage: build/sim-large DIRECTORY [NODES CONTAINERS ACCOUNTS]. See large.h. */
#include "sim/large/large.h"

#include "base/version.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/node/room.h"
#include "replica/parts.h"
#include "store/view.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define CLIENTS  64
#define PHASE_US (600 * SECOND_US)
#define FOLLOWER (&world.nodes[MEMBERS]) /* the one with a replica */

static const char *directory;
static int to_replace;

static struct {
	struct request request;
	bool answered;
	struct arena a;
	struct str result;
} admin;

static struct {
	int64_t began_us, revision, term;
	struct usage_count used[MEMBERS + 1];
} phase;

static void answered(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	(void)r, (void)revision;
	if (e)
		fail("%s", e->msg);
	admin.answered = true;
	admin.result = arena_str(&admin.a, result);
}

static bool has_answer(void)
{
	return admin.answered;
}

static struct str ask(struct str account, const char *node, int cmd, const struct field *f,
                      const void *in)
{
	admin.request.done = answered;
	admin.answered = false;
	submit(LEADER, &admin.request,
	       (struct replica_call){ .cmd = cmd,
	                              .account = account,
	                              .node = str_of(node),
	                              .operator_ = true,
	                              .from_node = true },
	       f, in);
	run_until(has_answer, PHASE_US);
	return admin.result;
}

static struct node describe(struct machine *m)
{
	int i = (int)(m - world.nodes);

	snprintf(m->id, sizeof m->id, "%032x", (unsigned)i + 1);
	return (struct node){ .id = str_of(m->id),
		              .name = arena_printf(&admin.a, "n%d", i),
		              .key = arena_printf(&admin.a, "%064x", (unsigned)i + 1),
		              .address = arena_printf(&admin.a, "10.0.%d.%d:2377", i / 250,
		                                      i % 250 + 1),
		              .records = triton_records,
		              .cpus = 64,
		              .memory = 256ll << 30,
		              .disk = 8ll << 40 };
}

static void enrol(struct machine *m)
{
	struct node_join join = { .token = arena_printf(&admin.a, "secret%td", m - world.nodes),
		                  .node = describe(m) };
	struct join_token token = { .hash = hash_sha256_hex(&admin.a, join.token),
		                    .expires.ns = EPOCH_NS + 86400 * SECOND_US * 1000 };
	struct node_joined joined = { 0 };
	struct err e;

	ask(STR("operator"), "", CMD_TOKEN_CREATE, join_token_fields, &token);
	if (rec_decode(&admin.a, ask(STR("operator"), "", CMD_NODE_JOIN, node_join_fields, &join),
	               node_joined_fields, &joined, &e))
		fail("%s", e.msg);
	m->server = (uint64_t)joined.node.server;
	network_name(m);
	ask(STR("operator"), m->id, CMD_NODE_REGISTER, node_fields, &join.node);
}

static bool members_are_in(void)
{
	struct replica_status status = replica_status(LEADER->replica);

	return status.members == MEMBERS && status.voters == 5;
}

static bool all_run(void)
{
	return containers_pending() == 0;
}

static bool follower_is_level(void)
{
	return FOLLOWER->applied == LEADER->applied && FOLLOWER->busy_us <= world.now_us;
}

static bool all_are_replaced(void)
{
	return scheduler_lost() >= world.count / 20 && scheduler_moved() == to_replace && all_run();
}

/* The table and the models count on the first node. */
static void restore_leader(void)
{
	for (int tries = 0; !replica_status(LEADER->replica).leader; tries++) {
		struct err ignored;

		if (tries == 30)
			fail("the first node does not become the leader again");
		for (struct machine *m = LEADER; m < LEADER + MEMBERS; m++)
			if (replica_status(m->replica).leader)
				engine_transfer(m->replica->engine, LEADER->server, &ignored);
		run_until(NULL, SECOND_US);
	}
}

static void found(int accounts)
{
	struct cluster_init init = { .cluster.name = STR("large"), .node = describe(LEADER) };

	replica_start(LEADER, directory, false);
	ask(STR("operator"), "", CMD_CLUSTER_INIT, cluster_init_fields, &init);
	for (int i = 1; i < MEMBERS; i++) {
		enrol(&world.nodes[i]);
		replica_start(&world.nodes[i], directory, true);
	}
	run_until(members_are_in, PHASE_US);
	for (int i = MEMBERS; i < world.count; i++)
		enrol(&world.nodes[i]);
	for (int i = 0; i < accounts; i++) {
		struct account_put put = { .account.login = account_name(&admin.a, i) };

		ask(STR("operator"), "", CMD_ACCOUNT_PUT, account_put_fields, &put);
		ask(put.account.login, "", CMD_IMAGE_PUT, image_put_fields,
		    &(struct image_put){ .image.id = STR(IMAGE) });
	}
}

static void phase_begin(void)
{
	phase.began_us = world.now_us;
	phase.revision = LEADER->applied;
	phase.term = replica_status(LEADER->replica).term;
	LEADER->longest_us = 0;
	for (int i = 0; i <= MEMBERS; i++)
		phase.used[i] = world.nodes[i].used;
}

static double phase_seconds(void)
{
	return (double)(world.now_us - phase.began_us) / SECOND_US;
}

/* `operations`: how many were made; the row ends with their rate. */
static void phase_end(const char *name, int operations)
{
	static const int shown[] = { 0, 1, MEMBERS };
	double seconds = phase_seconds();

	printf("%-24s %7.1f %9.0f", name, seconds,
	       (double)(LEADER->applied - phase.revision) / seconds);
	for (size_t k = 0; k < sizeof shown / sizeof *shown; k++) {
		const struct usage_count *now = &world.nodes[shown[k]].used,
					 *then = &phase.used[shown[k]];

		printf(" %6.1f %9.0f", (double)(now->cpu_us - then->cpu_us) / 1e4 / seconds,
		       (double)(now->sent + now->received - then->sent - then->received) / 1e3 /
		               seconds);
	}
	printf(" %8.0f %9lld", (double)LEADER->longest_us / 1000,
	       (long long)(replica_status(LEADER->replica).term - phase.term));
	if (operations)
		printf("  %d, %.0f a second", operations, operations / seconds);
	printf("\n");
	fflush(stdout);
}

/* Every twentieth. Returns how many containers they had. */
static int lose_nodes(void)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	int containers = 0;
	struct err e;

	if (view_begin(scheduler_view(), &t, &e))
		fail("%s", e.msg);
	for (int i = 19; i < world.count; i += 20) {
		struct machine *m = &world.nodes[i];
		struct node_room room = { 0 };

		if (view_get(&t, &a, key_make(&a, "R", str_of(m->id), STR_NONE, STR_NONE),
		             node_room_fields, &room, &e) < 0)
			fail("%s", e.msg);
		containers += (int)room.containers;
		m->up = false;
	}
	return containers;
}

static void print_state_size(void)
{
	struct stat st;

	if (stat(arena_printf(&admin.a, "%s/db/data.mdb", FOLLOWER->dir).p, &st))
		fail("the follower has no database");
	printf("the state: %.0f MB on each node; a join receives %.0f MB\n",
	       (double)st.st_blocks * 512 / 1e6, (double)FOLLOWER->used.received / 1e6);
}

static int argument(int argc, char **argv, int i, int otherwise)
{
	return argc > i ? (int)strtol(argv[i], NULL, 10) : otherwise;
}

int main(int argc, char **argv)
{
	int containers = argument(argc, argv, 3, 100000), accounts = argument(argc, argv, 4, 1000);
	int sample = containers / 50;

	world.count = argument(argc, argv, 2, 1000);
	if (argc < 2 || world.count < 20 || sample < 1 || accounts < 1) {
		fprintf(stderr,
		        "usage: %s DIRECTORY [NODES (20 or more) CONTAINERS (50 or more) "
		        "ACCOUNTS]\n",
		        argv[0]);
		return 2;
	}
	directory = argv[1];
	world.now_us = 100 * SECOND_US;
	if (!(world.nodes = calloc((size_t)world.count, sizeof *world.nodes)))
		abort();
	found(accounts);
	printf("%d nodes, %d containers, %d accounts\n%-42s %16s %16s %16s\n%-24s %7s %9s",
	       world.count, containers, accounts, "", "the leader", "a member", "a follower", "",
	       "seconds", "commits/s");
	for (int i = 0; i < 3; i++)
		printf(" %6s %9s", "% CPU", "kB/s");
	printf(" %8s %9s\n", "pause ms", "elections");

	phase_begin();
	containers_launch(containers - sample, 4 * CLIENTS, accounts, false);
	run_until(all_run, PHASE_US);
	phase_end("starts, members only", containers - sample);
	restore_leader();

	for (int i = MEMBERS + 1; i < world.count; i++)
		follower_start(&world.nodes[i]);
	run_until(NULL, 3 * SECOND_US);
	phase_begin();
	replica_start(FOLLOWER, directory, true);
	run_until(follower_is_level, PHASE_US);
	phase_end("a join", 0);
	print_state_size();
	restore_leader();

	for (int i = 0; i <= MEMBERS; i++)
		world.nodes[i].lease_us = world.now_us;
	run_until(NULL, 3 * SECOND_US);
	scheduler_start();
	phase_begin();
	run_until(NULL, 10 * SECOND_US);
	phase_end("idle", 0);

	phase_begin();
	containers_launch(sample, CLIENTS, accounts, true);
	run_until(all_run, PHASE_US);
	phase_end("starts", sample);

	phase_begin();
	to_replace = lose_nodes();
	run_until(all_are_replaced, PHASE_US);
	phase_end(arena_printf(&admin.a, "%d nodes lost", scheduler_lost()).p, to_replace);
	printf("the longest time without a renewal of a lease: %.1f s\n",
	       (double)world.oldest_lease_us / SECOND_US);
	return 0;
}
