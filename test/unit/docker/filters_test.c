#include "docker/filters.h"

#include "base/buf.h"
#include "unit/test.h"

static const char *const names[] = { "label", "name", NULL };
static struct arena a;
static struct err e;

static int parse(const char *text, struct filters *f)
{
	return filters_parse(&a, str_of(text), names, f, &e);
}

TEST(both_forms_and_unknown_names)
{
	struct filters f;

	REQUIRE_OK(parse("{\"name\":[\"a\",\"b\"],\"label\":{\"x=1\":true,\"y\":false}}", &f), e);
	CHECK_INT(f.n, 2);
	CHECK(filters_match(&f, "name", STR("b")));
	CHECK(!filters_match(&f, "name", STR("c")));
	CHECK_INT(filters_get(&f, "label")->n, 1);
	REQUIRE_OK(parse("", &f), e);
	REQUIRE_OK(parse("null", &f), e);
	CHECK_INT(f.n, 0);
	CHECK_ERR(parse("{\"color\":[\"red\"]}", &f), e, "invalid filter 'color'");
	CHECK_ERR(parse("[]", &f), e, "invalid filters");
	CHECK_ERR(parse("{\"name\":[1]}", &f), e, "invalid filters");
}

TEST(a_name_is_a_regular_expression)
{
	static const struct { const char *filter, *name; bool match; } cases[] = {
		{ "web", "my-web-1", true }, { "^web", "my-web-1", false }, { "^web_[0-9]+$", "web_12", true }, { "^(db|cache)$", "cache", true },
		{ "^(db|cache)$", "cache2", false }, { "a.b", "a.b", true }, { "web", "db", false },
	};
	struct patterns p;
	struct filters f;

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		REQUIRE_OK(parse(arena_printf(&a, "{\"name\":{\"%s\":true}}", cases[i].filter).p, &f), e);
		REQUIRE_OK(filters_patterns(&a, &f, "name", &p, &e), e);
		CHECK_INT(patterns_match(&p, str_of(cases[i].name)), cases[i].match);
	}
	REQUIRE_OK(parse("{\"name\":[\"a{2}\"]}", &f), e);
	CHECK_ERR(filters_patterns(&a, &f, "name", &p, &e), e, "invalid filter 'name=a{2}'");
	REQUIRE_OK(parse("{}", &f), e);
	REQUIRE_OK(filters_patterns(&a, &f, "name", &p, &e), e);
	CHECK(patterns_match(&p, STR("x")));
}

/* A tenant gives both: it took ten minutes, with the state's transaction open. */
TEST_LIMIT(patterns_have_an_end, 60)
{
	struct str name = arena_str(&a, str_make(memset(arena_alloc(&a, 255), 'a', 255), 255));
	auto_buf many = BUF_INIT(1 << 20);
	struct patterns p;
	struct filters f;

	for (int i = 0; i < 60; i++) {
		buf_puts(&many, i ? ",\"" : "\"");
		for (int k = 0; k < 120; k++)
			buf_puts(&many, "a*");
		buf_printf(&many, "b%d\"", i);
	}
	REQUIRE_OK(parse(arena_printf(&a, "{\"name\":[%.*s]}", STR_ARG(buf_as_str(&many))).p, &f), e);
	REQUIRE_OK(filters_patterns(&a, &f, "name", &p, &e), e);
	CHECK_INT(patterns_spent(&p, &e), 0);
	for (int i = 0; i < 10000; i++)
		CHECK(!patterns_match(&p, name));
	CHECK_ERR(patterns_spent(&p, &e), e, "take too long");
}

TEST(of_two_with_one_name_the_last_counts)
{
	struct filters f;

	REQUIRE_OK(parse("{\"name\":[\"a\"],\"name\":[\"b\"]}", &f), e);
	CHECK_INT(f.n, 1);
	CHECK(filters_match(&f, "name", STR("b")));
	CHECK(!filters_match(&f, "name", STR("a")));
}

/* Leaving some out would answer another question. */
TEST(more_values_than_there_is_room_for_are_refused)
{
	struct buf b = BUF_INIT(1 << 20);
	struct filters f;

	for (int extra = 0; extra < 2; extra++) {
		b.n = 0;
		buf_puts(&b, "{\"name\":[\"v\"");
		for (int i = 1; i < FILTERS_MAX + extra; i++)
			buf_puts(&b, ",\"v\"");
		buf_puts(&b, "]}");
		if (extra)
			CHECK_ERR(filters_parse(&a, buf_as_str(&b), names, &f, &e), e, "more than");
		else
			CHECK_OK(filters_parse(&a, buf_as_str(&b), names, &f, &e), e);
	}
	buf_release(&b);
}
