#include "store/project/port_choices.h"

#include "codec/json.h"
#include "model/door/door.h"
#include "model/project/deploy.h"
#include "model/project/private_ports.h"

static const struct field port_choices_fields[] = {
	FIELD(0, port_choices, publish, "publish", 0),
	FIELD(0, port_choices, unpublish, "unpublish", 0),
	FIELD_END,
};

static struct raw inputs_of(struct object_tree state, const struct project_record *p)
{
	struct release_record release;
	struct err unknown;

	if (p->last_inputs.json.n)
		return p->last_inputs;
	return release_get(state, p->account, p->name, p->current, &release, &unknown)
	               ? (struct raw){ 0 }
	               : release.inputs;
}

static struct port_choices choices_of(struct object_tree state, const struct project_record *p)
{
	struct port_choices out = { 0 };
	struct err unknown;

	return json_decode(state.a, inputs_of(state, p).json, port_choices_fields, &out, &unknown)
	               ? (struct port_choices){ 0 }
	               : out;
}

struct port_choices port_choices_read(struct object_tree state, struct str account,
                                      struct str project)
{
	struct project_record p;
	struct err unknown;

	return project_get(state, account, project, &p, &unknown) > 0 ? choices_of(state, &p)
	                                                              : (struct port_choices){ 0 };
}

void project_return_to(struct object_tree state, struct project_record *p, int64_t release)
{
	struct strs closed = choices_of(state, p).unpublish, opened = { 0 };
	struct arena *a = state.a;
	struct port_choices former;
	struct json *inputs;

	if (p->current != release)
		p->previous = p->current;
	p->current = release;
	p->last_inputs = (struct raw){ 0 };
	if (!closed.n)
		return;
	former = choices_of(state, p);
	inputs = json_parse(a, inputs_of(state, p).json, NULL) ?: json_make(a, "{}");
	for (size_t i = 0; i < closed.n; i++)
		if (!strs_has(&former.unpublish, closed.v[i]))
			json_append(a, inputs, "unpublish",
			            json_string(a, arena_cstr(a, closed.v[i])));
	for (size_t i = 0; i < former.publish.n; i++)
		if (!strs_has(&closed, former.publish.v[i]))
			strs_add(a, &opened, former.publish.v[i]);
	json_set(a, inputs, "publish", json_parse(a, json_strings(a, opened), NULL));
	p->last_inputs.json = json_print(a, inputs);
}

static bool has_readiness(const struct json *spec)
{
	JSON_EACH (label, json_at(spec, "Labels"))
		if (str_starts(str_of(label->name), STR(LABEL_HTTP)))
			return true;
	return json_has(spec, "Labels/" LABEL_READY_PORT) || json_at(spec, "Mode/ReplicatedJob") ||
	       json_at(spec, "Mode/GlobalJob");
}

/* A port that is closed still shows when a task is ready, so that the tasks stay as they are. */
static void ready_port_keep(struct arena *a, const struct json *ports, struct json *spec)
{
	JSON_EACH (port, ports)
		if (!has_readiness(spec) && !json_is(port, "Protocol", "udp"))
			json_put(a, spec, "Labels/" LABEL_READY_PORT,
			         json_string(a, json_text(port, "TargetPort")));
}

void port_choices_apply(struct arena *a, const struct port_choices *choices, struct json *spec)
{
	struct json *endpoint = json_at(spec, "EndpointSpec");
	const struct json *ports = json_at(endpoint, "Ports");

	if (!json_first(ports) || !choices->unpublish.n)
		return;
	json_set(a, endpoint, "Ports", NULL);
	JSON_EACH (port, ports)
		if (!strs_has(&choices->unpublish, str_of(port_choice_name(port))))
			json_append(a, endpoint, "Ports", port);
	if (!json_first(json_at(endpoint, "Ports")))
		ready_port_keep(a, ports, spec);
}
