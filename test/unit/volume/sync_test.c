/* A sync between two directories, over a socket pair. */
#include "unit/test.h"

#include "os/path.h"
#include "volume/sync/client.h"
#include "volume/sync/server.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>

static struct arena arena;
static struct err err;
static struct sync_stream stream;
static struct str root;
static int sock, local, tree;

static void begin(void)
{
	auto_fd top = open(test_dir(), O_PATH);
	int pair[2];

	root = arena_printf(&arena, "%s/local", test_dir());
	REQUIRE_OK(local = path_mkdirs(top, "local", 0755, &err), err);
	REQUIRE_OK(tree = path_mkdirs(top, "tree", 0755, &err), err);
	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	stream = sync_stream_of_fd(&sock);
	if (fork() == 0) {
		close(pair[0]);
		sock = pair[1];
		_exit(sync_serve(tree, &stream, &err) ? 1 : 0);
	}
	close(pair[1]);
	sock = pair[0];
}

/* Returns the number of differences that there were. */
static size_t sync_once(struct str excludes)
{
	auto_sync_listing here = { 0 }, there = { 0 };
	struct sync_totals totals = { 0 };
	struct sync_plan plan;

	REQUIRE_OK(sync_list_local(root, excludes, &here, &err), err);
	REQUIRE_OK(sync_list_remote(&stream, root, excludes, &there, &err), err);
	plan = sync_compare(&arena, &there, &here, true);
	sync_find_changed(&arena, &plan, &there, false);
	REQUIRE_OK(sync_push(&stream, &plan, NULL, &totals, &err), err);
	return plan.n + plan.prune.n;
}

static struct str copy_of(const char *name)
{
	struct str text, path = arena_printf(&arena, "%s/%s", root.p + 1, name);

	return path_read(&arena, tree, path.p, 1 << 20, &text, &err) ? STR("absent") : text;
}

static void put(const char *name, struct str text)
{
	static struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, { -5, 7 } };
	auto_fd fd = openat(local, name, O_WRONLY | O_CREAT | O_TRUNC, 0644);

	times[1].tv_sec++;
	if (fd >= 0)
		REQUIRE(fd_write_all(fd, text.p, text.n) == 0 && futimens(fd, times) == 0);
}

static void change_at_random(void)
{
	static const char *const names[] = { "a", "b\n\xff", "a/c", "a/d", "a/c/e" };
	const char *name = names[test_rand() % 5];

	switch (test_rand() % 5) {
	case 0:
		path_remove_tree(local, names[test_rand() % 2], &err);
		break;
	case 1:
		unlinkat(local, name, 0);
		if (symlinkat("missing/target", local, name) == 0)
			break;
		/* fall through */
	case 2:
		put(name, str_head(STR("0123456789"), test_rand() % 10));
		break;
	default:
		unlinkat(local, name, 0);
		mkdirat(local, name, 0755);
	}
}

TEST_LIMIT(one_sync_leaves_no_difference, 120)
{
	size_t changes = 0;

	begin();
	for (int round = 0; round < 60; round++) {
		for (int i = 0; i < 6; i++)
			change_at_random();
		changes += sync_once(STR_NONE);
		CHECK_INT(sync_once(STR_NONE), 0);
	}
	CHECK(changes > 30);
}

TEST_LIMIT(files_arrive_whole_or_not_at_all, 120)
{
	static const size_t sizes[] = { 2 * SYNC_DATA_MAX + 1, SYNC_DATA_MAX, 0,
		                        SYNC_DATA_MAX - 1 };
	static char bytes[2 * SYNC_DATA_MAX + 1];
	struct sync_message part = { .kind = SYNC_DATA, .data = { bytes + 1, SYNC_DATA_MAX } };

	begin();
	for (size_t i = 0; i < sizeof bytes; i++)
		bytes[i] = (char)(i % 251);
	for (size_t i = 0; i < 4; i++) {
		put("f", str_make(bytes, sizes[i]));
		sync_once(STR_NONE);
		CHECK(str_eq(copy_of("f"), str_make(bytes, sizes[i])));
	}
	part.path = arena_printf(&arena, "%s/f", root.p);
	REQUIRE_OK(sync_send(&stream, &part, &err), err);
	close(sock);
	wait(NULL);
	CHECK(str_eq(copy_of("f"), str_make(bytes, sizes[3])));
}

TEST(excluded_files_are_neither_sent_nor_deleted)
{
	begin();
	mkdirat(local, "d", 0755);
	put("d/old", STR("1"));
	sync_once(STR_NONE);
	unlinkat(local, "d/old", 0);
	put("d/in", STR("2"));
	put("d/out", STR("3"));
	sync_once(STR("d\n!d/in"));
	CHECK_STR(copy_of("d/old"), "1");
	CHECK_STR(copy_of("d/in"), "2");
	CHECK_STR(copy_of("d/out"), "absent");
}

TEST(only_the_links_that_a_sync_has_made_are_deleted)
{
	auto_fd copy = -1;
	struct stat st;

	begin();
	REQUIRE(symlinkat("x", local, "synced") == 0);
	sync_once(STR_NONE);
	REQUIRE((copy = openat(tree, root.p + 1, O_PATH)) >= 0);
	REQUIRE(!symlinkat("x", copy, "of-container") && !symlinkat("x", copy, "of-both"));
	REQUIRE(symlinkat("x", local, "of-both") == 0);
	CHECK_INT(sync_once(STR_NONE), 1);
	REQUIRE(!unlinkat(local, "synced", 0) && !unlinkat(local, "of-both", 0));
	CHECK_INT(sync_once(STR_NONE), 2);
	CHECK(fstatat(copy, "of-container", &st, AT_SYMLINK_NOFOLLOW) == 0);
	CHECK(fstatat(copy, "synced", &st, AT_SYMLINK_NOFOLLOW) != 0);
	CHECK(fstatat(copy, "of-both", &st, AT_SYMLINK_NOFOLLOW) != 0);
}

TEST(malformed_messages_are_refused)
{
	static const char *const paths[] = { "", "a", "/..", "/a/../b", "/a/", "//a", "/." };
	struct source_slice bytes;
	struct sync_message m;

	stream.in = source_of_slice(&bytes);
	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
		m = (struct sync_message){ .kind = SYNC_REMOVE, .path = str_of(paths[i]) };
		stream.queued.n = 0;
		REQUIRE_OK(sync_send(&stream, &m, &err), err);
		bytes = (struct source_slice){ .p = stream.queued.p, .n = stream.queued.n };
		CHECK_ERR(sync_receive(&stream, &m, &err), err, "invalid path");
	}
	bytes = (struct source_slice){ .p = "\xff\xff\xff\xff", .n = 4 };
	CHECK_ERR(sync_receive(&stream, &m, &err), err, "4294967295 bytes");
	bytes = (struct source_slice){ .p = "\0\0\0\2x", .n = 5 };
	CHECK_ERR(sync_receive(&stream, &m, &err), err, "ended early");
}
