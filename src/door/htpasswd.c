#include "door/htpasswd.h"

#include "base/find.h"
#include "base/map_values.h"
#include "base/scan.h"
#include "codec/text.h"
#include "door/protocol.h"

#include <errno.h>

/* These take about HTPASSWD_CHECK_CPU_S on a fast machine. */
#define BCRYPT_COST_MAX 14
#define SHA_ROUNDS_MAX  2000000

#define SHA1_BASE64_LENGTH 28

#define CRYPT_ALPHABET "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

static bool is_des(struct str hash)
{
	bool extended = str_starts(hash, STR("_"));

	return hash.n == (extended ? 20 : 13) &&
	       str_span(str_drop(hash, extended), CRYPT_ALPHABET) == hash.n - extended;
}

/* $2y$COST$... or $6$rounds=ROUNDS$... */
static bool is_too_costly(struct str scheme, struct str setting)
{
	uint64_t n;

	if (str_starts(scheme, STR("2")))
		return str_to_u64(setting, &n) && n > BCRYPT_COST_MAX;
	return str_starts(setting, STR("rounds=")) &&
	       str_to_u64(str_drop(setting, strlen("rounds=")), &n) && n > SHA_ROUNDS_MAX;
}

/* The length of what follows the last dollar sign, or 0 for a scheme that htpasswd does not know.
 */
static size_t digest_length(struct str scheme)
{
	static const struct {
		const char *schemes;
		size_t length;
	} known[] = {
		{ "apr1 1 md5", 22 }, { "sha1", 28 },        { "3", 32 },
		{ "5 7 gy y", 43 },   { "2a 2b 2x 2y", 53 }, { "6", 86 },
	};

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (str_lists(str_of(known[i].schemes), ' ', scheme))
			return known[i].length;
	return 0;
}

static const char *digest_problem(struct str digest, size_t length)
{
	if (digest.n == length && str_span(digest, CRYPT_ALPHABET "+=") == length)
		return NULL;
	return "has a hash that is cut short, or has something after it; copy it again";
}

/* NULL: nothing is wrong with it. */
static const char *hash_problem(struct str hash)
{
	struct str scheme, setting, rest;

	if (str_starts(hash, STR("$$")))
		return "has doubled dollar signs, as only a Compose file needs them; write each "
		       "once";
	if (str_find(hash, ',') >= 0)
		return "has several users; give each a line of its own";
	if (str_starts(hash, STR("{SHA}")))
		return digest_problem(str_drop(hash, strlen("{SHA}")), SHA1_BASE64_LENGTH);
	if (is_des(hash))
		return NULL;
	if (!str_starts(hash, STR("$")) || !str_cut(str_drop(hash, 1), '$', &scheme, &rest) ||
	    !str_cut(rest, '$', &setting, &rest) || !digest_length(scheme))
		return "has no hash that htpasswd knows; make the line with `htpasswd -nB USER`";
	if (is_too_costly(scheme, setting))
		return "has a hash that takes too long to check; make it with `htpasswd -nB -C 12 "
		       "USER`";
	return digest_problem(str_drop(hash, (size_t)str_rfind(hash, '$') + 1),
	                      digest_length(scheme));
}

/* nginx allows a comment in a third field. */
static struct str without_comment(struct str text)
{
	struct str hash = str_trim(str_head(text, str_cspan(text, ":")));
	size_t word = str_cspan(hash, " \t");

	return str_starts(str_trim(str_drop(hash, word)), STR("#")) ? str_head(hash, word) : hash;
}

/* As in nginx and Apache, a user's first line counts; htpasswd would want the password to match
 * them all. */
static const char *line_clean(struct str line, struct map *users, struct buf *out)
{
	struct str user, hash;

	if (!str_cut(line, ':', &user, &hash) || !user.n)
		return "is not USER:HASH; make it with `htpasswd -nB USER`";
	user = str_trim(user);
	if (map_put(users, user, users))
		return "is ignored, since an earlier line has the same user; remove one of them";
	hash = without_comment(hash);
	buf_printf(out, "%.*s:%.*s\n", STR_ARG(user), STR_ARG(hash));
	return hash_problem(hash);
}

int htpasswd_clean(struct str file, struct buf *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str text, line;
	auto_map users = { 0 };
	int rc = 0;

	if (file.n > DOOR_SECRET_MAX || str_is(file, DOOR_UNREADABLE))
		return err_set(e, EINVAL, "it is missing, unreadable or larger than %d KiB",
		               DOOR_SECRET_MAX >> 10);
	if (text_decode(&a, file, &text, e))
		return -1;
	for (size_t number = 1; str_next(&text, '\n', &line); number++) {
		const char *problem;

		line = text_value(line);
		if (!line.n || line.p[0] == '#')
			continue;
		problem = line_clean(line, &users, out);
		if (problem && !rc)
			rc = err_set(e, EINVAL, "line %zu %s", number, problem);
	}
	return users.n || rc
	               ? rc
	               : err_set(e, EINVAL, "it has no user; add a line from `htpasswd -nB USER`");
}
