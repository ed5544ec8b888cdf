/* POST /build. */
#include "api/auth/confinement.h"
#include "docker/builder/build.h"
#include "api/container/create.h"

#include "codec/json.h"
#include "codec/text.h"
#include "docker/builder/holds.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/buildkit.h"
#include "image/manifest.h"
#include "image/reference.h"
#include "base/pattern.h"
#include "base/size.h"
#include "os/fd.h"

#include <errno.h>
#include <unistd.h>

#define TAGS_MAX        256
#define MEMORY_MAX      (256 << 20)                   /* of all steps together: the process is everybody's */

/* --- what was asked for ------------------------------------------------------------------------------- */

struct string_list { struct strs v; };
static const struct field string_list_fields[] = { FIELD(1, string_list, v, "v", 0), FIELD_END };
struct string_map { struct pairs v; };
static const struct field string_map_fields[] = { FIELD(1, string_map, v, "v", 0), FIELD_END };

/* A query value that is JSON, read as the member "v" of an object by a table. */
static int query_json(struct req *r, const char *name, const struct field *f, void *out, struct err *e)
{
	struct str text = req_query(r, name);

	if (!text.n)
		return 0;
	if (json_decode(&r->arena, arena_printf(&r->arena, "{\"v\":%.*s}", STR_ARG(text)), f, out, e))
		return err_wrap(e, "error reading %s", name);
	return 0;
}

/* The clients send the whole of HostConfig.Ulimits. Of what is read nothing else is taken: a text that closes the list itself
 * ("[],"Mounts":...") would set any other member. */
static int ulimits_of(struct req *r, struct host_config *h, struct err *e)
{
	struct str text = req_query(r, "ulimits");
	struct host_config sent = { 0 };

	if (!text.n)
		return 0;
	if (json_decode(&r->arena, arena_printf(&r->arena, "{\"Ulimits\":%.*s}", STR_ARG(text)), host_config_fields, &sent, e))
		return err_wrap(e, "error reading ulimits");
	h->ulimits = sent.ulimits;
	return 0;
}

static bool asks_for_buildkit(struct req *r)
{
	return str_is(req_query(r, "version"), "2");
}

static int refusals(struct req *r, struct err *e)
{
	struct str isolation = req_query(r, "isolation"), security = req_query(r, "securityopt");
	struct platform platform;

	if (req_query_bool(r, "squash"))
		return err_set(e, EINVAL, "squash is only supported with experimental mode");
	if (!asks_for_buildkit(r) && req_query(r, "outputs").n && !str_is(req_query(r, "outputs"), "null") && !str_is(req_query(r, "outputs"), "[]"))
		return err_set(e, EINVAL, "--output needs BuildKit: set DOCKER_BUILDKIT=1");
	if (isolation.n && !str_eq_nocase(isolation, STR("default")))
		return err_set(e, EINVAL, "invalid isolation '%.*s' on linux", STR_ARG(str_head(isolation, 40)));
	if (security.n && !str_is(security, "null") && !str_is(security, "[]"))
		return err_set(e, EINVAL, "The daemon on this platform does not support setting security options on build");
	return platform_parse(&r->arena, req_query(r, "platform"), &platform, e);
}

static int remote_of(struct build *b, struct err *e)
{
	struct str remote = req_query(b->r, "remote");

	if (str_is(remote, "client-session") || str_is(remote, "upload-request"))
		return asks_for_buildkit(b->r) ? 0 : err_set(e, ENOTSUP, "a context by session needs version=2");
	b->context_url = remote;
	return remote.n ? remote_parse(b->a, remote, &(struct remote){ 0 }, e) : 0;
}

static int numbers_of(struct req *r, struct host_config *h, struct err *e)
{
	return req_query_i64(r, "memory", 0, &h->memory, e) || req_query_i64(r, "memswap", 0, &h->memory_swap, e) ||
	       req_query_i64(r, "cpushares", 0, &h->cpu_shares, e) || req_query_i64(r, "cpuperiod", 0, &h->cpu_period, e) ||
	       req_query_i64(r, "cpuquota", 0, &h->cpu_quota, e) || req_query_i64(r, "shmsize", 0, &h->shm_size, e) ? -1 : 0;
}

int build_add_tag(struct build *b, struct str name, struct err *e)
{
	struct reference ref;

	if (!name.n)
		return 0;
	if (b->tags.n == TAGS_MAX)
		return err_set(e, EINVAL, "a build can have at most %d tags", TAGS_MAX);
	if (reference_parse(b->a, name, &ref, e))
		return -1;
	if (ref.digest.n)
		return err_set(e, EINVAL, "build tag cannot contain a digest");
	reference_default_tag(&ref);
	strs_add(b->a, &b->tags, reference_familiar(b->a, &ref));
	return 0;
}

/* Builds ask for the host's network to reach what the host reaches, and the default network does. */
bool build_network_confine(struct build *b, struct host_config *h)
{
	if (who(b->r)->operator_ || !str_is(h->network_mode, "host"))
		return false;
	h->network_mode = STR_NONE;
	return true;
}

int build_check_host(struct build *b, struct err *e)
{
	const struct str *memory = pairs_get(&b->args, STR(ARG_MEMORY));
	struct host_config host;

	if (memory && memory->n && size_parse(*memory, &b->host.memory, e))
		return err_wrap(e, "--build-arg " ARG_MEMORY);
	host = b->host;
	build_network_confine(b, &host);
	return create_check(&(struct create_request){ .host = host }, who(b->r)->operator_, INT32_MAX, e);
}

static int options_of(struct build *b, struct err *e)
{
	struct req *r = b->r;
	struct string_list cache_from = { 0 };
	struct string_map args = { 0 }, labels = { 0 };
	struct strs tags = req_query_all(r, "t");

	if (refusals(r, e) || remote_of(b, e) || query_json(r, "buildargs", string_map_fields, &args, e) || query_json(r, "labels", string_map_fields, &labels, e) ||
	    query_json(r, "cachefrom", string_list_fields, &cache_from, e) || numbers_of(r, &b->host, e) || ulimits_of(r, &b->host, e))
		return -1;
	for (size_t i = 0; i < tags.n; i++)
		if (build_add_tag(b, tags.v[i], e))
			return -1;
	b->args = args.v;
	b->labels = labels.v;
	b->cache_from = cache_from.v;
	b->target = req_query(r, "target");
	b->platform = req_query(r, "platform");
	b->dockerfile = req_query(r, "dockerfile").n ? req_query(r, "dockerfile") : STR("Dockerfile");
	b->no_cache = req_query_bool(r, "nocache");
	b->pull = req_query_bool(r, "pull");
	b->quiet = req_query_bool(r, "q");
	b->keep_containers = req_query(r, "rm").n && !req_query_bool(r, "rm");
	b->remove_on_failure = req_query_bool(r, "forcerm");
	b->host.network_mode = req_query(r, "networkmode");
	b->host.cpuset_cpus = req_query(r, "cpusetcpus");
	b->host.cpuset_mems = req_query(r, "cpusetmems");
	b->host.cgroup_parent = req_query(r, "cgroupparent");
	b->host.extra_hosts = req_query_all(r, "extrahosts"); /* one for each --add-host */
	return build_check_host(b, e);
}

/* --- the context -------------------------------------------------------------------------------------- */

/* The answer has not begun, so there is nowhere to show progress. */
static int context_fetch(struct build *b, struct err *e)
{
	const bool quiet = b->quiet;
	int rc;

	b->quiet = true;
	rc = build_remote_context(b, e);
	b->quiet = quiet;
	buf_release(&b->held);
	if (rc && e->code == EIO)                     /* what the other server said */
		e->code = EINVAL;
	return rc;
}

static int context_upload(struct build *b, struct err *e)
{
	b->has_context = true;
	b->guard = scratch_new(b->r, &b->scratch, e);
	return b->guard < 0 ? -1 : b->context_url.n ? context_fetch(b, e) : scratch_fill_from_body(b->r, b->scratch, e);
}

/* The clients leave out what .dockerignore says, but send it and the Dockerfile in any case: if they are to be ignored, no COPY sees
 * them. */
static int leave_out(struct build *b, struct err *e)
{
	const struct str files[] = { STR(".dockerignore"), b->dockerfile };
	struct str ignore = STR_NONE;

	if (scratch_read(b->r, b->scratch, STR(".dockerignore"), IGNORE_MAX, &ignore, e) < 0)
		return -1;
	if (text_transcode(b->a, ignore, &ignore, e))
		return err_wrap(e, ".dockerignore");
	for (size_t i = 0; i < 2; i++) {
		struct build_file in = { .account = who(b->r)->login, .id = b->scratch, .path = files[i], .remove = true };

		if (ignore.n && pattern_ignored(ignore, files[i]) &&
		    build_ask(b->r, OP_BUILD_FILE, build_file_fields, &in, NULL, NULL, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS, e))
			return -1;
	}
	return 0;
}

/* --- the steps ---------------------------------------------------------------------------------------- */

static bool is_from(const struct instruction *i)
{
	return str_is(i->word, "FROM");
}

/* "FROM image AS name": the name, or "". */
struct str build_stage_name(struct build *b, const struct instruction *i)
{
	struct str rest = i->rest, word, last = STR_NONE;
	size_t n = 0;
	char *low;

	for (; shellwords_cut(b->file.escape, &rest, &word); n++)
		last = word;
	if (n != 3)
		return STR_NONE;
	low = arena_cstr(b->a, last);
	for (size_t k = 0; k < last.n; k++)
		low[k] = low[k] >= 'A' && low[k] <= 'Z' ? (char)(low[k] + 32) : low[k];
	return str_make(low, last.n);
}

/* What is wrong whatever variables hold is said before the first step runs. */
int build_check_plain(struct build *b, const struct instruction *i, struct err *e)
{
	struct container_config scratch = { 0 };
	struct config_change change = { .config = &scratch, .escape = b->file.escape };
	auto_arena a = ARENA_INIT;

	if (!config_changes(i) || str_find(i->rest, '$') >= 0 || config_apply(&a, &change, i, NULL, e) == 0)
		return 0;
	return err_wrap(e, "dockerfile parse error on line %d", i->line);
}

/* With --target the file ends with that stage. Docker counts each instruction. */
static int plan(struct build *b, struct err *e)
{
	size_t stages = 0, end = b->target.n ? 0 : b->file.n;
	int64_t number;
	bool by_number = str_to_i64(b->target, &number), inside = false;

	for (size_t i = 0; i < b->file.n; i++) {
		const struct instruction *in = &b->file.v[i];

		if (!is_from(in) && !stages && !str_is(in->word, "ARG"))
			return err_set(e, EINVAL, "no build stage in current context");
		if (build_check_plain(b, in, e))
			return -1;
		if (!is_from(in))
			continue;
		if (inside) {
			end = i;
			break;
		}
		inside = b->target.n && (by_number ? number == (int64_t)stages : str_eq_nocase(build_stage_name(b, in), b->target));
		if (inside)
			end = b->file.n;
		if (++stages > STAGES_MAX)
			return err_set(e, EINVAL, "more than %d stages", STAGES_MAX);
	}
	if (!stages)
		return err_set(e, EINVAL, "no build stage in current context");
	if (!end)
		return err_set(e, EINVAL, "failed to reach build target %.*s in Dockerfile", STR_ARG(str_head(b->target, 100)));
	b->file.n = end;
	b->steps = end + (b->labels.n != 0);
	b->stages.v = arena_new_n(b->a, struct build_stage, stages);
	return 0;
}

static int announce(struct build *b, struct str line, struct err *e)
{
	return build_say(b, e, "Step %zu/%zu : %.*s\n", ++b->step, b->steps, STR_ARG(line));
}

int build_say_id(struct build *b, struct err *e)
{
	return build_say(b, e, " ---> %.*s\n", STR_ARG(str_head(str_drop(b->image.id, 7), 12)));
}

/* A stage that is done can be copied from and built upon. */
static int stage_end(struct build *b, struct err *e)
{
	if (!b->stages.n)
		return 0;
	b->stages.v[b->stages.n - 1].image = b->image;
	b->stages.v[b->stages.n - 1].base_steps = b->base_steps;
	return b->image.id.n ? build_aux(b, e) : 0;
}

static int run_labels(struct build *b, struct err *e)
{
	struct str line = build_labels_line(b);

	return announce(b, line, e) || build_labels(b, line, e) || build_say_id(b, e) ? -1 : 0;
}

int build_check_memory(size_t bytes, struct err *e)
{
	return bytes <= MEMORY_MAX ? 0 : err_set(e, EFBIG, "the Dockerfile's steps are too many or too long; build the first of them as an image of their own");
}

static int run_steps(struct build *b, struct build_exit *x, struct err *e)
{
	if (b->modern)
		return build_graph_run(b, x, e) || (b->image.id.n && build_aux(b, e)) ? -1 : 0;
	for (size_t k = 0; k < b->file.n; k++) {
		const struct instruction *i = &b->file.v[k];

		if (build_check_memory(b->a->total, e))
			return -1;
		if (is_from(i) && stage_end(b, e))
			return -1;
		if (announce(b, i->original, e))
			return -1;
		if (!is_from(i) && !b->stages.n) {
			if (build_meta_arg(b, i, e))
				return -1;
			continue;
		}
		if (is_from(i)) {
			b->stages.v[b->stages.n++] = (struct build_stage){ .name = build_stage_name(b, i) };
			if (build_from(b, i, x, e))
				return -1;
		} else if (build_step(b, i, x, e)) {
			return -1;
		}
		if (build_say_id(b, e))
			return -1;
	}
	if ((b->labels.n && run_labels(b, e)) || build_seal(b, STR_NONE, e))
		return -1;
	return stage_end(b, e);
}

static int unused_args(struct build *b, struct err *e)
{
	static const char *const always = " http_proxy https_proxy ftp_proxy no_proxy all_proxy source_date_epoch triton_build_memory ";
	struct strs unused = { 0 };

	for (size_t i = 0; i < b->args.n; i++) {
		struct str name = b->args.v[i].key;
		char *low = arena_cstr(b->a, arena_printf(b->a, " %.*s ", STR_ARG(name)));

		for (char *p = low; *p; p++)
			*p = *p >= 'A' && *p <= 'Z' ? (char)(*p + 32) : *p;
		if (!strs_has(&b->declared, name) && !strstr(always, low))
			strs_add(b->a, &unused, name);
	}
	return unused.n ? build_say(b, e, "[Warning] One or more build-args [%.*s] were not consumed\n", STR_ARG(strs_join(b->a, &unused, ' '))) : 0;
}

static int tag_all(struct build *b, struct err *e)
{
	for (size_t i = 0; i < b->tags.n; i++) {
		struct image_tag in = { .account = who(b->r)->login, .ref = b->tags.v[i], .image_id = b->image.id, .confined_to = api_confinement(b->r) };

		if (api_command(b->r, CMD_IMAGE_TAG, image_tag_fields, &in, NULL, NULL, e) ||
		    build_say(b, e, "Successfully tagged %.*s\n", STR_ARG(b->tags.v[i])))
			return -1;
	}
	return 0;
}

int build_finish(struct build *b, struct err *e)
{
	struct str id = b->image.id;

	if (!id.n)
		return err_set(e, EINVAL, "No image was generated. Is your Dockerfile empty?");
	image_happened(b->r, id, "create");
	if ((!b->modern && unused_args(b, e)) || build_say(b, e, "Successfully built %.*s\n", STR_ARG(str_head(str_drop(id, 7), 12))) || tag_all(b, e))
		return -1;
	if (!b->quiet)
		return 0;
	b->quiet = false;
	return build_say(b, e, "%.*s\n", STR_ARG(id));
}

/* The containers whose removal was ordered are gone when the client hears the end; those of a build that failed stay to be looked at,
 * unless it was asked otherwise or nobody is there to look. */
void build_clean_up(struct build *b, bool failed, bool client_gone)
{
	for (size_t i = 0; i < b->containers.n; i++) {
		struct container c = { .id = b->containers.v[i], .account = who(b->r)->login };
		struct container_remove in = { .id = c.id, .force = true, .volumes = true };
		struct err ignored;

		if (failed && (b->remove_on_failure || client_gone))
			api_command(b->r, CMD_CONTAINER_REMOVE, container_remove_fields, &in, NULL, NULL, &ignored);
		else if (failed || b->keep_containers)
			continue;
		record_wait(b->r, &c, NULL, &ignored);
	}
	fd_close(&b->guard);
	buf_release(&b->held);
}

static int build(struct build *b, struct err *e)
{
	struct build_exit x = { 0 };
	struct err why = { 0 };
	bool gone;
	int rc;

	if (context_upload(b, e) || build_read_dockerfile(b, e) || leave_out(b, e) || (!b->modern && plan(b, e))) {
		if (e->code == ENOENT)
			e->code = EINVAL;
		build_clean_up(b, false, false);
		return -1;
	}
	rc = reply_begin(b->r, 200, "application/json", &why);
	for (size_t i = 0; rc == 0 && i < b->file.warnings.n; i++)
		rc = build_say(b, &why, "[WARNING]: %.*s\n", STR_ARG(b->file.warnings.v[i]));
	if (rc == 0)
		rc = run_steps(b, &x, &why) || build_finish(b, &why);
	gone = rc && reply_client_gone(b->r);
	build_clean_up(b, rc != 0, gone);
	if (gone) {
		*e = why;
		return -1;
	}
	if (rc && build_failed(b, &why, x.code, e))
		return -1;
	return reply_end(b->r, e);
}

int image_build(struct req *r, struct err *e)
{
	struct build b = { .r = r, .a = &r->arena, .guard = -1 };
	auto_fd holder = -1;

	if (options_of(&b, e) || build_node_choose(r, e) || (build_node(r).n && (holder = holder_new(r, &b.holder, e)) < 0))
		return -1;
	return asks_for_buildkit(r) ? legacy_build(&b, e) : build(&b, e);
}
