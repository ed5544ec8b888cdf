/* The routes that foresee a deploy: how it keeps a project's volumes on one node
 * (store/project/places.h), and what it costs. */
#include "admin/project/projects.h"

#include "admin/door/routes.h"
#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "codec/json.h"
#include "model/network/cns.h"
#include "store/project/cost.h"

#include <errno.h>

/* --- the layout of a deploy --- */

struct given_service {
	struct raw spec;
	bool stays;
};
static const struct field given_service_fields[] = {
	FIELD(0, given_service, spec, "spec", FIELD_REQUIRED),
	FIELD(0, given_service, stays, "stays", 0),
	FIELD_END,
};

struct layout_question {
	LIST_OF(struct given_service) services;
	bool has_binds;
	struct str copy_of;
	struct str holder; /* of the project's lock; without it, nothing is stored */
};
static const struct field layout_question_fields[] = {
	FIELD_LIST(0, layout_question, services, "services", 0, given_service_fields,
	           struct given_service),
	FIELD(0, layout_question, has_binds, "has_binds", 0),
	FIELD(0, layout_question, copy_of, "copy_of", 0),
	FIELD(0, layout_question, holder, "holder", 0),
	FIELD_END,
};

static const struct field served_volume_fields[] = {
	FIELD(0, served_volume, service, "service", 0),
	FIELD(0, served_volume, volume, "volume", 0),
	FIELD(0, served_volume, home, "home", 0),
	FIELD(0, served_volume, node, "node", 0),
	FIELD_END,
};
static const struct field layout_forecast_fields[] = {
	FIELD_LIST(0, layout_forecast, served, "served", 0, served_volume_fields,
	           struct served_volume),
	FIELD(0, layout_forecast, gather_on, "gather_on", FIELD_OMIT_EMPTY),
	FIELD_END,
};

/* The image says which nodes can run it, but may not be built yet. */
static int service_plan(struct req *r, struct str json, bool with_image, struct layout_service *out,
                        struct err *e)
{
	struct service_request q;

	if (service_decode(&r->arena, json, &q, e) || service_roles_relax(r, &q, e))
		return -1;
	q.create.config.image = service_image_reference(&r->arena, &q);
	q.create.without_image = !with_image;
	q.create.never_runs = q.create.no_traffic = true;
	q.create.config.labels = labels_without_traffic(&r->arena, &q.create.config.labels);
	q.create.config.cmd = (struct strs){ 0 };
	strs_add(&r->arena, &q.create.config.cmd, STR("true"));
	out->spec = q.spec;
	return service_container_plan(r, &q, &out->template, e);
}

static int layout_try(struct req *r, const struct layout_request *q, struct layout_forecast *out,
                      struct err *e)
{
	auto_view t = { 0 };
	auto_trial *trial = api_view(r, &t, e) ? NULL : trial_new(&t, agreed_now_ns(), e);

	return trial ? layout_foresee(trial, &r->arena, q, out, e) : -1;
}

/* A spec that cannot be planned is left out, since the deploy reports that as its own refusal. */
static int question_read(struct req *r, struct layout_question *given, struct layout_request *q,
                         struct err *e)
{
	struct err why;
	struct str body;

	if (admin_project_named(r, &q->project, e) ||
	    req_body(r, 2 * RELEASE_SPECS_MAX, &body, e) ||
	    json_decode(&r->arena, body, layout_question_fields, given, e))
		return -1;
	if (given->services.n > SERVICES_PER_ACCOUNT)
		return err_set(e, EINVAL, "a project has at most %d services",
		               SERVICES_PER_ACCOUNT);
	q->account = who(r)->login;
	q->has_binds = given->has_binds;
	q->copy_of = given->copy_of;
	for (size_t i = 0; i < given->services.n; i++) {
		struct layout_service it = { .stays = given->services.v[i].stays };
		struct str json = given->services.v[i].spec.json;

		if (service_plan(r, json, true, &it, &why) == 0 ||
		    service_plan(r, json, false, &it, &why) == 0)
			ARENA_APPEND(&r->arena, &q->services, it);
	}
	return 0;
}

int admin_project_layout(struct req *r, struct err *e)
{
	struct layout_question given = { 0 };
	struct layout_forecast out = { 0 };
	struct layout_request q = { 0 };
	struct project_layout_set set;

	if (question_read(r, &given, &q, e))
		return -1;
	if (api_of(r)->alone)
		return reply(r, 200, layout_forecast_fields, &out, e);
	if (layout_try(r, &q, &out, e))
		return -1;
	set = (struct project_layout_set){ q.project, given.holder, out.layout };
	if (given.holder.n &&
	    api_command(r, CMD_PROJECT_LAYOUT, project_layout_set_fields, &set, NULL, NULL, e))
		return -1;
	return reply(r, 200, layout_forecast_fields, &out, e);
}

int admin_project_cost(struct req *r, struct err *e)
{
	struct layout_request q = { 0 };
	struct project_cost out;
	auto_view t = { 0 };
	auto_trial *trial = NULL;

	if (question_read(r, &(struct layout_question){ 0 }, &q, e) || api_view(r, &t, e) ||
	    !(trial = trial_new(&t, agreed_now_ns(), e)) ||
	    cost_foresee(trial, &r->arena, &q, &out, e))
		return -1;
	return reply(r, 200, project_cost_fields, &out, e);
}
