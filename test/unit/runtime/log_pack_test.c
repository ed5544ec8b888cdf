/* Collecting a log in rounds while it is written and rotated. */
#include "runtime/log_pack.h"

#include "os/fd.h"
#include "runtime/logs.h"
#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static int dir;
static struct jsonlog writer;
static struct log_position position;
static long written, taken, gaps;

static void begin(int64_t max_size, int max_file)
{
	struct err e;

	dir = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	REQUIRE_OK(jsonlog_open(&writer, dir, max_size, max_file, &e), e);
}

static void write_lines(long count, int width)
{
	static char line[JSONLOG_LINE_MAX];

	for (; count--; written++)
		jsonlog_write(&writer, written % 2, line,
		              (size_t)snprintf(line, sizeof line, "%-*ld\n", width, written));
}

static void take_part(const struct log_part *part)
{
	static char room[LOG_PACKED_MAX];
	struct str block = log_lines_unpack(part->packed, room);
	struct logs_line line = { 0 };
	int64_t count = 0;

	for (bool skips = false; log_lines_next(&block, &line); count++) {
		bool gap = str_is(line.text, LOG_GAP);
		long number = strtol(line.text.p, NULL, 10);

		REQUIRE(gap || (skips ? number > taken : number == taken));
		REQUIRE(gap || (line.is_stderr == number % 2 && line.time_ns <= part->newest_ns));
		gaps += skips = gap;
		taken = gap ? taken : number + 1;
	}
	CHECK_INT(count, part->lines);
	position = part->lines ? part->next : position;
}

static void collect(void)
{
	const struct logs_query q = { .tail = -1, .from = position, .pack = true };
	auto_fd out = memfd_create("parts", MFD_CLOEXEC);
	auto_buf room = BUF_INIT(LOG_PART_MAX);
	auto_arena a = ARENA_INIT;
	struct log_part part = { 0 };
	struct err e;

	CHECK_INT(log_locate(dir, position) != 0, taken < written);
	REQUIRE_OK(logs_copy(dir, &q, -1, out, -1, &e), e);
	lseek(out, 0, SEEK_SET);
	while (!part.last) {
		REQUIRE(log_part_read(&a, source_of_fd(&out), &room, &part, &e) > 0);
		take_part(&part);
	}
	CHECK_INT(taken, written);
}

TEST(each_line_is_collected_once_across_rotations)
{
	static const int widths[] = { 1, 80, 3000, 16000 };
	unsigned seed = 1;

	begin(400000, 3);
	for (int round = 0; round < 40; round++) {
		int width = widths[rand_r(&seed) % 4];

		write_lines(rand_r(&seed) % 4 ? rand_r(&seed) % (600000 / (width + 500)) : 0,
		            width);
		collect();
	}
	CHECK_INT(gaps, 0);
	CHECK(faccessat(dir, "log.2", F_OK, 0) == 0);
	jsonlog_close(&writer);
}

TEST(lines_that_were_rotated_away_leave_a_mark)
{
	begin(2000, 1);
	write_lines(5, 10);
	collect();
	write_lines(40, 10);
	CHECK_INT(log_locate(dir, position), -1);
	collect();
	CHECK_INT(gaps, 1);
	jsonlog_close(&writer);
}

TEST(a_damaged_part_is_refused)
{
	const struct str bad[] = { STR("\0\0"), STR("\0\0\0\0"), STR("\x7f\0\0\0x"),
		                   STR("\0\0\0\x09x") };
	auto_buf room = BUF_INIT(LOG_PART_MAX);
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		struct source_slice bytes = { bad[i].p, bad[i].n, 0 };
		struct err e = { 0 };

		CHECK_INT(log_part_read(&a, source_of_slice(&bytes), &room, &(struct log_part){ 0 },
		                        &e),
		          -1);
		CHECK_INT(e.code, EBADMSG);
	}
	CHECK_INT(log_lines_unpack(STR("no zlib"), arena_alloc(&a, LOG_PACKED_MAX)).n, 0);
}
