/* The commands themselves on a database of this process, without log and engine: for benchmarks of what the leader does. */
#ifndef BENCH_LEADER_H
#define BENCH_LEADER_H

#include "base/clock.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "store/cmd.h"
#include "store/db.h"
#include "store/event_trim.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define BATCH 256
#define IMAGE "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct db db;
static int64_t revision;

/* Of this process: what one core does, whoever else is there. */
static int64_t cpu_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return t.tv_sec * 1000000000ll + t.tv_nsec;
}

static uint64_t number(void *ctx) { (void)ctx; return rand_pooled(); }

static _Noreturn void fail(const struct err *e)
{
	fprintf(stderr, "%s\n", e->msg);
	exit(1);
}

struct batch { struct txn t; struct arena a; struct command_env env; int64_t event_n; };

static void batch_begin(struct batch *b)
{
	struct err e;

	*b = (struct batch){ 0 };
	if (txn_begin(&b->t, &db, &e))
		fail(&e);
	b->env = (struct command_env){ .t = &b->t, .a = &b->a, .operator_ = true, .from_node = true, .account = STR("operator"), .node = STR("node0"),
		.revision = ++revision, .now_ns = clock_wall_ns(), .event_n = &b->event_n, .random = number };
}

static void batch_end(struct batch *b)
{
	static int64_t leeway;
	struct err e;

	if (event_trim(&b->env, &leeway, &e) || txn_commit(&b->t, (uint64_t)revision, 1, &e))
		fail(&e);
	arena_release(&b->a);
}

/* With memory that the next one takes over, as in the replica. */
static int attempt(struct batch *b, int cmd, const struct field *f, const void *in, struct err *e)
{
	static struct arena a;
	struct str result;
	int rc;

	b->env.a = &a;
	rc = command_run(&b->env, cmd, rec_encode_arena(&a, f, in), &result, e);
	b->env.a = &b->a;
	arena_reset(&a, 64 << 10);
	return rc;
}

static void run(struct batch *b, int cmd, const struct field *f, const void *in)
{
	struct err e;

	if (attempt(b, cmd, f, in, &e))
		fail(&e);
}

static struct str account(struct arena *a, int i)
{
	return arena_printf(a, "account%d", i);
}

static void prepare(int nodes, int accounts)
{
	struct cluster_init init = { .cluster.name = STR("bench"), .node.id = STR("node0") };
	struct batch b;

	batch_begin(&b);
	run(&b, CMD_CLUSTER_INIT, cluster_init_fields, &init);
	for (int i = 0; i < nodes; i++) {
		struct node n = { .id = arena_printf(&b.a, "node%d", i), .cpus = 64, .memory = 256ll << 30, .disk = 8ll << 40 };

		n.name = b.env.node = n.id;
		run(&b, CMD_NODE_REGISTER, node_fields, &n);
	}
	batch_end(&b);
	for (int i = 0; i < accounts; i++) {
		struct account_put acc = { 0 };
		struct image_put image = { .image = { .id = STR(IMAGE) } };

		batch_begin(&b);
		acc.account.login = account(&b.a, i);
		run(&b, CMD_ACCOUNT_PUT, account_put_fields, &acc);
		b.env.account = acc.account.login;
		run(&b, CMD_IMAGE_PUT, image_put_fields, &image);
		batch_end(&b);
	}
}

#endif
