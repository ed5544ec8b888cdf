/* The inline cache: lets --cache-from skip the stages that are not in the image.
 *
 * A step that reads from another stage is cached by the digest of the files that it reads, which
 * takes building that stage. So a rehearsal first gives each stage a recipe: a digest of its base
 * image, instructions and inputs. An exported image notes in its history which digest each read of
 * each recipe gave. A build that finds the note builds such a stage only if a step that reads from
 * it is not cached. */
#include "docker/builder/graph.h"

#include "base/cond.h"
#include "codec/crypto/sha256.h"

#include <errno.h>
#include <stdlib.h>

#define NOTE      "#(nop) inline cache:" /* and " RECIPE/READ=DIGEST" for each read */
#define READS_MAX 256

struct str inline_digest(struct arena *a, struct str before, struct str more)
{
	struct str both = arena_printf(a, "%.*s %.*s", STR_ARG(before), STR_ARG(more));

	return arena_str(a, str_head(sha256_hex(a, both), 32));
}

int inline_import(struct graph *g, struct err *e)
{
	struct build *b = g->main;
	struct str word, read, digest;

	if (b->no_cache)
		return 0;
	if (build_cache_sources(b, e))
		return -1;
	for (const struct image *s = b->sources.v; s < b->sources.v + b->sources.n; s++) {
		struct str note =
			s->history.n ? s->history.v[s->history.n - 1].created_by : STR("");

		if (!str_starts(note, STR(NOTE)))
			continue;
		note = str_drop(note, strlen(NOTE));
		for (size_t n = 0; n <= READS_MAX && str_next(&note, ' ', &word); n++)
			if (str_cut(word, '=', &read, &digest) && digest.n &&
			    digest.n <= DIGEST_TEXT)
				pairs_add(b->a, &g->imported, read, digest);
	}
	return 0;
}

bool inline_knows(const struct graph *g, const struct stage *s)
{
	for (size_t i = 0; s->recipe.n && i < g->imported.n; i++)
		if (str_starts(g->imported.v[i].key, s->recipe))
			return true;
	return false;
}

void inline_record(struct build *b, struct str read, struct str digest)
{
	struct graph *g = b->graph;

	LOCK_GUARD(&g->lock);
	if (g->exported.n < READS_MAX)
		pairs_set(&g->exported_arena, &g->exported, arena_str(&g->exported_arena, read),
		          arena_str(&g->exported_arena, digest));
}

int inline_recall(struct build *b, struct str read, struct str *digest, struct err *e)
{
	const struct str *known = pairs_get(&b->graph->imported, read);

	if (b->mode == BUILD_FROM_CACHE && !known)
		return err_set(e, ENOENT, "not in the inline cache");
	*digest = b->mode == BUILD_FROM_CACHE ? *known : read;
	return 0;
}

struct str inline_note(struct graph *g)
{
	auto_buf note = BUF_INIT(1 << 20);
	struct pairs *reads = &g->exported;

	if (!g->main->inline_cache || !reads->n)
		return STR_NONE;
	qsort(reads->v, reads->n, sizeof(*reads->v), str_order);
	buf_puts(&note, NOTE);
	for (size_t i = 0; i < reads->n; i++)
		buf_printf(&note, " %.*s=%.*s", STR_ARG(reads->v[i].key), STR_ARG(reads->v[i].val));
	return arena_str(g->main->a, buf_as_str(&note));
}
