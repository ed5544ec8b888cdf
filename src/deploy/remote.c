#include "deploy/remote.h"

#include "base/clock.h"
#include "model/messages.h"
#include "model/volume/binds.h"

#include <arpa/inet.h>
#include <errno.h>

#define ANSWER_MAX (128 << 20)
#define LOG_MAX    (64 << 20)
#define FRAME_HEAD 8
#define OUTAGE_MS  60000
#define RETRY_MS   500
#define PROBE_MS   3000
#define CHANGE_MS  900000 /* a change may copy an image, or wait for a task to stop */

/* --- requests --- */

static struct json *request(struct remote *dc, struct arena *a, const char *method,
                            struct str target, struct str body, int stall_ms, struct err *e)
{
	struct str answer;
	int rc;

	dc->http->answer_ms = stall_ms;
	rc = dc->open(dc, method, target, body, e)
	             ?: http_body(dc->http, a, ANSWER_MAX, &answer, e);
	dc->http->answer_ms = 0;
	return rc ? NULL : json_parse(a, answer.n ? answer : STR("null"), e);
}

bool remote_is_outage(const struct err *e)
{
	return e->code == EAGAIN || e->code == ECONNRESET || e->code == ECONNREFUSED ||
	       e->code == EPIPE || e->code == ETIMEDOUT || e->code == EHOSTUNREACH ||
	       e->code == ENETUNREACH;
}

struct json *remote_get(struct remote *dc, struct arena *a, struct str target, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + OUTAGE_MS;
	struct json *answer;

	while (!(answer = request(dc, a, "GET", target, STR_NONE, 0, e))) {
		if (e->code == EIO || !dc->is_patient || clock_mono_ms() > until_ms)
			return NULL;
		http_client_release(dc->http);
		if (!dc->pause)
			clock_sleep_ms(RETRY_MS);
		else if (dc->pause(dc, RETRY_MS, e))
			return NULL;
	}
	dc->is_patient = true;
	return answer;
}

struct json *remote_send(struct remote *dc, const char *method, struct str target,
                         const struct json *body, struct err *e)
{
	return request(dc, dc->a, method, target, body ? json_print(dc->a, body) : STR_NONE,
	               CHANGE_MS, e);
}

struct json *remote_probe(struct remote *dc, struct arena *a, struct str target, struct err *e)
{
	return request(dc, a, "GET", target, STR_NONE, PROBE_MS, e);
}

struct str target_of(struct arena *a, const char *prefix, const char *word, const char *suffix)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	buf_puts(&b, prefix);
	http_escape(&b, str_of(word));
	buf_puts(&b, suffix);
	return arena_str(a, buf_as_str(&b));
}

struct str target_with(struct arena *a, struct str target, const char *name, const char *value)
{
	char mark = str_find(target, '?') < 0 ? '?' : '&';

	return target_of(a, arena_printf(a, "%.*s%c%s=", STR_ARG(target), mark, name).p, value, "");
}

struct str target_filtered(struct arena *a, const char *path, struct str filters)
{
	return target_with(a, str_of(path), "filters", filters.p);
}

struct str project_target(struct remote *dc, const char *below)
{
	return target_of(dc->a, "/triton/v1/projects/", dc->project, below);
}

struct str release_target(struct remote *dc, int64_t number, const char *below)
{
	return project_target(dc,
	                      arena_printf(dc->a, "/releases/%lld%s", (long long)number, below).p);
}

/* --- the stack --- */

static struct json *list_own(struct remote *dc, struct arena *a, const char *path, const char *more,
                             struct err *e)
{
	struct str filters =
		json_format(a, "{'label':['" STACK_LABEL "=%s']%s}", dc->project, more);

	return remote_get(dc, a, target_filtered(a, path, filters), e);
}

void spec_networks_name(struct arena *a, const struct json *networks, struct json *spec)
{
	JSON_EACH (on, json_at(spec, SPEC_NETWORKS)) {
		const struct json *network = json_find(networks, "Id", json_text(on, "Target"));

		if (network)
			json_set(a, on, "Target", json_at(network, "Name"));
	}
}

void untouched_hide(const struct remote *dc, struct arena *a, struct json *by_name)
{
	for (size_t i = 0; i < dc->untouched.n; i++)
		json_set(a, by_name, arena_cstr(a, dc->untouched.v[i]), NULL);
}

/* The progress is read first, so the tasks are never older than the verdict on them. */
struct json *services_read_all(struct remote *dc, struct arena *a, struct err *e)
{
	struct json *services = json_make(a, "{}"), *progress, *list, *tasks;

	if (!(progress = remote_get(dc, a, STR("/triton/v1/services"), e)) ||
	    !(list = list_own(dc, a, "/services?status=1", "", e)) ||
	    !(tasks = list_own(dc, a, "/tasks", json_format(a, ",'_up-to-date':['true']").p, e)))
		return NULL;
	JSON_EACH (listed, list) {
		struct json *service =
			json_set(a, services, json_text(listed, "Spec/Name"), listed);

		spec_networks_name(a, dc->stack.networks, json_at(service, "Spec"));
		json_set(a, service, "Progress", json_find(progress, "name", service->name));
		JSON_EACH (task, tasks)
			if (json_is(task, "ServiceID", json_text(service, "ID")) &&
			    json_alike(json_at(task, "JobIteration"),
			               json_at(service, "JobStatus/JobIteration")))
				json_append(a, service, "Tasks", task);
	}
	untouched_hide(dc, a, services);
	return services;
}

int services_refresh(struct remote *dc, struct err *e)
{
	struct json *now = services_read_all(dc, dc->a, e);

	dc->stack.services = now ?: dc->stack.services;
	return now ? 0 : -1;
}

int stack_read(struct remote *dc, struct err *e)
{
	struct str of_compose = json_format(
		dc->a, "{'label':['" COMPOSE_PROJECT "=%s','com.docker.compose.oneoff=False']}",
		dc->project);
	struct stack *s = &dc->stack;
	struct json *volumes;

	if (!(s->networks = remote_get(dc, dc->a, STR("/networks"), e)) ||
	    !(volumes = remote_get(dc, dc->a, STR("/volumes"), e)) ||
	    !(s->secrets = list_own(dc, dc->a, "/secrets", "", e)) ||
	    !(s->configs = list_own(dc, dc->a, "/configs", "", e)) ||
	    !(s->containers = remote_get(
		      dc, dc->a, target_filtered(dc->a, "/containers/json?all=1", of_compose), e)))
		return -1;
	s->volumes = json_at(volumes, "Volumes");
	return services_refresh(dc, e);
}

/* --- its record --- */

/* Adds "specs" by name to the data center's answer, which may be NULL. */
static struct json *release_index(struct remote *dc, struct json *release)
{
	struct json *specs =
		release ? json_set(dc->a, release, "specs", json_make(dc->a, "{}")) : NULL;

	JSON_EACH (spec, json_at(release, "services"))
		spec_networks_name(dc->a, dc->stack.networks,
		                   json_set(dc->a, specs, json_text(spec, "Name"), spec));
	if (specs)
		untouched_hide(dc, dc->a, specs);
	return release;
}

struct json *release_read(struct remote *dc, int64_t number, struct err *e)
{
	return release_index(dc, number ? remote_get(dc, dc->a, release_target(dc, number, ""), e)
	                                : json_make(dc->a, "{}"));
}

static int former_read(struct remote *dc, struct json *history, struct err *e)
{
	struct json *former = remote_get(dc, dc->a, project_target(dc, "/releases/former"), e);

	json_set(dc->a, history, "former", json_at(release_index(dc, former), "specs"));
	return former ? 0 : -1;
}

static struct json *datacenter_refuse(struct remote *dc, struct err *e)
{
	return err_set_null(e, ENOTSUP,
	                    "the data center runs a release before 0.8.0; upgrade it with `triton "
	                    "install`, or fetch its own client: " MSG_CLIENT_DOWNLOAD,
	                    STR_ARG(dc->cloudapi));
}

/* An operation may delete the releases that the record names, before they are read. */
static struct json *history_try(struct remote *dc, int retries, struct err *e)
{
	struct json *history = remote_get(dc, dc->a, project_target(dc, "/deploy"), e), *current;

	if (!history && !strstr(e->msg, MSG_NO_SUCH_PAGE))
		return NULL;
	if (!json_has(history, "has_operations"))
		return datacenter_refuse(dc, e);
	if (!(current = release_read(dc, json_int(history, "record/current"), e)) ||
	    (json_has(history, "record/has_former_release") && former_read(dc, history, e)))
		return retries && e->code == EIO ? history_try(dc, retries - 1, e) : NULL;
	json_set(dc->a, history, "inputs",
	         json_at(history, "record/last_inputs") ?: json_at(current, "inputs"));
	json_set(dc->a, history, "current", json_at(current, "specs"));
	return history;
}

struct json *history_read(struct remote *dc, struct err *e)
{
	return history_try(dc, 2, e);
}

int remote_read(struct remote *dc, struct err *e)
{
	if (stack_read(dc, e) || !(dc->history = history_read(dc, e)))
		return -1;
	dc->stack.released = json_at(dc->history, "former") ?: json_at(dc->history, "current");
	if (json_has(dc->history, "record/has_volume"))
		dc->stack.bound_volume = project_volume_name(dc->a, str_of(dc->project)).p;
	if (json_has(dc->history, "record/folder"))
		dc->stack.folder = dc->origin = json_text(dc->history, "record/folder");
	return 0;
}

/* --- logs --- */

/* Without a terminal, each piece has a head that ends with its length. */
static struct str unframed(struct arena *a, struct str stream)
{
	auto_buf b = BUF_INIT(LOG_MAX);
	uint32_t length;

	while (stream.n >= FRAME_HEAD && !stream.p[1]) {
		memcpy(&length, stream.p + FRAME_HEAD - sizeof length, sizeof length);
		stream = str_drop(stream, FRAME_HEAD);
		buf_str(&b, str_head(stream, ntohl(length)));
		stream = str_drop(stream, ntohl(length));
	}
	buf_str(&b, stream);
	for (size_t i = 0; i < b.n; i++)
		if (b.p[i] == '\t' || b.p[i] == '\r')
			b.p[i] = ' ';
	return arena_str(a, buf_as_str(&b));
}

int task_output_read(struct remote *dc, struct arena *a, const char *task, const char *tail,
                     struct strs *lines, struct err *e)
{
	struct str target = target_of(a, "/tasks/", task,
	                              arena_printf(a, "/logs?stdout=1&stderr=1&tail=%s", tail).p);
	struct str text, line;

	*lines = (struct strs){ 0 };
	if (dc->open(dc, "GET", target, STR_NONE, e) || http_body(dc->http, a, LOG_MAX, &text, e)) {
		http_client_release(dc->http);
		return -1;
	}
	for (text = unframed(a, text); text.n && str_next(&text, '\n', &line);)
		strs_add(a, lines, line);
	return 0;
}
