/* Requests, and what they find of the stack. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "model/messages.h"
#include "tool/deploy/sites.h"

#include <errno.h>

#define CHECK_PATH STR("/triton/v1/services/check")
#define ANSWER_MAX (128 << 20)
#define OUTAGE_MS  60000
#define PROBE_MS   200
#define RETRY_MS   500
#define CHANGE_MS  900000 /* a change may copy an image, or wait for a task to stop */

static struct json *request(struct admin *c, struct arena *a, const char *method, struct str target,
                            struct str body, struct err *e)
{
	struct str answer;

	if (admin_open(c, method, target, body, e) ||
	    http_body(&c->http, a, ANSWER_MAX, &answer, e))
		return NULL;
	return json_parse(a, answer.n ? answer : STR("null"), e);
}

struct json *deploy_get(struct deploy *d, struct arena *a, struct str target, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + OUTAGE_MS;
	struct json *answer;

	while (!(answer = request(&d->admin, a, "GET", target, STR_NONE, e))) {
		if (e->code == EIO || !d->connected || clock_mono_ms() > until_ms)
			return NULL;
		http_client_release(&d->admin.http);
		clock_sleep_ms(RETRY_MS);
	}
	d->connected = true;
	return answer;
}

struct json *deploy_send(struct deploy *d, const char *method, struct str target,
                         const struct json *body, struct err *e)
{
	struct json *answer;

	d->admin.http.stall_ms = CHANGE_MS;
	answer = request(&d->admin, d->a, method, target, body ? json_print(d->a, body) : STR_NONE,
	                 e);
	d->admin.http.stall_ms = 0;
	return answer;
}

struct str target_filtered(struct arena *a, const char *path, struct str filters)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	buf_printf(&b, "%s%cfilters=", path, strchr(path, '?') ? '&' : '?');
	http_escape(&b, filters);
	return arena_str(a, buf_as_str(&b));
}

static struct json *list_own(struct deploy *d, struct arena *a, const char *path, const char *more,
                             struct err *e)
{
	struct str filters =
		json_format(a, "{'label':['" STACK_LABEL "=%s']%s}", d->project.name, more);

	return deploy_get(d, a, target_filtered(a, path, filters), e);
}

void spec_networks_name(struct arena *a, const struct json *networks, struct json *spec)
{
	JSON_EACH (on, json_at(spec, "TaskTemplate/Networks")) {
		const struct json *network = json_find(networks, "Id", json_text(on, "Target"));

		if (network)
			json_set(a, on, "Target", json_at(network, "Name"));
	}
}

void untouched_hide(const struct deploy *d, struct arena *a, struct json *by_name)
{
	for (size_t i = 0; i < d->untouched.n; i++)
		json_set(a, by_name, d->untouched.v[i].p, NULL);
}

/* The progress is read first, so the tasks are never older than the verdict on them. */
struct json *stack_read_services(struct deploy *d, struct arena *a, struct err *e)
{
	struct json *services = json_make(a, "{}"), *progress, *list, *tasks;

	if (!(progress = deploy_get(d, a, STR("/triton/v1/services"), e)) ||
	    !(list = list_own(d, a, "/services?status=1", "", e)) ||
	    !(tasks = list_own(d, a, "/tasks", json_format(a, ",'_up-to-date':['true']").p, e)))
		return NULL;
	JSON_EACH (listed, list) {
		struct json *service =
			json_set(a, services, json_text(listed, "Spec/Name"), listed);

		spec_networks_name(a, d->stack.networks, json_at(service, "Spec"));
		json_set(a, service, "Progress", json_find(progress, "name", service->name));
		JSON_EACH (task, tasks)
			if (json_is(task, "ServiceID", json_text(service, "ID")) &&
			    json_alike(json_at(task, "JobIteration"),
			               json_at(service, "JobStatus/JobIteration")))
				json_append(a, service, "Tasks", task);
	}
	untouched_hide(d, a, services);
	return services;
}

int stack_read(struct deploy *d, struct err *e)
{
	struct str of_compose = json_format(
		d->a, "{'label':['" COMPOSE_PROJECT "=%s','com.docker.compose.oneoff=False']}",
		d->project.name);
	struct stack *s = &d->stack;
	struct json *volumes;

	if (!(s->networks = deploy_get(d, d->a, STR("/networks"), e)) ||
	    !(volumes = deploy_get(d, d->a, STR("/volumes"), e)) ||
	    !(s->secrets = list_own(d, d->a, "/secrets", "", e)) ||
	    !(s->configs = list_own(d, d->a, "/configs", "", e)) ||
	    !(s->containers = deploy_get(
		      d, d->a, target_filtered(d->a, "/containers/json?all=1", of_compose), e)) ||
	    !(s->services = stack_read_services(d, d->a, e)))
		return -1;
	s->volumes = json_at(volumes, "Volumes");
	return 0;
}

/* --- asking the data center what it would refuse --- */

static bool port_is_ours(const struct stack *s, const struct json *port)
{
	JSON_EACH (service, s->services)
		if (spec_publishes(json_at(service, "Spec"), port))
			return true;
	JSON_EACH (container, s->containers)
		if (!json_is(container, "State", "running") ||
		    json_find(json_at(container, "Ports"), "PublicPort",
		              json_text(port, "PublishedPort")))
			return true; /* a stopped one does not show the ports that it holds */
	return false;
}

struct json *spec_checkable(struct deploy *d, const struct json *spec)
{
	struct json *copy = json_copy(d->a, spec);

	json_put(d->a, copy, CONTAINER "Mounts", NULL);
	json_put(d->a, copy, "EndpointSpec/Ports", NULL);
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "bind") ||
		                    json_is(mount, "ImageOptions/Subpath", VERSION_TOP)
		            ? (d->rollback && !d->restores_files && !mount_holds_data(mount)) ||
		                      json_has(mount, "BindOptions/CreateMountpoint")
		            : !strchr(json_text(mount, "Source"), '{'))
			json_append(d->a, copy, CONTAINER "Mounts", mount);
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
		if (!port_is_ours(&d->stack, port))
			json_append(d->a, copy, "EndpointSpec/Ports", port);
	return copy;
}

/* The data center's remedies are for the docker command; for two refusals a deploy has its own. */
static void refusal_add(struct deploy *d, const char *key, const char *why)
{
	if (strstr(why, MSG_DOOR_HAS_PORT))
		refuse(&d->findings,
		       "%s: the door has the ports 80 and 443; serve the site with %s", key,
		       host_advice(d, key));
	else if (strstr(why, MSG_HOST_NETWORK))
		refuse(&d->findings,
		       "%s: network_mode host is only for an operator's account; use `ports` "
		       "instead",
		       key);
	else
		refuse(&d->findings, "%s: %s", key, why);
}

static int removal_check(struct deploy *d, const struct json *spec, struct err *e)
{
	struct json *named = json_make(d->a, "{'Name':'%s'}", json_text(spec, "Name"));
	const struct json *verdict;

	json_put(d->a, named, CONTAINER "Image", json_at(spec, CONTAINER "Image"));
	if (!(verdict = deploy_send(d, "POST", CHECK_PATH, named, e)))
		return -1;
	if (json_has(verdict, "removal_refusal"))
		refuse(&d->findings, "%s cannot be removed: %s", spec_key(spec),
		       json_text(verdict, "removal_refusal"));
	return 0;
}

/* The data center knows only the ports that it has opened itself. */
static void listeners_note(struct deploy *d, const struct json *spec)
{
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports")) {
		struct http_client probe = { .host = d->admin.http.host,
			                     .address = d->admin.http.address,
			                     .port = (uint16_t)json_int(port, "PublishedPort"),
			                     .connect_ms = PROBE_MS };
		struct err closed;

		if (probe.host.n && probe.port && json_is(port, "Protocol", "tcp") &&
		    !port_is_ours(&d->stack, port) && http_client_connect(&probe, &closed) == 0) {
			d->found_listener = true;
			note(&d->findings,
			     "%s: another program answers on port %d of %.*s, and keeps it; stop "
			     "that, or publish another port",
			     spec_key(spec), probe.port, STR_ARG(probe.host));
		}
		http_client_release(&probe);
	}
}

int release_check(struct deploy *d, const struct json *release, struct err *e)
{
	d->hosts = json_make(d->a, "{}");
	if (json_print(d->a, release).n > RELEASE_SPECS_MAX) {
		refuse(&d->findings, "a project has at most %d KiB of specs; split it",
		       RELEASE_SPECS_MAX >> 10);
		return 0;
	}
	JSON_EACH (spec, release) {
		const struct json *verdict =
			deploy_send(d, "POST", CHECK_PATH, spec_checkable(d, spec), e);

		if (!verdict && e->code != EIO)
			return -1;
		if (!verdict)
			refusal_add(d, spec_key(spec), e->msg);
		if (verdict && !json_has(verdict, "refusals"))
			listeners_note(d, spec);
		json_set(d->a, d->hosts, spec->name, json_at(verdict, "hosts"));
		JSON_EACH (why, json_at(verdict, "refusals"))
			refusal_add(d, spec_key(spec), why->text);
		JSON_EACH (warning, json_at(verdict, "warnings"))
			note(&d->findings, "%s: %s", spec_key(spec), warning->text);
	}
	JSON_EACH (service, d->stack.services)
		if (!json_member(release, service->name) &&
		    removal_check(d, json_at(service, "Spec"), e))
			return -1;
	return 0;
}
