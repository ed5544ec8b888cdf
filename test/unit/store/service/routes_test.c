/* What keeps one account from the door's names and keys of the others. */
#include "store/service/routes.h"

#include "model/command.h"
#include "model/service.h"
#include "unit/test.h"

TEST(an_account_cannot_take_all_names_of_the_door)
{
	auto_arena a = ARENA_INIT;
	struct routes all = { .n = DOOR_NAMES_MAX + 1 };
	int served = 0;

	all.v = arena_new_n(&a, struct route, all.n);
	for (size_t i = 0; i < DOOR_NAMES_MAX; i++)
		all.v[i] = (struct route){ .account = STR("ann"), .owned = i > 0 };
	all.v[DOOR_NAMES_MAX] = (struct route){ .account = STR("bob"), .owned = true };
	routes_admit(&all);
	for (size_t i = 0; i < DOOR_NAMES_MAX; i++)
		served += all.v[i].served;
	CHECK_INT(served, DOOR_NAMES_PER_ACCOUNT);
	CHECK(!all.v[0].served && all.v[DOOR_NAMES_MAX].served);
}

TEST(the_labels_of_an_image_make_no_door)
{
	auto_arena a = ARENA_INIT;
	struct container c = { .account = STR(OPERATOR_ACCOUNT) };

	pairs_set(&a, &c.config.labels, STR(LABEL_DOOR), STR(""));
	pairs_set(&a, &c.config.labels, STR(LABEL_SERVICE_NAME), STR(DOOR_NAME));
	CHECK(!container_is_door(&c));
	c.task.id = STR("task");
	CHECK(container_is_door(&c));
	c.account = STR("ann");
	CHECK(!container_is_door(&c));
	c.account = STR(OPERATOR_ACCOUNT);
	pairs_set(&a, &c.config.labels, STR(LABEL_SERVICE_NAME), STR("another"));
	CHECK(!container_is_door(&c));
}
