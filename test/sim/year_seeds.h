/* What the runner of all seeds needs of year.h, whose names clash with those of world.h. */
#ifndef SIM_YEAR_SEEDS_H
#define SIM_YEAR_SEEDS_H

#include <stdbool.h>
#include <stdint.h>

#define YEAR_SEEDS 3000000

void coverage_begin(void); /* before the first seed's process is forked */
bool year_run_seed(uint64_t seed);
bool coverage_is_complete(uint64_t seeds); /* a few seeds always pass */

#endif
