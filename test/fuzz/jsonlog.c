/* Any bytes as a line of a log file; and as a container's output, which is one line of JSON and reads back as it was, if it is UTF-8. */
#include "fuzz/parts/fuzz.h"

#include "codec/json.h"
#include "runtime/jsonlog.h"
#include "runtime/logs.h"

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
	return 0;
}
