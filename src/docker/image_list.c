/* What is chosen of an account's images: lists, prune, and what they take for `docker system df`. */
#include "docker/docker.h"

#include "model/image/layer_sizes.h"
#include "base/clock.h"
#include "base/map.h"
#include "base/pattern.h"
#include "api/auth/users.h"
#include "docker/builder/holds.h"
#include "model/image/build.h"
#include "store/service/images.h"

#include <errno.h>
#include <stdlib.h>

static const char *const list_filters[] = { "before", "dangling", "label", "label!", "reference", "since", "until", NULL };

#define PRUNE_AT_ONCE 8192                            /* ids in one message */

struct image_lists {                                  /* one account's world, read in one transaction */
	struct { struct image *v; size_t n; } images;
	struct image_tags tags;                       /* in the order of their images' ids */
	struct users users;
};

static void lists_release(struct image_lists *l)
{
	users_release(&l->users);
}

#define auto_lists __attribute__((cleanup(lists_release))) struct image_lists

static int by_image(const void *x, const void *y)
{
	const struct image_tag *a = x, *b = y;
	int order = str_cmp(a->image_id, b->image_id);

	return order ? order : str_cmp(a->ref, b->ref);
}

static int lists_read(struct req *r, struct view_txn *t, struct image_lists *l, struct err *e)
{
	struct arena *a = &r->arena;
	struct str login = who(r)->login;
	struct containers containers = { 0 };
	struct pairs needed = { 0 };

	if (view_list(t, a, key_prefix(a, "i", login, STR_NONE), image_fields, sizeof(*l->images.v), &l->images, e) ||
	    view_list(t, a, key_prefix(a, "t", login, STR_NONE), image_tag_fields, sizeof(*l->tags.v), &l->tags, e) ||
	    view_list(t, a, key_prefix(a, "c", login, STR_NONE), container_brief_fields, sizeof(*containers.v), &containers, e))
		return -1;
	users_count(&l->users, &containers);
	if (service_images_view(t, a, login, &needed, e) || release_images_view(t, a, login, &needed, e))
		return -1;
	for (size_t i = 0; i < needed.n; i++)
		users_need_image(&l->users, needed.v[i].key);
	qsort(l->tags.v, l->tags.n, sizeof *l->tags.v, by_image);
	return 0;
}

static size_t first_tag_of(const struct image_tags *tags, struct str id)
{
	size_t low = 0, high = tags->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (str_cmp(tags->v[middle].image_id, id) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static struct image_view image_view_of(struct req *r, const struct image_lists *l, const struct image *i)
{
	struct image_view v = { .image = i, .shared_size = -1, .containers = users_of_image(&l->users, i->id) };

	for (size_t k = first_tag_of(&l->tags, i->id); k < l->tags.n && str_eq(l->tags.v[k].image_id, i->id); k++)
		strs_add(&r->arena, str_find(l->tags.v[k].ref, '@') >= 0 ? &v.digests : &v.tags, l->tags.v[k].ref);
	return v;
}

/* "busybox", "busy*", "*:latest", "host/na*:1.?": a star ends at a slash */
static bool reference_fits(const struct strs *want, struct str ref, char mark)
{
	ptrdiff_t at = str_rfind(ref, mark);
	struct str name = at > 0 ? str_head(ref, (size_t)at) : ref;

	for (size_t i = 0; i < want->n; i++)
		if (pattern_match(want->v[i], ref) || pattern_match(want->v[i], name))
			return true;
	return false;
}

static void references_keep(struct strs *refs, const struct strs *want, char mark)
{
	size_t n = 0;

	for (size_t i = 0; i < refs->n; i++)
		if (reference_fits(want, refs->v[i], mark))
			refs->v[n++] = refs->v[i];
	refs->n = n;
}

/* As with Docker only the references that fit are shown. */
static bool reference_matches(const struct filters *f, struct image_view *v)
{
	const struct strs *want = filters_get(f, "reference");

	if (!want)
		return true;
	references_keep(&v->tags, want, ':');
	references_keep(&v->digests, want, '@');
	return v->tags.n || v->digests.n;
}

struct image_listing {
	struct filters f;
	int64_t before_ns, since_ns, until_ns;
	bool    dangling_given, dangling;
};

static int listing_of(struct req *r, struct view_txn *t, struct image_listing *l, struct err *e)
{
	const struct strs *s;
	struct image i = { 0 };

	if (filters_parse(&r->arena, req_query(r, "filters"), list_filters, &l->f, e) ||
	    filters_bool(&l->f, "dangling", &l->dangling_given, &l->dangling, e))
		return -1;
	if ((s = filters_get(&l->f, "before"))) {
		if (image_find(r, t, s->v[0], &i, e))
			return -1;
		l->before_ns = i.created.ns;
	}
	if ((s = filters_get(&l->f, "since"))) {
		if (image_find(r, t, s->v[0], &i, e))
			return -1;
		l->since_ns = i.created.ns;
	}
	if ((s = filters_get(&l->f, "until")) && !clock_parse_until(s->v[0], &l->until_ns))
		return err_set(e, EINVAL, "invalid filter 'until=%.*s'", STR_ARG(str_head(s->v[0], 40)));
	return 0;
}

static bool listed(const struct image_listing *l, struct image_view *v)
{
	const struct image *i = v->image;

	if (l->dangling_given && l->dangling != (v->tags.n == 0))
		return false;
	if ((l->before_ns && i->created.ns >= l->before_ns) || (l->since_ns && i->created.ns <= l->since_ns) ||
	    (l->until_ns && i->created.ns >= l->until_ns))
		return false;
	return filters_match_labels(&l->f, &i->config.labels) && reference_matches(&l->f, v);
}

static int newest_first(const void *x, const void *y)
{
	const struct image *a = x, *b = y;

	return a->created.ns < b->created.ns ? 1 : a->created.ns > b->created.ns ? -1 : str_cmp(a->id, b->id);
}

/* --- layers that images share -------------------------------------------------------------------------- */

struct layer_share {
	int64_t size, images;
	const struct image *last;                     /* that was counted; one may have a layer twice */
};

/* Counts the image in. Returns how many bytes of it no image counted before had. */
static int64_t shares_add(struct arena *a, struct map *shares, const struct image *i)
{
	int64_t *sizes = image_layer_sizes(a, i), fresh = 0;

	for (size_t k = 0; k < i->layers.n; k++) {
		struct layer_share *s = map_get(shares, i->layers.v[k]);

		if (!s) {
			s = arena_new(a, struct layer_share);
			s->size = sizes[k];
			fresh += s->size;
			map_put(shares, i->layers.v[k], s);
		}
		s->images += s->last != i;
		s->last = i;
	}
	return fresh;
}

static int64_t shared_size(const struct map *shares, const struct image *i)
{
	int64_t n = 0;

	for (size_t k = 0; k < i->layers.n; k++) {
		const struct layer_share *s = map_get(shares, i->layers.v[k]);

		n += s->images > 1 ? s->size : 0;
	}
	return n;
}

/* --- the lists ------------------------------------------------------------------------------------------ */

/* Those that are listed, newest first. The steps between an image and its base, and its alternates, are seen with `everything` only. */
static struct image_view *select_images(struct req *r, const struct image_listing *l, struct image_lists *all, bool everything, size_t *n)
{
	struct image_view *out = arena_new_n(&r->arena, struct image_view, all->images.n);
	struct map parents = { 0 };

	qsort(all->images.v, all->images.n, sizeof(*all->images.v), newest_first);
	for (size_t i = 0; i < all->images.n; i++)
		if (all->images.v[i].parent.n && !all->images.v[i].is_cache)
			map_put(&parents, all->images.v[i].parent, all);
	for (size_t i = 0; i < all->images.n; i++)
		for (size_t k = 0; k < all->images.v[i].alternates.n; k++)
			map_put(&parents, all->images.v[i].alternates.v[k], all);
	*n = 0;
	for (size_t i = 0; i < all->images.n; i++) {
		struct image_view v = image_view_of(r, all, &all->images.v[i]);

		if (listed(l, &v) && (v.tags.n || (!v.image->is_cache && (everything || !map_get(&parents, v.image->id)))))
			out[(*n)++] = v;
	}
	map_release(&parents);
	return out;
}

/* Returns the bytes of all their layers; each knows then how many it shares with others of them. */
static int64_t share_sizes(struct req *r, struct image_view *v, size_t n)
{
	struct map shares = { 0 };
	int64_t all = 0;

	for (size_t i = 0; i < n; i++)
		all += shares_add(&r->arena, &shares, v[i].image);
	for (size_t i = 0; i < n; i++)
		v[i].shared_size = shared_size(&shares, v[i].image);
	map_release(&shares);
	return all;
}

static void render_images(struct req *r, struct buf *b, const struct image_view *v, size_t n)
{
	struct render_env env = render_env_of(r);

	buf_char(b, '[');
	for (size_t i = 0; i < n; i++) {
		buf_puts(b, i ? "," : "");
		render_image_item(&env, b, &v[i]);
	}
	buf_char(b, ']');
}

/* Clients older than API 1.43 see an image without a name only by these; `docker images` of Debian 12 is one. */
static void names_none(struct req *r, struct image_view *v, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (v[i].tags.n || v[i].digests.n)
			continue;
		v[i].tags = v[i].digests = (struct strs){ 0 };
		strs_add(&r->arena, &v[i].tags, STR("<none>:<none>"));
		strs_add(&r->arena, &v[i].digests, STR("<none>@<none>"));
	}
}

int image_list(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(256 << 20);
	struct image_listing l = { 0 };
	auto_lists all = { 0 };
	struct image_view *v;
	size_t n;

	if (api_view(r, &t, e) || listing_of(r, &t, &l, e) || lists_read(r, &t, &all, e))
		return -1;
	view_end(&t);
	v = select_images(r, &l, &all, req_query_bool(r, "all"), &n);
	if (req_query_bool(r, "shared-size"))
		share_sizes(r, v, n);
	if (api_before(r, 43))
		names_none(r, v, n);
	render_images(r, &b, v, n);
	return reply_json(r, 200, &b, e);
}

int images_usage(struct req *r, struct view_txn *t, struct buf *b, int64_t *bytes, struct err *e)
{
	struct image_listing l = { 0 };
	auto_lists all = { 0 };
	struct image_view *v;
	size_t n;

	if (lists_read(r, t, &all, e))
		return -1;
	v = select_images(r, &l, &all, false, &n);
	*bytes = share_sizes(r, v, n);
	render_images(r, b, v, n);
	return 0;
}

/* What only the removed images had: layers that others or the build cache still have stay. */
static int64_t reclaimed(struct arena *a, const struct image_lists *all, const struct image_removed *out)
{
	struct map shares = { 0 }, gone = { 0 };
	int64_t n = 0;

	for (size_t i = 0; i < out->items.n; i++)
		if (out->items.v[i].deleted.n)
			map_put(&gone, out->items.v[i].deleted, &gone);
	for (int removed = 0; removed < 2; removed++)
		for (size_t i = 0; i < all->images.n; i++)
			if ((map_get(&gone, all->images.v[i].id) && !is_modern_step(all->images.v[i].step, all->images.v[i].comment)) == removed)
				n += removed * shares_add(a, &shares, &all->images.v[i]);
	map_release(&gone);
	map_release(&shares);
	return n;
}

static int prune_all(struct req *r, struct image_prune in, struct image_removed *out, struct err *e)
{
	for (size_t left = in.image_ids.n;; in.image_ids.v += in.image_ids.n) {
		in.image_ids.n = left < PRUNE_AT_ONCE ? left : PRUNE_AT_ONCE;
		left -= in.image_ids.n;
		if (images_remove(r, CMD_IMAGE_PRUNE, image_prune_fields, &in, out, e))
			return -1;
		if (!left)
			return 0;
	}
}

int image_prune(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct image_prune in = { 0 };
	struct image_removed out = { 0 };
	struct image_listing l = { 0 };
	auto_lists all = { 0 };
	auto_holds holds = { 0 };

	if (api_view(r, &t, e) || listing_of(r, &t, &l, e) || lists_read(r, &t, &all, e))
		return -1;
	view_end(&t);
	in.all = l.dangling_given && !l.dangling;
	l.dangling_given = false;
	in.image_ids.v = arena_new_n(&r->arena, struct str, all.images.n); /* not by strs_add: each image's names are lists of this arena, too */
	for (size_t i = 0; i < all.images.n; i++) {
		struct image_view v = image_view_of(r, &all, &all.images.v[i]);

		if (v.containers == 0 && (v.tags.n ? in.all : !v.image->is_cache) && listed(&l, &v) && !holds_have(r, &holds, v.image->id))
			in.image_ids.v[in.image_ids.n++] = v.image->id;
	}
	if (prune_all(r, in, &out, e))
		return -1;
	out.reclaimed = reclaimed(&r->arena, &all, &out);
	return reply(r, 200, image_removed_fields, &out, e);
}
