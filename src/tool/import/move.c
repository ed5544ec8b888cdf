/* Moves one application. All that can fail is done while the source still runs, as far as possible.
 * After a failure, the source runs again, unless an earlier import has handed the data over. */
#include "tool/import/transfer.h"

#include "base/clock.h"
#include "tool/import/helper.h"
#include "tool/table.h"

#include <errno.h>

#define PASSES_MAX 5
#define FEW_BYTES  (16 << 20) /* after a pass that sent no more, another would gain little */
#define STEADY_MS  3000       /* for which everything must run before the import believes it */
#define POLL_MS    100

struct move {
	struct import *im;
	struct daemon *source;
	struct items containers; /* each after those that it depends on */
	struct items services;
	struct trees trees;
	bool handed_over;   /* by an earlier import, so the data here may be newer */
	bool layers_copied; /* by an earlier import, which then published a tree */
	bool stopping;
	const struct item *failed; /* the last workload that was found not to work */
};

bool service_is_job(const struct item *it)
{
	return !json_at(it->request, "Mode/Replicated") && !json_at(it->request, "Mode/Global");
}

static int act(struct daemon *g, const char *id, const char *verb, struct err *e)
{
	return daemon_post(g, TEXT("/containers/%s/%s", id, verb), "", e) ? 0 : -1;
}

/* Returns the condition in Compose's label, such as "service_healthy:false", or NULL. */
static const char *dependency(const struct item *it, const struct item *on)
{
	const char *all =
		TEXT(",%s", json_text(it->request, "Labels/com.docker.compose.depends_on"));
	const char *name =
		TEXT(",%s:", json_text(on->request, "Labels/com.docker.compose.service"));
	const char *found = same(it->project, on->project) ? strstr(all, name) : NULL;

	EACH_IN (need, it->needs)
		if (need == on && !found)
			return "";
	return found ? found + strlen(name) : NULL;
}

static void order_container(struct move *m, struct item *it)
{
	if (it->kind != CONTAINER || it->ordered)
		return;
	it->ordered = true;
	EACH_IN (other, it->app->items)
		if (other->kind == CONTAINER && !other->ordered && dependency(it, other))
			order_container(m, other);
	APPEND(&m->containers, it);
}

/* --- services at the source --- */

static const struct json *without_tasks(const struct json *spec)
{
	struct json *stopped = doc_copy(spec);

	if (json_at(spec, "Mode/Replicated"))
		json_put(&doc_arena, stopped, "Mode/Replicated/Replicas", TREE("0"));
	else
		json_append(&doc_arena, stopped, CONSTRAINTS, STRING(NO_NODE));
	return stopped;
}

/* One update both stops the service and records how it ran. */
static int service_switch(struct move *m, struct item *it, bool on, struct err *e)
{
	const struct json *now = daemon_get(m->source, e, "/services/%s", it->id);
	const char *was = JSON("{'runs':%lld,'replicas':%lld,'nodes':%s}", (long long)it->runs,
	                       (long long)json_int(it->spec, "Mode/Replicated/Replicas"),
	                       texts_json(it->nodes));
	const struct json *spec =
		on ? it->spec
		   : doc_with(without_tasks(it->spec), "Labels/" LABEL_IMPORT, STRING(was));

	if (now && !on && !same(PRINT(json_at(now, "Spec")), PRINT(json_at(it->doc, "Spec"))))
		return err_set(e, EAGAIN,
		               "service %s has changed since the plan; run the command again",
		               it->name);
	it->stopped |= now != NULL;
	if (!now || !daemon_post(m->source,
	                         TEXT("/services/%s/update?version=%lld", it->id,
	                              (long long)json_int(now, "Version/Index")),
	                         PRINT(spec), e))
		return err_wrap(e, "service %s", it->name);
	return 0;
}

/* Counts the tasks that are in one of `states`, or returns -1. `*error` is that of any task. */
static int64_t count_tasks(struct daemon *g, const char *service, const char *states,
                           const char **error, struct err *e)
{
	const struct json *doc = tasks_of(g, service, e);
	int64_t n = 0;

	JSON_EACH (task, doc) {
		n += is_word_of(json_text(task, "Status/State"), states);
		if (*json_text(task, "Status/Err"))
			*error = json_text(task, "Status/Err");
	}
	return doc ? n : -1;
}

/* --- the steps --- */

static int decide_trees(struct move *m, const struct app *app, struct err *e)
{
	bool resumed = true;

	EACH_IN (it, app->items) {
		resumed &= it->kind < CONTAINER || it->stopped ||
		           (it->kind == SERVICE && service_is_job(it));
		m->handed_over |= it->started;
	}
	EACH_IN (t, m->trees) {
		const struct item *it = t->item;
		bool kept = !it->used || (it->kind == BIND && !it->written);

		t->skipped = t->found & FOUND_DATA || m->handed_over;
		m->layers_copied |= t->skipped && !kept;
		if (t->skipped && kept)
			say("The %s %s has data here, which is kept.", kind_names[it->kind],
			    it->name);
		else if (t->skipped && (!resumed || t->found & FOUND_COPY))
			return err_set(e, EEXIST,
			               "the %s %s has been used here, and is not overwritten; to "
			               "import it again, remove it here with its containers",
			               kind_names[it->kind], it->name);
	}
	return 0;
}

/* A service starts when it is created, so it is only tried without tasks. */
static int create_workloads(struct move *m, struct err *e)
{
	struct daemon *here = &m->im->here;

	EACH_IN (it, m->containers) {
		if (it->new_id && !it->stopped &&
		    !daemon_delete(here, e, "/containers/%s", it->new_id))
			return -1;
		if ((!it->new_id || !it->stopped) && workload_create(m->im, it, it->request, e))
			return -1;
	}
	EACH_IN (it, m->services) {
		if (it->started)
			continue;
		if (workload_create(m->im, it, without_tasks(it->request), e) ||
		    !daemon_delete(here, e, "/services/%s", it->new_id))
			return -1;
		it->new_id = NULL;
	}
	return 0;
}

static int copy_running(struct move *m, struct err *e)
{
	int64_t sent = INT64_MAX;

	for (int pass = 0; pass < 2 || (pass < PASSES_MAX && sent > FEW_BYTES); pass++) {
		if (trees_pass(&m->trees, false, &sent, e))
			return -1;
		if (sent)
			say("Copied %s%s", table_size(&doc_arena, sent).p,
			    pass ? " of changes" : "");
	}
	return import_wait(0, e);
}

static bool writes_files(const struct item *it)
{
	EACH_IN (need, it->needs)
		if (need->kind >= VOLUME && need->written)
			return true;
	return false;
}

/* Containers without data go first, so that their last requests still find the databases. One that
 * the plan found stopped may have been started since. */
static int stop_source(struct move *m, struct err *e)
{
	int64_t deadline = clock_mono_ms() + m->im->timeout_ms, n;

	m->stopping = true;
	EACH_IN (it, m->services)
		if (!it->stopped && service_switch(m, it, false, e))
			return -1;
	for (int with_data = 0; with_data < 2; with_data++) {
		struct texts targets = { 0 };

		EACH_IN (it, m->containers)
			if (writes_files(it) == with_data)
				APPEND(&targets, TEXT("/containers/%s/stop", it->id));
		if (daemon_post_all(m->source, targets, e))
			return -1;
	}
	EACH_IN (it, m->services) {
		while ((n = count_tasks(m->source, it->id,
		                        "assigned accepted preparing ready starting running",
		                        &(const char *){ 0 }, e))) {
			if (n < 0 || import_wait(POLL_MS, e))
				return -1;
			if (clock_mono_ms() > deadline)
				return err_set(e, ETIMEDOUT,
				               "the tasks of %s have not stopped in time",
				               it->name);
		}
	}
	return 0;
}

static int hand_over(struct move *m, struct err *e)
{
	int64_t sent;

	if (trees_pass(&m->trees, true, &sent, e) || import_wait(0, e))
		return -1;
	EACH_IN (it, m->containers)
		if (!it->started && !m->layers_copied && layer_copy(m->im, it, e))
			return -1;
	EACH_IN (t, m->trees)
		if (!t->skipped && !(t->published = tree_run(m->im, t, "publish", e)))
			return -1;
	return 0;
}

/* Returns 1 if it works as well as at the source, 0 with the reason if it still may, or -1. */
static int works(struct move *m, const struct item *it, struct err *e)
{
	const struct json *state;
	const char *why = "too few of its tasks run";
	int64_t n;

	if (!it->runs || it->started)
		return 1;
	if (it->kind == SERVICE) {
		n = count_tasks(&m->im->here, it->new_id, "running", &why, e);
		if (n >= 0)
			err_set(e, EAGAIN, "service %s did not start: %s", it->name, why);
		return n < 0 ? -1 : n >= (json_at(it->request, "Mode/Global") ? 1 : it->runs);
	}
	if (!(state = daemon_get(&m->im->here, e, "/containers/%s/json", it->new_id)))
		return -1;
	state = json_at(state, "State");
	why = json_text(state, "Health/Status");
	if (json_is(state, "Status", "running")) {
		err_set(e, EAGAIN, "container %s did not become healthy", it->name);
		return !*why || same(why, "healthy") ||
		       json_is(it->doc, "State/Health/Status", "unhealthy");
	}
	err_set(e, EIO, "container %s exited with status %lld%s", it->name,
	        (long long)json_int(state, "ExitCode"),
	        json_is(state, "OOMKilled", "true") ? ", out of memory" : "");
	return json_is(state, "Restarting", "true") ? json_is(it->doc, "State/Restarting", "true")
	                                            : -1;
}

/* Waits until all have worked for `steady_ms` on end, and sets `*since_ms` to when that began. */
static int await(struct move *m, struct items all, int steady_ms, int64_t *since_ms, struct err *e)
{
	int64_t deadline = clock_mono_ms() + m->im->timeout_ms;

	for (*since_ms = 0;;) {
		int rc = 1;

		for (size_t i = 0; i < all.n && rc == 1; i++)
			if ((rc = works(m, all.v[i], e)) != 1)
				m->failed = all.v[i];
		*since_ms = rc == 1 ? *since_ms ?: clock_mono_ms() : 0;
		if (rc == 1 && clock_mono_ms() - *since_ms >= steady_ms)
			return 0;
		if (rc < 0 || (rc == 0 && clock_mono_ms() > deadline) || import_wait(POLL_MS, e))
			return -1;
	}
}

static int start_here(struct move *m, int64_t *since_ms, struct err *e)
{
	struct items starting = { 0 };

	EACH_IN (it, m->services) {
		if (!it->started && workload_create(m->im, it, it->request, e))
			return -1;
		if (!it->started && it->runs)
			APPEND(&starting, it);
	}
	EACH_IN (it, m->containers) {
		if (!it->runs || it->started)
			continue;
		EACH_IN (before, starting)
			if (before->kind == CONTAINER &&
			    begins(dependency(it, before), "service_healthy") &&
			    await(m, (struct items){ &before, 1 }, 0, since_ms, e))
				return -1;
		if (act(&m->im->here, it->new_id, "start", e))
			return err_wrap(e, "container %s", it->name);
		APPEND(&starting, it);
	}
	return starting.n ? await(m, starting, STEADY_MS, since_ms, e) : 0;
}

/* dockerd starts a stopped container with the policy `always` when it restarts. */
static void keep_source_stopped(struct move *m)
{
	struct err e;

	EACH_IN (it, m->containers)
		if (json_is(it->doc, "HostConfig/RestartPolicy/Name", "always") &&
		    !daemon_post(m->source, TEXT("/containers/%s/update", it->id),
		                 JSON("{'RestartPolicy':{'Name':'unless-stopped'}}"), &e))
			say("%s will start at the source when Docker restarts: %s", it->name,
			    e.msg);
}

/* The workload is about to be removed, and its log with it. */
static void show_log(struct move *m, const struct item *it)
{
	const char *target =
		TEXT("/%ss/%s/logs?stdout=1&stderr=1&tail=10", kind_names[it->kind], it->new_id);
	struct str log = daemon_read(&m->im->here, target), line;

	while (str_next(&log, '\n', &line) && line.n)
		say("%s | %.*s", it->name,
		    STR_ARG(str_drop(line, *line.p == 1 || *line.p == 2 ? 8 : 0)));
}

/* The source starts only when nothing runs here. The copies are hidden again for the next try. */
static int undo(struct move *m, struct err *e)
{
	struct daemon *here = &m->im->here;
	int rc = 0;

	EACH_IN (it, m->services)
		if (it->new_id && !daemon_delete(here, e, "/services/%s", it->new_id))
			return -1;
	EACH_IN (it, m->containers)
		if (it->new_id && m->stopping && act(here, it->new_id, "stop?t=0", e))
			return -1;
	EACH_IN (it, m->services)
		if (it->stopped)
			rc |= service_switch(m, it, true, e);
	EACH_IN (it, m->containers)
		if (it->runs && (m->stopping || it->stopped))
			rc |= act(m->source, it->id, "start", e);
	if (rc)
		return -1;
	EACH_IN (it, m->containers)
		if (it->new_id)
			daemon_delete(here, e, "/containers/%s", it->new_id);
	EACH_IN (t, m->trees)
		if (t->published && !tree_run(m->im, t, "retract", e))
			say("%s", e->msg);
	return 0;
}

static int move(struct move *m, const struct app *app, int64_t *pause_ms, struct err *e)
{
	int64_t stopped_ms, since_ms = 0;

	if (trees_connect(m->im, &m->trees, e) || create_workloads(m, e) || copy_running(m, e))
		return -1;
	if (m->containers.n + m->services.n && !m->handed_over)
		say("Stopping %s at the source", app_name(app));
	stopped_ms = clock_mono_ms();
	if (stop_source(m, e) || hand_over(m, e) || start_here(m, &since_ms, e))
		return -1;
	*pause_ms = since_ms ? since_ms - stopped_ms : 0;
	keep_source_stopped(m);
	return 0;
}

int app_move(struct import *im, struct app *app, int64_t *pause_ms, struct err *e)
{
	struct move m = { .im = im, .source = im->sources.v[0] };
	struct err why;
	int rc;

	EACH_IN (it, app_contents(app)) {
		if (import_wait(0, e) || object_bring(im, it, e))
			return -1;
		order_container(&m, it);
		if (it->kind == SERVICE && !service_is_job(it))
			APPEND(&m.services, it);
	}
	rc = trees_open(im, app, &m.trees, e) ?: decide_trees(&m, app, e);
	if (rc == 0 && (rc = move(&m, app, pause_ms, e))) {
		if (m.failed)
			show_log(&m, m.failed);
		if (m.handed_over)
			say("%s stays stopped at the source, since it has run here.",
			    app_name(app));
		else if (undo(&m, &why))
			say("%s may not be running at the source: %s", app_name(app), why.msg);
		else if (m.stopping)
			say("%s runs at the source again.", app_name(app));
	}
	trees_close(im, &m.trees);
	return rc;
}
