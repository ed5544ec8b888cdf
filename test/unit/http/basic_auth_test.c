#include "http/basic_auth.h"
#include "unit/test.h"

static struct arena arena;

/* "HOST PATH HEADER", or the error. */
static struct str parsed(const char *text)
{
	struct str header;
	struct url url;
	struct err e;

	if (url_parse_with_login(&arena, str_of(text), &url, &header, &e))
		return arena_str(&arena, str_of(e.msg));
	return arena_printf(&arena, "%.*s %.*s %.*s", STR_ARG(url.host), STR_ARG(url.path),
	                    STR_ARG(header));
}

TEST(a_login_in_a_url_becomes_a_header)
{
	CHECK_STR(parsed("http://hooks:open%40word@host:81/in"),
	          "host /in Authorization: Basic aG9va3M6b3BlbkB3b3Jk\r\n");
	CHECK_STR(parsed("http://hooks:open@word@host"),
	          "host / Authorization: Basic aG9va3M6b3BlbkB3b3Jk\r\n");
	CHECK_STR(parsed("https://token@host/"), "host / Authorization: Basic dG9rZW46\r\n");
	CHECK_STR(parsed("https://host/a:b@other/"), "host /a:b@other/ ");
	CHECK_STR(parsed("https://host?a@other"), "host /?a@other ");
	CHECK(str_contains(parsed("http://a:100%@host/"), "%25"));
	CHECK(str_contains(parsed("http://a:b@/"), "malformed"));
}
