/* What keeps one account from the door's names and keys of the others. */
#include "store/service/routes.h"

#include "base/clock.h"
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

/* The times are in days from now. Returns "the name to order:the chain to serve". */
static struct str chosen(struct arena *a, int own_expires, int wildcard_expires, bool fails)
{
	const int64_t now = 20000 * NS_PER_DAY;
	struct route route = { .certificate.name = STR("own") };
	struct certificate wildcard = { STR("wildcard"), .error = str_of(fails ? "failed" : "") };

	wildcard.next_order.ns = now;
	if (own_expires) {
		route.certificate.chain = STR("own");
		route.certificate.expires.ns = now + own_expires * NS_PER_DAY;
	}
	if (wildcard_expires) {
		wildcard.chain = STR("wildcard");
		wildcard.expires.ns = now + wildcard_expires * NS_PER_DAY;
	}
	route_use_wildcard(&route, wildcard);
	return arena_printf(a, "%.*s:%.*s", STR_ARG(route.certificate.name),
	                    STR_ARG(route.certificate.chain));
}

TEST(a_name_keeps_a_certificate_between_its_own_and_the_wildcard)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(chosen(&a, 0, 0, false), "wildcard:");
	CHECK_STR(chosen(&a, 50, 0, false), "wildcard:own");
	CHECK_STR(chosen(&a, 50, 0, true), "own:own");
	CHECK_STR(chosen(&a, 0, 0, true), "own:");
	CHECK_STR(chosen(&a, 900, 90, false), "wildcard:wildcard");
	CHECK_STR(chosen(&a, 0, 29, true), "wildcard:wildcard"); /* one failure causes no orders */
	CHECK_STR(chosen(&a, 0, 6, true), "own:wildcard");
	CHECK_STR(chosen(&a, -1, 6, true), "own:wildcard");
	CHECK_STR(chosen(&a, 90, 6, true), "own:own");
}
