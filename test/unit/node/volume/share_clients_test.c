/* A volume's client gets a session for its own mount only. */
#include "unit/test.h"

#include "codec/rec.h"
#include "node/volume/shares.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

TEST(a_client_is_held_to_the_mount_that_it_was_started_for)
{
	const struct share_call own = {
		.account = STR("alice"), .container = STR("c1"), .volume = STR("db"), .mount = 7
	};
	struct share_call others[] = { own, own, own, own };
	struct runtime rt = { .run = open(test_dir(), O_PATH) };
	auto_arena a = ARENA_INIT;
	struct err e;

	others[0].account = STR("bob");
	others[1].container = STR("c2");
	others[2].volume = STR("uploads");
	others[3].mount = 8;
	CHECK_ERR(share_client_check(&rt, getpid(), &own, &e), e, "not the client");
	REQUIRE_OK(share_client_record(&rt, rec_encode_arena(&a, share_call_fields, &own), &e), e);
	REQUIRE_OK(share_client_check(&rt, getpid(), &own, &e), e);
	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		CHECK_ERR(share_client_check(&rt, getpid(), &others[i], &e), e, "not the client");
	CHECK_ERR(share_client_check(&rt, getppid(), &own, &e), e, "not the client");
}
