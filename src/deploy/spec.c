#include "deploy/spec.h"

#include "base/find.h"
#include "codec/crypto/sha256.h"
#include "model/volume/binds.h"

#include <errno.h>

#define ROUTE_PORT "Labels/" LABEL_HTTP "port"
#define READY_PORT "Labels/" LABEL_READY_PORT

#define MEMBERS_MAX 4096 /* of one object or list; comparing two takes the square of that */

const char *short_hash(struct arena *a, struct str bytes)
{
	return arena_cstr(a, str_head(sha256_hex(a, bytes), 16));
}

bool path_is_within(const char *path, const char *top)
{
	size_t n = strlen(top);

	return strncmp(path, top, n) == 0 && (strcmp(top, "/") == 0 || !path[n] || path[n] == '/');
}

struct strs words_of(struct arena *a, const struct json *list)
{
	struct strs all = { 0 };

	JSON_EACH (word, list)
		strs_add(a, &all, str_of(word->text));
	return all;
}

const char *words_join(struct arena *a, struct strs words)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	for (size_t i = 0; i < words.n; i++)
		buf_printf(&b, "%s%.*s", i ? ", " : "", STR_ARG(words.v[i]));
	return arena_cstr(a, buf_as_str(&b));
}

/* --- one spec --- */

const char *spec_key(const struct json *spec)
{
	return json_text(spec, json_has(spec, SPEC_KEY) ? SPEC_KEY : "Name");
}

bool spec_is_job(const struct json *spec)
{
	return json_at(spec, "Mode/ReplicatedJob") || json_at(spec, "Mode/GlobalJob");
}

bool spec_runs_once(const struct json *spec)
{
	return spec_is_job(spec) && !json_has(spec, "Labels/triton.schedule") &&
	       !json_has(spec, CONTAINER "Labels/triton.schedule");
}

bool spec_depends_on(const struct json *spec, const char *name)
{
	return str_lists(str_of(json_text(spec, SPEC_AFTER)), ',', str_of(name));
}

struct strs spec_hosts(struct arena *a, const struct json *spec)
{
	struct strs hosts = { 0 };

	JSON_EACH (label, json_at(spec, "Labels")) {
		if (!str_starts(str_of(label->name), STR("triton.http.")) ||
		    !str_ends(str_of(label->name), STR(".host")))
			continue;
		for (const char *at = label->text; *(at += strspn(at, ", \r\n"));) {
			size_t n = strcspn(at, ", \r\n");

			if (!strs_has(&hosts, str_make(at, n)))
				strs_add(a, &hosts, arena_str(a, str_make(at, n)));
			at += n;
		}
	}
	return hosts;
}

struct route_requests spec_routes(struct arena *a, const struct json *spec)
{
	struct container_config config = { 0 };
	struct route_requests routes;

	JSON_EACH (label, json_at(spec, "Labels"))
		pairs_add(a, &config.labels, str_of(label->name), str_of(label->text));
	route_labels_parse(a, &config, &routes, NULL);
	return routes;
}

bool mount_holds_data(const struct json *mount)
{
	struct str source = str_of(json_text(mount, "Source"));

	return source.n && !json_has(mount, "ReadOnly") && !json_is(mount, "Type", "image") &&
	       !str_starts(source, STR("/dev/")) && !str_ends(source, STR("/run/docker.sock")) &&
	       !str_lists(STR("/etc/localtime /etc/timezone"), ' ', source);
}

const char *spec_writes(const struct json *spec)
{
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if (mount_holds_data(mount))
			return json_text(mount, "Target");
	return NULL;
}

bool spec_publishes(const struct json *spec, const struct json *port)
{
	JSON_EACH (own, json_at(spec, "EndpointSpec/Ports"))
		if (json_has(own, "PublishedPort") &&
		    json_is(own, "PublishedPort", json_text(port, "PublishedPort")) &&
		    json_is(own, "Protocol", json_text(port, "Protocol")))
			return true;
	return false;
}

struct json *spec_versions(struct arena *a, const struct json *spec)
{
	return json_parse(a, str_of(json_text(spec, SPEC_FILES)), NULL);
}

const char *version_image(struct arena *a, const char *version)
{
	struct str below, hex;

	tree_path_project(str_of(version), &below);
	hex = path_name_after(below, STR(PROJECT_IMAGES), &below);
	return hex.n ? arena_printf(a, "sha256:%.*s", STR_ARG(hex)).p : NULL;
}

bool spec_has_rule(const struct json *spec, const char *rule)
{
	return str_lists(str_of(json_text(spec, SPEC_RULES)), ',', str_of(rule));
}

bool spec_awaits_health(const struct json *spec, const char *key)
{
	return !spec_has_rule(spec, RULE_COMPOSE) ||
	       str_lists(str_of(json_text(spec, SPEC_AWAITS)), ',', str_of(key));
}

void spec_drop_rules(struct arena *a, struct json *spec)
{
	json_put(a, spec, SPEC_RULES, NULL);
	json_put(a, spec, SPEC_AWAITS, NULL);
	json_put(a, spec, "Labels/" LABEL_DEPLOY_CONTAINER, NULL);
}

/* --- while it hands something over --- */

/* The route must lead to a port on which the new version listens. */
bool spec_can_keep_routes(const struct json *spec, const struct json *present)
{
	if (json_has(spec, ROUTE_PORT))
		return json_is(present, ROUTE_PORT, json_text(spec, ROUTE_PORT));
	return json_has(spec, READY_PORT) ||
	       (json_alike(json_at(spec, CONTAINER "Command"),
	                   json_at(present, CONTAINER "Command")) &&
	        json_alike(json_at(spec, CONTAINER "Args"), json_at(present, CONTAINER "Args")));
}

bool spec_can_keep_networks(const struct json *spec, const struct json *present)
{
	return json_has(spec, SPEC_NETWORKS) &&
	       !json_find(json_at(spec, SPEC_NETWORKS), "Target", "host") &&
	       !json_find(json_at(present, SPEC_NETWORKS), "Target", "host");
}

/* Takes the labels that begin with `prefix` from `present`; with `alone`, in place of its own. */
static void labels_keep(struct arena *a, struct json *spec, const struct json *present,
                        struct str prefix, bool alone)
{
	struct json *labels = json_at(spec, "Labels");

	JSON_EACH (label, alone ? json_copy(a, labels) : NULL)
		if (str_starts(str_of(label->name), prefix))
			json_set(a, labels, label->name, NULL);
	JSON_EACH (label, json_at(present, "Labels"))
		if (str_starts(str_of(label->name), prefix) && !json_member(labels, label->name))
			json_set(a, labels, label->name, label);
}

void spec_keep(struct arena *a, struct json *spec, const struct json *present, bool routes,
               bool networks)
{
	if (routes) {
		labels_keep(a, spec, present, STR(LABEL_HTTP), true);
		json_put(a, spec, SPEC_HOSTS, json_at(present, SPEC_HOSTS));
		json_put(a, spec, SPEC_RULES, json_at(present, SPEC_RULES));
		if (json_has(spec, READY_PORT))
			json_put(a, spec, ROUTE_PORT, json_at(spec, READY_PORT));
		json_put(a, spec, READY_PORT, json_at(present, READY_PORT));
	}
	if (!networks)
		return;
	labels_keep(a, spec, present, STR(LABEL_DEPLOY_IPV4), false);
	labels_keep(a, spec, present, STR(LABEL_DEPLOY_IPV6), false);
	JSON_EACH (on, json_at(present, SPEC_NETWORKS))
		if (!json_find(json_at(spec, SPEC_NETWORKS), "Target", json_text(on, "Target")))
			json_append(a, spec, SPEC_NETWORKS, on);
}

/* --- a whole release --- */

static bool is_narrow(const struct json *value)
{
	size_t count = 0;

	JSON_EACH (member, value)
		if (++count > MEMBERS_MAX || !is_narrow(member))
			return false;
	return true;
}

int release_validate(const struct json *release, const char *project, struct err *e)
{
	if (!release || release->type != JSON_OBJECT)
		return err_set(e, EINVAL, "a release is an object with the spec of each service");
	if (json_count(release) > OPERATION_SERVICES_MAX || !is_narrow(release))
		return err_set(e, EINVAL,
		               "a project has at most %d services, and each list in their specs at "
		               "most %d items; split it",
		               OPERATION_SERVICES_MAX, MEMBERS_MAX);
	JSON_EACH (spec, release)
		if (!str_is_name(str_of(spec->name), 1, SERVICE_NAME_MAX) ||
		    !json_is(spec, "Name", spec->name) ||
		    json_member(release, spec->name) != spec ||
		    !json_is(spec, "Labels/" STACK_LABEL, project))
			return err_set(e, EINVAL, "\"%.80s\" is not the spec of one service of %s",
			               spec->name, project);
	return 0;
}

struct json *release_of_stack(struct arena *a, const struct stack *s)
{
	struct json *release = json_make(a, "{}");

	JSON_EACH (service, s->services)
		json_set(a, release, service->name, json_at(service, "Spec"));
	return release;
}

/* In the middle of a deploy they differ, and the service that was updated last has the newer. */
const char *stack_version_at(struct arena *a, const struct stack *s, const char *live)
{
	const char *version = NULL, *updated = "";

	JSON_EACH (service, s->services) {
		const struct json *own =
			json_member(spec_versions(a, json_at(service, "Spec")), live);

		if (own && strcmp(json_text(service, "UpdatedAt"), updated) >= 0) {
			version = own->text;
			updated = json_text(service, "UpdatedAt");
		}
	}
	return version;
}

bool stack_has_port(const struct stack *s, const struct json *port)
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
