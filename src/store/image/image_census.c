#include "store/image/image_census.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "sched/copies.h"
#include "store/service/images.h"
#include "store/view_records.h"

/* A subset of image_fields. */
static const struct field census_image_fields[] = {
	FIELD(1, census_image, id, "id", 0),
	FIELD(2, census_image, account, "account", 0),
	FIELD(16, census_image, parent, "parent", 0),
	FIELD(20, census_image, made_on, "made_on", 0),
	FIELD(30, census_image, restored_on, "restored_on", 0),
	FIELD(41, census_image, is_cache, "is_cache", 0),
	FIELD_END,
};

static struct str name_of(struct arena *a, struct str account, struct str id)
{
	return arena_printf(a, "%.*s/%.*s", STR_ARG(account), STR_ARG(id));
}

static void set_wanted(const struct map *index, struct str name, bool wanted)
{
	struct census_image *image = map_get(index, name);

	if (image)
		image->wanted = wanted;
}

static int want_tagged(struct view_txn *t, const struct map *index, struct err *e)
{
	auto_records all = view_keys(t, STR(KEY_IMAGE_TAG "/"), e);

	while (view_keys_next(&all)) {
		struct image_tag tag = { 0 };

		if (rec_decode(&all.a, all.val, image_tag_fields, &tag, NULL) == 0)
			set_wanted(index, name_of(&all.a, tag.account, tag.image_id), true);
	}
	return all.failed ? -1 : 0;
}

static int want_used(struct view_txn *t, const struct map *index, struct str account, struct err *e)
{
	auto_arena keys = ARENA_INIT;
	auto_records all = { 0 };
	struct pairs needed = { 0 };

	if (service_images_view(t, &keys, account, &needed, e))
		return -1;
	for (size_t i = 0; i < needed.n; i++)
		set_wanted(index, name_of(&keys, account, needed.v[i].key), true);
	all = view_keys(t, key_prefix(&keys, KEY_CONTAINER, account), e);
	while (view_keys_next(&all)) {
		struct container c = { 0 };

		if (rec_decode(&all.a, all.val, container_held_fields, &c, NULL))
			continue;
		set_wanted(index, name_of(&all.a, account, c.image_id), true);
		for (const struct mount_point *m = c.mounts.v; m < c.mounts.v + c.mounts.n; m++)
			if (m->image_id.n)
				set_wanted(index, name_of(&all.a, account, m->image_id), true);
	}
	return all.failed ? -1 : 0;
}

/* The parent of another image needs copies of its own only if it has a tag or is in use. The same
 * goes for one whose content was not in the backup, as with the build steps of a removed node. */
static int find_wanted(struct view_txn *t, struct arena *a, const struct image_census *c,
                       const struct map *index, struct err *e)
{
	const struct census_image *images = c->images.v;
	struct str searched = STR_NONE;

	for (size_t i = 0; i < c->images.n; i++)
		if (images[i].parent.n)
			set_wanted(index, name_of(a, images[i].account, images[i].parent), false);
	if (want_tagged(t, index, e))
		return -1;
	for (size_t i = 0; i < c->images.n; i++) {
		if (images[i].wanted || str_eq(images[i].account, searched))
			continue;
		searched = images[i].account;
		if (want_used(t, index, searched, e))
			return -1;
	}
	return 0;
}

static int count_copies(struct view_txn *t, struct arena *a, const struct node *n,
                        const struct map *index, struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, KEY_IMAGE_COPY, n->id), e);

	while (view_keys_next(&all)) {
		struct census_image *image = map_get(index, all.name);

		if (image && copies_counts(n, image->owner)) {
			image->copies++;
			image->holder = n->id;
		} else if (image) {
			image->strays += !node_keeps_for(n, image->owner);
		}
	}
	return all.failed ? -1 : 0;
}

int image_census_take(struct view_txn *t, struct arena *a, struct image_census *out, struct err *e)
{
	auto_map index = { 0 }; /* "<account>/<image id>" -> struct census_image */
	struct account *owner = NULL;
	int rc;

	*out = (struct image_census){ 0 };
	if (view_nodes(t, a, &out->nodes, e) ||
	    view_list(t, a, STR(KEY_IMAGE "/"), census_image_fields, sizeof(*out->images.v),
	              &out->images, e))
		return -1;
	for (size_t i = 0; i < out->images.n; i++) {
		struct census_image *image = &out->images.v[i];

		if (!i || !str_eq(image->account, image[-1].account)) {
			owner = arena_new(a, struct account);
			if (view_get(t, a, key_make(a, KEY_ACCOUNT, image->account), account_fields,
			             owner, e) < 0)
				return -1;
		}
		image->owner = owner;
		image->wanted = !image->restored_on.n && !image->is_cache;
		map_put(&index, name_of(a, image->account, image->id), image);
	}
	rc = find_wanted(t, a, out, &index, e);
	for (size_t i = 0; rc == 0 && i < out->nodes.n; i++)
		if (!str_is(out->nodes.v[i].state, "lost"))
			rc = count_copies(t, a, &out->nodes.v[i], &index, e);
	return rc;
}

static size_t copies_possible(const struct nodes *all, const struct account *owner)
{
	size_t possible = 0;

	for (size_t i = 0; i < all->n && possible < COPIES; i++)
		possible += !str_is(all->v[i].availability, "drain") &&
		            node_keeps_for(&all->v[i], owner);
	return possible;
}

int64_t image_census_short(const struct image_census *c)
{
	int64_t count = 0;

	if (c->nodes.n < COPIES)
		return 0;
	for (const struct census_image *m = c->images.v; m < c->images.v + c->images.n; m++)
		count += m->wanted && !m->restored_on.n && m->copies < COPIES &&
		         m->copies < copies_possible(&c->nodes, m->owner);
	return count;
}
