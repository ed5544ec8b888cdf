#include "sched/disk_shares.h"

#include "base/arena.h"
#include "model/node/tidy.h"

#include <stdlib.h>
#include <sys/param.h>

static int largest_first(const void *x, const void *y)
{
	const struct disk_share *a = *(struct disk_share *const *)x;
	const struct disk_share *b = *(struct disk_share *const *)y;

	return (a->bytes < b->bytes) - (a->bytes > b->bytes) ?: (a > b) - (a < b);
}

/* Each step takes a fifth of what is left above the last quarter. */
static int64_t step_down(int64_t line, int64_t reserve)
{
	return line - (line - reserve / 4) / 5;
}

/* Half at a time, since it is measured again as it grows, and may then be large. */
static int64_t room_of_small(const struct disk_share *s, int64_t average, int64_t reserve,
                             int64_t free)
{
	int64_t line = (int64_t)((__int128)(reserve / 4) * s->bytes / average);

	return MAX(free - reserve, (free - line) / 2);
}

void disk_shares_judge(struct disk_share *all, size_t n, int64_t size, int64_t free)
{
	auto_arena a = ARENA_INIT;
	struct disk_share **order = arena_new_n(&a, struct disk_share *, n + 1);
	int64_t reserve = disk_reserve(size), stop_line = reserve, total = 0, holders = 0;
	int64_t average, guests = 0;
	bool pays = disk_is_short(size, free);

	for (size_t i = 0; i < n; i++) {
		order[i] = &all[i];
		total += all[i].bytes;
		holders += all[i].bytes > 0;
		guests += all[i].bytes > 0 && !all[i].overcommits;
	}
	average = holders ? howmany(total, holders) : 1;
	qsort(order, n, sizeof(struct disk_share *), largest_first);
	for (size_t i = 0; i < n; i++) {
		struct disk_share *s = order[i];
		bool has_neighbour = s->overcommits ? guests > 0 : holders > (s->bytes > 0);

		s->rank = i;
		s->is_large = s->bytes >= average;
		s->pays = s->is_large && pays;
		s->room = s->is_large ? free - stop_line : room_of_small(s, average, reserve, free);
		s->room = has_neighbour ? MAX(s->room, 0) : DISK_ROOM_ANY;
		stop_line = step_down(stop_line, reserve);
		pays = free < stop_line;
		stop_line = step_down(stop_line, reserve);
	}
}
