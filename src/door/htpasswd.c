#include "door/htpasswd.h"

#include "base/find.h"
#include "base/scan.h"
#include "codec/text.h"
#include "door/protocol.h"

#include <errno.h>

/* These take about HTPASSWD_CHECK_CPU_S on a fast machine. */
#define BCRYPT_COST_MAX 14
#define SHA_ROUNDS_MAX  2000000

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

/* NULL: nothing is wrong with it. */
static const char *hash_problem(struct str hash)
{
	struct str scheme, setting, rest;

	if (str_starts(hash, STR("$$")))
		return "has doubled dollar signs, as only a Compose file needs them; write each "
		       "once";
	if (str_find(hash, ',') >= 0)
		return "has several users; give each a line of its own";
	if (str_starts(hash, STR("{SHA}")) || is_des(hash))
		return NULL;
	if (!str_starts(hash, STR("$")) || !str_cut(str_drop(hash, 1), '$', &scheme, &rest) ||
	    !str_cut(rest, '$', &setting, &rest) || !rest.n ||
	    !str_lists(STR("apr1 1 2a 2b 2x 2y 3 5 6 7 gy md5 sha1 y"), ' ', scheme))
		return "has no hash that htpasswd knows; make the line with `htpasswd -nB USER`";
	if (is_too_costly(scheme, setting))
		return "has a hash that takes too long to check; make it with `htpasswd -nB -C 12 "
		       "USER`";
	return NULL;
}

/* nginx allows a comment in a third field. */
static const char *line_clean(struct str line, struct buf *out)
{
	struct str user, hash, comment;

	if (!str_cut(line, ':', &user, &hash) || !user.n)
		return "is not USER:HASH; make it with `htpasswd -nB USER`";
	str_cut(hash, ':', &hash, &comment);
	hash = str_trim(hash);
	buf_printf(out, "%.*s:%.*s\n", STR_ARG(user), STR_ARG(hash));
	return hash_problem(hash);
}

int htpasswd_clean(struct str file, struct buf *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str text, line;
	size_t users = 0;
	int rc = 0;

	if (file.n > DOOR_SECRET_MAX || str_is(file, DOOR_UNREADABLE))
		return err_set(e, EINVAL, "it is missing, unreadable or larger than %d KiB",
		               DOOR_SECRET_MAX >> 10);
	if (text_decode(&a, file, &text, e))
		return -1;
	for (size_t number = 1; str_next(&text, '\n', &line); number++) {
		const char *problem;

		line = str_trim(line);
		if (!line.n || line.p[0] == '#')
			continue;
		users++;
		problem = line_clean(line, out);
		if (problem && !rc)
			rc = err_set(e, EINVAL, "line %zu %s", number, problem);
	}
	return users ? rc
	             : err_set(e, EINVAL, "it has no user; add a line from `htpasswd -nB USER`");
}
