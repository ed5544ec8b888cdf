#include "sched/cpus.h"

#include "unit/test.h"

/* As Linux numbers them: the first threads of all cores, then the second ones. */
static struct topology machine(size_t sockets, size_t cores_each, size_t threads, bool alternate)
{
	struct topology t = { 0 };

	for (size_t cpu = 0; cpu < sockets * cores_each * threads; cpu++) {
		size_t core = cpu % (sockets * cores_each);

		t.core[cpu] = (uint16_t)core;
		t.numa[cpu] = (uint16_t)(alternate ? core % sockets : core - core % cores_each);
	}
	return t;
}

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
	struct topology flat = machine(1, 8, 1, false);
	cpu_set_t usable = cpuset_parse(STR("0,2-3"));

	cpus_balance(u, 3, &flat, &usable, (double[CPUS_MAX]){ 1, 0, 0.1, 0 });
	CHECK(is_on(&u[0], "0") && is_on(&u[1], "3") && is_on(&u[2], "0"));
}

TEST(nobody_moves_away_from_its_own_load)
{
	struct cpu_user u[] = { user("0-3", 1), user("4", 1) };
	struct topology flat = machine(1, 8, 1, false);
	cpu_set_t usable = cpuset_parse(STR("0-7"));

	cpus_balance(u, 2, &flat, &usable, (double[CPUS_MAX]){ 0, 1, 0, 0, 1 });
	CHECK(is_on(&u[0], "0-3") && is_on(&u[1], "4"));
}

TEST(a_saturated_machine_is_shared_by_weight)
{
	struct cpu_user u[] = { user("0", 0.25), user("0", 0.75), user("1", 1) };
	struct topology flat = machine(1, 8, 1, false);
	cpu_set_t usable = cpuset_parse(STR("0-1"));

	u[1].weight = 300;
	cpus_balance(u, 3, &flat, &usable, (double[CPUS_MAX]){ 1, 1 });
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
	struct topology flat = machine(1, 8, 1, false);
	cpu_set_t usable = cpuset_parse(STR("0-7"));

	for (int round = 0; round < 100; round++) {
		struct cpu_user u[USERS], before[USERS];
		size_t n = 1 + test_rand() % USERS;
		double busy[CPUS_MAX] = { 0 };
		int sizes[USERS], wanted = 0;

		for (size_t i = 0; i < n; i++) {
			u[i] = user("", 0);
			wanted += sizes[i] = 1 + (int)(test_rand() % 3);
			for (size_t cpu = test_rand() % 4; CPU_COUNT(&u[i].cpus) < sizes[i]; cpu++)
				CPU_SET(cpu, &u[i].cpus);
		}
		for (int step = 0; step < 10; step++) {
			run_greedily(u, n, busy);
			memcpy(before, u, n * sizeof *u);
			cpus_balance(u, n, &flat, &usable, busy);
		}
		CHECK_INT(run_greedily(u, n, busy), wanted < CPUS ? wanted : CPUS);
		for (size_t i = 0; i < n; i++)
			CHECK(CPU_COUNT(&u[i].cpus) == sizes[i] &&
			      CPU_EQUAL(&u[i].cpus, &before[i].cpus));
	}
}

TEST(an_idle_core_is_better_than_the_sibling_of_a_busy_thread)
{
	struct topology t = machine(1, 2, 2, false);
	struct cpu_user u[] = { user("0", 1), user("2", 1) };
	cpu_set_t usable = cpuset_parse(STR("0-3"));

	cpus_balance(u, 2, &t, &usable, (double[CPUS_MAX]){ 1, 0, 1, 0 });
	CHECK(is_on(&u[0], "1") && is_on(&u[1], "2"));
}

TEST(a_set_leaves_its_numa_node_whole_and_only_when_that_is_full)
{
	struct topology t = machine(2, 4, 1, true);
	struct cpu_user u[] = { user("0,2", 1), user("0,2", 1) };
	cpu_set_t usable = cpuset_parse(STR("0-7"));

	cpus_balance(u, 2, &t, &usable, (double[CPUS_MAX]){ 1, 0, 1, 0, 0.1, 0, 0.1, 0 });
	CHECK(is_on(&u[0], "4,6") && is_on(&u[1], "0,2"));

	struct cpu_user full[] = { user("0,2", 1), user("0,2", 1), user("4,6", 2) };

	cpus_balance(full, 3, &t, &usable, (double[CPUS_MAX]){ 1, 0, 1, 0, 1, 0, 1, 0 });
	CHECK(is_on(&full[0], "1,3") && is_on(&full[1], "0,2") && is_on(&full[2], "4,6"));
}

struct shape {
	struct topology t;
	cpu_set_t all;
	int cores, threads, cpus; /* cores of one socket; threads of one core */
};

static struct shape random_shape(void)
{
	size_t sockets = 1 + test_rand() % 4, cores = 1 + test_rand() % 6;
	size_t threads = (size_t)1 << test_rand() % 3;
	struct shape s = { .t = machine(sockets, cores, threads, test_rand() % 2),
		           .cores = (int)cores,
		           .threads = (int)threads,
		           .cpus = (int)(sockets * cores * threads) };

	for (int cpu = 0; cpu < s.cpus; cpu++)
		CPU_SET(cpu, &s.all);
	return s;
}

/* How many cores, or NUMA nodes, the set touches. */
static int distinct(const cpu_set_t *set, const uint16_t *name)
{
	cpu_set_t seen = { 0 };

	for (size_t cpu = 0; cpu < CPUS_MAX; cpu++)
		if (CPU_ISSET(cpu, set))
			CPU_SET(name[cpu], &seen);
	return CPU_COUNT(&seen);
}

static int common(const cpu_set_t *a, const cpu_set_t *b)
{
	cpu_set_t both;

	CPU_AND(&both, a, b);
	return CPU_COUNT(&both);
}

static int min(int a, int b)
{
	return a < b ? a : b;
}

static void check_compact(const struct shape *s, const cpu_set_t *set, int count)
{
	int socket = s->cores * s->threads;

	CHECK(CPU_COUNT(set) == count && common(set, &s->all) == count);
	CHECK_INT(distinct(set, s->t.numa), (count + socket - 1) / socket);
	if (count <= socket)
		CHECK_INT(distinct(set, s->t.core), min(count, s->cores));
}

TEST(sets_have_few_numa_nodes_and_many_cores_whatever_happens_to_them)
{
	for (int round = 0; round < 60; round++) {
		struct shape s = random_shape();
		struct cpu_dealer d = { 0 };
		struct cpu_user u[USERS];
		double busy[CPUS_MAX] = { 0 };
		int sizes[USERS];

		for (size_t i = 0; i < USERS; i++) {
			u[i] = user("", (double)(test_rand() % 200) / 100);
			u[i].weight = (double)(1 + test_rand() % 1000);
			for (int resize = 0; resize < 2; resize++) {
				int most = resize || test_rand() % 2 ? s.cores * s.threads : s.cpus;

				sizes[i] = 1 + (int)(test_rand() % (uint64_t)most);
				cpu_deal(&d, &s.t, &s.all, sizes[i], &u[i].cpus);
				check_compact(&s, &u[i].cpus, sizes[i]);
			}
		}
		for (int step = 0; step < 3; step++) {
			for (int cpu = 0; cpu < s.cpus; cpu++)
				busy[cpu] = test_rand() % 2 ? 1 : (double)(test_rand() % 100) / 100;
			cpus_balance(u, USERS, &s.t, &s.all, busy);
			for (size_t i = 0; i < USERS; i++)
				check_compact(&s, &u[i].cpus, sizes[i]);
		}
	}
}

TEST(a_resize_keeps_what_it_can)
{
	for (int round = 0; round < 200; round++) {
		struct shape s = random_shape();
		struct cpu_dealer d = { 0 };
		cpu_set_t usable = { 0 }, before = { 0 };
		int count = (int)(test_rand() % (uint64_t)(s.cpus + 2));

		for (int cpu = 0; cpu < s.cpus; cpu++) {
			if (test_rand() % 4)
				CPU_SET(cpu, &usable);
			if (test_rand() % 2)
				CPU_SET(cpu, &before);
		}

		cpu_set_t set = before;

		cpu_deal(&d, &s.t, &usable, count, &set);
		CHECK_INT(CPU_COUNT(&set), min(count, CPU_COUNT(&usable)));
		CHECK_INT(common(&set, &usable), CPU_COUNT(&set));
		CHECK_INT(common(&set, &before), min(count, common(&before, &usable)));
	}
}

TEST(successive_sets_cover_all_cores_and_then_all_threads)
{
	for (int round = 0; round < 50; round++) {
		struct shape s = random_shape();
		struct cpu_dealer d = { 0 };
		int count = s.cores % 2 ? 1 : 2;
		cpu_set_t dealt = { 0 };

		for (int sum = count; sum <= s.cpus; sum += count) {
			cpu_set_t set = { 0 };

			cpu_deal(&d, &s.t, &s.all, count, &set);
			CPU_OR(&dealt, &dealt, &set);
			CHECK_INT(CPU_COUNT(&dealt), sum);
			CHECK_INT(distinct(&dealt, s.t.core), min(sum, s.cpus / s.threads));
		}
	}
}
