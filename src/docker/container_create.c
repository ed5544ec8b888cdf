/* POST /containers/create. */
#include "docker/docker.h"
#include "api/container/create_steps.h"
#include "api/container/create.h"
#include "api/service/compose_run.h"

struct created { struct str id; struct strs warnings; };
static const struct field created_fields[] = {
	FIELD(1, created, id,       "Id",       0),
	FIELD(2, created, warnings, "Warnings", 0),
	FIELD_END
};

int container_create(struct req *r, struct err *e)
{
	struct created done = { 0 };
	struct create_request q;
	struct container out = { 0 };
	struct str body;

	if (req_body(r, REQ_JSON_MAX, &body, e) || create_decode(&r->arena, body, &q, e))
		return -1;
	q.is_from_docker = true;
	if (api_container_create(r, req_query(r, "name"), req_query(r, "platform"), &q, &out, e) || compose_run_authorize(r, &out, e))
		return -1;
	done.id = out.id;
	done.warnings = q.warnings;
	container_warnings(r, out.node, &q.host, &done.warnings);
	if (str_is(out.vm.accelerator, "emulated"))
		strs_add(&r->arena, &done.warnings, STR("No node has KVM, so this VM is emulated: about ten times slower, and only as isolated as a container"));
	served_warnings(r, &out, &done.warnings);
	clamp_warnings(r, &q.host, &out, &done.warnings);
	return reply(r, 201, created_fields, &done, e);
}
