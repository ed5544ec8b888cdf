/* /triton/v1/services: what `triton service` needs beyond the Docker API. */
#include "admin/admin.h"

#include "api/handler.h"
#include "api/service/kept_logs.h"
#include "api/service/services.h"
#include "model/network/cns.h"
#include "model/network/taken_ports.h"

#include <errno.h>
#include <stdlib.h>

static int services_named(struct req *r, struct view_txn *t, struct str name, struct services *out,
                          struct err *e)
{
	size_t kept = 0;

	if (services_read(r, t, out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (!name.n || str_eq(out->v[i].spec.name, name) ||
		    str_eq(pairs_value(&out->v[i].spec.labels, LABEL_STACK), name))
			out->v[kept++] = out->v[i];
	out->n = kept;
	if (kept || !name.n)
		return 0;
	return err_set(e, ENOENT, "there is no service or stack %.*s; see `triton service list`",
	               STR_ARG(str_head(name, 100)));
}

int admin_services(struct req *r, struct err *e)
{
	struct service_progresses list = { 0 };
	struct nodes nodes = { 0 };
	auto_view t = { 0 };
	struct services all;

	if (api_view(r, &t, e) || services_named(r, &t, req_query(r, "name"), &all, e) ||
	    view_nodes(&t, &r->arena, &nodes, e))
		return -1;
	list.v = arena_new_n(&r->arena, struct service_progress, all.n);
	for (; list.n < all.n; list.n++)
		if (service_progress_read(&t, &r->arena, &all.v[list.n], &list.v[list.n], e))
			return -1;
	view_end(&t);
	for (size_t i = 0; i < all.n; i++)
		list.v[i].taken_ports = taken_ports_of(&r->arena, &nodes, all.v[i].id);
	for (size_t i = 0; i < all.n && req_query(r, "name").n; i++)
		list.v[i].message = update_message_quote(r, &all.v[i], list.v[i].message);
	qsort(list.v, list.n, sizeof *list.v, str_order); /* The name is their first member. */
	return reply_array(r, service_progress_fields, sizeof *list.v, &list, e);
}

/* None of the service's traffic may reach the container. */
static void make_one_off(struct arena *a, struct container *c)
{
	c->config.labels = labels_without_traffic(a, &c->config.labels);
	for (size_t i = 0; i < c->endpoints.n; i++)
		c->endpoints.v[i].aliases.n = 0;
	c->config.healthcheck = (struct healthcheck){ 0 };
	c->config.attach_stdout = c->config.attach_stderr = true;
	c->config.attach_stdin = c->config.stdin_once = c->config.open_stdin;
	c->host.auto_remove = true;
}

/* Creates a container that is removed when it exits. Of the body, which is that of Docker's create,
 * only Image, Cmd, Tty and OpenStdin count. */
int admin_service_run(struct req *r, struct err *e)
{
	struct container_config in = { 0 };
	struct service_put put = { 0 };
	struct container made = { 0 };
	struct service_request q;
	auto_view t = { 0 };
	struct service s;

	if (req_json(r, container_config_fields, &in, e) || api_view(r, &t, e) ||
	    service_find(r, &t, req_var(r, "id"), &s, e) ||
	    service_decode(&r->arena, s.spec.json.json, &q, e))
		return -1;
	view_end(&t);
	q.create.config.image = in.image.n ? in.image : q.create.config.image;
	q.create.config.cmd = in.cmd.n ? in.cmd : q.create.config.cmd;
	q.force += in.image.n != 0; /* It is resolved anew, also under the same name. */
	q.one_off = true;
	q.create.config.tty = in.tty;
	q.create.config.open_stdin = in.open_stdin;
	q.create.warnings.n = 0; /* The deploy has shown those. */
	if (api_service_plan(r, &s, &q, &(struct pull_call){ 0 }, &put, e))
		return -1;
	put.version = s.version;
	make_one_off(&r->arena, &put.template.container);
	if (api_command(r, CMD_SERVICE_RUN, service_put_fields, &put, container_fields, &made, e))
		return -1;
	return reply(r, 201, service_stored_fields,
	             &(struct service_stored){ made.id, q.create.warnings }, e);
}
