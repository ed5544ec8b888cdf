/* Finds out what would not work here, and prints the plan. It leaves nothing behind on either side.
 */
#include "tool/import/transfer.h"

#include "model/messages.h"
#include "model/volume/binds.h"
#include "tool/table.h"

#include <errno.h>

#define LAYER_PATHS_MAX 1000
#define NO_SUCH_ID      "0000000000000000000000000000000000000000000000000000000000000000"

/* --- applications --- */

struct items app_contents(const struct app *app)
{
	struct items all = { 0 };

	for (enum kind kind = IMAGE; kind <= SERVICE; kind++) {
		EACH_IN (it, app->items) {
			for (size_t i = 0; i <= it->needs.n; i++) {
				struct item *next = i < it->needs.n ? it->needs.v[i] : it;
				bool wanted = next->kind == kind;

				for (size_t k = 0; wanted && k < all.n; k++)
					wanted = all.v[k] != next;
				if (wanted)
					APPEND(&all, next);
			}
		}
	}
	return all;
}

bool app_leads(const struct item *it)
{
	return it->app && it->app->chosen && it->app->items.v[0] == it;
}

bool app_is_blocked(const struct app *app)
{
	EACH_IN (it, app_contents(app))
		if (it->problems.n)
			return true;
	return false;
}

const char *app_name(const struct app *app)
{
	const struct item *first = app->items.v[0];
	struct texts names = { 0 };

	EACH_IN (it, app->items)
		if (it->kind >= CONTAINER && !texts_have(names, it->project))
			APPEND(&names, it->project);
	return names.n ? texts_join(names, '+')
	               : TEXT("unused %s %s", kind_names[first->kind], first->name);
}

static int choose(struct import *im, struct err *e)
{
	EACH_IN (it, im->items) /* Nobody asks for anonymous volumes that nothing uses. */
		if (it->app && !im->only.n && !str_is_hex(str_of(it->name), 64))
			it->app->chosen = true;
	EACH_IN (name, im->only) {
		bool found = false;

		EACH_IN (it, im->items)
			if (it->app && (same(it->name, name) || same(it->project, name)))
				found = it->app->chosen = true;
		if (!found)
			return err_set(e, ENOENT,
			               "the source has no project, stack, container, service or "
			               "unused object %s",
			               name);
	}
	return 0;
}

static bool has_begun_to_move(const struct app *app)
{
	EACH_IN (it, app->items)
		if (it->stopped)
			return true;
	return false;
}

/* Applications that share a network move together, so that they keep reaching each other. */
static void tie_neighbours(struct import *im, struct item *network)
{
	struct item *first = NULL, *left = NULL;

	EACH_IN (it, im->items) {
		EACH_IN (need, it->needs) {
			if (need != network)
				continue;
			if (!it->app->chosen || app_is_blocked(it->app))
				left = it->stopped || !it->runs ? left : it;
			else if (!has_begun_to_move(it->app))
				items_tie(first = first ?: it, it);
		}
	}
	if (first && left)
		NOTE(network, "%s stays at the source, and cannot be reached over it", left->name);
}

/* --- checks --- */

static const char *cpu_name(const char *machine)
{
	return same(machine, "x86_64")    ? "amd64"
	       : same(machine, "aarch64") ? "arm64"
	                                  : url_escaped(machine);
}

static bool has_cpu(const struct import *im, const char *cpu)
{
	JSON_EACH (node, im->nodes)
		if (same(cpu_name(json_text(node, "Description/Platform/Architecture")), cpu))
			return true;
	return false;
}

/* The data center checks a request before it looks for what the request names. So one that names
 * something absent shows what would be refused, and creates nothing. */
static void probe(struct import *im, struct item *it, const char *target,
                  const struct json *request)
{
	struct err e;

	if (!daemon_post(&im->here, target, PRINT(request), &e) && e.code != ENOENT)
		PROBLEM(it, "%s%s", e.msg,
		        e.code == EPERM && !im->privileged ? " (an operator can add --privileged)"
		                                           : "");
}

static void check_image(struct import *im, struct item *it, const struct json *here)
{
	const char *cpu = json_text(it->doc, "Architecture");

	it->foreign = *cpu && !has_cpu(im, cpu);
	if (it->foreign && !here && !strchr(it->name, '@'))
		PROBLEM(it, "it is for %s, and no node has that CPU; pull or build it here first",
		        cpu);
	else if (it->foreign)
		NOTE(it, "it is for %s, so the data center's own image of that name is used", cpu);
	else if (!it->hosts.n && !here)
		NOTE(it, "no source has it, so it is pulled");
	else if (here && it->hosts.n && !json_is(here, "Id", it->id))
		NOTE(it, "the name stays with another image here, which the next deploy will use");
}

static void check_network(struct import *im, struct item *it)
{
	struct err e;

	/* The name is checked last. */
	if (!daemon_post(&im->here, "/networks/create",
	                 PRINT(doc_with(network_request(it), "Name", STRING("bridge"))), &e) &&
	    !strstr(e.msg, MSG_PREDEFINED))
		PROBLEM(it, "%s", e.msg);
}

static void check_copy(struct import *im, struct item *it)
{
	struct err e;

	EACH_IN (g, it->hosts)
		if (helper_choose(im, g, &e) ||
		    (it->kind != SECRET && helper_choose(im, &im->here, &e))) {
			PROBLEM(it, "%s", e.msg);
			return;
		}
}

static void check_volume(struct import *im, struct item *it, const struct json *here)
{
	const char *driver = json_text(it->doc, "Driver");
	const struct json *options = json_at(it->doc, "Options");

	it->hosts = it->used ? it->hosts : it->copies;
	if (*driver && !same(driver, "local")) {
		PROBLEM(it, "its driver %s does not exist here", driver);
	} else if (json_at(options, "device") || json_at(options, "type") ||
	           json_at(options, "o")) {
		it->hosts.n = 0;
		if (!im->privileged &&
		    (!json_is(options, "type", "tmpfs") || strstr(json_text(options, "o"), "bind")))
			PROBLEM(it, "it mounts %s, which takes an operator and --privileged",
			        json_text(options, "device"));
		NOTE(it, "it keeps its options, and no files are copied");
	} else if (same(it->name, BIND_TREE)) {
		PROBLEM(it, "this name is reserved for bind mounts");
	} else if (it->hosts.n < it->copies.n) {
		NOTE(it, "it is not scope=node: copies on nodes where no task uses it stay there");
	}
	if (here)
		NOTE(it, "it exists here, and is %s",
		     it->hosts.n ? "filled only if it has no data" : "used as it is");
	if (here && it->hosts.n > 1 && !json_is(here, "Options/scope", "node"))
		PROBLEM(it, "several nodes have it, but here it is not scope=node; remove it here");
	for (size_t i = 0; it->hosts.n > 1 && i < it->hosts.n; i++) {
		const struct daemon *g = it->hosts.v[i];
		const char *name = json_text(g->info, "Name");

		if (g->node)
			NOTE(it, "it becomes scope=node: the files of %s go to %s", name, g->node);
		else
			PROBLEM(it,
			        "it cannot become scope=node: no node here takes the place of %s; "
			        "choose one with --node %s=NODE",
			        name, name);
	}
	check_copy(im, it);
}

bool bind_is_provided(const char *path)
{
	return is_word_of(path, "/var/run/docker.sock /run/docker.sock /etc/localtime "
	                        "/etc/timezone /dev/net/tun /sys/fs/cgroup");
}

static bool is_part_of_host(const char *path, const char *docker_root)
{
	const char *const whole[] = { "/proc",    "/sys",  "/dev",         "/run",
		                      "/var/run", "/boot", "/lib/modules", docker_root };

	for (size_t i = 0; i < sizeof whole / sizeof *whole; i++)
		if (*whole[i] && (path_within(path, whole[i]) || path_within(whole[i], path)))
			return true;
	return is_word_of(path, "/ /etc /usr /var/log");
}

static void check_bind(struct import *im, struct item *it)
{
	struct err e;

	if (daemon_get(&im->here, &e, "/triton/v1/datacenter")) { /* only an operator may */
		it->hosts.n = 0;
		if (im->privileged)
			NOTE(it, "it is not copied, and must exist on the node that runs its "
			         "container");
		else
			PROBLEM(it, "an operator's binds are paths of a node; import with an "
			            "ordinary account, or copy it yourself and add --privileged");
	} else if (bind_is_provided(it->name)) {
		it->hosts.n = 0;
		NOTE(it, "triton provides it%s",
		     strstr(it->name, "docker") ? ", with all rights of your account" : "");
	} else if (is_part_of_host(it->name, json_text(im->sources.v[0]->info, "DockerRootDir"))) {
		PROBLEM(it, "it is a part of the host itself, which only an operator can mount");
	} else if (it->hosts.n > 1 && it->written) {
		PROBLEM(it,
		        "tasks on several nodes write to it, and here they would share one copy");
	} else {
		it->hosts.n = it->hosts.n > 0;
		check_copy(im, it);
	}
}

/* A bind inside another one is copied with that. */
static void fold_bind(struct import *im, struct item *inner)
{
	EACH_IN (outer, im->items) {
		if (outer->kind != BIND || outer == inner ||
		    !path_within(inner->name, outer->name) || is_part_of_host(outer->name, "") ||
		    bind_is_provided(inner->name))
			continue;
		items_tie(outer, inner);
		outer->written |= inner->written;
		inner->hosts.n = 0;
	}
}

static void check_port(struct import *im, struct item *it, const char *address, const char *port,
                       const char *protocol)
{
	struct err e;
	int64_t number;

	if (!it->runs || !str_to_i64(str_of(port), &number) || !number ||
	    daemon_get(&im->here, &e, "/triton/v1/ports/%s/%s?address=%s", url_escaped(protocol),
	               port, url_escaped(address)))
		return;
	PROBLEM(it, "%s", e.msg);
}

/* The label says "ID STARTED running" of the container at the source. */
static void check_earlier(struct item *it, const struct json *here)
{
	const char *label = json_text(here, "Config/Labels/" LABEL_IMPORT);

	it->started = !json_is(here, "State/Status", "created");
	it->stopped = !it->runs &&
	              begins(label, TEXT("%s %s ", it->id, json_text(it->doc, "State/StartedAt")));
	if (!begins(label, TEXT("%s ", it->id)))
		PROBLEM(it, "another container has this name here");
	else if (it->started && !it->stopped)
		PROBLEM(it, "it was imported before, and has since run on both sides");
	it->runs |= str_ends(str_of(label), STR(" running"));
}

static void check_container(struct import *im, struct item *it, const struct json *here)
{
	struct texts changed;
	size_t deleted;
	struct err e;

	if (here)
		check_earlier(it, here);
	if (it->started)
		return;
	if (json_is(it->request, "HostConfig/AutoRemove", "true"))
		PROBLEM(it, "it was started with --rm, so stopping it would delete it");
	probe(im, it, "/containers/create",
	      doc_with(it->request, "Image", STRING("sha256:" NO_SUCH_ID)));
	JSON_EACH (port, json_at(it->request, "HostConfig/PortBindings")) {
		JSON_EACH (b, port) {
			const char *address = json_text(b, "HostIp");

			check_port(im, it, address, json_text(b, "HostPort"),
			           (strchr(port->name, '/') ?: "/tcp") + 1);
			if (*address && !is_word_of(address, "0.0.0.0 :: 127.0.0.1 ::1"))
				NOTE(it,
				     "it publishes %s on %s, which must be an address of a node",
				     port->name, address);
		}
	}
	if (!json_int(it->request, "HostConfig/Memory"))
		NOTE(it,
		     "it has no memory limit, so it gets 1 GiB, unless the account may overcommit");
	if (layer_changes(im, it, &changed, &deleted, &e))
		PROBLEM(it, "%s", e.msg);
	else if (changed.n > LAYER_PATHS_MAX)
		PROBLEM(it,
		        "it has changed over %d paths outside its volumes; commit or recreate it",
		        LAYER_PATHS_MAX);
	else if (changed.n)
		NOTE(it, "its changes outside volumes are copied in the pause: %s%s", changed.v[0],
		     changed.n > 1 ? TEXT(" and %zu more", changed.n - 1) : "");
	if (deleted)
		NOTE(it, "what it has deleted from its image will be back");
}

struct constraint constraint_parse(const char *text)
{
	size_t n = strcspn(text, "!=");

	return (struct constraint){ arena_cstr(&doc_arena, str_trim(str_make(text, n))),
		                    arena_cstr(&doc_arena, str_trim(str_drop(str_of(text), n + 2))),
		                    text[n] == '=' };
}

static void check_constraint(const struct import *im, struct item *it, struct constraint c)
{
	const char *path = same(c.key, "node.id")         ? "ID"
	                   : same(c.key, "node.hostname") ? "Description/Hostname"
	                   : begins(c.key, "node.labels.")
	                           ? TEXT("Spec/Labels/%s", c.key + strlen("node.labels."))
	                           : NULL;

	if (!path || !c.equal || !it->runs || strchr(c.key, '/'))
		return;
	JSON_EACH (node, im->nodes)
		if (str_eq_nocase(str_of(json_text(node, path)), str_of(c.value)))
			return;
	PROBLEM(it, "no node here has %s==%s; use `triton node label`, or change the constraint",
	        c.key, c.value);
}

static void check_service(struct import *im, struct item *it, const struct json *here)
{
	const struct json *spec = it->request;

	it->started = here;
	if (here && !it->stopped)
		PROBLEM(it, "a service has this name here already");
	if (here)
		return;
	if (service_is_job(it)) {
		NOTE(it, "it is a job and is left out, since creating it would run it");
		return;
	}
	probe(im, it, "/services/create",
	      doc_with(spec, NETWORKS, TREE("[{'Target':'" NO_SUCH_ID "'}]")));
	probe(im, it, "/containers/create",
	      TREE("{'Image':'sha256:" NO_SUCH_ID
	           "','HostConfig':{'CapAdd':%s,'Sysctls':%s,'NetworkMode':'%s','LogConfig':{'Type'"
	           ":'%s','Config':%s}}}",
	           PRINT(json_at(spec, CONTAINER_SPEC "CapabilityAdd") ?: TREE("[]")),
	           PRINT(doc_copy(json_at(spec, CONTAINER_SPEC "Sysctls"))),
	           json_find(json_at(spec, NETWORKS), "Target", "host") ? "host" : "none",
	           json_text(spec, "TaskTemplate/LogDriver/Name"),
	           PRINT(doc_copy(json_at(spec, "TaskTemplate/LogDriver/Options")))));
	JSON_EACH (p, json_at(spec, "EndpointSpec/Ports"))
		check_port(im, it, "", json_text(p, "PublishedPort"),
		           *json_text(p, "Protocol") ? json_text(p, "Protocol") : "tcp");
	JSON_EACH (rule, json_at(spec, CONSTRAINTS))
		check_constraint(im, it, constraint_parse(rule->text));
	if (!json_int(spec, "TaskTemplate/Resources/Limits/MemoryBytes"))
		NOTE(it, "it has no memory limit, so each task gets 1 GiB, unless the account may "
		         "overcommit");
	EACH_IN (need, it->needs) {
		JSON_EACH (v, json_at(need->doc, "Config/Volumes"))
			if (!strstr(PRINT(json_at(spec, CONTAINER_SPEC "Mounts")),
			            JSON("'%s'", v->name)))
				NOTE(it,
				     "its anonymous volume %s starts empty, as in every new task",
				     v->name);
		if (need->kind == VOLUME && need->hosts.n > 1 &&
		    need->hosts.n < json_count(im->nodes))
			NOTE(it, "a task on any other node finds %s empty", need->name);
		if (need->kind == VOLUME && need->hosts.n == 1 && need->written &&
		    json_count(im->nodes) > 1 && json_at(spec, "Mode/Global"))
			NOTE(it,
			     "all its tasks share %s, unless you first create that with -o "
			     "scope=node",
			     need->name);
	}
}

static bool is_named(const struct json *doc, const char *wanted)
{
	const char *name = json_text(doc, json_at(doc, "Spec") ? "Spec/Name" : "Name");

	return same(name + (*name == '/'), wanted);
}

static int check(struct import *im, struct item *it, struct err *e)
{
	const struct json *here =
		it->kind == BIND
			? NULL
			: daemon_get(&im->here, e, "/%ss/%s%s", kind_names[it->kind],
	                             url_escaped(it->name),
	                             it->kind == IMAGE || it->kind == CONTAINER ? "/json" : "");

	if (!here && it->kind != BIND && e->code != ENOENT && e->code != EINVAL)
		return -1;
	if (here && it->kind != IMAGE && !is_named(here, it->name))
		here = NULL; /* Its id only begins with that name. */
	if (here && it->kind != IMAGE)
		it->new_id = json_text(here, "Id");
	if (it->kind == IMAGE)
		check_image(im, it, here);
	else if (it->kind == VOLUME)
		check_volume(im, it, here);
	else if (it->kind == BIND)
		check_bind(im, it);
	else if (it->kind == CONTAINER)
		check_container(im, it, here);
	else if (it->kind == SERVICE)
		check_service(im, it, here);
	else if (here)
		NOTE(it, "it exists here, and is used as it is");
	else if (it->kind == NETWORK)
		check_network(im, it);
	else if (it->kind == SECRET &&
	         (json_at(it->doc, "Spec/Driver") || json_at(it->doc, "Spec/Templating")))
		PROBLEM(it, "it has a driver or is a template, so no task sees its text; create it "
		            "here first");
	else
		check_copy(im, it);
	return 0;
}

/* A node here takes the place of the source's node of the same name, unless --node says otherwise.
 */
static int match_daemons(struct import *im, struct err *e)
{
	struct texts taken = { 0 };

	EACH_IN (g, im->sources) {
		const char *name = json_text(g->info, "Name"), *wanted = name;

		g->cpu = cpu_name(json_text(g->info, "Architecture"));
		EACH_IN (pair, im->renamed)
			if (begins(pair, TEXT("%s=", name)))
				wanted = pair + strlen(name) + 1;
		JSON_EACH (node, im->nodes)
			if (json_is(node, "Description/Hostname", wanted) &&
			    !texts_have(taken, wanted))
				APPEND(&taken, g->node = wanted);
		if (wanted != name && !g->node)
			return err_set(e, ENOENT,
			               "--node: there is no node %s, or it is named twice", wanted);
	}
	im->here.cpu = im->sources.v[0]->cpu; /* Volumes should live where their images can run. */
	if (!has_cpu(im, im->here.cpu))
		im->here.cpu = cpu_name(json_text(im->here.info, "Architecture"));
	return 0;
}

int plan_make(struct import *im, struct err *e)
{
	if (!(im->nodes = daemon_get(&im->here, e, "/nodes")))
		return -1;
	EACH_IN (it, im->items)
		if (it->kind == BIND)
			fold_bind(im, it);
	if (match_daemons(im, e) || choose(im, e))
		return -1;
	EACH_IN (it, im->items)
		if ((!it->app || it->app->chosen) && !it->problems.n && check(im, it, e))
			return -1;
	EACH_IN (it, im->items)
		if (app_leads(it) && !app_is_blocked(it->app) && !has_begun_to_move(it->app))
			trees_inspect(im, it->app);
	inspection_end(im);
	EACH_IN (it, im->items)
		if (it->kind == NETWORK)
			tie_neighbours(im, it);
	return 0;
}

/* --- printing --- */

static void print_line(const char *text)
{
	printf("%.*s\n", STR_ARG(table_clean(&doc_arena, str_of(text))));
}

const char *app_describe(const struct app *app)
{
	struct texts objects = { 0 };

	EACH_IN (it, app_contents(app))
		APPEND(&objects, JSON("{'kind':'%s','name':'%s','notes':%s,'problems':%s}",
		                      kind_names[it->kind], it->name, texts_json(it->notes),
		                      texts_json(it->problems)));
	return JSON("[%s]", texts_join(objects, ','));
}

void app_print(const struct app *app)
{
	print_line(TEXT("%s%s", app_name(app), app_is_blocked(app) ? " stays at the source" : ""));
	EACH_IN (it, app_contents(app)) {
		if (it->used || it->kind >= CONTAINER)
			print_line(TEXT("  %-9s  %s", kind_names[it->kind], it->name));
		EACH_IN (text, it->problems)
			print_line(TEXT("    problem: %s", text));
		EACH_IN (text, it->notes)
			print_line(TEXT("    note: %s", text));
	}
}
