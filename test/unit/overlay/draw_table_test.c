#include "overlay/draw_table.h"
#include "unit/test.h"

enum { TARGETS_MAX = 400, NUMBERS = 2400, SEEDS = 10, STEPS = 40 };

/* The kernel's map: for each number 1 + the index of its target, or 0. */
static int kernel[NUMBERS];
static bool serves[TARGETS_MAX];

static uint64_t next(uint64_t *state)
{
	*state = *state * 6364136223846793005u + 1442695040888963407u;
	return *state >> 33;
}

static struct balance_target target(int i)
{
	return (struct balance_target){ { 4, { 10, 0, 0, (uint8_t)(i / 2) } }, (uint16_t)(i % 2) };
}

static int index_of(const struct balance_target *to)
{
	return to->ip.b[3] * 2 + to->port;
}

/* The first target is there twice. */
static struct draw_table table_after(const struct draw_table *was, uint64_t seed)
{
	struct balance_target targets[TARGETS_MAX + 1];
	struct balanced b = { .family = 4, .copies = 1, .targets = targets };

	for (int i = 0; i < TARGETS_MAX; i++)
		if (serves[i])
			targets[b.n++] = target(i);
	if (b.n)
		targets[b.n++] = targets[0];
	return draw_table_make(&b, was, seed);
}

/* Returns how many elements it has added or deleted. */
static int kernel_change(const struct draw_table *s, const struct draw_table *other, bool add)
{
	int changes = 0;

	for (size_t r = 0; r < DRAW_RANGES; r++) {
		for (size_t i = 0; i < draw_ranges[r].count; i++) {
			const struct balance_target *to = draw_table_differs(s, other, r, i);
			int *element = &kernel[draw_ranges[r].first + i];

			if (!to)
				continue;
			CHECK_INT(*element, add ? 0 : 1 + index_of(to));
			*element = add ? 1 + index_of(to) : 0;
			changes++;
		}
	}
	return changes;
}

static int follow(struct draw_table *table, uint64_t seed)
{
	struct draw_table now = table_after(table, seed);
	int changes = kernel_change(table, &now, false);

	changes += kernel_change(&now, table, true);
	draw_table_release(table);
	*table = now;
	return changes;
}

static void check_kernel(const struct draw_table *table, uint64_t seed)
{
	bool drawn[TARGETS_MAX] = { 0 };

	for (int i = 0; i < NUMBERS; i++)
		if (kernel[i])
			drawn[kernel[i] - 1] = true;
	for (int i = 0; i < TARGETS_MAX; i++) {
		struct ranked_target ranked = draw_table_rank(target(i), seed);

		CHECK_INT(drawn[i], serves[i]);
		CHECK_INT(draw_table_has(table, &ranked), serves[i]);
	}
	CHECK_INT(kernel[DRAW_LAST->first] != 0, table->n > 0);
}

TEST(the_differences_between_tables_lead_to_exactly_the_targets)
{
	static const uint64_t sizes[] = { 0, 1, 2, 7, 20, 200, TARGETS_MAX };

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct draw_table table = { 0 };
		uint64_t state = seed;

		memset(kernel, 0, sizeof kernel);
		for (int step = 0; step < STEPS; step++) {
			uint64_t size = sizes[next(&state) % (sizeof sizes / sizeof *sizes)];

			for (int i = 0; i < TARGETS_MAX; i++)
				serves[i] = next(&state) % TARGETS_MAX < size;
			follow(&table, seed);
			check_kernel(&table, seed);
			CHECK_INT(follow(&table, seed), 0);
		}
		draw_table_release(&table);
	}
}

TEST(a_target_that_leaves_changes_few_elements)
{
	struct draw_table table = { 0 };

	memset(kernel, 0, sizeof kernel);
	memset(serves, true, sizeof serves);
	follow(&table, 1);
	for (int i = TARGETS_MAX - 1; i >= 300; i--) {
		serves[i] = false;
		CHECK(follow(&table, 1) <= 2 * 6);
	}
	draw_table_release(&table);
}
