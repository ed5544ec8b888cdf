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

static int request(struct remote *dc, struct arena *a, const char *method, struct str target,
                   struct str body, int stall_ms, struct str *answer, struct err *e)
{
	int rc;

	dc->http->answer_ms = stall_ms;
	rc = dc->open(dc, method, target, body, e) ?: http_body(dc->http, a, ANSWER_MAX, answer, e);
	dc->http->answer_ms = 0;
	return rc;
}

static struct json *tree_of(struct arena *a, struct str answer, struct err *e)
{
	return json_parse(a, answer.n ? answer : STR("null"), e);
}

bool remote_is_outage(const struct err *e)
{
	return e->code == EAGAIN || e->code == ECONNRESET || e->code == ECONNREFUSED ||
	       e->code == EPIPE || e->code == ETIMEDOUT || e->code == EHOSTUNREACH ||
	       e->code == ENETUNREACH;
}

static int text_get(struct remote *dc, struct arena *a, struct str target, struct str *answer,
                    struct err *e)
{
	int64_t until_ms = clock_mono_ms() + OUTAGE_MS;

	while (request(dc, a, "GET", target, STR_NONE, 0, answer, e)) {
		if (e->code == EIO || !dc->is_patient || clock_mono_ms() > until_ms)
			return -1;
		http_client_release(dc->http);
		if (!dc->pause)
			clock_sleep_ms(RETRY_MS);
		else if (dc->pause(dc, RETRY_MS, e))
			return -1;
	}
	dc->is_patient = true;
	return 0;
}

static int record_get(struct remote *dc, struct arena *a, struct str target, const struct field *f,
                      void *out, struct err *e)
{
	struct str answer;

	return text_get(dc, a, target, &answer, e) ?: json_decode(a, answer, f, out, e);
}

struct json *remote_get(struct remote *dc, struct arena *a, struct str target, struct err *e)
{
	struct str answer;

	return text_get(dc, a, target, &answer, e) ? NULL : tree_of(a, answer, e);
}

struct json *remote_send(struct remote *dc, const char *method, struct str target,
                         const struct json *body, struct err *e)
{
	struct str text = body ? json_print(dc->a, body) : STR_NONE, answer;

	if (request(dc, dc->a, method, target, text, CHANGE_MS, &answer, e))
		return NULL;
	return tree_of(dc->a, answer, e);
}

struct json *remote_probe(struct remote *dc, struct arena *a, struct str target, struct err *e)
{
	struct str answer;

	if (request(dc, a, "GET", target, STR_NONE, PROBE_MS, &answer, e))
		return NULL;
	return tree_of(a, answer, e);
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

int deploy_state_read(struct remote *dc, struct arena *a, const char *query,
                      struct deploy_state *out, struct err *e)
{
	struct str target = target_of(a, "/triton/v1/projects/", dc->project,
	                              arena_printf(a, "/deploy%s", query).p);
	struct deploy_state state = { 0 };
	int rc = record_get(dc, a, target, deploy_state_fields, &state, e);

	*out = rc ? (struct deploy_state){ 0 } : state;
	return rc;
}

/* Returns NULL if it is absent. The decoder has checked its syntax. */
static struct json *raw_tree(struct arena *a, struct raw value)
{
	return value.json.n ? json_at(json_parse(a, value.json, NULL), "") : NULL;
}

/* With an empty `target`, it is release 0. */
static int release_get(struct remote *dc, struct str target, struct kept_release *out,
                       struct err *e)
{
	struct release_shown {
		struct strs lost;
		struct raw inputs, services;
	} shown = { 0 };
	static const struct field fields[] = {
		FIELD(0, release_shown, lost, "lost", 0),
		FIELD(0, release_shown, inputs, "inputs", 0),
		FIELD(0, release_shown, services, "services", 0),
		FIELD_END,
	};

	*out = (struct kept_release){ 0 };
	if (target.n && record_get(dc, dc->a, target, fields, &shown, e))
		return -1;
	*out = (struct kept_release){ json_make(dc->a, "{}"), raw_tree(dc->a, shown.inputs),
		                      shown.lost };
	JSON_EACH (spec, raw_tree(dc->a, shown.services))
		spec_networks_name(dc->a, dc->stack.networks,
		                   json_set(dc->a, out->specs, json_text(spec, "Name"), spec));
	untouched_hide(dc, dc->a, out->specs);
	return 0;
}

int release_read(struct remote *dc, int64_t number, struct kept_release *out, struct err *e)
{
	return release_get(dc, number ? release_target(dc, number, "") : STR_NONE, out, e);
}

static int datacenter_refuse(struct remote *dc, struct err *e)
{
	return err_set(e, ENOTSUP,
	               "the data center runs a release before 0.8.0; upgrade it with `triton "
	               "install`, or fetch its own client: " MSG_CLIENT_DOWNLOAD,
	               STR_ARG(dc->cloudapi));
}

/* An operation may delete the releases that the record names, before they are read. */
static int history_try(struct remote *dc, int retries, struct history *out, struct err *e)
{
	struct kept_release current, former = { 0 };
	struct history h = { .is_read = true };
	const struct project_record *p = &h.state.record;

	if (deploy_state_read(dc, dc->a, "", &h.state, e) && !strstr(e->msg, MSG_NO_SUCH_PAGE))
		return -1;
	if (!h.state.has_operations)
		return datacenter_refuse(dc, e);
	if (deploy_state_operation(dc->a, &h.state, &h.last, e))
		return -1;
	if (release_read(dc, p->current, &current, e) ||
	    (p->has_former_release &&
	     release_get(dc, project_target(dc, "/releases/former"), &former, e)))
		return retries && e->code == EIO ? history_try(dc, retries - 1, out, e) : -1;
	h.current = current.specs;
	h.former = former.specs;
	h.inputs = raw_tree(dc->a, p->last_inputs) ?: current.inputs;
	*out = h;
	return 0;
}

int history_read(struct remote *dc, struct history *out, struct err *e)
{
	*out = (struct history){ 0 };
	return history_try(dc, 2, out, e);
}

const struct release_entry *history_release(const struct history *h, int64_t number)
{
	for (size_t i = 0; i < h->state.record.releases.n; i++)
		if (h->state.record.releases.v[i].number == number)
			return &h->state.record.releases.v[i];
	return NULL;
}

int remote_read(struct remote *dc, struct err *e)
{
	const struct project_record *p = &dc->history.state.record;

	if (stack_read(dc, e) || history_read(dc, &dc->history, e))
		return -1;
	dc->stack.released = dc->history.former ?: dc->history.current;
	if (p->has_volume)
		dc->stack.bound_volume = project_volume_name(dc->a, str_of(dc->project)).p;
	if (p->folder.n)
		dc->stack.folder = dc->origin = arena_cstr(dc->a, p->folder);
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
