#include "boot/sntp.h"

#include "unit/test.h"

TEST(the_offset_leaves_out_the_round_trip_also_after_2036)
{
	const int64_t second = 1000000000, wrap = 2085978496 * second;
	uint8_t p[SNTP_BYTES] = { 0x24, 2, [35] = 10, 0x80, [43] = 10, 0x80 }, request[SNTP_BYTES];
	struct str reply = str_make(p, sizeof(p));
	int64_t offset;

	sntp_request(request, 42);
	memcpy(p + 24, request + 40, 8);
	REQUIRE(sntp_offset(reply, 42, wrap, wrap + second, &offset));
	CHECK_INT(offset, 10 * second);
	CHECK(!sntp_offset(reply, 43, wrap, wrap, &offset));
	CHECK(!sntp_offset(str_head(reply, 47), 42, wrap, wrap, &offset));
	p[1] = 0; /* kiss of death */
	CHECK(!sntp_offset(reply, 42, wrap, wrap, &offset));
}
