/* Any bytes as a line of a log file; and as a container's output, which is one line of JSON and reads back as it was, if it is UTF-8. And as
 * a whole file that the output is added to, in pieces: whatever lies before, the tail of so many lines is that output. */
#include "fuzz/parts/fuzz.h"

#include "codec/json.h"
#include "runtime/jsonlog.h"
#include "runtime/logs.h"

#include <errno.h>

static int file;

int __wrap_path_open(int dir, const char *path, int flags, mode_t mode, struct err *e)
{
	(void)dir, (void)mode;
	lseek(file, 0, flags & O_APPEND ? SEEK_END : SEEK_SET);
	return strcmp(path, "log") ? err_set(e, ENOENT, "no such file") : dup(file);
}

static struct str shown(struct arena *a, struct logs_query q)
{
	auto_fd out = file_of(STR(""));
	struct err e;

	MUST(logs_copy(-1, &q, -1, out, -1, &e), e);
	return file_text(a, out);
}

static void as_file(struct arena *a, struct str text)
{
	size_t piece = text.n / 7 + 1, length = 0;
	int64_t lines = 0;
	struct jsonlog log;
	struct str back;

	file = file_of(text);
	jsonlog_open(&log, -1, 0, 1, NULL);
	for (struct str rest = text; rest.n; rest = str_drop(rest, piece))
		jsonlog_write(&log, 0, rest.p, str_head(rest, piece).n);
	jsonlog_close(&log);
	for (struct str rest = text; rest.n; rest = str_drop(rest, length), lines++) {
		length = (size_t)(str_find(str_head(rest, JSONLOG_LINE_MAX), '\n') + 1);
		if (!length)
			length = rest.n < JSONLOG_LINE_MAX ? rest.n : jsonlog_piece_bytes(rest.p);
	}
	shown(a, (struct logs_query){ .stderr_ = true, .timestamps = true, .details = true, .until_ns = 1800000000000000000, .tail = -1 });
	back = shown(a, (struct logs_query){ .stdout_ = true, .tty = true, .tail = lines });
	HOLDS(str_eq(back, text) || str_find_str(back, STR("\xef\xbf\xbd")) >= 0, "the tail is something else");
	close(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	auto_buf b = BUF_INIT(1 << 20);
	struct str text = str_head(str_make(p, n), JSONLOG_LINE_MAX);
	struct logs_line line;
	struct err e;

	logs_parse(memcpy(arena_alloc(&a, n), p, n), n, &line);
	jsonlog_line(&b, text.p, text.n, n & 1, "2027-01-15T08:00:00Z");
	HOLDS(str_find(buf_as_str(&b), '\n') == (ptrdiff_t)b.n - 1, "not one line");
	HOLDS(str_has_nul(text) || !json_check(buf_as_str(&b), &e), "%s", e.msg);
	HOLDS(logs_parse(b.p, b.n - 1, &line) && line.is_stderr == (n & 1) && line.time_ns == 1800000000000000000, "its stream or time is forged");
	HOLDS(str_eq(line.text, text) || str_find_str(line.text, STR("\xef\xbf\xbd")) >= 0, "it reads as something else");
	as_file(&a, str_make(p, n));
	return 0;
}
