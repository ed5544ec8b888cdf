#include "docker/compose_events.h"

#include "base/cond.h"
#include "store/service/service.h"

#include <stdio.h>

#define MARKS_MAX   64 /* the oldest is evicted */
#define MARK_TTL_MS 10000

struct mark {
	char project[160]; /* LOGIN/NAME */
	int64_t revision, expires_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct mark marks[MARKS_MAX];

bool client_is_compose(struct req *r)
{
	return str_starts(req_header(r, "User-Agent"), STR("compose/"));
}

static struct mark mark_for(struct req *r, struct str project)
{
	struct mark m = { 0 };

	snprintf(m.project, sizeof m.project, "%.*s/%.*s", STR_ARG(who(r)->login),
	         STR_ARG(project));
	return m;
}

/* The project's slot, or else the oldest. */
static struct mark *slot_for(const struct mark *m)
{
	struct mark *oldest = marks;

	for (struct mark *slot = marks; slot < marks + MARKS_MAX; slot++) {
		if (strcmp(slot->project, m->project) == 0)
			return slot;
		if (slot->expires_ms < oldest->expires_ms)
			oldest = slot;
	}
	return oldest;
}

void compose_events_attached(struct req *r, const struct container *c)
{
	const struct str *project = pairs_get(&c->config.labels, STR(LABEL_COMPOSE_PROJECT));
	struct str one_off = pairs_value(&c->config.labels, LABEL_COMPOSE_ONEOFF);
	struct mark m;

	if (!project || !client_is_compose(r) || str_is(one_off, "True"))
		return;
	m = mark_for(r, *project);
	m.revision = view_newest(api_of(r)->view);
	m.expires_ms = clock_mono_ms() + MARK_TTL_MS;
	LOCK_GUARD(&lock);
	*slot_for(&m) = m;
}

static struct mark take_mark(struct req *r, struct str project)
{
	struct mark m = mark_for(r, project), *slot;

	LOCK_GUARD(&lock);
	slot = slot_for(&m);
	if (strcmp(slot->project, m.project) == 0) {
		m = *slot;
		*slot = (struct mark){ 0 };
	}
	return m;
}

int64_t compose_events_begin(struct req *r, const struct strs *labels, int64_t now)
{
	if (!labels || !client_is_compose(r))
		return now;
	for (size_t i = 0; i < labels->n; i++) {
		struct str name, project;

		if (str_cut(labels->v[i], '=', &name, &project) &&
		    str_is(name, LABEL_COMPOSE_PROJECT)) {
			struct mark m = take_mark(r, project);

			return clock_mono_ms() < m.expires_ms ? m.revision : now;
		}
	}
	return now;
}
