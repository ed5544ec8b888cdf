#include "docker/builder/mounts.h"

#include "api/auth/confinement.h"
#include "api/container/sizes.h"
#include "base/budget.h"
#include "base/cond.h"
#include "base/fd.h"
#include "base/map.h"
#include "codec/crypto/sha256.h"
#include "docker/builder/holds.h"
#include "store/gate/builds.h"

#include <errno.h>
#include <fcntl.h>

#define MOUNTS_MAX 100

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;
static struct map held; /* exclusive caches in use; only builds that this node drives mount them */

static struct step_mount *add_input(struct run_mounts *all, enum step_mount_kind kind,
                                    const struct run_mount *m)
{
	struct step_mount *input = &all->inputs.mounts.v[all->inputs.mounts.n++];

	*input = (struct step_mount){
		.kind = kind, .target = m->target, .uid = m->uid, .gid = m->gid, .mode = m->mode
	};
	return input;
}

static void plan_tmpfs(struct run_mounts *all, const struct run_mount *m)
{
	all->recorded.v[all->recorded.n++] = (struct mount_point){ .type = STR("tmpfs"),
		                                                   .destination = m->target,
		                                                   .rw = !m->read_only,
		                                                   .mode = STR("exec"),
		                                                   .tmpfs_size = m->size,
		                                                   .tmpfs_mode = 01777 };
}

/* The pattern that matches only this path. */
static struct str literal(struct arena *a, struct str path)
{
	char *pattern = arena_alloc(a, 2 * path.n);
	size_t n = 0;

	for (size_t i = 0; i < path.n; i++) {
		if (strchr("*?[\\", path.p[i]))
			pattern[n++] = '\\';
		pattern[n++] = path.p[i];
	}
	return str_make(pattern, n);
}

static int plan_bind(struct build *b, struct run_mounts *all, const struct run_mount *m,
                     struct str *digest, struct err *e)
{
	struct str path = build_source_path(b->a, m->source), pattern = literal(b->a, path);
	struct build_copy q = { .account = who(b->r)->login, .sources = { &pattern, 1 } };
	struct build_source from;
	struct step_mount *input;

	if (build_source(b, m->from, &q.sources, &from, e) ||
	    build_source_digest(b, &from, &q, digest, e))
		return -1;
	if (q.from_image && !from.image.layers.n) {
		if (m->type == RUN_BIND)
			plan_tmpfs(all, m);
		return 0;
	}
	input = add_input(all, q.from_image ? STEP_IMAGE : STEP_CONTEXT, m);
	input->source = q.from_image ? from.image.id : from.root;
	input->path = path;
	input->writable = m->type == RUN_BIND && !m->read_only;
	return 0;
}

/* A cache that has moved to a node which is lost now gives way to an empty one. */
static struct str cache_name(struct build *b, struct str identity)
{
	struct str name =
		arena_printf(b->a, "%s%.25s", build_cache_prefix(b->a, api_confinement(b->r)).p,
	                     sha256_hex(b->a, identity).p);
	struct volume v = { 0 };
	struct err none;

	if (api_volume_find(b->r, name, &v, &none) || !v.node.n || !api_node_is_lost(b->r, v.node))
		return name;
	return cache_name(b, name);
}

/* As in BuildKit, another owner, mode or seed makes another cache. */
static void plan_cache(struct build *b, struct run_mounts *all, const struct run_mount *m,
                       struct str seed)
{
	struct str id = build_source_path(b->a, m->id);
	struct str identity =
		arena_printf(b->a, "%.*s %.*s%.*s %u %u %u %.*s %.*s", STR_ARG(who(b->r)->login),
	                     STR_ARG(api_of(b->r)->node_id), STR_ARG(build_node(b->r)), m->uid,
	                     m->gid, m->mode, STR_ARG(seed), STR_ARG(id));
	struct mount_point *volume = &all->recorded.v[all->recorded.n++];

	*volume = (struct mount_point){ .type = STR("volume"),
		                        .driver = STR("local"),
		                        .destination = m->target,
		                        .rw = !m->read_only,
		                        .no_copy = !seed.n };
	volume->name = cache_name(b, identity);
	pairs_set(b->a, &volume->labels, STR(LABEL_BUILD_CACHE), m->id);
	if (m->exclusive)
		strs_add(b->a, &all->exclusive, volume->name);
	if (volume->rw && (m->uid || m->gid || m->mode != 0755))
		add_input(all, STEP_OWNER, m);
}

static int resolve_target(struct build *b, struct run_mount *m, struct err *e)
{
	struct str cwd = str_starts(m->target, STR("/")) ? STR("") : b->image.config.working_dir;
	bool above;

	if (!m->target.n)
		return 0;
	m->target = path_clean(
		b->a, arena_printf(b->a, "%.*s/%.*s", STR_ARG(cwd), STR_ARG(m->target)), &above);
	return m->target.n ? 0 : err_set(e, EINVAL, "invalid mount target \"/\"");
}

static int plan_one(struct build *b, struct run_mounts *all, struct str text, struct err *e)
{
	struct run_mount *m = &all->v[all->n++];
	struct str digest = STR("");

	if (run_mount_parse(b->a, text, m, e) || resolve_target(b, m, e))
		return -1;
	if ((m->type == RUN_BIND || m->from.n) && plan_bind(b, all, m, &digest, e))
		return -1;
	if (m->type == RUN_CACHE)
		plan_cache(b, all, m, digest);
	if (m->type == RUN_TMPFS)
		plan_tmpfs(all, m);
	all->key = sha256_hex(b->a, arena_printf(b->a, "%.*s %.*s %.*s", STR_ARG(all->key),
	                                         STR_ARG(digest), STR_ARG(text)));
	return 0;
}

int run_mounts_plan(struct build *b, const struct instruction *i, struct run_mounts *m,
                    struct err *e)
{
	struct strs texts = { 0 };

	*m = (struct run_mounts){ .guard = -1, .agents.session = b->session };
	if (build_flag_values(b, i, "mount", &texts, e))
		return -1;
	if (texts.n > MOUNTS_MAX)
		return err_set(e, EINVAL, "a step can have at most %d mounts", MOUNTS_MAX);
	m->v = arena_new_n(b->a, struct run_mount, texts.n);
	m->recorded.v = arena_new_n(b->a, struct mount_point, texts.n);
	m->inputs.mounts.v = arena_new_n(b->a, struct step_mount, 2 * texts.n + 1);
	for (size_t k = 0; k < texts.n; k++)
		if (plan_one(b, m, texts.v[k], e))
			return err_wrap(e, "--mount=%.*s", STR_ARG(str_head(texts.v[k], 120)));
	return 0;
}

void run_mounts_add_node_git(struct run_mounts *m)
{
	add_input(m, STEP_NODE_GIT, &(struct run_mount){ 0 });
}

static int absent(const struct run_mount *m, const char *kind, struct err *e)
{
	if (!m->required)
		return 0;
	return err_set(e, ENOENT, "%s %.*s: not found; pass it with docker build --%s", kind,
	               STR_ARG(str_head(m->id, 100)), kind);
}

static int add_secret(struct build *b, struct run_mounts *all, const struct run_mount *m,
                      struct err *e)
{
	struct str data = STR("");
	int found = session_secret(b->session, b->a, m->id, &data, e);

	if (found <= 0)
		return found ? -1 : absent(m, "secret", e);
	if (m->env.n && str_has_nul(data))
		return err_set(e, EINVAL,
		               "secret %.*s contains a NUL byte, so it cannot be a variable",
		               STR_ARG(str_head(m->id, 100)));
	if (m->env.n)
		strs_add(b->a, &all->inputs.env,
		         arena_printf(b->a, "%.*s=%.*s", STR_ARG(m->env), STR_ARG(data)));
	if (m->target.n)
		add_input(all, STEP_SECRET, m)->data = data;
	return 0;
}

static int add_agent(struct build *b, struct run_mounts *all, struct run_mount *m, struct err *e)
{
	struct shellwords w = build_shellwords(b);
	int found = session_has_agent(b->session, m->id, e);

	if (found <= 0)
		return found ? -1 : absent(m, "ssh", e);
	if (!m->target.n)
		m->target = arena_printf(b->a, "/run/buildkit/ssh_agent.%zu", all->agents.ids.n);
	if (!all->agents.ids.n && !shellwords_get(&w, b->a, STR("SSH_AUTH_SOCK")))
		strs_add(b->a, &all->inputs.env,
		         arena_printf(b->a, "SSH_AUTH_SOCK=%.*s", STR_ARG(m->target)));
	strs_add(b->a, &all->agents.ids, m->id);
	add_input(all, STEP_SOCKET, m);
	return 0;
}

/* All or none, so that two steps cannot wait for each other. */
static bool try_lock(struct run_mounts *m)
{
	for (size_t i = 0; i < m->exclusive.n; i++)
		if (map_get(&held, m->exclusive.v[i]))
			return false;
	for (size_t i = 0; i < m->exclusive.n; i++)
		map_put(&held, m->exclusive.v[i], m);
	return true;
}

int run_mounts_acquire(struct build *b, struct run_mounts *m, struct err *e)
{
	for (struct run_mount *one = m->v; one < m->v + m->n; one++)
		if ((one->type == RUN_SECRET && add_secret(b, m, one, e)) ||
		    (one->type == RUN_SSH && add_agent(b, m, one, e)))
			return -1;
	for (size_t i = 0; i < m->recorded.n; i++)
		if (m->recorded.v[i].name.n && hold_add(b, m->recorded.v[i].name, e))
			return -1;
	if (!m->exclusive.n)
		return 0;
	budget_rest();
	LOCK_GUARD(&lock);
	while (!(m->locked = try_lock(m)) && !reply_client_gone(b->r))
		cond_wait_ms(&released, &lock, 200);
	return m->locked ? 0 : err_set(e, EPIPE, "the client has gone");
}

int run_mounts_provide(struct build *b, struct run_mounts *m, struct str container, struct err *e)
{
	int guard[2], rc;

	m->inputs.has_mounts = m->n > 0;
	if (!m->n && !m->inputs.memory && !m->inputs.all_cpus)
		return 0;
	if (pipe2(guard, O_CLOEXEC))
		return err_sys(e, "pipe");
	m->guard = guard[1];
	m->inputs.account = who(b->r)->login;
	m->inputs.build = b->scratch;
	m->inputs.container = container;
	m->agents.n = m->agents.ids.n < STEP_SOCKETS_MAX ? m->agents.ids.n : STEP_SOCKETS_MAX;
	m->inputs.is_driven = build_node(b->r).n;
	rc = build_ask(b->r, OP_BUILD_INPUTS, step_inputs_fields, &m->inputs, NULL, NULL, guard, 1,
	               m->agents.listeners, &m->agents.n, NODE_TIMEOUT_MS, e);
	close(guard[0]);
	return rc ? err_wrap(e, "mounts and secrets of the step")
	          : agents_start(&m->agents, b->r, container, e);
}

void run_mounts_release(struct run_mounts *m)
{
	agents_stop(&m->agents);
	fd_close(&m->guard);
	agents_await(&m->agents);
	if (!m->locked)
		return;
	LOCK_GUARD(&lock);
	for (size_t i = 0; i < m->exclusive.n; i++)
		map_del(&held, m->exclusive.v[i]);
	pthread_cond_broadcast(&released);
}
