#include "codec/logline.h"

#include "base/find.h"
#include "base/log.h"
#include "codec/json.h"

static const char *level_name(int64_t level)
{
	return level >= LOG_FATAL   ? "FATAL"
	       : level >= LOG_ERROR ? "ERROR"
	       : level >= LOG_WARN  ? "WARN"
	       : level >= LOG_INFO  ? "INFO"
	                            : "DEBUG";
}

void logline_format(struct str line, struct buf *out)
{
	auto_arena a = ARENA_INIT;
	struct json_reader r = json_reader_of(&a, line);
	auto_buf rest = BUF_INIT(LOGLINE_MAX_BYTES);
	struct str name, value, when = STR_NONE, msg = STR_NONE, role = STR_NONE;
	int64_t level = 0;

	for (json_enter_object(&r); json_next_member(&r, &name);) {
		if (str_is(name, "time"))
			json_read_str(&r, &when);
		else if (str_is(name, "msg"))
			json_read_str(&r, &msg);
		else if (str_is(name, "role"))
			json_read_str(&r, &role);
		else if (str_is(name, "level"))
			json_read_i64(&r, &level);
		else if (str_lists(STR("v name hostname pid"), ' ', name))
			json_skip(&r);
		else if (json_read_raw(&r, &value))
			buf_printf(&rest, " %.*s=%.*s", STR_ARG(name), STR_ARG(value));
	}
	if (r.err.code || msg.n == 0) { /* not a line of ours: as it is */
		buf_str(out, line);
		buf_char(out, '\n');
		return;
	}
	buf_printf(out, "%.*s %-5s %.*s: %.*s%.*s\n", STR_ARG(str_head(str_drop(when, 11), 8)),
	           level_name(level), STR_ARG(role), STR_ARG(msg), STR_ARG(buf_as_str(&rest)));
}

void logline_prioritize(struct str line, struct buf *out)
{
	auto_arena a = ARENA_INIT;
	struct json_reader r = json_reader_of(&a, line);
	int64_t level = LOG_INFO;
	struct str name;

	for (json_enter_object(&r); json_next_member(&r, &name);) {
		if (str_is(name, "level"))
			json_read_i64(&r, &level);
		else
			json_skip(&r);
	}
	buf_puts(out, level >= LOG_FATAL   ? "<2>"
	              : level >= LOG_ERROR ? "<3>"
	              : level >= LOG_WARN  ? "<4>"
	              : level >= LOG_INFO  ? "<6>"
	                                   : "<7>");
	buf_str(out, line);
	buf_char(out, '\n');
}
