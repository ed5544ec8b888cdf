/* See year.h. */
#include "sim/year.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "os/fd.h"
#include "store/commands.h"
#include "store/db.h"
#include "store/event_trim.h"
#include "store/view_records.h"
#include "unit/cluster/simdisk.h"
#include "unit/store/authored.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define EPOCH_MS      INT64_C(1800000000000)
#define CHILD_SECONDS 120

struct year year;

static struct {
	uint64_t seed;
	const char *way; /* the name of this run */
	int trace;       /* 2: refusals too; 3: copies too */
	struct simdisk history, chance;
	struct str directory; /* of the state */
	struct db db;
	int64_t event_leeway;
	int64_t revision;
	struct str context; /* of a copy, for its messages */
	bool silent;
} self;

/* This replaces libc's, because the scheduler's code reads the clocks by itself. */
int clock_gettime(clockid_t id, struct timespec *t)
{
	int64_t ms = year.now_ms + (id == CLOCK_REALTIME ? EPOCH_MS + year.clock_error_ms : 0);

	if (!year.now_ms)
		return (int)syscall(SYS_clock_gettime, id, t);
	*t = (struct timespec){ ms / 1000, ms % 1000 * NS_PER_MS };
	return 0;
}

static uint64_t draw(void *random)
{
	return sim_random(random);
}

int year_roll(int n)
{
	return (int)(draw(&self.history) % (uint64_t)n);
}

int year_chance(int n)
{
	return (int)(draw(&self.chance) % (uint64_t)n);
}

void year_trace(const char *fmt, ...)
{
	va_list ap;

	if (self.trace < (self.context.n ? 3 : 1))
		return;
	printf("%5lld %s", (long long)year.now_ms / 1000, self.context.n ? "| " : "");
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\n");
}

void year_fail(const char *fmt, ...)
{
	bool had_failed = year.failed;
	va_list ap;

	year.failed = true;
	if (had_failed || self.silent)
		return;
	printf("# seed %llu, %s, at %lld s: %.*s", (unsigned long long)self.seed, self.way,
	       (long long)year.now_ms / 1000, STR_ARG(self.context));
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\n");
}

bool told(bool accepted)
{
	if (!accepted)
		year_trace("  refused: %s", year.e.msg);
	return accepted;
}

/* --- the state --- */

static void must(int rc)
{
	if (rc >= 0)
		return;
	year.failed = self.silent = false;
	year_fail("%s", year.e.msg);
	exit(1);
}

bool year_send_payload(const struct host *from, struct str account, int cmd, struct str payload)
{
	int64_t events = 0;
	struct txn t;
	struct command_env env = {
		.t = &t,
		.a = &year.tick,
		.account = account,
		.operator_ = str_is(account, OPERATOR_ACCOUNT),
		.from_node = true,
		.node = from ? from->id : STR("leader"),
		.server = from ? from - year.hosts + 1 : 0,
		.revision = self.revision + 1,
		.now_ns = clock_wall_ns(),
		.operation_of = year.operation_of,
		.event_n = &events,
		.random = draw,
		.random_ctx = &self.chance,
	};

	must(txn_begin(&t, &self.db, &year.e));
	if (command_run(&env, cmd, payload_authored(&year.tick, cmd, payload), &year.result,
	                &year.e)) {
		txn_abort(&t);
		if (self.trace > 1)
			year_trace("    %s is refused: %s", command_name(cmd), year.e.msg);
		return false;
	}
	if (events)
		must(event_trim(&env, &self.event_leeway, &year.e));
	must(txn_commit(&t, (uint64_t)++self.revision, 1, &year.e));
	coverage_count_command(cmd);
	return true;
}

bool year_send(const struct host *from, const char *account, int cmd, const struct field *f,
               const void *in)
{
	return year_send_payload(from, str_of(account), cmd, rec_encode_arena(&year.tick, f, in));
}

int64_t year_revision(void)
{
	return self.revision;
}

void year_result(const struct field *f, void *out)
{
	must(rec_decode(&year.tick, year.result, f, out, &year.e));
}

void year_list(const char *prefix, const struct field *f, size_t size, void *list)
{
	auto_view t = { 0 };

	memset(list, 0, sizeof(struct field_list));
	must(view_begin(year.view, &t, &year.e));
	must(view_list(&t, &year.tick, str_of(prefix), f, size, list, &year.e));
}

struct pairs year_scan(struct str prefix)
{
	struct arena *a = &year.tick;
	struct pairs all = { 0 };
	auto_view t = { 0 };

	must(view_begin(year.view, &t, &year.e));
	auto_records s = view_keys(&t, prefix, &year.e);

	must(-s.failed);
	while (view_keys_next(&s))
		pairs_add(a, &all, arena_str(a, s.name), arena_str(a, s.val));
	return all;
}

void year_get(struct arena *a, struct str key, const struct field *f, void *out)
{
	auto_view t = { 0 };

	must(view_begin(year.view, &t, &year.e));
	must(view_get(&t, a, key, f, out, &year.e));
}

struct container container_with(struct str id)
{
	struct container c = { 0 };
	struct str account = STR(OWNER);
	auto_view t = { 0 };

	must(view_begin(year.view, &t, &year.e));
	if (id.n)
		must(view_get_raw(&t, &year.tick, key_make(&year.tick, KEY_CONTAINER_OWNER, id),
		                  &account, &year.e));
	must(view_get(&t, &year.tick, key_make(&year.tick, KEY_CONTAINER, account, id),
	              container_fields, &c, &year.e));
	return c;
}

struct volume volume_named(struct str name)
{
	struct volume v = { 0 };

	year_get(&year.tick, key_make(&year.tick, KEY_VOLUME, STR(OWNER), name), volume_fields, &v);
	return v;
}

struct node node_of(const struct host *h)
{
	struct node n = { 0 };

	year_get(&year.tick, key_make(&year.tick, KEY_NODE, h->id), node_fields, &n);
	return n;
}

struct host *host_named(struct str id_or_name)
{
	EACH_HOST (h) {
		if (str_eq(h->id, id_or_name) || str_eq(h->name, id_or_name))
			return h;
	}
	return NULL;
}

struct host *home_of(struct str volume)
{
	return host_named(volume_named(volume).node);
}

static void state_open(void)
{
	char boot[64];

	mkdir(self.directory.p, 0700);
	must(db_boot_id(boot, &year.e));
	must(db_open(&self.db, self.directory.p, boot, &year.e));
	must(db_ready(&self.db, &year.e));
	year.view = view_open(self.directory.p, 0, &year.e);
	must(year.view ? 0 : -1);
}

/* --- copies --- */

static void file_copy(struct str from, struct str to, const char *name)
{
	const char *source = arena_printf(&year.tick, "%s/db/%s", from.p, name).p;
	const char *target = arena_printf(&year.tick, "%s/db/%s", to.p, name).p;
	auto_fd in = open(source, O_RDONLY | O_CLOEXEC);
	auto_fd out = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	ssize_t n;

	while ((n = sendfile(out, in, NULL, 1 << 30)) > 0)
		;
	must(n < 0 ? err_sys(&year.e, "copy %s", source) : 0);
}

/* LMDB forbids a child to use its parent's environment, even to close it. */
static void state_copy(void)
{
	struct str original = self.directory;

	self.directory = arena_printf(&year.lasting, "%s/copy", original.p);
	mkdir(self.directory.p, 0700);
	mkdir(arena_printf(&year.tick, "%s/db", self.directory.p).p, 0700);
	file_copy(original, self.directory, "data.mdb");
	file_copy(original, self.directory, "ready");
	state_open();
}

static bool passes_in_child(copy_check *check, const void *argument)
{
	int status;
	pid_t pid;

	fflush(stdout);
	pid = fork();
	must(pid < 0 ? err_sys(&year.e, "fork") : 0);
	if (pid == 0) {
		alarm(CHILD_SECONDS);
		check(argument);
		fflush(stdout);
		_exit(year.failed);
	}
	must(waitpid(pid, &status, 0) < 0 ? err_sys(&year.e, "waitpid") : 0);
	if (!WIFEXITED(status) || WEXITSTATUS(status) > 1)
		must(err_set(&year.e, 0, "a child process has crashed or hung"));
	return status == 0;
}

struct copy {
	struct str what;
	bool silent;
	copy_check *check;
	const void *argument;
};

static void copy_run(const void *argument)
{
	const struct copy *copy = argument;

	self.context = arena_printf(&year.lasting, "%.*s%.*s: ", STR_ARG(self.context),
	                            STR_ARG(copy->what));
	self.silent |= copy->silent;
	year_trace("--- %s", self.context.p);
	state_copy();
	copy->check(copy->argument);
}

void year_check_copy(struct str what, copy_check *check, const void *argument)
{
	if (!year.failed)
		year.failed =
			!passes_in_child(copy_run, &(struct copy){ what, false, check, argument });
}

bool year_try_copy(copy_check *check, const void *argument)
{
	return passes_in_child(copy_run, &(struct copy){ STR("a trial"), true, check, argument });
}

/* --- time --- */

void year_tick_within_request(void)
{
	int64_t before = self.revision;

	year.now_ms += TICK_MS;
	hosts_work();
	transfers_work();
	leader_work();
	if (self.revision != before)
		check_tasks();
}

void year_tick(void)
{
	arena_reset(&year.tick, 1 << 20);
	year_tick_within_request();
}

void year_wait(int ticks)
{
	for (; ticks > 0 && !year.failed; ticks--)
		year_tick();
}

/* --- a run --- */

/* Some machines stay off, and drains stay as they are, so that there is something to explain. */
static void faults_end(void)
{
	year_trace("the faults end");
	year.clock_error_ms = 0;
	EACH_HOST (h) {
		h->cut = h->disk_full = false;
		h->mend_ms = year_roll(2) ? year.now_ms : 0;
	}
}

static void step_begin(int step)
{
	sim_init(&self.history, self.seed << 8 | (uint64_t)step);
	EACH_APP (app) {
		if (step == 0 || year_roll(3) == 0)
			data_request(app, step);
	}
}

static void look_at_status(void)
{
	if (year.replay)
		return;
	check_promises();
	if (year_roll(6) == 0)
		check_remedies();
}

static void history_play(void)
{
	int pace = 4 << year_roll(4), steps = 2 + year_roll(STEPS_MAX - 1);

	step_begin(0);
	year_wait(year_roll(4) ? 15 : 0);
	for (int step = 1; step <= steps && !year.failed; step++) {
		step_begin(step);
		year_wait(year_roll(pace));
		history_step();
		if (year_roll(4) == 0) {
			year_wait(year_roll(pace));
			look_at_status();
		}
	}
	sim_init(&self.history, self.seed << 8 | (STEPS_MAX + 1));
}

static void world_begin(const char *way)
{
	self.way = way;
	self.directory = arena_printf(&year.lasting, "%s/%s", self.directory.p, way);
	year_trace("=== %s", way);
	sim_init(&self.history, self.seed);
	sim_init(&self.chance, ~self.seed);
	state_open();
	year.now_ms = TICK_MS;
}

static void history_run(const char *way)
{
	world_begin(way);
	chores_begin();
	apps_create();
	history_play();
	faults_end();
}

struct run {
	bool without_sleep;
	struct outcome *outcome; /* in shared memory */
};

static void run(const void *argument)
{
	const struct run *r = argument;

	year.replay = year.without_sleep = r->without_sleep;
	history_run(r->without_sleep ? "without sleep" : "as tasks");
	check_recovery();
	*r->outcome = data_outcome();
	if (r->without_sleep)
		return;
	check_compose_project();
	check_projects();
	check_operations();
	check_promises();
	if (self.seed % 4 == 1)
		check_suspension();
	if (self.seed % 4 == 2)
		check_reruns();
	if (self.seed % 4 == 3)
		check_failovers();
	if (self.seed % 4 == 0)
		check_rebalancing();
	if (self.seed % 8 == 5)
		check_groups();
	if (self.seed % 32 == 3)
		check_shares();
	check_scaling();
	check_removal();
}

static bool passes_with_and_without_sleep(void)
{
	struct outcome *outcomes = mmap(NULL, 2 * sizeof *outcomes, PROT_READ | PROT_WRITE,
	                                MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (!passes_in_child(run, &(struct run){ false, &outcomes[0] }))
		return false;
	if (!outcomes[0].acknowledged) /* no service that sleeps has written anything */
		return true;
	if (!passes_in_child(run, &(struct run){ true, &outcomes[1] }))
		return false;
	check_same_data(outcomes[0], outcomes[1]);
	return !year.failed;
}

static void replay_as_tasks(const void *unused)
{
	(void)unused;
	history_run("as tasks without options");
	check_recovery();
	lose_home_for_good();
}

static void replay_as_containers(const void *unused)
{
	(void)unused;
	year.plain = true;
	history_run(year.without_options ? "as containers without options" : "as containers");
	check_compose_recovery();
	lose_home_for_good();
	check_compose_recovery();
}

static bool replays_pass(void)
{
	year.replay = true;
	year.without_options = self.seed % 2;
	year.deployed = self.seed % 3 == 1;
	return passes_in_child(replay_as_containers, NULL) &&
	       (!year.without_options || passes_in_child(replay_as_tasks, NULL));
}

static void run_with_tenants(const void *unused)
{
	(void)unused;
	world_begin("with tenants");
	check_neighbours();
}

static void run_with_full_disk(const void *unused)
{
	(void)unused;
	world_begin("with a full disk");
	check_disks();
}

static void run_with_operations(const void *unused)
{
	(void)unused;
	world_begin("with operations");
	check_deploys();
}

bool year_run_seed(uint64_t seed)
{
	arena_keep_blocks(true);
	self.seed = seed;
	self.way = "between its runs";
	self.trace = (int)strtol(getenv("TRACE") ?: "0", NULL, 10);
	self.directory =
		arena_printf(&year.lasting, "%s/%llu", getenv("SIM_DIR"), (unsigned long long)seed);
	mkdir(self.directory.p, 0700);
	if (seed % 4 == 3 && !passes_in_child(run_with_tenants, NULL))
		return false;
	if (seed % 8 == 1 && !passes_in_child(run_with_full_disk, NULL))
		return false;
	if (seed % 6 == 3 && !passes_in_child(run_with_operations, NULL))
		return false;
	return passes_with_and_without_sleep() && replays_pass();
}
