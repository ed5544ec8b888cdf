#include "model/door/route_labels.h"

#include "base/version.h"
#include "unit/test.h"

static struct arena arena;

/* `text` is OPTION=VALUE, separated by blanks. */
static struct container_config config_of(const char *text)
{
	struct container_config config = { 0 };
	struct str rest = str_of(text), word, option, value;

	pairs_add(&arena, &config.exposed_ports, STR("3000/tcp"), STR(""));
	pairs_add(&arena, &config.exposed_ports, STR("53/udp"), STR(""));
	while (str_next(&rest, ' ', &word) && str_cut(word, '=', &option, &value))
		pairs_add(&arena, &config.labels,
		          arena_printf(&arena, LABEL_HTTP "%.*s", STR_ARG(option)), value);
	return config;
}

static int parse_all(const char *text, struct route_requests *out, struct err *e)
{
	struct container_config config = config_of(text);

	return route_labels_parse(&arena, &config, out, e);
}

static int parse(const char *key, const char *value, struct route_request *out, struct err *e)
{
	struct container_config config = config_of("host=a.test");
	struct route_requests all;

	pairs_add(&arena, &config.labels, str_of(key), str_of(value));
	if (route_labels_parse(&arena, &config, &all, e))
		return -1;
	*out = all.v[0];
	return 0;
}

TEST(labels_are_normalized_or_refused_by_name)
{
	static const char *const bad[] = { "",
		                           "test",
		                           ",",
		                           "*.test",
		                           "*b.c.test",
		                           "a.*.b.test",
		                           "*.*.b.test",
		                           "*",
		                           "b..test",
		                           "-b.test",
		                           "b_c.test",
		                           "10.0.0.1",
		                           "b.test:443",
		                           "b\n.test",
		                           "b c.test",
		                           "\xc3\xa4.test",
		                           "https://b.test" };
	static const char *const bad_paths[] = { "",     "api",  "//",   "/a//b", "/..",  "/a/./b",
		                                 "/a/*", "/a|b", "/a b", "/%2e",  "/a\nb" };
	struct route_request r;
	struct err e;

	REQUIRE_OK(parse(LABEL_HTTP_HOST, "B.Test., a.test ,xn--4ca.test", &r, &e), e);
	CHECK_STR(strs_join(&arena, &r.names, ' '), "a.test b.test xn--4ca.test");
	CHECK_INT(r.port, 3000);
	REQUIRE_OK(parse(LABEL_HTTP_REDIRECT, "b.test\r\nc.test,\n", &r, &e), e);
	CHECK_STR(strs_join(&arena, &r.redirects, ' '), "b.test c.test");
	REQUIRE_OK(parse(LABEL_HTTP "allow", "192.0.2.0/24,\n192.0.2.7\n", &r, &e), e);
	CHECK_STR(r.options.allow, "192.0.2.0/24,192.0.2.7");
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_ERR(parse(LABEL_HTTP_HOST, bad[i], &r, &e), e, "is not a host name");
	CHECK_ERR(parse(LABEL_HTTP_PORT, "65536", &r, &e), e, "label triton.http.port");
	CHECK_ERR(parse(LABEL_HTTP_PROTOCOL, "tcp", &r, &e), e, "use http, https or h2c");
	CHECK_ERR(parse(LABEL_HTTP "prefix", "/api", &r, &e), e,
	          "label triton.http.prefix: the door knows only");
	REQUIRE_OK(parse(LABEL_HTTP "path", "/.Well-known/a~/", &r, &e), e);
	CHECK_STR(r.options.path, "/.well-known/a~");
	for (size_t i = 0; i < sizeof bad_paths / sizeof *bad_paths; i++)
		CHECK_ERR(parse(LABEL_HTTP "path", bad_paths[i], &r, &e), e, "is not a path");
	CHECK_ERR(parse(LABEL_HTTP "allow", "", &r, &e), e, "is not an address");
	CHECK_ERR(parse(LABEL_HTTP "strip", "true", &r, &e), e, "needs triton.http.path");
	CHECK_ERR(parse(LABEL_HTTP_REDIRECT, "A.test", &r, &e), e, "both a host and a redirect");
	arena_release(&arena);
}

TEST(a_timeout_is_a_duration_from_a_second_to_a_day)
{
	static const char *const bad[] = { "", "0", "30", "0s", "-1s", "999ms", "25h", "soon" };
	struct container_config two =
		config_of("host=a.test timeout=90s b.host=b.test b.timeout=1h");
	struct route_request r;
	struct err e;

	REQUIRE_OK(parse(LABEL_HTTP_TIMEOUT, "1m30.5s", &r, &e), e);
	CHECK_INT(r.options.timeout_s, 91);
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK_ERR(parse(LABEL_HTTP_TIMEOUT, bad[i], &r, &e), e, "from 1s to 24h");
	CHECK_INT(route_labels_timeout_s(&two), 3600);
	arena_release(&arena);
}

TEST(each_route_of_a_container_has_only_its_own_labels)
{
	struct route_requests all;
	struct err e;

	REQUIRE_OK(parse_all("ui.port=9001 host=a.test allow=10.0.0.1 ui.host=a.test ui.path=/ui "
	                     "api.host=*.A.test api.protocol=https",
	                     &all, &e),
	           e);
	REQUIRE(all.n == 3);
	CHECK(!all.v[0].id.n && all.v[0].port == 3000 && all.v[0].options.allow.n);
	CHECK(str_is(all.v[1].names.v[0], "*.a.test") && all.v[1].tls && !all.v[1].options.allow.n);
	CHECK(str_is(all.v[2].id, "ui") && all.v[2].port == 9001 && !all.v[2].tls);

	CHECK_ERR(parse_all("host=a.test ui.port=1", &all, &e), e, "need triton.http.ui.host=NAME");
	CHECK_INT(all.n, 0);
	CHECK_ERR(parse_all("allow=10.0.0.1 ui.host=a.test", &all, &e), e,
	          "need triton.http.host=NAME");
	CHECK_ERR(parse_all("host=a.test ui.host=b.test ui.redirect=a.test", &all, &e), e,
	          "both serve a.test");
	CHECK_ERR(parse_all("a/b.host=a.test", &all, &e), e, "name a route with");
	CHECK_ERR(parse_all(".host=a.test", &all, &e), e, "name a route with");
	CHECK_ERR(parse_all("a.b.host=a.test", &all, &e), e, "the door knows only");
	CHECK_ERR(parse_all("host=*.a.test redirect=b.test", &all, &e), e,
	          "must not be a wildcard");
	CHECK_ERR(parse_all("1.port=1 2.port=1 3.port=1 4.port=1 5.port=1 6.port=1 7.port=1 "
	                    "8.port=1 9.port=1",
	                    &all, &e),
	          e, "at most 8 routes");
	arena_release(&arena);
}

static bool needs_new_door(const char *text)
{
	struct route_requests all;
	struct err e;

	REQUIRE_OK(parse_all(text, &all, &e), e);
	return route_needs_new_door(&all.v[0]);
}

TEST(what_an_old_door_cannot_serve_is_known)
{
	CHECK(!needs_new_door("host=a.test protocol=h2c"));
	CHECK(!needs_new_door("host=a.test redirect=b.test"));
	CHECK(needs_new_door("host=a.test,*.a.test"));
	CHECK(needs_new_door("host=a.test redirect=*.a.test"));
	CHECK(needs_new_door("host=a.test protocol=https"));
	CHECK(needs_new_door("host=a.test timeout=1m"));
	arena_release(&arena);
}

TEST(quotes_and_white_space_around_a_value_are_no_part_of_it)
{
	struct route_request r;
	struct err e;

	REQUIRE_OK(parse(LABEL_HTTP "port", "8080 \n", &r, &e), e);
	CHECK(r.port == 8080);
	REQUIRE_OK(parse(LABEL_HTTP "allow", "\"192.0.2.1, 192.0.2.2\"", &r, &e), e);
	CHECK_STR(r.options.allow, "192.0.2.1,192.0.2.2");
	REQUIRE_OK(parse(LABEL_HTTP "allow", " 192.0.2.1 ", &r, &e), e);
	CHECK_STR(r.options.allow, "192.0.2.1");
	REQUIRE_OK(parse(LABEL_HTTP "http2", "false", &r, &e), e);
	CHECK(r.options.http1_only);
}
