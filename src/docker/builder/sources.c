/* Where a step's files come from: a stage, an image, or a directory of the client's. */
#include "docker/builder/graph.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/fd.h"
#include "codec/crypto/sha256.h"
#include "codec/rec.h"
#include "codec/text.h"
#include "docker/builder/scratch.h"
#include "docker/buildkit/context_cache.h"
#include "image/reference.h"

#include <ctype.h>
#include <errno.h>

#define SELECTION_MAX      200 /* paths; with more the whole directory is fetched */
#define CONTEXT_CACHES_MAX 64  /* of one build */
#define DIGESTS_MAX        8192

/* --- the client's directories --- */

struct graph_context_cache {
	struct graph_context_cache *next;
	struct str name;
	struct strs paths; /* none: all */
	struct context_cache *context_cache;
};

struct str build_source_path(struct arena *a, struct str path)
{
	bool above;

	path = path_clean(a, path, &above);
	return path.n ? str_drop(path, 1) : STR(".");
}

/* Does every client read it as the same pattern as we do? */
static bool is_selectable(struct str path)
{
	for (size_t i = 0; i < path.n; i++)
		if (!isalnum((unsigned char)path.p[i]) && !strchr("-_./*@", path.p[i]))
			return false;
	return !str_is(path, ".") && !str_contains(path, "**") && !str_contains(path, "./");
}

/* These paths, and what the plan says that other steps will read. */
static struct strs selection_of(struct build *b, struct str name, const struct strs *paths)
{
	const struct pairs *reads = &b->graph->reads;
	struct strs some = { 0 }, all = { 0 };

	for (const struct pair *p = reads->v; p < reads->v + reads->n; p++) {
		if (str_eq(p->key, name) && str_is(p->val, "."))
			return all;
		if (str_eq(p->key, name) && is_selectable(p->val) && !strs_has(&some, p->val))
			strs_add(b->a, &some, p->val);
	}
	for (size_t i = 0; i < paths->n; i++) {
		if (!is_selectable(paths->v[i]) || some.n > SELECTION_MAX)
			return all;
		if (!strs_has(&some, paths->v[i]))
			strs_add(b->a, &some, arena_str(b->a, paths->v[i]));
	}
	return some;
}

static bool covers(const struct graph_context_cache *m, struct str name, const struct strs *paths)
{
	for (size_t i = 0; m->paths.n && i < paths->n; i++)
		if (!strs_has(&m->paths, paths->v[i]))
			return false;
	return str_eq(m->name, name);
}

struct session *build_session_for(struct build *b, struct str dir, struct err *e)
{
	const struct str *id = pairs_get(&b->dir_sessions, dir);

	return session_get(b->r, id ? *id : b->session_id, e);
}

static int fetch(struct build *b, struct str dir, struct graph_context_cache *m, struct vertex *v,
                 struct err *e)
{
	struct str ignore = m->name.n ? STR_NONE : b->ignore, file = STR(".dockerignore");
	auto_session s = build_session_for(b, dir, e);

	if (!s || (!ignore.p && filesync_read(s->grpc, b->a, dir, &(struct strs){ &file, 1 },
	                                      IGNORE_MAX, &ignore, e)))
		return -1;
	if (ignore.n > IGNORE_MAX)
		return err_set(e, EFBIG, ".dockerignore is larger than %d bytes", IGNORE_MAX);
	if (text_decode(b->a, ignore, &ignore, e))
		return err_wrap(e, ".dockerignore");
	m->context_cache = context_cache_get(b->r, s, dir, &m->paths, ignore, v, e);
	return m->context_cache ? 0 : -1;
}

/* Fetches the files, unless an earlier fetch has covered them. The caller holds the lock. */
static struct context_cache *context_cache_for(struct build *b, struct str name, struct str dir,
                                               const struct strs *paths, struct err *e)
{
	struct vertex v = { 0 };
	struct graph_context_cache *m;
	size_t n = 0;

	for (m = b->graph->context_caches; m; m = m->next, n++)
		if (covers(m, name, paths))
			return m->context_cache;
	if (n == CONTEXT_CACHES_MAX)
		return err_set_null(e, EINVAL, "the build uses too many contexts");
	m = arena_new(b->a, struct graph_context_cache);
	*m = (struct graph_context_cache){ .next = b->graph->context_caches, .name = name };
	if (n < CONTEXT_CACHES_MAX / 8)
		m->paths = selection_of(b, name, paths);
	vertex_begin(&v, b->status, b->a,
	             name.n ? arena_printf(b->a, "[context %.*s] load from client", STR_ARG(name))
	                    : STR("[internal] load build context"));
	if (vertex_end(&v, fetch(b, dir, m, &v, e), e))
		return NULL;
	b->graph->context_caches = m;
	return m->context_cache;
}

/* The Dockerfile knows it by `name`, and the client by `dir`. */
static int source_local(struct build *b, struct str name, struct str dir, const struct strs *paths,
                        struct build_source *out, struct err *e)
{
	const struct context_cache *cache;

	budget_rest();
	LOCK_GUARD(&b->graph->context_caches_lock);
	cache = context_cache_for(b, name, dir, paths, e);
	if (!cache)
		return -1;
	out->root = cache->root;
	out->version = cache->version;
	return 0;
}

/* --- git repositories and downloads --- */

struct graph_remote {
	struct graph_remote *next;
	struct str key, root;
	int guard;
};

int build_remote_load(struct build *b, const struct remote *from, struct str name, struct str *root,
                      struct err *e)
{
	const struct vertex step = b->vertex;
	auto_fd guard = scratch_new(b->r, root, e);
	int rc;

	if (guard < 0)
		return -1;
	b->vertex = (struct vertex){ 0 };
	vertex_begin(&b->vertex, b->status, b->a,
	             arena_printf(b->a, "[internal] load %.*s", STR_ARG(from->shown)));
	rc = vertex_end(&b->vertex, build_remote_fetch(b, from, name, *root, e), e);
	b->vertex = step;
	return rc ? -1 : fd_take(&guard);
}

/* Loads the source, unless this build has done so. The caller holds the lock. */
static struct graph_remote *remote_for(struct build *b, const struct remote *from, struct err *e)
{
	struct str key =
		arena_printf(b->a, "%.*s\n%.*s\n%.*s\n%.*s\n%d%d", STR_ARG(from->url),
	                     STR_ARG(from->ref), STR_ARG(from->subdir), STR_ARG(from->checksum),
	                     from->keep_git_dir, from->skip_submodules);
	struct str name = STR_NONE;
	struct graph_remote *r;
	size_t n = 0;

	for (r = b->graph->remotes; r; r = r->next, n++)
		if (str_eq(r->key, key))
			return r;
	if (n == CONTEXT_CACHES_MAX)
		return err_set_null(e, EINVAL, "the build uses too many contexts");
	if (!from->is_git && build_url_name(b, from->url, &name, e))
		return NULL;
	r = arena_new(b->a, struct graph_remote);
	*r = (struct graph_remote){ .next = b->graph->remotes, .key = key };
	r->guard = build_remote_load(b, from, name.n ? name : STR("download"), &r->root, e);
	if (r->guard < 0)
		return NULL;
	b->graph->remotes = r;
	return r;
}

int build_source_remote(struct build *b, const struct remote *from, struct build_source *out,
                        struct err *e)
{
	const struct graph_remote *r;

	budget_rest();
	LOCK_GUARD(&b->graph->context_caches_lock);
	r = remote_for(b, from, e);
	if (!r)
		return -1;
	out->root = out->version = r->root;
	return 0;
}

void sources_release(struct graph *g)
{
	for (const struct graph_remote *r = g->remotes; r; r = r->next)
		close(r->guard);
	for (const struct graph_context_cache *m = g->context_caches; m; m = m->next)
		context_cache_put(m->context_cache);
}

/* --- names --- */

const struct str *source_override(struct build *b, struct str name)
{
	struct reference ref;
	struct err ignored;

	if (!b->named_contexts.n || !name.n || reference_parse(b->a, name, &ref, &ignored))
		return NULL;
	name = ref.digest.n || (ref.tag.n && !str_is(ref.tag, "latest"))
	               ? reference_familiar(b->a, &ref)
	               : reference_familiar_name(b->a, &ref);
	return pairs_get(&b->named_contexts, name);
}

int source_external(struct build *b, struct str name, const struct strs *paths,
                    struct build_source *out, struct err *e)
{
	const struct str local = STR("local:"), image = STR("docker-image://");
	const struct str *given = source_override(b, name);
	struct remote remote;

	if (given && remote_is(*given))
		return remote_parse(b->a, *given, &remote, e)
		               ? -1
		               : build_source_remote(b, &remote, out, e);
	if (given && str_starts(*given, local))
		return source_local(b, name, str_drop(*given, local.n), paths, out, e);
	if (given && !str_starts(*given, image))
		return err_set(e, ENOTSUP,
		               "context %.*s is not supported: use a directory, a URL, "
		               "docker-image:// or target:",
		               STR_ARG(str_head(*given, 200)));
	if (given)
		name = str_drop(*given, image.n);
	if (str_is(name, "scratch"))
		return 0;
	return build_image(b, name, b->pull && !digest_is(name), &out->image, e);
}

int build_source(struct build *b, struct str name, const struct strs *paths,
                 struct build_source *out, struct err *e)
{
	struct stage *stage = graph_find(b->graph, name);
	uint64_t number;

	*out = (struct build_source){ 0 };
	if (!name.n && paths->n && !b->has_context)
		return source_local(b, name, STR("context"), paths, out, e);
	if (!name.n) {
		out->root = out->version = b->scratch;
		return 0;
	}
	if (!stage && str_to_u64(name, &number))
		return err_set(e, EINVAL, "there is no stage %.*s", STR_ARG(name));
	if (!stage)
		return source_external(b, name, paths, out, e);
	out->recipe = stage->recipe;
	if (b->mode != BUILD_RUN)
		return out->recipe.n ? 0 : err_set(e, ENOENT, "the stage has no recipe");
	if (graph_await(b, stage, e))
		return -1;
	out->image = stage->b.image;
	return 0;
}

/* --- digests: remembered, since a rebuild would otherwise read every source again --- */

static struct {
	pthread_mutex_t lock;
	struct map by_request;
	struct arena arena;
} digests = { .lock = PTHREAD_MUTEX_INITIALIZER };

static struct str digest_recall(struct arena *a, struct str key)
{
	LOCK_GUARD(&digests.lock);
	return arena_str(a, str_of(map_get(&digests.by_request, key)));
}

static void digest_remember(struct str key, struct str digest)
{
	LOCK_GUARD(&digests.lock);
	if (digests.by_request.n >= DIGESTS_MAX) {
		map_release(&digests.by_request);
		arena_release(&digests.arena);
	}
	map_put(&digests.by_request, key, arena_cstr(&digests.arena, digest));
}

static int digest_files(struct build *b, const struct build_source *from, struct build_copy *q,
                        struct str *digest, struct err *e)
{
	struct text_reply out = { 0 };
	char key[DIGEST_TEXT + 1];

	q->from = from->image.id;
	q->id = from->version;
	sha256_digest_of(rec_encode_arena(b->a, build_copy_fields, q), key);
	q->id = q->from_image ? b->scratch : from->root;
	*digest = digest_recall(b->a, str_of(key));
	if (digest->n)
		return 0;
	if (build_ask(b->r, OP_BUILD_HASH, build_copy_fields, q, text_reply_fields, &out, NULL, 0,
	              NULL, NULL, -1, e))
		return -1;
	*digest = out.text;
	digest_remember(str_of(key), out.text);
	return 0;
}

int build_source_digest(struct build *b, const struct build_source *from, struct build_copy *q,
                        struct str *digest, struct err *e)
{
	struct build_copy anybodys;
	struct str read;

	q->modern = true;
	q->from_image = !from->root.n;
	q->keep_owner = q->from_image && !q->chown.n;
	if (!from->recipe.n)
		return digest_files(b, from, q, digest, e);
	anybodys = *q;
	anybodys.account = anybodys.id = STR_NONE;
	read = arena_printf(
		b->a, "%.*s/%.16s", STR_ARG(from->recipe),
		sha256_hex(b->a, rec_encode_arena(b->a, build_copy_fields, &anybodys)).p);
	if (b->mode == BUILD_RUN ? digest_files(b, from, q, digest, e)
	                         : inline_recall(b, read, digest, e))
		return -1;
	if (b->mode != BUILD_REHEARSE)
		inline_record(b, read, *digest);
	return 0;
}
