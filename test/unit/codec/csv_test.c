#include "codec/csv.h"

#include "unit/test.h"

TEST(a_cell_stays_text)
{
	struct str cells[] = { STR("=1+1"), STR("\t@x"),  STR("-a,\"b\""),
		               STR(""),     STR("t4-1G"), STR("a\n=b") };
	auto_buf b = BUF_INIT(100);

	csv_row(&b, cells, 6);
	CHECK_STR(buf_as_str(&b), "'=1+1,\"'\t@x\",\"'-a,\"\"b\"\"\",,t4-1G,\"a\n=b\"\n");
}
