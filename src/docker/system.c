/* The daemon itself: ping, version, info, events, disk usage. */
#include "docker/swarm.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/version.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "docker/compose_events.h"
#include "docker/render.h"
#include "api/project/projects.h"
#include "api/container/sizes.h"
#include "api/auth/users.h"
#include "model/node/shutdown.h"
#include "model/image/build.h"
#include "store/view_records.h"

#include <errno.h>
#include <sys/utsname.h>

int sys_ping(struct req *r, struct err *e)
{
	struct str host, port;

	/* Clients with buildx use BuildKit whatever this says. Older ones keep the builder that their own engine gives them. */
	reply_header(r, "Builder-Version", STR("1"));
	reply_header(r, "Swarm", STR("active/manager"));
	if (host_port_cut(api_of(r)->portal.address, &host, &port)) /* `triton setup` follows it */
		reply_header(r, "Triton-Cloudapi-Port", port);
	reply_header(r, "Cache-Control", STR("no-cache, no-store, must-revalidate"));
	reply_header(r, "Pragma", STR("no-cache"));
	return reply_text(r, 200, "text/plain; charset=utf-8", STR("OK"), e);
}

static const char *machine_arch(const char *machine)
{
	return str_is(str_of(machine), "x86_64") ? "amd64" : str_is(str_of(machine), "aarch64") ? "arm64" : machine;
}

struct component { struct str name, version; struct pairs details; };
struct components { struct component *v; size_t n; };
static const struct field component_fields[] = {
	FIELD(1, component, name,    "Name",    0),
	FIELD(2, component, version, "Version", 0),
	FIELD(3, component, details, "Details", 0),
	FIELD_END
};
struct version {
	struct { struct str name; } platform;
	struct components components;
	struct str version, api, min_api, git, go, os, arch, kernel, built;
	bool experimental;
};
static const struct field platform_fields[] = {
	{ .tag = 1, .kind = F_STR, .off = 0, .size = sizeof(struct str), .json = "Name" },
	FIELD_END
};
static const struct field version_fields[] = {
	FIELD_OBJ(1, version, platform, "Platform", 0, platform_fields),
	FIELD_LIST(2, version, components, "Components", 0, component_fields, struct component),
	FIELD(3,  version, version,      "Version",       0),
	FIELD(4,  version, api,          "ApiVersion",    0),
	FIELD(5,  version, min_api,      "MinAPIVersion", 0),
	FIELD(6,  version, git,          "GitCommit",     0),
	FIELD(7,  version, go,           "GoVersion",     0),
	FIELD(8,  version, os,           "Os",            0),
	FIELD(9,  version, arch,         "Arch",          0),
	FIELD(10, version, kernel,       "KernelVersion", 0),
	FIELD(11, version, experimental, "Experimental",  FIELD_OMIT_EMPTY),
	FIELD(12, version, built,        "BuildTime",     0),
	FIELD_END
};

/* Tools refuse an engine older than some version of Docker's (Testcontainers 1.6, minikube 18.09): the one with this API, then ours. */
static struct str engine_version(struct req *r)
{
	return arena_printf(&r->arena, ENGINE_VERSION "+triton%s", triton_version);
}

int sys_version(struct req *r, struct err *e)
{
	struct utsname u;
	struct component engine = { .name = STR("Engine"), .version = engine_version(r) };
	struct version v = { .platform.name = STR("triton"), .components = { &engine, 1 }, .version = engine.version, .api = STR(API_VERSION),
		.min_api = STR(API_VERSION_MIN), .git = str_of(triton_revision), .go = STR("none: C"), .os = STR("linux") };
	struct arena *a = &r->arena;

	uname(&u);
	v.arch = str_of(machine_arch(u.machine));
	v.kernel = str_of(u.release);
	pairs_set(a, &engine.details, STR("ApiVersion"), v.api);
	pairs_set(a, &engine.details, STR("MinAPIVersion"), v.min_api);
	pairs_set(a, &engine.details, STR("Arch"), v.arch);
	pairs_set(a, &engine.details, STR("BuildTime"), STR(""));
	pairs_set(a, &engine.details, STR("Experimental"), STR("false"));
	pairs_set(a, &engine.details, STR("GitCommit"), v.git);
	pairs_set(a, &engine.details, STR("GoVersion"), v.go);
	pairs_set(a, &engine.details, STR("KernelVersion"), v.kernel);
	pairs_set(a, &engine.details, STR("Os"), v.os);
	return reply(r, 200, version_fields, &v, e);
}

int sys_ca(struct req *r, struct err *e)
{
	return reply_text(r, 200, "application/x-pem-file", api_of(r)->client_cas, e);
}

/* --- info --------------------------------------------------------------------------------------------- */

struct info {
	struct str  id, name, driver, logging, cgroup_driver, cgroup_version, kernel, os_type, os, os_version, arch, root, version, runtime, init,
		    index, account, isolation, product;
	int64_t     containers, running, paused, stopped, images, cpus, memory, fds, goroutines, listeners;
	struct { int64_t all, lost, drained; struct str lines; } nodes; /* lines: JSON pairs, one for each node, for operators */
	struct raw  status, plugins, registry, runtimes, containerd, runc, init_commit, security, swarm, generic;
	struct strs warnings;
	bool        memory_limit, swap_limit, cfs_period, cfs_quota, shares, cpuset, pids, ipv4_forward, oom_disable, debug, experimental, live_restore,
		    bridge4, bridge6;
	struct strs labels;
	struct str  system_time, http_proxy, https_proxy, no_proxy;
};
static const struct field info_fields[] = {
	FIELD(1,  info, id,           "ID",                 0),
	FIELD(2,  info, containers,   "Containers",         0),
	FIELD(3,  info, running,      "ContainersRunning",  0),
	FIELD(4,  info, paused,       "ContainersPaused",   0),
	FIELD(5,  info, stopped,      "ContainersStopped",  0),
	FIELD(6,  info, images,       "Images",             0),
	FIELD(7,  info, driver,       "Driver",             0),
	FIELD(8,  info, status,       "DriverStatus",       0),
	FIELD(9,  info, plugins,      "Plugins",            0),
	FIELD(10, info, memory_limit, "MemoryLimit",        0),
	FIELD(11, info, swap_limit,   "SwapLimit",          0),
	FIELD(12, info, cfs_period,   "CpuCfsPeriod",       0),
	FIELD(13, info, cfs_quota,    "CpuCfsQuota",        0),
	FIELD(14, info, shares,       "CPUShares",          0),
	FIELD(15, info, cpuset,       "CPUSet",             0),
	FIELD(16, info, pids,         "PidsLimit",          0),
	FIELD(17, info, ipv4_forward, "IPv4Forwarding",     0),
	FIELD(18, info, oom_disable,  "OomKillDisable",     0),
	FIELD(19, info, debug,        "Debug",              0),
	FIELD(20, info, fds,          "NFd",                0),
	FIELD(21, info, goroutines,   "NGoroutines",        0),
	FIELD(22, info, system_time,  "SystemTime",         0),
	FIELD(23, info, logging,      "LoggingDriver",      0),
	FIELD(24, info, cgroup_driver, "CgroupDriver",      0),
	FIELD(25, info, cgroup_version, "CgroupVersion",    0),
	FIELD(26, info, listeners,    "NEventsListener",    0),
	FIELD(27, info, kernel,       "KernelVersion",      0),
	FIELD(28, info, os,           "OperatingSystem",    0),
	FIELD(29, info, os_version,   "OSVersion",          0),
	FIELD(30, info, os_type,      "OSType",             0),
	FIELD(31, info, arch,         "Architecture",       0),
	FIELD(32, info, index,        "IndexServerAddress", 0),
	FIELD(33, info, registry,     "RegistryConfig",     0),
	FIELD(34, info, cpus,         "NCPU",               0),
	FIELD(35, info, memory,       "MemTotal",           0),
	FIELD(36, info, generic,      "GenericResources",   0),
	FIELD(37, info, root,         "DockerRootDir",      0),
	FIELD(38, info, http_proxy,   "HttpProxy",          0),
	FIELD(39, info, https_proxy,  "HttpsProxy",         0),
	FIELD(40, info, no_proxy,     "NoProxy",            0),
	FIELD(41, info, name,         "Name",               0),
	FIELD(42, info, labels,       "Labels",             0),
	FIELD(43, info, experimental, "ExperimentalBuild",  0),
	FIELD(44, info, version,      "ServerVersion",      0),
	FIELD(45, info, runtimes,     "Runtimes",           0),
	FIELD(46, info, runtime,      "DefaultRuntime",     0),
	FIELD(47, info, swarm,        "Swarm",              0),
	FIELD(48, info, live_restore, "LiveRestoreEnabled", 0),
	FIELD(49, info, isolation,    "Isolation",          0),
	FIELD(50, info, init,         "InitBinary",         0),
	FIELD(51, info, containerd,   "ContainerdCommit",   0),
	FIELD(52, info, runc,         "RuncCommit",         0),
	FIELD(53, info, init_commit,  "InitCommit",         0),
	FIELD(54, info, security,     "SecurityOptions",    0),
	FIELD(55, info, product,      "ProductLicense",     FIELD_OMIT_EMPTY),
	FIELD(56, info, warnings,     "Warnings",           FIELD_NULL_EMPTY),
	FIELD(57, info, account,      "SDCAccount",         0),
	FIELD_END
};

#define NODE_LINES_MAX 32

static struct str node_lines(struct req *r, const struct node *v, size_t n)
{
	auto_buf b = BUF_INIT(1 << 20);

	for (size_t i = 0; i < n; i++) {
		buf_puts(&b, ",[");
		json_quote(&b, arena_printf(&r->arena, "Node %.*s", STR_ARG(v[i].name)));
		buf_char(&b, ',');
		json_quote(&b, arena_printf(&r->arena, "%.*s, %s%s%.*s%lld CPUs, %lld MiB", STR_ARG(node_state_name(&v[i])),
		                            str_is(v[i].availability, "drain") ? "drained, " : "", v[i].address.n ? "at " : "",
		                            STR_ARG(v[i].address.n ? arena_printf(&r->arena, "%.*s, ", STR_ARG(v[i].address)) : STR("")),
		                            (long long)v[i].cpus, (long long)(v[i].memory >> 20)));
		buf_char(&b, ']');
	}
	return arena_str(&r->arena, buf_as_str(&b));
}

static int info_counts(struct req *r, struct view_txn *t, struct info *i, struct err *e)
{
	struct arena *a = &r->arena;
	auto_records s = view_keys(t, key_prefix(a, "c", who(r)->login, STR_NONE), e);
	struct node node = { 0 };
	struct { struct node *v; size_t n; } nodes = { 0 };
	LIST_OF(struct image_step) images = { 0 };

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct container c = { 0 };
		struct err ignored;

		if (rec_decode(&s.a, s.val, container_fields, &c, &ignored))
			continue;
		i->containers++;
		i->running += c.status == STATUS_RUNNING || c.status == STATUS_RESTARTING;
		i->paused += c.status == STATUS_PAUSED;
		i->stopped += !container_is_running(&c) && c.status != STATUS_RESTARTING;
	}
	if (view_list(t, a, key_prefix(a, "i", who(r)->login, STR_NONE), image_step_fields, sizeof(*images.v), &images, e))
		return -1;
	for (size_t k = 0; k < images.n; k++)
		i->images += !images.v[k].is_cache;
	if (view_list(t, a, STR("d/"), node_fields, sizeof(*nodes.v), &nodes, e))
		return -1;
	for (size_t k = 0; k < nodes.n; k++) {        /* the data center is one host: all its nodes together */
		i->cpus += nodes.v[k].cpus;
		i->memory += nodes.v[k].memory;
		node = nodes.v[k];
		i->nodes.lost += node_is_lost(&node);
		i->nodes.drained += str_is(node.availability, "drain");
	}
	i->nodes.all = (int64_t)nodes.n;
	if (who(r)->operator_)
		i->nodes.lines = node_lines(r, nodes.v, nodes.n < NODE_LINES_MAX ? nodes.n : NODE_LINES_MAX);
	i->kernel = node.kernel;
	i->os = node.os;
	i->arch = node.arch;
	return 0;
}

int sys_info(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct api *api = api_of(r);
	char now[RFC3339_MAX];
	struct node_info ni = { 0 };
	struct cluster cluster = { 0 };
	struct err ignored;
	struct info i = {
		.name = api->datacenter, .driver = STR("overlay2"), .logging = STR("json-file"), .cgroup_driver = STR("cgroupfs"),
		.os_type = STR("linux"), .root = api->data_dir, .version = engine_version(r), .runtime = STR("triton"), .init = STR("triton-init"),
		.index = STR("https://index.docker.io/v1/"), .account = who(r)->login, .memory_limit = true, .swap_limit = true,
		.cfs_period = true, .cfs_quota = true, .shares = true, .cpuset = true, .pids = true, .ipv4_forward = true, .live_restore = true,
		.bridge4 = true,
		.plugins.json = STR("{\"Volume\":[\"local\",\"tritonnfs\"],\"Network\":[\"bridge\",\"host\",\"null\"],\"Authorization\":null,\"Log\":[\"json-file\",\"local\",\"none\",\"syslog\",\"gelf\",\"fluentd\"]}"),
		.runtimes.json = STR("{\"triton\":{\"path\":\"triton\"},\"vm\":{\"path\":\"triton\"}}"),
		.containerd.json = STR("{\"ID\":\"\"}"), .runc.json = STR("{\"ID\":\"\"}"),
		.init_commit.json = STR("{\"ID\":\"\"}"), .security.json = STR("[\"name=seccomp,profile=builtin\",\"name=userns\",\"name=cgroupns\"]"),
	};

	if (api_view(r, &t, e) || info_counts(r, &t, &i, e))
		return -1;
	if (view_get(&t, &r->arena, STR("m/cluster"), cluster_fields, &cluster, &ignored) == 1)
		i.id = cluster.id;
	i.swarm = swarm_info(r, &t);
	view_end(&t);
	if (api_node(r, OP_NODE_INFO, NULL, NULL, node_info_fields, &ni, NULL, 0, NULL, NULL, 2000, &ignored) == 0)
		i.cgroup_version = ni.cgroup_version;
	i.status.json = arena_printf(&r->arena, "[[\"SDCAccount\",\"%.*s\"],[\"Backing Filesystem\",\"overlayfs, idmapped\"],[\"Disk quotas\",\"%s\"],"
		"[\"User namespaces\",\"one range for each container\"],[\"Nodes\",\"%lld, %lld lost, %lld drained\"]%.*s]", STR_ARG(who(r)->login), ni.quotas ? "project" : "none",
		(long long)i.nodes.all, (long long)i.nodes.lost, (long long)i.nodes.drained, STR_ARG(i.nodes.lines));
	if (!ni.quotas)
		strs_add(&r->arena, &i.warnings, STR("WARNING: No disk quotas: the data directory does not lie on ext4 or XFS mounted with prjquota"));
	for (size_t k = 0; k < ni.warnings.n; k++)
		strs_add(&r->arena, &i.warnings, arena_printf(&r->arena, "WARNING: On this node, %.*s", STR_ARG(ni.warnings.v[k])));
	i.registry.json = registry_info_json(&r->arena, &ni.egress);
	i.http_proxy = ni.egress.http_proxy;
	i.https_proxy = ni.egress.https_proxy;
	i.no_proxy = ni.egress.no_proxy;
	i.system_time = arena_str(&r->arena, clock_rfc3339(clock_wall_ns(), now));
	return reply(r, 200, info_fields, &i, e);
}

/* --- events ------------------------------------------------------------------------------------------- */

struct event_json {
	struct str   status, id, from, type, action, scope;
	struct { struct str id; struct pairs attributes; } actor;
	int64_t      time, time_nano;
};
static const struct field actor_fields[] = {
	{ .tag = 1, .kind = F_STR, .off = 0, .size = sizeof(struct str), .json = "ID" },
	{ .tag = 2, .kind = F_PAIRS, .off = sizeof(struct str), .size = sizeof(struct pairs), .json = "Attributes" },
	FIELD_END
};
static const struct field event_json_fields[] = {
	FIELD(1, event_json, status,    "status",   FIELD_OMIT_EMPTY),
	FIELD(2, event_json, id,        "id",       FIELD_OMIT_EMPTY),
	FIELD(3, event_json, from,      "from",     FIELD_OMIT_EMPTY),
	FIELD(4, event_json, type,      "Type",     0),
	FIELD(5, event_json, action,    "Action",   0),
	FIELD_OBJ(6, event_json, actor, "Actor",    0, actor_fields),
	FIELD(7, event_json, scope,     "scope",    0),
	FIELD(8, event_json, time,      "time",     0),
	FIELD(9, event_json, time_nano, "timeNano", 0),
	FIELD_END
};

static struct str event_scope(const struct event *ev)
{
	return str_is(ev->type, "service") ? STR("swarm") : STR("local");
}

static const char *const event_filters[] = { "config", "container", "daemon", "event", "image", "label", "network", "node", "plugin", "scope",
	"secret", "service", "type", "volume", NULL };

/* By the beginning of an id or a name. */
static bool actor_matches(const struct filters *f, const char *kind, const struct event *ev)
{
	const struct strs *want = filters_get(f, kind);
	const struct str *name = pairs_get(&ev->attributes, STR("name"));

	for (size_t i = 0; want && str_is(ev->type, kind) && i < want->n; i++)
		if (str_starts(ev->id, want->v[i]) || (name && str_starts(*name, want->v[i])))
			return true;
	return !want;
}

/* "alpine" stands for all its tags. */
static struct str untagged(struct str ref)
{
	struct str name, digest;
	ptrdiff_t colon;

	str_cut(ref, '@', &name, &digest);
	colon = str_rfind(name, ':');
	return colon > str_rfind(name, '/') ? str_head(name, (size_t)colon) : name;
}

/* Of events of the image, and of containers that were made of it. */
static bool image_matches(const struct filters *f, const struct event *ev)
{
	const struct strs *want = filters_get(f, "image");
	const struct str *name = pairs_get(&ev->attributes, str_is(ev->type, "image") ? STR("name") : STR("image"));

	return !want || strs_has(want, ev->id) || strs_has(want, untagged(ev->id)) ||
	       (name && (strs_has(want, *name) || strs_has(want, untagged(*name))));
}

static bool event_wanted(const struct filters *f, const struct event *ev)
{
	static const char *const kinds[] = { "config", "container", "daemon", "network", "node", "plugin", "secret", "service", "volume" };
	const struct strs *actions = filters_get(f, "event");
	bool ok = !actions;

	for (size_t i = 0; actions && i < actions->n; i++)
		ok = ok || str_eq(ev->action, actions->v[i]) ||
		     (str_starts(ev->action, actions->v[i]) && ev->action.n > actions->v[i].n && ev->action.p[actions->v[i].n] == ':');
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		ok = ok && actor_matches(f, kinds[i], ev);
	return ok && filters_match(f, "type", ev->type) && filters_match(f, "scope", event_scope(ev)) && image_matches(f, ev) &&
	       filters_match_labels(f, &ev->attributes);
}

static void event_render(struct buf *b, const struct event *ev)
{
	struct event_json j = { .type = ev->type, .action = ev->action, .scope = event_scope(ev), .time = ev->time.ns / 1000000000,
		.time_nano = ev->time.ns };

	j.actor.id = ev->id;
	j.actor.attributes = ev->attributes;
	if (str_is(ev->type, "container") || str_is(ev->type, "image")) { /* old top-level copies */
		j.status = ev->action;
		j.id = ev->id;
		j.from = ev->from;
	}
	json_encode(b, event_json_fields, &j);
	buf_char(b, '\n');
}

struct event_query { struct filters f; int64_t since_ns, until_ns, asked_ns; };

#define PASS_BYTES (4 << 20)                          /* memory that one pass may take; there may be a gigabyte of events */

enum { ALL_SENT, UNTIL_MET, MORE };

/* Send what came after *at (an event key). */
static int events_pass(struct req *r, const struct event_query *q, struct str *at, int64_t *revision, struct err *e)
{
	auto_view t = { 0 };
	auto_arena a = ARENA_INIT;
	auto_buf b = BUF_INIT(64 << 20);
	struct str last = *at;
	int then = ALL_SENT;

	if (api_view(r, &t, e))
		return -1;
	auto_records s = view_keys_from(&t, STR("e/"), *at, e);

	if (s.failed)
		return -1;
	*revision = view_revision(&t);
	while (then == ALL_SENT && view_keys_next(&s)) {
		struct event ev = { 0 };
		struct err ignored;

		if (str_eq(s.key, *at) || rec_decode(&a, s.val, event_fields, &ev, &ignored))
			continue;
		last = arena_str(&a, s.key);
		if (q->until_ns && ev.time.ns > q->until_ns)
			then = UNTIL_MET;
		else if (a.total + b.n > PASS_BYTES)
			then = MORE;
		if (then != UNTIL_MET && str_eq(ev.account, who(r)->login) && ev.time.ns >= q->since_ns && event_wanted(&q->f, &ev) &&
		    project_is_visible(r, &t, labels_project(&ev.attributes)) && (ev.time.ns >= q->asked_ns || past_event_is_visible(r, &t, &ev)))
			event_render(&b, &ev);
	}
	view_records_end(&s);
	view_end(&t);
	*at = last.n < 64 ? (memcpy((char *)at->p, last.p, last.n), str_make(at->p, last.n)) : *at;
	return b.n && reply_write(r, b.p, b.n, e) ? -1 : then;
}

/* An account that was removed may have had this name: what it did is nobody's business. */
static int events_of_us(struct req *r, struct event_query *q, struct err *e)
{
	struct account me = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_get(&t, &r->arena, key_make(&r->arena, "a", who(r)->login, STR_NONE, STR_NONE), account_fields, &me, e) < 0)
		return -1;
	if (q->since_ns < me.created.ns)
		q->since_ns = me.created.ns;
	return 0;
}

int sys_events(struct req *r, struct err *e)
{
	struct event_query q = { .asked_ns = agreed_request_ns() };
	struct str since = req_query(r, "since"), until = req_query(r, "until");
	char at_bytes[64];
	struct str at;
	int64_t revision = view_newest(api_of(r)->view);

	if (filters_parse(&r->arena, req_query(r, "filters"), event_filters, &q.f, e))
		return -1;
	if ((since.n && !clock_parse_until(since, &q.since_ns)) || (until.n && !clock_parse_until(until, &q.until_ns)))
		return err_set(e, EINVAL, "since and until take a time or a span like 10m");
	if (events_of_us(r, &q, e))
		return -1;
	/* Without since and until: from now on. */
	revision = compose_events_begin(r, filters_get(&q.f, "label"), revision);
	at = arena_printf(&r->arena, "e/%020lld/~", since.n || q.until_ns ? 0ll : (long long)revision);
	memcpy(at_bytes, at.p, at.n);
	at.p = at_bytes;
	if (reply_begin(r, 200, "application/json", e))
		return -1;
	for (;;) {
		int then = events_pass(r, &q, &at, &revision, e);

		if (then < 0)
			return -1;
		if (then == MORE)
			continue;
		if (then == UNTIL_MET || (q.until_ns && agreed_request_ns() >= q.until_ns))
			return reply_end(r, e);
		if (api_wait(r, revision, e))
			return -1;
	}
}

/* --- the rest ----------------------------------------------------------------------------------------- */

struct disk_usage {
	struct containers containers;
	bool *visible;                                /* for each of those */
	struct { struct volume *v; size_t n; } volumes;
};

static int usage_read(struct req *r, struct view_txn *t, struct disk_usage *u, struct err *e)
{
	struct arena *a = &r->arena;
	struct str login = who(r)->login;
	size_t kept = 0;

	if (view_list(t, a, key_prefix(a, "c", login, STR_NONE), container_listed_fields, sizeof(*u->containers.v), &u->containers, e) ||
	    view_list(t, a, key_prefix(a, "v", login, STR_NONE), volume_fields, sizeof(*u->volumes.v), &u->volumes, e))
		return -1;
	for (size_t i = 0; i < u->volumes.n; i++)
		if (!is_cache_mount(u->volumes.v[i].name, &u->volumes.v[i].labels))
			u->volumes.v[kept++] = u->volumes.v[i];
	u->volumes.n = kept;
	u->visible = arena_new_n(a, bool, u->containers.n);
	for (size_t i = 0; i < u->containers.n; i++)
		u->visible[i] = project_is_visible(r, t, labels_project(&u->containers.v[i].config.labels));
	return 0;
}

static void usage_containers(struct req *r, const struct disk_usage *u, struct buf *b)
{
	struct render_env env = render_env_of(r);
	struct size_query *sizes = arena_new_n(&r->arena, struct size_query, u->containers.n);
	struct err ignored;

	for (size_t i = 0; i < u->containers.n; i++)
		sizes[i] = (struct size_query){ u->containers.v[i].node, u->containers.v[i].id, .bytes = -1 };
	api_container_sizes(r, sizes, u->containers.n);
	buf_char(b, '[');
	for (size_t i = 0, shown = 0; i < u->containers.n; i++) {
		if (!u->visible[i])
			continue;
		env.size.rw = env.size.root = (struct raw){ 0 };
		if (sizes[i].bytes >= 0)              /* unknown while its node is lost */
			container_sizes(r, &u->containers.v[i], sizes[i].bytes, &env, &ignored);
		buf_puts(b, shown++ ? "," : "");
		render_container_item(&env, b, &u->containers.v[i]);
	}
	buf_char(b, ']');
}

static void usage_volumes(struct req *r, const struct disk_usage *u, struct buf *b)
{
	struct render_env env = render_env_of(r);
	const struct size_query *sizes = api_volume_sizes(r, u->volumes.v, u->volumes.n);
	auto_users users = { 0 };

	users_count(&users, &u->containers);
	buf_char(b, '[');
	for (size_t i = 0; i < u->volumes.n; i++) {
		buf_puts(b, i ? "," : "");
		env.usage.json = arena_printf(&r->arena, "{\"Size\":%lld,\"RefCount\":%lld}", (long long)sizes[i].bytes,
					      (long long)users_of_volume(&users, u->volumes.v[i].name));
		render_volume(&env, b, &u->volumes.v[i]);
	}
	buf_char(b, ']');
}

/* Without a type: all of them. */
static bool type_wanted(const struct strs *types, const char *type)
{
	return types->n == 0 || strs_has(types, str_of(type));
}

static int types_check(const struct strs *types, struct err *e)
{
	for (size_t i = 0; i < types->n; i++) {
		struct str t = types->v[i];

		if (!str_is(t, "container") && !str_is(t, "image") && !str_is(t, "volume") && !str_is(t, "build-cache"))
			return err_set(e, EINVAL, "unknown object type: %.*s", STR_ARG(str_head(t, 40)));
	}
	return 0;
}

int sys_df(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(256 << 20);
	struct strs types = req_query_all(r, "type");
	struct disk_usage u = { 0 };
	int64_t layers = 0;

	if (types_check(&types, e) || api_view(r, &t, e) || usage_read(r, &t, &u, e))
		return -1;
	buf_puts(&b, "{\"Images\":");
	if (!type_wanted(&types, "image"))
		buf_puts(&b, "null");
	else if (images_usage(r, &t, &b, &layers, e))
		return -1;
	buf_printf(&b, ",\"LayersSize\":%lld", (long long)layers);
	view_end(&t);                                 /* counting takes its time */
	buf_puts(&b, ",\"Containers\":");
	if (type_wanted(&types, "container"))
		usage_containers(r, &u, &b);
	else
		buf_puts(&b, "null");
	buf_puts(&b, ",\"Volumes\":");
	if (type_wanted(&types, "volume"))
		usage_volumes(r, &u, &b);
	else
		buf_puts(&b, "null");
	buf_puts(&b, ",\"BuildCache\":");
	if (!type_wanted(&types, "build-cache"))
		buf_puts(&b, "null");
	else if (build_cache_usage(r, &b, e))
		return -1;
	buf_puts(&b, ",\"BuilderSize\":0}");
	return reply_json(r, 200, &b, e);
}
