/* A stack's history and its lock. Both are configs of the stack, so every laptop sees them, and
 * `docker stack rm` removes them. An update of a config names the version that it has read, which
 * makes it a compare-and-swap. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "os/fd.h"
#include "os/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#define HOLDER "deploy.triton.holder"

#define HEARTBEAT_MS 2000
#define SILENCE_MS   20000 /* after which the holder counts as gone; no two clocks are compared */
#define WATCH_MS     250

static const char *config_name(struct deploy *d, const char *kind)
{
	return arena_printf(d->a, "%s.deploy-%s", d->project.name, kind).p;
}

/* Returns null if there is none. */
static struct json *config_find(struct deploy *d, const char *kind, struct err *e)
{
	struct str filters = json_format(d->a, "{'names':['%s']}", config_name(d, kind));
	struct json *list = deploy_get(d, d->a, target_filtered(d->a, "/configs", filters), e);

	return list ? list->first ?: json_make(d->a, "null") : NULL;
}

static int config_put(struct deploy *d, const char *kind, const struct json *was,
                      const char *holder, struct str data, struct err *e)
{
	struct json *spec = json_make(
		d->a, "{'Name':'%s','Labels':{'" STACK_LABEL "':'%s'},'Data':'%.*s'}",
		config_name(d, kind), d->project.name, STR_ARG(base64_encode(d->a, data)));
	struct str target = STR("/configs/create");

	if (holder)
		json_put(d->a, spec, "Labels/" HOLDER, json_string(d->a, holder));
	if (json_has(was, "ID"))
		target = arena_printf(d->a, "/configs/%s/update?version=%s", json_text(was, "ID"),
		                      json_text(was, "Version/Index"));
	return deploy_send(d, "POST", target, spec, e) ? 0 : -1;
}

/* --- history --- */

struct json *history_read(struct deploy *d, struct err *e)
{
	struct json *config = config_find(d, "history", e), *history;
	struct str text;

	if (!json_has(config, "ID"))
		return config ? json_make(d->a, "{}") : NULL;
	config = deploy_get(d, d->a,
	                    admin_path(&d->admin, "/configs/", json_text(config, "ID"), ""), e);
	if (!config)
		return NULL;
	if (base64_decode(d->a, str_of(json_text(config, "Spec/Data")), &text) &&
	    (history = json_parse(d->a, text, e)) && history->type == JSON_OBJECT)
		return history;
	return err_set_null(e, EINVAL, "the stack's history is damaged; run `docker config rm %s`",
	                    config_name(d, "history"));
}

int history_write(struct deploy *d, struct err *e)
{
	const struct json *was = config_find(d, "history", e);

	if (!was || stack_lock_check(d, e))
		return -1;
	return config_put(d, "history", was, NULL, json_print(d->a, d->history), e);
}

/* --- lock --- */

static const char *holder_of(const struct json *lock)
{
	return json_text(lock, "Spec/Labels/" HOLDER);
}

static int lock_put(struct deploy *d, const struct json *was, const char *holder, struct err *e)
{
	return config_put(d, "lock", was, holder, STR("See the label " HOLDER ".\n"), e);
}

static struct json *lock_if_ours(struct deploy *d, struct err *e)
{
	struct json *lock = config_find(d, "lock", e);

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
	struct json *lock = config_find(d, "lock", e);
	int64_t first = json_int(lock, "Version/Index"), until_ms = clock_mono_ms() + SILENCE_MS;

	if (*holder_of(lock))
		deploy_say(d, "Waiting to see whether another deploy is still under way");
	while (*holder_of(lock) && clock_mono_ms() < until_ms) {
		if (json_int(lock, "Version/Index") >= first + 2) {
			busy(d, lock, e);
			return NULL;
		}
		clock_sleep_ms(WATCH_MS);
		lock = config_find(d, "lock", e);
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
	lock = config_find(d, "lock", &ignored);
	return *holder_of(lock) ? busy(d, lock, e) : -1;
}

void stack_lock_release(struct deploy *d)
{
	if (d->lock.keeper <= 0)
		return;
	close(d->lock.pipe);
	subprocess_wait(d->lock.keeper);
}
