/* The door's status, and renewals on request. An account sees its own routes, an operator all of
 * them and the nodes. */
#include "admin/door/routes.h"

#include "api/problem/problems.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "model/door/door_dns.h"
#include "store/service/door_image.h"
#include "store/service/routes.h"

#include <errno.h>
#include <stdlib.h>

static bool is_ordering(const struct certificate *cert)
{
	return cert->name.n && !cert->error.n &&
	       (cert->attempts || cert->next_order.ns <= agreed_now_ns());
}

static struct field_time next_try(const struct certificate *cert)
{
	return cert->error.n ? cert->next_order : (struct field_time){ 0 };
}

static bool may_see(struct req *r, const struct route *route)
{
	return who(r)->operator_ || str_eq(route->account, who(r)->login);
}

static struct str certificate_problem(const struct door *door, const struct certificate *cert)
{
	if (!cert->name.n)
		return STR(ROUTE_NO_WILDCARD);
	if (cert->error.n || cert->chain.n)
		return cert->error;
	return door->acme.n ? STR(DOOR_NOT_YET)
	                    : STR("ACME is off; name a secret in " LABEL_HTTP_CERTIFICATE);
}

static struct str htpasswd_problem(struct view_txn *t, struct arena *a, const struct route *route)
{
	for (size_t i = 0; i < route->users_files.n; i++) {
		struct str secret = route->users_files.v[i].key, text;
		struct str key = htpasswd_problem_key(a, route->account, secret);

		if (view_get_raw(t, a, key, &text, NULL) == 1)
			return arena_printf(a, "password file %.*s: %.*s", STR_ARG(secret),
			                    STR_ARG(text));
	}
	return STR_NONE;
}

/* A service that is to run also has no container between two attempts. */
static bool is_asleep(struct view_txn *t, const struct route *route)
{
	auto_arena a = ARENA_INIT;
	struct service s = { 0 };

	if (!route->scaled.n)
		return false;
	view_get(t, &a, service_key(&a, route->account, route->scaled), service_fields, &s, NULL);
	return service_sleeps(&s);
}

static struct route_status route_describe(struct view_txn *t, struct arena *a,
                                          const struct door *door, const struct route *route)
{
	struct route_status out = { route->name, route->account, route->secret,
		                    .ready = route_ready(route), .options = route->options };

	for (size_t i = 0; i < route->backends.n; i++)
		out.backends += route->backends.v[i]->container.n != 0;
	out.asleep = !out.backends && is_asleep(t, route);
	if (!route->secret.n)
		out.expires = route->certificate.expires;
	out.ordering = door->acme.n && !route->secret.n && is_ordering(&route->certificate);
	if (door->acme.n && !route->secret.n && !route_obstacle(route).n)
		out.next_order = next_try(&route->certificate);
	if (route_obstacle(route).n)
		out.problem = route_obstacle(route);
	else if (!route->secret.n)
		out.problem = certificate_problem(door, &route->certificate);
	else if (!route->secret_key.n)
		out.problem = STR("the secret does not exist");
	else
		out.problem = route->certificate.secret_error;
	if (!out.problem.n)
		out.problem = htpasswd_problem(t, a, route);
	return out;
}

static bool is_replaced(const struct tasks *all, const struct task *task)
{
	for (const struct task *t = all->v; task_has_ended(task) && t < all->v + all->n; t++)
		if (t->serial > task->serial && (task->slot || str_eq(t->node, task->node)))
			return true;
	return false;
}

static int nodes_describe(struct req *r, struct view_txn *t, struct door_status *out, struct err *e)
{
	struct arena *a = &r->arena;
	struct services all = { 0 };
	const struct service *s = NULL;
	struct nodes_seen seen = { 0 };
	struct tasks tasks = { 0 };

	if (view_list(t, a, STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/"), service_fields,
	              sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_is(all.v[i].spec.name, DOOR_NAME) && !all.v[i].removed)
			s = &all.v[i];
	if (!s)
		return 0;
	if (service_tasks(a, t, s, &tasks, e))
		return -1;
	out->nodes.v = arena_new_n(a, struct door_node_status, tasks.n);
	out->settled = s->status.state != UPDATE_RUNNING && s->status.state != ROLLBACK_RUNNING;
	if (s->status.state >= ROLLBACK_RUNNING || s->status.state == UPDATE_PAUSED)
		out->problem = s->status.message;
	for (const struct task *task = tasks.v; task < tasks.v + tasks.n; task++) {
		const struct node *node = node_seen(r, t, &seen, task->node);
		struct door_node_status one = { node ? node->name : STR_NONE,
			                        str_of(task_state_name(task->state)),
			                        .problem = task->error };

		if (task->goal != GOAL_RUN || is_replaced(&tasks, task))
			continue;
		if (!one.problem.n)
			one.problem = task_crash_loop(t, a, s, &tasks, task);
		if (!task->serving)
			view_get_raw(t, a, key_make(a, KEY_DOOR_PROBLEM, task->node), &one.problem,
			             NULL);
		view_get_raw(t, a, door_plan_problem_key(a, task->node), &one.plan_problem, NULL);
		out->settled &= task->serving;
		out->nodes.v[out->nodes.n++] = one;
	}
	out->settled &= out->nodes.n != 0;
	return 0;
}

static void routes_describe(struct req *r, struct view_txn *t, const struct routes *all,
                            struct door_status *out)
{
	struct arena *a = &r->arena;

	out->routes.v = arena_new_n(a, struct route_status, all->n + 1);
	for (const struct route *route = all->v; route < all->v + all->n; route++) {
		if (may_see(r, route))
			out->routes.v[out->routes.n++] = route_describe(t, a, &all->door, route);
		if (may_see(r, route) && route->wildcard.error.n)
			out->wildcard_problem = route->wildcard.error;
	}
	if (who(r)->operator_ && all->of_api.name.n)
		out->routes.v[out->routes.n++] =
			(struct route_status){ .name = all->of_api.name,
			                       .expires = all->of_api.expires,
			                       .ordering = is_ordering(&all->of_api),
			                       .next_order = next_try(&all->of_api),
			                       .problem = certificate_problem(&all->door,
			                                                      &all->of_api) };
}

/* A floating address leaves such a node, and a drained one has no door. */
static int down_describe(struct view_txn *t, struct arena *a, struct door_status *out,
                         struct err *e)
{
	struct nodes all = { 0 };

	if (out->enabled && !out->address.n && view_nodes(t, a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (node_is_lost(n) && n->server && !n->worker && !str_is(n->availability, "drain"))
			strs_add(a, &out->down, n->name);
	return 0;
}

static int dns_describe(struct view_txn *t, struct arena *a, struct door_status *out, struct err *e)
{
	struct nodes all = { 0 };

	if (out->enabled && out->dns_name.n && view_nodes(t, a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		if (door_dns_address(n).n)
			strs_add(a, &out->dns_servers, door_dns_address(n));
		if (door_dns_is_silent(n))
			strs_add(a, &out->dns_silent, n->name);
	}
	if (out->dns_servers.n)
		qsort(out->dns_servers.v, out->dns_servers.n, sizeof(struct str), str_order);
	return 0;
}

int admin_door_status(struct req *r, struct err *e)
{
	struct pairs domains = { 0 };
	struct door_status out;
	auto_view t = { 0 };
	struct routes all;
	struct str own;

	if (api_view(r, &t, e) ||
	    routes_read_of(&t, &r->arena, who(r)->operator_ ? STR_NONE : who(r)->login, &all, e) ||
	    domains_read(&t, &r->arena, who(r)->login, &domains, e))
		return -1;
	out = (struct door_status){ .enabled = all.door.enabled,
		                    .address = all.door.address,
		                    .domain = all.door.domain,
		                    .acme = all.door.acme,
		                    .api_name = all.door.api_name,
		                    .dns_name = all.door.dns_name };
	if (who(r)->operator_)
		out.former_accounts = (int64_t)view_count(&t, STR(KEY_ACME_FORMER "/"));
	for (struct str rest = all.door.proxies, one;
	     who(r)->operator_ && str_next(&rest, ',', &one);)
		strs_add(&r->arena, &out.proxies, one);
	if ((own = login_domain(&r->arena, &all.door, who(r)->login)).n)
		strs_add(&r->arena, &out.domains, own);
	for (size_t i = 0; i < domains.n; i++)
		strs_add(&r->arena, &out.domains, domains.v[i].key);
	routes_describe(r, &t, &all, &out);
	if (down_describe(&t, &r->arena, &out, e))
		return -1;
	if (who(r)->operator_ &&
	    (nodes_describe(r, &t, &out, e) || dns_describe(&t, &r->arena, &out, e) ||
	     door_image_read(&t, &r->arena, &out.image, e)))
		return -1;
	view_end(&t);
	return reply(r, 200, door_status_fields, &out, e);
}

int admin_door_renew(struct req *r, struct err *e)
{
	struct door_order order = { .retry = str_is(req_query(r, "retry"), "1") };
	auto_view t = { 0 };
	struct routes all;
	struct str name;

	if (door_host_parse(&r->arena, req_var(r, "name"), &name, e) || api_view(r, &t, e) ||
	    routes_read(&t, &r->arena, &all, e))
		return -1;
	view_end(&t);
	if (!all.door.enabled || !all.door.acme.n)
		return err_set(e, ENOTSUP, "the door is off, or has --acme none");
	if (who(r)->operator_ && str_eq(name, all.door.api_name))
		order.name = name;
	for (const struct route *route = all.v; route < all.v + all.n; route++)
		if (str_eq(route->name, name) && may_see(r, route) && route->served &&
		    !route->secret.n && route_needs_certificate(route))
			order.name = route->certificate.name;
	if (!order.name.n)
		return err_set(e, ENOENT,
		               "the door orders no certificate for %.*s; see `triton door status`",
		               STR_ARG(name));
	return api_command(r, CMD_DOOR_RENEW, door_order_fields, &order, NULL, NULL, e)
	               ?: reply_empty(r, 204, e);
}
