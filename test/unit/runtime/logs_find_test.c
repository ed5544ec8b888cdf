/* Collecting a log in rounds while it is written and rotated. */
#include "runtime/logs.h"

#include "os/fd.h"
#include "unit/test.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static int dir;
static struct jsonlog writer;
static struct log_span position;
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
		jsonlog_write(&writer, (int)(written % 2), line,
		              (size_t)snprintf(line, sizeof line, "%-*ld\n", width, written));
}

static void take(struct log_span span)
{
	const struct logs_query q = { .tail = -1, .from = span, .undecoded = true };
	auto_fd out = memfd_create("span", MFD_CLOEXEC);
	auto_arena a = ARENA_INIT;
	struct str rest = { arena_alloc(&a, (size_t)span.bytes), (size_t)span.bytes }, json;
	struct logs_line line;
	struct err e;

	REQUIRE_OK(logs_copy(dir, &q, -1, out, -1, &e), e);
	REQUIRE(pread(out, (char *)rest.p, rest.n, 0) == lseek(out, 0, SEEK_END));
	for (bool skips = span.gap; str_cut(rest, '\n', &json, &rest); skips = false) {
		long number;

		REQUIRE(logs_parse((char *)json.p, json.n, &line));
		number = strtol(line.text.p, NULL, 10);
		REQUIRE(skips ? number > taken : number == taken);
		taken = number + 1;
	}
	gaps += span.gap;
	position = (struct log_span){ .file = span.file, .offset = span.offset + span.bytes };
}

static void collect(void)
{
	for (struct log_span span = { .more = taken < written }; span.more;)
		take(span = logs_find(dir, position));
	CHECK_INT(taken, written);
	CHECK_INT(logs_find(dir, position).bytes, 0);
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

TEST(a_large_file_comes_in_spans_of_whole_lines)
{
	begin(0, 1);
	write_lines(600, 16000);
	CHECK(logs_find(dir, position).more);
	collect();
	jsonlog_close(&writer);
}

TEST(lines_that_were_rotated_away_are_a_gap)
{
	begin(2000, 1);
	write_lines(5, 10);
	collect();
	write_lines(40, 10);
	collect();
	CHECK_INT(gaps, 1);
	jsonlog_close(&writer);
}

TEST(a_torn_line_and_a_rotation_under_way_hide_nothing)
{
	begin(2000, 9);
	write_lines(5, 10);
	REQUIRE(fd_write_all(writer.fd, "{\"log\":\"to", 10) == 0);
	collect();
	writer.size = 2000; /* The next line begins a new file. */
	write_lines(5, 10);
	REQUIRE(renameat(dir, "log.1", dir, "log.2") == 0);
	collect();
	CHECK_INT(gaps, 0);
	jsonlog_close(&writer);
}
