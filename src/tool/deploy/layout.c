/* Tells the data center of all services at once, so that it can put their volumes on one node, and
 * add up what they cost. */
#include "tool/deploy/deploy.h"

#include "model/messages.h"

/* Only its volumes and binds matter, and its other mounts may not exist yet. */
static struct json *spec_placeable(struct deploy *d, const struct json *spec)
{
	struct json *copy = json_copy(d->a, spec);

	json_put(d->a, copy, CONTAINER "Mounts", NULL);
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "volume") || json_is(mount, "Type", "bind"))
			json_append(d->a, copy, CONTAINER "Mounts", mount);
	return copy;
}

static struct json *question_make(struct deploy *d, const struct plan *plan, const char *holder,
                                  bool *has_data)
{
	bool has_binds = project_wants_volume(d) && !project_leaves_tree(d);
	struct json *body = json_make(d->a, "{'has_binds':%s,'copy_of':'%s','holder':'%s'}",
	                              JSON_BOOL_ARG(has_binds), json_text(d->copy.source, "name"),
	                              holder ?: "");

	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n;
	     step++) {
		struct json *spec, *service;

		if (step->action == ACTION_REMOVE)
			continue;
		spec = spec_placeable(d, step->spec);
		*has_data |= json_at(spec, CONTAINER "Mounts") != NULL;
		service =
			json_make(d->a, "{'stays':%s}", JSON_BOOL_ARG(step->action == ACTION_NONE));
		json_set(d->a, service, "spec", spec);
		json_append(d->a, body, "services", service);
	}
	return body;
}

static const char *key_of(const struct plan *plan, const char *service)
{
	for (size_t i = 0; i < plan->steps.n; i++)
		if (str_is(plan->steps.v[i].name, service))
			return spec_key(plan->steps.v[i].spec);
	return service;
}

static void served_note(struct deploy *d, const struct plan *plan, const struct json *answer)
{
	JSON_EACH (it, json_at(answer, "served"))
		note(&d->findings,
		     "%s runs on node %s, and gets the volume %s over the network from node %s; "
		     "SQLite's WAL mode and sockets will not work there",
		     key_of(plan, json_text(it, "service")), json_text(it, "node"),
		     json_text(it, "volume"), json_text(it, "home"));
	if (json_has(answer, "gather_on"))
		note(&d->findings,
		     "to have every volume on a local disk, first run `triton volume gather %s %s`",
		     d->project.name, json_text(answer, "gather_on"));
	else if (json_first(json_at(answer, "served")))
		note(&d->findings, "constraints or a lack of room keep the services of %s apart",
		     d->project.name);
}

int layout_ask(struct deploy *d, const struct plan *plan, const char *holder, struct err *e)
{
	bool has_data = false;
	const struct json *body = question_make(d, plan, holder, &has_data), *answer;

	if (!has_data)
		return 0;
	if (!(answer = remote_send(&d->dc, "POST", project_target(&d->dc, "/layout"), body, e)))
		return -1;
	served_note(d, plan, answer);
	return 0;
}

/* A node of 0.8.0 cannot say, which must not hold up a deploy during an upgrade. */
int cost_ask(struct deploy *d, const struct plan *plan, struct err *e)
{
	const struct json *body = question_make(d, plan, NULL, &(bool){ false });

	if (!(d->cost = remote_send(&d->dc, "POST", project_target(&d->dc, "/cost"), body, e)))
		return strstr(e->msg, MSG_NO_SUCH_PAGE) ? 0 : -1;
	if (plan->changes && json_has(d->cost, "refusal"))
		refuse(&d->findings, "%s", json_text(d->cost, "refusal"));
	return 0;
}
