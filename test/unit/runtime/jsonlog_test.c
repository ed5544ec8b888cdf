#include "runtime/jsonlog.h"

#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>
#include <stdio.h>

/* What stands between {"log":" and ","stream" for one byte of a line. */
static size_t escaped(unsigned char c, char out[8])
{
	static const char named[] = "\"\\\n\r\t", letters[] = "\"\\nrt";
	const char *at = c ? strchr(named, c) : NULL;

	if (at)
		return (size_t)snprintf(out, 8, "\\%c", letters[at - named]);
	if (c < ' ' || c == '<' || c == '>' || c == '&' || c == 0x7f)
		return (size_t)snprintf(out, 8, "\\u%04x", c);
	if (c >= 0x80)                                /* alone it is no UTF-8 */
		return (size_t)snprintf(out, 8, "\\ufffd");
	out[0] = (char)c;
	return 1;
}

TEST(every_byte_is_escaped_wherever_it_stands)
{
	static const char head[] = "{\"log\":\"";

	for (unsigned c = 0; c < 256; c++)
		for (size_t at = 0; at < 20; at++) {
			auto_buf b = BUF_INIT(1 << 10);
			char line[20], want[64];
			size_t n;

			memset(line, 'a', sizeof line);
			line[at] = (char)c;
			jsonlog_line(&b, line, sizeof line, 0, "T");
			memset(want, 'a', sizeof want);
			n = at + escaped((unsigned char)c, want + at);
			want[n] = 'a';                /* snprintf ended it there */
			n += sizeof line - 1 - at;
			if (!str_starts(str_drop(buf_as_str(&b), sizeof head - 1), str_make(want, n)) ||
			    b.p[sizeof head - 1 + n] != '"')
				test_failed(__FILE__, __LINE__, "byte %u at %zu: %.*s", c, at, (int)b.n, b.p);
		}
}

TEST(utf8_stays_as_it_is)
{
	auto_buf b = BUF_INIT(1 << 10);

	jsonlog_line(&b, "gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x90\xa7 \xc3\n", 18, 1, "T");
	CHECK_STR(buf_as_str(&b), "{\"log\":\"gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x90\xa7 \\ufffd\\n\",\"stream\":\"stderr\",\"time\":\"T\"}\n");
}

/* The power went when half of a line was on the disk: the next run's first line is not joined to it. */
TEST(after_half_a_line_comes_a_whole_one)
{
	auto_fd dir = open(test_dir(), O_PATH | O_DIRECTORY | O_CLOEXEC), file = -1;
	auto_arena a = ARENA_INIT;
	struct str text, half, rest;
	struct jsonlog l;
	struct err e;

	REQUIRE_OK(jsonlog_open(&l, dir, 0, 1, &e), e);
	jsonlog_write(&l, 0, "one\n", 4);
	jsonlog_close(&l);
	file = path_open(dir, "log", O_WRONLY, 0, &e);
	REQUIRE_OK(file, e);
	REQUIRE(ftruncate(file, 30) == 0);
	REQUIRE_OK(jsonlog_open(&l, dir, 0, 1, &e), e);
	jsonlog_write(&l, 0, "two\n", 4);
	jsonlog_close(&l);
	REQUIRE_OK(path_read(&a, dir, "log", 4096, &text, &e), e);
	REQUIRE(str_cut(text, '\n', &half, &rest));
	CHECK_INT(half.n, 30);
	CHECK(str_starts(rest, STR("{\"log\":\"two\\n\"")));
}

TEST(a_log_keeps_to_the_room_of_its_account_and_keeps_its_newest_lines)
{
	int dir = open(test_dir(), O_RDONLY | O_DIRECTORY);
	struct jsonlog l;
	struct err e;
	char line[1000];

	memset(line, 'a', sizeof line);
	line[sizeof line - 1] = '\n';
	jsonlog_set_room(dir, 0, 8 << 20);
	REQUIRE_OK(jsonlog_open(&l, dir, 1 << 20, 1000, &e), e);
	for (int i = 0; i < 20000; i++) {
		jsonlog_write(&l, 0, line, sizeof line);
		REQUIRE(i % 100 || jsonlog_bytes(dir) < 9 << 20);
	}
	CHECK(jsonlog_bytes(dir) > 6 << 20);
	jsonlog_set_room(dir, jsonlog_bytes(dir), INT64_MAX);
	for (int i = 0; i < 5000; i++)
		jsonlog_write(&l, 0, line, sizeof line);
	CHECK(jsonlog_bytes(dir) > 11 << 20);
	jsonlog_close(&l);
}
