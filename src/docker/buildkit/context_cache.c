#include "docker/buildkit/context_cache.h"

#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/cond.h"
#include "base/fd.h"
#include "base/map_values.h"
#include "base/rand.h"
#include "docker/builder/node.h"
#include "docker/builder/scratch.h"

#include <poll.h>
#include <stdlib.h>

/* What is kept. No quota counts it, so it is little. */
#define IDLE_NS       (2 * NS_PER_HOUR)
#define ACCOUNT_COUNT 32
#define ACCOUNT_BYTES (INT64_C(2) << 30)
#define NODE_COUNT    256
#define NODE_BYTES    (INT64_C(8) << 30)
#define NODE_MEMORY   (128 << 20)
#define BLOCK         4096 /* that a file takes besides its size */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list idle = { &idle, &idle }; /* the most recent first */
static bool sweeping;

static void context_cache_free(struct context_cache *m)
{
	list_remove(&m->link);
	fd_close(&m->guard);
	arena_release(&m->arena);
	free(m);
}

/* --- idle caches --- */

/* The guard also breaks when the node role restarts, which removes all roots. */
static bool is_expired(const struct context_cache *m)
{
	return agreed_now_ns() - m->used_ns > IDLE_NS ||
	       poll(&(struct pollfd){ .fd = m->guard }, 1, 0) > 0;
}

/* Under the lock. */
static void trim(struct str account)
{
	int64_t count = 0, bytes = 0, own_count = 0, own_bytes = 0;
	struct list *pos, *next;
	size_t memory = 0;

	list_each(pos, next, &idle)
	{
		struct context_cache *m = list_entry(pos, struct context_cache, link);
		bool own = str_eq(m->account, account);
		int64_t size = m->bytes + (int64_t)m->files.n * BLOCK;

		if (is_expired(m) || count == NODE_COUNT || bytes + size > NODE_BYTES ||
		    memory + m->arena.total > NODE_MEMORY ||
		    (own && (own_count == ACCOUNT_COUNT || own_bytes + size > ACCOUNT_BYTES))) {
			context_cache_free(m);
			continue;
		}
		count++;
		bytes += size;
		memory += m->arena.total;
		own_count += own;
		own_bytes += own ? size : 0;
	}
}

static void *sweep(void *unused)
{
	for (bool more = true; more;) {
		clock_sleep_ms(60000);
		pthread_mutex_lock(&lock);
		trim(STR_NONE);
		more = sweeping = !list_empty(&idle);
		pthread_mutex_unlock(&lock);
	}
	return unused;
}

void context_cache_put(struct context_cache *m)
{
	auto_arena a = ARENA_INIT;
	pthread_t thread;

	m->used_ns = agreed_now_ns();
	LOCK_GUARD(&lock);
	list_add_tail(idle.next, &m->link);
	trim(arena_str(&a, m->account));
	if (!sweeping && (sweeping = pthread_create(&thread, NULL, sweep, NULL) == 0))
		pthread_detach(thread);
}

static struct context_cache *take_idle(const struct context_cache *like)
{
	struct list *pos, *next;

	LOCK_GUARD(&lock);
	list_each(pos, next, &idle)
	{
		struct context_cache *m = list_entry(pos, struct context_cache, link);

		if (str_eq(m->account, like->account) && str_eq(m->key, like->key) &&
		    !is_expired(m)) {
			list_remove(pos);
			return m;
		}
	}
	return NULL;
}

/* A login can be used again, but the time at which its account was created differs then. */
static struct str account_of(struct req *r)
{
	struct account account = { 0 };
	struct err ignored;

	api_get(r, key_make(&r->arena, KEY_ACCOUNT, who(r)->login), account_fields, &account,
	        &ignored);
	return arena_printf(&r->arena, "%.*s %lld", STR_ARG(who(r)->login),
	                    (long long)account.created.ns);
}

void context_caches_visit(struct req *r, bool (*visit)(void *ctx, const struct context_cache *m),
                          void *ctx)
{
	struct str account = account_of(r);
	struct list *pos, *next;

	LOCK_GUARD(&lock);
	list_each(pos, next, &idle)
	{
		struct context_cache *m = list_entry(pos, struct context_cache, link);

		if (str_eq(m->account, account) && visit(ctx, m))
			context_cache_free(m);
	}
}

/* --- updating --- */

struct update {
	struct grpc_call *call;
	const struct file_list *files;
	struct strs deleted;
	size_t *write, n; /* indexes in `files` */
	bool differs;
	int tar;
	struct buf out;
	struct vertex *progress;
	int64_t sent, reported_ms;
};

static bool is_type(const struct file_stat *s, enum tar_type type)
{
	return s && file_stat_to_tar(s).type == type;
}

static bool is_same(const struct file_stat *x, const struct file_stat *y)
{
	return x && y && x->mode == y->mode && x->size == y->size && x->mtime_ns == y->mtime_ns &&
	       str_eq(x->link, y->link);
}

static struct map by_path(const struct file_list *l)
{
	struct map m = { 0 };

	for (size_t i = 0; i < l->n; i++)
		map_put(&m, l->v[i].path, &l->v[i]);
	return m;
}

static void compare(struct arena *a, const struct file_list *old, struct update *u)
{
	auto_map before = by_path(old), now = by_path(u->files);

	for (size_t i = 0; i < old->n; i++) {
		struct str path = old->v[i].path;
		ptrdiff_t slash = str_rfind(path, '/');

		/* What was in a directory that is gone goes with it. */
		if (!map_get(&now, path) &&
		    (slash < 0 || is_type(map_get(&now, str_head(path, (size_t)slash)), TAR_DIR)))
			strs_add(a, &u->deleted, path);
	}
	u->differs = u->deleted.n;
	u->write = arena_new_n(a, size_t, u->files->n);
	for (size_t i = 0; i < u->files->n; i++) {
		const struct file_stat *s = &u->files->v[i];
		bool changed = !is_same(s, map_get(&before, s->path));

		u->differs |= changed;
		/* Other changes disturb the times of directories, and break hard links. */
		if (changed || is_type(s, TAR_DIR) || is_type(s, TAR_LINK))
			u->write[u->n++] = i;
	}
}

static int flush(struct update *u, struct err *e)
{
	int rc = tar_writer_to_fd(&u->tar, u->out.p, u->out.n, e);

	u->sent += (int64_t)u->out.n;
	u->out.n = 0;
	if (clock_mono_ms() - u->reported_ms > 100) {
		u->reported_ms = clock_mono_ms();
		vertex_progress(u->progress, STR("transferring context:"), u->sent, 0, false);
	}
	return rc;
}

static int write_buffered(void *ctx, const void *p, size_t n, struct err *e)
{
	struct update *u = ctx;

	buf_add(&u->out, p, n);
	return u->out.n >= 128 << 10 ? flush(u, e) : 0;
}

static int write_changes(void *ctx, int tar, struct err *e)
{
	struct update *u = ctx;
	struct tar_writer w;

	u->tar = tar;
	tar_writer_init(&w, write_buffered, u);
	for (size_t i = 0; i < u->deleted.n; i++)
		if (tar_write_header(
			    &w, &(struct tar_entry){ .name = u->deleted.v[i], .type = TAR_CHAR },
			    e))
			return -1;
	if (filesync_fetch(u->call, u->files, u->write, u->n, &w, e) || tar_write_end(&w, e))
		return -1;
	return flush(u, e);
}

/* `m` has the new listing, and takes over the root of `old`, if there is one. */
static int update(struct req *r, struct context_cache *m, struct context_cache *old,
                  struct update *u, struct err *e)
{
	auto_arena a = ARENA_INIT;

	m->guard = old ? fd_take(&old->guard) : scratch_new(r, &m->root, e);
	if (m->guard < 0)
		return -1;
	m->root = arena_str(&m->arena, old ? old->root : m->root);
	compare(&a, old ? &old->files : &(struct file_list){ 0 }, u);
	m->version =
		old && !u->differs ? arena_str(&m->arena, old->version) : rand_hex(&m->arena, 32);
	if (u->differs && scratch_fill(r, m->root, write_changes, u, e))
		return -1;
	for (size_t i = 0; i < m->files.n; i++)
		m->bytes += file_stat_to_tar(&m->files.v[i]).size;
	vertex_progress(u->progress, STR("transferring context:"), u->sent, 0, true);
	return filesync_end(u->call, e);
}

struct context_cache *context_cache_get(struct req *r, struct session *s, struct str name,
                                        const struct strs *paths, struct str ignore,
                                        struct vertex *progress, struct err *e)
{
	auto_call c = filesync_begin(s->grpc, name, paths, ignore);
	struct update u = { .call = c, .progress = progress, .out = BUF_INIT(SIZE_MAX / 4) };
	struct str selection = strs_join(&r->arena, paths, '\n');
	struct context_cache *m = or_die(calloc(1, sizeof(*m))), *old;
	bool failed;

	list_init(&m->link);
	m->guard = -1;
	m->account = arena_str(&m->arena, account_of(r));
	m->name = grpc_escape(&m->arena, str_head(name, 100));
	m->key = arena_printf(&m->arena, "%.*s%.*s\n%.*s\n%.*s\n%.*s", STR_ARG(build_node(r)),
	                      STR_ARG(who(r)->key), STR_ARG(s->shared_key), STR_ARG(name),
	                      STR_ARG(selection));
	old = take_idle(m);
	u.files = &m->files;
	failed = filesync_list(c, &m->arena, &m->files, e) || update(r, m, old, &u, e);
	buf_release(&u.out);
	if (old)
		context_cache_free(old);
	if (!failed)
		return m;
	context_cache_free(m);
	return NULL;
}
