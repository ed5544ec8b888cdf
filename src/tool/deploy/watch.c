/* Shows an operation while it runs: its news at once, and what it waits for if that takes long. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"

#include <errno.h>

#define QUIET_MS    10000 /* then it says what each step is waiting for */
#define ACTIVITY_MS 3000
#define JOB_MS      2000 /* after which the output of a job is shown as it comes */
#define LOG_MS      1000
#define LAST_LINES  2 /* of a job that has succeeded quickly */
#define OUTAGE_MS   120000
#define RETRY_MS    500
#define WARNING     ": warning: "

static void say(struct watcher *w, const char *text)
{
	deploy_say(w->d, "%s", text);
	w->said_ms = clock_mono_ms();
}

/* --- the output of jobs, which is not in the operation's record --- */

static struct job_output *job_find(struct watcher *w, const char *task)
{
	for (size_t i = 0; i < w->jobs.n; i++)
		if (strcmp(w->jobs.v[i].task, task) == 0)
			return &w->jobs.v[i];
	ARENA_APPEND(w->d->a, &w->jobs,
	             (struct job_output){ arena_cstr(w->d->a, str_of(task)),
	                                  .seen_ms = clock_mono_ms() });
	return &w->jobs.v[w->jobs.n - 1];
}

/* Shows what is new in it, or with `most` no more than so many lines at its end. */
static void job_show(struct watcher *w, struct job_output *job, struct str key, size_t most)
{
	auto_arena a = ARENA_INIT;
	struct strs lines;
	struct err unreadable;

	job->read_ms = clock_mono_ms();
	if (task_output_read(&w->d->dc, &a, job->task, "all", &lines, &unreadable))
		return;
	if (most && lines.n > most)
		job->shown = lines.n - most;
	for (; job->shown < lines.n; job->shown++)
		say(w, arena_printf(&a, "  %.*s | %.*s", STR_ARG(key), STR_ARG(lines.v[job->shown]))
		               .p);
}

static void jobs_follow(struct watcher *w, const struct json *op)
{
	JSON_EACH (step, json_at(op, "steps")) {
		struct job_output *job = json_has(step, "task") && json_is(step, "state", "begun")
		                                 ? job_find(w, json_text(step, "task"))
		                                 : NULL;

		if (job && clock_mono_ms() - job->seen_ms > JOB_MS &&
		    clock_mono_ms() - job->read_ms > LOG_MS)
			job_show(w, job, str_of(json_text(step, "name")), 0);
	}
}

/* --- its log --- */

/* The plan has shown the same as a note. */
static bool is_noted(struct deploy *d, struct str text)
{
	ptrdiff_t at = str_find_str(text, STR(WARNING));

	return at > 0 &&
	       strs_has(&d->findings.notes, arena_printf(d->a, "%.*s: %s", (int)at, text.p,
	                                                 text.p + at + strlen(WARNING)));
}

/* `*previous` is the task of the line before, whose output it has brought up to date. */
static void line_show(struct watcher *w, const struct json *line, const char **previous)
{
	struct str text = str_of(json_text(line, "text")), key, rest;
	const char *task = json_text(line, "task");
	struct job_output *job = *task ? job_find(w, task) : NULL;
	bool is_output = json_is(line, "kind", "output");

	str_cut(text, is_output ? '|' : ':', &key, &rest);
	if (job && (!is_output || job->shown) && strcmp(task, *previous) != 0)
		job_show(w, job, str_trim(key), job->shown ? 0 : LAST_LINES);
	*previous = task;
	if (!json_is(line, "kind", "detail") && !(is_output && job && job->shown) &&
	    !is_noted(w->d, text))
		say(w, text.p);
}

static void waits_show(struct watcher *w, const struct json *op)
{
	const char *activity = json_text(op, "activity");
	int64_t quiet_ms = clock_mono_ms() - w->said_ms;
	auto_arena a = ARENA_INIT;

	if (*activity && quiet_ms > (strcmp(activity, w->activity ?: "") ? ACTIVITY_MS : QUIET_MS))
		say(w, w->activity = arena_cstr(w->d->a, str_of(activity)));
	JSON_EACH (step, quiet_ms > QUIET_MS ? json_at(op, "steps") : NULL)
		if (json_has(step, "message") && !json_is(step, "state", "failed") &&
		    !json_is(step, "state", "done"))
			say(w, arena_printf(&a, "%s: %s", json_text(step, "name"),
			                    json_text(step, "message"))
			               .p);
}

void watcher_show(struct watcher *w, const struct json *op)
{
	const char *previous = "";

	w->said_ms = w->said_ms ?: clock_mono_ms();
	JSON_EACH (line, json_at(op, "log"))
		line_show(w, line, &previous);
	w->lines = json_int(op, "lines");
	if (json_has(op, "ended"))
		return;
	jobs_follow(w, op);
	waits_show(w, op);
}

/* Each request ends within a second or so, which lets it turn to another manager quickly. */
int operation_watch(struct deploy *d, int64_t number, struct err *e)
{
	struct watcher w = { .d = d };
	int64_t version = 0, heard_ms = clock_mono_ms();

	while (!d->operation) {
		auto_arena a = ARENA_INIT;
		struct str below =
			arena_printf(&a, "/operations/%lld?after=%lld&first=%lld",
		                     (long long)number, (long long)version, (long long)w.lines);
		const struct json *op = remote_probe(
			&d->dc, &a, target_of(&a, "/triton/v1/projects/", d->project.name, below.p),
			e);

		if (!op && (e->code == EIO || clock_mono_ms() - heard_ms > OUTAGE_MS))
			return err_wrap(
				e,
				"operation %lld cannot be followed; try `triton project wait %s`",
				(long long)number, d->project.name);
		if (!op) {
			http_client_release(&d->admin.http);
			clock_sleep_ms(RETRY_MS);
			continue;
		}
		heard_ms = clock_mono_ms();
		version = json_int(op, "version");
		watcher_show(&w, op);
		if (json_has(op, "ended"))
			d->operation = json_copy(d->a, op);
	}
	return 0;
}
