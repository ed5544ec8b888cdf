/* POST /triton/v1/forward: one connection of `triton forward`. Without a port, the answer is a
 * stream that stays silent, by whose end the client learns that it has lost its access. */
#include "docker/docker.h"

#include "api/audit.h"
#include "api/auth/resource.h"
#include "api/handler.h"
#include "api/service/services.h"
#include "model/container/vm.h"

#include <errno.h>
#include <sys/eventfd.h>

#define STREAM_TYPE "application/octet-stream"

/* A service stands for its oldest task that gets requests, so connections stay with one task. */
static int serving_container(struct req *r, struct view_txn *t, const struct service *s,
                             struct container *c, struct err *e)
{
	const struct task *oldest = NULL;
	struct tasks tasks;

	if (service_tasks(&r->arena, t, s, &tasks, e))
		return -1;
	for (const struct task *k = tasks.v; k < tasks.v + tasks.n; k++)
		if (k->serving && (!oldest || k->serial < oldest->serial))
			oldest = k;
	if (!oldest)
		return err_set(e, EBUSY,
		               "service %.*s has no task that is ready; see docker service ps",
		               STR_ARG(s->spec.name));
	*c = (struct container){ 0 };
	return container_find(r, t, oldest->container, c, e);
}

/* A service comes before a container of the same name, unless the client asks for one kind. */
static int target_find(struct req *r, struct str name, struct container *c, struct err *e)
{
	struct str kind = req_query(r, "kind");
	auto_view t = { 0 };
	struct service s;
	struct err none;
	int rc;

	if (kind.n && !str_is(kind, "service") && !str_is(kind, "container"))
		return err_set(e, EINVAL, "kind is service or container");
	if (api_view(r, &t, e))
		return -1;
	if (!str_is(kind, "container") && service_find(r, &t, name, &s, &none) == 0 &&
	    str_eq(s.spec.name, name))
		return serving_container(r, &t, &s, c, e);
	if (str_is(kind, "service"))
		return err_set(e, ENOENT, "No such service: %.*s", STR_ARG(str_head(name, 80)));
	rc = container_find(r, &t, name, c, e);
	if (rc && e->code == ENOENT)
		return err_set(e, ENOENT, "No such container or service: %.*s",
		               STR_ARG(str_head(name, 80)));
	return rc;
}

int forward_port(struct req *r, struct err *e)
{
	struct forward_call call = { .account = who(r)->login };
	struct container c = { 0 };
	int fd;

	if (req_query_i64(r, "port", 0, &call.port, e))
		return -1;
	if (req_query(r, "port").n && (call.port < 1 || call.port > 65535))
		return err_set(e, EINVAL, "a port is a number from 1 to 65535");
	if (target_find(r, req_query(r, "name"), &c, e) ||
	    resource_authorize(r, "execmachine", STR("machines"), c.id, e))
		return -1;
	audit_container(r, c.id);
	if (vm_refuse(&c, "triton forward", e))
		return -1;
	if (!container_is_running(&c))
		return err_set(e, EBUSY, "container %.*s is not running", STR_ARG(c.name));
	if (!call.port) {
		fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
		return fd < 0 ? err_sys(e, "eventfd")
		              : reply_pump(r, api_of(r)->pump, STREAM_TYPE, fd, -1, e);
	}
	call.id = c.id;
	fd = api_stream(r, c.node, OP_FORWARD, forward_call_fields, &call, NODE_TIMEOUT_MS, e);
	return fd < 0 ? -1 : reply_hijack(r, api_of(r)->pump, STREAM_TYPE, fd, -1, e);
}
