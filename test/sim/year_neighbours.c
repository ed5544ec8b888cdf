/* Tenants who behave badly within their limits: each container uses all the memory that it may, and
 * stopped ones pile up. Beside them are containers from before the switch, and an owner who
 * overcommits. Whatever they do:
 *
 * - A tenant's container is never the victim of a shortage, and a victim's account is told.
 * - A start is refused only if what runs, or is paid for, leaves no room on any node or within the
 *   account's limit. What ran before the switch always starts again.
 * - A bill has the time in which the machines were on, and nothing of the data center's own. */
#include "sim/year.h"

#include "api/handler.h"
#include "base/find.h"
#include "model/account/loss.h"
#include "model/backup/backup_schedule.h"
#include "model/command_list.h" /* for the payloads */
#include "model/container/oom.h"
#include "sched/eviction.h"
#include "sched/place.h"
#include "store/billing/bill.h"

#include <sys/param.h>

#define MIB          (INT64_C(1) << 20)
#define GIB          (INT64_C(1) << 30)
#define MEMORY_LIMIT (8 * GIB)
#define PAID_PACKAGE "t4-standard-512M" /* its stopped time has a price at first */
#define EARLY        "early"            /* has its containers from before the switch */
#define IMAGE_ID  \
	"sha256:" \
	"f000000000000000000000000000000000000000000000000000000000000000"
#define STEPS 60

static struct tenant {
	const char *login;
	int64_t running_s, existing_s; /* of its containers, while their machines were on */
	int64_t changes;               /* each may round a minute up or down */
} tenants[] = { { .login = "ann" }, { .login = "bob" }, { .login = "cat" } };
#define TENANT_COUNT (int)(sizeof tenants / sizeof *tenants)

static bool stopped_time_is_paid = true;
static int64_t counted_ms; /* the tenants' seconds are counted up to here */

static struct containers containers_all(void)
{
	struct containers all;

	READ_ALL(KEY_CONTAINER, container, all);
	return all;
}

static struct tenant *tenant_of(struct str login)
{
	for (struct tenant *t = tenants; t < tenants + TENANT_COUNT; t++)
		if (str_is(login, t->login))
			return t;
	return NULL;
}

/* --- reserved memory is there --- */

/* What the manual says that it reserves. */
static int64_t reservation_of(const struct container *c)
{
	bool paid = stopped_time_is_paid && str_is(c->resources.package, PAID_PACKAGE);

	if (str_is(c->account, OWNER))
		return 0;
	if (!tenant_of(c->account))
		return c->resources.memory / PLACE_ELASTIC;
	return c->want == WANT_RUNNING || container_is_running(c) || paid ? c->resources.memory : 0;
}

static bool has_room_for(const struct container *wanted)
{
	struct containers all = containers_all();
	int64_t left[HOSTS_MAX] = { 0 }, allowed = MEMORY_LIMIT - wanted->resources.memory;

	EACH_IN (c, all) {
		if (str_eq(c->id, wanted->id))
			continue;
		left[host_named(c->node) - year.hosts] -= reservation_of(c);
		allowed -= str_eq(c->account, wanted->account) ? reservation_of(c) : 0;
	}
	EACH_HOST (h) {
		if (year.host_memory + left[h - year.hosts] >= wanted->resources.memory)
			return allowed >= 0;
	}
	return false;
}

static void check_limits(void)
{
	struct containers all = containers_all();
	int64_t held[TENANT_COUNT] = { 0 };

	EACH_IN (c, all) {
		struct tenant *t = tenant_of(c->account);

		if (t && (held[t - tenants] += reservation_of(c)) > MEMORY_LIMIT)
			year_fail("%s has more memory than its limit", t->login);
	}
}

static void evict(const struct host *h, const struct container *c)
{
	const char *account = arena_cstr(&year.tick, c->account);
	const struct node_report r = { c->id,
		                       .exited = true,
		                       .gen = c->gen,
		                       .exit_code = 137,
		                       .oom_killed = true,
		                       .error = STR(OOM_NODE_WAS_SHORT),
		                       .finished.ns = clock_wall_ns() };
	struct losses listed;

	year_trace("  %s kills %.*s of %s", h->name.p, STR_ARG(c->name), account);
	if (tenant_of(c->account))
		return year_fail("%s loses a container that is within its package", account);
	year_send(h, account, CMD_NODE_REPORT, node_report_fields, &r);
	year_list(key_prefix(&year.tick, KEY_LOSS, c->account).p, loss_fields, sizeof *listed.v,
	          &listed);
	if (!FIND_BY(&listed, name, c->name))
		year_fail("%s is not told of a container that was killed", account);
}

/* Returns whether it has killed one. */
static bool end_shortage(const struct host *h)
{
	struct containers all = containers_all(), running = { 0 };
	LIST_OF(struct memory_user) users = { 0 };
	const struct memory_user *victim;
	int64_t used = 0;

	EACH_IN (c, all) {
		if (!str_eq(c->node, h->id) || !container_is_running(c))
			continue;
		ARENA_APPEND(&year.tick, &running, *c);
		ARENA_APPEND(&year.tick, &users, memory_user_of(c, c->resources.memory));
		used += c->resources.memory;
	}
	if (used <= year.host_memory || !running.v)
		return false;
	victim = eviction_choose_overcommitted(users.v, users.n, year.host_memory);
	if (victim)
		evict(h, &running.v[victim - users.v]);
	else
		year_fail("%s has promised more memory than it has", h->name.p);
	return !year.failed;
}

/* --- the bill has only what happened --- */

static void count_time(void)
{
	struct containers all = containers_all();
	int64_t seconds = (year.now_ms - counted_ms) / 1000;

	counted_ms = year.now_ms;
	EACH_IN (c, all) {
		struct tenant *t = tenant_of(c->account);

		if (t && !host_named(c->node)->off) {
			t->existing_s += seconds;
			t->running_s += container_is_running(c) ? seconds : 0;
		}
	}
}

static int64_t minutes_billed(const char *login, const char *kind)
{
	int64_t today = clock_wall_ns() / NS_PER_DAY, sum = 0;
	const struct bill_query q = { str_of(login), .period = month_of(today),
		                      .now_ns = clock_wall_ns() };
	auto_view t = { 0 };
	struct bill b = { 0 };

	if (view_begin(year.view, &t, &year.e) || bill_read(&t, &year.tick, &q, &b, &year.e))
		year_fail("a bill cannot be read: %s", year.e.msg);
	EACH_IN (line, b.lines) {
		sum += str_is(line->kind, kind) ? line->minutes : 0;
	}
	return sum;
}

static void check_minutes(const struct tenant *t, const char *kind, int64_t seconds)
{
	int64_t billed = minutes_billed(t->login, kind);

	if (billed > seconds / 60 + t->changes || billed < seconds / 60 - t->changes)
		year_fail("%s is billed %d %s minutes for %d", t->login, (int)billed, kind,
		          (int)(seconds / 60));
}

static void check_bills(void)
{
	for (const struct tenant *t = tenants; t < tenants + TENANT_COUNT; t++) {
		check_minutes(t, "running", t->running_s);
		check_minutes(t, "stopped", t->existing_s - t->running_s);
	}
	if (minutes_billed(OPERATOR_ACCOUNT, "running") ||
	    minutes_billed(OPERATOR_ACCOUNT, "stopped"))
		year_fail("a container of the data center is billed");
}

/* --- what happens --- */

static void start(struct container c)
{
	const char *login = arena_cstr(&year.tick, c.account);
	bool has_room = !tenant_of(c.account) || has_room_for(&c);
	auto_request r = request_begin(login);
	struct err e;

	year_trace("%s starts %.*s", login, STR_ARG(c.name));
	if (api_container_start(r, &c, &e) && has_room)
		year_fail("%s cannot start a container, though there is room: %s", login, e.msg);
}

/* Returns a zeroed one if it is refused. */
static struct container create(const char *login, int64_t memory, const char *image)
{
	struct container_create q = { .c = { .image_id = STR(IMAGE_ID),
		                             .config.image = str_of(image),
		                             .host = { .memory = memory,
		                                       .network_mode = STR("none") } } };
	const struct container like = { .account = str_of(login),
		                        .resources.memory = memory ?: GIB };
	struct container made = { 0 };

	year_trace("%s creates a container with -m %d MiB", login, (int)(memory / MIB));
	if (year_roll(3) == 0)
		q.c.host.restart_policy.name = STR("unless-stopped");
	if (told(year_send(NULL, login, CMD_CONTAINER_CREATE, container_create_fields, &q)))
		RESULT(container, made);
	else if (!strstr(year.e.msg, " containers, ") && has_room_for(&like))
		year_fail("%s cannot create a container, though there is room: %s", login,
		          year.e.msg);
	return made;
}

static void run(const char *login, int64_t memory, const char *image)
{
	struct container c = create(login, memory, image);

	if (c.id.n)
		start(c);
}

static void meddle(void)
{
	struct containers all = containers_all();
	const struct container *c = &all.v[year_roll((int)all.n)];
	const char *login = arena_cstr(&year.tick, c->account);
	struct tenant *t = tenant_of(c->account);

	if (t)
		t->changes++;
	if (c->want == WANT_STOPPED)
		start(*c);
	else if (!t || year_roll(5))
		year_send(NULL, login, CMD_CONTAINER_STOP, by_id_fields, &(struct by_id){ c->id });
	else
		year_send(NULL, login, CMD_CONTAINER_REMOVE, container_remove_fields,
		          &(struct container_remove){ c->id, .force = true });
}

static void settle_work(void)
{
	while (year_scan(STR(KEY_WORK "/")).n && !year.failed)
		year_tick();
	count_time();
}

/* There is no leader meanwhile, so no node is found lost. */
static void blackout(void)
{
	struct containers all = containers_all();

	year_trace("all machines are off for a day");
	EACH_IN (c, all) {
		if (tenant_of(c->account))
			tenant_of(c->account)->changes++;
	}
	counted_ms = year.now_ms += 86400 * 1000;
	EACH_HOST (h) {
		h->booted = true;
	}
	year_tick();
}

static void price_stopped_time(bool paid)
{
	stopped_time_is_paid = paid;
	told(AS_OPERATOR(
		NULL, CMD_BILLING_PRICE, price_text,
		{ STR(PAID_PACKAGE), STR("today"), STR("0.01"), paid ? STR("0.001") : STR("0") }));
}

static void step(int number)
{
	static const int64_t sizes[] = { 0, 0, 0, 512 * MIB, 2 * GIB, 4 * GIB };
	struct tenant *t = &tenants[year_roll(TENANT_COUNT)];
	int64_t memory = sizes[year_roll(sizeof sizes / sizeof *sizes)];
	int what = year_roll(10);

	t->changes++;
	if (number == STEPS / 2)
		blackout();
	else if (number == STEPS * 3 / 4)
		price_stopped_time(false);
	else if (what < 3)
		run(t->login, memory, "hog");
	else if (what < 5)
		create(t->login, memory, "hog");
	else if (what < 9)
		meddle();
	else
		year.now_ms += 3600 * 1000;
	year_tick();
}

static void account_add(const char *login, int64_t memory)
{
	if (!str_is(str_of(login), OPERATOR_ACCOUNT))
		told(AS_OPERATOR(
			NULL, CMD_ACCOUNT_PUT, account_put,
			{ .account = { .login = str_of(login), .limits.memory = memory } }));
	told(year_send(NULL, login, CMD_IMAGE_PUT, image_put_fields,
	               &(struct image_put){ .image.id = STR(IMAGE_ID) }));
}

static void begin(void)
{
	year.host_memory = (year_roll(2) ? 5 : 9) * GIB;
	for (int n = 1 + year_roll(3); n; n--)
		host_join();
	account_add(EARLY, 0);
	account_add(OWNER, 0);
	account_add(OPERATOR_ACCOUNT, 0);
	told(AS_OPERATOR(NULL, CMD_ACCOUNT_GRANT, grant_change,
	                 { STR(OWNER), STR(GRANT_OVERCOMMIT), .allow = true }));
	for (int i = 0; i < 4; i++)
		run(i ? EARLY : OWNER, 0, "hog");
	told(AS_OPERATOR(NULL, CMD_DATACENTER_SET, datacenter_settings, { .tenants = STR("on") }));
	price_stopped_time(true);
	run(OPERATOR_ACCOUNT, 0, BACKUP_IMAGE);
	for (const struct tenant *t = tenants; t < tenants + TENANT_COUNT; t++)
		account_add(t->login, MEMORY_LIMIT);
	counted_ms = year.now_ms;
}

void check_neighbours(void)
{
	begin();
	for (int number = 0; number < STEPS && !year.failed; number++) {
		step(number);
		settle_work();
		check_limits();
		EACH_HOST (h) {
			while (end_shortage(h))
				;
		}
		settle_work();
	}
	check_bills();
}
