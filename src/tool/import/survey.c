/* Reads what the source has, turns workloads into requests, and finds what belongs together. What
 * a workload needs is taken from its request, and not from what the source says it has. */
#include "tool/import/import.h"

#include "codec/crypto/sha256.h"
#include "image/change.h"

#include <errno.h>
#include <stdlib.h>

#define ITEMS_MAX 5000

const char *const kind_names[] = { "image",  "network", "secret",    "config",
	                           "volume", "bind",    "container", "service" };

bool path_within(const char *path, const char *dir)
{
	return begins(path, dir) && (!path[strlen(dir)] || path[strlen(dir)] == '/');
}

struct item *item_find(const struct import *im, enum kind kind, const char *name_or_id)
{
	EACH_IN (it, im->items)
		if (it->kind == kind && *name_or_id &&
		    (same(it->name, name_or_id) || same(it->id, name_or_id)))
			return it;
	return NULL;
}

/* Names and ids go into URLs and requests as they are, so they are checked here. */
static struct item *item_add(struct import *im, enum kind kind, const char *name, const char *id,
                             const struct json *doc)
{
	struct item *it = arena_new(&doc_arena, struct item);

	*it = (struct item){ kind, name, id, doc, .project = name };
	if (im->items.n >= ITEMS_MAX) {
		say("triton import: the source has more than %d objects; prune it", ITEMS_MAX);
		exit(1);
	}
	if (kind != IMAGE && kind != BIND &&
	    !(str_is_name(str_of(name), 1, 255) && (!*id || str_is_name(str_of(id), 25, 64))))
		PROBLEM(it, "its name or id is invalid");
	it->app = arena_new(&doc_arena, struct app);
	APPEND(&it->app->items, it);
	APPEND(&im->items, it);
	return it;
}

void items_tie(struct item *x, struct item *y)
{
	struct app *other = y->app;

	if (other == x->app)
		return;
	EACH_IN (it, other->items) {
		APPEND(&x->app->items, it);
		it->app = x->app;
	}
}

static void item_use(struct item *user, struct item *it)
{
	it->used = true;
	APPEND(&user->needs, it);
	if (it->kind >= VOLUME)
		items_tie(user, it);
	else
		it->app = NULL;
}

static void use_named(struct import *im, struct item *user, enum kind kind, const char *name)
{
	struct item *it = item_find(im, kind, name);

	if (it)
		item_use(user, it);
	else
		PROBLEM(user, "it needs the %s %s, which is not imported", kind_names[kind], name);
}

static void host_add(struct item *it, struct daemon *g)
{
	EACH_IN (known, it->hosts)
		if (known == g)
			return;
	APPEND(&it->hosts, g);
}

static bool runs_on(const struct import *im, const struct item *user, const struct daemon *g)
{
	if (user->kind == CONTAINER)
		return g == im->sources.v[0];
	return !user->nodes.n || texts_have(user->nodes, json_text(g->info, "Swarm/NodeID"));
}

/* --- what workloads use --- */

static void use_image(struct import *im, struct item *user, const char *name, const char *id)
{
	struct item *image = NULL;
	struct daemon *host = NULL;
	const struct json *doc = NULL;
	struct err e;

	EACH_IN (g, im->sources)
		if (!host && (doc = daemon_get(g, &e, "/images/%s/json", url_escaped(id))) &&
		    digest_is(str_of(json_text(doc, "Id"))))
			host = g;
	id = host ? json_text(doc, "Id") : "";
	EACH_IN (it, im->items)
		if (it->kind == IMAGE && same(it->name, name) && same(it->id, id))
			image = it;
	image = image ?: item_add(im, IMAGE, name, id, doc);
	if (host)
		host_add(image, host);
	if (user)
		item_use(user, image);
}

static void use_network(struct import *im, struct item *user, const char *name)
{
	if (!is_word_of(name, "bridge host none"))
		use_named(im, user, NETWORK, name);
}

/* The name of a service's volume may have placeholders, so it is a pattern. */
static void use_volumes(struct import *im, struct item *user, const char *pattern, bool writes)
{
	bool found = false;

	EACH_IN (it, im->items) {
		if (it->kind != VOLUME || !str_glob(str_of(pattern), str_of(it->name)))
			continue;
		EACH_IN (g, it->copies)
			if (runs_on(im, user, g))
				host_add(it, g);
		if (it->hosts.n > 1 && strchr(pattern, '*'))
			PROBLEM(it, "several nodes have it; remove the copies that no task uses");
		item_use(user, it);
		it->written |= writes;
		found = true;
	}
	if (!found && user->runs)
		PROBLEM(user, "its volume %s is on no node that you named", pattern);
	else if (!found && !strchr(pattern, '*'))
		item_use(user, item_add(im, VOLUME, pattern, "", NULL));
}

static void use_bind(struct import *im, struct item *user, const char *source, bool writes)
{
	const char *path =
		arena_cstr(&doc_arena, path_clean(&doc_arena, str_of(source), &(bool){ 0 }));
	struct item *it =
		item_find(im, BIND, path) ?: item_add(im, BIND, *path ? path : "/", "", NULL);

	EACH_IN (g, im->sources)
		if (runs_on(im, user, g))
			host_add(it, g);
	item_use(user, it);
	it->written |= writes;
}

/* Returns the mounts without the anonymous volumes. */
static struct json *use_mounts(struct import *im, struct item *user, const struct json *mounts)
{
	struct json *kept = TREE("[]");

	JSON_EACH (m, mounts) {
		const char *type = json_text(m, "Type"), *source = json_text(m, "Source");
		const char *open, *close;
		bool volume = same(type, "volume") || !*type;

		while ((open = strstr(source, "{{")) && (close = strstr(open, "}}")) &&
		       strlen(source) < 4096)
			source = TEXT("%.*s*%s", (int)(open - source), source, close + 2);
		if (same(type, "bind"))
			use_bind(im, user, source, !json_is(m, "ReadOnly", "true"));
		else if (volume && *source)
			use_volumes(im, user, source, !json_is(m, "ReadOnly", "true"));
		else if (same(type, "image"))
			use_image(im, user, source, source);
		if (!volume || *source)
			json_append(&doc_arena, kept, "", m);
	}
	return kept;
}

/* --- containers --- */

static bool binds_have(const struct json *binds, const char *source)
{
	JSON_EACH (bind, binds)
		if (begins(bind->text, TEXT("%s:", source)))
			return true;
	return false;
}

/* An anonymous volume keeps its name, by which it is mounted here. */
static void container_mounts(struct import *im, struct item *it, struct json *host)
{
	struct json *mounts = use_mounts(im, it, json_at(host, "Mounts")), *binds = TREE("[]");

	JSON_EACH (bind, json_at(host, "Binds"))
		if (strchr(bind->text, ':'))
			json_append(&doc_arena, binds, "", bind);
	JSON_EACH (m, json_at(it->doc, "Mounts")) {
		const char *name = json_text(m, "Name");

		if (json_is(m, "Type", "volume") && !binds_have(binds, name) &&
		    !json_find(mounts, "Source", name))
			json_append(&doc_arena, binds, "",
			            STRING(TEXT("%s:%s:%s", name, json_text(m, "Destination"),
			                        json_is(m, "RW", "true") ? "rw" : "ro")));
	}
	JSON_EACH (bind, binds) {
		const char *text = bind->text;
		const char *source = TEXT("%.*s", (int)strcspn(text, ":"), text);
		const char *mode = TEXT(",%s,", (strrchr(text, ':') ?: ":") + 1);

		(*source == '/' ? use_bind : use_volumes)(im, it, source, !strstr(mode, ",ro,"));
	}
	json_set(&doc_arena, host, "Binds", binds);
	json_set(&doc_arena, host, "Mounts", mounts);
}

static struct json *container_endpoints(struct import *im, struct item *it)
{
	static const char *const wishes[] = { "IPAMConfig", "Links",      "Aliases",
		                              "DriverOpts", "GwPriority", NULL };
	struct json *endpoints = TREE("{}");

	JSON_EACH (n, json_at(it->doc, "NetworkSettings/Networks")) {
		struct item *network = item_find(im, NETWORK, n->name);
		const struct json *endpoint = doc_pick(network ? n : NULL, wishes);

		use_network(im, it, n->name);
		if (network && json_first(json_at(endpoint, "IPAMConfig")))
			network->written = true;
		json_set(&doc_arena, endpoints, n->name, endpoint);
	}
	return endpoints;
}

/* Inspect shows a link as "/db:/web/alias". */
static void container_relatives(struct import *im, struct item *it, struct json *host)
{
	static const char *const modes[] = { "NetworkMode", "PidMode", "IpcMode" };
	struct json *links = TREE("[]");

	JSON_EACH (link, json_at(host, "Links")) {
		const char *text = link->text, *name = text + (*text == '/');

		name = TEXT("%.*s", (int)strcspn(name, ":"), name);
		use_named(im, it, CONTAINER, name);
		json_append(&doc_arena, links, "",
		            STRING(TEXT("%s:%s", name, (strrchr(text, '/') ?: "/") + 1)));
	}
	JSON_EACH (lender, json_at(host, "VolumesFrom")) {
		const char *text = lender->text;

		use_named(im, it, CONTAINER, TEXT("%.*s", (int)strcspn(text, ":"), text));
	}
	for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
		if (begins(json_text(host, modes[i]), "container:"))
			use_named(im, it, CONTAINER,
			          json_text(host, modes[i]) + strlen("container:"));
	json_set(&doc_arena, host, "Links", links);
}

static void read_container(struct import *im, struct item *it)
{
	struct json *config = doc_copy(json_at(it->doc, "Config"));
	struct json *host = doc_copy(json_at(it->doc, "HostConfig"));

	it->runs = json_is(it->doc, "State/Running", "true") ||
	           json_is(it->doc, "State/Restarting", "true");
	use_image(im, it, json_text(config, "Image"), json_text(it->doc, "Image"));
	container_mounts(im, it, host);
	container_relatives(im, it, host);
	/* Inspect shows these defaults of the source's version and kernel as if they were wishes.
	 */
	if (json_first(json_at(host, "MaskedPaths"))) {
		json_set(&doc_arena, host, "MaskedPaths", NULL);
		json_set(&doc_arena, host, "ReadonlyPaths", NULL);
	}
	json_set(&doc_arena, host, "CgroupnsMode", NULL);
	if (begins(json_text(host, "NetworkMode"), "container:")) {
		json_set(&doc_arena, config, "Hostname", NULL);
		json_set(&doc_arena, config, "Domainname", NULL);
		json_set(&doc_arena, config, "ExposedPorts", NULL);
	}
	json_set(&doc_arena, config, "HostConfig", host);
	json_set(&doc_arena, config, "NetworkingConfig",
	         doc_with(NULL, "EndpointsConfig", container_endpoints(im, it)));
	it->request = config;
}

/* --- services --- */

/* An import that has stopped a service has left {"runs":N,"replicas":N,"nodes":[..]} in its label.
 */
static const struct json *service_as_it_was(struct item *it, const struct json *spec)
{
	const char *label = json_text(spec, "Labels/" LABEL_IMPORT);
	const struct json *was = doc_parse(label), *all = json_at(spec, CONSTRAINTS);
	bool replicated = json_at(spec, "Mode/Replicated");
	struct json *own = TREE("[]");

	it->stopped = *label && (replicated ? !json_int(spec, "Mode/Replicated/Replicas")
	                                    : all && json_is(all->last, "", NO_NODE));
	spec = doc_with(spec, "Labels/" LABEL_IMPORT, NULL);
	if (!it->stopped)
		return spec;
	it->runs = json_int(was, "runs");
	JSON_EACH (node, json_at(was, "nodes"))
		APPEND(&it->nodes, node->text);
	if (replicated)
		return doc_with(spec, "Mode/Replicated/Replicas",
		                json_number(&doc_arena, json_int(was, "replicas")));
	JSON_EACH (rule, all)
		if (rule->next)
			json_append(&doc_arena, own, "", rule);
	return doc_with(spec, CONSTRAINTS, own);
}

static struct daemon *source_of(const struct import *im, const struct json *node)
{
	EACH_IN (g, im->sources)
		if (same(json_text(g->info, "Swarm/NodeID"), json_text(node, "ID")))
			return g;
	return NULL;
}

static void read_service(struct import *im, struct item *it, const struct json *tasks,
                         const struct json *nodes)
{
	const struct json *spec = it->spec = service_as_it_was(it, json_at(it->doc, "Spec"));
	const char *image = json_text(spec, CONTAINER_SPEC "Image");
	struct json *networks = TREE("[]"), *request;
	bool has_files = false;

	JSON_EACH (task, tasks) {
		if (it->stopped || !json_is(task, "ServiceID", it->id) ||
		    !json_is(task, "Status/State", "running"))
			continue;
		it->runs++;
		APPEND(&it->nodes, json_text(task, "NodeID"));
	}
	use_image(im, it, image, image);
	JSON_EACH (n, json_at(spec, NETWORKS) ?: json_at(spec, "Networks")) {
		const char *target = json_text(n, "Target");
		const struct json *doc = NULL;

		if (!item_find(im, NETWORK, target)) /* Swarm has an id of its own for `host`. */
			doc = daemon_get(im->sources.v[0], &(struct err){ 0 }, "/networks/%s",
			                 url_escaped(target));
		target = doc ? json_text(doc, "Name") : target;
		use_network(im, it, target);
		json_append(&doc_arena, networks, "", doc_with(n, "Target", STRING(target)));
	}
	it->request = request = doc_with(spec, "Networks", NULL);
	json_put(&doc_arena, request, NETWORKS, networks);
	/* Swarm adds this default. A deploy does not, and would see a change. */
	json_put(&doc_arena, request, CONTAINER_SPEC "Isolation", NULL);
	JSON_EACH (s, json_at(spec, CONTAINER_SPEC "Secrets"))
		use_named(im, it, SECRET, json_text(s, "SecretID"));
	JSON_EACH (c, json_at(spec, CONTAINER_SPEC "Configs"))
		use_named(im, it, CONFIG, json_text(c, "ConfigID"));
	use_mounts(im, it, json_at(spec, CONTAINER_SPEC "Mounts"));
	EACH_IN (need, it->needs)
		has_files |= need->kind >= VOLUME && !bind_is_provided(need->name);
	JSON_EACH (node, nodes)
		if (has_files && texts_have(it->nodes, json_text(node, "ID")) &&
		    !source_of(im, node))
			PROBLEM(it,
			        "it has files on the node %s; name that node as a further source",
			        json_text(node, "Description/Hostname"));
}

/* --- listings --- */

/* These return the listing, or NULL. */
static const struct json *list_volumes(struct import *im, struct daemon *g, struct err *e)
{
	const struct json *all = daemon_get(g, e, "/volumes");

	JSON_EACH (v, json_at(all, "Volumes")) {
		const char *name = json_text(v, "Name");
		struct item *it = item_find(im, VOLUME, name) ?: item_add(im, VOLUME, name, "", v);

		APPEND(&it->copies, g);
	}
	return all;
}

/* From API 1.52 on, a MAC address that the user chose looks like one that Docker did. */
static const char *inspect_version(struct daemon *g)
{
	const struct json *doc = daemon_get(g, &(struct err){ 0 }, "/version");
	const char *newest = json_text(doc, "ApiVersion"),
		   *oldest = json_text(doc, "MinAPIVersion");
	int64_t minor = 0, least = 0;

	str_to_i64(str_drop(str_of(newest), strlen("1.")), &minor);
	str_to_i64(str_drop(str_of(oldest), strlen("1.")), &least);
	return minor > 51 && least <= 51 ? "/v1.51" : "";
}

static const struct json *list_containers(struct import *im, struct err *e)
{
	const char *version = inspect_version(im->sources.v[0]);
	const struct json *all = daemon_get(im->sources.v[0], e, "/containers/json?all=1");

	JSON_EACH (c, all) {
		const char *id = json_text(c, "Id"), *name;
		const struct json *doc;

		if (json_at(c, "Labels/com.docker.swarm.task.id") ||
		    json_at(c, "Labels/" LABEL_HELPER))
			continue;
		doc = daemon_get(im->sources.v[0], e, "%s/containers/%s/json", version,
		                 url_escaped(id));
		if (!doc && e->code != ENOENT)
			return NULL;
		name = json_text(doc, "Name");
		if (doc)
			item_add(im, CONTAINER, name + (*name == '/'), id, doc);
	}
	return all;
}

static const struct json *list_kind(struct import *im, enum kind kind, struct err *e)
{
	const struct json *all = daemon_get(im->sources.v[0], e, "/%ss", kind_names[kind]);

	JSON_EACH (o, all) {
		const struct json *spec = kind == NETWORK ? o : json_at(o, "Spec");
		const char *name = json_text(spec, "Name");

		if (!json_at(spec, "Labels/" LABEL_HELPER) && !json_is(spec, "Ingress", "true") &&
		    (kind != NETWORK || !is_word_of(name, "bridge host none docker_gwbridge")))
			item_add(im, kind, name, json_text(o, "Id"), o);
	}
	return all;
}

static const struct json *list_unused_images(struct import *im, struct err *e)
{
	const struct json *all = daemon_get(im->sources.v[0], e, "/images/json");

	JSON_EACH (image, all) {
		JSON_EACH (tag, json_at(image, "RepoTags")) {
			const char *name = tag->text, *id = json_text(image, "Id");
			struct item *known = item_find(im, IMAGE, id);

			if (*name != '<' && !item_find(im, IMAGE, name) &&
			    !(known && same(TEXT("%s:latest", known->name), name)))
				use_image(im, NULL, name, id);
		}
	}
	return all;
}

static int check_swarm(struct import *im, const struct json *nodes, struct err *e)
{
	struct daemon *reader = NULL; /* of secrets */
	size_t named = 0;

	JSON_EACH (node, nodes) {
		named += source_of(im, node) != NULL;
		if (!reader && json_is(node, "Spec/Availability", "active"))
			reader = source_of(im, node);
	}
	if (im->sources.n > 1 && named != im->sources.n)
		return err_set(e, EINVAL, "name a Swarm's manager, and then its other nodes");
	EACH_IN (it, im->items)
		if (it->kind == SECRET && reader)
			host_add(it, reader);
		else if (it->kind == SECRET)
			PROBLEM(it, "only a task can read it; name an active node as a source");
	return 0;
}

static void join_project(struct import *im, struct item *it, const char *project)
{
	it->project = *project ? project : it->name;
	EACH_IN (other, im->items)
		if (other->kind == it->kind && other->request && same(other->project, it->project))
			items_tie(other, it);
}

int survey(struct import *im, struct err *e)
{
	struct daemon *g = im->sources.v[0];
	const struct json *tasks = NULL, *nodes = NULL;

	EACH_IN (each, im->sources)
		if (!list_volumes(im, each, e))
			return -1;
	if (!list_kind(im, NETWORK, e) || !list_containers(im, e))
		return -1;
	if (json_is(g->info, "Swarm/ControlAvailable", "true") &&
	    (!list_kind(im, SECRET, e) || !list_kind(im, CONFIG, e) || !list_kind(im, SERVICE, e) ||
	     !(tasks = daemon_get(g, e, "/tasks")) || !(nodes = daemon_get(g, e, "/nodes"))))
		return -1;
	EACH_IN (it, im->items) {
		if (it->kind == CONTAINER) {
			read_container(im, it);
			join_project(im, it,
			             json_text(it->request, "Labels/com.docker.compose.project"));
		} else if (it->kind == SERVICE) {
			read_service(im, it, tasks, nodes);
			join_project(im, it,
			             json_text(it->request, "Labels/com.docker.stack.namespace"));
		}
	}
	return check_swarm(im, nodes, e) || !list_unused_images(im, e) ? -1 : 0;
}
