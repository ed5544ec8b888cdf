#include "model/account/grant.h"
#include "model/account/author.h"

#include <errno.h>

const struct field grant_change_fields[] = {
	FIELD(1, grant_change, login, "login", 0),
	FIELD(2, grant_change, grant, "grant", 0),
	FIELD(3, grant_change, allow, "allowed", 0),
	FIELD(4, grant_change, running, "running", 0),
	FIELD_END,
};

const char *grant_of(const struct container *c)
{
	return c->nesting ? GRANT_NESTING : c->net_admin ? GRANT_NET_ADMIN : NULL;
}

int grant_need(const struct account *account, const char *grant, const char *what, struct err *e)
{
	struct str login = account ? account->login : STR("LOGIN");

	if (account && (strcmp(grant, GRANT_NESTING) == 0 ? account->nesting : account->net_admin))
		return 0;
	return err_set(e, EPERM,
	               "%s needs a grant that this account lacks; an operator gives it with "
	               "`triton account allow %.*s %s`",
	               what, STR_ARG(login), grant);
}

struct str grant_withheld(struct arena *a, const struct container *c, struct str login)
{
	if (c->nesting || !(c->asked_privileged || c->asked_unconfined))
		return STR_NONE;
	return arena_printf(
		a,
		"%s gives this container nothing, since it was created without a "
		"grant. If it needs mounts, namespaces or Docker inside, have an operator "
		"run `triton account allow %.*s " GRANT_NESTING "`, %sand create it again",
		c->asked_privileged ? "--privileged" : "seccomp=unconfined", STR_ARG(login),
		author_user_id(c->author).n ? "give the user the action usenesting, " : "");
}
