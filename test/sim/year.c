/* See year.h. */
#include "sim/year.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "store/commands.h"
#include "store/db.h"
#include "unit/cluster/simdisk.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EPOCH_MS INT64_C(1800000000000)

struct year year;

static struct {
	uint64_t seed;
	int trace; /* 2: refusals too */
	struct simdisk random;
	struct db db;
	int64_t revision;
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
	return (int)(draw(&self.random) % (uint64_t)n);
}

void year_trace(const char *fmt, ...)
{
	va_list ap;

	if (!self.trace)
		return;
	printf("%5lld ", (long long)year.now_ms / 1000);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\n");
}

void year_fail(const char *fmt, ...)
{
	va_list ap;

	if (year.failed)
		return;
	year.failed = true;
	printf("# seed %llu at %lld s: ", (unsigned long long)self.seed,
	       (long long)year.now_ms / 1000);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	printf("\n");
}

/* --- the state --- */

static void must(int rc)
{
	if (rc >= 0)
		return;
	year_fail("%s", year.e.msg);
	exit(1);
}

bool year_send(const struct host *from, const char *account, int cmd, const struct field *f,
               const void *in)
{
	int64_t events = 0;
	struct txn t;
	struct command_env env = {
		.t = &t,
		.a = &year.tick,
		.account = str_of(account),
		.operator_ = strcmp(account, OWNER) != 0,
		.from_node = true,
		.node = from ? from->id : STR("leader"),
		.server = from ? from - year.hosts + 1 : 0,
		.revision = self.revision + 1,
		.now_ns = clock_wall_ns(),
		.event_n = &events,
		.random = draw,
		.random_ctx = &self.random,
	};

	must(txn_begin(&t, &self.db, &year.e));
	if (command_run(&env, cmd, rec_encode_arena(&year.tick, f, in), &year.result, &year.e)) {
		txn_abort(&t);
		if (self.trace > 1)
			year_trace("    command %d is refused: %s", cmd, year.e.msg);
		return false;
	}
	must(txn_commit(&t, (uint64_t)++self.revision, 1, &year.e));
	return true;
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
	struct view_scan s;
	struct str key, val;

	must(view_begin(year.view, &t, &year.e));
	must(view_scan(&t, &s, prefix, &year.e));
	while (view_next(&s, &key, &val))
		pairs_add(a, &all, arena_str(a, str_drop(key, prefix.n)), arena_str(a, val));
	view_scan_end(&s);
	return all;
}

struct service service_of(const struct app *app)
{
	struct services all;

	READ_ALL(KEY_SERVICE, service, all);
	EACH_IN (s, all) {
		if (str_eq(s->spec.name, app->name))
			return *s;
	}
	return (struct service){ 0 };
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
	struct volume_list all;

	READ_ALL(KEY_VOLUME, volume, all);
	EACH_IN (v, all) {
		if (str_eq(v->name, volume))
			return host_named(v->node);
	}
	return NULL;
}

static void state_open(void)
{
	const char *dir = arena_printf(&year.lasting, "%s/%llu", getenv("SIM_DIR"),
	                               (unsigned long long)self.seed)
	                          .p;
	char boot[64];

	mkdir(dir, 0700);
	must(db_boot_id(boot, &year.e));
	must(db_open(&self.db, dir, boot, &year.e));
	must(db_ready(&self.db, &year.e));
	year.view = view_open(dir, 0, &year.e);
	must(year.view ? 0 : -1);
}

/* --- a run --- */

void year_tick(void)
{
	int64_t before = self.revision;

	arena_release(&year.tick);
	year.now_ms += TICK_MS;
	hosts_work();
	leader_work();
	if (self.revision != before)
		check_tasks();
}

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

bool year_run_seed(uint64_t seed)
{
	int pace;

	self.seed = seed;
	self.trace = (int)strtol(getenv("TRACE") ?: "0", NULL, 10);
	sim_init(&self.random, seed);
	state_open();
	year.now_ms = TICK_MS;
	events_begin();
	pace = 4 << year_roll(4);
	for (int events = 2 + year_roll(20); events && !year.failed; events--) {
		for (int ticks = year_roll(pace); ticks; ticks--)
			year_tick();
		event_happen();
	}
	faults_end();
	check_recovery();
	if (seed % 4 == 0)
		check_rebalancing();
	check_scaling();
	check_removal();
	return !year.failed;
}
