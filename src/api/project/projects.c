#include "api/project/projects.h"

#include "api/auth/resource.h"
#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/service/services.h"
#include "base/find.h"
#include "codec/json_tree.h"
#include "deploy/spec.h"
#include "model/volume/binds.h"
#include "store/gate/project.h"
#include "store/project/port_choices.h"

#include <errno.h>

struct judge api_judge(struct req *r, struct view_txn *t, struct arena *a)
{
	const struct principal *p = who(r);

	return (struct judge){ object_tree_of(t, a), p->login, p->user_id, p->roles,
		               api_policy_request(r) };
}

int project_authorize(struct req *r, struct view_txn *t, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j;

	if (!who(r)->user.n)
		return 0;
	j = api_judge(r, t, &a);
	return judge_project(&j, name, e);
}

static struct policy_request request_to_list(const struct judge *j)
{
	struct policy_request q = j->request;

	q.action = STR("listservices");
	q.resource.path = arena_printf(j->state.a, "/%.*s/services", STR_ARG(j->account));
	return q;
}

bool projects_are_all_visible(struct req *r, struct view_txn *t)
{
	struct policy_request q;
	auto_arena a = ARENA_INIT;
	struct judge j;

	if (!who(r)->user.n)
		return true;
	j = api_judge(r, t, &a);
	q = request_to_list(&j);
	return !judge_is_limited_to_hosts(&j, &q);
}

bool project_is_visible(struct req *r, struct view_txn *t, struct str name)
{
	struct policy_request q;
	auto_arena a = ARENA_INIT;
	struct err refused;
	struct judge j;

	if (!who(r)->user.n)
		return true;
	j = api_judge(r, t, &a);
	q = request_to_list(&j);
	return judge_project_within(&j, &q, name, &refused) == 0;
}

bool past_event_is_visible(struct req *r, struct view_txn *t, const struct event *ev)
{
	struct str service = pairs_value(&ev->attributes, LABEL_SERVICE_ID), record;
	auto_arena a = ARENA_INIT;
	struct err unreadable;

	if (!str_is(ev->type, "container") || !pairs_value(&ev->attributes, LABEL_STACK).n ||
	    projects_are_all_visible(r, t))
		return true;
	return view_get_raw(t, &a,
	                    service.n ? service_key(&a, ev->account, service)
	                              : key_make(&a, KEY_CONTAINER, ev->account, ev->id),
	                    &record, &unreadable) > 0;
}

int project_image_authorize(struct req *r, struct view_txn *t, const struct image *image,
                            struct err *e)
{
	struct str project = pairs_value(&image->config.labels, LABEL_FILES_OF);

	if (!project.n)
		return 0;
	return bind_tree_authorize(r, "bindfiles", e) ?: project_authorize(r, t, project, e);
}

int api_project_get(struct req *r, struct str name, struct project_record *out, struct err *e)
{
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	return project_get(object_tree_of(&t, &r->arena), who(r)->login, name, out, e);
}

int project_volumes_read(struct req *r, struct volumes *out, struct err *e)
{
	struct str prefix =
		key_make(&r->arena, KEY_VOLUME, who(r)->login, STR(PROJECT_VOLUME_PREFIX));
	struct volumes all = { 0 };

	*out = (struct volumes){ 0 };
	if (api_list(r, prefix, volume_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		struct project_record p;

		if (api_project_get(r, volume_name_project(all.v[i].name), &p, e) < 0)
			return -1;
		if (p.has_volume && all.v[i].node.n)
			ARENA_APPEND(&r->arena, out, all.v[i]);
	}
	return 0;
}

bool releases_need_network(struct req *r, struct str id, struct str name)
{
	auto_view t = { 0 };
	auto_state_walk all = { .state = object_tree_of(&t, &r->arena),
		                .prefix = key_prefix(&r->arena, KEY_RELEASE, who(r)->login) };
	struct release_record release;
	struct err e;
	int more;

	if (api_view(r, &t, &e))
		return true;
	while ((more = STATE_NEXT(&all, release_needs_fields, &release, &e)) > 0)
		if (strs_has(&release.networks, id) || strs_has(&release.networks, name))
			return true;
	return more < 0;
}

/* --- going back --- */

/* A global service has no number of tasks, so it gets a constraint that no node meets. */
static void spec_stop(struct arena *a, struct json *spec, int64_t mode)
{
	struct json *lists[] = { json_at(spec, "Labels"),
		                 json_at(spec, "TaskTemplate/ContainerSpec/Labels") };

	for (size_t i = 0; i < sizeof lists / sizeof(void *); i++)
		JSON_EACH (label, json_copy(a, lists[i]))
			if (str_starts(str_of(label->name), STR(LABEL_SCALE)))
				json_set(a, lists[i], label->name, NULL);
	if (mode_is_global(mode))
		json_append(a, spec, "TaskTemplate/Placement/Constraints",
		            json_string(a, "node.id==none"));
	else
		json_put(a, spec,
		         mode_is_job(mode) ? "Mode/ReplicatedJob/TotalCompletions"
		                           : "Mode/Replicated/Replicas",
		         json_number(a, 0));
}

/* Only the specs that are read back name their networks in the same way. */
static void spec_keep_present(struct arena *a, struct json *spec, const struct release_return *q,
                              const struct service_spec *stored, const struct service_spec *present)
{
	const struct json *own = json_parse(a, service_read_back(a, stored, false).json, NULL);

	if (q->keeps_networks)
		json_put(a, spec, SPEC_NETWORKS, json_at(own, SPEC_NETWORKS));
	spec_keep(a, spec, json_parse(a, service_read_back(a, present, false).json, NULL),
	          q->keeps_routes, q->keeps_networks);
}

static int request_make(struct arena *a, const struct release_return *q,
                        const struct release_service *stored, const struct service *present,
                        const struct port_choices *ports, struct service_request *out,
                        struct err *e)
{
	struct json *spec = json_parse(a, stored->spec.json.json, e);
	struct service_request now = { 0 };

	if (!spec || (present && service_decode(a, present->spec.json.json, &now, e)))
		return -1;
	json_put(a, spec, "TaskTemplate/ForceUpdate", json_number(a, now.force + q->restart));
	port_choices_apply(a, ports, spec);
	if (q->idle && stored->spec.mode == MODE_REPLICATED_JOB)
		json_put(a, spec, "Mode/ReplicatedJob/TotalCompletions", json_number(a, 0));
	if (present && (q->keeps_routes || q->keeps_networks))
		spec_keep_present(a, spec, q, &stored->spec, &present->spec);
	if (q->stopped)
		spec_stop(a, spec, stored->spec.mode);
	if (service_decode(a, json_print(a, spec), out, e))
		return -1;
	out->released = stored;
	out->create.has_run = true;
	out->create.never_runs = q->stopped;
	return 0;
}

int api_release_apply(struct req *r, const struct release_return *q, struct strs *warnings,
                      struct err *e)
{
	struct release_apply apply = { q->project, q->holder, .release = q->release };
	const struct release_service *stored;
	struct service_stored done = { 0 };
	struct service_request request;
	struct release_record release;
	const struct service *present;
	struct port_choices ports;
	auto_view t = { 0 };
	struct services all;

	if (api_view(r, &t, e) || services_read(r, &t, &all, e) ||
	    release_get(object_tree_of(&t, &r->arena), who(r)->login, q->project, q->release,
	                &release, e))
		return -1;
	ports = port_choices_read(object_tree_of(&t, &r->arena), who(r)->login, q->project);
	view_end(&t);
	if (!(stored = FIND_BY(&release.services, name, q->service)))
		return err_set(e, ENOENT, "release %lld has no service %.*s", (long long)q->release,
		               STR_ARG(str_head(q->service, SERVICE_NAME_MAX)));
	present = FIND_BY(&all, spec.name, q->service);
	apply.put.version = present ? present->version : 0;
	if ((present && resource_authorize(r, "updateservice", STR("services"), present->id, e)) ||
	    request_make(&r->arena, q, stored, present, &ports, &request, e) ||
	    api_service_prepare(r, present, &request, &(struct pull_call){ 0 }, &apply.put, e) ||
	    api_command(r, CMD_RELEASE_APPLY, release_apply_fields, &apply, service_stored_fields,
	                &done, e))
		return -1;
	*warnings = done.warnings;
	return 0;
}
