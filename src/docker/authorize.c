/* Which object a request of the Docker API acts on, so that a user's rules can decide. */
#include "docker/docker.h"

#include "api/auth/resource.h"
#include "api/handler.h"

#include <errno.h>

enum source { NO_OBJECT, PATH, EXEC, QUERY, BODY };

/* By the route's path; the first match counts. */
static const struct target {
	const char *glob, *collection;
	enum source source;
} targets[] = {
	{ "/containers/*", "machines", PATH },
	{ "/exec/*", "machines", EXEC },
	{ "/commit", "machines", QUERY },
	{ "/images/*/get", "images", NO_OBJECT }, /* a repository may be several images */
	{ "/images/*/push", "images", NO_OBJECT },
	{ "/images/*/tag", "images", NO_OBJECT },
	{ "/images/*", "images", PATH },
	{ "/auth", "images", NO_OBJECT },
	{ "/build*", "images", NO_OBJECT },
	{ "/session", "images", NO_OBJECT },
	{ "/grpc", "images", NO_OBJECT },
	{ "/distribution/*", "images", NO_OBJECT },
	{ "/networks/*connect", "machines", BODY },
	{ "/networks*", "networks", PATH },
	{ "/triton/binds/images", "images", NO_OBJECT },
	{ "/triton/deploy/images/*", "images", PATH },
	{ "/triton/v1/projects*", "services", NO_OBJECT },
	{ "*/services*", "services", PATH },
	{ "*/secrets*", "secrets", PATH },
	{ "/configs*", "configs", PATH },
	{ "/tasks*", "services", NO_OBJECT },
	{ "*/removed-volumes*", "volumes", NO_OBJECT },
	{ "*/volumes*", "volumes", PATH },
	{ "*/containers/*", "machines", PATH },
	{ "/triton/v1/firewall/rules*", "fwrules", PATH },
	{ "/triton/v1/firewall/log", "fwrules", NO_OBJECT },
	{ "/triton/v1/alerts*", "alerts", NO_OBJECT },
	{ "/triton/v1/silences", "alerts", NO_OBJECT },
	{ "/triton/v1/bill", "statements", NO_OBJECT },
	{ "/triton/v1/limits", "limits", NO_OBJECT },
	{ "/triton/v1/accesskeys*", "accesskeys", PATH },
	{ "/triton/v1/users*", "users", PATH },
	{ "*", "machines", NO_OBJECT },
};

static int container_of_exec(struct req *r, struct str *ref, struct err *e)
{
	struct str id = str_head(req_var(r, "id"), 64);
	struct exec x = { 0 };

	if (api_get(r, key_make(&r->arena, KEY_EXEC, who(r)->login, id), exec_fields, &x, e) < 0)
		return -1;
	*ref = x.container.n ? x.container : id;
	return 0;
}

/* As after any start that fails, the container of `docker run --rm` goes. The client waits for
 * that, and a user who may not start a container is unlikely to be able to remove it. */
static int start_refused(struct req *r, const struct err *why)
{
	struct container c = { 0 };
	struct err ignored;

	if (why->code == EPERM && r->endpoint->fn == container_start &&
	    container_of(r, &c, &ignored) == 0 && c.host.auto_remove && !c.start_gen &&
	    str_eq(c.author, who(r)->user_id))
		remove_and_wait(r, &c, false, true, &ignored);
	return -1;
}

int docker_authorize_user(struct req *r, struct err *e)
{
	static const struct field body_fields[] = { FIELD(0, by_id, id, "Container", 0),
		                                    FIELD_END };
	const struct target *target = targets;
	struct by_id ref = { 0 };

	if (!who(r)->user.n || !r->endpoint || r->endpoint->flags & PUBLIC)
		return 0;
	while (!str_glob(str_of(target->glob), str_of(r->endpoint->path)))
		target++;
	if (target->source == PATH && r->vars.n)
		return route_authorize(r, r->endpoint->action, str_of(target->collection),
		                       r->vars.v, e)
		               ? start_refused(r, e)
		               : 0;
	if (target->source == QUERY)
		ref.id = req_query(r, "container");
	if ((target->source == EXEC && container_of_exec(r, &ref.id, e)) ||
	    (target->source == BODY && req_json(r, body_fields, &ref, e)) ||
	    resource_authorize(r, r->endpoint->action, str_of(target->collection), ref.id, e))
		return -1;
	return mode_authorize(r, req_query(r, "networkmode"), e); /* of a build */
}
