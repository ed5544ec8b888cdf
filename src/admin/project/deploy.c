#include "admin/project/deploy.h"

#include "api/auth/access.h"
#include "api/auth/resource.h"
#include "api/container/create_steps.h"
#include "api/container/image_labels.h"
#include "api/container/labels.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/projects.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "model/door/route_labels.h"
#include "model/network/cns.h"
#include "model/project/deploy.h"
#include "store/gate/judge.h"
#include "store/project/claims.h"
#include "store/service/endpoint_trial.h"
#include "store/service/service.h"

#include <errno.h>

struct spec_verdict {
	struct strs refusals, warnings, hosts;
	struct str removal_refusal;
	bool compose; /* all nodes know Compose's rules */
};
static const struct field verdict_fields[] = {
	FIELD(0, spec_verdict, refusals, "refusals", 0),
	FIELD(0, spec_verdict, warnings, "warnings", 0),
	FIELD(0, spec_verdict, hosts, "hosts", 0),
	FIELD(0, spec_verdict, removal_refusal, "removal_refusal", FIELD_OMIT_EMPTY),
	FIELD(0, spec_verdict, compose, "compose", FIELD_OMIT_EMPTY),
	FIELD_END,
};

/* --- the rights of a user, as the gate will judge them --- */

static int effects_check(struct req *r, const struct container *c, struct err *e)
{
	auto_view t = { 0 };
	struct judge j;

	if (!who(r)->user.n)
		return 0;
	if (api_view(r, &t, e))
		return -1;
	j = api_judge(r, &t, &r->arena);
	return judge_written(&j, c, e);
}

/* Judges an action on the service that has this name now, if there is one. */
static int action_check(struct req *r, const char *action, struct str name, struct err *e)
{
	struct task_template template = { 0 };
	auto_view t = { 0 };
	const struct service *s;
	struct services all;
	struct effects has;
	struct judge j;

	if (!who(r)->user.n)
		return 0;
	if (api_view(r, &t, e) || services_read(r, &t, &all, e))
		return -1;
	if (!(s = FIND_BY(&all, spec.name, name)))
		return 0;
	if (view_get(&t, &r->arena, task_template_key(&r->arena, s, s->spec.template),
	             task_template_fields, &template, e) < 0)
		return -1;
	has = effects_of(&r->arena, &template.container);
	j = api_judge(r, &t, &r->arena);
	return judge_service(&j, action, s, e) ?: judge_site_change(&j, action, s, &has, e);
}

static int present_check(struct req *r, struct service_request *q, struct err *e)
{
	return action_check(r, "updateservice", q->spec.name, e);
}

/* Those of `docker compose up` whose place the service takes. */
static int replaced_find(struct req *r, const struct service_spec *spec, struct strs *ids,
                         struct err *e)
{
	auto_view t = { 0 };
	auto_state_walk all = { .state = object_tree_of(&t, &r->arena),
		                .prefix = key_prefix(&r->arena, KEY_CONTAINER, who(r)->login) };
	struct container c;
	int more = api_view(r, &t, e);

	while (more >= 0 && (more = STATE_NEXT(&all, container_fields, &c, e)) > 0)
		if (!c.task.service.n && service_identity(&all.a, &c).n &&
		    str_eq(labels_project(&c.config.labels), service_project(spec)) &&
		    str_eq(pairs_value(&c.config.labels, LABEL_COMPOSE_SERVICE),
		           pairs_value(&spec->labels, LABEL_DEPLOY_SERVICE)))
			strs_add(&r->arena, ids, arena_str(&r->arena, c.id));
	return more;
}

static int takeover_check(struct req *r, struct service_request *q, struct err *e)
{
	struct strs ids = { 0 };

	if (who(r)->user.n && replaced_find(r, &q->spec, &ids, e))
		return -1;
	for (size_t i = 0; i < ids.n; i++)
		if (!resource_allows(r, "stopmachine", "machines", ids.v[i]) ||
		    !resource_allows(r, "deletemachine", "machines", ids.v[i]))
			return err_set(
				e, EPERM,
				"user %.*s may not stop and remove the container of `docker "
				"compose up`; make the first deploy with the account's own key",
				STR_ARG(who(r)->user));
	return 0;
}

/* --- the spec --- */

static int spec_labels_check(struct req *r, struct service_request *q, struct err *e)
{
	const struct pairs none = { 0 };

	if (labels_admit(&r->arena, &q->spec.labels, ON_SERVICE, &none, e) ||
	    labels_admit(&r->arena, &q->create.config.labels, ON_TASK, &none, e))
		return -1;
	service_labels_warn(&r->arena, q);
	return service_schedule_read(q, e);
}

static int claims_check(struct req *r, struct service_request *q, const struct container *c,
                        struct err *e)
{
	auto_view t = { 0 };

	if (effects_check(r, c, e) || api_view(r, &t, e))
		return -1;
	return project_claims_check(object_tree_of(&t, &r->arena), who(r)->login, &q->spec, c,
	                            &q->create.warnings, e);
}

void admin_spec_without_image(struct req *r, const struct service_request *q,
                              struct create_request *create)
{
	create->without_image = true;
	create->config.cmd = (struct strs){ 0 };
	strs_add(&r->arena, &create->config.cmd, STR("true"));
	create->config.hostname = q->hostname;
	create->config.labels = labels_without_traffic(&r->arena, &create->config.labels);
	if (FIND_BY(&q->networks, target, STR("host")))
		create->host.network_mode = STR("host");
}

/* Only the trial can judge a mount with placeholders. */
int admin_spec_plan(struct req *r, struct service_request *q, struct container *out, struct err *e)
{
	const struct mount_requests *given = &q->create.host.mounts;
	struct create_request create = q->create;
	struct container_create plan;

	admin_spec_without_image(r, q, &create);
	create.host.mounts = (struct mount_requests){ 0 };
	for (size_t i = 0; i < given->n; i++)
		if (!str_contains(given->v[i].source, "{{"))
			ARENA_APPEND(&r->arena, &create.host.mounts, given->v[i]);
	if (api_container_plan(r, STR_NONE, STR_NONE, &create, &plan, e))
		return -1;
	q->create.warnings = create.warnings;
	*out = plan.c;
	return 0;
}

static int container_check(struct req *r, struct service_request *q, struct err *e)
{
	struct container c;

	return admin_spec_plan(r, q, &c, e) ?: claims_check(r, q, &c, e);
}

static int files_check(struct req *r, struct service_request *q, struct err *e)
{
	struct secret_files files = { 0 };

	return secret_files_decode(&r->arena, q->secrets, false, &files, e)
	               ?: secret_files_decode(&r->arena, q->configs, true, &files, e);
}

/* Those of the tasks of the service that has this name now, if there is one. */
static struct pairs present_labels(struct req *r, struct view_txn *t, struct str name)
{
	struct task_template template = { 0 };
	const struct service *s;
	struct services all;
	struct err absent;

	if (services_read(r, t, &all, &absent) == 0 && (s = FIND_BY(&all, spec.name, name)))
		view_get(t, &r->arena, task_template_key(&r->arena, s, s->spec.template),
		         task_template_fields, &template, &absent);
	return template.container.config.labels;
}

/* Has the labels that its tasks would have, with those of the image if that exists already. */
static struct container labelled(struct req *r, const struct service_request *q)
{
	struct container c = { .config = q->create.config };
	struct image image = { 0 };
	auto_view t = { 0 };
	struct pairs former;
	struct err absent;

	c.config.labels = (struct pairs){ 0 };
	for (const struct pair *l = q->create.config.labels.v;
	     l < q->create.config.labels.v + q->create.config.labels.n; l++)
		pairs_add(&r->arena, &c.config.labels, l->key, l->val);
	route_labels_inherit(&r->arena, &q->spec.labels, &c.config.labels);
	if (api_view(r, &t, &absent) ||
	    image_find(r, &t, service_image_reference(&r->arena, q), &image, &absent))
		return c;
	former = present_labels(r, &t, q->spec.name);
	image.config.labels =
		image_labels_admit(&r->arena, &image, &c.config.labels, &former, NULL);
	for (const struct pair *l = image.config.labels.v;
	     l < image.config.labels.v + image.config.labels.n; l++)
		if (str_starts(l->key, STR(LABEL_HTTP)) && !pairs_get(&c.config.labels, l->key))
			pairs_add(&r->arena, &c.config.labels, l->key, l->val);
	return c;
}

static int routes_check(struct req *r, struct service_request *q, struct err *e)
{
	struct container c = labelled(r, q);

	return door_route_check(r, &c, &q->create.warnings, e) ?: claims_check(r, q, &c, e);
}

/* A service of the same name hands on its ports and its address. */
static int ports_check(struct req *r, struct service_request *q, struct err *e)
{
	struct service s = { .id = STR("checked"), .account = who(r)->login, .spec = q->spec };
	auto_view t = { 0 };
	const struct service *present;
	struct services all;

	if (!q->spec.ports.n)
		return 0;
	if (api_view(r, &t, e) || services_read(r, &t, &all, e))
		return -1;
	present = FIND_BY(&all, spec.name, q->spec.name);
	if (present)
		s.id = present->id;
	return service_endpoint_try(&t, agreed_now_ns(), &s, e);
}

/* The command stops at its first refusal, so these come before it, and each has its say. They also
 * judge what the trial has to leave out. */
static int (*const checks[])(struct req *, struct service_request *, struct err *) = {
	spec_labels_check, container_check, files_check,    routes_check,
	ports_check,       present_check,   takeover_check,
};
#define CHECK_COUNT (sizeof checks / sizeof *checks)

/* A client sends a spec without a name, or with nothing else, for other parts of the answer. */
static int storing_check(struct req *r, struct str spec_json, struct service_request *q,
                         struct err *e)
{
	struct container c;

	if (!q->spec.name.n || !q->spec.labels.n)
		return 0;
	c = labelled(r, q);
	return admin_spec_try(r, spec_json, &c.config.labels, &q->create.warnings, e);
}

int admin_service_check(struct req *r, struct err *e)
{
	struct spec_verdict verdict = { 0 };
	struct service_request q;
	struct container routed;
	struct str body;
	struct err why;

	if (req_body(r, REQ_JSON_MAX, &body, e) || service_decode(&r->arena, body, &q, e))
		return -1;
	for (size_t i = 0; i < CHECK_COUNT; i++)
		if (checks[i](r, &q, &why))
			strs_add(&r->arena, &verdict.refusals,
			         arena_str(&r->arena, str_of(why.msg)));
	if (!verdict.refusals.n && storing_check(r, body, &q, &why))
		strs_add(&r->arena, &verdict.refusals, arena_str(&r->arena, str_of(why.msg)));
	if (action_check(r, "deleteservice", q.spec.name, &why))
		verdict.removal_refusal = arena_str(&r->arena, str_of(why.msg));
	verdict.compose = true;
	routed = labelled(r, &q);
	container_hosts_add(&r->arena, &routed, &verdict.hosts);
	verdict.warnings = q.create.warnings;
	return reply(r, 200, verdict_fields, &verdict, e);
}

int admin_secret_fingerprint(struct req *r, struct err *e)
{
	static const struct field question[] = { FIELD(0, pair, key, "data", FIELD_REQUIRED),
		                                 FIELD_END };
	static const struct field answer[] = { FIELD(0, pair, val, "fingerprint", 0), FIELD_END };
	/* No secret has this name, so the answer matches no fingerprint in the state. */
	struct str scope = secret_scope(&r->arena, who(r)->login, false, STR("(deploy)"));
	struct pair both = { 0 };

	if (req_json(r, question, &both, e))
		return -1;
	both.val = secret_fingerprint(&r->arena, api_of(r)->sealer, scope, both.key);
	return reply(r, 200, answer, &both, e);
}
