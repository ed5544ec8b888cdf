#include "codec/logline.h"
#include "unit/test.h"

static void check_priority(const char *line, const char *priority)
{
	auto_buf out = BUF_INIT(4096);

	logline_prioritize(str_of(line), &out);
	CHECK_STR(str_head(buf_as_str(&out), 3), priority);
	CHECK_STR(str_head(str_drop(buf_as_str(&out), 3), out.n - 4), line);
}

TEST(a_line_for_the_journal_has_its_level_as_priority)
{
	check_priority("{\"v\":0,\"level\":30,\"msg\":\"ready\"}", "<6>");
	check_priority("{\"level\":40}", "<4>");
	check_priority("{\"msg\":\"\\\"level\\\":20\",\"level\":50}", "<3>");
	check_priority("<0>not JSON", "<6>");
}
