#include "door/log_store.h"

#include "unit/test.h"

static struct str line_of(struct arena *a, int second, const char *account, int target_bytes)
{
	return arena_printf(a, "%08d %s %s.test/x 192.0.2.1 200 1 2 GET /%0*d", second, account,
	                    account, target_bytes, 0);
}

TEST(a_busy_account_erases_only_its_own_lines)
{
	struct log_store log = { 0 };
	auto_arena a = ARENA_INIT;
	struct str found, last = STR_NONE;

	log_store_add(&log, line_of(&a, 0, "bob", 1));
	for (int i = 1; i < 30000; i++) {
		last = line_of(&a, i, i % 3 ? "ann" : "eve", 1 + (int)(test_rand() % 900));
		log_store_add(&log, last);
		REQUIRE(log.bytes <= LOG_STORE_MAX);
	}
	CHECK(log.bytes > LOG_STORE_MAX / 4 * 3);
	CHECK_STR(log_store_find(&log, &a, &(struct door_log_call){ .account = STR("bob") }),
	          "00000000 bob bob.test/x 192.0.2.1 200 1 2 GET /0\n");
	CHECK_STR(log_store_find(&log, &a, &(struct door_log_call){ STR("bob"), STR("ann.test") }),
	          "");
	found = log_store_find(&log, &a, &(struct door_log_call){ 0 });
	CHECK(found.n <= DOOR_LOG_MAX && found.n > DOOR_LOG_MAX - 1024);
	CHECK(str_ends(str_head(found, found.n - 1), last));
	log_store_release(&log);
}

TEST(an_account_keeps_its_newest_lines_whole_and_in_order)
{
	auto_buf all = BUF_INIT(SIZE_MAX);
	struct log_store log = { 0 };
	auto_arena a = ARENA_INIT;
	struct str found;

	for (int i = 0; all.n < 2 * LOG_STORE_MAX; i++) {
		struct str line =
			line_of(&a, i, "ann", 1 + (int)(test_rand() % (i % 9 ? 900 : 20000)));

		log_store_add(&log, line);
		buf_printf(&all, "%.*s\n", STR_ARG(line));
		REQUIRE(log.bytes == all.n || all.p[all.n - log.bytes - 1] == '\n');
	}
	found = log_store_find(&log, &a, &(struct door_log_call){ .account = STR("ann") });
	CHECK(found.n > DOOR_LOG_MAX / 2 && str_ends(buf_as_str(&all), found));
	log_store_release(&log);
	CHECK_INT(log.bytes, 0);
}

TEST(a_failed_handshake_is_no_request)
{
	struct log_store log = { 0 };

	log_store_add(&log,
	              STR("2027-01-05T09:30:00 192.0.2.7:5 [05/Jan/2027:09:30:00.120] https/1: "
	                  "SSL handshake failure (error:0A0000C1:SSL routines::no shared cipher)"));
	log_store_add(&log, STR(""));
	CHECK_INT(log.bytes, 0);
	log_store_add(&log, STR("2027-01-05T09:30:00 - - 192.0.2.7 -1 -1 0 <BADREQ> <BADREQ>"));
	CHECK(log.bytes > 0);
	log_store_release(&log);
}
