/* The door's part in creating containers and services (model/door/door.h). */
#include "api/container/create_steps.h"

#include "api/object/blobs.h"
#include "base/domain.h"
#include "model/door/route_labels.h"
#include "store/service/routes.h"
#include "store/service/secret.h"

#include <errno.h>

static int ownership_check(const struct pairs *domains, const struct door *door, struct str login,
                           struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str own;

	if (name_is_owned(domains, door, login, name))
		return 0;
	if ((own = login_domain(&a, door, login)).n)
		return err_set(e, EPERM,
		               "account %.*s may not claim %.*s; use a name below %.*s, or "
		               "ask an operator for `triton account domain add`",
		               STR_ARG(login), STR_ARG(str_head(name, 80)), STR_ARG(own));
	return err_set(e, EPERM,
	               "account %.*s may not claim %.*s; ask an operator for `triton account "
	               "domain add %.*s DOMAIN`",
	               STR_ARG(login), STR_ARG(str_head(name, 80)), STR_ARG(login));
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
	int found =
		name.n ? secret_named(object_tree_of(t, &r->arena), who(r)->login, name, &secret, e)
		       : 1;

	if (found)
		return found < 0 ? -1 : 0;
	return err_set(e, EINVAL,
	               "label %s: there is no secret %.*s (a stack puts its own name before those "
	               "of its secrets)",
	               label, STR_ARG(name));
}

static int route_check(struct req *r, struct view_txn *t, const struct door *door,
                       const struct pairs *domains, const struct route_request *want,
                       struct strs *warnings, struct err *e)
{
	struct arena *a = &r->arena;
	struct strs hosts = route_request_hosts(a, want);
	struct str certificate = route_label(a, want, "certificate");

	for (const struct str *host = hosts.v; host < hosts.v + hosts.n; host++) {
		if (ownership_check(domains, door, who(r)->login, *host, e))
			return -1;
		if (door_host_is_wildcard(*host) && !want->secret.n &&
		    !(door->domain.n && host_in_domain(*host, door->domain)))
			strs_add(a, warnings,
			         arena_printf(a,
			                      "The door cannot order a certificate for %.*s; name "
			                      "a secret in %s",
			                      STR_ARG(*host), certificate.p));
	}
	return secret_check(r, t, certificate.p, want->secret, e)
	               ?: secret_check(r, t, route_label(a, want, "users").p, want->options.users,
	                               e);
}

int door_route_check(struct req *r, const struct container *c, struct strs *warnings, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct route_requests wanted;
	auto_view t = { 0 };
	struct pairs domains;
	struct door door;

	if (route_labels_parse(&scratch, &c->config, &wanted, e))
		return -1;
	if (!wanted.n)
		return 0;
	if (!has_own_network(c))
		return err_set(e, EINVAL,
		               "label " LABEL_HTTP_HOST
		               " needs a network; it cannot be used with --network %.*s",
		               STR_ARG(str_head(c->host.network_mode, 22)));
	if (api_view(r, &t, e) || door_read(&t, &scratch, &door, e) ||
	    domains_read_sorted(&t, &scratch, &domains, e))
		return -1;
	for (size_t i = 0; i < wanted.n; i++)
		if (route_check(r, &t, &door, &domains, &wanted.v[i], warnings, e))
			return -1;
	if (!door.enabled)
		strs_add(&r->arena, warnings,
		         STR("The door is off, so " LABEL_HTTP_HOST " has no effect "
		             "until an operator runs `triton door enable`"));
	return 0;
}
