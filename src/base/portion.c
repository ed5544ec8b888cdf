#include "base/portion.h"

#include "base/map_values.h"

#include <sys/param.h>

static size_t sum_up_to(const struct map *held, size_t level)
{
	size_t sum = 0;

	for (struct map_entry it = { 0 }; map_next_entry(held, &it);)
		sum += MIN(map_count(held, it.key), level);
	return sum;
}

size_t portion_level(const struct map *held, size_t room)
{
	size_t fits = 0, too_much = room + 1;

	while (too_much - fits > 1) {
		size_t level = fits + (too_much - fits) / 2;

		if (sum_up_to(held, level) <= room)
			fits = level;
		else
			too_much = level;
	}
	return fits;
}

void portion_add(struct map *held, struct str owner, size_t amount)
{
	map_count_set(held, owner, map_count(held, owner) + amount);
}

bool portion_take_above(struct map *held, struct str owner, size_t amount, size_t level)
{
	size_t has = map_count(held, owner);

	if (has <= level)
		return false;
	map_count_set(held, owner, has - MIN(has, amount));
	return true;
}
