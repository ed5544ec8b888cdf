#include "guest/text.h"

#include "base/arena.h"
#include "unit/test.h"

#include <stdlib.h>

#define BEGIN GUEST_KEYS_BEGIN
#define END   GUEST_KEYS_END

static struct guest_text text_of(struct arena *a, const char *s)
{
	return (struct guest_text){ arena_cstr(a, str_of(s)), strlen(s) };
}

static const char *merged(struct arena *a, const char *old, const char *keys)
{
	char file[4096] = "";
	FILE *out = fmemopen(file, sizeof file, "w");

	REQUIRE(out);
	guest_merge_keys(out, text_of(a, old), text_of(a, keys));
	fclose(out);
	return text_of(a, file).p;
}

TEST(a_truncated_response_has_no_status)
{
	const struct str whole =
		STR("HTTP/1.1 404 Not Found\r\ncontent-length: 6\r\n\r\na\0\r\n\r\n");
	auto_arena a = ARENA_INIT;
	struct guest_text answer = { 0 };

	CHECK_INT(guest_strip_head(&answer), 0);
	for (size_t n = 0; n <= whole.n; n++) {
		answer = (struct guest_text){ arena_cstr(&a, str_head(whole, n)), n };
		CHECK_INT(guest_strip_head(&answer), n == whole.n ? 404 : 0);
	}
	CHECK_STR(str_make(answer.p, answer.n), STR("a\0\r\n\r\n"));
}

TEST(only_a_script_from_windows_loses_its_carriage_returns)
{
	static const char *const cases[][2] = {
		{ "", "" },
		{ "\xef\xbb\xbf", "" },
		{ "\xef\xbb\xbf#!/bin/sh\r\nx\ry\r\n", "#!/bin/sh\nx\ry\n" },
		{ "cat <<END\nx\r\n", "cat <<END\nx\r\n" },
	};
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct guest_text script = text_of(&a, cases[i][0]);

		guest_normalize(&script);
		CHECK_STR(str_make(script.p, script.n), cases[i][1]);
	}
}

TEST(the_owners_keys_stay)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(merged(&a, "own", "new"), "own\n" BEGIN "new\n" END);
	CHECK_STR(merged(&a, "a\n" BEGIN "old\n" END "b\n", ""), "a\n" BEGIN END "b\n");
	CHECK_STR(merged(&a, BEGIN "own\n", "new\n"), BEGIN "new\n" END "own\n");
}

static const char *random_lines(struct arena *a, unsigned *seed, const char *key)
{
	const char *const parts[] = { BEGIN, END, "\n", "\r\n", key }, *text = "";

	for (int n = rand_r(seed) % 8; n; n--)
		text = arena_printf(a, "%s%s", text, parts[rand_r(seed) % 5]).p;
	return text;
}

TEST(replaced_keys_leave_no_trace)
{
	unsigned seed = 1;

	for (int round = 0; round < 500; round++) {
		auto_arena a = ARENA_INIT;
		const char *file = random_lines(&a, &seed, "own");
		const char *first = merged(&a, file, random_lines(&a, &seed, "revoked"));

		CHECK_STR(merged(&a, first, "new"), merged(&a, file, "new"));
	}
}
