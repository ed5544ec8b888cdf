#include "api/service/spec.h"

#include "model/service/secret.h"
#include "unit/test.h"

/* "target uid:gid mode" of the last of the files, or the error. */
static struct str decoded(struct arena *a, bool configs, const char *file, size_t copies)
{
	struct secret_files files = { 0 };
	const struct secret_file *f;
	struct err e;

	for (size_t i = 0; i < copies; i++)
		if (secret_files_decode(a, (struct raw){ arena_printf(a, "[{\"File\":%s}]", file) },
		                        configs, &files, &e))
			return arena_str(a, str_of(e.msg));
	f = &files.v[files.n - 1];
	return arena_printf(a, "%.*s %u:%u %o", STR_ARG(f->target), f->uid, f->gid, f->mode);
}

TEST(a_secrets_file_is_placed_as_by_docker_or_refused)
{
	static const struct {
		bool config;
		const char *file;
		size_t copies;
		const char *outcome;
	} cases[] = {
		{ false, "{\"Name\":\"pw\"}", 1, "/run/secrets/pw 0:0 444" },
		{ true, "{\"Name\":\"pw\"}", 1, "/pw 0:0 444" },
		{ false, "{\"Name\":\"/etc//a/./b/\",\"UID\":\"7\",\"GID\":\"8\",\"Mode\":256}", 1,
		  "/etc/a/b 7:8 400" },
		{ false, "{\"Name\":\"../../../../x\"}", 1, "path of a file" },
		{ false, "{\"Name\":\"../..\"}", 1, "path of a file" },
		{ false, "{\"Name\":\"\"}", 1, "path of a file" },
		{ false, "{\"Name\":\"pw\",\"UID\":\"www\"}", 1, "must be numbers" },
		{ false, "{\"Name\":\"pw\",\"GID\":\"2147483648\"}", 1, "must be numbers" },
		{ false, "{\"Name\":\"pw\",\"Mode\":2541}", 1, "mode must be" },
		{ false, "{\"Name\":\"pw\"}", 2, "conflicts" },
		{ true, "null", 1, "only a file" },
	};
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK(str_find_str(decoded(&a, cases[i].config, cases[i].file, cases[i].copies),
		                   str_of(cases[i].outcome)) >= 0);
}

TEST(a_secrets_name_is_a_word)
{
	CHECK(secret_name_is_valid(STR("shop_db-1.pem")));
	CHECK(!secret_name_is_valid(STR("")));
	CHECK(!secret_name_is_valid(STR("a/b")));
	CHECK(!secret_name_is_valid(STR(".a")));
	CHECK(!secret_name_is_valid(STR("a\0b")));
}
