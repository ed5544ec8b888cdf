/* The numbers of overlay/draw.h for one balanced address or port, and the target that each of them
 * leads to. Pure. */
#ifndef OVERLAY_DRAW_TABLE_H
#define OVERLAY_DRAW_TABLE_H

#include "overlay/balance.h"
#include "overlay/draw.h"

struct ranked_target {
	uint64_t rank;
	struct balance_target to;
};

/* All zero is one without targets. */
struct draw_table {
	struct ranked_target *targets; /* by rank, each once */
	size_t n;
	size_t *target_of[DRAW_RANGES]; /* by number within the range; NULL: the range is empty */
};

/* As few numbers as possible get another target than they had in `was`. Both must have one `seed`.
 * It decides which targets get the remainder, and should differ between nodes. */
struct draw_table draw_table_make(const struct balanced *b, const struct draw_table *was,
                                  uint64_t seed);
void draw_table_release(struct draw_table *s);

struct ranked_target draw_table_rank(struct balance_target to, uint64_t seed);
bool draw_table_has(const struct draw_table *s, const struct ranked_target *target);

/* The target of the `i`th number of draw_ranges[range] in `s`, unless it has none or the same one
 * in `other`; then NULL. */
const struct balance_target *draw_table_differs(const struct draw_table *s,
                                                const struct draw_table *other, size_t range,
                                                size_t i);

#endif
