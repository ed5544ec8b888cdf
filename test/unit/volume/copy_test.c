#include "unit/test.h"

#include "base/clock.h"
#include "os/path.h"
#include "volume/copy/copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>

static struct arena arena;
static struct err e;
static int from, to;
static struct copy_tree tree;
static struct copy sender;

static int directory(const char *name)
{
	const char *path = arena_printf(&arena, "%s/%s", test_dir(), name).p;

	mkdir(path, 0700);
	return open(path, O_RDONLY | O_DIRECTORY);
}

static void connect_receiver(void)
{
	int pair[2];

	if (sender.count) {
		close(sender.stream.fd);
		copy_release(&sender);
		wait(NULL);
	}
	from = directory("from");
	to = directory("to");
	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	tree = (struct copy_tree){ .read_fd = to, .write_fd = to };
	sender = (struct copy){ &tree, 1, copy_stream_of(pair[1]), .disk_fd = to,
		                .temporary = true };
	if (fork() == 0) {
		close(pair[0]);
		_exit(copy_receive(&sender, &e) != 0);
	}
	close(pair[1]);
	sender.stream.fd = pair[0];
	tree.read_fd = from;
	REQUIRE_OK(copy_send_begin(&sender, &e), e);
}

static void compare(const char *path)
{
	auto_arena a = ARENA_INIT;
	struct strs names, copied;
	struct str text, copy;
	struct stat x, y;

	REQUIRE(!fstatat(from, path, &x, AT_SYMLINK_NOFOLLOW) &&
	        !fstatat(to, path, &y, AT_SYMLINK_NOFOLLOW));
	REQUIRE(x.st_mode == y.st_mode && x.st_nlink == y.st_nlink &&
	        x.st_mtim.tv_nsec == y.st_mtim.tv_nsec);
	if (S_ISREG(x.st_mode))
		REQUIRE(!path_read(&a, from, path, 8 << 20, &text, &e) &&
		        !path_read(&a, to, path, 8 << 20, &copy, &e) && str_eq(text, copy));
	if (!S_ISDIR(x.st_mode))
		return;
	REQUIRE(!path_list(&a, from, path, &names, &e) && !path_list(&a, to, path, &copied, &e) &&
	        strs_eq(&names, &copied));
	for (size_t i = 0; i < names.n; i++)
		compare(arena_printf(&a, "%s/%s", path, names.v[i].p).p);
}

static int64_t pass(void)
{
	REQUIRE_OK(copy_send_pass(&sender, false, &e), e);
	compare(".");
	return sender.progress.sent;
}

static const char *some_path(void)
{
	static const char *const paths[] = { "a", "b", "c", "d", "a/a", "a/b", "b/a", "a/a/a" };

	return paths[test_rand() % 8];
}

/* Many fail, which is fine. */
static int change_something(void)
{
	uint64_t what = test_rand() % 10, bytes = test_rand();
	int64_t offset = (int64_t)(test_rand() % (test_rand() % 4 ? 9000 : 3 * COPY_BLOCK));
	const char *path = some_path();
	auto_fd fd = what < 4 ? openat(from, path, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600) : -1;

	switch (what) {
	case 0:
		return ftruncate(fd, offset);
	case 1:
		return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, offset);
	case 2:
	case 3:
		return (int)pwrite(fd, &bytes, sizeof bytes, offset);
	case 4:
		return mkdirat(from, path, 0700);
	case 5:
		return renameat(from, path, from, some_path());
	case 6:
		return linkat(from, path, from, some_path(), 0);
	case 7:
		return symlinkat("nowhere", from, path);
	case 8:
		return fchmodat(from, path, 0700 | (bytes & 077), 0);
	default:
		return path_remove_tree(from, path, &e);
	}
}

TEST_LIMIT(a_copy_follows_random_changes_across_sessions, 120)
{
	for (int round = 0; round < 150; round++) {
		if (round % 10 == 0)
			connect_receiver();
		for (int i = 0; i < (round % 3 ? 8 : 1); i++)
			change_something();
		if (round % 10 == 2)
			clock_sleep_ms(60); /* until ctimes are trusted */
		pass();
	}
}

TEST_LIMIT(only_changed_blocks_are_sent_even_from_a_shared_mapping, 120)
{
	int fd = openat(directory("from"), "db", O_RDWR | O_CREAT, 0600);
	char *map = mmap(NULL, 4 * COPY_BLOCK, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	REQUIRE(map != MAP_FAILED && ftruncate(fd, 4 * COPY_BLOCK) == 0);
	memset(map, 1, 4 * COPY_BLOCK);
	clock_sleep_ms(100); /* until its ctime is trusted */
	connect_receiver();
	CHECK_INT(pass(), 4 * COPY_BLOCK);
	map[COPY_BLOCK] = 2;
	CHECK_INT(pass(), COPY_BLOCK);
	connect_receiver();
	CHECK_INT(pass(), 0);
}

TEST(a_damaged_copy_is_noticed_and_the_next_session_repairs_it)
{
	int fd = openat(directory("from"), "file", O_WRONLY | O_CREAT, 0600);

	connect_receiver();
	REQUIRE(pwrite(fd, "good", 4, COPY_BLOCK) == 4);
	pass();
	REQUIRE(pwrite(openat(to, "file", O_WRONLY), "evil", 4, COPY_BLOCK) == 4);
	REQUIRE(pwrite(fd, "more", 4, 0) == 4);
	CHECK_ERR(copy_send_pass(&sender, true, &e), e, "differs from the original");
	connect_receiver();
	CHECK_INT(pass(), 4);
}

TEST(no_path_leaves_the_tree)
{
	static const char *const paths[] = { "../from/x", "./up/x", "./..", "" };
	static const uint32_t types[] = { COPY_FILE, COPY_MKDIR, COPY_REMOVE, COPY_ATTRS, 99 };

	REQUIRE(symlinkat("../from", directory("to"), "up") == 0);
	for (size_t i = 0; i < 20; i++) {
		struct copy_frame f = { .type = types[i / 4], .path = str_of(paths[i % 4]) };

		connect_receiver();
		REQUIRE_OK(copy_stream_send(&sender.stream, &f, &e), e);
		CHECK_INT(copy_stream_get(&sender.stream, &f, &e), -1);
		CHECK(faccessat(from, "x", F_OK, 0) != 0);
	}
}

static int restore(struct str archive)
{
	struct copy_tree target = { 0 };
	struct copy c = { &target, 1, .archive = true, .temporary = true };
	int pair[2], rc;

	REQUIRE_OK(path_remove_tree(directory("."), "to", &e), e);
	target.read_fd = target.write_fd = c.disk_fd = to = directory("to");
	REQUIRE(!socketpair(AF_UNIX, SOCK_STREAM, 0, pair) &&
	        !fd_write_all(pair[0], archive.p, archive.n));
	shutdown(pair[0], SHUT_WR);
	c.stream = copy_stream_of(pair[1]);
	rc = copy_receive(&c, &e);
	copy_release(&c);
	return rc;
}

TEST(a_cut_or_altered_archive_is_refused)
{
	int file = openat(directory("."), "archive", O_WRONLY | O_CREAT, 0600);
	struct str archive;

	tree.read_fd = from = directory("from");
	sender = (struct copy){ &tree, 1, copy_stream_of(file), .archive = true };
	REQUIRE_OK(path_write(from, "file", STR("contents"), 0600, false, &e), e);
	REQUIRE(!copy_send_begin(&sender, &e) && !copy_send_pass(&sender, true, &e));
	REQUIRE_OK(path_read(&arena, directory("."), "archive", 4096, &archive, &e), e);
	REQUIRE_OK(restore(archive), e);
	compare(".");
	for (size_t n = 0; n < archive.n; n += 7)
		CHECK_ERR(restore(str_head(archive, n)), e, "damaged or incomplete");
	((char *)archive.p)[str_find_str(archive, STR("contents"))] ^= 1;
	CHECK_ERR(restore(archive), e, "checksum");
}

/* As when a volume with two copies moves without a container. */
TEST(a_session_without_trees_succeeds_and_takes_no_files)
{
	const struct copy_frame stray = { .type = COPY_MKDIR, .path = STR("stray") };
	int pair[2];

	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	tree.write_fd = -1;
	sender = (struct copy){ &tree, 0, copy_stream_of(pair[1]), .disk_fd = directory("to") };
	if (fork() == 0) {
		close(pair[0]);
		_exit(copy_receive(&sender, &e) != 0);
	}
	close(pair[1]);
	sender.stream.fd = pair[0];
	REQUIRE_OK(copy_send_begin(&sender, &e), e);
	REQUIRE_OK(copy_send_pass(&sender, false, &e), e);
	REQUIRE_OK(copy_stream_send(&sender.stream, &stray, &e), e);
	wait(NULL);
	CHECK(copy_stream_get(&sender.stream, &(struct copy_frame){ 0 }, &e) && e.code == EBADMSG);
}
