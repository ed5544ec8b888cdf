/* From a pending task to a container that starts. See task.h. */
#include "store/service/task.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/account/rbac.h"
#include "model/door/route_labels.h"
#include "model/node/failover.h"
#include "model/service/template.h"
#include "model/volume/binds.h"
#include "store/account/suspension.h"
#include "store/backup/restored.h"
#include "store/billing/ledger.h"
#include "store/gate/gate.h"
#include "store/service/task_files.h"
#include "store/volume/migration.h"
#include "store/volume/node_volume.h"
#include "store/volume/places.h"

#include <errno.h>
#include <sys/param.h>

#define REJECTION_NS (10 * NS_PER_MINUTE) /* for which a node that has failed a task comes last */

static int values_of(struct command_env *c, const struct service *s, const struct task *t,
                     struct str node_id, struct placeholder_values *v, struct err *e)
{
	struct node node = { 0 };

	if (node_id.n && node_get(c, node_id, &node, e) < 0)
		return -1;
	*v = placeholder_values_of(c->a, s, t, &node);
	return 0;
}

/* The other options of a volume have been parsed already, and cannot have placeholders. */
static void volume_description_expand(struct arena *a, const struct placeholder_values *v,
                                      struct mount_point *m)
{
	for (struct pair *label = m->labels.v; label < m->labels.v + m->labels.n; label++)
		label->val = placeholders_expand(a, label->val, v);
	for (struct pair *option = m->options.v; option < m->options.v + m->options.n; option++)
		if (str_is(option->key, "device"))
			option->val = placeholders_expand(a, option->val, v);
	/* This is what an ordinary account's `device` has become. */
	if (mount_in_tree(m) && str_is(m->name, BIND_TREE))
		m->source = m->subpath = placeholders_expand(a, m->source, v);
}

/* Placement needs the names of the volumes. A slot keeps the node volumes that it had. */
static int volumes_name(struct command_env *c, const struct placeholder_values *v,
                        const struct task_placement *placement, struct container *ct, struct err *e)
{
	for (size_t i = 0; i < ct->host.mounts.n; i++)
		if (str_is(ct->host.mounts.v[i].type, "volume"))
			ct->host.mounts.v[i].source =
				placeholders_expand(c->a, ct->host.mounts.v[i].source, v);
	for (struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		volume_description_expand(c->a, v, m);
		if (!str_is(m->type, "volume") || !m->name.n)
			continue;
		m->name = placeholders_expand(c->a, m->name, v);
		if (volume_name_check(m->name, e))
			return -1;
	}
	return node_volumes_keep(c, &ct->mounts, placement->previous, e);
}

static int prepare(struct command_env *c, const struct service *s, const struct task *t,
                   const struct task_placement *placement, struct container_create *out,
                   struct err *e)
{
	struct task_template template = { 0 };
	struct container *ct = &out->c;
	struct placeholder_values v;
	int found = template_get(c, s, t->template, &template, e);

	if (found <= 0 || values_of(c, s, t, t->node, &v, e))
		return found ? -1 : err_set(e, ENOENT, "the task's template is gone");
	*out = (struct container_create){ template.container, v.task_name };
	ct->task.service = s->id;
	ct->task.id = t->id;
	pairs_set(c->a, &ct->config.labels, STR(LABEL_SERVICE_ID), s->id);
	pairs_set(c->a, &ct->config.labels, STR(LABEL_SERVICE_NAME), s->spec.name);
	pairs_set(c->a, &ct->config.labels, STR(LABEL_TASK), STR(""));
	pairs_set(c->a, &ct->config.labels, STR(LABEL_TASK_ID), t->id);
	pairs_set(c->a, &ct->config.labels, STR(LABEL_TASK_NAME), v.task_name);
	if (t->reservation)
		reservation_prepare(ct);
	return volumes_name(c, &v, placement, ct, e);
}

/* What can be said only once the node is chosen. */
static int complete(struct command_env *c, const struct service *s, const struct task *t,
                    struct container *ct, struct err *e)
{
	struct template_context context = { .labels = s->spec.labels, .work = TEMPLATE_SPEC_WORK };
	struct placeholder_values v;

	if (values_of(c, s, t, ct->node, &v, e))
		return -1;
	pairs_set(c->a, &ct->config.labels, STR(LABEL_TASK_NODE), ct->node);
	context.fields = placeholder_fields(c->a, &v);
	if (template_render_config(c->a, &ct->config, &context, e))
		return -1;
	return txn_put(c->t, key_make(c->a, KEY_CONTAINER, ct->account, ct->id), container_fields,
	               ct, e);
}

/* A task that could not even be started says more about its node than about its program. */
static struct strs failed_nodes(struct arena *a, const struct rollout *r, struct str template)
{
	struct strs nodes = { 0 };

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++)
		if (t->state == TASK_REJECTED && str_eq(t->template, template) &&
		    r->now_ns - t->changed.ns < REJECTION_NS && !strs_has(&nodes, t->node))
			strs_add(a, &nodes, t->node);
	return nodes;
}

void task_placement_of(struct arena *a, const struct rollout *r, const struct task *t,
                       struct str gone, struct task_placement *out)
{
	auto_map counts = { 0 };
	const struct task *previous = NULL; /* the slot's last task that had a node */

	*out = (struct task_placement){ .node = t->node,
		                        .failed = failed_nodes(a, r, t->template) };
	for (size_t i = 0; i < r->tasks.n && !t->node.n; i++) {
		const struct task *other = &r->tasks.v[i];
		size_t there;

		if (other->slot == t->slot && other->node.n &&
		    (!previous || other->serial > previous->serial)) {
			previous = other;
			out->previous = other->node;
		}
		if (t->reservation && other->dormant && other->slot != t->slot)
			strs_add(a, &out->copies, other->node);
		if (!other->container.n || task_has_ended(other) || str_eq(other->container, gone))
			continue;
		if (other->slot != t->slot && other->goal == GOAL_RUN)
			strs_add(a, &out->copies, other->node);
		if (!r->service->spec.max_per_node)
			continue;
		there = map_count(&counts, other->node) + 1;
		map_count_set(&counts, other->node, there);
		if ((int64_t)there == r->service->spec.max_per_node)
			strs_add(a, &out->full, other->node);
	}
	/* Once that task is gone, a replacement beside the volume is better than none. */
	if (previous && previous->makes_way && !(task_has_ended(previous) && t->refusals))
		strs_add(a, &out->full, previous->node);
	if (strs_has(&out->copies, out->previous))
		out->previous = STR_NONE;
}

/* A restart within a billed minute costs nothing more, as with a plain container. */
static int64_t restart_paid_until(struct command_env *c, const struct rollout *r,
                                  const struct task *t)
{
	const struct task *last = NULL;

	for (const struct task *old = r->tasks.v; t->attempt && old < r->tasks.v + r->tasks.n;
	     old++)
		if (old->serial < t->serial && old->slot == t->slot &&
		    (t->slot || str_eq(old->node, t->node)) &&
		    (!last || old->serial > last->serial))
			last = old;
	if (!last || !task_has_ended(last) || !str_eq(last->template, t->template))
		return 0;
	return last->retired ? last->paid_until.ns : ledger_paid_until(c, last->container);
}

static bool has_port(const struct rollout *r, const struct task *t, const struct container *ct)
{
	const struct service_spec *spec = &r->service->spec;

	return spec->ports.n || ct->config.exposed_ports.n || ct->task.probe_port ||
	       t->compose.expected.n || pairs_get(&spec->labels, STR(LABEL_HTTP_HOST)) ||
	       pairs_get(&ct->config.labels, STR(LABEL_HTTP_HOST));
}

static bool is_pinned(const struct rollout *r)
{
	size_t open = 0;

	for (size_t i = 0; i < r->node_count; i++)
		open += !r->nodes[i].excluded;
	return open < 2 && open < r->node_count;
}

/* Nobody can turn away from a worker that is cut off, so two copies would both act. The label stops
 * only what could be replaced, and a volume that fails over has rules of its own. */
static void worker_fence(struct arena *a, const struct rollout *r, const struct task *t,
                         struct container *ct)
{
	const struct service_spec *spec = &r->service->spec;
	struct container running = *ct;

	running.want = WANT_RUNNING;
	if (spec->compose && spec->mode == MODE_REPLICATED && spec->replicas == 1 &&
	    !spec->scale.max && !has_port(r, t, ct) && !is_pinned(r) &&
	    !container_follows_failover(&running) &&
	    !pairs_get(&ct->config.labels, STR(LABEL_ON_PARTITION)))
		pairs_set(a, &ct->config.labels, STR(LABEL_ON_PARTITION), STR("stop"));
}

/* On failure the caller undoes what was written. `t` is the task as it is afterwards. `woken` is
 * the dormant task that it continues, or NULL. */
static int start(struct command_env *c, const struct rollout *r, struct task *t, struct str gone,
                 const struct task *woken, struct err *e)
{
	struct command_env inner = *c;
	struct task_placement placement;
	struct container_create create;
	struct container ct = { 0 };
	struct role_tags tags = { 0 };
	struct str created;

	if (txn_get(c->t, c->a, role_tags_key(c->a, t->account, STR("services"), t->service),
	            role_tags_fields, &tags, e) < 0)
		return -1;
	task_placement_of(c->a, r, t, gone, &placement);
	inner.placement = &placement;
	inner.roles = tags.roles;
	if (prepare(c, r->service, t, &placement, &create, e) ||
	    author_check_task(c, &create.c, r->service->created.ns, &tags.roles, e) ||
	    task_pins_lift(c, r, t, &create.c, e) ||
	    (woken && dormant_volumes_inherit(c, woken, &create.c, e)) ||
	    command_nest(&inner, CMD_CONTAINER_CREATE, container_create_fields, &create, &created,
	                 e) ||
	    rec_decode(c->a, created, container_fields, &ct, e))
		return -1;
	worker_fence(c->a, r, t, &ct);
	if (complete(c, r->service, t, &ct, e) ||
	    (r->service->guarded && firewall_guard(c, &ct, true, e)))
		return -1;
	t->container = ct.id;
	t->node = ct.node;
	t->probed = ct.task.probe_port != 0;
	ct.want = t->reservation ? WANT_STOPPED : WANT_RUNNING; /* as it is about to be */
	t->anchored = !container_moves(&ct);
	if (t->reservation)
		return reservation_finish(c, t, &ct, e);
	if (task_save(c, t, e) || ledger_container_inherits(c, &ct, restart_paid_until(c, r, t), e))
		return -1;
	return command_nest(c, CMD_CONTAINER_START, by_id_fields, &(struct by_id){ ct.id }, NULL,
	                    e);
}

/* Returns 1 if the task has started, and 0 if it was refused. With `trial` nothing is kept, and the
 * container `gone` is taken to be removed. */
static int attempt(struct command_env *c, const struct rollout *r, struct task *t, bool trial,
                   struct str gone, const struct task *woken, struct err *why, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct container old = { 0 };
	struct task started = *t;
	bool works = !(gone.n &&
	               (container_load(c, gone, &old, why) || container_forget(c, &old, why))) &&
	             start(c, r, &started, gone, woken, why) == 0;

	if (works && !trial) {
		*t = started;
		return 1;
	}
	if (!works && (why->code == EINPROGRESS || c->t->broken))
		return err_set(e, why->code, "%s", why->msg);
	*c->event_n = events;
	return txn_undo(c->t, mark, e) ? -1 : works;
}

static struct str awaited_volume(struct command_env *c, const struct rollout *r,
                                 const struct task *t)
{
	const struct service *s = r->service;
	struct task_placement placement;
	struct container_create create;
	struct reach reach;
	struct err ignored;

	task_placement_of(c->a, r, t, STR_NONE, &placement);
	if (prepare(c, s, t, &placement, &create, &ignored))
		return STR_NONE;
	create.c.account = s->account;
	if (reach_read(command_state(c), &create.c, REACH_ELSEWHERE, &reach, &ignored))
		return STR_NONE;
	return reach.home_is_down ? reach.site->volume.name : STR_NONE;
}

static int refuse(struct command_env *c, const struct rollout *r, const struct rollout_step *step,
                  struct err *why, struct err *e)
{
	struct task *t = &r->tasks.v[step->task], former = *t;
	int rc;

	t->refusals++;
	t->error = arena_str(c->a, str_of(why->msg));
	/* The image of a version before the previous one may have been pruned. */
	if (why->code == ENOENT && !str_eq(t->template, r->service->spec.template))
		t->error = arena_printf(c->a, "%s; deploy a version that works", why->msg);
	t->not_before.ns = c->now_ns + MIN(t->refusals * NS_PER_SECOND, RETRY_MAX_NS);
	t->awaits = awaited_volume(c, r, t);
	former.template = step->former;
	rc = step->former.n ? attempt(c, r, &former, true, step->replaces, NULL, why, e) : 0;
	t->unfit = rc > 0;
	return rc < 0 ? -1 : 0;
}

int task_replacement_node(struct command_env *c, const struct rollout *r, const struct task *t,
                          struct str *node, struct err *e)
{
	struct task next = { .id = alloc_service_id(c),
		             .service = t->service,
		             .account = t->account,
		             .slot = t->slot,
		             .template = t->template };
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct err why;
	int rc = attempt(c, r, &next, false, t->container, NULL, &why, e);

	*node = next.node;
	*c->event_n = events;
	return rc < 0 ? -1 : txn_undo(c->t, mark, e);
}

/* Until a restore has brought its image back, every node would fail to start it. Forecasts do not
 * ask this, since a volume must be restored whether or not its service can run yet. */
static int content_check(struct command_env *c, const struct service *s, const struct task *t,
                         struct err *why)
{
	struct task_template template = { 0 };
	const struct container *ct = &template.container;

	if (template_get(c, s, t->template, &template, NULL) <= 0)
		return 0; /* the attempt says what is wrong */
	return restored_image_check_txn(c->t, s->account, ct->image_id, ct->config.image, why);
}

/* Whether the slot of `t` takes part in the move, and has had two failures since that began. */
static bool disturbs(const struct rollout *r, const struct task *t, const struct migration *m)
{
	bool is_global = mode_is_global(r->service->spec.mode), is_member = false;
	size_t failures = 0;

	for (const struct task *old = r->tasks.v; old < r->tasks.v + r->tasks.n; old++) {
		if (old->slot != t->slot || (is_global && !str_eq(old->node, t->node)) ||
		    !task_has_ended(old) || !old->container.n)
			continue;
		is_member |= pairs_get(&m->containers, old->container) != NULL;
		failures += old->changed.ns >= m->created.ns;
	}
	return is_member && failures >= 2;
}

/* A move starts again with each new container of its volumes. So a task that keeps failing waits
 * for it, or nothing could leave the full disk that may be the cause. */
static int moves_check(struct command_env *c, const struct rollout *r, const struct task *t,
                       struct err *why)
{
	auto_scan moves = scan_readable(c, key_prefix(c->a, KEY_MIGRATION, t->account),
	                                migration_fields, NULL);
	struct migration m;

	while (t->attempt >= 2 && SCAN_NEXT(&moves, &m))
		if (migration_is_pending(&m) && str_is(m.state, "running") && disturbs(r, t, &m))
			return err_set(
				why, EBUSY,
				"it keeps failing, so it waits until %.*s has moved to node %.*s",
				STR_ARG(m.name), STR_ARG(m.target_name));
	return 0;
}

/* The task that a suspension has stopped runs again. On failure the caller undoes it. */
static int resume(struct command_env *c, struct task *t, struct container *ct, struct err *e)
{
	if (ct->held)
		return err_set(e, EBUSY, "it waits until container %.*s has moved",
		               STR_ARG(ct->name));
	t->goal = GOAL_RUN;
	t->state = TASK_PREPARING;
	t->changed.ns = c->now_ns;
	t->draining.ns = t->exit_code = 0;
	t->dormant = t->signalled = t->faulty = t->log_complete = false;
	ct->task.dormant = ct->task.held = false;
	if (task_save_and_wake(c, t, e))
		return -1;
	return place_reachable(c, ct, e) ?: container_wish_start(c, ct, e);
}

/* A dormant task that has kept its files goes on in place of the pending one, which waits for as
 * long as that is refused. Returns 1 if that settles the step, 0 or -1. */
static int resumption_try(struct command_env *c, const struct rollout *r,
                          const struct rollout_step *step, struct err *e)
{
	struct task *pending = &r->tasks.v[step->task], resumed = *step->dormant;
	struct str key = task_key(c->a, pending->account, pending->service, pending->id);
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct container ct = { 0 };
	struct err why;

	if (resumed.retired || !task_has_ended(&resumed))
		return 0;
	if (container_load(c, resumed.container, &ct, e))
		return -1;
	if (!step->wakes || !task_keeps_files(command_state(c), &ct))
		return task_retire(c, step->dormant, &ct, e);
	if (resume(c, &resumed, &ct, &why) == 0)
		return txn_del(c->t, key, e) ?: 1;
	if (why.code == EINPROGRESS || c->t->broken)
		return err_set(e, why.code, "%s", why.msg);
	*c->event_n = events;
	if (txn_undo(c->t, mark, e) || refuse(c, r, step, &why, e))
		return -1;
	return task_save_and_wake(c, pending, e) ?: 1;
}

int task_launch(struct command_env *c, const struct rollout *r, const struct rollout_step *step,
                struct err *e)
{
	struct task *t = &r->tasks.v[step->task];
	const struct task *woken = step->wakes ? step->dormant : NULL;
	struct err why = { 0 };
	int rc;

	t->unfit = false;
	t->awaits = t->error = STR_NONE;
	if (!t->reservation &&
	    (content_check(c, r->service, t, &why) || moves_check(c, r, t, &why))) {
		t->fits = false;
		return refuse(c, r, step, &why, e) ?: task_save_and_wake(c, t, e);
	}
	rc = step->may_start && step->dormant ? resumption_try(c, r, step, e) : 0;
	if (rc)
		return MIN(rc, 0);
	rc = step->may_start ? attempt(c, r, t, false, STR_NONE, woken, &why, e) : 0;
	if (rc < 0)
		return -1;
	if (rc)
		return step->dormant ? dormant_release(c, step->dormant, step->wakes, e) : 0;
	rc = step->replaces.n ? attempt(c, r, t, true, step->replaces, NULL, &why, e) : 0;
	t->fits = rc > 0;
	if (rc < 0 || (!t->fits && refuse(c, r, step, &why, e)))
		return -1;
	return task_save_and_wake(c, t, e);
}

/* The container is no task, so the planner leaves it alone. It takes the names of the first slot,
 * and the revisions of the secrets that the service has. */
COMMAND(cmd_service_run)
{
	const struct service_put *q = in;
	struct container_create create = { .c = q->template.container };
	struct task t = { .id = alloc_service_id(c) };
	struct task_placement placement = { 0 };
	struct task_template template = { 0 };
	struct command_env inner = *c;
	struct placeholder_values v;
	struct container ct = { 0 };
	struct service s = { 0 };

	if (service_load(c, q->id, &s, e) || template_get(c, &s, s.spec.template, &template, e) < 0)
		return -1;
	if (s.version != q->version)
		return err_set(e, EBUSY, "service %.*s has just changed; try again",
		               STR_ARG(s.spec.name));
	if (service_first_slot(c, &s, &t, &placement, e) || values_of(c, &s, &t, t.node, &v, e) ||
	    volumes_name(c, &v, &placement, &create.c, e))
		return -1;
	inner.placement = &placement;
	create.name = arena_printf(c->a, "%.*s.run.%.*s", STR_ARG(s.spec.name), STR_ARG(t.id));
	create.c.task.service = s.id;
	create.c.secrets = template.container.secrets;
	pairs_set(c->a, &create.c.config.labels, STR(LABEL_SERVICE_NAME), s.spec.name);
	if (command_nest(&inner, CMD_CONTAINER_CREATE, container_create_fields, &create, result,
	                 e) ||
	    rec_decode(c->a, *result, container_fields, &ct, e))
		return -1;
	return complete(c, &s, &t, &ct, e);
}
