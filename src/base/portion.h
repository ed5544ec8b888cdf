/* Divides room that many owners share. `held` counts what each one has (base/map.h). Pure. */
#ifndef BASE_PORTION_H
#define BASE_PORTION_H

#include "base/map.h"

/* The most that each owner may keep, so that all together have no more than `room`. It is at least
 * an equal share, since what a small owner leaves goes to the large ones. */
size_t portion_level(const struct map *held, size_t room);

void portion_add(struct map *held, struct str owner, size_t amount);

/* If the owner has more than `level`, this takes `amount` from it and returns true. */
bool portion_take_above(struct map *held, struct str owner, size_t amount, size_t level);

#endif
