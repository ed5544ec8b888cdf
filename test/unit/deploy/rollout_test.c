/* Seeded releases roll out over a model of the planner. The driver forgets all but its record at
 * random moments, as its successor would. */
#include "unit/test.h"

#include "deploy/rollout.h"

#define SERVICES   6
#define ROUNDS     300
#define TICK_MS    1000
#define TIMEOUT_MS 20000
#define HOST       "Labels/triton.http.host"

enum fate { WORKS, CRASHES, HANGS };

struct world {
	struct arena *a;
	struct json *services; /* as the API shows them */
	struct rollout r;
	enum fate fate[SERVICES];
	int64_t ready_ms[SERVICES]; /* when the spec that was sent last runs */
	int sent[SERVICES];
	bool has_failed;
};

static int number_of(const char *name)
{
	return name[strlen("p_s")] - '0';
}

static struct json *spec_draw(struct arena *a, int i, const char *image, bool has_host)
{
	struct strs after = { 0 };
	struct json *spec;

	for (int k = 0; k < i; k++)
		if (test_rand() % 3 == 0)
			strs_add(a, &after, arena_printf(a, "p_s%d", k));
	spec = json_make(
		a,
		"{'Name':'p_s%d','Labels':{'%s':'p','%s':'s%d','deploy.triton.after':'%s',"
		"'triton.http.port':'80'},'TaskTemplate':{'ContainerSpec':{'Image':'%s'}}}",
		i, STACK_LABEL, LABEL_DEPLOY_SERVICE, i, arena_cstr(a, strs_join(a, &after, ',')),
		image);
	json_put(a, spec, has_host ? HOST : "Labels/triton.http.port",
	         has_host ? json_string(a, "site.example.com") : NULL);
	return spec;
}

static void service_set(struct world *w, const struct json *spec, const char *state)
{
	const char *name = json_text(spec, "Name");
	bool runs = strcmp(state, "running") == 0, fails = strcmp(state, "failed") == 0;
	struct json *service = json_make(
		w->a,
		"{'Version':{'Index':%d},'ServiceStatus':{'RunningTasks':%d,'DesiredTasks':1},"
		"'Progress':{'state':'%s','settled':%s,'failed':%s,'message':'a: b'},"
		"'Tasks':[{'DesiredState':'running','Status':{'State':'%s'}}]}",
		1 + w->sent[number_of(name)], runs, state, JSON_BOOL_ARG(runs || fails),
		JSON_BOOL_ARG(fails), state);

	json_set(w->a, service, "Spec", spec);
	json_set(w->a, w->services, name, service);
}

static void world_draw(struct world *w)
{
	int old_site = (int)(test_rand() % SERVICES), new_site = (int)(test_rand() % SERVICES);
	struct json *goal = json_make(w->a, "{}");
	struct plan plan;

	w->services = json_make(w->a, "{}");
	for (int i = 0; i < SERVICES; i++) {
		struct json *spec =
			spec_draw(w->a, i, test_rand() % 2 ? "old" : "new", i == new_site);

		if (i == old_site || test_rand() % 4)
			service_set(w, spec_draw(w->a, i, "old", i == old_site), "running");
		if (i == new_site || test_rand() % 4)
			json_set(w->a, goal, json_text(spec, "Name"), spec);
		w->fate[i] = test_rand() % 12 ? WORKS : test_rand() % 2 ? CRASHES : HANGS;
	}
	plan = release_plan(w->a, &(struct stack){ .services = w->services }, goal, false);
	w->r = (struct rollout){ w->a, goal, steps_make(w->a, &plan, true),
		                 .timeout_ms = TIMEOUT_MS, .now_ms = 1 };
}

static bool is_ready(const struct world *w, const char *name)
{
	return json_is(json_member(w->services, name), "Progress/state", "running");
}

static void planner_tick(struct world *w)
{
	JSON_EACH (service, json_copy(w->a, w->services)) {
		int i = number_of(service->name);

		if (w->sent[i] && w->fate[i] != HANGS && w->r.now_ms >= w->ready_ms[i])
			service_set(w, json_at(service, "Spec"),
			            w->fate[i] == WORKS ? "running" : "failed");
	}
}

static void sending_check(const struct world *w, const struct operation_step *s,
                          const struct json *spec)
{
	bool has_successor = false;

	CHECK(!w->has_failed);
	JSON_EACH (other, w->r.specs) {
		if (!s->is_last && spec_depends_on(spec, other->name) &&
		    w->sent[number_of(other->name)])
			CHECK(is_ready(w, other->name));
		has_successor |=
			json_has(other, HOST) &&
			json_has(json_member(w->services, other->name), "Spec/" HOST) &&
			(is_ready(w, other->name) || s->action == ACTION_REMOVE || s->is_last);
	}
	if (json_has(json_member(w->services, s->service.p), "Spec/" HOST) && !json_has(spec, HOST))
		CHECK(has_successor);
}

/* Returns false if the driver dies before it has recorded that the spec is sent. */
static bool step_begin(struct world *w, struct operation_step *s)
{
	const struct json *service = json_member(w->services, s->service.p);
	struct json *spec = json_copy(w->a, json_member(w->r.specs, s->service.p));
	bool is_resumed = s->state == STEP_SENDING;
	int i = number_of(s->service.p);

	if (spec && service)
		spec_keep(w->a, spec, json_at(service, "Spec"), s->keeps_routes, s->keeps_networks);
	if (!is_resumed && rollout_skips(&w->r, s, service)) {
		s->state = STEP_DONE;
		return true;
	}
	if ((is_resumed || rollout_prepare(s, spec, service, false)) && test_rand() % 8 == 0)
		return false;
	if (s->is_sent && !(is_resumed && step_has_arrived(&w->r, s, spec, service))) {
		sending_check(w, s, spec);
		CHECK(++w->sent[i] <= 1 + s->is_last);
		w->ready_ms[i] = w->r.now_ms + TICK_MS * (int64_t)(1 + test_rand() % 5);
		if (spec)
			service_set(w, spec, "pending");
		else
			json_set(w->a, w->services, s->service.p, NULL);
		if (test_rand() % 8 == 0)
			return false;
	}
	rollout_watch(&w->r, s);
	return true;
}

/* Returns whether there is more to do. */
static bool driver_tick(struct world *w)
{
	struct operation_step *s, *first = w->r.steps.v, *end = first + w->r.steps.n;
	bool awaits = false, is_resumed = false;

	for (s = first; s < end; s++) {
		is_resumed |= s->state == STEP_SENDING;
		if (rollout_awaits(&w->r, s))
			rollout_conclude(s, rollout_observe(&w->r, s, w->services));
	}
	w->has_failed = rollout_has_failed(&w->r) && !is_resumed;
	while ((s = rollout_next(&w->r, w->services)))
		if (!step_begin(w, s)) {
			w->r.clocks = arena_new_n(w->a, struct step_clock, w->r.steps.n);
			return true;
		}
	for (s = first; s < end; s++)
		awaits |= rollout_awaits(&w->r, s);
	return awaits;
}

TEST(rollout_keeps_its_order_sends_each_spec_once_and_ends)
{
	int failures = 0, hand_overs = 0;

	for (int round = 0; round < ROUNDS; round++) {
		auto_arena a = ARENA_INIT;
		struct world w = { .a = &a };
		bool has_cause = false;

		world_draw(&w);
		w.r.clocks = arena_new_n(&a, struct step_clock, w.r.steps.n);
		for (; driver_tick(&w); planner_tick(&w))
			REQUIRE((w.r.now_ms += TICK_MS) < 20 * TIMEOUT_MS);
		JSON_EACH (spec, w.r.specs)
			has_cause |= w.sent[number_of(spec->name)] &&
			             w.fate[number_of(spec->name)] != WORKS;
		CHECK_INT(rollout_has_failed(&w.r), has_cause);
		failures += has_cause;
		hand_overs += w.r.steps.v[w.r.steps.n - 1].is_last;
		if (!has_cause)
			CHECK(!release_plan(&a, &(struct stack){ .services = w.services },
			                    w.r.specs, false)
			               .changes);
	}
	CHECK(failures > ROUNDS / 20 && failures < ROUNDS / 2 && hand_overs > ROUNDS / 4);
}

TEST(rollout_removes_a_renamed_writer_only_when_its_successor_can_start)
{
	auto_arena a = ARENA_INIT;
	struct world w = { &a, .services = json_make(&a, "{}") };
	struct json *goal = json_make(&a, "{}"), *specs[3];
	struct strs order = { 0 };
	struct operation_step *s;
	struct plan plan;

	for (int i = 0; i < 3; i++) {
		specs[i] = spec_draw(&a, i, "new", false);
		json_put(&a, specs[i], SPEC_AFTER, json_string(&a, i == 2 ? "p_s0" : ""));
		if (i)
			json_put(&a, specs[i], CONTAINER "Mounts",
			         json_make(&a, "[{'Type':'volume','Source':'data'}]"));
		if (i != 1)
			json_set(&a, goal, json_text(specs[i], "Name"), specs[i]);
	}
	service_set(&w, specs[1], "running");
	plan = release_plan(&a, &(struct stack){ .services = w.services }, goal, false);
	w.r = (struct rollout){ &a, goal, .steps = steps_make(&a, &plan, true) };
	s = rollout_next(&w.r, w.services);
	s->state = STEP_BEGUN;
	CHECK(!rollout_next(&w.r, w.services));
	for (; s; s = rollout_next(&w.r, w.services)) {
		strs_add(&a, &order, s->name);
		s->state = STEP_DONE;
	}
	CHECK_STR(strs_join(&a, &order, ' '), "s0 s1 s2");
}

/* Returns when a server that does not listen yet is given up. It prints until `busy_ms`. */
static int64_t patience_ms(int64_t busy_ms)
{
	auto_arena a = ARENA_INIT;
	struct world w = { &a, .services = json_make(&a, "{}") };
	struct json *spec = spec_draw(&a, 0, "new", true), *goal = json_make(&a, "{}");
	struct operation_step s = { STR("p_s0"), STR("s0"), ACTION_CREATE, .state = STEP_BEGUN };
	struct step_clock clock = { 0 };
	struct rollout r = { &a, goal, { &s, 1 }, &clock, .timeout_ms = TIMEOUT_MS };
	struct json *service;

	json_set(&a, goal, "p_s0", spec);
	service_set(&w, spec, "starting");
	service = json_member(w.services, "p_s0");
	json_put(&a, json_first(json_at(service, "Tasks")), "Status/PortClosed",
	         json_make(&a, "true"));
	for (r.now_ms = TICK_MS; rollout_observe(&r, &s, w.services).kind == VERDICT_WAIT;
	     r.now_ms += TICK_MS)
		if (rollout_wants_activity(&r, &s, service))
			rollout_note_activity(&r, &s,
			                      (uint64_t)(r.now_ms < busy_ms ? r.now_ms : busy_ms));
	return r.now_ms;
}

TEST(rollout_gives_more_time_to_a_service_that_still_prints_up_to_its_cap)
{
	CHECK_INT(patience_ms(0) / TIMEOUT_MS, 1);
	CHECK_INT(patience_ms(5 * TIMEOUT_MS) / TIMEOUT_MS, 6);
	CHECK_INT((patience_ms(INT64_MAX) + TIMEOUT_MS / 2) / TIMEOUT_MS,
	          ROLLOUT_PATIENCE_MS / TIMEOUT_MS + 1);
}

static struct json *shop_of(struct arena *a, const char *volume)
{
	return json_make(a,
	                 "{'p_s0':{'Name':'p_s0','Labels':{'deploy.triton.service':'db'},"
	                 "'TaskTemplate':{'ContainerSpec':{'Mounts':["
	                 "{'Type':'volume','Source':'%s','Target':'/data'}]}}},"
	                 "'p_s1':{'Name':'p_s1','Mode':{'ReplicatedJob':{'TotalCompletions':1}},"
	                 "'Labels':{'deploy.triton.for':'1','deploy.triton.after':'p_s0'}}}",
	                 volume);
}

TEST(plan_runs_an_unchanged_migration_on_another_volume)
{
	auto_arena a = ARENA_INIT;
	struct world w = { .a = &a, .services = json_make(&a, "{}") };
	const struct stack stack = { .services = w.services };
	struct step job;

	JSON_EACH (spec, shop_of(&a, "old"))
		service_set(&w, spec, "running");
	CHECK(!release_plan(&a, &stack, shop_of(&a, "old"), false).changes);
	job = release_plan(&a, &stack, shop_of(&a, "new"), false).steps.v[1];
	CHECK_INT(job.action, ACTION_RUN);
	CHECK_STR(str_of(step_changes_text(&a, &job)), "db gets other data");
	json_set(&a, w.services, "p_s0", NULL);
	CHECK_INT(release_plan(&a, &stack, shop_of(&a, "old"), false).steps.v[1].action,
	          ACTION_RUN);
}

TEST(plan_snapshots_the_volume_that_only_the_present_release_mounts)
{
	auto_arena a = ARENA_INIT;
	struct world w = { .a = &a, .services = json_make(&a, "{}") };
	const struct stack stack = { .services = w.services,
		                     .volumes = json_make(&a, "[{'Name':'old'},{'Name':'new'}]") };
	struct plan plan;

	JSON_EACH (spec, shop_of(&a, "old"))
		service_set(&w, spec, "running");
	plan = release_plan(&a, &stack, shop_of(&a, "new"), false);
	CHECK_STR(strs_join(&a, &plan.snapshots, ' '), "new old");
}

TEST(release_that_is_too_large_or_of_another_project_is_refused)
{
	auto_arena a = ARENA_INIT;
	struct json *release = json_make(&a, "{}");
	struct err e;

	json_set(&a, release, "p_s0", spec_draw(&a, 0, "new", false));
	CHECK_OK(release_validate(release, "p", &e), e);
	CHECK_ERR(release_validate(release, "q", &e), e, "not the spec of one service of q");
	CHECK_ERR(release_validate(json_make(&a, "[]"), "p", &e), e, "is an object");
	for (int i = 0; i < OPERATION_SERVICES_MAX; i++)
		json_set(&a, release, arena_printf(&a, "p_%d", i).p, json_make(&a, "{}"));
	CHECK_ERR(release_validate(release, "p", &e), e, "at most 500 services");
}

/* A driver has noted that it sends the old spec, and has died before it did. */
TEST(the_planners_rollback_is_not_taken_for_the_way_back)
{
	auto_arena a = ARENA_INIT;
	const struct rollout back = { .a = &a, .is_undo = true }, forward = { .a = &a };
	const struct operation_step s = { .action = ACTION_UPDATE, .version = 4 };
	struct json *old = spec_draw(&a, 0, "old", false), *new = spec_draw(&a, 0, "new", false);
	struct json *service = json_make(
		&a, "{'Version':{'Index':5},'UpdateStatus':{'State':'rollback_completed'}}");

	json_set(&a, service, "Spec", old);
	CHECK(!step_has_arrived(&back, &s, old, service));
	CHECK(step_has_arrived(&forward, &s, new, service));
	json_set(&a, service, "Spec", new);
	CHECK(step_has_arrived(&back, &s, old, service));
	json_set(&a, service, "Spec", old);
	json_set(&a, service, "UpdateStatus", NULL);
	CHECK(step_has_arrived(&back, &s, old, service));
}
