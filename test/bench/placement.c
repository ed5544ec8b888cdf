/* How fast are containers placed, and what do they cost? A data center of 1,000 nodes is filled with 100,000 containers of
 * 1,000 accounts, the sizes mixed, by the commands themselves in transactions of 256, without log and engine. Prints the
 * rate, the time of the decision alone when it is empty and when it is full, the state's size for each container, and
 * what a list of one account's 100 takes; all in time of one core. Usage: placement DIRECTORY [NODES CONTAINERS] */
#include "leader.h"

#include "model/account/author.h"
#include "model/node/room.h"

#include <sys/stat.h>

#define EACH 100                                      /* containers of an account */

/* Sizes as people take them: most say none, some a small one, a few a large one. */
static struct container wish(int i)
{
	static const int64_t mib[] = { 0, 0, 0, 128, 256, 512, 1024, 0, 2048, 4096 };
	static struct str args[] = { STR("-c"), STR("exec /usr/bin/server --port 8080") };
	static struct str env[] = { STR("PATH=/usr/local/bin:/usr/bin:/bin"), STR("MODE=production") };

	return (struct container){ .image_id = STR(IMAGE), .path = STR("sh"), .args = { args, 2 }, .config = { .image = STR("busybox"), .env = { env, 2 } },
		.host = { .memory = mib[i % 10] << 20, .network_mode = STR("bridge"), .restart_policy.name = STR("always") } };
}

static double fill(int from, int to, int accounts)
{
	int64_t start = cpu_ns();

	for (int i = from; i < to;) {
		struct batch b;

		batch_begin(&b);
		for (int k = 0; k < BATCH && i < to; k++, i++) {
			struct container_create q = { .c = wish(i), .name = arena_printf(&b.a, "c%d", i) };

			b.env.account = account(&b.a, i % accounts);
			q.c.author = STR(AUTHOR_ACCOUNT);
			run(&b, CMD_CONTAINER_CREATE, container_create_fields, &q);
		}
		batch_end(&b);
	}
	return (double)(cpu_ns() - start) / 1e9;
}

static double decide(int times, int accounts)
{
	struct batch b;
	int64_t start;
	struct err e;

	batch_begin(&b);
	start = cpu_ns();
	for (int i = 0; i < times; i++) {
		struct container c = wish(i);
		struct arena a = ARENA_INIT;

		b.env.a = &a;
		b.env.account = c.account = account(&a, i * 7 % accounts);
		c.resources = (struct resources){ .memory = c.host.memory ? c.host.memory : 1 << 30, .cpu_shares = 512, .disk = 25ll << 30 };
		if (place_choose(&b.env, &c, &e))
			fail(&e);
		arena_release(&a);
	}
	start = cpu_ns() - start;
	txn_abort(&b.t);
	arena_release(&b.a);
	return (double)start / 1e3 / times;
}

static size_t count(struct command_env *c, struct str account)
{
	struct err e;
	auto_scan s = scan_containers(c, account, &e);
	struct container ct;
	size_t n = 0;

	while (SCAN_NEXT(&s, &ct))
		n++;
	if (s.rc)
		fail(&e);
	return n;
}

static void list(void)
{
	size_t n;
	struct batch b;
	int64_t start;

	batch_begin(&b);
	start = cpu_ns();
	n = count(&b.env, STR("account7"));
	printf("the %zu containers of one account, read: %.2f ms\n", n, (double)(cpu_ns() - start) / 1e6);
	txn_abort(&b.t);
	arena_release(&b.a);
}

int main(int argc, char **argv)
{
	int nodes = argc > 3 ? (int)strtol(argv[2], NULL, 10) : 1000;
	int containers = argc > 3 ? (int)strtol(argv[3], NULL, 10) : 100000, accounts = containers / EACH;
	struct stat st;
	char path[4096];
	struct err e;
	double took;

	if (argc < 2) {
		fprintf(stderr, "usage: %s DIRECTORY [NODES CONTAINERS]\n", argv[0]);
		return 2;
	}
	if (db_open(&db, argv[1], "bench", &e))
		fail(&e);
	prepare(nodes, accounts);
	printf("one decision among %d nodes, empty: %.1f us\n", nodes, decide(20000, accounts));
	for (int i = 0; i < 4; i++) {
		took = fill(containers / 4 * i, containers / 4 * (i + 1), accounts);
		printf("%6d containers on %d nodes: created %.0f a second\n", containers / 4 * (i + 1), nodes, containers / 4 / took);
	}
	took = decide(20000, accounts);
	printf("one decision, with %d containers: %.1f us, %.0f a second\n", containers, took, 1e6 / took);
	list();
	snprintf(path, sizeof(path), "%s/db/data.mdb", argv[1]);
	if (stat(path, &st) == 0)
		printf("the state: %.2f KiB for each container\n", (double)st.st_blocks * 512 / 1024 / containers);
	db_close(&db);
	return 0;
}
