#include "docker/buildkit/buildkit.h"

#include "api/auth/resource.h"
#include "base/fd.h"
#include "codec/json.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/filesync.h"

#include <errno.h>
#include <stdlib.h>

#define UPLOAD_URL "http://buildkit-session"
#define ITEMS_MAX  1000 /* options, and the entries of one */

static struct strs split(struct arena *a, struct str list)
{
	struct strs all = { 0 };
	struct str item;

	while (all.n <= ITEMS_MAX && str_next(&list, ',', &item))
		if (item.n)
			strs_add(a, &all, item);
	return all;
}

/* "name=address" */
static void add_hosts(struct build *b, const struct strs *hosts)
{
	struct str name, address;

	for (size_t i = 0; i < hosts->n; i++) {
		str_cut(hosts->v[i], '=', &name, &address);
		if (str_is(address, GATEWAY_STAND_IN))
			address = STR("host-gateway");
		strs_add(b->a, &b->host.extra_hosts,
		         arena_printf(b->a, "%.*s:%.*s", STR_ARG(name), STR_ARG(address)));
	}
}

/* "name=soft:hard" */
static bool set_ulimits(struct build *b, const struct strs *limits)
{
	struct ulimit *v = arena_new_n(b->a, struct ulimit, limits->n);
	struct str rest, soft, hard;

	b->host.ulimits = (struct ulimits){ v, limits->n };
	for (size_t i = 0; i < limits->n; i++) {
		str_cut(limits->v[i], '=', &v[i].name, &rest);
		str_cut(rest, ':', &soft, &hard);
		if (!str_to_i64(soft, &v[i].soft) || !str_to_i64(hard.n ? hard : soft, &v[i].hard))
			return false;
	}
	return true;
}

static void warn(struct build *b, const char *what, struct str name)
{
	strs_add(b->a, &b->warnings,
	         arena_printf(b->a, "%s %.*s has no effect", what, STR_ARG(str_head(name, 100))));
}

static bool add_cache_imports(struct build *b, struct str json)
{
	struct exporters all = { 0 };
	struct err ignored;

	if (json_decode_list(b->a, json, exporter_fields, sizeof(*all.v), &all, &ignored) ||
	    all.n > ITEMS_MAX)
		return false;
	for (size_t i = 0; i < all.n; i++) {
		const struct str *ref = pairs_get(&all.v[i].attrs, STR("ref"));

		if (ref && str_is(all.v[i].type, "registry"))
			strs_add(b->a, &b->cache_from, *ref);
		else
			warn(b, "--cache-from of type", all.v[i].type);
	}
	return true;
}

/* Options that are kept as they come: "key" in a string, and "key:name" in a map. */
static bool keep_option(struct build *b, struct str key, struct str value)
{
	const struct {
		const char *key;
		struct str *string;
		struct pairs *map;
	} table[] = {
		{ "filename", &b->dockerfile, NULL },
		{ "dockerfilekey", &b->dockerfile_dir, NULL },
		{ "target", &b->target, NULL },
		{ "platform", &b->platform, NULL },
		{ "hostname", &b->hostname, NULL },
		{ "force-network-mode", &b->host.network_mode, NULL },
		{ "cgroup-parent", &b->host.cgroup_parent, NULL },
		{ "cpusetcpus", &b->host.cpuset_cpus, NULL },
		{ "cpusetmems", &b->host.cpuset_mems, NULL },
		{ "context", &b->context_url, &b->named_contexts },
		{ "build-arg", NULL, &b->args },
		{ "label", NULL, &b->labels },
		{ "local-sessionid", NULL, &b->dir_sessions },
		/* Hints, and notes for provenance, which is not recorded. */
		{ "frontend.caps", NULL, NULL },
		{ "input-metadata", NULL, NULL },
		{ "sharedkey", NULL, NULL },
		{ "vcs", NULL, NULL },
	};
	struct str name;
	bool has_name = str_cut(key, ':', &key, &name);

	for (size_t i = 0; i < sizeof(table) / sizeof(*table); i++) {
		if (!str_is(key, table[i].key))
			continue;
		if (has_name && table[i].map)
			pairs_set(b->a, table[i].map, name, value);
		else if (!has_name && table[i].string)
			*table[i].string = value;
		return true;
	}
	return false;
}

/* False if the value is malformed. */
static bool parse_option(struct build *b, struct str key, struct str value)
{
	const struct {
		const char *key;
		int64_t *number;
	} numbers[] = {
		{ "shm-size", &b->host.shm_size },    { "memory", &b->host.memory },
		{ "memswap", &b->host.memory_swap },  { "cpushares", &b->host.cpu_shares },
		{ "cpuperiod", &b->host.cpu_period }, { "cpuquota", &b->host.cpu_quota },
	};
	struct strs list = split(b->a, value);

	if (list.n > ITEMS_MAX)
		return false;
	for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
		if (str_is(key, numbers[i].key))
			return str_to_i64(value, numbers[i].number);
	if (str_is(key, "ulimit"))
		return set_ulimits(b, &list);
	if (str_is(key, "cache-imports"))
		return add_cache_imports(b, value);
	if (str_is(key, "no-cache")) {
		b->no_cache = !list.n;
		b->uncached_stages = list;
	} else if (str_is(key, "image-resolve-mode")) {
		b->pull = str_is(value, "pull");
	} else if (str_is(key, "cache-from")) {
		b->cache_from = list;
	} else if (str_is(key, "add-hosts")) {
		add_hosts(b, &list);
	} else {
		warn(b, "the option", key);
	}
	return true;
}

int frontend_options(struct build *b, const struct pairs *options, struct err *e)
{
	if (options->n > ITEMS_MAX)
		return err_set(e, EINVAL, "a build can have at most %d options", ITEMS_MAX);
	if (pairs_get(options, STR("requestid")))
		return err_set(e, ENOTSUP, "--check and --call are not supported by this builder");
	/* They come in random order, and that of labels is part of a cache key. */
	qsort(options->v, options->n, sizeof(*options->v), str_order);
	for (const struct pair *p = options->v; p < options->v + options->n; p++)
		if (str_has_nul(p->key) || str_has_nul(p->val) || !str_is_utf8(p->key) ||
		    !str_is_utf8(p->val) ||
		    (!keep_option(b, p->key, p->val) && !parse_option(b, p->key, p->val)))
			return err_set(e, EINVAL, "invalid value of the option %.*s",
			               STR_ARG(str_head(p->key, 100)));
	if (!b->dockerfile.n)
		b->dockerfile = STR("Dockerfile");
	return mode_authorize(b->r, b->host.network_mode, e) ? -1 : build_check_host(b, e);
}

static int read_from_client(struct build *b, struct err *e)
{
	struct str dir = b->dockerfile_dir.n ? b->dockerfile_dir : STR("dockerfile");
	struct str names[] = { b->dockerfile,
		               arena_printf(b->a, "%.*s.dockerignore", STR_ARG(b->dockerfile)),
		               STR("dockerfile") };
	const struct strs wanted = { names, str_is(b->dockerfile, "Dockerfile") ? 3 : 2 };
	auto_session s = build_session_for(b, dir, e);
	struct str texts[3] = { 0 };

	if (!s || filesync_read(s->grpc, b->a, dir, &wanted, DOCKERFILE_MAX, texts, e))
		return err_wrap(e, "failed to read dockerfile");
	b->ignore = texts[1];
	return build_parse(b, texts[0].p ? texts[0] : texts[2], e);
}

int policy_refuse(struct err *e)
{
	return err_set(e, ENOTSUP,
	               "source policies are not supported by this builder: unset "
	               "BUILDX_DEFAULT_POLICY (it checks frontend images, which are not run here), "
	               "or pass --policy disabled=true to build without Dockerfile.rego");
}

static int check_no_policy(struct build *b, struct err *e)
{
	struct str name = arena_printf(b->a, "%.*s.rego", STR_ARG(b->dockerfile));
	auto_fd policy = b->offers_policy ? scratch_open(b->r, b->scratch, name, e) : -1;

	return policy < 0 ? 0 : policy_refuse(e);
}

static int load_context(struct build *b, struct err *e)
{
	if (!b->session || !str_starts(b->context_url, STR(UPLOAD_URL "/")))
		return build_remote_context(b, e) ? -1 : check_no_policy(b, e);
	return session_download(b->session, b->r, str_drop(b->context_url, strlen(UPLOAD_URL)),
	                        b->scratch, e);
}

static int load_definition(struct build *b, struct err *e)
{
	const struct str *hostname = pairs_get(&b->args, STR("BUILDKIT_SANDBOX_HOSTNAME"));
	const struct str *inline_cache = pairs_get(&b->args, STR("BUILDKIT_INLINE_CACHE"));

	if (b->guard < 0 && (b->guard = scratch_new(b->r, &b->scratch, e)) < 0)
		return -1;
	b->has_context |= b->context_url.n > 0;
	if (b->context_url.n && load_context(b, e))
		return -1;
	if (inline_cache && !b->inline_cache)
		dockerfile_bool(*inline_cache, &b->inline_cache);
	if (b->has_context && !b->dockerfile_dir.n ? build_read_dockerfile(b, e)
	                                           : read_from_client(b, e))
		return -1;
	if (hostname)
		b->hostname = *hostname;
	for (size_t i = 0; i < b->warnings.n; i++)
		vertex_warn(&b->vertex, b->warnings.v[i]);
	return 0;
}

/* A cache that cannot be pulled is shown as failed, and the build goes on. */
static void pull_caches(struct build *b)
{
	for (size_t i = 0; !b->no_cache && i < b->cache_from.n; i++) {
		struct image image;
		struct err e;

		vertex_begin(&b->vertex, b->status, b->a,
		             arena_printf(b->a, "importing cache from %.*s",
		                          STR_ARG(b->cache_from.v[i])));
		vertex_end(&b->vertex, build_image(b, b->cache_from.v[i], b->pull, &image, &e), &e);
	}
}

int frontend_build(struct build *b, struct err *e)
{
	int rc;

	b->modern = b->remove_on_failure = true;
	b->keep_containers = b->quiet = false;
	vertex_begin(&b->vertex, b->status, b->a,
	             arena_printf(b->a, "[internal] load build definition from %.*s",
	                          STR_ARG(b->dockerfile)));
	rc = vertex_end(&b->vertex, load_definition(b, e), e);
	if (rc == 0) {
		pull_caches(b);
		rc = build_graph_run(b, &(struct build_exit){ 0 }, e);
	}
	build_clean_up(b, rc, false);
	return rc;
}
