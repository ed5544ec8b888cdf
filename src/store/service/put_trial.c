#include "store/service/put_trial.h"

#include "codec/rec.h"
#include "model/project/compose_rules.h"
#include "sched/limits.h"
#include "sched/rollout.h"
#include "store/cmd.h"
#include "store/project/read.h"
#include "store/trial.h"
#include "store/volume/places.h"

#include <errno.h>

#define EMPTY_IMAGE "sha256:0000000000000000000000000000000000000000000000000000000000000000"

static int run(struct command_env *c, int cmd, struct str payload, struct str *result,
               struct err *e)
{
	while (command_run(c, cmd, payload, result, e))
		if (e->code != EINPROGRESS)
			return -1;
	return 0;
}

static int run_as_sender(struct command_env *c, const struct put_trial *q, int cmd,
                         struct str payload, struct str *result, struct err *e)
{
	struct user_command user = q->user;
	struct command_env sender = *c;

	sender.from_node = false;
	sender.operator_ = q->operator_;
	sender.actor = q->actor;
	if (!user.user.n)
		return run(&sender, cmd, payload, result, e);
	user.cmd = (uint32_t)cmd;
	user.payload = payload;
	return run(&sender, CMD_AS_USER, rec_encode_arena(c->a, user_command_fields, &user), result,
	           e);
}

static void labels_drop(struct pairs *labels, struct str one, struct str other)
{
	size_t kept = 0;

	for (size_t i = 0; i < labels->n; i++)
		if (!str_eq(labels->v[i].key, one) && !str_eq(labels->v[i].key, other))
			labels->v[kept++] = labels->v[i];
	labels->n = kept;
}

/* Its subnet is not the file's, so no fixed address can be tried in it. */
static int network_make_up(struct command_env *c, struct service_spec *spec, struct network *n,
                           struct err *e)
{
	struct str made;

	labels_drop(&spec->labels, key_join(c->a, STR(LABEL_DEPLOY_IPV4), n->name),
	            key_join(c->a, STR(LABEL_DEPLOY_IPV6), n->name));
	pairs_add(c->a, &n->labels, STR(LABEL_STACK), labels_project(&spec->labels));
	pairs_add(c->a, &n->labels, STR(LABEL_OFFLINE), STR(""));
	if (run(c, CMD_NETWORK_CREATE, rec_encode_arena(c->a, network_fields, n), &made, e))
		return -1;
	*n = (struct network){ 0 };
	return rec_decode(c->a, made, network_fields, n, e);
}

static int networks_join(struct command_env *c, struct service_put *put, struct err *e)
{
	struct service_networks *all = &put->spec.networks;
	struct container *ct = &put->template.container;

	if (all->n)
		ct->endpoints = (struct endpoints_settings){ 0 };
	for (struct service_network *on = all->v; on < all->v + all->n; on++) {
		struct network n = { 0 };
		struct err absent;

		if (network_find(c, c->account, on->id, &n, &absent)) {
			n = (struct network){ .name = on->id };
			if (network_make_up(c, &put->spec, &n, e))
				return -1;
		}
		on->id = n.id;
		ct->host.network_mode = all->v->id;
		ARENA_APPEND(c->a, &ct->endpoints,
		             (struct endpoint_settings){ .network = n.id, .aliases = on->aliases });
	}
	return 0;
}

static int prerequisites_make(struct command_env *c, struct service_put *put, struct err *e)
{
	const struct image image = { .id = STR(EMPTY_IMAGE), .account = c->account };
	struct project_record p;

	if (project_get(command_state(c), c->account, service_project(&put->spec), &p, e) < 0)
		return -1;
	p.copy_of.filled = p.has_volume = true;
	p.lock_holder = STR("trial"); /* as in the deploy, which alone gives a copy host names */
	p.lock_renewed.ns = c->now_ns;
	if (p.copy_of.project.n &&
	    txn_put(c->t, project_key(c->a, c->account, p.name), project_record_fields, &p, e))
		return -1;
	if (put->template.container.image_id.n)
		return 0;
	put->template.container.image_id = image.id;
	return txn_put(c->t, key_make(c->a, KEY_IMAGE, c->account, image.id), image_fields, &image,
	               e);
}

/* The planner may wait a moment before it replaces a task. A task keeps only the text of its
 * refusal, and those of sched/limits.c begin with the account. */
static int limit_find(struct command_env *c, struct str service, struct str *out, struct err *e)
{
	struct str start = arena_printf(c->a, "account %.*s ", STR_ARG(c->account)), ignored;
	struct account account = { 0 };
	struct tasks all = { 0 };

	if (account_get(c, c->account, &account, e) < 0)
		return -1;
	if (!limits_any(&account.limits))
		return 0;
	c->now_ns += PROBE_PATIENCE_NS;
	if (run(c, CMD_SERVICE_STEP,
	        rec_encode_arena(c->a, by_id_fields, &(struct by_id){ service }), &ignored, e) ||
	    record_list(c, key_prefix(c->a, KEY_TASK, c->account, service), task_fields,
	                sizeof *all.v, &all, e))
		return -1;
	for (const struct task *t = all.v; t < all.v + all.n; t++)
		if (task_is_about_to_start(t) && !t->fits && str_starts(t->error, start))
			*out = t->error;
	return 0;
}

int service_put_try(struct view_txn *view, struct arena *a, int64_t now_ns, struct put_trial *q,
                    struct err *e)
{
	auto_trial *trial = trial_new(view, now_ns, e);
	struct service_stored done = { 0 };
	struct command_env c;
	struct str result;

	if (!trial)
		return -1;
	c = trial_env(trial, a, q->account);
	if (prerequisites_make(&c, &q->put, e) || networks_join(&c, &q->put, e))
		return -1;
	if (q->in_the_way.n &&
	    run_as_sender(&c, q, CMD_SERVICE_REMOVE,
	                  rec_encode_arena(a, by_id_fields, &(struct by_id){ q->in_the_way }),
	                  &result, e))
		return -1;
	if (run_as_sender(&c, q, CMD_SERVICE_PUT, rec_encode_arena(a, service_put_fields, &q->put),
	                  &result, e) ||
	    rec_decode(a, result, service_stored_fields, &done, e))
		return -1;
	return limit_find(&c, done.id, &q->limit, e);
}
