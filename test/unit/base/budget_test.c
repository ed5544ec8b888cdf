#include "base/budget.h"

#include "base/buf.h"
#include "base/clock.h"
#include "unit/test.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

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

static atomic_int at_work, most_at_work, done;
static atomic_bool go_on;

static void *works(void *owner)
{
	int now;

	budget_begin(str_of(owner));
	budget_work();
	budget_work();
	now = ++at_work;
	for (int most = most_at_work; most < now && !atomic_compare_exchange_weak(&most_at_work, &most, now);)
		;
	while (!go_on)
		clock_sleep_ms(1);
	clock_sleep_ms(1);
	at_work--;
	done++;
	budget_end();
	return NULL;
}

static pthread_t *workers_begin(int n)
{
	pthread_t *all = calloc((size_t)n, sizeof *all);

	for (int i = 0; i < n; i++)
		REQUIRE(pthread_create(&all[i], NULL, works, "ann") == 0);
	while (at_work < budget_workers())
		clock_sleep_ms(1);
	return all;
}

static void workers_end(pthread_t *all, int n)
{
	go_on = true;
	for (int i = 0; i < n; i++)
		pthread_join(all[i], NULL);
	free(all);
	CHECK_INT(done, n);
}

TEST(few_of_one_owner_work_at_a_time_and_others_do_not_wait)
{
	int n = budget_workers() + 30;
	pthread_t *all = workers_begin(n);

	budget_begin(STR("ben"));
	budget_work();
	budget_end();
	workers_end(all, n);
	CHECK_INT(most_at_work, budget_workers());
}

TEST(who_never_rests_holds_up_the_others_for_a_while_only)
{
	int n = budget_workers() + 5;
	pthread_t *all = workers_begin(n);

	while (at_work == budget_workers())
		clock_sleep_ms(1);
	clock_sleep_ms(50);
	CHECK_INT(at_work, budget_workers() + 1);
	workers_end(all, n);
}

static char order[16];
static atomic_int about_to;

static void *stranger(void *address)
{
	budget_begin_stranger(str_of(address));
	about_to++;
	budget_turn();
	order[done++] = *(char *)address;
	budget_end();
	return NULL;
}

static void *holds_a_place(void *arg)
{
	budget_begin_stranger(STR("h"));
	budget_work();
	at_work++;
	while (!go_on)
		clock_sleep_ms(1);
	budget_end();
	return arg;
}

/* All places but one are held, so they work one after the other. */
TEST(the_addresses_of_strangers_take_turns)
{
	static char from[][2] = { "a", "a", "a", "b", "b", "c" };
	pthread_t all[6], holder;

	for (int i = 1; i < budget_workers(); i++)
		REQUIRE(pthread_create(&holder, NULL, holds_a_place, NULL) == 0 && pthread_detach(holder) == 0);
	while (at_work < budget_workers() - 1)
		clock_sleep_ms(1);
	budget_begin_stranger(STR("me"));
	budget_work();
	for (int i = 0; i < 6; i++) {
		REQUIRE(pthread_create(&all[i], NULL, stranger, from[i]) == 0);
		while (about_to <= i)
			clock_sleep_ms(1);
		clock_sleep_ms(50);
	}
	CHECK_INT(done, 0);
	budget_end();
	for (int i = 0; i < 6; i++)
		pthread_join(all[i], NULL);
	go_on = true;
	CHECK_STR(str_of(order), "abcaba");
}
