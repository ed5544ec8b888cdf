/* The cache of a build: the account's images that earlier builds made of the same parent, by what made them; with --cache-from
 * only the images named there, by their history, for they may come from elsewhere. */
#include "docker/builder/graph.h"

#include "api/auth/confinement.h"
#include "codec/rec.h"
#include "codec/crypto/sha256.h"
#include "store/view_records.h"

#include <errno.h>

/* Is `img` how `whole` was once, or all of it? Times are compared, too: two builds of the same lines are not the same. */
static bool is_beginning(const struct image *img, const struct image *whole)
{
	if (img->history.n > whole->history.n || img->layers.n > whole->layers.n)
		return false;
	for (size_t i = 0; i < img->layers.n; i++)
		if (!str_eq(img->layers.v[i], whole->layers.v[i]))
			return false;
	for (size_t i = 0; i < img->history.n; i++) {
		const struct image_history *a = &img->history.v[i], *b = &whole->history.v[i];

		if (a->created.ns != b->created.ns || !str_eq(a->created_by, b->created_by) || !str_eq(a->comment, b->comment) ||
		    !str_eq(a->author, b->author) || a->empty_layer != b->empty_layer)
			return false;
	}
	return true;
}

/* What --cache-from names and is not there, or is no name, is no cache, as with Docker. */
int build_cache_sources(struct build *b, struct err *e)
{
	auto_view t = { 0 };

	if (b->sources.v || !b->cache_from.n)
		return 0;
	if (api_view(b->r, &t, e))
		return -1;
	b->sources.v = arena_new_n(b->a, struct image, b->cache_from.n);
	for (size_t i = 0; i < b->cache_from.n; i++) {
		struct image one = { 0 };
		struct err ignored;

		if (image_find(b->r, &t, b->cache_from.v[i], &one, &ignored) == 0 && !one.restored_on.n &&
		    image_name_authorize(b->r, &t, b->cache_from.v[i], STR_NONE, &ignored) == 0)
			b->sources.v[b->sources.n++] = one;
	}
	return 0;
}

static bool is_allowed(struct build *b, struct view_txn *t, struct arena *a, struct str id)
{
	struct image img = { 0 };
	struct err ignored;

	if (!b->cache_from.n || b->modern)            /* for BuildKit they are further sources */
		return true;
	if (view_get(t, a, key_make(a, "i", who(b->r)->login, id, STR_NONE), image_fields, &img, &ignored) != 1)
		return false;
	for (size_t i = 0; i < b->sources.n; i++)
		if (is_beginning(&img, &b->sources.v[i]))
			return true;
	return false;
}

/* The newest image that this step made of this parent, if there is one. The two digests differ for a confined user (store/gate/builds.h). */
static int find_made(struct build *b, struct str shared, struct str own, struct str *id, struct err *e)
{
	auto_view t = { 0 };
	int64_t newest = 0;
	int found = 0;

	if (api_view(b->r, &t, e))
		return -1;
	auto_records s = view_keys(&t, key_prefix(b->a, "i", who(b->r)->login, STR_NONE), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct image_step one = { 0 };
		struct err ignored;

		if (rec_decode(&s.a, s.val, image_step_fields, &one, &ignored) || (!str_eq(one.step, shared) && !str_eq(one.step, own)) ||
		    !str_eq(one.parent, b->image.id) || one.put.ns < newest || !is_allowed(b, &t, &s.a, one.id))
			continue;
		newest = one.put.ns;
		*id = arena_str(b->a, one.id);
		found = 1;
	}
	return found;
}

/* The image of --cache-from that goes on from here with this very step. */
static const struct image *find_source(struct build *b, struct str created_by)
{
	size_t n = b->image.history.n;

	for (size_t i = 0; i < b->sources.n; i++) {
		const struct image *s = &b->sources.v[i];

		if (s->history.n > n && (b->image.id.n || str_eq(s->architecture, b->image.architecture)) &&
		    is_beginning(&b->image, s) && str_eq(s->history.v[n].created_by, created_by) &&
		    str_is(s->history.v[n].comment, MODERN_COMMENT) == b->modern &&
		    s->layers.n >= b->image.layers.n + !s->history.v[n].empty_layer)
			return s;
	}
	return NULL;
}

/* The source as it was after this step, with the configuration that the step makes. */
static int restore(struct build *b, const struct image *s, struct str step, struct str *id, struct err *e)
{
	const struct image_history *h = &s->history.v[b->image.history.n];
	struct pull_call call = { .account = who(b->r)->login, .base = *s, .is_whole = true, .quiet = true };
	struct image *base = &call.base;

	base->id = b->image.id;
	base->config = b->image.config;
	base->created = h->created;
	base->comment = h->comment;
	base->step = step;
	base->manifest = STR_NONE;
	base->history.n = b->image.history.n + 1;
	base->layers.n = b->image.layers.n + !h->empty_layer;
	base->packed.n = base->packed.n < base->layers.n ? base->packed.n : base->layers.n;
	base->size = b->image.size + h->size;
	return image_job(b->r, OP_COMMIT, &call, id, e);
}

static int take_source(struct build *b, const struct image *s, struct str step, struct str *id, struct err *e)
{
	struct image_step in = { .id = s->id, .parent = b->image.id, .step = step };
	struct err ignored;

	if (image_here(b->r, s->id, e))
		return -1;
	if (s->history.n > b->image.history.n + 1)
		return restore(b, s, step, id, e);
	/* All of it. As a child of what it is made of it keeps that from being listed, and the next build finds it by itself; no more than that. */
	if (b->image.id.n)
		api_command(b->r, CMD_IMAGE_PARENT, image_step_fields, &in, NULL, NULL, &ignored);
	*id = s->id;
	return 0;
}

/* The parent's id stands for everything before. The text does not tell all that comes: without its quotes ENV A="b C=d" reads like
 * ENV A=b C=d, and what ENTRYPOINT leaves of a CMD depends on the stage. The configuration does. */
static struct str step_of(struct build *b, struct str created_by, struct str what)
{
	auto_arena a = ARENA_INIT;
	const struct str parts[] = { created_by, what, rec_encode_arena(&a, container_config_fields, &b->image.config) };
	char digest[DIGEST_TEXT + 1];
	struct sha256 sum;

	sha256_init(&sum);
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		sha256_add(&sum, parts[i].p, parts[i].n);
		sha256_add(&sum, "", 1);
	}
	if (b->modern)                                /* the same line may give another result */
		sha256_add(&sum, MODERN_COMMENT, sizeof(MODERN_COMMENT));
	if (!b->image.id.n && build_is_foreign(b, b->stage_platform))
		sha256_add(&sum, b->stage_platform.p, b->stage_platform.n);
	sha256_digest(&sum, digest);
	return arena_str(b->a, str_of(digest));
}

static int missed(struct build *b, struct err *e)
{
	if (b->mode == BUILD_FROM_CACHE)
		return err_set(e, ENOENT, "not in the cache");
	b->busted = true;
	b->vertex.cached = false;
	return 0;
}

int build_cached(struct build *b, struct str created_by, struct str what, struct str *step, struct err *e)
{
	const struct image *source = NULL;
	struct str id = STR_NONE, shared = step_of(b, created_by, what), user = api_confinement(b->r);
	struct str own = user.n ? inline_digest(b->a, user, shared) : shared;
	bool is_run = what.n;
	int found;

	*step = is_run ? own : shared;
	if (b->mode == BUILD_REHEARSE) {
		b->recipe = inline_digest(b->a, b->recipe, shared);
		return 1;
	}
	if (b->no_cache || b->busted)
		return missed(b, e);
	if (build_cache_sources(b, e))
		return -1;
	found = find_made(b, shared, own, &id, e);
	if (found == 1 && !build_step_is_here(b->r, id)) /* a step has one copy, which may be lost with its node */
		found = 0;
	if (found == 0 && (source = find_source(b, created_by))) {
		if (take_source(b, source, own, &id, e))
			return -1;
		found = 1;
	}
	if (found < 0)
		return -1;
	if (!found)
		return missed(b, e);
	b->vertex.cached = true;
	return build_say(b, e, " ---> Using cache\n") || build_next(b, id, e) || (source && build_image_here(b->r, id, e)) ? -1 : 1;
}
