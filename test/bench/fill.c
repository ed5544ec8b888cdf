/* fill DATA_DIR NODE_ID DIRECTORY COUNT STRIDE: stores objects in a stopped data center of one
 * node. They pass through the real commands, log and snapshots, but not through HTTP, and their
 * files are not synced. Every STRIDEth object has a file and wants one copy. The others lie in
 * their entries, where they take about as much of the state. */
#include "base/clock.h"
#include "base/fd.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "object/disk.h"
#include "object/frame.h"
#include "replica/replica.h"

#include <bearssl_hash.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define INLINE_BYTES 256
#define FILE_BYTES   2000

static const char *data_dir;
static struct str node;
static long stored;
static struct err e;

static void must(int rc)
{
	if (rc == 0)
		return;
	fprintf(stderr, "fill: %s\n", e.msg);
	exit(1);
}

static int64_t mono_ms(void *ctx)
{
	(void)ctx;
	return clock_mono_ms();
}

static int64_t wall_ns(void *ctx)
{
	(void)ctx;
	return clock_wall_ns();
}

static uint64_t random_word(void *ctx)
{
	(void)ctx;
	return rand_pooled();
}

static void replied(void *ctx, uint64_t ticket, const struct err *why, struct str result,
                    int64_t revision)
{
	(void)ctx, (void)ticket, (void)result, (void)revision;
	must(why && err_set(&e, why->code, "%s", why->msg));
	stored++;
}

static void move_to_file(struct arena *a, struct object_change *c)
{
	static struct frame frame;
	struct object *obj = &c->object;
	struct blob_label label = {
		.path = c->path, .md5 = obj->md5, .size = obj->size, .copies = 1
	};
	struct str id = rand_hex(a, BLOB_ID_DIGITS);
	const char *shard = arena_printf(a, "%s/" BLOB_DIRECTORY "/%.*s", data_dir, 2, id.p).p;
	auto_fd file = -1;

	mkdir(shard, 0700);
	file = open(arena_printf(a, "%s/%s", shard, id.p).p, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	must(file < 0 && err_sys(&e, "create a file in %s", shard));
	frame_make(&frame, FRAME_DATA, obj->data, frame_seed(id, 0));
	must(frame_write(file, &frame, &e));
	frame_make(&frame, FRAME_LABEL, rec_encode_arena(a, blob_label_fields, &label),
	           frame_seed(id, 1));
	must(frame_write(file, &frame, &e));
	obj->blob = id;
	obj->data = STR_NONE;
	c->holders = (struct strs){ &node, 1 };
}

static void put(struct replica *r, const char *directory, long number, bool in_file)
{
	static const char bytes[FILE_BYTES];
	auto_arena a = ARENA_INIT;
	char sum[br_md5_SIZE];
	br_md5_context md5;
	struct str data = str_make(bytes, in_file ? FILE_BYTES : INLINE_BYTES);
	struct object_change c = {
		.path = arena_printf(&a, "%s/object-%ld", directory, number),
		.object = { .data = data, .size = (int64_t)data.n, .copies = 1 },
		.parents = true,
	};
	struct replica_call call = { .cmd = CMD_OBJECT_PUT,
		                     .account = STR("operator"),
		                     .operator_ = true };

	br_md5_init(&md5);
	br_md5_update(&md5, data.p, data.n);
	br_md5_out(&md5, sum);
	c.object.md5 = str_make(sum, sizeof(sum));
	c.object.meta.type = STR("application/octet-stream");
	if (in_file)
		move_to_file(&a, &c);
	call.payload = rec_encode_arena(&a, object_change_fields, &c);
	replica_command(r, &call);
}

static void fill(struct replica *r, const char *directory, long count, long stride)
{
	for (long sent = 0; stored < count;) {
		for (; sent < count && sent < stored + REPLICA_BATCH_MAX; sent++)
			put(r, directory, sent, sent % stride == 0);
		must(replica_tick(r, &e) || replica_run(r, &e));
		while (replica_work(r))
			;
	}
}

int main(int argc, char **argv)
{
	struct replica_hooks hooks = {
		.mono_ms = mono_ms, .wall_ns = wall_ns, .random = random_word, .reply = replied
	};
	auto_arena a = ARENA_INIT;
	struct disk_dir log;
	char boot_id[64];
	struct replica_config config = { .boot_id = boot_id, .disk = &log.disk };
	struct replica *r;

	must(argc != 6 && err_set(&e, EINVAL, "it takes DATA_DIR NODE_ID DIRECTORY COUNT STRIDE"));
	arena_keep_blocks(true);
	data_dir = argv[1];
	config.node = node = str_of(argv[2]);
	config.state_dir = arena_printf(&a, "%s/state", data_dir).p;
	must(db_boot_id(boot_id, &e) ||
	     disk_dir_open(&log, arena_printf(&a, "%s/log", config.state_dir).p, &e));
	r = replica_open(&config, &hooks, &e);
	must(!r);
	fill(r, argv[3], strtol(argv[4], NULL, 10), strtol(argv[5], NULL, 10) ?: 1);
	must(replica_close(r, true, &e));
	return 0;
}
