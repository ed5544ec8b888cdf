#include "sched/rollout.h"

#include "sched/job_run.h"
#include "unit/test.h"

#define S     NS_PER_SECOND
#define TICK  (S / 4)
#define NODES 3

/* The planner in a world that does what it says. A task of template "bad" exits when it starts, one
 * of "sick" turns unhealthy, one of "late" exits after a second, and "huge" finds no room. */
static struct {
	struct arena a;
	struct service s;
	struct tasks tasks;
	struct rollout_node nodes[NODES];
	int64_t now, due;
	size_t room; /* for containers; 0: any number */
	bool changed, unreleased;
	int fewest_serving, most_live, launches;
	uint64_t seed;
	int64_t opened;                    /* when a node returned; 0: nothing is rebalanced */
	bool spreads, erratic;             /* placement takes the emptiest node, or any */
	const struct rollout_node *broken; /* tasks fail there */
} w;

/* NOLINTNEXTLINE(bugprone-macro-parentheses): it declares its argument */
#define EACH(t) for (struct task *t = w.tasks.v; t && t < w.tasks.v + w.tasks.n; t++)

static bool is_live(const struct task *t)
{
	return t->state != TASK_PENDING && !task_has_ended(t);
}

static int live(const char *template)
{
	int n = 0;

	EACH(t) n += is_live(t) && (!template || str_is(t->template, template));
	return n;
}

static int serving(void)
{
	int n = 0;

	EACH(t) n += t->serving;
	return n;
}

static struct rollout_node *node_of(const struct task *t)
{
	return &w.nodes[t->node.p[1] - '0'];
}

static void set_state(struct task *t, enum task_state state)
{
	t->state = state;
	t->log_complete = task_has_ended(t);
	t->changed.ns = w.now;
	w.changed = true;
}

static int tasks_on(const struct rollout_node *n, int64_t except_slot)
{
	int count = 0;

	EACH(t) count += is_live(t) && t->slot != except_slot && node_of(t) == n;
	return count;
}

static struct str spread_node(int64_t slot)
{
	const struct rollout_node *best = NULL;

	w.seed = w.seed * 6364136223846793005u + 1;
	if (w.erratic)
		return w.nodes[(w.seed >> 33) % NODES].id;
	for (const struct rollout_node *n = w.nodes; n < w.nodes + NODES; n++)
		if (!n->drained && (!best || tasks_on(n, slot) < tasks_on(best, slot)))
			best = n;
	return best ? best->id : STR_NONE;
}

static int trial(void *ctx, const struct rollout *r, const struct task *t, struct str *node,
                 struct err *e)
{
	(void)ctx, (void)r, (void)e;
	*node = spread_node(t->slot);
	return 0;
}

static void launch(struct task *t, const struct rollout_step *step)
{
	struct str node = w.spreads ? spread_node(t->slot) : t->node;
	bool possible;

	for (int i = 0; i < NODES && !node.n; i++) {
		const struct rollout_node *n = &w.nodes[(t->slot + i) % NODES];

		node = n->lost || n->drained ? node : n->id;
	}
	possible = node.n && !str_is(t->template, "huge");
	w.changed = true;
	t->unfit = node.n && !possible && step->former.n;
	if (possible && step->may_start && (!w.room || (size_t)live(NULL) < w.room)) {
		t->node = node;
		t->container = t->id;
		if (step->dormant)
			step->dormant->dormant = false;
		t->dormant = t->reservation;
		set_state(t, t->reservation ? TASK_SHUTDOWN : TASK_PREPARING);
		w.launches += !t->reservation;
	} else if (!(t->fits = possible && step->replaces.n)) {
		t->refusals++;
		t->not_before.ns = w.now + S;
	}
}

static void take(const struct rollout_step *step)
{
	struct task *t = &w.tasks.v[step->task];

	if (step->kind == STEP_LAUNCH)
		launch(t, step);
	if (step->kind == STEP_STOP) {
		CHECK(!t->serving && !node_of(t)->lost);
		t->signalled = true;
	}
	t->retired |= step->kind == STEP_RETIRE;
	if (step->kind == STEP_REMOVE) {
		t->container = STR_NONE;
		set_state(t, task_has_ended(t) ? t->state : TASK_SHUTDOWN);
	}
	if (step->kind == STEP_DROP)
		t->id = STR_NONE;
}

/* Only when the leader would: a missing deadline shows as a service that does not converge. */
static void plan(void)
{
	struct rollout r = { &w.s, w.tasks, w.nodes, NODES, .now_ns = w.now };
	size_t kept = 0;

	if (!w.changed && (!w.due || w.now < w.due))
		return;
	w.changed = false;
	rollout_plan(&w.a, &r);
	if (w.opened)
		rebalance_plan(&w.a, &r, w.opened, trial, NULL, NULL);
	w.tasks = r.tasks;
	w.due = r.due_ns;
	EACH(t) t->id = t->id.n ? t->id : arena_printf(&w.a, "t%lld", (long long)t->serial);
	for (size_t i = 0; i < r.step_count; i++)
		take(&r.steps[i]);
	EACH(t) if (t->id.n) w.tasks.v[kept++] = *t;
	w.tasks.n = kept;
}

static void node_act(struct task *t)
{
	bool job = mode_is_job(w.s.spec.mode);

	if (t->signalled) {
		set_state(t, t->faulty ? TASK_FAILED : TASK_SHUTDOWN);
	} else if (t->draining.ns && !t->released_by.n && !w.unreleased) {
		for (int i = 0; i < NODES; i++)
			strs_add(&w.a, &t->released_by, w.nodes[i].id);
		w.changed = true;
	} else if (t->goal != GOAL_RUN) {
		return;
	} else if (str_is(t->template, "rejected")) {
		set_state(t, TASK_REJECTED);
	} else if (t->state == TASK_PREPARING) {
		bool fails = str_is(t->template, "bad") || node_of(t) == w.broken;

		set_state(t, fails ? TASK_FAILED : TASK_STARTING);
		t->started.ns = w.now;
		t->health = str_is(t->template, "sick") ? HEALTH_BAD : HEALTH_UNCHECKED;
	} else if ((job || str_is(t->template, "late")) && w.now >= t->started.ns + S) {
		set_state(t, str_is(t->template, "late") ? TASK_FAILED : TASK_COMPLETE);
	}
}

static void check_slots(void)
{
	int most = w.s.spec.update.start_first && !mode_is_job(w.s.spec.mode) ? 2 : 1;

	EACH(t)
	{
		int n = 0;

		EACH(o)
		n += is_live(o) && o->slot == t->slot &&
		     (!mode_is_global(w.s.spec.mode) || str_eq(o->node, t->node));
		if (n > most) {
			test_failed(__FILE__, __LINE__, "seed %llu: %d live tasks in a slot",
			            (unsigned long long)w.seed, n);
			test_stop();
		}
	}
}

static void run(int seconds)
{
	for (int64_t end = w.now + seconds * S; w.now < end; w.now += TICK) {
		plan();
		check_slots();
		w.fewest_serving = serving() < w.fewest_serving ? serving() : w.fewest_serving;
		w.most_live = live(NULL) > w.most_live ? live(NULL) : w.most_live;
		EACH(t) if (is_live(t) && !node_of(t)->lost) node_act(t);
	}
}

static void deploy(const char *template)
{
	w.s.previous = w.s.spec;
	w.s.spec.template = str_of(template);
	w.s.status = (struct update_status){ 0 };
	if (mode_is_job(w.s.spec.mode))
		job_deployed(&w.s, w.now);
	w.changed = true;
	w.fewest_serving = serving();
	w.most_live = w.launches = 0;
}

static void begin(enum service_mode mode, int replicas, bool start_first)
{
	const struct update_policy policy = { .parallelism = 1,
		                              .monitor_ns = 2 * S,
		                              .start_first = start_first };

	arena_release(&w.a);
	memset(&w, 0, sizeof w);
	w.now = 1000 * S;
	for (int i = 0; i < NODES; i++)
		w.nodes[i].id = arena_printf(&w.a, "n%d", i);
	w.s.spec = (struct service_spec){ .name = STR("web"),
		                          .mode = mode,
		                          .replicas = replicas,
		                          .max_concurrent = 2,
		                          .update = policy,
		                          .rollback = policy,
		                          .restart.delay_ns = S,
		                          .grace_ns = 10 * S };
	deploy("one");
	run(mode_is_job(mode) ? 0 : 2);
}

TEST(an_update_keeps_all_serving_with_start_first_and_all_but_one_with_stop_first)
{
	for (int start_first = 0; start_first < 2; start_first++) {
		begin(MODE_REPLICATED, 4, start_first);
		deploy("two");
		run(20);
		CHECK_INT(w.s.status.state, UPDATE_COMPLETED);
		CHECK_INT(live("two"), 4);
		CHECK_INT(w.fewest_serving, 3 + start_first);
		CHECK_INT(w.most_live, 4 + start_first);
	}
}

TEST(a_broken_version_replaces_no_task_with_start_first)
{
	static const char *const broken[] = { "bad", "sick", "late" };

	for (int i = 0; i < 6; i++) {
		begin(MODE_REPLICATED, 3, true);
		w.s.spec.update.failure_action = i % 2 ? ON_FAILURE_ROLLBACK : ON_FAILURE_PAUSE;
		deploy(broken[i / 2]);
		run(20);
		CHECK_INT(w.s.status.state, i % 2 ? ROLLBACK_COMPLETED : UPDATE_PAUSED);
		CHECK_INT(live("one"), 3);
		CHECK_INT(w.fewest_serving, 3);
		CHECK_INT(w.launches, 1);
	}
}

TEST(a_paused_update_restarts_the_version_that_a_slot_had)
{
	begin(MODE_REPLICATED, 1, true);
	deploy("bad");
	run(5);
	EACH(t) if (is_live(t)) set_state(t, TASK_FAILED);
	run(5);
	CHECK_INT(live("one"), 1);
}

/* The old version has no constraints, so placement would put its replacement on the same node. */
TEST(the_constraints_of_a_paused_update_do_not_move_the_tasks_that_it_has_left)
{
	begin(MODE_REPLICATED, 3, true);
	deploy("bad");
	w.nodes[0].excluded = w.nodes[2].excluded = true;
	run(60);
	CHECK_INT(w.s.status.state, UPDATE_PAUSED);
	CHECK_INT(w.launches, 1);
	w.nodes[2].drained = w.changed = true;
	run(60);
	CHECK_INT(w.launches, 2);
	CHECK_INT(live("one"), 3);
}

TEST(the_failure_ratio_counts_slots)
{
	begin(MODE_REPLICATED, 4, false);
	w.s.spec.update.max_failure_ratio = 0.5;
	deploy("bad");
	run(60);
	CHECK_INT(w.s.status.state, UPDATE_PAUSED);
	CHECK_INT(w.s.status.failures, 3);
	CHECK_INT(live("one"), 1);
}

TEST(the_old_task_makes_room_only_for_one_that_fits)
{
	for (int start_first = 0; start_first < 2; start_first++) {
		begin(MODE_REPLICATED, 2, start_first);
		w.room = 2;
		deploy("huge");
		run(20);
		CHECK_INT(w.fewest_serving, 2);
		deploy("two");
		run(20);
		CHECK_INT(live("two"), 2);
		CHECK_INT(w.fewest_serving, 1);
	}
}

TEST(a_task_is_signalled_when_the_nodes_have_released_it_or_its_grace_is_over)
{
	begin(MODE_REPLICATED, 1, true);
	w.unreleased = w.changed = true;
	w.s.spec.replicas = 0;
	run(9);
	CHECK(live(NULL) == 1 && !serving() && !w.tasks.v[0].signalled);
	run(3);
	CHECK_INT(w.tasks.n, 0);
}

TEST(an_update_survives_a_clock_that_goes_back)
{
	begin(MODE_REPLICATED, 2, true);
	deploy("two");
	run(1);
	w.now -= 500 * S;
	w.changed = true; /* a new leader looks at every service */
	run(10);
	CHECK_INT(w.s.status.state, UPDATE_COMPLETED);
}

TEST(the_delay_separates_batches)
{
	begin(MODE_REPLICATED, 4, true);
	w.s.spec.update.parallelism = 2;
	w.s.spec.update.delay_ns = 30 * S;
	deploy("two");
	run(29);
	CHECK_INT(live("two"), 2);
	run(5);
	CHECK_INT(live("two"), 4);
}

TEST(a_drain_takes_the_steps_of_an_update)
{
	begin(MODE_REPLICATED, 6, true);
	deploy("one");
	w.nodes[1].drained = true;
	run(10);
	EACH(t) CHECK(!t->container.n || !str_is(t->node, "n1"));
	CHECK_INT(w.fewest_serving, 6);
	CHECK_INT(w.most_live, 7);
}

TEST(a_task_without_a_health_check_waits_for_its_port)
{
	struct task *t;

	begin(MODE_REPLICATED, 1, true);
	w.tasks.v[0].listens = true;
	deploy("two");
	plan();
	w.tasks.v[1].probed = true;
	run(600);
	t = &w.tasks.v[1];
	CHECK(t->state == TASK_STARTING && !t->serving);
	CHECK_INT(live("one"), 1);
	t->listens = w.changed = true;
	run(10);
	CHECK_INT(w.s.status.state, UPDATE_COMPLETED);
}

TEST(a_version_that_no_node_takes_keeps_no_slot_from_running_what_it_had)
{
	for (int i = 0; i < 6; i++) {
		begin(MODE_REPLICATED, 2, i % 2);
		w.s.spec.update.failure_action = i / 2;
		deploy("huge");
		for (int crashes = 0; crashes < 2 * TASK_HISTORY; crashes++) {
			EACH(t) if (is_live(t)) set_state(t, TASK_FAILED);
			run(5);
			CHECK_INT(live("one"), 2);
		}
		run(30);
		CHECK_INT(w.s.status.state,
		          i / 2 == ON_FAILURE_ROLLBACK ? ROLLBACK_COMPLETED : UPDATE_RUNNING);
		deploy("two");
		run(20);
		CHECK_INT(live("two"), 2);
	}
}

TEST(a_version_that_cannot_be_started_gives_way_to_the_former)
{
	begin(MODE_REPLICATED, 1, false);
	deploy("rejected");
	run(10);
	CHECK_INT(w.s.status.state, UPDATE_PAUSED);
	CHECK_INT(live("one"), 1);
}

TEST(restarts_follow_the_policy_and_leave_a_bounded_history)
{
	begin(MODE_REPLICATED, 1, false);
	w.s.spec.restart.max_attempts = 8;
	deploy("bad");
	run(60);
	CHECK_INT(w.launches, 9);
	CHECK_INT(w.tasks.n, TASK_HISTORY);
	w.s.spec.restart.condition = RESTART_NONE;
	deploy("late");
	run(60);
	CHECK_INT(w.launches, 1);
}

TEST(a_job_runs_each_slot_once_for_each_iteration)
{
	begin(MODE_REPLICATED_JOB, 5, false);
	for (int i = 0; i < 2; i++) {
		deploy("one");
		run(20);
		CHECK_INT(w.launches, 5);
		CHECK_INT(w.most_live, 2);
	}
}

static uint64_t roll(uint64_t n)
{
	static uint64_t state;

	state = n ? state * 6364136223846793005u + 1442695040888963407u : w.seed;
	return n ? (state >> 33) % n : 0;
}

static void disturb(void)
{
	static const char *const templates[] = { "one", "two", "bad", "sick", "late", "huge" };
	struct rollout_node *n = &w.nodes[roll(NODES)];

	w.changed = true;
	switch (roll(7)) {
	case 0:
		n->lost = !n->lost;
		break;
	case 1:
		n->drained = !n->drained;
		break;
	case 2: /* failover */
		EACH(t) if (is_live(t) && node_of(t)->lost)
		{
			set_state(t, t->goal == GOAL_RUN ? TASK_ORPHANED : TASK_SHUTDOWN);
			t->container = STR_NONE;
		}
		break;
	case 3:
		EACH(t)
		if (is_live(t) && t->goal == GOAL_RUN && !roll(3))
			set_state(t, TASK_FAILED);
		break;
	default:
		deploy(templates[roll(6)]);
		w.s.spec.replicas = (int64_t)roll(5);
		w.s.spec.update.parallelism = (int64_t)roll(3);
		w.s.spec.update.failure_action = (int64_t)roll(3);
		w.s.spec.update.max_failure_ratio = roll(2) ? 0 : 0.5;
	}
}

static bool has_converged(void)
{
	int slots = mode_is_global(w.s.spec.mode) ? NODES : (int)w.s.spec.replicas, done = 0;

	EACH(t) done += t->state == TASK_COMPLETE && t->iteration == w.s.iteration;
	if (w.changed || w.due || (w.s.status.state && w.s.status.state != UPDATE_COMPLETED))
		return false;
	if (mode_is_job(w.s.spec.mode))
		return done == slots && !live(NULL);
	return serving() == slots && live("final") == slots && live(NULL) == slots;
}

TEST(whatever_happens_a_slot_is_never_doubled_and_the_service_converges)
{
	for (uint64_t seed = 1; seed <= 600; seed++) {
		begin(seed % 4, 3, seed / 4 % 2);
		w.seed = seed;
		roll(0);
		for (int i = 0; i < 25; i++) {
			disturb();
			run((int)roll(4));
		}
		for (int i = 0; i < NODES; i++)
			w.nodes[i].lost = w.nodes[i].drained = false;
		deploy("final");
		run(40);
		if (!has_converged())
			test_failed(__FILE__, __LINE__, "seed %llu does not converge",
			            (unsigned long long)seed);
		w.s.removed = w.changed = true;
		run(3);
		CHECK_INT(w.tasks.n, 0);
	}
	arena_release(&w.a);
}

/* --- runs of jobs --- */

/* The time is then 40 s past a minute. */
static void begin_scheduled(enum service_mode mode, int replicas, const char *schedule)
{
	begin(mode, replicas, false);
	w.s = (struct service){ .spec = w.s.spec };
	w.s.spec.schedule = str_of(schedule);
}

static void time_set(int64_t now)
{
	w.now = now;
	w.changed = true; /* as the scheduler role does */
}

TEST(a_scheduled_job_runs_at_its_times_and_not_at_a_deploy)
{
	begin_scheduled(MODE_REPLICATED_JOB, 3, "* * * * *");
	run(20);
	CHECK_INT(w.launches, 0);
	CHECK_INT(w.s.run.next.ns, 1020 * S);
	run(1);
	CHECK_INT(live("one"), 2);
	deploy("two");
	run(50);
	CHECK_INT(w.launches, 1);
	CHECK_INT(w.s.run.state, RUN_SUCCEEDED);
	deploy("one");
	run(9);
	CHECK_INT(w.launches, 0);
	run(10);
	CHECK_INT(w.launches, 3);
	CHECK_INT(w.s.run.began.ns, 1080 * S);
}

TEST(a_node_that_comes_between_runs_waits_for_the_next)
{
	begin_scheduled(MODE_GLOBAL_JOB, 0, "* * * * *");
	w.nodes[2].drained = true;
	run(30);
	w.nodes[2].drained = false;
	w.changed = true;
	run(30);
	CHECK_INT(w.launches, 2);
	run(30);
	CHECK_INT(w.launches, 5);
}

TEST(a_wrong_time_costs_one_run_and_a_small_step_back_none)
{
	begin_scheduled(MODE_REPLICATED_JOB, 1, "17 0 * * *");
	run(30);
	time_set(900 * S);
	run(200);
	CHECK_INT(w.launches, 1);
	time_set(400 * NS_PER_DAY + NS_PER_HOUR);
	run(10);
	CHECK_INT(w.launches, 2);
	time_set(2000 * S);
	run(10);
	CHECK_INT(w.launches, 2);
	CHECK_INT(w.s.run.next.ns, NS_PER_DAY + 1020 * S);
}

TEST(a_failure_is_remembered_until_a_run_succeeds)
{
	begin_scheduled(MODE_REPLICATED_JOB, 1, "* * * * *");
	deploy("bad");
	run(22);
	CHECK(w.s.run.state == RUN_ACTIVE && !w.s.run.error.n);
	run(20);
	CHECK(w.s.run.state == RUN_FAILING && w.s.run.error.n);
	run(40);
	CHECK_INT(w.s.iteration, 2);
	CHECK(w.s.run.state == RUN_ACTIVE && w.s.run.error.n);
	w.s.spec.restart.condition = RESTART_NONE;
	run(10);
	CHECK_INT(w.s.run.state, RUN_FAILED);
	deploy("one");
	run(10);
	CHECK_INT(w.launches, 0);
	run(50);
	CHECK(w.s.run.state == RUN_SUCCEEDED && !w.s.run.error.n);
}

TEST(a_run_has_failed_if_the_next_begins_before_its_retry)
{
	begin_scheduled(MODE_REPLICATED_JOB, 1, "* * * * *");
	w.s.spec.restart.delay_ns = 100 * S;
	w.s.spec.restart.max_attempts = 3;
	deploy("bad");
	run(90);
	CHECK_INT(w.s.iteration, 2);
	CHECK(w.s.run.error.n);
}

TEST(a_run_that_times_out_fails_and_begins_no_more_tasks)
{
	begin_scheduled(MODE_REPLICATED_JOB, 50, "* * * * *");
	w.s.spec.timeout_ns = 5 * S;
	run(35);
	CHECK_INT(w.s.run.state, RUN_FAILED);
	CHECK(str_contains(w.s.run.error, LABEL_RUN_TIMEOUT));
	CHECK_INT(live("one"), 0);
	w.launches = 0;
	run(40);
	CHECK_INT(w.launches, 0);
	w.s.spec.replicas = 1;
	w.s.spec.timeout_ns = 30 * S;
	run(50);
	CHECK(w.s.run.state == RUN_SUCCEEDED && !w.s.run.error.n);
}

TEST(a_run_that_began_at_a_wrong_time_still_times_out)
{
	begin_scheduled(MODE_REPLICATED_JOB, 50, "17 0 * * *");
	w.s.spec.timeout_ns = 5 * S;
	run(1);
	time_set(400 * NS_PER_DAY);
	run(2);
	CHECK_INT(w.s.run.state, RUN_ACTIVE);
	time_set(2000 * S);
	run(15);
	CHECK_INT(w.s.run.state, RUN_FAILED);
	CHECK(str_contains(w.s.run.error, LABEL_RUN_TIMEOUT));
}

/* A second passes. No minute has a second run, and no run has a task beside one of another. */
static void run_checked(int64_t *last_minute)
{
	int64_t iteration = w.s.iteration, oldest = INT64_MAX, newest = 0;

	run(1);
	if (w.s.iteration != iteration) {
		CHECK_INT(w.s.iteration, iteration + 1);
		CHECK(w.s.run.began.ns / NS_PER_MINUTE > *last_minute);
		*last_minute = w.s.run.began.ns / NS_PER_MINUTE;
	}
	EACH(t) if (is_live(t))
	{
		oldest = t->iteration < oldest ? t->iteration : oldest;
		newest = t->iteration > newest ? t->iteration : newest;
	}
	CHECK(newest <= oldest);
}

TEST(whatever_happens_scheduled_runs_neither_repeat_nor_overlap_nor_stop)
{
	static const char *const templates[] = { "one", "two", "bad", "late", "huge" };

	for (uint64_t seed = 1; seed <= 60; seed++) {
		int64_t last_minute = 0, iteration;

		begin_scheduled(seed % 3 ? MODE_REPLICATED_JOB : MODE_GLOBAL_JOB, 3, "* * * * *");
		w.seed = seed;
		roll(0);
		for (int i = 0; i < 600; i++) {
			struct rollout_node *n = &w.nodes[roll(NODES)];
			uint64_t event = roll(100);

			n->lost ^= event == 0;
			n->drained ^= event == 1;
			w.changed |= event < 5; /* also a new leader, which plans again */
			if (event == 5)
				deploy(templates[roll(5)]);
			if (event == 6)
				time_set(w.now + ((int64_t)roll(300) - 100) * S);
			run_checked(&last_minute);
		}
		for (int i = 0; i < NODES; i++)
			w.nodes[i].lost = w.nodes[i].drained = false;
		deploy("one");
		run(400);
		run((int)(90 - w.now / S % 60));
		iteration = w.s.iteration;
		w.launches = 0;
		run(120);
		CHECK_INT(w.s.iteration, iteration + 2);
		CHECK_INT(w.launches, 6);
		CHECK_INT(w.s.run.state, RUN_SUCCEEDED);
	}
}

/* --- rebalancing --- */

static void node_opens(int i)
{
	w.nodes[i].drained = false;
	w.opened = w.now;
	w.changed = true;
	w.fewest_serving = serving();
	w.most_live = w.launches = 0;
}

/* All replicas run on the first `open` nodes. */
static void begin_crowded(int replicas, bool start_first, int open)
{
	begin(MODE_REPLICATED, 0, start_first);
	for (int i = open; i < NODES; i++)
		w.nodes[i].drained = true;
	w.spreads = w.changed = true;
	w.s.spec.replicas = replicas;
	run(5);
}

static int unevenness(void)
{
	int most = 0, least = INT32_MAX;

	for (int i = 0; i < NODES; i++) {
		int n = tasks_on(&w.nodes[i], -1);

		most = n > most ? n : most;
		least = n < least && !w.nodes[i].drained ? n : least;
	}
	return most - least;
}

TEST(a_crowded_service_spreads_with_the_fewest_moves_and_one_at_a_time)
{
	for (int seed = 0; seed < 40; seed++) {
		int replicas = 1 + seed / 4, start_first = seed % 2, open = 1 + seed / 2 % 2,
		    moves = 0;

		begin_crowded(replicas, start_first, open);
		node_opens(open);
		run(29);
		CHECK_INT(w.launches, 0);
		run(120);
		moves = replicas / (open + 1);
		CHECK_INT(w.launches, moves);
		CHECK(unevenness() <= 1);
		CHECK_INT(w.fewest_serving, replicas - (moves && !start_first));
		CHECK_INT(w.most_live, replicas + (moves && start_first));
		CHECK_INT(w.due, 0);
	}
}

TEST(wherever_placement_puts_them_no_slot_moves_twice_for_one_node)
{
	for (uint64_t seed = 1; seed <= 100; seed++) {
		int replicas = 2 + (int)(seed % 7);

		begin_crowded(replicas, seed % 2, 1);
		w.seed = seed;
		w.erratic = true;
		node_opens(1);
		node_opens(2);
		for (int i = 0; i < 300; i++) {
			w.changed = true;
			run(1);
		}
		CHECK(w.launches <= replicas && w.fewest_serving >= replicas - 1 + (int)(seed % 2));
		CHECK_INT(serving(), replicas);
	}
}

TEST(tasks_with_local_data_and_paused_updates_stay)
{
	begin_crowded(4, true, 1);
	EACH(t) t->anchored = true;
	node_opens(1);
	run(100);
	CHECK_INT(w.launches, 0);

	begin_crowded(4, true, 1);
	deploy("bad");
	run(20);
	node_opens(1);
	run(100);
	CHECK_INT(w.launches, 0);
}

TEST(a_node_on_which_a_task_fails_is_not_tried_again)
{
	begin_crowded(4, true, 1);
	w.broken = &w.nodes[1];
	node_opens(1);
	run(300);
	CHECK_INT(w.launches, 1);
	CHECK_INT(w.fewest_serving, 4);
}
