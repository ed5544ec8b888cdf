#include "sched/spread.h"

#include "unit/test.h"

#include <stdlib.h>

#define NODES 12

/* Whatever the sizes of the racks, each new copy goes to a rack, a row within it and a node within
 * that which have the fewest. The value 0 stands for a missing label. */
TEST(copies_are_divided_evenly_at_each_level)
{
	for (unsigned seed = 1; seed <= 50; seed++) {
		auto_arena a = ARENA_INIT;
		struct spread s = { .labels = STR("rack,row") };
		struct pairs labels[NODES] = { 0 };
		size_t rack[NODES], row[NODES], on[NODES] = { 0 }, in_rack[3] = { 0 },
						in_row[3][2] = { 0 };
		unsigned state = seed;

		for (size_t i = 0; i < NODES; i++) {
			rack[i] = (size_t)rand_r(&state) % 3;
			row[i] = (size_t)rand_r(&state) % 2;
			if (rack[i])
				pairs_add(&a, &labels[i], STR("rack"),
				          arena_printf(&a, "%zu", rack[i]));
			if (row[i])
				pairs_add(&a, &labels[i], STR("row"), STR("1"));
		}
		for (int copy = 0; copy < 40; copy++) {
			size_t best = 0;

			for (size_t i = 1; i < NODES; i++)
				if (spread_crowding(&s, &labels[i], on[i]) <
				    spread_crowding(&s, &labels[best], on[best]))
					best = i;
			for (size_t i = 0; i < NODES; i++) {
				bool same_rack = rack[i] == rack[best];

				CHECK(in_rack[rack[best]] <= in_rack[rack[i]]);
				CHECK(!same_rack ||
				      in_row[rack[i]][row[best]] <= in_row[rack[i]][row[i]]);
				CHECK(!same_rack || row[i] != row[best] || on[best] <= on[i]);
			}
			spread_add(&s, &labels[best]);
			on[best]++;
			in_rack[rack[best]]++;
			in_row[rack[best]][row[best]]++;
		}
		map_release(&s.copies);
	}
}
