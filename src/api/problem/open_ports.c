/* A port of a database or the like that an earlier release has opened, or a change by hand. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/find.h"
#include "codec/json.h"
#include "model/project/private_ports.h"
#include "store/project/read.h"

struct choices { /* among a project's inputs (tool/deploy/inputs.c) */
	struct strs publish;
};
static const struct field choices_fields[] = {
	FIELD(0, choices, publish, "publish", 0),
	FIELD_END,
};

static bool was_asked_for(struct object_tree state, const struct service *s, struct str port)
{
	struct release_record release = { 0 };
	struct choices asked = { 0 };
	struct project_record p;
	struct err unknown;

	if (project_get(state, s->account, service_project(&s->spec), &p, &unknown) <= 0)
		return false;
	release.inputs = p.last_inputs;
	if (!release.inputs.json.n &&
	    release_get(state, s->account, p.name, p.current, &release, &unknown))
		return false;
	return json_decode(state.a, release.inputs.json, choices_fields, &asked, &unknown) == 0 &&
	       strs_has(&asked.publish, port);
}

int check_open_ports(struct problem_search *s, const void *record, struct err *e)
{
	const struct service *service = record;
	const struct service_ports *ports = &service->spec.ports;
	struct problem p = { service->account, STR("service"), .name = service->spec.name,
		             .level = PROBLEM_WARNING, .wait = WAIT_USUAL };

	(void)e;
	if (service->removed || !service_project(&service->spec).n)
		return 0;
	for (const struct service_port *port = ports->v; port < ports->v + ports->n; port++) {
		const char *kind = private_port_kind(port->target);
		struct str name =
			arena_printf(s->a, "%lld", (long long)(port->published ?: port->target));

		if (!kind || was_asked_for(object_tree_of(s->t, s->a), service, name))
			continue;
		problem_reportf(s, p,
		                "port %s, usually that of %s, is open to the world; deploy with "
		                "--unpublish %s to close it, or with --publish %s if that is meant",
		                name.p, kind, name.p, name.p);
		break;
	}
	return 0;
}
