#include "base/budget.h"

#include "base/buf.h"
#include "unit/test.h"

#include <pthread.h>

/* Not NULL: a block is too much for this owner. */
static void *refused(void *owner)
{
	auto_buf b = BUF_INIT(SIZE_MAX);
	int rc;

	budget_begin(str_of(owner));
	CHECK_INT(budget_check(NULL), 0);
	buf_reserve(&b, BUDGET_BLOCK);
	rc = budget_check(NULL);
	budget_end();
	return rc ? owner : NULL;
}

static bool is_refused(char *owner)
{
	pthread_t other;
	void *said = NULL;

	REQUIRE(pthread_create(&other, NULL, refused, owner) == 0 && pthread_join(other, &said) == 0);
	return said;
}

TEST(the_threads_of_one_owner_share_it)
{
	budget_begin(STR("greedy"));
	budget_block(BUDGET_BYTES, 0);                /* of before: it earns nothing */
	budget_block(0, BUDGET_BYTES);
	CHECK_INT(budget_check(NULL), 0);
	CHECK(is_refused("greedy"));
	CHECK(!is_refused("modest"));
	budget_block(BUDGET_BYTES, BUDGET_BYTES / 2);
	CHECK(!is_refused("greedy"));
	budget_block(0, BUDGET_BYTES);
	CHECK_INT(budget_check(NULL), -1);
	budget_end();
	CHECK_INT(budget_check(NULL), 0);
	CHECK(!is_refused("greedy"));
}
