/* A port of a database or the like that an earlier release has opened, or a change by hand. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "model/project/private_ports.h"
#include "store/project/port_choices.h"

static bool was_asked_for(struct object_tree state, const struct service *s, struct str port)
{
	struct port_choices asked = port_choices_read(state, s->account, service_project(&s->spec));

	return strs_has(&asked.publish, port);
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
