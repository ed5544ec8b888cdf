/* The last check of a spec: the command that a deploy would send runs in a trial, without the
 * secrets and configs that the deploy has yet to make. */
#include "admin/project/deploy.h"

#include "api/auth/access.h"
#include "api/handler.h"
#include "api/service/author.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "codec/rec.h"
#include "model/network/network_ids.h"
#include "store/service/put_trial.h"

#include <errno.h>

static void networks_add(struct arena *a, const struct service_request *q, struct service_put *put)
{
	struct container *c = &put->template.container;

	for (const struct network_attachment *on = q->networks.v;
	     on < q->networks.v + q->networks.n; on++) {
		if (str_is(on->target, "none") || str_is(on->target, NETWORK_ID_NONE)) {
			c->host.network_mode = STR("none");
			c->endpoints.n = 0;
		} else if (!str_lists(STR("host bridge " NETWORK_ID_HOST), ' ', on->target)) {
			ARENA_APPEND(a, &put->spec.networks,
			             (struct service_network){ on->target, on->aliases });
		}
	}
}

static int secrets_add(struct req *r, struct view_txn *t, const struct service_request *q,
                       struct container *c, struct err *e)
{
	struct secret_files named = { 0 };
	struct arena *a = &r->arena;
	struct err absent;

	if (secret_files_decode(a, q->secrets, false, &named, e) ||
	    secret_files_decode(a, q->configs, true, &named, e))
		return -1;
	for (struct secret_file *f = named.v; f < named.v + named.n; f++) {
		struct secret s = { 0 };

		if (secret_find(t, a, who(r)->login, f->is_config, f->id.n ? f->id : f->name, &s,
		                &absent))
			continue;
		f->id = s.id;
		ARENA_APPEND(a, &c->secrets, *f);
	}
	return 0;
}

/* A deploy sends no spec that is unchanged, so that one does not put back a schedule of snapshots
 * which was changed by hand. The client may have left out mounts and ports, which do not count. */
static bool looks_unchanged(struct arena *a, const struct service *present,
                            const struct service_request *q)
{
	struct service_request was;
	struct err damaged;

	return service_decode(a, present->spec.json.json, &was, &damaged) == 0 &&
	       pairs_eq(&was.spec.labels, &q->spec.labels) &&
	       was.create.host.memory == q->create.host.memory &&
	       str_eq(rec_encode_arena(a, container_config_fields, &was.create.config),
	              rec_encode_arena(a, container_config_fields, &q->create.config));
}

static struct put_trial trial_of_sender(struct req *r)
{
	const struct principal *p = who(r);
	const struct policy_request q = api_policy_request(r);
	struct put_trial out = { p->login, p->actor.n ? p->actor : p->chooser,
		                 .operator_ = p->operator_ };

	if (p->user.n)
		out.user = (struct user_command){ .roles = api_active_role_ids(r),
			                          .user = p->user_id,
			                          .source_ip = q.source_ip,
			                          .method = q.method,
			                          .user_agent = q.user_agent,
			                          .datacenter = q.datacenter };
	return out;
}

static int put_complete(struct req *r, struct view_txn *t, const struct service_request *q,
                        struct put_trial *trial, struct err *e)
{
	struct service_put *put = &trial->put;
	struct container *c = &put->template.container;
	const struct service *present;
	struct arena *a = &r->arena;
	struct image image = { 0 };
	struct services all;
	struct err absent;

	if (services_read(r, t, &all, e) || secrets_add(r, t, q, c, e))
		return -1;
	networks_add(a, q, put);
	if (image_find(r, t, service_image_reference(a, q), &image, &absent) == 0)
		c->image_id = image.id;
	put->template.hash = put->spec.template =
		arena_printf(a, "%.*s-0", STR_ARG(template_digest_of(a, c)));
	present = FIND_BY(&all, spec.name, q->spec.name);
	if (present && present->spec.mode != q->spec.mode) {
		trial->in_the_way = present->id;
	} else if (present) {
		put->id = present->id;
		put->version = present->version;
	}
	return 0;
}

int admin_spec_try(struct req *r, struct str spec_json, const struct pairs *task_labels,
                   struct strs *warnings, struct err *e)
{
	struct put_trial trial = trial_of_sender(r);
	struct container *c = &trial.put.template.container;
	struct service_request q, planned;
	struct service present;
	auto_view t = { 0 };

	if (service_decode(&r->arena, spec_json, &q, e) ||
	    service_decode(&r->arena, spec_json, &planned, e) ||
	    service_schedule_read(&planned, e) || service_roles_relax(r, &planned, e))
		return -1;
	admin_spec_without_image(r, &planned, &planned.create);
	if (service_container_plan(r, &planned, c, e) || api_view(r, &t, e))
		return -1;
	for (const struct pair *l = task_labels->v; l < task_labels->v + task_labels->n; l++)
		pairs_set(&r->arena, &c->config.labels, l->key, l->val);
	trial.put.spec = planned.spec;
	if (put_complete(r, &t, &q, &trial, e) ||
	    (trial.put.id.n && service_find(r, &t, trial.put.id, &present, e)))
		return -1;
	trial.put.keep_revisions = trial.put.id.n && looks_unchanged(&r->arena, &present, &q);
	/* An earlier step of the deploy may free a fixed address. */
	if (service_put_try(&t, &r->arena, agreed_now_ns(), &trial, e))
		return e->code == EADDRINUSE ? 0 : -1;
	if (trial.limit.n)
		strs_add(&r->arena, warnings,
		         arena_printf(&r->arena,
		                      "Unless room is made, its tasks will not start: %.*s",
		                      STR_ARG(trial.limit)));
	return 0;
}
