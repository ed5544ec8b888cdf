/* The door's part in creating containers and services (model/door.h). */
#include "api/create_steps.h"

#include "api/auth/resource.h"
#include "base/version.h"
#include "model/secret.h"
#include "store/service/routes.h"

#include <errno.h>

static int ownership_check(struct view_txn *t, const struct door *door, struct str login,
                           struct str name, struct err *e)
{
	if (name_is_owned(t, door, login, name))
		return 0;
	if (door->domain.n)
		return err_set(e, EPERM,
		               "account %.*s may not claim %.*s; use a name below %.*s.%.*s, or "
		               "ask an operator for `triton account domain add`",
		               STR_ARG(login), STR_ARG(str_head(name, 80)), STR_ARG(login),
		               STR_ARG(door->domain));
	return err_set(e, EPERM,
	               "account %.*s may not claim %.*s; ask an operator for `triton account "
	               "domain add %.*s DOMAIN`",
	               STR_ARG(login), STR_ARG(str_head(name, 80)), STR_ARG(login));
}

static int limits_check(const struct routes *all, struct str login, const struct strs *names,
                        struct str path, struct err *e)
{
	size_t added = names->n, own = 0, served = 0, backends = 0;

	for (size_t i = 0; i < all->n; i++) {
		served += all->v[i].served;
		if (str_eq(all->v[i].account, login)) {
			own++;
			added -= strs_has(names, all->v[i].name) &&
			         str_eq(all->v[i].options.path, path);
		}
	}
	for (size_t i = 0; i < all->backends.n; i++)
		backends += str_eq(all->backends.v[i].account, login);
	if (added && (own + added > DOOR_NAMES_PER_ACCOUNT || served + added > DOOR_NAMES_MAX))
		return err_set(e, EPERM,
		               "the door serves at most %d routes of an account, and %d in all; "
		               "see `triton door status`",
		               DOOR_NAMES_PER_ACCOUNT, DOOR_NAMES_MAX);
	if (backends >= DOOR_BACKENDS_PER_ACCOUNT)
		return err_set(e, EPERM,
		               "account %.*s has %zu containers behind the door; remove some",
		               STR_ARG(login), backends);
	return 0;
}

static bool has_own_network(const struct container *c)
{
	struct str mode = c->host.network_mode;

	return !str_is(mode, "host") && !str_is(mode, "none") &&
	       !str_starts(mode, STR("container:"));
}

static int secret_check(struct req *r, struct view_txn *t, const char *label, struct str name,
                        struct err *e)
{
	struct secret secret;

	if (!name.n)
		return 0;
	if (route_secret(t, &r->arena, who(r)->login, name, &secret))
		return resource_authorize(r, "usesecret", STR("secrets"), secret.id, e);
	return err_set(e, EINVAL,
	               "label %s: there is no secret %.*s (a stack puts its own name before those "
	               "of its secrets)",
	               label, STR_ARG(name));
}

int door_route_check(struct req *r, const struct container *c, struct strs *warnings, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct route_request want;
	auto_view t = { 0 };
	struct routes all;

	if (route_request_parse(&scratch, &c->config, &want, e))
		return -1;
	if (!want.names.n)
		return 0;
	if (!has_own_network(c))
		return err_set(e, EINVAL,
		               "label " LABEL_HTTP_HOST
		               " needs a network; it cannot be used with --network %.*s",
		               STR_ARG(str_head(c->host.network_mode, 22)));
	if ((want.redirects.n || route_has_options(&want.options)) &&
	    records_need(r, RECORDS_ROUTES, "a route with options", e))
		return -1;
	for (size_t i = 0; i < want.redirects.n; i++)
		strs_add(&scratch, &want.names, want.redirects.v[i]);
	if (records_need(r, RECORDS_DOOR, "label " LABEL_HTTP_HOST, e) || api_view(r, &t, e) ||
	    routes_read(&t, &scratch, &all, e))
		return -1;
	for (size_t i = 0; i < want.names.n; i++)
		if (ownership_check(&t, &all.door, who(r)->login, want.names.v[i], e))
			return -1;
	if (secret_check(r, &t, LABEL_HTTP_CERTIFICATE, want.secret, e) ||
	    secret_check(r, &t, LABEL_HTTP_USERS, want.options.users, e))
		return -1;
	if (!all.door.enabled)
		strs_add(&r->arena, warnings,
		         STR("The door is off, so " LABEL_HTTP_HOST " has no effect "
		             "until an operator runs `triton door enable`"));
	return limits_check(&all, who(r)->login, &want.names, want.options.path, e);
}
