/* Walks the entries or the values of a map, and releases a map at the end of its scope. */
#ifndef BASE_MAP_VALUES_H
#define BASE_MAP_VALUES_H

#include "base/map.h"

#define auto_map __attribute__((cleanup(map_release))) struct map

struct map_entry {
	struct str key;
	void *val;
	size_t at; /* private */
};

/* As map_next(): `for (struct map_entry it = { 0 }; map_next_entry(m, &it);)`. */
static inline bool map_next_entry(const struct map *m, struct map_entry *it)
{
	return map_next(m, &it->at, &it->key, &it->val);
}

/* As map_next(), but returns the value, or NULL at the end. */
static inline void *map_next_value(const struct map *m, size_t *at)
{
	struct str key;
	void *val;

	return map_next(m, at, &key, &val) ? val : NULL;
}

#endif
