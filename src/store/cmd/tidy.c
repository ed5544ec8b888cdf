/* What a node that is short of disk space may delete of one account. See model/node/tidy.h. */
#include "model/node/tidy.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/image/build.h"
#include "model/node/failover.h"
#include "model/volume/migration.h"
#include "sched/copies.h"
#include "store/service/task.h"

#include <errno.h>
#include <stdlib.h>

#define AGE_NS          NS_PER_MINUTE /* what has just come is about to be used */
#define BUILDING_AGE_NS NS_PER_HOUR   /* a build that runs comes back to its earlier stages */

struct tidying {
	struct command_env *c;
	const struct tidy *wanted;
	struct tidy done;
	struct nodes nodes;
	struct strs held; /* ids of the account's images on the node, oldest first */
	struct map used;  /* by the node's containers, and by those that are moving to it */
	bool building;
};

static bool is_enough(const struct tidying *x)
{
	return x->done.bytes >= x->wanted->bytes || x->done.count >= IMAGE_HOLDINGS_MAX;
}

static bool is_old(const struct tidying *x, struct field_time since)
{
	return x->c->now_ns - since.ns >= (x->building ? BUILDING_AGE_NS : AGE_NS);
}

static struct str copy_key(const struct tidying *x, struct arena *a, struct str node, struct str id)
{
	return key_make(a, KEY_IMAGE_COPY, node, x->c->account, id);
}

/* A single node does not record its copies. */
static bool is_held(const struct tidying *x, struct str id)
{
	return x->nodes.n == 1 || txn_has(x->c->t, copy_key(x, x->c->a, x->c->node, id));
}

static int image_get(const struct tidying *x, struct arena *a, struct str id, const struct field *f,
                     void *out)
{
	return txn_get(x->c->t, a, key_make(a, KEY_IMAGE, x->c->account, id), f, out, NULL);
}

static int oldest_first(const void *x, const void *y)
{
	const struct image_step *a = x, *b = y;

	return (a->put.ns > b->put.ns) - (a->put.ns < b->put.ns);
}

/* A move fetches their images first, so that its pause does not have to. */
static int arrivals_read(struct command_env *c, struct map *ids, struct err *e)
{
	auto_scan moves =
		scan_all(c, key_prefix(c->a, KEY_MIGRATION, c->account), migration_fields, e);
	struct migration m;

	while (SCAN_NEXT(&moves, &m)) {
		if (!migration_is_pending(&m) || !str_eq(m.target, c->node))
			continue;
		for (size_t i = 0; i < m.containers.n; i++)
			map_put(ids, m.containers.v[i].key, c);
	}
	return moves.rc;
}

static int survey(struct tidying *x, struct err *e)
{
	struct command_env *c = x->c;
	struct str prefix = key_prefix(c->a, KEY_IMAGE, c->account);
	auto_scan containers =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, c->account), container_held_fields, e);
	auto_map arrivals = { 0 };
	struct image_step *images;
	struct container ct;
	struct strs keys;

	if (nodes_list(c, &x->nodes, e) || txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e) ||
	    arrivals_read(c, &arrivals, e))
		return -1;
	images = arena_new_n(c->a, struct image_step, keys.n + 1);
	for (size_t i = 0; i < keys.n; i++) {
		image_get(x, c->a, str_drop(keys.v[i], prefix.n), image_step_fields, &images[i]);
		x->building |= images[i].step.n && c->now_ns - images[i].put.ns < AGE_NS;
	}
	qsort(images, keys.n, sizeof *images, oldest_first);
	for (size_t i = 0; i < keys.n; i++)
		if (is_held(x, images[i].id))
			strs_add(c->a, &x->held, images[i].id);
	while (SCAN_NEXT(&containers, &ct)) {
		if (!str_eq(ct.node, c->node) && !map_get(&arrivals, ct.id))
			continue;
		map_put(&x->used, ct.image_id, x);
		for (size_t i = 0; i < ct.mounts.n; i++)
			map_put(&x->used, ct.mounts.v[i].image_id, x);
	}
	return containers.rc;
}

/* The node deletes the files once it sees that its key is gone. */
static int copies_release(struct tidying *x, struct err *e)
{
	struct account owner = { 0 };

	if (account_get(x->c, x->c->account, &owner, e) < 0)
		return -1;
	for (const struct str *id = x->held.v; id < x->held.v + x->held.n && !is_enough(x); id++) {
		auto_arena a = ARENA_INIT;
		struct image image = { 0 };
		size_t others = 0;

		for (size_t i = 0; i < x->nodes.n && others < COPIES; i++)
			others += copies_counts(&x->nodes.v[i], &owner) &&
			          !str_eq(x->nodes.v[i].id, x->c->node) &&
			          txn_has(x->c->t, copy_key(x, &a, x->nodes.v[i].id, *id));
		if (others < COPIES || map_get(&x->used, *id))
			continue;
		image_get(x, &a, *id, image_size_fields, &image);
		x->done.bytes += image.size;
		x->done.count++;
		if (txn_del(x->c->t, copy_key(x, &a, x->c->node, *id), e))
			return -1;
	}
	return 0;
}

/* A pull writes the image's record and its tag at one time, and also a reference by digest. A tag
 * from another time may be the owner's own, which no registry knows. */
static bool is_in_registry(const struct tidying *x, struct arena *a, const struct image *image,
                           const struct strs *refs)
{
	bool by_digest = false;

	for (size_t i = 0; i < refs->n; i++) {
		struct image_tag tag = { 0 };

		txn_get(x->c->t, a, key_make(a, KEY_IMAGE_TAG, x->c->account, refs->v[i]),
		        image_tag_fields, &tag, NULL);
		if (str_find(refs->v[i], '@') >= 0)
			by_digest = true;
		else if (tag.when.ns != image->put.ns)
			return false;
	}
	return by_digest && !image->made_on.n;
}

static bool may_delete(void *ctx, struct str id, const struct strs *refs)
{
	struct tidying *x = ctx;
	auto_arena a = ARENA_INIT;
	struct image image = { 0 };
	bool is_step;

	if (is_enough(x) || !is_held(x, id) || image_get(x, &a, id, image_fields, &image) != 1 ||
	    !is_old(x, image.put))
		return false;
	is_step = !refs->n && image.history.n &&
	          (image.is_cache || is_modern_step(image.step, image.comment));
	if (x->wanted->stage == TIDY_CACHE ? !is_step : !is_in_registry(x, &a, &image, refs))
		return false;
	x->done.bytes += is_step ? image.history.v[image.history.n - 1].size : image.size;
	x->done.count++;
	return true;
}

/* The removal refuses a volume that a build has mounted. */
static int cache_mounts_remove(struct tidying *x, struct err *e)
{
	struct command_env *c = x->c;
	struct command_env leader = *c;
	struct str prefix = key_make(c->a, KEY_VOLUME, c->account, STR(BUILD_CACHE_PREFIX));
	auto_scan s = scan_copies(c, prefix, volume_fields, e);
	struct volume v;
	struct err busy;

	leader.from_worker = false;
	leader.node = STR("");
	while (!is_enough(x) && SCAN_NEXT(&s, &v))
		if (str_eq(v.node, c->node) && pairs_get(&v.labels, STR(LABEL_BUILD_CACHE)) &&
		    is_old(x, v.created))
			x->done.count +=
				command_nest(&leader, CMD_VOLUME_REMOVE, by_name_fields,
			                     &(struct by_name){ v.name }, NULL, &busy) == 0;
	return s.rc;
}

COMMAND(cmd_node_tidy)
{
	struct tidying x = { .c = c, .wanted = in };
	int64_t stage = x.wanted->stage;
	int rc;

	if ((uint64_t)stage >= TIDY_STAGES)
		return err_set(e, EINVAL, "unknown stage %lld of a cleanup", (long long)stage);
	x.building = x.wanted->building;
	rc = survey(&x, e);
	if (rc == 0)
		rc = stage == TIDY_COPIES ? copies_release(&x, e)
		                          : images_delete_unneeded(c, &x.held, may_delete, &x, e);
	if (rc == 0 && stage == TIDY_CACHE)
		rc = cache_mounts_remove(&x, e);
	map_release(&x.used);
	*result = rec_encode_arena(c->a, tidy_fields, &x.done);
	return rc;
}
