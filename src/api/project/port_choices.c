#include "api/project/port_choices.h"

#include "codec/json.h"
#include "deploy/spec.h"

static const struct field port_choices_fields[] = {
	FIELD(0, port_choices, publish, "publish", 0),
	FIELD(0, port_choices, unpublish, "unpublish", 0),
	FIELD_END,
};

struct port_choices port_choices_read(struct object_tree state, struct str account,
                                      struct str project)
{
	struct release_record release = { 0 };
	struct port_choices out = { 0 };
	struct project_record p;
	struct err unknown;

	if (project_get(state, account, project, &p, &unknown) <= 0)
		return out;
	release.inputs = p.last_inputs;
	if ((!release.inputs.json.n &&
	     release_get(state, account, p.name, p.current, &release, &unknown)) ||
	    json_decode(state.a, release.inputs.json, port_choices_fields, &out, &unknown))
		return (struct port_choices){ 0 };
	return out;
}

void port_choices_apply(struct arena *a, const struct port_choices *choices, struct json *spec)
{
	struct json *endpoint = json_at(spec, "EndpointSpec");
	const struct json *ports = json_at(endpoint, "Ports");

	if (!json_first(ports) || !choices->unpublish.n)
		return;
	json_set(a, endpoint, "Ports", NULL);
	JSON_EACH (port, ports)
		if (!strs_has(&choices->unpublish, str_of(spec_port_name(port))))
			json_append(a, endpoint, "Ports", port);
}
