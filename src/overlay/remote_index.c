#include "overlay/remote_index.h"

#include "base/map_values.h"

#include <stdlib.h>

#define BYTES_OF(x) str_make(&(x), sizeof(x))

struct owned {
	size_t n;
	struct overlay_remote v[];
};

static void count(struct map *m, struct str key, int by)
{
	map_count_set(m, key, map_count(m, key) + (size_t)by);
}

static void count_parts(struct remote_index *x, const struct overlay_remote *r, int by)
{
	count(&x->ips, BYTES_OF(r->ip), by);
	count(&x->macs, BYTES_OF(r->mac), by);
	count(&x->nodes, BYTES_OF(r->node), by);
}

static bool collides(const struct remote_index *x, const struct overlay_remote *r)
{
	const struct owned *own = map_get(&x->owners, BYTES_OF(r->owner));
	size_t own_macs = 0;

	for (size_t i = 0; own && i < own->n; i++)
		own_macs += mac_eq(own->v[i].mac, r->mac);
	return map_count(&x->ips, BYTES_OF(r->ip)) ||
	       map_count(&x->macs, BYTES_OF(r->mac)) > own_macs;
}

void remote_index_add(struct remote_index *x, const struct overlay_remote *r)
{
	struct owned *own = map_get(&x->owners, BYTES_OF(r->owner));
	size_t n = own ? own->n : 0;

	x->ambiguous |= collides(x, r);
	own = or_die(realloc(own, sizeof *own + (n + 1) * sizeof *r));
	own->v[n] = *r;
	own->n = n + 1;
	map_put(&x->owners, BYTES_OF(r->owner), own);
	map_put(&x->entries, BYTES_OF(*r), x);
	count_parts(x, r, 1);
}

void remote_index_release(struct remote_index *x)
{
	for (struct map_entry it = { 0 }; map_next_entry(&x->owners, &it);)
		free(it.val);
	map_release(&x->entries);
	map_release(&x->owners);
	map_release(&x->ips);
	map_release(&x->macs);
	map_release(&x->nodes);
	*x = (struct remote_index){ 0 };
}

/* `v`: all of one owner. */
static bool is_unchanged(const struct remote_index *x, const struct overlay_remote *v, size_t n)
{
	const struct owned *own = map_get(&x->owners, BYTES_OF(v->owner));
	size_t entries = 0;

	for (size_t i = 0; i < n; i++) {
		if (v[i].node.family && !map_get(&x->entries, BYTES_OF(v[i])))
			return false;
		entries += v[i].node.family != 0;
	}
	return entries == (own ? own->n : 0);
}

static void owner_drop(struct remote_index *x, struct arena *a, const struct overlay_remote *of,
                       struct remote_list *gone)
{
	struct owned *own = map_del(&x->owners, BYTES_OF(of->owner));

	for (size_t i = 0; own && i < own->n; i++) {
		ARENA_APPEND(a, gone, own->v[i]);
		map_del(&x->entries, BYTES_OF(own->v[i]));
		count_parts(x, &own->v[i], -1);
	}
	free(own);
}

bool remote_index_change(struct remote_index *x, struct arena *a, const struct overlay_remote *v,
                         size_t n, struct remote_diff *out)
{
	*out = (struct remote_diff){ 0 };
	for (size_t first = 0, end = 0; first < n; first = end) {
		while (end < n && memcmp(v[end].owner, v[first].owner, sizeof v->owner) == 0)
			end++;
		if (is_unchanged(x, v + first, end - first))
			continue;
		owner_drop(x, a, v + first, &out->gone);
		for (size_t i = first; i < end; i++)
			if (v[i].node.family)
				ARENA_APPEND(a, &out->came, v[i]);
	}
	for (size_t i = 0; i < out->came.n; i++)
		remote_index_add(x, &out->came.v[i]);
	for (size_t i = 0; i < n; i++)
		x->ambiguous |= !v[i].node.family && v[i].ip.family && collides(x, &v[i]);
	x->changes += out->gone.n + out->came.n;
	return !x->ambiguous;
}
