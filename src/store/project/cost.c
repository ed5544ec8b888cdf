#include "store/project/cost.h"

#include "base/clock.h"
#include "base/find.h"
#include "billing/money.h"
#include "codec/rec.h"
#include "model/billing/package.h"
#include "sched/limits.h"
#include "store/container/booking.h"
#include "store/project/read.h"
#include "store/record.h"
#include "store/service/service.h"
#include "store/service/task.h"
#include "store/volume/places.h"

#include <errno.h>
#include <sys/param.h>

const struct field project_cost_fields[] = {
	FIELD(0, project_cost, least, "least", FIELD_OMIT_EMPTY),
	FIELD(0, project_cost, most, "most", FIELD_OMIT_EMPTY),
	FIELD(0, project_cost, currency, "currency", FIELD_OMIT_EMPTY),
	FIELD(0, project_cost, has_jobs, "has_jobs", FIELD_OMIT_EMPTY),
	FIELD(0, project_cost, refusal, "refusal", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct forecast {
	struct command_env *c;
	const struct layout_request *q;
	struct stack_members present;
	struct currency currency;
	struct limits held, others; /* by the account now; of that, outside the project */
	struct limits wanted, job;  /* by the services; by the largest job that the deploy runs */
	struct str job_name;
	struct pairs packages; /* service's id -> that of its running tasks */
	int64_t least, most;
	bool has_jobs;
};

static void hold(struct limits *sum, int64_t count, int64_t memory)
{
	sum->containers += count;
	sum->memory += count * memory;
}

/* The deploy takes over from the containers that `docker compose` has made for the project. */
static int holdings_read(struct forecast *f, struct err *e)
{
	struct command_env *c = f->c;
	auto_scan all =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		const struct stack_member *of = FIND_BY(&f->present, service.id, ct.task.service);

		if (ct.task.retired || ct.booking.own)
			continue;
		hold(&f->held, 1, limits_memory_of(&ct));
		if (of)
			pairs_set(c->a, &f->packages, of->service.id,
			          arena_str(c->a, ct.resources.package));
		else if (!str_eq(pairs_value(&ct.config.labels, LABEL_COMPOSE_PROJECT),
		                 f->q->project))
			hold(&f->others, 1, limits_memory_of(&ct));
	}
	return all.rc;
}

static int amount_add(struct forecast *f, struct str package, int64_t tasks, int64_t *sum,
                      struct err *e)
{
	struct command_env *c = f->c;
	struct price_history history = { 0 };
	const struct price *price;
	int64_t amount;

	if (txn_get(c->t, c->a, key_make(c->a, KEY_PRICES, package), price_history_fields, &history,
	            e) < 0)
		return -1;
	if ((price = price_on(&history, c->now_ns / NS_PER_DAY)) &&
	    (!amount_of(tasks * HOURS_PER_MONTH * 60, price->running, f->currency.decimals,
	                &amount) ||
	     __builtin_add_overflow(*sum, amount, sum)))
		return err_set(e, EOVERFLOW, "the cost of %.*s is too large to be shown",
		               STR_ARG(f->q->project));
	return 0;
}

/* A service for which no package fits is left out, since the deploy refuses it anyway. */
static int service_add(struct forecast *f, const struct layout_service *it, struct err *e)
{
	const struct service_spec *spec = &it->spec;
	const struct stack_member *present = FIND_BY(&f->present, service.spec.name, spec->name);
	const struct str *running = present ? pairs_get(&f->packages, present->service.id) : NULL;
	int64_t tasks = spec->scale.max ? spec->scale.min : spec->replicas;
	struct command_env *c = f->c;
	struct container ct = { 0 };
	struct err unfit;

	rec_copy(c->a, container_fields, &ct, &it->template);
	ct.account = c->account;
	ct.task = (struct container_task){ .service = present ? present->service.id : spec->name };
	if (it->stays && running)
		pairs_set(c->a, &ct.config.labels, STR(PACKAGE_LABEL), *running);
	if (container_resources(c, &ct, &ct.resources, &unfit) || booking_size(c, &ct, &unfit))
		return 0;
	if (mode_is_job(spec->mode)) {
		f->has_jobs = true;
		if (!it->stays && !spec->schedule.n && limits_memory_of(&ct) > f->job.memory) {
			f->job = (struct limits){ 1, .memory = limits_memory_of(&ct) };
			f->job_name = spec->name;
		}
		return 0;
	}
	if (mode_is_global(spec->mode) && global_task_count(c, spec, &ct, &tasks, e))
		return -1;
	hold(&f->wanted, tasks, limits_memory_of(&ct));
	return amount_add(f, ct.resources.package, tasks, &f->least, e)
	               ?: amount_add(f, ct.resources.package, MAX(tasks, spec->scale.max), &f->most,
	                             e);
}

static bool exceeds(int64_t limit, int64_t before, int64_t after)
{
	return limit && after > MAX(limit, before);
}

/* An update that lacks room stops the old task first, but a migration runs beside them all. */
static struct str refusal_of(const struct forecast *f, const struct limits *limit)
{
	struct arena *a = f->c->a;
	struct limits need = f->others;
	struct str what = f->q->project;

	need.containers += f->wanted.containers;
	need.memory += f->wanted.memory;
	for (int with_job = 0; with_job <= f->job.containers; with_job++) {
		if (exceeds(limit->containers, f->held.containers, need.containers))
			return arena_printf(a,
			                    "with %.*s, account %.*s would have %lld containers, "
			                    "and its limit is %lld; "
			                    "use fewer replicas, remove other containers, or ask "
			                    "the operator for more",
			                    STR_ARG(what), STR_ARG(f->c->account),
			                    (long long)need.containers,
			                    (long long)limit->containers);
		if (exceeds(limit->memory, f->held.memory, need.memory))
			return arena_printf(a,
			                    "with %.*s, account %.*s would have %lld MiB of "
			                    "memory, and its limit is %lld MiB; "
			                    "give the services a smaller `mem_limit`, stop other "
			                    "containers, or ask the operator for more",
			                    STR_ARG(what), STR_ARG(f->c->account),
			                    (long long)need.memory >> 20,
			                    (long long)limit->memory >> 20);
		need.containers = MIN(need.containers, f->held.containers) + f->job.containers;
		need.memory = MIN(need.memory, f->held.memory) + f->job.memory;
		what = arena_printf(a, "the job %.*s beside what runs", STR_ARG(f->job_name));
	}
	return STR_NONE;
}

int cost_foresee(struct trial *t, struct arena *a, const struct layout_request *q,
                 struct project_cost *out, struct err *e)
{
	struct command_env c = trial_env(t, a, q->account);
	struct forecast f = { &c, .q = q };
	struct billing billing = { 0 };
	struct account owner = { 0 };

	c.placement = &(struct task_placement){ 0 };
	if (account_get(&c, q->account, &owner, e) < 0 ||
	    txn_get(c.t, a, STR(KEY_BILLING), billing_fields, &billing, e) < 0 ||
	    stack_members_read(command_state(&c), q->account, q->project, &f.present, e) ||
	    holdings_read(&f, e))
		return -1;
	f.currency = currency_on(&billing, c.now_ns / NS_PER_DAY);
	for (size_t i = 0; i < q->services.n; i++)
		if (service_add(&f, &q->services.v[i], e))
			return -1;
	*out = (struct project_cost){ .has_jobs = f.has_jobs,
		                      .refusal = refusal_of(&f, &owner.limits) };
	if (f.most) {
		out->least = amount_format(a, f.least, f.currency.decimals);
		out->most = amount_format(a, f.most, f.currency.decimals);
		out->currency = f.currency.code;
	}
	return 0;
}
