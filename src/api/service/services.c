#include "api/service/services.h"

#include "api/auth/resource.h"
#include "api/container/create_steps.h"
#include "api/handler.h"
#include "api/service/author.h"
#include "base/map.h"
#include "base/rand.h"
#include "model/container/reach.h"
#include "model/door/route_labels.h"
#include "model/network/network_ids.h"
#include "model/node/failover.h"
#include "model/project/deploy.h"
#include "model/service/placeholder.h"
#include "model/volume/binds.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/node_volume.h"
#include "sched/job_run.h"
#include "sched/rules.h"
#include "sched/scale.h"

#include <errno.h>
#include <sys/param.h>

#define SHOWN(s) STR_ARG(str_head(s, 100))

/* --- reading --- */

int services_read(struct req *r, struct view_txn *t, struct services *out, struct err *e)
{
	size_t kept = 0;

	*out = (struct services){ 0 };
	if (view_list(t, &r->arena, key_prefix(&r->arena, KEY_SERVICE, who(r)->login),
	              service_fields, sizeof *out->v, out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (!out->v[i].removed)
			out->v[kept++] = out->v[i];
	out->n = kept;
	return 0;
}

int service_find(struct req *r, struct view_txn *t, struct str ref, struct service *out,
                 struct err *e)
{
	struct services all;
	size_t matches = 0;

	*out = (struct service){ 0 };
	if (ref.n == SERVICE_ID_LENGTH &&
	    view_get(t, &r->arena, service_key(&r->arena, who(r)->login, ref), service_fields, out,
	             NULL) == 1 &&
	    !out->removed)
		return 0;
	if (services_read(r, t, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && ref.n; i++) {
		bool named = str_eq(all.v[i].spec.name, ref);

		if (named || str_starts(all.v[i].id, ref)) {
			*out = all.v[i];
			matches++;
		}
		if (named)
			return 0;
	}
	if (matches > 1)
		return err_set(e, EINVAL, "service %.*s is ambiguous (%zu matches found)",
		               SHOWN(ref), matches);
	return matches ? 0 : err_set(e, ENOENT, "service %.*s not found", SHOWN(ref));
}

int service_tasks(struct arena *a, struct view_txn *t, const struct service *s, struct tasks *out,
                  struct err *e)
{
	*out = (struct tasks){ 0 };
	return view_list(t, a, key_prefix(a, KEY_TASK, s->account, s->id), task_fields,
	                 sizeof *out->v, out, e);
}

/* Kept logs name a task whose record is gone as SERVICE.SLOT.ID. The client needs some spec. */
static bool is_former(struct req *r, struct view_txn *t, struct str ref, struct service *s,
                      struct task *out)
{
	struct str service, slot;

	if (!str_cut(ref, '.', &service, &ref) || !str_cut(ref, '.', &slot, &ref) ||
	    service.n != SERVICE_ID_LENGTH || service_find(r, t, service, s, &(struct err){ 0 }))
		return false;
	*out = (struct task){ ref, s->id, s->account, .template = s->spec.template };
	out->state = TASK_SHUTDOWN;
	out->goal = GOAL_REMOVE;
	return str_to_i64(slot, &out->slot) && str_is_name(ref, 1, SERVICE_ID_LENGTH);
}

int task_find(struct req *r, struct view_txn *t, struct str ref, struct service *s,
              struct task *out, struct err *e)
{
	struct arena *a = &r->arena;
	struct services all = { 0 };
	size_t matches = 0;

	if (is_former(r, t, ref, s, out))
		return 0;
	if (ref.n && ref.n <= SERVICE_ID_LENGTH && services_read(r, t, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		struct tasks found = { 0 };

		if (view_list(t, a, task_key(a, who(r)->login, all.v[i].id, ref), task_fields,
		              sizeof *found.v, &found, e))
			return -1;
		matches += found.n;
		if (found.n) {
			*s = all.v[i];
			*out = found.v[0];
		}
	}
	if (matches > 1)
		return err_set(e, EINVAL, "task %.*s is ambiguous (%zu matches found)", SHOWN(ref),
		               matches);
	return matches ? 0 : err_set(e, ENOENT, "task %.*s not found", SHOWN(ref));
}

/* A node's report changes `state` at once, and `serving` follows only with the planner's next step.
 * The same holds for the loss of a node. A job has no rotation. */
static bool task_runs(struct view_txn *view, const struct service *s, const struct task *t)
{
	auto_arena a = ARENA_INIT;
	struct node n = { 0 };

	if (t->state != TASK_RUNNING || (!mode_is_job(s->spec.mode) && !t->serving))
		return false;
	view_get(view, &a, key_make(&a, KEY_NODE, t->node), node_fields, &n, NULL);
	return !node_is_lost(&n);
}

struct service_counts service_count(struct view_txn *view, const struct service *s,
                                    const struct tasks *tasks)
{
	struct service_counts n = { .desired = s->spec.replicas };
	struct map nodes = { 0 };

	for (size_t i = 0; i < tasks->n; i++) {
		const struct task *t = &tasks->v[i];

		if (t->iteration != s->iteration || t->goal != GOAL_RUN)
			continue;
		n.running += task_runs(view, s, t);
		n.completed += mode_is_job(s->spec.mode) && t->state == TASK_COMPLETE;
		if (mode_is_global(s->spec.mode) && !task_has_ended(t))
			map_put(&nodes, t->node, &nodes);
	}
	if (mode_is_global(s->spec.mode))
		n.desired = (int64_t)nodes.n;
	if (job_is_between_runs(s))
		n.desired = 0;
	map_release(&nodes);
	return n;
}

/* --- from a request to a template --- */

/* Earlier releases stored the name of the host's network, so clients return that. */
static bool names_network(struct arena *a, const struct service *s, struct str name)
{
	struct service_request was;
	struct err ignored;

	return s && service_decode(a, s->spec.json.json, &was, &ignored) == 0 && was.networks.n &&
	       str_eq(was.networks.v[0].target, name);
}

/* `*by_name`: one was not given by its id, which marks a stack file. */
static int networks_resolve(struct req *r, const struct service *old, struct service_request *q,
                            bool *by_name, struct err *e)
{
	struct arena *a = &r->arena;
	struct endpoint_configs *endpoints = &q->create.net.endpoints;
	auto_view t = { 0 };
	struct networks all = { 0 };

	if (api_view(r, &t, e) || view_list(&t, a, key_prefix(a, KEY_NETWORK, who(r)->login),
	                                    network_fields, sizeof *all.v, &all, e))
		return -1;
	endpoints->v = arena_new_n(a, struct endpoint_config, q->networks.n);
	q->spec.networks.v = arena_new_n(a, struct service_network, q->networks.n);
	for (size_t i = 0; i < q->networks.n; i++) {
		struct network_attachment *on = &q->networks.v[i];
		struct str name = str_is(on->target, NETWORK_ID_HOST)   ? STR("host")
		                  : str_is(on->target, NETWORK_ID_NONE) ? STR("none")
		                                                        : on->target;
		const struct network *n = NULL;

		if (!str_is(name, "host") && !str_is(name, "none") &&
		    !(n = network_pick(&all, name, e)))
			return -1;
		if (n) {
			*by_name |= !str_eq(on->target, n->id);
			name = on->target = n->id;
		} else if (str_eq(on->target, name)) {
			*by_name |= !names_network(a, old, name);
			on->target =
				str_is(name, "host") ? STR(NETWORK_ID_HOST) : STR(NETWORK_ID_NONE);
		}
		for (size_t k = 0; k < i; k++)
			if (str_eq(endpoints->v[k].key, name))
				return err_set(e, EINVAL, "network %.*s is given twice",
				               SHOWN(name));
		endpoints->v[endpoints->n++] = (struct endpoint_config){
			.key = name,
			.aliases = n && !n->builtin ? on->aliases : (struct strs){ 0 },
			.driver_opts = on->driver_opts,
		};
		if (n && !n->builtin)
			q->spec.networks.v[q->spec.networks.n++] =
				(struct service_network){ n->id, on->aliases };
	}
	if (endpoints->n)
		q->create.host.network_mode = endpoints->v[0].key;
	return 0;
}

static struct str placeholders_as(struct arena *a, struct str text, struct str each)
{
	const struct placeholder_values v = {
		each, each, each, each, each, each, each, each, each
	};

	return placeholders_expand(a, text, &v);
}

static int source_check(struct arena *a, struct str source, struct err *e)
{
	struct str glob = placeholders_as(a, source, STR("*"));

	if (str_eq(glob, source) || !(str_glob(glob, STR(BIND_TREE)) || volume_holds_binds(glob)))
		return 0;
	return err_set(e, EINVAL, "the volume name %.*s could mean " BIND_TREE "; give it a prefix",
	               SHOWN(source));
}

/* The checks see a word in place of each placeholder, and the template gets them back. */
int service_container_plan(struct req *r, struct service_request *q, struct container *out,
                           struct err *e)
{
	struct arena *a = &r->arena;
	struct mount_requests given = q->create.host.mounts, *checked = &q->create.host.mounts;
	const struct placeholder_values known = { .service_name = q->spec.name };
	struct str hostname = q->create.config.hostname, word = rand_hex(a, 8);
	struct container_create plan;

	checked->v = arena_new_n(a, struct mount_request, given.n);
	for (size_t i = 0; i < given.n; i++) {
		given.v[i].source = placeholders_expand(a, given.v[i].source, &known);
		checked->v[i] = given.v[i];
		checked->v[i].source = placeholders_as(a, given.v[i].source, word);
		if (source_check(a, given.v[i].source, e))
			return -1;
	}
	q->create.config.hostname = q->hostname;
	if (api_container_plan(r, STR_NONE, STR_NONE, &q->create, &plan, e))
		return -1;
	*out = plan.c;
	template_size(r, out, &q->create.warnings);
	for (size_t i = 0; i < out->mounts.n; i++)
		for (size_t k = 0; k < given.n && out->mounts.v[i].name.n; k++)
			if (str_eq(out->mounts.v[i].name, checked->v[k].source))
				out->mounts.v[i].name = given.v[k].source;
	out->config.hostname = hostname;
	out->host.mounts = given;
	return 0;
}

/* The port that shows when a task without a health check is ready. */
static int64_t probe_port(struct arena *a, const struct service_spec *spec,
                          const struct container *c)
{
	struct route_requests routes;
	int64_t port;

	if (!mode_is_job(spec->mode) &&
	    str_to_i64(pairs_value(&spec->labels, LABEL_READY_PORT), &port))
		return port;
	route_labels_parse(a, &c->config, &routes, NULL);
	if (!mode_is_job(spec->mode) && routes.n)
		return routes.v[0].port;
	for (size_t i = 0; i < spec->ports.n && !mode_is_job(spec->mode); i++)
		if (str_is(spec->ports.v[i].protocol, "tcp"))
			return spec->ports.v[i].target;
	return 0;
}

/* The volume as it is, or as the mount would create it. */
static struct volume volume_of(struct req *r, const struct mount_point *m)
{
	struct volume v = { 0 };
	struct err none;

	if (api_volume_find(r, m->name, &v, &none))
		return (struct volume){ .driver = m->driver, .options = m->options };
	return v;
}

static bool has_node_scope(struct req *r, const struct mount_point *m)
{
	struct volume v = volume_of(r, m);

	return volume_has_node_scope(&v.options);
}

/* The service asks both to stay on a node and to outlast it, so it is told which of these holds. */
static void pinned_failover_warn(struct req *r, struct service_request *q,
                                 const struct container *c)
{
	struct rules rules = { 0 };
	bool pinned = false;
	struct err checked;

	constraints_of(&r->arena, c, &rules, &checked);
	for (size_t i = 0; i < rules.n; i++)
		pinned |= rule_is_pin(&rules.v[i]) && !rules.v[i].soft;
	for (const struct mount_point *m = c->mounts.v; pinned && m < c->mounts.v + c->mounts.n;
	     m++) {
		struct volume v = volume_of(r, m);
		bool follows = !mount_is_shared(m, v.driver) && !mode_is_global(q->spec.mode);

		if (volume_fails_over(&v.options) || volume_has_two_copies(&v.options))
			strs_add(&r->arena, &q->create.warnings,
			         arena_printf(&r->arena,
			                      "If the volume %.*s fails over, its tasks %s",
			                      SHOWN(m->name),
			                      follows ? "follow it and restart there, although a "
			                                "constraint names their node"
			                              : "do not follow it, since a constraint "
			                                "names their node"));
	}
}

static void shared_volumes_warn(struct req *r, struct service_request *q, const struct container *c)
{
	struct arena *a = &r->arena;

	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct mount_point *m = &c->mounts.v[i];

		if (str_is(m->type, "volume") && m->name.n && m->rw && !mount_in_tree(m) &&
		    str_find(m->name, '{') < 0 &&
		    (MAX(q->spec.replicas, q->spec.scale.max) > 1 ||
		     mode_is_global(q->spec.mode)) &&
		    !has_node_scope(r, m))
			strs_add(
				a, &q->create.warnings,
				arena_printf(a,
			                     "All tasks share the volume %.*s, on whichever node; "
			                     "for one on each node, give it the option scope=node; "
			                     "for one each, put {{.Task.Slot}} into its name",
			                     SHOWN(m->name)));
	}
}

/* Whatever is in the container's record rolls the service when it changes. */
static struct str template_hash(struct arena *a, const struct container *c, int64_t force)
{
	return arena_printf(a, "%.*s-%lld", STR_ARG(template_digest_of(a, c)), (long long)force);
}

/* Stack files often ask for workers, and a small data center has only managers. */
int service_roles_relax(struct req *r, struct service_request *q, struct err *e)
{
	struct strs *env = &q->create.config.env, kept = { 0 };
	struct nodes all = { 0 };
	auto_view t = { 0 };

	if (!strs_has(env, STR(ONLY_WORKERS)))
		return 0;
	if (api_view(r, &t, e) || view_nodes(&t, &r->arena, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].worker)
			return 0;
	for (size_t i = 0; i < env->n; i++)
		if (!str_is(env->v[i], ONLY_WORKERS))
			strs_add(&r->arena, &kept, env->v[i]);
	*env = kept;
	strs_add(&r->arena, &q->create.warnings,
	         STR("The constraint node.role==worker excludes no node: there are only managers"));
	return 0;
}

static int scale_read(struct req *r, const struct service *old, bool from_stack,
                      struct service_request *q, struct err *e)
{
	const struct pairs *own = &q->spec.labels, *tasks = &q->create.config.labels;
	struct scale_policy *p = &q->spec.scale;

	if (scale_policy_parse(own, p, e) || (!p->max && scale_policy_parse(tasks, p, e)))
		return -1;
	if (!p->max)
		return 0;
	if (q->spec.mode != MODE_REPLICATED)
		return err_set(e, EINVAL, "the labels " LABEL_SCALE "* need the mode replicated");
	if ((!p->min || p->requests) && !route_labels_present(tasks))
		return err_set(e, EINVAL,
		               "label " LABEL_SCALE "%s needs " LABEL_HTTP_HOST
		               ", since only the door sees requests",
		               p->min ? "requests" : "min=0");
	if (!p->min && q->spec.ports.n)
		strs_add(&r->arena, &q->create.warnings,
		         STR("A published port neither wakes the service nor keeps it awake; if "
		             "clients use that port, set the label " LABEL_SCALE "min to 1"));
	if (old && !from_stack && q->spec.replicas != old->spec.replicas)
		strs_add(
			&r->arena, &q->create.warnings,
			STR("The number of replicas follows the load; change the label " LABEL_SCALE
		            "min or " LABEL_SCALE "max instead"));
	return 0;
}

/* A service can be scaled to 0 after its account has lost a grant. It keeps the options that need
 * the grant, which is checked again whenever a task starts. */
static void grants_keep(struct req *r, const struct service *old, const struct container *was,
                        struct service_request *q)
{
	struct account *account;

	if (!old || !old->spec.replicas || q->spec.replicas || q->spec.scale.max ||
	    !who(r)->account)
		return;
	q->create.account = account = arena_new(&r->arena, struct account);
	*account = *who(r)->account;
	account->nesting |= was->nesting;
	account->net_admin |= was->net_admin;
}

static int template_plan(struct req *r, struct service_request *q, struct container *out,
                         struct err *e)
{
	if (service_container_plan(r, q, out, e) || secret_files_plan(r, q, out, e))
		return -1;
	out->config.image = q->image_name;
	if (!q->one_off)
		out->task.probe_port = probe_port(&r->arena, &q->spec, out);
	return 0;
}

int api_service_plan(struct req *r, const struct service *old, struct service_request *q,
                     struct pull_call *pull, struct service_put *put, struct err *e)
{
	struct arena *a = &r->arena;
	struct container *c = &put->template.container;
	struct task_template was = { 0 };
	struct str image_id;
	bool by_name = false;

	if (!q->spec.name.n)
		q->spec.name =
			old ? old->spec.name : arena_printf(a, "service_%s", rand_hex(a, 8).p);
	service_labels_warn(a, q);
	if (service_schedule_read(q, e) ||
	    resource_authorize(r, "createmachine", STR("machines"), STR(""), e) ||
	    networks_resolve(r, old, q, &by_name, e) || service_roles_relax(r, q, e))
		return -1;
	by_name |= q->released != NULL;
	if (service_image_resolve(r, old, q, by_name, pull, &image_id, e))
		return -1;
	q->image_name = q->create.config.image;
	q->create.config.image = image_id;
	route_labels_inherit(a, &q->spec.labels, &q->create.config.labels);
	if (scale_read(r, old, by_name, q, e) ||
	    (old && api_get(r, task_template_key(a, old, old->spec.template), task_template_fields,
	                    &was, e) < 0))
		return -1;
	grants_keep(r, old, &was.container, q);
	q->create.former_labels = was.container.config.labels;
	if (service_plan_as_author(r, old, template_plan, q, c, e))
		return -1;
	if (service_mounts_replicate(r, c, q, e))
		return -1;
	put->id = old ? old->id : STR_NONE;
	put->keep_revisions = old && !by_name;
	return 0;
}

int api_service_prepare(struct req *r, const struct service *old, struct service_request *q,
                        struct pull_call *pull, struct service_put *put, struct err *e)
{
	struct container *c = &put->template.container;
	struct arena *a = &r->arena;

	if (api_service_plan(r, old, q, pull, put, e))
		return -1;
	q->spec.route_timeout_s = route_labels_timeout_s(&c->config);
	shared_volumes_warn(r, q, c);
	for (size_t i = 0; i < c->mounts.n; i++)
		volume_size_warn(r, &c->mounts.v[i], api_of(r)->node_id, &q->create.warnings);
	pinned_failover_warn(r, q, c);
	put->template.json = service_encode(a, q);
	put->template.hash = q->spec.template = template_hash(a, c, q->force);
	put->spec = q->spec;
	return 0;
}

int api_service_put(struct req *r, const struct service *old, int64_t version,
                    struct service_request *q, struct pull_call *pull, struct str *id,
                    struct err *e)
{
	struct arena *a = &r->arena;
	struct service_put put = { .version = version };
	struct service_stored done = { 0 };

	if (api_service_prepare(r, old, q, pull, &put, e) ||
	    api_command(r, CMD_SERVICE_PUT, service_put_fields, &put, service_stored_fields, &done,
	                e))
		return -1;
	for (size_t i = 0; i < done.warnings.n; i++)
		strs_add(a, &q->create.warnings, done.warnings.v[i]);
	*id = done.id;
	return 0;
}

int api_service_rollback(struct req *r, const struct service *s, int64_t version, struct err *e)
{
	const struct service_put put = { .id = s->id, .version = version, .rollback = true };

	return api_command(r, CMD_SERVICE_PUT, service_put_fields, &put, NULL, NULL, e);
}
