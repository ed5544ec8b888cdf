#include "model/account/session.h"

#include "unit/test.h"

#define DIGITS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(a_session_secret_names_its_account)
{
	CHECK(str_is(session_secret_account(STR("ann." DIGITS)), "ann"));
	CHECK(str_is(session_secret_account(STR("ann.lee." DIGITS)), "ann.lee"));
	CHECK(!session_secret_account(STR_NONE).n);
	CHECK(!session_secret_account(STR(DIGITS)).n);
	CHECK(!session_secret_account(STR("." DIGITS)).n);
	CHECK(!session_secret_account(STR("ann-" DIGITS)).n);
	CHECK(!session_secret_account(STR("ann." DIGITS "0")).n);
	CHECK(!session_secret_account(STR(DIGITS "." DIGITS)).n);
}

TEST(a_cut_or_damaged_session_secret_names_no_account)
{
	static const char strays[] = "/ %\n\xff"; /* and NUL */
	const struct str whole = STR("ann." DIGITS);

	for (size_t at = 0; at < whole.n; at++) {
		char damaged[] = "ann." DIGITS;

		CHECK(!session_secret_account(str_head(whole, at)).n);
		for (size_t i = 0; i < sizeof strays; i++) {
			damaged[at] = strays[i];
			CHECK(!session_secret_account(str_make(damaged, whole.n)).n);
		}
	}
}

TEST(a_session_token_is_found_among_subprotocols)
{
	CHECK(str_is(session_protocol_token(STR("triton, token.ann.1")), "ann.1"));
	CHECK(str_is(session_protocol_token(STR(",,\ttoken.a ,token.b")), "a"));
	CHECK(!session_protocol_token(STR_NONE).n);
	CHECK(!session_protocol_token(STR("triton, token, mytoken.a,")).n);
	CHECK(!session_protocol_token(STR("token.")).n);
}
