#include "image/run_mount.h"

#include "unit/test.h"

static struct run_mount parsed(struct arena *a, const char *text)
{
	struct run_mount m;
	struct err e;

	REQUIRE_OK(run_mount_parse(a, str_of(text), &m, &e), e);
	return m;
}

TEST(defaults_and_spellings)
{
	auto_arena a = ARENA_INIT;

	CHECK(parsed(&a, "target=.").read_only);
	CHECK(!parsed(&a, "dst=.,rw").read_only);
	CHECK(!parsed(&a, "dst=.,readonly=false").read_only);
	CHECK(parsed(&a, "Sharing=Locked,target=/c,TYPE=Cache").exclusive);
	CHECK_STR(parsed(&a, "\"target=/a,b\",type=cache").id, "/a,b");
	CHECK_STR(parsed(&a, "type=secret,id=a").target, "/run/secrets/a");
	CHECK_STR(parsed(&a, "type=secret,target=/root/.npmrc").id, ".npmrc");
	CHECK_STR(parsed(&a, "type=secret,id=a,env=A").target, "");
	CHECK_STR(parsed(&a, "type=ssh").id, "default");
	CHECK_INT(parsed(&a, "type=ssh,mode=0666").mode, 0666);
	CHECK_INT(parsed(&a, "type=tmpfs,target=/t,size=1m").size, 1 << 20);
}

TEST(refusals)
{
	static const char *const all[][2] = {
		{ "", "needs a target" },
		{ "type=volume", "unsupported mount type" },
		{ "type=secret", "needs an id" },
		{ "target", "invalid value for target" },
		{ "target=/a,uid=1", "unexpected key 'uid'" },
		{ "type=ssh,uid=-1", "invalid value for uid" },
		{ "type=cache,sharing=no", "invalid value for sharing" },
	};
	auto_arena a = ARENA_INIT;
	struct run_mount m;
	struct err e;

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		CHECK(run_mount_parse(&a, str_of(all[i][0]), &m, &e) && strstr(e.msg, all[i][1]));
}
