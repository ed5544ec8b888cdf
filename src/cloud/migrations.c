/* Migrations of machines. One migration may carry several, and is listed for each. */
#include "cloud/machine.h"

#include "api/volume/migrations.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "sched/rules.h"

#include <errno.h>

#define BEGIN_WAIT_MS 15000

struct progress_view {
	struct str type, phase, state, message;
	int64_t current_progress, total_progress, duration_ms;
	struct field_time started_timestamp, finished_timestamp;
};

struct migration_view {
	struct str machine, phase, state, error;
	bool automatic;
	struct field_time created_timestamp, finished_timestamp;
	int64_t duration_ms;
	LIST_OF(struct progress_view) progress_history;
};

static const struct field progress_view_fields[] = {
	FIELD(1, progress_view, type, "type", 0),
	FIELD(2, progress_view, phase, "phase", 0),
	FIELD(3, progress_view, state, "state", 0),
	FIELD(4, progress_view, message, "message", 0),
	FIELD(5, progress_view, current_progress, "current_progress", 0),
	FIELD(6, progress_view, total_progress, "total_progress", 0),
	FIELD(7, progress_view, duration_ms, "duration_ms", 0),
	FIELD(8, progress_view, started_timestamp, "started_timestamp", FIELD_OMIT_EMPTY),
	FIELD(9, progress_view, finished_timestamp, "finished_timestamp", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field migration_view_fields[] = {
	FIELD(1, migration_view, machine, "machine", 0),
	FIELD(2, migration_view, phase, "phase", 0),
	FIELD(3, migration_view, state, "state", 0),
	FIELD(4, migration_view, error, "error", FIELD_OMIT_EMPTY),
	FIELD(5, migration_view, automatic, "automatic", 0),
	FIELD(6, migration_view, created_timestamp, "created_timestamp", FIELD_OMIT_EMPTY),
	FIELD(7, migration_view, finished_timestamp, "finished_timestamp", FIELD_OMIT_EMPTY),
	FIELD(8, migration_view, duration_ms, "duration_ms", 0),
	FIELD_LIST(9, migration_view, progress_history, "progress_history", 0, progress_view_fields,
	           struct progress_view),
	FIELD_END,
};

static struct str message_of(struct str phase)
{
	return str_of(str_is(phase, "begin")  ? "preparing the target"
	              : str_is(phase, "sync") ? "copying files"
	                                      : "switching to the target");
}

static struct migration_view view_of(struct arena *a, const struct migration *m, struct str machine)
{
	struct migration_view v = {
		.machine = uuid_of_id(a, machine),
		.phase = m->phase,
		.state = m->state,
		.error = m->error,
		.automatic = m->automatic,
		.created_timestamp = m->created,
		.finished_timestamp = m->finished,
		.progress_history = { arena_new_n(a, struct progress_view, m->history.n),
		                      m->history.n },
	};

	for (size_t i = 0; i < m->history.n; i++) {
		const struct migration_phase *p = &m->history.v[i];
		int64_t ns = (p->finished.ns ? p->finished.ns : agreed_now_ns()) - p->started.ns;

		v.progress_history.v[i] = (struct progress_view){
			.type = STR("progress"),
			.phase = p->phase,
			.state = p->state,
			.message = message_of(p->phase),
			.current_progress =
				str_is(p->state, "success") ? 100 : migration_percent(m),
			.total_progress = 100,
			.duration_ms = ns > 0 ? ns / 1000000 : 0,
			.started_timestamp = p->started,
			.finished_timestamp = p->finished,
		};
		v.duration_ms += v.progress_history.v[i].duration_ms;
	}
	return v;
}

static int migration_reply(struct req *r, int status, const struct migration *m, struct str machine,
                           struct err *e)
{
	struct migration_view v = view_of(&r->arena, m, machine);

	return cloud_reply_status(r, status, migration_view_fields, &v, e);
}

int cloud_migration_list(struct req *r, struct err *e)
{
	struct migration_view *views = NULL;
	struct migrations all;
	size_t count = 0;

	if (cloud_owns(r, e) || api_migrations(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		for (size_t k = 0; k < all.v[i].containers.n; k++) {
			const struct pair *member = &all.v[i].containers.v[k];

			if (!str_eq(member->val, all.v[i].source))
				continue;
			views = arena_more(&r->arena, views, count, sizeof *views);
			views[count++] = view_of(&r->arena, &all.v[i], member->key);
		}
	return cloud_reply_list(r, migration_view_fields, views, count, sizeof *views, e);
}

int cloud_migration_get(struct req *r, struct err *e)
{
	struct machine machine;
	struct migration m;

	if (machine_of(r, &machine, e) || api_migration_find(r, machine.c.id, &m, e))
		return -1;
	return migration_reply(r, 200, &m, machine.c.id, e);
}

/* With a total of exactly 100, the client adds up the numbers. */
static int event_send(struct req *r, const char *type, const struct migration *m, struct err *e)
{
	const struct progress_view event = {
		.type = str_of(type),
		.phase = m->phase,
		.state = m->state,
		.message = m->error.n ? m->error : message_of(m->phase),
		.current_progress = 10 * migration_percent(m),
		.total_progress = 1000,
	};
	auto_buf line = BUF_INIT(16 << 10);

	json_encode(&line, progress_view_fields, &event);
	buf_char(&line, '\n');
	return reply_write(r, line.p, line.n, e);
}

/* The client prints "Done" for any event of type "end", so a failure is sent as progress. */
static int watch(struct req *r, struct migration m, struct err *e)
{
	auto_arena current = ARENA_INIT;
	struct err why;

	if (reply_begin(r, 200, "application/x-json-stream", e))
		return -1;
	while (str_is(m.state, "running") && !m.error.n) {
		struct arena next = ARENA_INIT;

		if (event_send(r, "progress", &m, e))
			return -1;
		if (api_migration_wait(r, &next, &m, &why))
			m.error = str_of(why.msg);
		rec_copy(&next, migration_fields, &m, &m);
		arena_release(&current);
		current = next;
	}
	return event_send(r, m.error.n ? "progress" : "end", &m, e) ? -1 : reply_end(r, e);
}

static int affinities_read(struct params *p, struct strs *out, struct err *e)
{
	struct container_config config = { 0 };
	struct rules rules;

	if (cloud_affinity_read(p, &config.env, e) || params_check(p, e) ||
	    rules_take(p->a, &config, e) ||
	    rules_of(p->a, &config.labels, LABEL_AFFINITIES, &rules, e))
		return -1;
	for (size_t i = 0; i < rules.n; i++)
		strs_add(p->a, out, rules.v[i].text);
	return 0;
}

/* Waits a little for the target's verdict, so that a full disk is an error of this request. */
static int begin(struct req *r, struct params *p, struct migration_begin *q, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + BEGIN_WAIT_MS;
	struct migration m;

	if (affinities_read(p, &q->affinities, e) || api_migration_begin(r, q, &m, e))
		return -1;
	while (str_is(m.state, "running") && str_is(m.phase, "begin") && clock_mono_ms() < until_ms)
		if (api_migration_wait(r, &r->arena, &m, e))
			return -1;
	if (str_is(m.state, "failed"))
		return err_set(e, EINVAL, "%.*s", STR_ARG(m.error));
	return migration_reply(r, 201, &m, q->container, e);
}

int cloud_migrate(struct req *r, struct err *e)
{
	struct migration_begin q = { 0 };
	struct machine machine;
	struct migration m;
	struct params p;
	struct str action;

	if (params_read(r, &p, e) || machine_of(r, &machine, e))
		return -1;
	action = param_required(&p, "action");
	if (params_check(&p, e))
		return -1;
	q.container = machine.c.id;
	q.automatic = str_is(action, "automatic");
	if (q.automatic || str_is(action, "begin"))
		return begin(r, &p, &q, e);
	if (param_json(&p, "affinity").n)
		return err_set(e, EINVAL, "affinity is only for the actions begin and automatic");
	if (api_migration_find(r, machine.c.id, &m, e))
		return -1;
	if (str_is(action, "watch"))
		return watch(r, m, e);
	return api_migration_act(r, &m, action, e) ? -1
	                                           : migration_reply(r, 201, &m, machine.c.id, e);
}
