/* See guest_auth.h. */
#include "docker/guest_auth.h"

#include "docker/docker.h"

#include <errno.h>

/* The records are read for each request: an open connection does not outlive its rights. */
static int by_container(struct req *r, struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct account account = { 0 };
	struct str login;
	int found;

	if (api_view(r, &t, e))
		return -1;
	found = view_get_raw(&t, a, key_make(a, "C", r->origin, STR_NONE, STR_NONE), &login, e);
	if (found == 1)
		found = view_get(&t, a, key_make(a, "a", login, STR_NONE, STR_NONE), account_fields,
		                 &account, e);
	if (found != 1)
		return found ? -1 : err_set(e, EACCES, "the container of this socket was removed");
	if (account.disabled)
		return err_set(e, EACCES,
		               "account %.*s is disabled; ask the operator of this data center",
		               STR_ARG(login));
	p->login = login;
	return 0;
}

int authorize_guest(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	r->principal = p;
	if (str_starts(r->endpoint ? str_of(r->endpoint->path) : STR_NONE, STR("/triton/")) ||
	    (r->endpoint && r->endpoint->flags & ADMIN))
		return err_set(e, EPERM, "a container's socket serves only the Docker API");
	if (api_fresh(api_of(r), &r->arena, e) || by_container(r, p, e) || version_check(r, e))
		return -1;
	return req_owner(r, p->login, e);
}
