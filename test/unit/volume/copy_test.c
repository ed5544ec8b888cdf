#include "unit/test.h"

#include "base/clock.h"
#include "base/map.h"
#include "os/path.h"
#include "volume/copy/barrier.h"
#include "volume/copy/expand.h"
#include "volume/copy/note.h"
#include "volume/copy/pack.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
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

static int barrier = -1;

static bool await_writes(struct copy *c, int fd)
{
	(void)c;
	return copy_barrier_wait(barrier, fd);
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
	sender = (struct copy){ &tree, 1, copy_stream_of(pair[1]), .disk_fd = to };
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

static void write_random(int fd, int64_t offset, size_t length)
{
	auto_arena a = ARENA_INIT;
	uint64_t *words = arena_new_n(&a, uint64_t, length / 8 + 1);

	for (size_t i = 0; i <= length / 8; i++)
		words[i] = test_rand();
	REQUIRE(pwrite(fd, words, length, offset) == (ssize_t)length);
}

TEST_LIMIT(a_large_file_is_followed_block_by_block, 120)
{
	const uint64_t span = 24 * COPY_BLOCK;
	int fd = openat(directory("from"), "db", O_RDWR | O_CREAT, 0600);

	write_random(fd, 0, span);
	connect_receiver();
	for (int round = 0; round < 40; round++) {
		int64_t offset = (int64_t)(test_rand() % span);

		if (round % 4 == 1)
			REQUIRE(ftruncate(fd, (int64_t)span / 2 + offset / 2) == 0);
		if (round % 5 == 2)
			fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset,
			          (int64_t)(test_rand() % (2 * COPY_BLOCK)));
		if (round % 3)
			write_random(fd, offset, test_rand() % COPY_BLOCK);
		if (round == 20)
			REQUIRE(renameat(from, "db", from, "renamed") == 0);
		pass();
	}
}

TEST(a_foreign_write_to_a_large_copy_is_noticed)
{
	int fd = openat(directory("from"), "file", O_WRONLY | O_CREAT, 0600);

	write_random(fd, 0, 8 * COPY_BLOCK);
	connect_receiver();
	pass();
	clock_sleep_ms(60); /* until the next write gets another ctime */
	REQUIRE(pwrite(openat(to, "file", O_WRONLY), "evil", 4, COPY_BLOCK) == 4);
	write_random(fd, 0, 4);
	CHECK_ERR(copy_send_pass(&sender, true, &e), e, "differs from the original");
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

/* Sends a patched file of 5,000 bytes that grows, and of the growth only what begins at `offset`.
 */
static int grow_as_sender(uint64_t version, int64_t offset)
{
	static const char bytes[2 * PAGE_BYTES];
	struct copy_frame frames[] = {
		{ COPY_BEGIN, .version = version },
		{ COPY_FILE, STR("./log"), .size = 5000, .patched = true },
		{ COPY_FILE, STR("./log"), .size = 9000, .patched = true },
		{ COPY_DATA, .offset = offset, .data = str_make(bytes, (size_t)(9000 - offset)) },
		{ COPY_ATTRS, STR("./log"), .mode = S_IFREG | 0600, .uid = getuid(),
		  .gid = getgid() },
	};
	struct copy_tree target = { .read_fd = directory("to"), .write_fd = directory("to") };
	struct copy c = { &target, 1, .disk_fd = -1 };
	struct copy_stream stream;
	int pair[2], rc;

	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	stream = copy_stream_of(pair[0]);
	frames[3].checksum = copy_frame_checksum(&frames[3]);
	for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
		REQUIRE_OK(copy_stream_send(&stream, &frames[i], &e), e);
	shutdown(pair[0], SHUT_WR);
	c.stream = copy_stream_of(pair[1]);
	rc = copy_receive(&c, &e);
	copy_release(&c);
	copy_stream_release(&stream);
	return rc;
}

TEST(a_move_from_release_0_7_0_is_refused_if_it_leaves_out_a_former_end)
{
	CHECK_INT(grow_as_sender(0, PAGE_BYTES), 0);
	CHECK_INT(grow_as_sender(COPY_SENDER_VERSION, 8192), 0);
	CHECK_INT(grow_as_sender(0, 8192), -1);
	CHECK(e.code == EAGAIN && strstr(e.msg, "track-writes off"));
}

static int restore(struct str archive)
{
	struct copy_tree target = { 0 };
	struct copy c = { &target, 1, .archive = true };
	int pair[2], rc;

	REQUIRE_OK(path_remove_tree(directory("."), "to", &e), e);
	target.read_fd = target.write_fd = c.disk_fd = to = directory("to");
	REQUIRE(!socketpair(AF_UNIX, SOCK_STREAM, 0, pair) &&
	        !fd_write_all(pair[0], archive.p, archive.n));
	shutdown(pair[0], SHUT_WR);
	c.stream = copy_stream_of(pair[1]);
	rc = copy_receive(&c, &e);
	CHECK_INT(target.index.nchildren, 0); /* millions of files would not fit into memory */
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

/* --- manifests and packs --- */

struct snapshot {
	struct str manifest, packs; /* the latter as struct pack */
	int64_t size, stored, read, passes;
	bool unchanged, given_up, repeated;
};

static struct map packs;             /* id -> struct buf */
static void (*between_passes)(void); /* may be NULL */
static int more_live_passes;
static int frozen_limit_ms;
static bool trusts; /* the first frozen pass */

static int scratch_file(void)
{
	return open(test_dir(), O_TMPFILE | O_RDWR, 0600);
}

static int64_t bytes_read_by(pid_t pid)
{
	struct str text;

	REQUIRE_OK(path_read(&arena, open("/proc", O_PATH), arena_printf(&arena, "%d/io", pid).p,
	                     4096, &text, &e),
	           e);
	return strtoll(text.p + strlen("rchar: "), NULL, 10);
}

/* Returns the count of the frame that ends the answer. */
static int64_t order(struct copy_stream *s, enum pack_order what, struct snapshot *out)
{
	struct copy_frame f = { .type = COPY_PASS,
		                .count = what,
		                .size = what == PACK_FROZEN ? frozen_limit_ms : 0,
		                .mode = trusts && !out->repeated };

	REQUIRE_OK(copy_stream_send(s, &f, &e), e);
	for (;;) {
		struct buf *pack;
		uint64_t id;

		REQUIRE_OK(copy_stream_get(s, &f, &e), e);
		out->given_up |= f.type == COPY_VERIFIED && f.offset;
		if (f.type == COPY_VERIFIED)
			return f.count;
		if (f.type == COPY_BLOCKS)
			out->packs = arena_str(&arena, f.data);
		if (f.type == COPY_END) {
			out->size = f.size;
			out->unchanged = !f.count;
		}
		if (f.type != COPY_PACK)
			continue;
		REQUIRE(what == PACK_LIVE || what == PACK_FINISH);
		id = f.rdev;
		pack = arena_new(&arena, struct buf);
		for (*pack = BUF_INIT((size_t)f.size); pack->n < pack->max; buf_str(pack, f.data))
			REQUIRE(!copy_stream_get(s, &f, &e) && f.type == COPY_DATA);
		map_put(&packs, str_make(&id, sizeof id), pack);
		out->stored += id ? (int64_t)pack->n : 0;
		out->manifest = buf_as_str(pack);
		if (!id)
			return 0;
	}
}

static struct snapshot snapshot_after(struct snapshot previous)
{
	struct snapshot s = { .passes = 1 };
	struct copy_stream stream;
	int pair[2];
	pid_t pid;

	from = directory("from");
	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	if ((pid = fork()) == 0) {
		const struct pack_scratch files = { { scratch_file(), scratch_file() },
			                            scratch_file(),
			                            scratch_file(),
			                            STR("boot"),
			                            .shelf = -1 };
		struct copy c = { &(struct copy_tree){ .read_fd = from }, 1,
			          copy_stream_of(pair[1]), .archive = true };

		c.await_writes = barrier >= 0 ? await_writes : NULL;
		close(pair[0]);
		_exit(copy_pack(&c, &files, &e) != 0);
	}
	close(pair[1]);
	stream = copy_stream_of(pair[0]);
	copy_stream_put(&stream, &(struct copy_frame){ COPY_BLOCKS, .data = previous.packs }, &e);
	copy_stream_put(&stream, &(struct copy_frame){ COPY_DATA, .data = previous.manifest }, &e);
	if (order(&stream, PACK_LIVE, &s)) {
		for (int i = 0; i < more_live_passes; i++)
			order(&stream, PACK_LIVE, &s);
		if (between_passes)
			between_passes();
		order(&stream, PACK_FROZEN, &s);
		s.passes++;
		if (trusts && (s.repeated = order(&stream, PACK_CONFIRM, &s)))
			order(&stream, PACK_FROZEN, &s);
	}
	s.read = bytes_read_by(pid);
	order(&stream, PACK_FINISH, &s);
	close(pair[0]);
	copy_stream_release(&stream);
	waitpid(pid, NULL, 0);
	return s;
}

static int read_pack(void *snapshot, uint64_t id, int64_t at, void *p, size_t n, struct err *err)
{
	const struct buf *pack = map_get(&packs, str_make(&id, sizeof id));
	const struct snapshot *s = snapshot;

	if (!pack || str_find_str(s->packs, str_make(&id, sizeof id)) < 0 ||
	    (size_t)at + n > pack->n)
		return err_set(err, ENOENT, "no such pack");
	memcpy(p, pack->p + at, n);
	return 0;
}

static bool checks_late;

/* Into a file. With a base, it is a patch that has the notes "a". Returns -1 with `e`. */
static int expand(struct snapshot *s, const struct snapshot *base, int64_t *data)
{
	struct source_slice now = { s->manifest.p, s->manifest.n, 0 }, before = { 0 };
	struct copy_stream out = copy_stream_of(scratch_file());
	struct copy_frame f = { 0 };
	struct expander *x;
	int rc = 0;

	if (base)
		before = (struct source_slice){ base->manifest.p, base->manifest.n, 0 };
	x = expander_new(source_of_slice(&now),
	                 base ? source_of_slice(&before) : (struct source){ 0 });
	if (checks_late)
		expander_check_late(x);
	for (*data = 0; !rc && f.type != COPY_END;) {
		rc = expander_next(x, &f, &e) ||
		     (f.type == COPY_DATA && expander_load(x, &f, read_pack, s, &e));
		*data += f.type == COPY_DATA ? (int64_t)f.data.n : 0;
		if (f.type == COPY_BEGIN && base)
			f.path = f.data = STR("a");
		rc = rc || copy_stream_send(&out, &f, &e);
	}
	expander_free(x);
	copy_stream_release(&out);
	if (rc)
		fd_close(&out.fd);
	return out.fd;
}

static void check_damaged(struct snapshot *s)
{
	for (int late = 1; late >= 0; late--) {
		checks_late = late;
		CHECK_ERR(expand(s, NULL, &(int64_t){ 0 }), e, "does not match its checksum");
	}
}

/* To the directory "to", which is emptied first unless it is a patch. Returns the bytes of files.
 */
static int64_t unpack(struct snapshot *s, const struct snapshot *base)
{
	struct copy_tree target = { 0 };
	struct copy c = { &target, 1, .archive = true, .has_note = true };
	auto_fd note = scratch_file(), answers = scratch_file();
	int64_t data;
	auto_fd archive = expand(s, base, &data);

	REQUIRE_OK(archive, e);
	REQUIRE(base || lseek(archive, 0, SEEK_CUR) == s->size);
	lseek(archive, 0, SEEK_SET);
	target.read_fd = target.write_fd = c.disk_fd = to = directory("to");
	c.note_fd = note;
	REQUIRE_OK(copy_note_write(&c, STR("a"), &e), e);
	c.stream = copy_stream_of(answers);
	c.stream.from = source_of_fd(&archive);
	REQUIRE_OK(copy_receive(&c, &e), e);
	copy_release(&c);
	compare(".");
	return data;
}

static void change_a_few(void)
{
	for (int i = 0; i < 3; i++)
		change_something();
}

static void await_rest(void)
{
	clock_sleep_ms(1050);
}

static void fill(const char *name, int64_t offset, int64_t bytes)
{
	auto_fd fd = openat(directory("from"), name, O_WRONLY | O_CREAT, 0600);
	uint64_t *words = arena_new_n(&arena, uint64_t, (size_t)bytes / 8 + 1);

	for (int64_t i = 0; i <= bytes / 8; i++)
		words[i] = test_rand();
	REQUIRE(pwrite(fd, words, (size_t)bytes, offset) == bytes);
}

TEST_LIMIT(snapshots_and_their_patches_follow_random_changes, 120)
{
	struct snapshot s = { 0 }, held = { 0 };

	from = directory("from");
	for (int round = 0; round < 100; round++) {
		change_a_few();
		change_a_few();
		if (round % 40 == 30)
			await_rest();
		between_passes = round % 2 ? change_a_few : NULL;
		s = snapshot_after(s);
		if (round % 3 == 1)
			continue;
		unpack(&s, round % 6 ? &held : NULL);
		held = s;
	}
}

static void add_among_old(void)
{
	fill("d/0100-new", 0, 10);
}

static void overwrite_old(void)
{
	fill("d/0300", 0, 10);
}

static void replace_old(void)
{
	fill("d/new", 0, 10);
	REQUIRE(renameat(from, "d/new", from, "d/0400") == 0);
}

static void link_old(void)
{
	REQUIRE(linkat(from, "d/0500", from, "link", 0) == 0);
}

static void remove_old(void)
{
	REQUIRE(unlinkat(from, "d/0600", 0) == 0);
}

static void exchange_directories(void)
{
	REQUIRE(!renameat(from, "e", from, "g") && !renameat(from, "f", from, "e") &&
	        !renameat(from, "g", from, "f"));
}

TEST_LIMIT(old_files_are_looked_at_after_the_pause_unless_one_changes, 120)
{
	static const struct {
		void (*change)(void);
		bool repeats;
	} cases[] = {
		{ add_among_old, false }, { overwrite_old, true }, { replace_old, true },
		{ link_old, true },       { remove_old, false },   { exchange_directories, false },
	};
	struct snapshot s = { 0 };

	from = directory("from");
	REQUIRE(!mkdirat(from, "d", 0700) && !mkdirat(from, "e", 0700) &&
	        !mkdirat(from, "f", 0700));
	for (int i = 0; i < 1020; i++)
		fill(arena_printf(&arena, "%c/%04d", i < 1000 ? 'd' : 'e' + i % 2,
		                  i < 1000 ? i : i / 2)
		             .p,
		     0, 1 + i % 7 * 1000);
	clock_sleep_ms(6100);
	s = snapshot_after(s);
	trusts = true;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		fill("busy", 0, 10);
		between_passes = cases[i].change;
		more_live_passes = i % 2;
		s = snapshot_after(s);
		CHECK_INT(s.repeated, cases[i].repeats);
		unpack(&s, NULL);
	}
}

TEST(a_note_is_void_after_any_change_of_its_tree)
{
	struct copy_tree tree = { .read_fd = from = directory("from") };
	auto_fd note = scratch_file();
	struct copy c = { &tree, 1, .note_fd = note };
	char name[NOTE_MAX];

	REQUIRE(mkdirat(from, "d", 0700) == 0);
	fill("d/file", 0, 100);
	for (int change = 0; change < 4; change++) {
		REQUIRE_OK(copy_note_write(&c, STR("one"), &e), e);
		CHECK_STR(str_make(name, copy_note_read(&c, name)), "one");
		clock_sleep_ms(30); /* timestamps are coarse */
		if (change < 2)
			fill(change ? "d/new" : "d/file", 8, 8);
		else if (change == 2)
			REQUIRE(fchmodat(from, "d/file", 0644, 0) == 0);
		else
			REQUIRE(unlinkat(from, "d/file", 0) == 0);
		CHECK_INT(copy_note_read(&c, name), 0);
	}
}

/* The files are too small to be cloned. */
static void fill_a_pack(const char *prefix)
{
	for (int i = 0; i < 64; i++)
		fill(arena_printf(&arena, "%s%d", prefix, i).p, 0, 2 * COPY_BLOCK);
}

static void add_many_files(void)
{
	fill_a_pack("new");
}

/* The old files have a pack of their own. One that was mostly filled by the abandoned pass would be
 * retired, and they would be stored again. */
TEST(a_pass_ends_at_its_limit_and_the_next_run_builds_on_the_pass_before)
{
	struct snapshot draft, s;

	fill_a_pack("old");
	between_passes = add_many_files;
	frozen_limit_ms = 1;
	draft = snapshot_after((struct snapshot){ 0 });
	CHECK(draft.given_up);
	between_passes = NULL;
	frozen_limit_ms = 0;
	s = snapshot_after(draft);
	CHECK_INT(s.stored, 128 * COPY_BLOCK);
	unpack(&s, NULL);
}

/* Only the mapping holds the file. */
static char *map_file(const char *name, size_t size)
{
	auto_fd fd = openat(directory("from"), name, O_RDWR);
	char *map = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	REQUIRE(map != MAP_FAILED);
	return map;
}

TEST(a_snapshot_reads_and_stores_only_what_has_changed)
{
	struct snapshot first, s;
	char *map;

	fill("db", 0, 8 * COPY_BLOCK);
	fill("log", 0, 4 * COPY_BLOCK + 1);
	map = map_file("db", 8 * COPY_BLOCK);
	map[0] ^= 1; /* the page is dirty, so the next store leaves the ctime alone */
	await_rest();
	first = snapshot_after((struct snapshot){ 0 });
	CHECK_INT(first.stored, 12 * COPY_BLOCK + 1);
	unpack(&first, NULL);

	s = snapshot_after(first); /* without a barrier, what is mapped is read again */
	CHECK(s.passes == 2 && s.stored == 0 && s.read >= 8 * COPY_BLOCK);

	map[0] ^= 2;
	s = snapshot_after(s);
	CHECK(!s.unchanged && s.stored == COPY_BLOCK);
	CHECK_INT(unpack(&s, &first), COPY_BLOCK);

	REQUIRE(munmap(map, 8 * COPY_BLOCK) == 0);
	await_rest();
	s = snapshot_after(snapshot_after(s));
	CHECK(s.passes == 1 && s.stored == 0 && s.read < 8192);

	REQUIRE(renameat(from, "log", from, "log.1") == 0);
	s = snapshot_after(s);
	CHECK_INT(s.stored, 0);
	unpack(&s, NULL);
}

TEST(only_a_first_snapshot_reads_a_busy_file_twice_before_the_freeze)
{
	const int64_t size = 8 * COPY_BLOCK;
	struct snapshot first;

	fill("db", 0, size);
	map_file("db", size);
	more_live_passes = 3;
	first = snapshot_after((struct snapshot){ 0 });
	if (first.read < size)
		SKIP("the file system of /tmp clones files");
	CHECK_INT(first.read / size, 3);
	CHECK_INT(snapshot_after(first).read / size, 2);
}

TEST(with_a_barrier_an_open_file_is_read_once_and_its_watchers_see_no_write)
{
	int watcher = inotify_init1(IN_NONBLOCK);
	struct snapshot first, s;
	struct stat before, after;
	char *map, event[512];

	SKIP_UNLESS_ROOT();
	fill("db", 0, 8 * COPY_BLOCK);
	map = map_file("db", 8 * COPY_BLOCK);
	map[0] ^= 1; /* the page is dirty, so the next store leaves the ctime alone */
	barrier =
		copy_barrier_start(directory("."), (struct strs){ &STR("from"), 1 }, 65534, -1, &e);
	REQUIRE_OK(barrier, e);
	if (!copy_barrier_wait(barrier, openat(directory("from"), "db", O_RDONLY)))
		SKIP("the file system of /tmp does not allow a barrier");
	REQUIRE(fstatat(directory("from"), "db", &before, 0) == 0);
	REQUIRE(inotify_add_watch(watcher, arena_printf(&arena, "%s/from", test_dir()).p,
	                          IN_CLOSE_WRITE | IN_MODIFY | IN_ATTRIB | IN_CREATE) >= 0);
	await_rest();
	first = snapshot_after((struct snapshot){ 0 });
	s = snapshot_after(first);
	CHECK(s.passes == 1 && s.stored == 0 && s.read < 8192);
	CHECK_INT(read(watcher, event, sizeof event), -1);
	REQUIRE(fstatat(from, "db", &after, 0) == 0);
	CHECK(after.st_ctim.tv_nsec == before.st_ctim.tv_nsec &&
	      after.st_blocks == before.st_blocks);

	map[0] ^= 2;
	s = snapshot_after(s);
	CHECK_INT(s.stored, COPY_BLOCK);
	unpack(&s, NULL);
}

TEST(the_stamps_of_release_0_4_0_are_not_trusted)
{
	auto_buf manifest = BUF_INIT(4096);
	struct copy_stream in = copy_stream_of(-1);
	struct source_slice bytes;
	struct copy_frame f = { 0 };
	struct snapshot s;

	fill("db", 0, 2 * COPY_BLOCK);
	await_rest();
	s = snapshot_after((struct snapshot){ 0 });
	CHECK(snapshot_after(s).read < 8192);
	bytes = (struct source_slice){ s.manifest.p, s.manifest.n, 0 };
	in.from = source_of_slice(&bytes);
	while (f.type != COPY_END) {
		REQUIRE_OK(copy_stream_get(&in, &f, &e), e);
		f.stamp = str_drop(f.stamp, offsetof(struct copy_stamp, inode));
		REQUIRE_OK(copy_frame_encode(&manifest, &f, &e), e);
	}
	s.manifest = buf_as_str(&manifest);
	s = snapshot_after(s);
	CHECK(s.read >= 2 * COPY_BLOCK && s.stored == 0);
}

TEST(a_snapshot_does_not_rely_on_lost_packs_or_a_damaged_manifest)
{
	struct snapshot s;

	fill("file", 0, 2 * COPY_BLOCK);
	await_rest();
	s = snapshot_after((struct snapshot){ 0 });
	s.packs = STR_NONE;
	s = snapshot_after(s);
	CHECK(!s.unchanged && s.stored == 2 * COPY_BLOCK);
	s.manifest.n -= 5;
	s = snapshot_after(s);
	CHECK(!s.unchanged && s.stored == 2 * COPY_BLOCK);
	unpack(&s, NULL);
	((struct buf *)map_get(&packs, str_head(s.packs, 8)))->p[COPY_BLOCK] ^= 1;
	check_damaged(&s);
	for (s.manifest.n--; s.manifest.n > 7; s.manifest.n -= 7)
		CHECK_INT(expand(&s, NULL, &(int64_t){ 0 }), -1);
}

TEST_LIMIT(packs_stay_few_and_mostly_alive, 120)
{
	struct snapshot s = { 0 };

	for (int round = 0; round < 90; round++) {
		const struct pack *used;
		int64_t size = 0;

		if (round < 6) /* each round leaves one more block of its pack alive */
			fill("db", round * COPY_BLOCK, (6 - round) * COPY_BLOCK);
		else
			fill(arena_printf(&arena, "%d", round).p, 0, 8);
		s = snapshot_after(s);
		used = arena_array(&arena, s.packs.n, 1);
		memcpy((void *)used, s.packs.p, s.packs.n);
		for (size_t i = 0; i < s.packs.n / sizeof *used; i++)
			size += used[i].size;
		CHECK(s.packs.n / sizeof *used <= 66);
		CHECK(size <= (round < 7 ? 18 : 12) * COPY_BLOCK + 1000);
	}
	unpack(&s, NULL);
}

/* A stored snapshot has the size and MD5 of what its manifest expanded to when it was taken. */
TEST(a_manifest_expands_to_the_same_bytes_in_every_release)
{
	const struct manifest_block zeros = { .offset = COPY_BLOCK, .pages = 5 };
	const struct copy_frame frames[] = {
		{ COPY_BEGIN, .size = 8192, .count = 3, .data = STR("origin") },
		{ COPY_ENTRY, .mode = S_IFDIR | 0755, .mtime_s = 1 },
		{ COPY_ENTRY, STR("a"), .count = 1, .mode = S_IFREG | 0600,
		  .size = COPY_BLOCK + 8200, .uid = 2, .stamp = STR("stamp"),
		  .xattrs = { &(struct pair){ STR("user.k"), STR("v") }, 1 } },
		{ COPY_BLOCKS, .data = str_make(&zeros, sizeof zeros) },
		{ COPY_ENTRY, STR("b"), STR("./a"), .count = 1 },
		{ COPY_ENTRY, STR("c"), STR("target"), .count = 1, .mode = S_IFLNK | 0777 },
		{ COPY_END, .data = STR("digest") },
	};
	auto_buf manifest = BUF_INIT(4096);
	char archive[8192];
	ssize_t n;

	for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
		REQUIRE_OK(copy_frame_encode(&manifest, &frames[i], &e), e);
	n = pread(expand(&(struct snapshot){ .manifest = buf_as_str(&manifest) }, NULL,
	                 &(int64_t){ 0 }),
	          archive, sizeof archive, 0);
	REQUIRE(n > 4104);
	CHECK_STR(str_head(sha256_hex(&arena, str_make(archive, (size_t)n)), 16),
	          "ee7b181543975baf");
}

/* --- patches; test/tracking/judge.c tests how they are made --- */

/* A file of `size` bytes whose first block has pages 1 and 2 from one patch, and 2 from the next.
 */
static struct snapshot patched_snapshot(int64_t size, bool patched, int64_t patches)
{
	static const uint64_t id = 7;
	struct manifest_block layers[] = { { .offset = patches, .pages = 1 },
		                           { .pages = 6, .pack = id },
		                           { .pages = 4, .pack = id, .at = 8192 } };
	const struct copy_frame frames[] = {
		{ COPY_BEGIN, .size = 12288, .count = 2, .rdev = 5, .offset = 3, .mtime_s = 4 },
		{ COPY_ENTRY, .mode = S_IFDIR | 0755 },
		{ COPY_ENTRY, STR("a"), .count = 1, .mode = S_IFREG | 0600, .size = size,
		  .patched = patched, .version = 9 },
		{ COPY_BLOCKS, .data = str_make(layers, sizeof layers) },
		{ COPY_END, .data = STR("digest") },
	};
	struct buf *pack = arena_new(&arena, struct buf);
	auto_buf manifest = BUF_INIT(4096);

	*pack = BUF_INIT(12288);
	while (pack->n < pack->max)
		buf_char(pack, "abc"[pack->n / 4096]);
	map_put(&packs, str_make(&id, sizeof id), pack);
	copy_hash(str_make(pack->p, 8192), layers[1].hash);
	copy_hash(str_make(pack->p + 8192, 4096), layers[2].hash);
	for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
		REQUIRE_OK(copy_frame_encode(&manifest, &frames[i], &e), e);
	return (struct snapshot){ arena_str(&arena, buf_as_str(&manifest)),
		                  .packs = str_make(&id, sizeof id) };
}

TEST(patches_expand_to_the_same_bytes_in_every_release_and_are_checked_at_both_ends)
{
	struct snapshot s = patched_snapshot(COPY_BLOCK, true, 2);
	char bytes[16384];
	struct str archive = str_make(
		bytes, (size_t)pread(expand(&s, NULL, &(int64_t){ 0 }), bytes, sizeof bytes, 0));
	ssize_t seam = str_find_str(archive, STR("aacc"));

	REQUIRE(seam > 8192 && str_find_str(archive, STR("bb")) < 0);
	CHECK_STR(str_head(sha256_hex(&arena, archive), 16), "0631d04816aa7472");
	bytes[seam] ^= 1;
	CHECK_ERR(restore(archive), e, "a piece of a file does not match its checksum");
	((struct buf *)map_get(&packs, s.packs))->p[8192] ^= 1;
	check_damaged(&s);
}

TEST(patches_are_refused_where_none_may_be)
{
	struct snapshot bad[] = {
		patched_snapshot(COPY_BLOCK, false, 2),
		patched_snapshot(COPY_BLOCK - 1, true, 2),
		patched_snapshot(COPY_BLOCK, true, 1),
		patched_snapshot(COPY_BLOCK, true, 3),
		patched_snapshot(COPY_BLOCK, true, MANIFEST_PATCHES_MAX + 1),
	};

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_ERR(expand(&bad[i], NULL, &(int64_t){ 0 }), e, "damaged");
}
