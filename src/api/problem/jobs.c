/* Jobs whose runs fail, or do not begin when their schedule says. */
#include "api/problem/list.h"

#include "api/service/services.h"
#include "model/project/project.h"
#include "sched/cron.h"
#include "sched/job_run.h"
#include "sched/rerun.h"

#include <sys/param.h>

#define TURNS_AHEAD 8 /* enough to get past a weekend */

static struct str span_text(struct arena *a, int64_t ns)
{
	int64_t seconds = MAX(ns / NS_PER_SECOND, 1);

	if (seconds % 3600 == 0)
		return arena_printf(a, "%lldh", (long long)seconds / 3600);
	if (seconds % 60 == 0)
		return arena_printf(a, "%lldm", (long long)seconds / 60);
	return arena_printf(a, "%llds", (long long)seconds);
}

/* The time that the present run had until the next turn. One that began late or by hand may have
 * had next to none, so it is at least the schedule's shortest interval. */
static int64_t timeout_to_advise(const struct service *s)
{
	int64_t shortest_ns = INT64_MAX, turn_ns = s->run.next.ns, then_ns;
	int64_t room_ns = s->run.next.ns - s->run.began.ns + NS_PER_SECOND / 2;
	struct cron cron;

	if (cron_parse(s->spec.schedule, s->spec.zone, &cron, NULL))
		return room_ns;
	for (int i = 0; i < TURNS_AHEAD && (then_ns = cron_next(&cron, turn_ns)); i++) {
		shortest_ns = MIN(shortest_ns, then_ns - turn_ns);
		turn_ns = then_ns;
	}
	return shortest_ns == INT64_MAX ? room_ns : MAX(room_ns, shortest_ns);
}

/* The time of the next run stays in the past for as long as that run cannot begin. */
static void missed_turn_report(struct problem_search *q, struct problem p, const struct service *s)
{
	long long late_minutes = (q->now_ns - s->run.next.ns) / NS_PER_MINUTE;
	bool is_stopping = job_deadline(s) && q->now_ns >= job_deadline(s);
	struct str name = s->spec.name, cause;

	if (!job_run_is_open(&s->run))
		cause = STR("the leader has not begun it; an operator finds the cause in `triton "
		            "log`");
	else if (is_stopping)
		cause = arena_printf(
			q->a,
			"the run before it has timed out, but has not stopped yet; see "
			"`docker service ps %.*s`",
			STR_ARG(name));
	else
		cause = arena_printf(q->a,
		                     "the run before it has not ended; see `docker service logs "
		                     "%.*s`, and limit its runs with `docker service update -d "
		                     "--label-add " LABEL_RUN_TIMEOUT "=%s %.*s`",
		                     STR_ARG(name), span_text(q->a, timeout_to_advise(s)).p,
		                     STR_ARG(name));
	problem_reportf(q, p, "the job has missed its turn by %lld minute%s: %.*s", late_minutes,
	                late_minutes == 1 ? "" : "s", STR_ARG(cause));
}

static int overdue_report(struct problem_search *q, struct problem p, const struct service *s,
                          struct err *e)
{
	struct str volume = s->rerun.volume;
	struct str data =
		volume.n ? arena_printf(q->a, "volume %.*s", STR_ARG(volume)) : STR("the project");
	struct service_progress progress;

	if (service_progress_read(q->t, q->a, s, &progress, e))
		return -1;
	p.level = PROBLEM_CRITICAL;
	p.wait = WAIT_NONE;
	problem_reportf(
		q, p,
		"%s has other data now, and this migration has not succeeded since: %.*s. The "
		"services that wait for it stay down. It is tried again by "
		"itself; see `docker service logs %.*s`, and mend the cause, deploy a "
		"version that works, or restore a snapshot of `triton project show %.*s`",
		data.p, STR_ARG(progress.message), STR_ARG(s->spec.name),
		STR_ARG(service_project(&s->spec)));
	return 0;
}

int check_job_run(struct problem_search *q, const void *record, struct err *e)
{
	const struct service *s = record;
	struct problem p = { .account = s->account, .kind = STR("service"), .name = s->spec.name };

	if (s->removed)
		return 0;
	if (rerun_is_due(s) && s->rerun.overdue)
		return overdue_report(q, p, s, e);
	if (s->spec.schedule.n && s->run.next.ns &&
	    q->now_ns - s->run.next.ns > PROBLEM_PATIENCE_NS) {
		missed_turn_report(q, p, s);
	} else if (s->run.error.n) {
		p.wait = s->run.state == RUN_FAILED ? WAIT_NONE : WAIT_USUAL;
		problem_reportf(
			q, p,
			str_is(s->account, OPERATOR_ACCOUNT)
				? "the job has failed: %.*s; see `triton service logs %.*s "
				  "--act-as " OPERATOR_ACCOUNT "`"
				: "the job has failed: %.*s; see `docker service logs %.*s`",
			STR_ARG(s->run.error), STR_ARG(s->spec.name));
	}
	return 0;
}
