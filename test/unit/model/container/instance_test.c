#include "model/container/instance.h"

#include "model/keys.h"
#include "unit/test.h"

TEST(labels_follow_any_sequence_of_tag_edits)
{
	static const char *const keys[] = { "a", "b", "c", "fixed", "com.triton.build" };
	auto_arena a = ARENA_INIT;
	struct pairs labels = { &(struct pair){ STR("fixed"), STR("label") }, 1 };
	struct instance instance = { 0 };
	struct str model[3] = { 0 };
	uint32_t seed = 1;

	for (int step = 0; step < 1000; step++) {
		uint32_t dice = (seed = seed * 1664525 + 1013904223) >> 8, k = dice % 5;
		struct pair tag = { str_of(keys[k]), arena_printf(&a, "%d", step) };
		bool remove = dice % 3 == 0, valid = k < 3 && (!remove || model[k].n);
		struct instance_change change = { .tags.clear = dice % 7 == 0 };

		if (remove)
			change.tags.remove = tag.key;
		else
			change.tags.set = (struct pairs){ &tag, 1 };
		CHECK((instance_edit(&a, &instance, &labels, &change, NULL) == 0) == valid);
		if (valid && change.tags.clear)
			memset(model, 0, sizeof model);
		if (valid)
			model[k] = remove ? STR_NONE : tag.val;
		for (size_t i = 0; i < 3; i++) {
			const struct str *label = pairs_get(&labels, str_of(keys[i]));

			CHECK(str_eq(label ? *label : STR_NONE, model[i]));
		}
		CHECK(labels.n == instance.tags.n + 1 && str_is(labels.v[0].val, "label"));
	}
}

TEST(no_kind_of_key_hides_another)
{
	for (const struct key_kind *k = key_kinds; k->prefix; k++)
		CHECK(key_kind_of(str_of(k->prefix)) == k);
}

TEST(every_kind_of_key_says_which_workers_get_it)
{
	for (const struct key_kind *k = key_kinds; k->prefix; k++)
		if (!k->sight)
			test_failed(__FILE__, __LINE__, "%s has no sight", k->prefix);
}
