#include "door/self_check.h"

#include "base/rand.h"
#include "door/fetch.h"
#include "model/door/door.h"

#define ANSWER_MAX 256

/* A tenant chooses where the name leads, so any redirect is taken for one to the same address over
 * HTTPS. A CA verifies no certificate there. The token is new, since a CDN may keep answers. */
bool self_check_passes(struct str name, struct str thumbprint)
{
	auto_arena a = ARENA_INIT;
	struct str token = rand_hex(&a, 16), answer;
	const char *place =
		arena_printf(&a, "%.*s" ACME_CHALLENGE_PATH "/%.*s", STR_ARG(name), STR_ARG(token))
			.p;
	const struct tls_trust any = { .insecure = true };
	struct err e;
	int status =
		door_fetch(&a, arena_printf(&a, "http://%s", place), any, ANSWER_MAX, &answer, &e);

	if (status / 100 == 3)
		status = door_fetch(&a, arena_printf(&a, "https://%s", place), any, ANSWER_MAX,
		                    &answer, &e);
	return status == 200 &&
	       str_eq(answer, arena_printf(&a, "%.*s.%.*s", STR_ARG(token), STR_ARG(thumbprint)));
}
