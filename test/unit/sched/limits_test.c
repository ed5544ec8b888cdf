#include "sched/limits.h"

#include "codec/rec.h"
#include "model/image/image.h"
#include "unit/test.h"

#include <errno.h>

static struct arena a;
static struct holdings h;
static struct err e;

#define ADD(kind, type, ...) REQUIRE_OK(holdings_add(&h, kind, rec_encode_arena(&a, type##_fields, &(struct type){ __VA_ARGS__ }), &e), e)
#define REMOVE(kind, type, ...) REQUIRE_OK(holdings_remove(&h, kind, rec_encode_arena(&a, type##_fields, &(struct type){ __VA_ARGS__ }), &e), e)

TEST(a_container_counts_with_what_it_may_still_have)
{
	ADD('c', container, .resources = { .memory = 1, .disk = 10 });
	ADD('c', container, .resources = { .memory = 2, .disk = 20 }, .former.memory = 4, .disk_most = 40);
	CHECK(holdings_sum(&h).containers == 2 && holdings_sum(&h).memory == 5 && holdings_sum(&h).disk == 0);
	CHECK_INT(holdings_add(&h, 'c', STR("\xff"), &e), -1);
}

TEST(neither_a_stopped_firm_container_nor_the_door_holds_memory)
{
	ADD('c', container, .resources.memory = 1, .booking = { .firm = true });
	ADD('c', container, .resources.memory = 2, .booking = { .firm = true, .released = true });
	ADD('c', container, .resources.memory = 4, .booking = { .firm = true, .released = true, .overcommits = true });
	ADD('c', container, .resources.memory = 8, .booking = { .own = true });
	CHECK(holdings_sum(&h).containers == 3 && holdings_sum(&h).memory == 5);
}

TEST(only_volumes_that_no_node_measures_count_and_they_do_not_overflow)
{
	struct pair two = { STR("copies"), STR("2") };

	ADD('v', volume, .size = 1000, .disk = 100, .arriving = 500);
	ADD('v', volume, .hold = STR("restore"), .arriving = 1);
	ADD('v', volume, .size = 10, .options = { &two, 1 });
	CHECK_INT(holdings_sum(&h).disk, 21);
	for (int i = 0; i < 2; i++)
		ADD('v', volume, .size = INT64_MAX, .options = { &two, 1 });
	CHECK_INT(holdings_sum(&h).disk, INT64_MAX);
	for (int i = 0; i < 2; i++)
		REMOVE('v', volume, .size = INT64_MAX, .options = { &two, 1 });
	CHECK_INT(holdings_sum(&h).disk, 21);
}

TEST(layers_count_once_where_their_sizes_are_known)
{
	struct str ab[] = { STR("a"), STR("b") }, cb[] = { STR("c"), STR("b") };
	struct image_history history[] = { { .size = 100 }, { .empty_layer = true }, { .size = 20 } };

	ADD('i', image, .layers = { ab, 1 }, .history = { history, 2 }, .size = 100);
	ADD('i', image, .layers = { ab, 2 }, .history = { history, 3 }, .size = 120);
	CHECK_INT(holdings_sum(&h).disk, 120);
	ADD('i', image, .layers = { cb, 2 }, .size = 5020); /* nothing hides below a layer that was counted */
	CHECK_INT(holdings_sum(&h).disk, 5140);
	REMOVE('i', image, .layers = { ab, 1 }, .history = { history, 2 }, .size = 100);
	CHECK_INT(holdings_sum(&h).disk, 5140);
	REMOVE('i', image, .layers = { ab, 2 }, .history = { history, 3 }, .size = 120);
	CHECK_INT(holdings_sum(&h).disk, 5020);
	REMOVE('i', image, .layers = { cb, 2 }, .size = 5020);
	CHECK_INT(h.layers.n, 0);
}

TEST(a_base_without_history_counts_once)
{
	struct str x[] = { STR("a"), STR("b"), STR("x") }, y[] = { STR("a"), STR("b"), STR("y") };
	struct str other[] = { STR("c"), STR("b") };
	struct image_history step[] = { { .size = 2 } };

	ADD('i', image, .layers = { x, 2 }, .size = 1000);
	ADD('i', image, .layers = { x, 3 }, .history = { step, 1 }, .size = 1002);
	ADD('i', image, .layers = { y, 3 }, .history = { step, 1 }, .size = 1002);
	CHECK_INT(holdings_sum(&h).disk, 1004);
	ADD('i', image, .layers = { other, 2 }, .size = 1000);
	CHECK_INT(holdings_sum(&h).disk, 2004);
}

TEST(only_what_grows_beyond_a_limit_is_refused)
{
	struct account who = { .login = STR("a-login-of-the-greatest-length-1"), .limits = { .containers = 2, .disk = 1 << 20 } };

	CHECK_OK(limits_check(&who, &(struct limits){ 1, 0, 0, 0, 0, 0 }, &(struct limits){ 2, INT64_MAX, 1 << 20, 0, 0, 0 }, &e), e);
	CHECK_OK(limits_check(&who, &(struct limits){ 5, 0, 0, 0, 0, 0 }, &(struct limits){ 5, 1, 1, 0, 0, 0 }, &e), e);
	CHECK_ERR(limits_check(&who, &(struct limits){ 2, 0, 0, 0, 0, 0 }, &(struct limits){ 3, 0, 0, 0, 0, 0 }, &e), e, "has 2 containers");
	CHECK_INT(e.code, EPERM);
	CHECK_ERR(limits_check(&who, &(struct limits){ 0 }, &(struct limits){ 0, 0, (1 << 20) + 1, 0, 0, 0 }, &e), e, "would store 2 MiB");
	CHECK_ERR(limits_check(&who, &(struct limits){ 0 }, &(struct limits){ 0, 0, INT64_MAX, 0, 0, 0 }, &e), e, "ask the operator for more");
}
