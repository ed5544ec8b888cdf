#include "boot/login_rule.h"

#include "boot/files.h"

static struct str line_for(struct arena *a, const struct conf *c, struct str key,
                           struct str fingerprint)
{
	if (!strcmp(c->ssh, "shell"))
		return key;
	return arena_printf(a,
	                    "command=\"" TRITON " init-login%s%.*s\","
	                    "no-port-forwarding,no-X11-forwarding,no-pty %.*s",
	                    fingerprint.n ? " " : "", STR_ARG(fingerprint), STR_ARG(key));
}

static bool is_configured(const struct conf *c, struct str key)
{
	for (size_t i = 0; i < c->keys.n; i++)
		if (str_find_str(c->keys.v[i], key) >= 0)
			return true;
	return false;
}

/* dropbear takes the first line that has the key. A key of triton.conf acts as root itself, and the
 * others as their accounts. */
struct str login_keys(struct arena *a, const struct conf *c, const char *operators,
                      const char *accounts)
{
	struct strs known = conf_split(a, operators ?: "", "\n"), lines = { 0 };

	for (size_t i = 0; !operators && i < c->keys.n; i++)
		strs_add(a, &lines, line_for(a, c, c->keys.v[i], STR("")));
	for (size_t i = 0; i < known.n; i++) {
		struct strs words = conf_split(a, arena_cstr(a, known.v[i]), " ");
		struct str key;

		if (words.n != 3 || !str_starts(words.v[2], STR("SHA256:")))
			continue;
		key = arena_printf(a, "%.*s %.*s", STR_ARG(words.v[0]), STR_ARG(words.v[1]));
		strs_add(a, &lines,
		         line_for(a, c, key, is_configured(c, key) ? STR("") : words.v[2]));
	}
	strs_add(a, &lines, str_of(accounts));
	return strs_join(a, &lines, '\n');
}
