/* One deploy of a project runs at a time. Each change of the lock names the version that it has
 * read. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "base/rand.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#define HEARTBEAT_MS 2000
#define SILENCE_MS   20000 /* after which the holder counts as gone; no two clocks are compared */
#define WATCH_MS     250

/* Has "lock_holder" and "lock_version". */
static struct json *lock_read(struct deploy *d, struct err *e)
{
	struct json *config;

	if (d->has_record)
		return json_at(deploy_get(d, d->a, project_target(d, "/deploy?brief=1"), e),
		               "record");
	config = config_find(d, CONFIG_OF_LOCK, e);
	if (json_has(config, "ID")) {
		json_set(d->a, config, "lock_holder",
		         json_at(config, "Spec/Labels/" LABEL_LOCK_HOLDER));
		json_set(d->a, config, "lock_version", json_at(config, "Version/Index"));
	}
	return config;
}

static const char *holder_of(const struct json *lock)
{
	return json_text(lock, "lock_holder");
}

static int lock_put(struct deploy *d, const struct json *was, const char *holder, struct err *e)
{
	const struct json *body = json_make(d->a, "{'holder':'%s','version':%lld}", holder ?: "",
	                                    (long long)json_int(was, "lock_version"));

	if (d->has_record)
		return deploy_send(d, "POST", project_target(d, "/lock"), body, e) ? 0 : -1;
	return config_put(d, CONFIG_OF_LOCK, was, holder,
	                  STR("See the label " LABEL_LOCK_HOLDER ".\n"), e);
}

static struct json *lock_if_ours(struct deploy *d, struct err *e)
{
	struct json *lock = lock_read(d, e);

	if (!lock || strcmp(holder_of(lock), d->lock.token) == 0)
		return lock;
	return err_set_null(e, EBUSY, "another deploy has taken over %s, or the stack was removed",
	                    d->project.name);
}

int stack_lock_check(struct deploy *d, struct err *e)
{
	return lock_if_ours(d, e) ? 0 : -1;
}

/* A process of its own renews the lock while the deploy blocks, and frees it however that ends. */
static _Noreturn void lock_keep(struct deploy *d, int parent)
{
	bool ended = false;

	setsid();
	signal(SIGTERM, SIG_IGN);
	while (!ended) {
		auto_arena a = ARENA_INIT;
		const struct json *lock;
		struct err e;

		d->a = &a;
		d->connected = false; /* so each heartbeat is one attempt */
		ended = fd_readable(parent, HEARTBEAT_MS);
		lock = lock_if_ours(d, &e);
		if (!lock || lock_put(d, lock, ended ? NULL : d->lock.token, &e))
			http_client_release(&d->admin.http);
	}
	_exit(0);
}

static int keeper_start(struct deploy *d, struct err *e)
{
	int ends[2];

	http_client_release(&d->admin.http); /* two processes cannot share a TLS session */
	if (pipe(ends) || (d->lock.keeper = fork()) < 0)
		return err_sys(e, "cannot start a process");
	if (d->lock.keeper == 0) {
		close(ends[1]);
		lock_keep(d, ends[0]);
	}
	close(ends[0]);
	d->lock.pipe = ends[1];
	fcntl(ends[1], F_SETFD, FD_CLOEXEC);
	return 0;
}

static int busy(struct deploy *d, const struct json *lock, struct err *e)
{
	return err_set(e, EBUSY,
	               "another deploy of %s is under way (%s); try again when it has ended",
	               d->project.name, table_clean(d->a, str_of(holder_of(lock))).p);
}

/* One heartbeat may still have been on its way when its deploy was killed; two show that it lives.
 */
static struct json *lock_await(struct deploy *d, struct err *e)
{
	struct json *lock = lock_read(d, e);
	int64_t first = json_int(lock, "lock_version"), until_ms = clock_mono_ms() + SILENCE_MS;

	if (*holder_of(lock))
		deploy_say(d, "Waiting to see whether another deploy is still under way");
	while (*holder_of(lock) && clock_mono_ms() < until_ms) {
		if (json_int(lock, "lock_version") >= first + 2) {
			busy(d, lock, e);
			return NULL;
		}
		clock_sleep_ms(WATCH_MS);
		lock = lock_read(d, e);
	}
	return lock;
}

int stack_lock_take(struct deploy *d, struct err *e)
{
	const struct json *lock = lock_await(d, e);
	struct err ignored;
	char host[64] = "";

	if (!lock)
		return -1;
	gethostname(host, sizeof host - 1);
	d->lock.token = arena_printf(d->a, "%s on %s", rand_hex(d->a, 12).p, host).p;
	if (lock_put(d, lock, d->lock.token, e) == 0)
		return keeper_start(d, e);
	lock = lock_read(d, &ignored);
	return *holder_of(lock) ? busy(d, lock, e) : -1;
}

void stack_lock_release(struct deploy *d)
{
	if (d->lock.keeper <= 0)
		return;
	close(d->lock.pipe);
	subprocess_wait(d->lock.keeper);
}
