/* Runs the stages of a plan side by side. Each has a struct build and an arena of its own, and
 * waits where it first uses another. The first failure cancels the rest. */
#include "docker/builder/graph.h"

#include "base/budget.h"
#include "base/cond.h"
#include "codec/rec.h"

#include <errno.h>

#define WORKERS_MAX 8
#define NESTED_MAX  16

/* --- one stage --- */

static void stage_prepare(struct graph *g, struct stage *s)
{
	struct build *b = &s->b;

	s->r = g->task.r;
	pthread_mutex_lock(&g->reply_lock);
	*b = *g->main;
	pthread_mutex_unlock(&g->reply_lock);
	b->r = &s->r;
	b->a = &s->r.arena;
	b->graph = g;
	b->stage = s;
	b->stage_platform = s->platform;
	for (size_t i = 0; i < b->uncached_stages.n; i++)
		b->no_cache |= str_eq_nocase(b->uncached_stages.v[i], s->name);
}

static int stage_from(struct stage *s, struct build_exit *x, struct err *e)
{
	struct strs everything = { &STR("."), 1 };
	struct build_source base = { 0 };
	struct build *b = &s->b;

	if (s->parent) {
		const struct pairs *args = &s->parent->b.stage_args;

		rec_copy(b->a, image_fields, &base.image, &s->parent->b.image);
		b->stage_args = pairs_merge(b->a, args, &(struct pairs){ 0 });
	} else if (source_external(b, s->base, &everything, &base, e)) {
		return -1;
	}
	b->image = base.image;
	b->base_steps = s->parent ? s->parent->b.base_steps : base.image.history.n;
	b->recipe = s->parent ? s->parent->recipe : inline_digest(b->a, base.image.id, s->platform);
	if (build_stage_begin(b, x, e))
		return -1;
	return base.root.n ? build_copy_all(b, &base, e) : 0;
}

/* BuildKit clients show only the instructions that touch files. */
static bool is_shown(const struct stage *s, const struct instruction *i)
{
	if (!s->b.status)
		return true;
	if (i == s->first)
		return !s->parent && !str_is(s->base, "scratch");
	return str_is(i->word, "WORKDIR") || !(config_changes(i) || str_is(i->word, "ARG"));
}

static int announce(struct stage *s, const struct instruction *i, struct err *e)
{
	struct build *b = &s->b;
	struct str label = STR(""), text = str_head(i->original, 1000);

	if (!is_shown(s, i))
		return 0;
	if (b->graph->n > 1)
		label = s->name.n ? arena_printf(b->a, "%.*s ", STR_ARG(s->name))
		                  : arena_printf(b->a, "stage-%td ", s - b->graph->stages);
	if (i == s->first)
		text = arena_printf(b->a, "FROM %.*s", STR_ARG(s->base));
	b->step++;
	vertex_begin(
		&b->vertex, b->status, b->a,
		arena_printf(b->a, "[%s%zu/%zu] %.*s", label.p, b->step, b->steps, STR_ARG(text)));
	return build_say(b, e, "Step %zu/%zu %s: %.*s\n", b->step, b->steps, label.p,
	                 STR_ARG(i->original));
}

/* Is the step cached, by what the inline cache says of the stages that it reads from? */
static bool skips_its_sources(struct build *b, const struct instruction *i)
{
	struct err ignored;
	int rc;

	if (!b->graph->imported.n ||
	    !(pairs_get(&i->flags, STR("from")) || pairs_get(&i->flags, STR("mount"))))
		return false;
	b->mode = BUILD_FROM_CACHE;
	rc = build_step(b, i, &(struct build_exit){ 0 }, &ignored);
	b->mode = BUILD_RUN;
	return rc == 0;
}

static int stage_step(struct stage *s, const struct instruction *i, struct build_exit *x,
                      struct err *e)
{
	struct build *b = &s->b;
	struct stage *source =
		i == s->first ? s->parent : graph_find(b->graph, instruction_flag(i, "from"));
	size_t before = b->a->total;
	int rc;

	if (source && i != s->first && source->deferred)
		source = NULL;
	if ((source && graph_await(b, source, e)) || announce(s, i, e))
		return -1;
	rc = reply_client_gone(b->r) ||
	     (i == s->first ? stage_from(s, x, e)
	                    : !skips_its_sources(b, i) && build_step(b, i, x, e));
	if (rc && reply_client_gone(b->r))
		err_set(e, ECANCELED, "context canceled"); /* clients know these words */
	if (vertex_end(&b->vertex, rc, e) || build_say_id(b, e))
		return -1;
	b->graph->memory += b->a->total - before;
	return build_check_memory(atomic_load(&b->graph->memory), e);
}

static int stage_build(struct stage *s, struct build_exit *x, struct err *e)
{
	struct build *b = &s->b;

	for (const struct instruction *i = s->first; i < s->end; i++)
		b->steps += is_shown(s, i);
	for (const struct instruction *i = s->first; i < s->end; i++)
		if (stage_step(s, i, x, e))
			return err_wrap(e, "%.*s:%d", STR_ARG(str_head(b->dockerfile, 60)),
			                i->line);
	return s == b->graph->target && b->labels.n ? build_labels(b, build_labels_line(b), e) : 0;
}

/* --- all of them --- */

/* Sets s->recipe. What fails here is left to the real run to report. */
static void stage_rehearse(struct graph *g, struct stage *s)
{
	struct build_exit x = { 0 };
	struct build *b = &s->b;
	struct err ignored;

	stage_prepare(g, s);
	b->r = g->main->r;
	b->a = g->main->a;
	b->mode = BUILD_REHEARSE;
	if ((s->parent && !s->parent->recipe.n) || stage_from(s, &x, &ignored))
		return;
	for (const struct instruction *i = s->first + 1; i < s->end; i++)
		if (build_check_memory(b->a->total, &ignored) || build_step(b, i, &x, &ignored))
			return;
	s->recipe = b->recipe;
}

/* Deferred stages are built inside those that wait for them, so there are at most NESTED_MAX. */
static void defer_known_stages(struct graph *g)
{
	size_t deferred = 0;

	for (size_t i = 0; i < g->needed; i++)
		g->order[i]->deferred = g->order[i] != g->target && inline_knows(g, g->order[i]);
	for (size_t i = g->needed; i-- > 0;) {
		struct stage *s = g->order[i];

		s->deferred = s->deferred && deferred++ < NESTED_MAX;
		if (s->parent)
			s->parent->deferred = true; /* whoever is built on it asks for it at once */
	}
}

static int rehearse(struct graph *g, struct err *e)
{
	if (inline_import(g, e))
		return -1;
	if (g->main->uncached_stages.n)
		g->imported.n = 0;
	for (size_t i = 0; (g->imported.n || g->main->inline_cache) && i < g->needed; i++)
		if (g->order[i] != g->target)
			stage_rehearse(g, g->order[i]);
	if (g->imported.n)
		defer_known_stages(g);
	return 0;
}

/* Under the lock. */
static void fail(struct graph *g, const struct err *e, struct build_exit x)
{
	if (g->error.code)
		return;
	err_set(&g->error, e->code ? e->code : EIO, "%s", e->msg);
	g->exit = x;
	task_cancel(&g->task);
	pthread_cond_broadcast(&g->changed);
}

/* Called with the lock, which it releases meanwhile. */
static void stage_run(struct graph *g, struct stage *s, int depth)
{
	struct build_exit x = { 0 };
	struct err e = { 0 };
	int rc;

	s->state = STAGE_RUNNING;
	s->depth = depth;
	pthread_mutex_unlock(&g->lock);
	stage_prepare(g, s);
	rc = stage_build(s, &x, &e);
	budget_rest();
	pthread_mutex_lock(&g->lock);
	if (rc)
		fail(g, &e, x);
	s->state = STAGE_DONE;
	pthread_cond_broadcast(&g->changed);
}

int graph_await(struct build *b, struct stage *s, struct err *e)
{
	struct graph *g = b->graph;
	struct stage *self = b->stage;

	budget_rest();
	LOCK_GUARD(&g->lock);
	for (const struct stage *other = s; other; other = other->waits_for)
		if (other == self)
			return err_set(e, EINVAL, "circular dependency detected on stage: %.*s",
			               STR_ARG(str_head(s->name, 100)));
	if (s->state == STAGE_PENDING && self->depth == NESTED_MAX)
		return err_set(e, EINVAL, "the chain of stages is too long");
	self->waits_for = s;
	if (s->state == STAGE_PENDING)
		stage_run(g, s, self->depth + 1);
	while (s->state != STAGE_DONE && !g->error.code)
		pthread_cond_wait(&g->changed, &g->lock);
	self->waits_for = NULL;
	return g->error.code ? err_set(e, ECANCELED, "another stage failed") : 0;
}

static void work(void *arg)
{
	struct graph *g = arg;

	LOCK_GUARD(&g->lock);
	for (size_t i = 0; i < g->needed && !g->error.code; i++)
		if (g->order[i]->state == STAGE_PENDING && !g->order[i]->deferred)
			stage_run(g, g->order[i], 0);
	g->workers--;
	pthread_cond_broadcast(&g->changed);
}

/* A stage that is writing to the client finds out by itself. */
static bool client_gone(struct graph *g)
{
	bool gone;

	if (pthread_mutex_trylock(&g->reply_lock))
		return false;
	gone = reply_client_gone(g->main->r);
	pthread_mutex_unlock(&g->reply_lock);
	return gone;
}

static int supervise(struct graph *g, struct err *e)
{
	const struct err gone = { EPIPE, "the client has gone" };
	pthread_t threads[WORKERS_MAX];
	size_t n = 0;

	budget_rest();
	pthread_mutex_lock(&g->lock);
	while (n < g->needed && n < WORKERS_MAX &&
	       task_thread(&threads[n], g->main->r, work, g, e) == 0)
		g->workers = ++n;
	while (g->workers) {
		cond_wait_ms(&g->changed, &g->lock, 200);
		if (client_gone(g))
			fail(g, &gone, g->exit);
	}
	pthread_mutex_unlock(&g->lock);
	for (size_t i = 0; i < n; i++)
		pthread_join(threads[i], NULL);
	if (g->error.code)
		*e = g->error;
	return !n || g->error.code ? -1 : 0;
}

int build_graph_run(struct build *b, struct build_exit *x, struct err *e)
{
	struct graph g = { .main = b,
		           .reply_lock = PTHREAD_MUTEX_INITIALIZER,
		           .context_caches_lock = PTHREAD_MUTEX_INITIALIZER,
		           .lock = PTHREAD_MUTEX_INITIALIZER,
		           .changed = PTHREAD_COND_INITIALIZER };
	bool failed = task_init(&g.task, b->r, e) || graph_plan(&g, e) || rehearse(&g, e) ||
	              supervise(&g, e);

	*x = g.exit;
	if (!failed) {
		rec_copy(b->a, image_fields, &b->image, &g.target->b.image);
		b->base_steps = g.target->b.base_steps;
		failed = build_seal(b, inline_note(&g), e);
	}
	arena_release(&g.exported_arena);
	sources_release(&g);
	for (struct stage *s = g.stages; s < g.stages + g.n; s++) {
		for (size_t i = 0; i < s->b.containers.n; i++)
			strs_add(b->a, &b->containers, arena_str(b->a, s->b.containers.v[i]));
		arena_release(&s->r.arena);
	}
	task_release(&g.task);
	return failed ? -1 : 0;
}
