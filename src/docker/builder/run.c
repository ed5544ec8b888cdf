#include "docker/builder/run.h"

#include "api/container/create.h"
#include "base/fd.h"
#include "docker/builder/holds.h"
#include "image/manifest.h"
#include "model/account/author.h"
#include "model/network/cns.h"
#include "os/fd.h"
#include "sched/rules.h"

#include <errno.h>
#include <unistd.h>

#define CHUNK        (16 << 10)
#define GO_MODE_TYPE 0xff000000u /* the bits of os.FileMode that a regular file lacks */

static int warn_of_network(struct build *b, struct err *e)
{
	const struct str text =
		STR("--network=host gives this step the default network, since the "
	            "node's is for operator accounts only; published ports are at " BRIDGE_GATEWAY);

	if (!b->status)
		return build_say(b, e, "[Warning] %s\n", text.p);
	vertex_warn(&b->vertex, text);
	return 0;
}

static int create(struct run *run, struct err *e)
{
	struct build *b = run->b;
	struct create_request q = { .host = run->host, .config.hostname = b->hostname };
	struct container_create in = { .c.author = author_of(who(b->r)->user_id) };
	struct image image = b->image;

	if (!b->image.id.n)
		return err_set(e, EINVAL,
		               "exec: \"%.*s\": executable file not found in $PATH: the image is "
		               "empty (FROM scratch)",
		               STR_ARG(str_head(run->cmd.v[0], 100)));
	if (build_network_confine(b, &q.host) && warn_of_network(b, e))
		return -1;
	if (create_check(&q, who(b->r)->operator_, INT32_MAX, e) ||
	    step_memory_take(b, &q.host, &run->memory, e))
		return -1;
	image.config.entrypoint = image.config.cmd = image.config.on_build = (struct strs){ 0 };
	image.config.healthcheck = (struct healthcheck){ 0 };
	/* The image's package is for its containers, and would overrule -m. */
	image.config.labels = labels_without_package(b->a, &image.config.labels);
	image.config.labels = labels_without_traffic(b->a, &image.config.labels);
	if (b->modern) {
		image.config.volumes = (struct pairs){ 0 }; /* what the step writes there stays */
		q.host.log_config.type = STR("none");       /* it may print a secret */
	}
	q.config.image = b->image.id;
	q.config.cmd = run->cmd;
	q.config.attach_stdout = q.config.attach_stderr = true;
	q.config.env = run->env;
	/* Where the layers are made, for the next step needs them there. */
	pairs_set(b->a, &q.config.labels, STR(LABEL_CONSTRAINTS),
	          arena_printf(b->a, "[\"node==%.*s\"]", STR_ARG(build_node_id(b->r))));
	pairs_set(b->a, &q.config.labels, STR(LABEL_BUILD), b->scratch);
	if (hold_add(b, b->scratch, e) || create_plan(b->a, &q, &image, &in, e))
		return -1;
	if (b->modern)
		in.c.mounts = run->mounts->recorded;
	if (api_command(b->r, CMD_CONTAINER_CREATE, container_create_fields, &in, container_fields,
	                &run->c, e))
		return -1;
	strs_add(b->a, &b->containers, run->c.id);
	run->mounts->inputs.memory = run->memory.bytes;
	run->mounts->inputs.all_cpus = run->host.memory <= 0 && run->host.cpu_quota <= 0;
	return 0;
}

static int show(struct run *run, struct str text, struct err *e)
{
	const size_t room = sizeof(run->last_words) - 1, had = strlen(run->last_words);
	struct str end = str_drop(text, text.n > room ? text.n - room : 0);
	size_t kept = had + end.n > room ? room - end.n : had;

	memmove(run->last_words, run->last_words + had - kept, kept);
	memcpy(run->last_words + kept, end.p, end.n);
	run->last_words[kept + end.n] = 0;
	return build_stream(run->b, text, e);
}

static int pass_on(struct run *run, bool is_stdout, struct str data, struct err *e)
{
	if (!is_stdout || run->out < 0)
		return show(run, data, e);
	return fd_write_all(run->out, data.p, data.n) ? err_sys(e, "pass on the output") : 0;
}

/* Frames of the attached stream, each with a head of eight bytes, until it ends. */
static int pass_output(struct run *run, int fd, struct err *e)
{
	char *p = arena_alloc(run->b->a, CHUNK);
	unsigned char head[8] = { 0 };
	size_t have = 0;
	uint32_t left = 0;

	for (;;) {
		ssize_t n;

		if (build_wait(run->b, fd, e))
			return -1;
		n = left ? read(fd, p, left < CHUNK ? left : CHUNK)
		         : read(fd, head + have, sizeof(head) - have);
		if (n <= 0)
			return n < 0 && errno != ECONNRESET ? err_sys(e, "read the output") : 0;
		if (left) {
			left -= (uint32_t)n;
			if (pass_on(run, head[0] == STDOUT_FILENO, str_make(p, (size_t)n), e))
				return -1;
			continue;
		}
		have += (size_t)n;
		if (have < sizeof(head))
			continue;
		have = 0;
		left = (uint32_t)head[4] << 24 | (uint32_t)head[5] << 16 | (uint32_t)head[6] << 8 |
		       head[7];
	}
}

static bool has_exited(const struct container *before, const struct container *now)
{
	return now->exits > before->exits;
}

/* Whether the node can run such programs shows only when it tries: it may have an emulator. */
static int start(struct run *run, struct err *e)
{
	struct build *b = run->b;
	const struct platform of_image = { b->image.os, b->image.architecture, b->image.variant };
	struct str platform = platform_text(b->a, &of_image);

	if (container_run(b->r, &run->c, e) == 0)
		return 0;
	if (!build_is_foreign(b, platform))
		return -1;
	return err_wrap(e,
	                "this node does not run programs for %s; cross-compile in a stage that "
	                "begins with FROM --platform=$BUILDPLATFORM",
	                platform.p);
}

static int run_to_the_end(struct run *run, struct err *e)
{
	struct build *b = run->b;
	const struct container *c = &run->c;
	struct stream_call in = {
		.id = c->id, .account = c->account, .stdout_ = true, .stderr_ = true, .stream = true
	};
	struct container end = { 0 };
	auto_view t = { 0 };
	auto_fd fd = -1;
	size_t n = 1;

	if (build_ask(b->r, OP_ATTACH, stream_call_fields, &in, NULL, NULL, NULL, 0, &fd, &n,
	              NODE_TIMEOUT_MS, e) ||
	    start(run, e) || pass_output(run, fd, e) || record_wait(b->r, c, has_exited, e) ||
	    api_view(b->r, &t, e))
		return -1;
	if (view_get(&t, b->a, key_make(b->a, KEY_CONTAINER, c->account, c->id), container_fields,
	             &end, e) != 1)
		return err_set(e, ENOENT, "container %.*s was removed while it ran",
		               STR_ARG(str_head(c->id, 12)));
	run->c = end;
	run->code = end.exit_code;
	return 0;
}

int run_check_volumes(struct run *run, const struct pairs *volumes, struct err *e)
{
	if (create(run, e))
		return -1;
	for (const struct pair *v = volumes->v; v < volumes->v + volumes->n; v++) {
		struct archive_call call = { .id = run->c.id,
			                     .account = run->c.account,
			                     .path = v->key };
		struct archive_stat found = { 0 };
		struct err absent;

		if (build_ask(run->b->r, OP_ARCHIVE_STAT, archive_call_fields, &call,
		              archive_stat_fields, &found, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS,
		              &absent) == 0 &&
		    !(found.mode & GO_MODE_TYPE))
			return err_set(e, ENOTDIR,
			               "cannot mount volume over existing file, file exists %.*s; "
			               "name its directory instead",
			               STR_ARG(str_head(v->key, 200)));
	}
	return 0;
}

int run_step(struct run *run, struct err *e)
{
	if (create(run, e) || run_mounts_provide(run->b, run->mounts, run->c.id, e) ||
	    build_say(run->b, e, " ---> Running in %.*s\n", STR_ARG(str_head(run->c.id, 12))))
		return -1;
	return run_to_the_end(run, e);
}

int run_failed(const struct run *run, struct err *e)
{
	struct build *b = run->b;
	struct str why =
		run->c.oom_killed
			? arena_printf(b->a, ": %.*s",
	                               STR_ARG(step_memory_explain(b, &run->memory, &run->c)))
			: STR("");
	struct str cmd = str_head(strs_join(b->a, &run->cmd, ' '), why.n       ? 100
	                                                           : b->status ? 300
	                                                                       : 400);

	if (b->status)
		return err_set(e, EIO,
		               "process \"%.*s\" did not complete successfully: exit code: %lld%s",
		               STR_ARG(cmd), (long long)run->code, why.p);
	return err_set(e, EIO, "The command '%.*s' returned a non-zero code: %lld%s", STR_ARG(cmd),
	               (long long)run->code, why.p);
}

int run_remove(struct run *run, struct err *e)
{
	struct container_remove in = { .id = run->c.id, .force = true, .volumes = true };
	struct err ignored;

	if (api_command(run->b->r, CMD_CONTAINER_REMOVE, container_remove_fields, &in, NULL, NULL,
	                &ignored))
		return 0; /* somebody else did */
	/* Until it is gone, it counts against the limit that the next step is measured by. */
	if (run->memory.is_counted && record_wait(run->b->r, &run->c, NULL, e))
		return -1;
	return build_say(run->b, e, " ---> Removed intermediate container %.*s\n",
	                 STR_ARG(str_head(run->c.id, 12)));
}

void run_release(struct run *run)
{
	step_memory_give_back(run->b, &run->memory);
}
