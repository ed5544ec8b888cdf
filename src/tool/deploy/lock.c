/* The project's lock (store/project/queue.c), which a client has from its confirmed plan to the
 * hand-over. */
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
#define WATCH_MS     200

static int state_read(struct deploy *d, struct arena *a, struct deploy_state *out, struct err *e)
{
	return deploy_state_read(&d->dc, a, "?brief=1", out, e);
}

static bool is_ours(const struct deploy *d, const struct deploy_state *state)
{
	return str_is(state->record.lock_holder, d->lock.token);
}

static int lock_post(struct deploy *d, const struct json *body, struct err *e)
{
	return remote_send(&d->dc, "POST", project_target(&d->dc, "/lock"), body, e) ? 0 : -1;
}

/* `wish` is "waits" or "leaves". */
static int queue_post(struct deploy *d, const char *wish, struct err *e)
{
	return lock_post(d, json_make(d->dc.a, "{'holder':'%s','%s':true}", d->lock.token, wish),
	                 e);
}

/* Names the version that it has read, so it never takes the lock from somebody else. */
static int extend(struct deploy *d, const struct deploy_state *state, struct err *e)
{
	return lock_post(d,
	                 json_make(d->dc.a, "{'holder':'%s','version':%lld}", d->lock.token,
	                           (long long)state->record.lock_version),
	                 e);
}

/* --- the process that keeps it --- */

/* A lock that has been lost is not asked for again, since the plan may be outdated. */
static int renew(struct deploy *d, bool has_ended, struct err *e)
{
	struct deploy_state state;

	if (has_ended)
		return queue_post(d, "leaves", e);
	if (state_read(d, d->dc.a, &state, e))
		return -1;
	d->lock.is_held |= is_ours(d, &state);
	if (is_ours(d, &state))
		return extend(d, &state, e);
	return d->lock.is_held ? 0 : queue_post(d, "waits", e);
}

/* It goes on while the command blocks, and gives the lock up however that ends. */
static _Noreturn void lock_keep(struct deploy *d, int parent)
{
	bool has_ended = false;

	setsid();
	signal(SIGTERM, SIG_IGN);
	while (!has_ended) {
		auto_arena a = ARENA_INIT;
		struct err e;

		d->dc.a = &a;
		d->dc.is_patient = false;
		has_ended = fd_readable(parent, HEARTBEAT_MS);
		if (renew(d, has_ended, &e))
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

void lock_release(struct deploy *d)
{
	if (d->lock.keeper > 0) {
		close(d->lock.pipe);
		subprocess_wait(d->lock.keeper);
	} else if (d->served && d->lock.token) {
		queue_post(d, "leaves", &(struct err){ 0 });
	}
	d->lock.keeper = 0;
	d->lock.token = NULL;
	d->lock.is_held = false;
}

/* --- taking it --- */

int lock_request(struct deploy *d, struct err *e)
{
	struct deploy_state state;
	char host[64] = "the portal";

	if (!d->served)
		gethostname(host, sizeof host - 1);
	d->lock.token = arena_printf(d->a, "%s on %s", rand_hex(d->a, 12).p, host).p;
	if (queue_post(d, "waits", e) || state_read(d, d->a, &state, e))
		return -1;
	d->lock.is_held = is_ours(d, &state) && !d->dc.history.state.locked;
	return d->served ? 0 : keeper_start(d, e);
}

static void waiting_say(struct deploy *d, const struct deploy_state *state, const char **said)
{
	const char *holder = arena_cstr(d->a, state->record.lock_holder);
	const char *whom = !state->locked ? "a deploy that has come first"
	                   : state->record.operation
	                           ? holder
	                           : arena_printf(d->a, "another deploy (%s)", holder).p;

	if (strcmp(whom, *said) == 0)
		return;
	deploy_say(d, "Waiting for %s", whom);
	*said = whom;
}

int lock_await(struct deploy *d, struct err *e)
{
	const char *said = "";
	bool has_asked = false;

	while (!d->lock.is_held) {
		auto_arena a = ARENA_INIT;
		struct deploy_state state;

		if (state_read(d, &a, &state, e))
			return -1;
		if ((d->lock.is_held = is_ours(d, &state)))
			break;
		if (d->served)
			return err_set(
				e, EBUSY,
				"something else is changing %s; try again when that has ended",
				d->project.name);
		if (state.locked || has_asked) {
			waiting_say(d, &state, &said);
			clock_sleep_ms(state.locked ? WATCH_MS : 5 * WATCH_MS);
		}
		has_asked = !state.locked;
		if (has_asked && queue_post(d, "waits", e) && !remote_is_outage(e))
			return -1;
	}
	return 0;
}
