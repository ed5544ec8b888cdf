/* Any bytes as a snapshot's archive, as a receiver's index, as manifests and as a schedule. Nothing
 * changes beside the tree, which lies in a small tmpfs that is mounted nowhere. Needs root. */
#include "fuzz/parts/fuzz.h"

#include "model/volume/volume_snapshot.h"
#include "os/mount.h"
#include "os/path.h"
#include "volume/copy/copy.h"
#include "volume/copy/expand.h"

static void restore(struct str archive)
{
	const struct mount_option small[] = { { "size", "4m" }, { "nr_inodes", "200" } };
	auto_fd here = open(".", O_PATH | O_CLOEXEC), input = file_of(archive), root = -1;
	auto_fd disk = mount_new("tmpfs", small, 2, MOUNT_NODEV, NULL);
	struct copy_tree tree = { 0 };
	struct copy c = { &tree, 1, copy_stream_of(input), .disk_fd = disk, .archive = true };
	struct stat before, after;
	struct err e;

	HOLDS(disk >= 0 && !mkdirat(disk, "tree", 0700) && !fstat(disk, &before), "tmpfs: %m");
	tree.read_fd = tree.write_fd = root =
		path_open(disk, "tree", O_RDONLY | O_DIRECTORY, 0, &e);
	fcntl(input, F_SETFL, O_APPEND); /* for the answers */
	copy_receive(&c, &e);
	copy_release(&c);
	HOLDS(!fchdir(here) && !fstat(disk, &after) && before.st_size == after.st_size &&
	              before.st_mode == after.st_mode && before.st_uid == after.st_uid,
	      "the archive has reached outside its tree");
}

static int read_ones(void *ctx, uint64_t pack, int64_t at, void *p, size_t n, struct err *e)
{
	(void)ctx, (void)pack, (void)e;
	HOLDS(at >= 0 && n <= COPY_BLOCK, "a block of %zu bytes", n);
	memset(p, 1, n);
	return 0;
}

/* What follows the first "BASE" is the base. Every frame has the size that was promised. */
static void expand(struct str bytes)
{
	ssize_t cut = str_find_str(bytes, STR("BASE"));
	struct str rest = cut < 0 ? STR_NONE : str_drop(bytes, (size_t)cut + 4);
	struct source_slice now = { bytes.p, bytes.n, 0 }, base = { rest.p, rest.n, 0 };
	struct expander *x = expander_new(source_of_slice(&now),
	                                  rest.n ? source_of_slice(&base) : (struct source){ 0 });
	struct copy_frame f = { 0 };
	struct err e;

	for (int i = 0; i < 1000 && f.type != COPY_END && expander_next(x, &f, &e) == 0; i++) {
		auto_buf out = BUF_INIT(2 * COPY_FRAME_MAX);

		if (f.type == COPY_DATA && expander_load(x, &f, read_ones, NULL, &e))
			continue;
		HOLDS(copy_frame_encode(&out, &f, &e) || out.n == copy_frame_size(&f), "its size");
	}
	expander_free(x);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct pair option = { STR("snapshot"), str_make(p, n) };
	auto_fd input = file_of(option.val);
	struct copy_stream stream = copy_stream_of(input);
	struct snapshot_schedule schedule;
	struct copy_node index = { 0 };
	struct err e;

	if (snapshot_schedule_parse(&(struct pairs){ &option, 1 }, &schedule, &e) == 0)
		HOLDS(schedule.interval_ns > 0 && schedule.keep > 0, "an empty schedule");
	copy_index_receive(&index, &stream, &e);
	copy_node_release(&index);
	copy_stream_release(&stream);
	expand(option.val);
	if (geteuid() == 0)
		restore(option.val);
	return 0;
}
