/* Chooses the SSH keys of the two accounts. The operator gets one that ssh would log in with. A key
 * can be on one account only, so the ordinary account gets a new one, which is also worth less if
 * it is copied to a build server. */
#include "tool/install/install.h"

#include <unistd.h>

/* `ssh -G` leaves the home directory as it was written. */
static const char *path_expand(struct arena *a, struct str path)
{
	struct str first, rest;

	if (str_cut(path, '/', &first, &rest) && (str_is(first, "~") || str_is(first, "%d")))
		return arena_printf(a, "%s/%.*s", getenv("HOME") ?: "", STR_ARG(rest)).p;
	return arena_cstr(a, path);
}

/* The default of `triton setup` comes first if it is among them, so that both choose the same. */
static struct strs identity_files(struct arena *a, const struct pairs *settings)
{
	struct str usual = str_of(setup_key_usual_file(a));
	struct strs all = { 0 };

	for (size_t k = 0; k < settings->n; k++) {
		if (!str_is(settings->v[k].key, "identityfile"))
			continue;
		strs_add(a, &all, str_of(path_expand(a, settings->v[k].val)));
		if (str_eq(all.v[all.n - 1], usual)) {
			all.v[all.n - 1] = all.v[0];
			all.v[0] = usual;
		}
	}
	return all;
}

/* Password managers have an agent of their own. */
static void identity_agent_use(struct arena *a, const struct pairs *settings)
{
	const char *path = path_expand(a, pairs_value(settings, "identityagent"));

	if (*path == '/')
		setenv("SSH_AUTH_SOCK", path, 1);
}

/* A desktop's agent offers all keys in ~/.ssh, also the one that was made for the other account. */
static const char *agent_key(struct install *i)
{
	struct agent_keys all = setup_key_agent_keys(i->a);

	for (size_t k = 0; k < all.n; k++)
		if (!str_is(all.v[k].comment, i->ordinary.name ?: ORDINARY_LOGIN))
			return pubkey_sha256(i->a, &all.v[k].key).p;
	return NULL;
}

/* Prefers one that needs no passphrase. NULL if there is none that can sign a certificate. */
static const char *users_key(struct install *i, const struct pairs *settings)
{
	struct strs files = identity_files(i->a, settings);
	const char *locked = NULL;

	for (size_t k = 0; k < files.n; k++) {
		enum setup_key_state state = setup_key_examine(files.v[k].p);

		if (state == SETUP_KEY_READY)
			return files.v[k].p;
		if (state == SETUP_KEY_LOCKED && !locked)
			locked = files.v[k].p;
	}
	if (str_is(pairs_value(settings, "identitiesonly"), "yes"))
		return locked;
	return agent_key(i) ?: locked;
}

int login_key_open(struct login *l, struct err *e)
{
	struct setup *s = &l->setup;

	return s->key.by.pub ? 0 : setup_key_open(&s->arena, l->key, &s->key, e);
}

int login_key_choose(struct install *i, struct login *l, struct err *e)
{
	const struct pairs *settings = &i->hosts.v[0].remote.settings;
	const char *made = path_expand(
		i->a, arena_printf(i->a, "~/.ssh/triton-%s", l->name ?: OPERATOR_LOGIN));
	const char *given = i->flags.key, *found = NULL;

	if (l->setup.key.by.pub)
		return 1;
	identity_agent_use(i->a, settings);
	if (l->is_operator && given && setup_key_examine(given) != SETUP_KEY_HARDWARE)
		found = given;
	else if (access(made, F_OK) == 0)
		found = made;
	else if (l->is_operator && !given)
		found = users_key(i, settings);
	l->key = found ?: made;
	if (!found)
		return 0;
	return login_key_open(l, e) ? -1 : 1;
}
