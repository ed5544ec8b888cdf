#include "unit/test.h"

#include "codec/json_tree.h"

static struct arena a;

TEST(json_tree_prints_what_it_has_read)
{
	const char *text = "{\"a\":[1.5,null,true,\"x\\ny\"],\"A\":{},\"b/c\":\"7\"}";
	struct json *j = json_parse(&a, str_of(text), NULL);

	CHECK_STR(json_print(&a, json_copy(&a, j)), text);
	CHECK_INT(json_count(json_at(j, "a")), 4);
	CHECK_INT(json_at(j, "A")->type, JSON_OBJECT);
	CHECK_INT(json_int(json_member(j, "b/c"), ""), 7);
	CHECK_STR(json_text(j, "no/such/path"), "");
}

TEST(json_tree_refuses_broken_and_deep_documents)
{
	char deep[2 * (JSON_DEPTH_MAX + 1)];

	memset(deep, ']', sizeof deep);
	memset(deep, '[', sizeof deep / 2);
	CHECK(!json_parse(&a, str_make(deep, sizeof deep), NULL));
	CHECK(!json_parse(&a, STR(""), NULL));
	CHECK(!json_parse(&a, STR("{\"a\":}"), NULL));
	CHECK(!json_parse(&a, STR("[1] 2"), NULL));
}

TEST(json_tree_is_edited_by_paths)
{
	struct json *j = json_make(&a, "{'a':1,'z':2}");

	json_put(&a, j, "z", NULL);
	json_put(&a, j, "absent/too", NULL);
	json_put(&a, j, "a/b", json_string(&a, "\""));
	json_append(&a, j, "list", json_number(&a, -1));
	json_append(&a, j, "list", json_at(j, "a"));
	CHECK_STR(json_print(&a, j), "{\"a\":{\"b\":\"\\\"\"},\"list\":[-1,{\"b\":\"\\\"\"}]}");
}

TEST(json_tree_takes_zero_values_for_absent_ones)
{
	struct json *j = json_make(&a, "{'a':1,'b':[1,2]}");

	CHECK(json_alike(j, json_make(&a, "{'b':[1,2],'c':{'d':false,'e':0,'f':[]},'a':1}")));
	CHECK(!json_alike(j, json_make(&a, "{'a':1,'b':[2,1]}")));
	CHECK(!json_alike(j, json_make(&a, "{'a':1,'b':[1,2],'c':'0'}")));
	CHECK(!json_alike(j, json_make(&a, "{'a':1,'b':[1,2],'c':['']}")));
}
