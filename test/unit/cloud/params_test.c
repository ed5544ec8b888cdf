#include "cloud/params.h"

#include "codec/uuid.h"
#include "unit/test.h"

#include <errno.h>

TEST(cloud_parameters_merge_query_and_body)
{
	auto_arena a = ARENA_INIT;
	struct params p;
	struct err e;

	REQUIRE_OK(params_parse(&a, STR("name=a&limit=7&tag.x=%22"), STR("application/json; x=y"),
	                        STR("{\"name\": \"b\", \"on\": true, \"list\": [1, 2]}"), &p, &e),
	           e);
	CHECK(str_is(param_text(&p, "name"), "b"));
	CHECK(str_is(params_prefixed(&p, "tag.").v[0].val, "\"\\\"\""));
	CHECK(param_bool(&p, "on") && param_int(&p, "limit", 0, 1, 7) == 7);
	CHECK(param_list(&p, "list").n == 2 && param_list(&p, "name").n == 1);
	CHECK(param_list(&p, "absent").n == 0 && params_check(&p, &e) == 0);
	param_int(&p, "limit", 0, 1, 6);
	param_required(&p, "image");
	CHECK_ERR(params_check(&p, &e), e, "limit must be an integer from 1 to 6");
}

TEST(cloud_parameters_that_are_refused)
{
	auto_arena a = ARENA_INIT;
	auto_buf many = BUF_INIT(PARAMS_BODY_MAX);
	struct params p;
	struct err e;

	for (int i = 0; i <= PARAMS_MAX; i++)
		buf_printf(&many, "%c\"%d\":1", i ? ',' : '{', i);
	buf_char(&many, '}');
	CHECK_ERR(params_parse(&a, STR_NONE, STR_NONE, buf_as_str(&many), &p, &e), e, "more than");
	CHECK_ERR(params_parse(&a, STR_NONE, STR_NONE, STR("[]"), &p, &e), e, "JSON object");
	CHECK_ERR(params_parse(&a, STR_NONE, STR("text/xml"), STR("<a/>"), &p, &e), e, "form");
	CHECK(params_parse(&a, STR("a=%ff"), STR_NONE, STR_NONE, &p, &e) && e.code == EINVAL);
}

TEST(uuids_are_the_first_digits_of_ids)
{
	auto_arena a = ARENA_INIT;
	struct str digits = uuid_digits(&a, STR("01234567-89AB-cdef-0123-456789abcdef"));

	CHECK(str_is(uuid_of_id(&a, digits), "01234567-89ab-cdef-0123-456789abcdef"));
	CHECK(!uuid_digits(&a, STR("01234567-89ab-cdef-0123-456789abcde/")).n);
	CHECK(!uuid_digits(&a, STR("01234567089ab0cdef001230456789abcdef")).n);
}
