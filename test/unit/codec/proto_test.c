#include "codec/proto.h"

#include "unit/test.h"

struct sample {
	int64_t number;
	struct str text;
	struct strs list;
	struct pairs map;
	struct field_time time;
};
static const struct field fields[] = {
	PROTO(1, sample, number), PROTO(2, sample, text),   PROTO(3, sample, list),
	PROTO(4, sample, map),    PROTO(500, sample, time), FIELD_END,
};

TEST(known_bytes)
{
	struct sample in = { .number = 150, .text = STR("testing") }, out = { 0 };
	auto_arena a = ARENA_INIT;
	struct err e;

	CHECK_STR(proto_bytes(&a, fields, &in), "\x08\x96\x01\x12\x07testing");
	REQUIRE_OK(proto_decode(&a, STR("\x4d....\x22\x03\x0a\x01k"), fields, &out, &e), e);
	REQUIRE(out.map.n == 1);
	CHECK(str_is(out.map.v->key, "k") && out.map.v->val.p && !out.map.v->val.n);
}

TEST(random_messages_survive_and_truncated_ones_fail)
{
	for (uint64_t round = 0, x = 1; round < 500; round++) {
		struct sample in = { .number = (int64_t)x, .time.ns = (int64_t)(x >> 1 | 1) },
			      out = { 0 };
		auto_arena a = ARENA_INIT;
		struct str bytes;
		struct err e;

		do {
			x = x * 6364136223846793005u + 1442695040888963407u;
			strs_add(&a, &in.list, arena_str(&a, str_make(&x, x >> 61)));
		} while (x >> 62);
		bytes = proto_bytes(&a, fields, &in);
		REQUIRE_OK(proto_decode(&a, bytes, fields, &out, &e), e);
		CHECK(out.number == in.number && out.time.ns == in.time.ns &&
		      strs_eq(&out.list, &in.list));
		out = (struct sample){ 0 };
		CHECK_ERR(proto_decode(&a, str_head(bytes, bytes.n - 1), fields, &out, &e), e,
		          "malformed");
	}
}

TEST(wrong_types_and_too_many_items)
{
	auto_buf b = BUF_INIT(1 << 20);
	auto_arena a = ARENA_INIT;
	struct sample out = { 0 };
	struct err e;

	CHECK_ERR(proto_decode(&a, STR("\x10\x00"), fields, &out, &e), e, "malformed");
	for (int i = 0; i <= PROTO_ITEMS_MAX; i++)
		buf_str(&b, STR("\x1a\x00"));
	CHECK_ERR(proto_decode(&a, buf_as_str(&b), fields, &out, &e), e, "more than 20000 items");
	CHECK_INT(a.total, 0);
}
