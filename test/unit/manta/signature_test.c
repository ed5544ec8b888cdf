#include "manta/signature.h"
#include "unit/test.h"

TEST(what_a_url_signs)
{
	auto_arena a = ARENA_INIT;
	struct pair host = { STR("Host"), STR("dc:8444") };
	struct http_head h = {
		.method = STR("HEAD"),
		.path = STR("/ann/stor/a%20b"),
		.query = STR("method=GET,HEAD&Z=1&keyId=/ann/bob/keys/"
		             "k&signature=AAAA&expires=100&algorithm=RSA-SHA256"),
		.headers = { &host, 1 },
	};
	struct manta_signature s;
	struct err e;

	REQUIRE_OK(manta_signature_of_url(&a, &h, 100, &s, &e), e);
	CHECK_STR(s.text, "GET,HEAD\ndc:8444\n/ann/stor/"
	                  "a%20b\nalgorithm=RSA-SHA256&expires=100&keyId=%2Fann%2Fbob%2Fkeys%2Fk&"
	                  "method=GET%2CHEAD&Z=1");
	CHECK_STR(s.sig.user, "bob");
	CHECK_ERR(manta_signature_of_url(&a, &h, 101, &s, &e), e, "expired");
	h.method = STR("PUT");
	CHECK_ERR(manta_signature_of_url(&a, &h, 100, &s, &e), e, "not signed for PUT");
}
