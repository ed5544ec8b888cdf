#include "sched/cpus.h"

#include "unit/test.h"

static struct cpu_user user(const char *cpus, double load)
{
	return (struct cpu_user){ cpuset_parse(str_of(cpus)), load, 100 };
}

static bool is_on(const struct cpu_user *u, const char *list)
{
	cpu_set_t set = cpuset_parse(str_of(list));

	return CPU_EQUAL(&u->cpus, &set);
}

TEST(one_of_two_moves_to_an_idle_cpu)
{
	struct cpu_user u[] = { user("0", 0), user("0", 0.5), user("0", 0.5) };
	cpu_set_t usable = cpuset_parse(STR("0,2-3"));

	cpus_balance(u, 3, &usable, (double[CPUS_MAX]){ 1, 0, 0.1, 0 });
	CHECK(is_on(&u[0], "0") && is_on(&u[1], "3") && is_on(&u[2], "0"));
}

TEST(nobody_moves_away_from_its_own_load)
{
	struct cpu_user u[] = { user("0-3", 1), user("4", 1) };
	cpu_set_t usable = cpuset_parse(STR("0-7"));

	cpus_balance(u, 2, &usable, (double[CPUS_MAX]){ 0, 1, 0, 0, 1 });
	CHECK(is_on(&u[0], "0-3") && is_on(&u[1], "4"));
}

TEST(a_saturated_machine_is_shared_by_weight)
{
	struct cpu_user u[] = { user("0", 0.25), user("0", 0.75), user("1", 1) };
	cpu_set_t usable = cpuset_parse(STR("0-1"));

	u[1].weight = 300;
	cpus_balance(u, 3, &usable, (double[CPUS_MAX]){ 1, 1 });
	CHECK(is_on(&u[0], "1") && is_on(&u[1], "0") && is_on(&u[2], "1"));
}

#define CPUS  8
#define USERS 8

/* Users that take all they can get. Returns the number of busy CPUs. */
static int run_greedily(struct cpu_user *u, size_t n, double *busy)
{
	int count = 0;

	for (size_t i = 0; i < n; i++)
		u[i].load = 0;
	for (size_t cpu = 0; cpu < CPUS; cpu++) {
		int sharers = 0;

		for (size_t i = 0; i < n; i++)
			sharers += CPU_ISSET(cpu, &u[i].cpus) != 0;
		for (size_t i = 0; i < n; i++)
			u[i].load += CPU_ISSET(cpu, &u[i].cpus) ? 1.0 / sharers : 0;
		busy[cpu] = sharers > 0;
		count += sharers > 0;
	}
	return count;
}

TEST(greedy_users_come_to_rest_with_no_cpu_wasted)
{
	cpu_set_t usable = cpuset_parse(STR("0-7"));

	for (int round = 0; round < 100; round++) {
		struct cpu_user u[USERS], before[USERS];
		size_t n = 1 + test_rand() % USERS;
		double busy[CPUS_MAX] = { 0 };
		int sizes[USERS], wanted = 0;

		for (size_t i = 0; i < n; i++) {
			u[i] = user("", 0);
			wanted += sizes[i] = 1 + (int)(test_rand() % 3);
			cpuset_resize(&u[i].cpus, sizes[i], &usable, &(size_t){ test_rand() % 4 });
		}
		for (int step = 0; step < 10; step++) {
			run_greedily(u, n, busy);
			memcpy(before, u, n * sizeof *u);
			cpus_balance(u, n, &usable, busy);
		}
		CHECK_INT(run_greedily(u, n, busy), wanted < CPUS ? wanted : CPUS);
		for (size_t i = 0; i < n; i++)
			CHECK(CPU_COUNT(&u[i].cpus) == sizes[i] &&
			      CPU_EQUAL(&u[i].cpus, &before[i].cpus));
	}
}
