/* Which stages the target needs, and which files they read. The plan only decides what starts early
 * and what is fetched together: a use that it misses, as in an ONBUILD, is served when it comes. */
#include "docker/builder/graph.h"

#include "image/run_mount.h"

#include <errno.h>

#define READS_MAX 1000
#define DEPTH_MAX 200

static struct stage *find_named(const struct graph *g, struct str name)
{
	for (size_t i = g->n; name.n && i-- > 0;)
		if (str_eq_nocase(g->stages[i].name, name))
			return &g->stages[i];
	return NULL;
}

struct stage *graph_find(const struct graph *g, struct str name)
{
	uint64_t number;

	return str_to_u64(name, &number) && number < g->n ? &g->stages[number]
	                                                  : find_named(g, name);
}

static int add_stage(struct graph *g, const struct instruction *i, struct err *e)
{
	struct stage *s = &g->stages[g->n];
	struct build *b = g->main;

	if (build_from_words(b, i, &s->base, e))
		return -1;
	s->first = i;
	s->name = build_stage_name(b, i);
	s->platform = b->stage_platform;
	s->parent = find_named(g, s->base);
	g->n++;
	return 0;
}

static int add_instruction(struct graph *g, const struct instruction *i, struct err *e)
{
	if (str_is(i->word, "FROM") && add_stage(g, i, e))
		return -1;
	if (!g->n && str_is(i->word, "ARG"))
		return build_meta_arg(g->main, i, e);
	if (!g->n)
		return err_set(e, EINVAL, "no build stage in current context");
	g->stages[g->n - 1].end = i + 1;
	return 0;
}

static void need(struct graph *g, struct stage *s, int depth);

static void note_use(struct graph *g, struct str from, struct str path, int depth)
{
	struct arena *a = g->main->a;

	need(g, graph_find(g, from), depth);
	if (g->reads.n < READS_MAX)
		pairs_add(a, &g->reads, from, build_source_path(a, path));
}

static void note_copy(struct graph *g, const struct instruction *i, int depth)
{
	struct str rest = i->rest, word;
	struct strs words = i->json;
	auto_arena a = ARENA_INIT;

	while (!i->is_json && words.n < READS_MAX &&
	       shellwords_cut(g->main->file.escape, &rest, &word))
		strs_add(&a, &words, word);
	for (size_t k = 0; k + 1 < words.n; k++)
		note_use(g, instruction_flag(i, "from"), words.v[k], depth);
}

static void note_mounts(struct graph *g, const struct instruction *i, int depth)
{
	for (const struct pair *flag = i->flags.v; flag < i->flags.v + i->flags.n; flag++) {
		struct run_mount m;

		if (str_is(flag->key, "mount") &&
		    run_mount_parse(g->main->a, flag->val, &m, NULL) == 0 &&
		    (m.type == RUN_BIND || m.from.n))
			note_use(g, m.from, m.source, depth);
	}
}

static void need(struct graph *g, struct stage *s, int depth)
{
	if (!s || s->needed || depth == DEPTH_MAX)
		return;
	s->needed = true;
	need(g, s->parent, depth + 1);
	for (const struct instruction *i = s->first; i < s->end; i++)
		if (str_is(i->word, "COPY") || str_is(i->word, "ADD"))
			note_copy(g, i, depth + 1);
		else
			note_mounts(g, i, depth + 1);
	g->order[g->needed++] = s;
}

int graph_plan(struct graph *g, struct err *e)
{
	struct build *b = g->main;
	const struct instruction *end = b->file.v + b->file.n;
	size_t n = 0;

	for (const struct instruction *i = b->file.v; i < end; i++)
		n += str_is(i->word, "FROM");
	if (n > STAGES_MAX)
		return err_set(e, EINVAL, "more than %d stages", STAGES_MAX);
	if (!n)
		return err_set(e, EINVAL, "no build stage in current context");
	g->stages = arena_new_n(b->a, struct stage, n);
	g->order = arena_new_n(b->a, struct stage *, n);
	for (const struct instruction *i = b->file.v; i < end; i++) {
		if (build_check_plain(b, i, e) || build_check_memory(b->a->total, e))
			return -1;
		if (add_instruction(g, i, e))
			return err_wrap(e, "dockerfile parse error on line %d", i->line);
	}
	for (struct stage *s = g->stages; s < g->stages + n; s++)
		if (source_override(b, s->name)) { /* the context replaces the whole stage */
			s->base = s->name;
			s->parent = NULL;
			s->end = s->first + 1;
		}
	g->target = b->target.n ? graph_find(g, b->target) : &g->stages[n - 1];
	if (!g->target)
		return err_set(e, EINVAL, "target stage \"%.*s\" could not be found",
		               STR_ARG(str_head(b->target, 100)));
	need(g, g->target, 0);
	return 0;
}
