#include "sched/spread.h"

#include <sys/param.h>

#define DIGIT 1024 /* more than the replicas of a service */

/* The groups of a node from the widest down. Each is named by the values that lead to it. */
static struct strs groups_of(struct arena *a, struct str labels, const struct pairs *node_labels)
{
	struct str label, path = STR("");
	struct strs groups = { 0 };

	while (labels.n && groups.n < SPREAD_LEVELS_MAX && str_next(&labels, ',', &label)) {
		const struct str *value = pairs_get(node_labels, label) ?: &STR("");

		path = arena_printf(a, "%s%zu:%.*s", path.p, value->n, STR_ARG(*value));
		strs_add(a, &groups, path);
	}
	return groups;
}

void spread_add(struct spread *s, const struct pairs *node_labels)
{
	auto_arena a = ARENA_INIT;
	struct strs groups = groups_of(&a, s->labels, node_labels);

	for (size_t i = 0; i < groups.n; i++)
		map_count_set(&s->copies, groups.v[i], map_count(&s->copies, groups.v[i]) + 1);
}

int64_t spread_crowding(const struct spread *s, const struct pairs *node_labels,
                        size_t copies_on_node)
{
	auto_arena a = ARENA_INIT;
	struct strs groups = groups_of(&a, s->labels, node_labels);
	size_t crowding = 0;

	for (size_t i = 0; i < groups.n; i++)
		crowding = (crowding + MIN(map_count(&s->copies, groups.v[i]), DIGIT - 1)) * DIGIT;
	return (int64_t)(crowding + MIN(copies_on_node, DIGIT - 1));
}
