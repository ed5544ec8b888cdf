#include "model/container/env.h"

#include "base/map_values.h"

struct strs env_merge(struct arena *a, const struct strs *l, const struct strs *more)
{
	const struct strs *from[] = { l, more };
	struct strs out = { arena_new_n(a, struct str, l->n + more->n), 0 };
	auto_map places = { 0 };

	for (size_t k = 0; k < 2; k++)
		for (size_t i = 0; i < from[k]->n; i++) {
			struct str entry = from[k]->v[i], key, val, *place;

			if (!entry.n)
				continue;
			str_cut(entry, '=', &key, &val);
			if (str_ends(key, STR("!"))) /* a rule, such as constraint:node!=n1 */
				key = entry;
			place = map_get(&places, key);
			if (!place)
				map_put(&places, key, place = &out.v[out.n++]);
			*place = entry;
		}
	return out;
}
