#include "audit/files.h"

#include "audit/search.h"
#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>

static struct arena a;
static struct err e;

static int directory(void)
{
	return open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static void add(int dir, enum audit_log log, int64_t time_ns, size_t padding)
{
	const struct audit_line entry = {
		.time = { time_ns },
		.event = STR("change"),
		.path = str_make(memset(arena_alloc(&a, padding), 'x', padding), padding),
	};
	auto_fd fd = audit_file_append(dir, log, &e);
	auto_buf line = BUF_INIT(0);

	audit_encode(&a, &entry, &line);
	REQUIRE_OK(fd_write_all(fd, line.p, line.n), e);
}

/* As a power failure leaves it: zeros without a newline. */
static void grow(int dir, enum audit_log log, off_t bytes)
{
	auto_fd fd = audit_file_append(dir, log, &e);

	REQUIRE(ftruncate(fd, lseek(fd, 0, SEEK_END) + bytes) == 0);
}

static struct str search(int dir, struct audit_query q)
{
	auto_fd out = path_open(dir, "out", O_WRONLY | O_CREAT | O_TRUNC, 0600, &e);
	struct str text;

	REQUIRE_OK(audit_search(dir, &q, out, &e), e);
	REQUIRE_OK(path_read(&a, dir, "out", 1 << 24, &text, &e), e);
	return text;
}

static void check_descends(struct str text, int64_t from, int64_t to)
{
	struct str line;
	int64_t time_ns;

	for (; from >= to; from--) {
		REQUIRE(str_cut(text, '\n', &line, &text) && audit_time_of(line, &time_ns));
		CHECK_INT(time_ns, from);
	}
	CHECK_STR(text, "\n");
}

static void thin(int dir, enum audit_log log)
{
	auto_fd out = audit_kept_begin(dir, &e);
	struct audit_range old;

	REQUIRE(audit_surplus(dir, log, &old));
	REQUIRE_OK(audit_thin(dir, log, old, out, &e), e);
	REQUIRE(audit_kept_end(dir, log, old, true));
	CHECK(lseek(out, 0, SEEK_END) <= (off_t)audit_kept_bytes(log));
}

/* The flood names its victim wherever a client can. */
TEST(a_flood_pushes_out_only_its_own_lines)
{
	struct pair query = { STR("account"), STR("ann") };
	struct audit_line anns = { .event = STR("refusal"), .account = STR("ann") };
	struct audit_line flood = { .event = STR("refusal"),
		                    .path = arena_printf(&a, ",\"account\":\"ann\"%900s", ""),
		                    .query = { (struct pair[]){ { STR("all"), STR("1") }, query },
		                               2 } };
	auto_fd dir = directory();
	auto_buf line = BUF_INIT(0);

	for (int file = 1; file <= 8; file++) {
		auto_fd fd = audit_file_append(dir, AUDIT_REFUSALS, &e);

		anns.time.ns = flood.time.ns = file;
		flood.account = str_of(test_rand() % 2 ? "bob" : "");
		audit_encode(&a, &anns, &line);
		REQUIRE_OK(fd_write_all(fd, line.p, line.n), e);
		audit_encode(&a, &flood, &line);
		for (size_t bytes = 0; bytes < AUDIT_FILE_BYTES; bytes += line.n)
			REQUIRE_OK(fd_write_all(fd, line.p, line.n), e);
		if (file > 3 && file % 2 == 0)
			thin(dir, AUDIT_REFUSALS);
	}
	check_descends(search(dir, (struct audit_query){ STR("ann"), .limit = -1 }), 8, 1);
}

TEST(without_the_node_role_a_log_is_still_bounded)
{
	auto_fd dir = directory();
	struct audit_range range;

	for (int i = 0; i < AUDIT_BACKLOG + 10; i++)
		grow(dir, AUDIT_REFUSALS, AUDIT_FILE_BYTES);
	REQUIRE_OK(audit_range(dir, AUDIT_REFUSALS, &range, &e), e);
	CHECK_INT(range.last - range.first + 1, AUDIT_BACKLOG + 2);
}

TEST(a_full_log_loses_only_its_own_oldest_files)
{
	auto_fd dir = directory();
	struct strs names;

	add(dir, AUDIT_CHANGES, 1, 0);
	REQUIRE_OK(path_write(dir, "refusals.000001.log.copy", STR("x"), 0600, false, &e), e);
	for (int i = 0; i < 5; i++)
		grow(dir, AUDIT_REFUSALS, AUDIT_FILE_BYTES);
	thin(dir, AUDIT_REFUSALS);
	REQUIRE_OK(path_list(&a, dir, ".", &names, &e), e);
	CHECK_STR(strs_join(&a, &names, ' '),
	          "changes.000001.log kept-refusals.log refusals.000001.log.copy "
	          "refusals.000004.log refusals.000005.log");
}

TEST(a_search_merges_the_logs_across_files_and_damage)
{
	auto_fd dir = directory();

	check_descends(search(dir, (struct audit_query){ .limit = -1 }), 0, 1);
	for (int64_t i = 1; i <= 600; i++) {
		add(dir, (enum audit_log)(test_rand() % AUDIT_LOGS), i, test_rand() % 1000);
		if (i % 100 == 0)
			grow(dir, AUDIT_CHANGES,
			     i == 300 ? AUDIT_FILE_BYTES : (off_t)(test_rand() % 200000));
	}
	check_descends(search(dir, (struct audit_query){ .limit = -1 }), 600, 1);
	check_descends(search(dir, (struct audit_query){ .limit = 7, .until_ns = 500 }), 499, 493);
	check_descends(search(dir, (struct audit_query){ .limit = -1, .since_ns = 590 }), 600, 590);
}

static int count(void *ctx, struct str line, struct err *why)
{
	int64_t *last = ctx, time_ns;

	if (test_rand() % 50 == 0)
		return err_set(why, 1, "the server is away");
	if (audit_time_of(line, &time_ns))
		CHECK_INT(time_ns, ++*last);
	return 0;
}

TEST(a_follower_gets_each_line_once)
{
	auto_fd dir = directory();
	struct audit_position at = { 0 };
	int64_t last = 0;

	for (int64_t i = 1; i <= 400; i++) {
		add(dir, AUDIT_OBJECTS, i, test_rand() % 1000);
		if (i % 150 == 0)
			grow(dir, AUDIT_OBJECTS, AUDIT_FILE_BYTES);
		while (i % 200 == 0 && audit_follow(dir, AUDIT_OBJECTS, &at, count, &last, &e))
			;
	}
	CHECK_INT(last, 400);
}
