#include "door/htpasswd.h"

#include "door/protocol.h"
#include "unit/test.h"

#define HASH "$apr1$salt$0123456789012345678901"
#define SHA1 "{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="

TEST(a_password_file_loses_what_htpasswd_would_take_for_a_part_of_a_hash)
{
	auto_buf out = BUF_INIT(SIZE_MAX);
	struct err e;

	CHECK_OK(htpasswd_clean(STR("\xef\xbb\xbf# staff\r\n\r\n ann:" HASH " \r\nbob:" HASH
	                            ":nights, too\n\"cy:" SHA1 "\"\ndi : abcdefghijk./ # old"),
	                        &out, &e),
	         e);
	CHECK_STR(buf_as_str(&out), "ann:" HASH "\nbob:" HASH "\ncy:" SHA1 "\ndi:abcdefghijk./\n");
}

TEST(a_line_that_cannot_work_is_named_and_spoils_no_other)
{
	static const char *const bad[][2] = {
		{ "eve", "line 2 is not USER:HASH" },
		{ "eve:hunter2", "line 2 has no hash" },
		{ "eve:$argon2id$v=19$x", "line 2 has no hash" },
		{ "eve:$$apr1$$salt$$x", "line 2 has doubled dollar signs" },
		{ "eve:" HASH ",bob:" HASH, "line 2 has several users" },
		{ "eve:$apr1$salt$0123456789", "line 2 has a hash that is cut short" },
		{ "eve:{SHA}qUqP5cyxm6Yc", "line 2 has a hash that is cut short" },
		{ "eve:" HASH " bob:" HASH, "or has something after it" },
		{ "eve:" HASH ";", "or has something after it" },
		{ "ann:" SHA1, "line 2 is ignored, since an earlier line has the same user" },
		{ "eve:$2y$15$x", "line 2 has a hash that takes too long" },
		{ "eve:$6$rounds=9000000$salt$x", "line 2 has a hash that takes too long" },
	};
	auto_buf none = BUF_INIT(SIZE_MAX);
	auto_arena a = ARENA_INIT;
	struct err e;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		auto_buf out = BUF_INIT(SIZE_MAX);

		CHECK_ERR(htpasswd_clean(arena_printf(&a, "ann:" HASH "\n%s\nzed:" HASH, bad[i][0]),
		                         &out, &e),
		          e, bad[i][1]);
		CHECK(!strstr(e.msg, "hunter2"));
		CHECK(str_starts(buf_as_str(&out), STR("ann:")) &&
		      str_ends(buf_as_str(&out), STR("zed:" HASH "\n")));
	}
	CHECK_ERR(htpasswd_clean(STR("# nobody\n"), &none, &e), e, "has no user");
	CHECK_ERR(htpasswd_clean(STR(DOOR_UNREADABLE), &none, &e), e, "larger than 32 KiB");
	CHECK_INT(none.n, 0);
}

TEST(the_first_line_of_a_user_counts)
{
	auto_buf out = BUF_INIT(SIZE_MAX);
	struct err e;

	CHECK_ERR(htpasswd_clean(STR("ann:" HASH "\nann:" SHA1), &out, &e), e, "line 2");
	CHECK_STR(buf_as_str(&out), "ann:" HASH "\n");
}
