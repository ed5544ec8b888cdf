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
                             const char *doc)
{
	struct item *it = arena_new(&doc_arena, struct item);

	*it = (struct item){ kind, name, id, doc, .request = "", .project = name };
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
	return !user->nodes.n || texts_have(user->nodes, doc_text(g->info, "Swarm/NodeID"));
}

/* --- what workloads use --- */

static void use_image(struct import *im, struct item *user, const char *name, const char *id)
{
	struct item *image = NULL;
	struct daemon *host = NULL;
	const char *doc = NULL;
	struct err e;

	EACH_IN (g, im->sources)
		if (!host && (doc = daemon_get(g, &e, "/images/%s/json", url_escaped(id))) &&
		    digest_is(str_of(doc_text(doc, "Id"))))
			host = g;
	id = host ? doc_text(doc, "Id") : "";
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
		item_use(user, item_add(im, VOLUME, pattern, "", ""));
}

static void use_bind(struct import *im, struct item *user, const char *source, bool writes)
{
	const char *path =
		arena_cstr(&doc_arena, path_clean(&doc_arena, str_of(source), &(bool){ 0 }));
	struct item *it =
		item_find(im, BIND, path) ?: item_add(im, BIND, *path ? path : "/", "", "");

	EACH_IN (g, im->sources)
		if (runs_on(im, user, g))
			host_add(it, g);
	item_use(user, it);
	it->written |= writes;
}

/* Returns the mounts without the anonymous volumes. */
static const char *use_mounts(struct import *im, struct item *user, struct texts mounts)
{
	struct texts kept = { 0 };

	EACH_IN (m, mounts) {
		const char *type = doc_text(m, "Type"), *source = doc_text(m, "Source");
		const char *open, *close;
		bool volume = same(type, "volume") || !*type;

		while ((open = strstr(source, "{{")) && (close = strstr(open, "}}")) &&
		       strlen(source) < 4096)
			source = TEXT("%.*s*%s", (int)(open - source), source, close + 2);
		if (same(type, "bind"))
			use_bind(im, user, source, !doc_true(m, "ReadOnly"));
		else if (volume && *source)
			use_volumes(im, user, source, !doc_true(m, "ReadOnly"));
		else if (same(type, "image"))
			use_image(im, user, source, source);
		if (!volume || *source)
			APPEND(&kept, m);
	}
	return doc_list(kept);
}

/* --- containers --- */

/* An anonymous volume keeps its name, by which it is mounted here. */
static const char *container_mounts(struct import *im, struct item *it, const char *host)
{
	const char *mounts = use_mounts(im, it, doc_items(host, "Mounts"));
	struct texts binds = { 0 };

	EACH_IN (bind, doc_items(host, "Binds"))
		if (strchr(doc_text(bind, ""), ':'))
			APPEND(&binds, bind);
	EACH_IN (m, doc_items(it->doc, "Mounts")) {
		const char *name = doc_text(m, "Name");

		if (same(doc_text(m, "Type"), "volume") &&
		    !strstr(doc_list(binds), TEXT("\"%s:", name)) &&
		    !strstr(mounts, TEXT("\"%s\"", name)))
			APPEND(&binds, JSON("'%s:%s:%s'", name, doc_text(m, "Destination"),
			                    doc_true(m, "RW") ? "rw" : "ro"));
	}
	EACH_IN (bind, binds) {
		const char *text = doc_text(bind, "");
		const char *source = TEXT("%.*s", (int)strcspn(text, ":"), text);
		const char *mode = TEXT(",%s,", (strrchr(text, ':') ?: ":") + 1);

		(*source == '/' ? use_bind : use_volumes)(im, it, source, !strstr(mode, ",ro,"));
	}
	return doc_set(doc_set(host, "Binds", doc_list(binds)), "Mounts", mounts);
}

static const char *container_endpoints(struct import *im, struct item *it)
{
	static const char *const wishes[] = { "IPAMConfig", "Links",      "Aliases",
		                              "DriverOpts", "GwPriority", NULL };
	struct texts endpoints = { 0 };

	EACH_IN (n, doc_members(it->doc, "NetworkSettings/Networks")) {
		struct item *network = item_find(im, NETWORK, n.name);
		const char *endpoint = network ? doc_pick(n.value, wishes) : "{}";

		use_network(im, it, n.name);
		if (network && doc_members(endpoint, "IPAMConfig").n)
			network->written = true;
		APPEND(&endpoints, JSON("'%s':%s", n.name, endpoint));
	}
	return TEXT("{%s}", texts_join(endpoints, ','));
}

/* Inspect shows a link as "/db:/web/alias". */
static const char *container_relatives(struct import *im, struct item *it, const char *host)
{
	static const char *const modes[] = { "NetworkMode", "PidMode", "IpcMode" };
	struct texts links = { 0 };

	EACH_IN (link, doc_items(host, "Links")) {
		const char *text = doc_text(link, ""), *name = text + (*text == '/');

		name = TEXT("%.*s", (int)strcspn(name, ":"), name);
		use_named(im, it, CONTAINER, name);
		APPEND(&links, JSON("'%s:%s'", name, (strrchr(text, '/') ?: "/") + 1));
	}
	EACH_IN (lender, doc_items(host, "VolumesFrom")) {
		const char *text = doc_text(lender, "");

		use_named(im, it, CONTAINER, TEXT("%.*s", (int)strcspn(text, ":"), text));
	}
	for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
		if (begins(doc_text(host, modes[i]), "container:"))
			use_named(im, it, CONTAINER,
			          doc_text(host, modes[i]) + strlen("container:"));
	return doc_set(host, "Links", doc_list(links));
}

static void read_container(struct import *im, struct item *it)
{
	const char *config = doc_get(it->doc, "Config"), *host = doc_get(it->doc, "HostConfig");

	it->runs = doc_true(it->doc, "State/Running") || doc_true(it->doc, "State/Restarting");
	use_image(im, it, doc_text(config, "Image"), doc_text(it->doc, "Image"));
	host = container_relatives(im, it, container_mounts(im, it, host));
	/* Inspect shows these defaults of the source's version and kernel as if they were wishes.
	 */
	if (doc_items(host, "MaskedPaths").n)
		host = doc_set(doc_set(host, "MaskedPaths", ""), "ReadonlyPaths", "");
	host = doc_set(host, "CgroupnsMode", "");
	if (begins(doc_text(host, "NetworkMode"), "container:"))
		config = doc_set(doc_set(doc_set(config, "Hostname", ""), "Domainname", ""),
		                 "ExposedPorts", "");
	it->request = doc_set(doc_set(config, "HostConfig", host), "NetworkingConfig",
	                      JSON("{'EndpointsConfig':%s}", container_endpoints(im, it)));
}

/* --- services --- */

/* An import that has stopped a service has left {"runs":N,"replicas":N,"nodes":[..]} in its label.
 */
static const char *service_as_it_was(struct item *it, const char *spec)
{
	const char *was = doc_text(spec, "Labels/" LABEL_IMPORT);
	struct texts all = doc_items(spec, CONSTRAINTS);
	bool replicated = *doc_get(spec, "Mode/Replicated");

	it->stopped = *was && (replicated ? !doc_number(spec, "Mode/Replicated/Replicas")
	                                  : all.n && same(all.v[all.n - 1], NO_NODE));
	spec = doc_set(spec, "Labels/" LABEL_IMPORT, "");
	if (!it->stopped)
		return spec;
	it->runs = doc_number(was, "runs");
	EACH_IN (node, doc_items(was, "nodes"))
		APPEND(&it->nodes, doc_text(node, ""));
	return replicated
	               ? doc_set(spec, "Mode/Replicated/Replicas",
	                         JSON("%lld", (long long)doc_number(was, "replicas")))
	               : doc_set(spec, CONSTRAINTS, doc_list((struct texts){ all.v, all.n - 1 }));
}

static struct daemon *source_of(const struct import *im, const char *node)
{
	EACH_IN (g, im->sources)
		if (same(doc_text(g->info, "Swarm/NodeID"), doc_text(node, "ID")))
			return g;
	return NULL;
}

static void read_service(struct import *im, struct item *it, struct texts tasks, struct texts nodes)
{
	const char *spec = it->spec = service_as_it_was(it, doc_get(it->doc, "Spec"));
	const char *image = doc_text(spec, CONTAINER_SPEC "Image");
	struct texts networks = { 0 };
	bool has_files = false;

	EACH_IN (task, tasks) {
		if (it->stopped || !same(doc_text(task, "ServiceID"), it->id) ||
		    !same(doc_text(task, "Status/State"), "running"))
			continue;
		it->runs++;
		APPEND(&it->nodes, doc_text(task, "NodeID"));
	}
	use_image(im, it, image, image);
	EACH_IN (n, doc_items(spec, *doc_get(spec, NETWORKS) ? NETWORKS : "Networks")) {
		const char *target = doc_text(n, "Target"), *doc = NULL;

		if (!item_find(im, NETWORK, target)) /* Swarm has an id of its own for `host`. */
			doc = daemon_get(im->sources.v[0], &(struct err){ 0 }, "/networks/%s",
			                 url_escaped(target));
		target = doc ? doc_text(doc, "Name") : target;
		use_network(im, it, target);
		APPEND(&networks, doc_set(n, "Target", JSON("'%s'", target)));
	}
	it->request = doc_set(doc_set(spec, "Networks", ""), NETWORKS, doc_list(networks));
	/* Swarm adds this default. A deploy does not, and would see a change. */
	it->request = doc_set(it->request, CONTAINER_SPEC "Isolation", "");
	EACH_IN (s, doc_items(spec, CONTAINER_SPEC "Secrets"))
		use_named(im, it, SECRET, doc_text(s, "SecretID"));
	EACH_IN (c, doc_items(spec, CONTAINER_SPEC "Configs"))
		use_named(im, it, CONFIG, doc_text(c, "ConfigID"));
	use_mounts(im, it, doc_items(spec, CONTAINER_SPEC "Mounts"));
	EACH_IN (need, it->needs)
		has_files |= need->kind >= VOLUME && !bind_is_provided(need->name);
	EACH_IN (node, nodes)
		if (has_files && texts_have(it->nodes, doc_text(node, "ID")) &&
		    !source_of(im, node))
			PROBLEM(it,
			        "it has files on the node %s; name that node as a further source",
			        doc_text(node, "Description/Hostname"));
}

/* --- listings --- */

/* These return the listing, or NULL. */
static const char *list_volumes(struct import *im, struct daemon *g, struct err *e)
{
	const char *all = daemon_get(g, e, "/volumes");

	EACH_IN (v, doc_items(all, "Volumes")) {
		const char *name = doc_text(v, "Name");
		struct item *it = item_find(im, VOLUME, name) ?: item_add(im, VOLUME, name, "", v);

		APPEND(&it->copies, g);
	}
	return all;
}

/* From API 1.52 on, a MAC address that the user chose looks like one that Docker did. */
static const char *inspect_version(struct daemon *g)
{
	const char *doc = daemon_get(g, &(struct err){ 0 }, "/version") ?: "{}";
	const char *newest = doc_text(doc, "ApiVersion"), *oldest = doc_text(doc, "MinAPIVersion");
	int64_t minor = 0, least = 0;

	str_to_i64(str_drop(str_of(newest), strlen("1.")), &minor);
	str_to_i64(str_drop(str_of(oldest), strlen("1.")), &least);
	return minor > 51 && least <= 51 ? "/v1.51" : "";
}

static const char *list_containers(struct import *im, struct err *e)
{
	const char *version = inspect_version(im->sources.v[0]);
	const char *all = daemon_get(im->sources.v[0], e, "/containers/json?all=1");

	EACH_IN (c, doc_items(all, "")) {
		const char *id = doc_text(c, "Id"), *doc, *name;

		if (*doc_get(c, "Labels/com.docker.swarm.task.id") ||
		    *doc_get(c, "Labels/" LABEL_HELPER))
			continue;
		doc = daemon_get(im->sources.v[0], e, "%s/containers/%s/json", version,
		                 url_escaped(id));
		if (!doc && e->code != ENOENT)
			return NULL;
		name = doc_text(doc, "Name");
		if (doc)
			item_add(im, CONTAINER, name + (*name == '/'), id, doc);
	}
	return all;
}

static const char *list_kind(struct import *im, enum kind kind, struct err *e)
{
	const char *all = daemon_get(im->sources.v[0], e, "/%ss", kind_names[kind]);

	EACH_IN (o, doc_items(all, "")) {
		const char *spec = kind == NETWORK ? o : doc_get(o, "Spec");
		const char *name = doc_text(spec, "Name");

		if (!*doc_get(spec, "Labels/" LABEL_HELPER) && !doc_true(spec, "Ingress") &&
		    (kind != NETWORK || !is_word_of(name, "bridge host none docker_gwbridge")))
			item_add(im, kind, name, doc_text(o, "Id"), o);
	}
	return all;
}

static const char *list_unused_images(struct import *im, struct err *e)
{
	const char *all = daemon_get(im->sources.v[0], e, "/images/json");

	EACH_IN (image, doc_items(all, "")) {
		EACH_IN (tag, doc_items(image, "RepoTags")) {
			const char *name = doc_text(tag, ""), *id = doc_text(image, "Id");
			struct item *known = item_find(im, IMAGE, id);

			if (*name != '<' && !item_find(im, IMAGE, name) &&
			    !(known && same(TEXT("%s:latest", known->name), name)))
				use_image(im, NULL, name, id);
		}
	}
	return all;
}

static int check_swarm(struct import *im, struct texts nodes, struct err *e)
{
	struct daemon *reader = NULL; /* of secrets */
	size_t named = 0;

	EACH_IN (node, nodes) {
		named += source_of(im, node) != NULL;
		if (!reader && same(doc_text(node, "Spec/Availability"), "active"))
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
		if (other->kind == it->kind && *other->request && same(other->project, it->project))
			items_tie(other, it);
}

int survey(struct import *im, struct err *e)
{
	struct daemon *g = im->sources.v[0];
	const char *tasks = "", *nodes = "";
	struct texts all_tasks;

	EACH_IN (each, im->sources)
		if (!list_volumes(im, each, e))
			return -1;
	if (!list_kind(im, NETWORK, e) || !list_containers(im, e))
		return -1;
	if (doc_true(g->info, "Swarm/ControlAvailable") &&
	    (!list_kind(im, SECRET, e) || !list_kind(im, CONFIG, e) || !list_kind(im, SERVICE, e) ||
	     !(tasks = daemon_get(g, e, "/tasks")) || !(nodes = daemon_get(g, e, "/nodes"))))
		return -1;
	all_tasks = doc_items(tasks, "");
	EACH_IN (it, im->items) {
		if (it->kind == CONTAINER) {
			read_container(im, it);
			join_project(im, it,
			             doc_text(it->request, "Labels/com.docker.compose.project"));
		} else if (it->kind == SERVICE) {
			read_service(im, it, all_tasks, doc_items(nodes, ""));
			join_project(im, it,
			             doc_text(it->request, "Labels/com.docker.stack.namespace"));
		}
	}
	return check_swarm(im, doc_items(nodes, ""), e) || !list_unused_images(im, e) ? -1 : 0;
}
