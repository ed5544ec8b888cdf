/* The labels that give a job its schedule. */
#include "api/service/services.h"

#include "base/clock.h"
#include "codec/text.h"
#include "sched/cron.h"

#include <errno.h>

#define SHOWN(s)         STR_ARG(str_head(s, 64))
#define TIMEOUT_MAX_DAYS 366

/* In a stack file the labels are easily put on the container, so they count there too. */
static const struct str *label_of(const struct service_request *q, const char *key)
{
	return pairs_get(&q->spec.labels, str_of(key))
	               ?: pairs_get(&q->create.config.labels, str_of(key));
}

/* Kubernetes and swarm-cronjob let the zone precede the schedule. */
static int zone_prefix_take(struct service_spec *spec, struct err *e)
{
	struct str first, rest, key, zone;

	str_cut(str_trim(spec->schedule), ' ', &first, &rest);
	if (!str_cut(first, '=', &key, &zone) || !(str_is(key, "CRON_TZ") || str_is(key, "TZ")))
		return 0;
	if (spec->zone.n && !str_eq(spec->zone, zone))
		return err_set(e, EINVAL,
		               "label " LABEL_SCHEDULE_ZONE " names another zone; give one");
	spec->zone = zone;
	spec->schedule = str_trim(rest);
	return 0;
}

static int timeout_parse(struct str text, int64_t *ns, struct err *e)
{
	if (clock_parse_span(text_value(text), ns) && *ns >= NS_PER_SECOND &&
	    *ns <= TIMEOUT_MAX_DAYS * NS_PER_DAY)
		return 0;
	return err_set(e, EINVAL, "it is \"%.*s\"; give a time from 1s to %dd, such as 30m",
	               SHOWN(text), TIMEOUT_MAX_DAYS);
}

static int schedule_parse(struct service_spec *spec, struct cron *out, struct err *e)
{
	struct str given = text_value(spec->schedule);

	spec->schedule = given;
	spec->zone = text_value(spec->zone);
	if (zone_prefix_take(spec, e) || cron_parse(spec->schedule, spec->zone, out, e))
		return err_wrap(e, "\"%.*s\"", STR_ARG(str_head(given, 40)));
	return 0;
}

int schedule_label_check(struct arena *a, struct pair label, struct err *e)
{
	struct service_spec spec = { .schedule = label.val };
	struct cron cron;

	(void)a;
	if (str_is(label.key, LABEL_RUN_TIMEOUT))
		return timeout_parse(label.val, &spec.timeout_ns, e);
	if (str_is(label.key, LABEL_SCHEDULE_ZONE))
		return cron_parse(STR("@daily"), text_value(label.val), &cron, e);
	return schedule_parse(&spec, &cron, e);
}

int service_schedule_read(struct service_request *q, struct err *e)
{
	const struct str *text = label_of(q, LABEL_SCHEDULE);
	const struct str *zone = label_of(q, LABEL_SCHEDULE_ZONE);
	const struct str *timeout = label_of(q, LABEL_RUN_TIMEOUT);
	struct cron cron;

	if (!text && (zone || timeout))
		return err_set(e, EINVAL, "label %s needs " LABEL_SCHEDULE,
		               zone ? LABEL_SCHEDULE_ZONE : LABEL_RUN_TIMEOUT);
	if (!text)
		return 0;
	if (!mode_is_job(q->spec.mode))
		return err_set(e, EINVAL,
		               "label " LABEL_SCHEDULE
		               " needs the mode replicated-job or global-job");
	q->spec.schedule = *text;
	q->spec.zone = zone ? *zone : STR_NONE;
	if (schedule_parse(&q->spec, &cron, e))
		return err_wrap(e, "label " LABEL_SCHEDULE);
	if (timeout && timeout_parse(*timeout, &q->spec.timeout_ns, e))
		return err_wrap(e, "label " LABEL_RUN_TIMEOUT);
	return 0;
}
