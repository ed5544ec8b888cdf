/* Keeps the mounts and secrets of a RUN step in memory until the builder closes its guard. */
#include "node/image/parts.h"

#include "base/fd.h"
#include "codec/crypto/privkey.h"
#include "codec/rec.h"
#include "image/change.h"
#include "os/proc.h"
#include "os/trust_store.h"
#include "runtime/build.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define NODE_GIT  "/usr/bin/git"
#define STEP_OVER "the step is over"

/* What git, ssh and a shell need. /usr/local and the rest of /etc may hold the operator's own. */
static const char *const git_paths[] = {
	"/bin",     "/lib",       "/lib64",       "/usr/bin",
	"/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/share/git-core",
	NULL,
};

struct sockets {
	int fds[STEP_SOCKETS_MAX];
	size_t n;
};

/* Watched only while the node that drives the build waits for a connection. */
struct listening {
	struct loop *loop;
	struct loop_watch watch;
	struct ipc_token *token;
};

struct step {
	struct node_role *n;
	struct arena arena;
	struct runtime_spec extra; /* id, account, and what build_inputs_add() takes */
	bool all_cpus;
	struct loop_watch guard;
	struct listening sockets[STEP_SOCKETS_MAX];
	size_t nsockets;
};

static struct map steps; /* by container id */

static void accept_end(struct listening *l, int fd)
{
	loop_remove(l->loop, &l->watch);
	if (fd < 0)
		ipc_token_fail(l->token, &(struct err){ .code = ECANCELED, .msg = STEP_OVER });
	else
		ipc_token_reply(l->token, NULL, NULL, &fd, 1);
	l->token = NULL;
}

static void connected(struct loop_watch *w, uint32_t events)
{
	auto_fd fd = accept4(w->fd, NULL, NULL, SOCK_CLOEXEC);

	(void)events;
	accept_end(list_entry(w, struct listening, watch), fd);
}

int op_build_accept(struct ipc_req *r, void *in, struct err *e)
{
	const struct step_socket *q = in;
	struct step *step = map_get(&steps, q->container);
	struct listening *l = step && q->number < step->nsockets ? &step->sockets[q->number] : NULL;

	if (!l || l->token)
		return err_set(e, ECANCELED, STEP_OVER);
	if (loop_add(l->loop, &l->watch, EPOLLIN, e))
		return -1;
	l->token = ipc_defer(r);
	return 0;
}

static void step_free(struct step *step)
{
	const struct runtime_spec *extra = &step->extra;

	for (size_t i = 0; i < extra->mounts.n; i++)
		secret_wipe((char *)extra->mounts.v[i].data.p, extra->mounts.v[i].data.n);
	for (size_t i = 0; i < extra->env.n; i++)
		secret_wipe((char *)extra->env.v[i].p, extra->env.v[i].n);
	for (struct listening *l = step->sockets; l < step->sockets + step->nsockets; l++) {
		if (l->token)
			accept_end(l, -1);
		close(l->watch.fd);
	}
	close(step->guard.fd);
	arena_release(&step->arena);
	free(step);
}

static void step_over(struct loop_watch *w, uint32_t events)
{
	struct step *step = list_entry(w, struct step, guard);

	(void)events;
	loop_remove(&step->n->loop, w);
	map_del(&steps, step->extra.id);
	step_free(step);
}

/* Takes the sockets of a step that another node drives. */
static int step_keep(struct ipc_req *r, const struct runtime_spec *extra,
                     const struct step_inputs *q, struct sockets *sockets, struct err *e)
{
	struct step *step = or_die(calloc(1, sizeof(*step)));

	step->n = r->ctx;
	step->all_cpus = q->all_cpus;
	for (size_t i = 0; q->is_driven && i < sockets->n; i++)
		step->sockets[step->nsockets++] =
			(struct listening){ .loop = &step->n->loop,
			                    .watch = { .fd = sockets->fds[i],
			                               .ready = connected } };
	sockets->n -= step->nsockets;
	step->guard = (struct loop_watch){ .fd = ipc_msg_take(r->msg, 0), .ready = step_over };
	rec_copy(&step->arena, runtime_spec_fields, &step->extra, extra);
	if (loop_add(&step->n->loop, &step->guard, EPOLLIN, e)) {
		step_free(step);
		return -1;
	}
	map_put(&steps, extra->id, step);
	return 0;
}

static int mount_of(struct ipc_req *r, const struct step_inputs *q, const struct step_mount *m,
                    struct runtime_mount *out, struct sockets *sockets, struct err *e)
{
	struct node_role *n = r->ctx;
	int fd;

	*out = (struct runtime_mount){ .target = m->target,
		                       .source = m->source,
		                       .subpath = m->path,
		                       .read_only = true,
		                       .discard_writes = m->writable,
		                       .data = m->data,
		                       .uid = m->uid,
		                       .gid = m->gid,
		                       .mode = m->mode & 07777 };
	switch (m->kind) {
	case STEP_CONTEXT:
		out->kind = MOUNT_BUILD_CONTEXT;
		return 0;
	case STEP_IMAGE:
		out->kind = MOUNT_IMAGE;
		return build_layers_of(r, q->account, m->source, &out->layers, e);
	case STEP_SECRET:
		out->kind = MOUNT_SECRET;
		return 0;
	case STEP_OWNER:
		out->set_owner = true;
		return 0;
	case STEP_SOCKET:
		if (sockets->n == STEP_SOCKETS_MAX)
			return err_set(e, EINVAL, "a step can have at most %d ssh mounts",
			               STEP_SOCKETS_MAX);
		out->kind = MOUNT_BUILD_SOCKET;
		out->source = q->build;
		fd = build_socket_new(&n->rt, r->arena, out, e);
		if (fd < 0)
			return -1;
		sockets->fds[sockets->n++] = fd;
		return 0;
	}
	return err_set(e, EBADMSG, "unknown kind of mount");
}

static struct runtime_mount *one_more(struct arena *a, struct runtime_mounts *mounts)
{
	mounts->v = arena_more(a, mounts->v, mounts->n, sizeof(*mounts->v));
	return &mounts->v[mounts->n++];
}

static void add_node_paths(struct arena *a, struct runtime_mounts *mounts, const char *const *paths)
{
	for (; *paths; paths++)
		if (access(*paths, F_OK) == 0)
			*one_more(a, mounts) = (struct runtime_mount){ .kind = MOUNT_BUILD_PROGRAMS,
				                                       .source = str_of(*paths),
				                                       .target = str_of(*paths),
				                                       .read_only = true };
}

static int add_node_git(struct arena *a, struct runtime_mounts *mounts, struct err *e)
{
	if (access(NODE_GIT, X_OK))
		return err_set(e, ENOPKG, "this node has no " NODE_GIT);
	add_node_paths(a, mounts, git_paths);
	add_node_paths(a, mounts, trust_store_paths);
	return 0;
}

int op_build_inputs(struct ipc_req *r, void *in, struct err *e)
{
	const struct step_inputs *q = in;
	struct runtime_spec extra = { .id = q->container,
		                      .account = q->account,
		                      .env = q->env,
		                      .memory = q->memory,
		                      .hide_mount_points = q->has_mounts };
	struct sockets sockets = { 0 };
	int rc = 0;

	if (map_get(&steps, q->container))
		return err_set(e, EEXIST, "the step already has its mounts");
	for (size_t i = 0; rc == 0 && i < q->mounts.n; i++)
		rc = q->mounts.v[i].kind == STEP_NODE_GIT
		             ? add_node_git(r->arena, &extra.mounts, e)
		             : mount_of(r, q, &q->mounts.v[i], one_more(r->arena, &extra.mounts),
		                        &sockets, e);
	if (rc == 0)
		rc = step_keep(r, &extra, q, &sockets, e)
		             ? -1
		             : ipc_reply(r, NULL, NULL, sockets.fds, sockets.n);
	while (sockets.n)
		close(sockets.fds[--sockets.n]);
	return rc;
}

static void set_owner(struct runtime_mounts *mounts, const struct runtime_mount *owner)
{
	for (struct runtime_mount *m = mounts->v; m < mounts->v + mounts->n; m++) {
		if (m->kind != MOUNT_VOLUME || !str_eq(m->target, owner->target))
			continue;
		m->set_owner = true;
		m->uid = owner->uid;
		m->gid = owner->gid;
		m->mode = owner->mode;
	}
}

bool build_step_has_all_cpus(struct str container)
{
	const struct step *step = map_get(&steps, container);

	return step && step->all_cpus;
}

void build_inputs_add(struct arena *a, struct runtime_spec *s)
{
	const struct step *step = map_get(&steps, s->id);
	struct runtime_spec extra = { 0 };
	struct runtime_mounts all = { 0 };

	if (!step || !str_eq(step->extra.account, s->account))
		return;
	if (step->extra.memory > s->memory) {
		s->memory = step->extra.memory;
		s->oom_score_adj = PROC_OOM_FIRST; /* nothing is reserved for it */
	}
	if (step->all_cpus)
		s->cpu_quota_us = 0;
	if (!step->extra.hide_mount_points)
		return;
	rec_copy(a, runtime_spec_fields, &extra, &step->extra);
	all.v = arena_new_n(a, struct runtime_mount, extra.mounts.n + s->mounts.n);
	/* These come first: a new cache volume is filled from what is mounted beneath it. */
	for (size_t i = 0; i < extra.mounts.n; i++)
		if (extra.mounts.v[i].set_owner)
			set_owner(&s->mounts, &extra.mounts.v[i]);
		else
			all.v[all.n++] = extra.mounts.v[i];
	for (size_t i = 0; i < s->mounts.n; i++) {
		struct runtime_mount *m = &all.v[all.n++];

		*m = s->mounts.v[i];
		m->seeded = m->kind == MOUNT_VOLUME && !m->no_copy;
		m->no_copy = true;
	}
	s->mounts = all;
	s->env = env_merge(a, &s->env, &extra.env);
	s->hide_mount_points = true;
}
