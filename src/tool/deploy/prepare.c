/* What comes before the services change. */
#include "tool/deploy/deploy.h"

#include "codec/base64.h"
#include "model/project/deploy.h"

#include <errno.h>

#define DOCKER_SOCKET "docker.sock"

bool deploy_needs_proof(struct deploy *d)
{
	return d->dc.history.state.has_users &&
	       (!deploy_has_tree(d) ||
	        str_contains(json_print(d->a, d->project.compose), DOCKER_SOCKET));
}

static struct json *request_for(struct deploy *d, const char *name, const struct json *definition)
{
	struct json *body = json_make(d->a, "{'Name':'%s'}", name);

	json_set(d->a, body, "Labels", json_at(definition, "labels"));
	json_put(d->a, body, "Labels/" STACK_LABEL, json_string(d->a, d->project.name));
	return body;
}

/* `names` has pairs of paths: in the file, and in the request. */
static void members_copy(struct arena *a, const struct json *from, struct json *to,
                         const char *const *names)
{
	for (; *names; names += 2)
		json_put(a, to, names[1], json_at(from, names[0]));
}

/* Every network spans the nodes, whichever of the two drivers the file names. */
static int network_create(struct deploy *d, const char *name, struct err *e)
{
	static const char *const members[] = { "driver_opts", "Options",      "enable_ipv4",
		                               "EnableIPv4",  "enable_ipv6",  "EnableIPv6",
		                               "internal",    "Internal",     "ipam/driver",
		                               "IPAM/Driver", "ipam/options", "IPAM/Options",
		                               NULL };
	static const char *const of_subnet[] = {
		"subnet",   "Subnet",  "gateway",       "Gateway",
		"ip_range", "IPRange", "aux_addresses", "AuxiliaryAddresses",
		NULL
	};
	const struct json *network =
				  json_find(json_at(d->project.compose, "networks"), "name", name),
			  *made;
	struct json *body = request_for(d, name, network);

	if (!network)
		return err_set(e, ENOENT, "the network %s has been removed; create it again", name);
	json_set(d->a, body, "Driver", json_string(d->a, "overlay"));
	json_set(d->a, body, "Attachable", json_make(d->a, "true"));
	members_copy(d->a, network, body, members);
	JSON_EACH (subnet, json_at(network, "ipam/config"))
		members_copy(d->a, subnet,
		             json_append(d->a, body, "IPAM/Config", json_make(d->a, "{}")),
		             of_subnet);
	if (!(made = remote_send(&d->dc, "POST", STR("/networks/create"), body, e)))
		return err_wrap(e, "network %s", name);
	json_set(d->a, json_append(d->a, d->dc.stack.networks, "", body), "Id",
	         json_at(made, "Id"));
	return 0;
}

/* Another user may have taken the name first. The data center refuses other bytes than it has. */
static int content_confirm(struct deploy *d, const struct source_file *s, struct json *present,
                           struct err *e)
{
	struct json *body = json_copy(d->a, json_at(present, "Spec"));
	struct str target = arena_printf(
		d->a, "/%s/%s/update?version=%s", s->kind == SOURCE_SECRET ? "secrets" : "configs",
		json_text(present, "ID"), json_text(present, "Version/Index"));

	if (!deploy_needs_proof(d) || !json_has(present, "ID"))
		return 0;
	json_set(d->a, present, "ID", NULL); /* two binds may have the same one */
	json_put(d->a, body, "Labels/" LABEL_DEPLOY_CONTENT, json_string(d->a, s->shown));
	json_set(d->a, body, "Data",
	         json_string(d->a, arena_cstr(d->a, base64_encode(d->a, s->bytes))));
	return remote_send(&d->dc, "POST", target, body, e)
	               ? 0
	               : err_wrap(e, "cannot confirm the contents of %s", s->shown);
}

static int content_create(struct deploy *d, const struct source_file *s, struct err *e)
{
	const struct json *definition = json_at(d->project.compose, s->key.p);
	bool secret = s->kind == SOURCE_SECRET;
	struct json *present = secret ? d->dc.stack.secrets : d->dc.stack.configs, *body;

	if (!s->bytes.n)
		return 0;
	if ((body = json_find(present, "Spec/Name", s->name)))
		return content_confirm(d, s, body, e);
	body = request_for(d, s->name, definition);
	json_put(d->a, body, "Labels/" LABEL_DEPLOY_CONTENT, json_string(d->a, s->shown));
	json_put(d->a, body, "Templating/Name", json_at(definition, "template_driver"));
	json_set(d->a, json_append(d->a, present, "", json_make(d->a, "{}")), "Spec", body);
	json_set(d->a, body, "Data",
	         json_string(d->a, arena_cstr(d->a, base64_encode(d->a, s->bytes))));
	if (!remote_send(&d->dc, "POST", secret ? STR("/secrets/create") : STR("/configs/create"),
	                 body, e))
		return err_wrap(e, "%s", s->shown);
	return 0;
}

static int password_create(struct deploy *d, const struct json *release, struct err *e)
{
	JSON_EACH (spec, d->copy.lacks_password ? release : NULL)
		if (copy_password_guards(d, spec)) {
			struct source_file s = copy_password_make(d);

			return content_create(d, &s, e);
		}
	return 0;
}

int deploy_prepare(struct deploy *d, const struct json *release, struct operation_request *q,
                   struct err *e)
{
	JSON_EACH (spec, release)
		JSON_EACH (on, json_at(spec, "TaskTemplate/Networks"))
			if (!json_find(d->dc.stack.networks, "Name", json_text(on, "Target")) &&
			    network_create(d, json_text(on, "Target"), e))
				return -1;
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (content_create(d, &d->project.sources.v[i], e))
			return -1;
	return images_pin(d, e) ?: files_upload(d, release, q, e) ?: password_create(d, release, e);
}
