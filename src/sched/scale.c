#include "sched/scale.h"

#include "base/clock.h"
#include "codec/text.h"

#include <errno.h>
#include <sys/param.h>

/* The gap between these two keeps a steady load from moving the number back and forth. */
#define GROW_ABOVE   110 /* percent of what the tasks are meant to take */
#define SHRINK_BELOW 80  /* percent of what fewer tasks would be meant to take */

static int number_parse(struct str text, int64_t least, int64_t most, int64_t *out, struct err *e)
{
	if (str_to_i64(text, out) && *out >= least && *out <= most)
		return 0;
	return err_set(e, EINVAL, "give a number from %lld to %lld", (long long)least,
	               (long long)most);
}

static int label_parse(struct str name, struct str value, struct scale_policy *out, struct err *e)
{
	value = text_value(value);
	if (str_is(name, "min"))
		return number_parse(value, 0, SERVICE_REPLICAS_MAX, &out->min, e);
	if (str_is(name, "max"))
		return number_parse(value, 1, SERVICE_REPLICAS_MAX, &out->max, e);
	if (str_is(name, "requests"))
		return number_parse(value, 1, 100000, &out->requests, e);
	if (!str_is(name, "idle"))
		return err_set(e, EINVAL, "there are only min, max, requests and idle");
	if (clock_parse_span(value, &out->idle_ns) && out->idle_ns >= NS_PER_SECOND &&
	    out->idle_ns <= 30 * NS_PER_DAY)
		return 0;
	return err_set(e, EINVAL, "give a time from 1s to 30d, such as 15m");
}

int scale_label_check(struct arena *a, struct pair label, struct err *e)
{
	struct scale_policy policy;

	(void)a;
	return label_parse(str_drop(label.key, STR(LABEL_SCALE).n), label.val, &policy, e);
}

int scale_policy_parse(const struct pairs *labels, struct scale_policy *out, struct err *e)
{
	struct scale_policy p = { .min = 1, .idle_ns = 15 * NS_PER_MINUTE };
	bool any = false;

	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++) {
		if (!str_starts(l->key, STR(LABEL_SCALE)))
			continue;
		any = true;
		if (label_parse(str_drop(l->key, STR(LABEL_SCALE).n), l->val, &p, e))
			return err_wrap(e, "label %.*s", STR_ARG(str_head(l->key, 80)));
	}
	if (!p.max && !p.min) /* It only sleeps and wakes. */
		p.max = 1;
	if (any && p.max < MAX(p.min, 1))
		return err_set(e, EINVAL,
		               "label " LABEL_SCALE "max is missing, or less than " LABEL_SCALE
		               "min");
	*out = any ? p : (struct scale_policy){ 0 };
	return 0;
}

/* Keeps `since` at the time when `holds` became true. Returns when it will have held for `span_ns`.
 * The clock of an earlier leader may have been ahead. */
static int64_t lasted_at(struct field_time *since, bool holds, int64_t span_ns, int64_t now_ns)
{
	if (!holds) {
		since->ns = 0;
		return INT64_MAX;
	}
	if (!since->ns || since->ns > now_ns)
		since->ns = now_ns;
	return since->ns + span_ns;
}

/* A service whose tasks fail does not sleep, so that it remains a problem. One that lacks tasks
 * does not grow, since its requests queue only until those are there. An update needs a task to
 * judge. */
int64_t scale_plan(struct service *s, struct service_load load, int64_t serving, int64_t now_ns)
{
	const struct scale_policy *p = &s->spec.scale;
	const bool is_needed = load.active || s->status.state == UPDATE_RUNNING;
	int64_t n = MIN(MAX(s->spec.replicas, MAX(p->min, is_needed)), p->max);
	int64_t fewer = MAX(n - MAX(n / 4, 1), MAX(p->min, 1));
	bool idle = !p->min && n && serving && !is_needed;
	bool calm = fewer < n && load.percent <= SHRINK_BELOW * fewer;
	int64_t sleep_ns = lasted_at(&s->idle_since, idle, p->idle_ns, now_ns);
	int64_t shrink_ns = lasted_at(&s->calm_since, calm, p->idle_ns / 3, now_ns);

	s->spec.replicas = n;
	if (n && serving >= n && n < p->max && load.percent > GROW_ABOVE * n)
		s->spec.replicas = MIN((load.percent + 99) / 100, p->max);
	else if (now_ns >= sleep_ns)
		s->spec.replicas = 0;
	else if (now_ns >= shrink_ns)
		s->spec.replicas = fewer;
	if (s->spec.replicas == n)
		return idle || calm ? MIN(sleep_ns, shrink_ns) : 0;
	s->calm_since.ns = 0;
	return now_ns;
}
