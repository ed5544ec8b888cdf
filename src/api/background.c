#include "api/background.h"

#include "base/clock.h"
#include "model/node/node_kind.h"
#include "os/proc.h"

#include <stdlib.h>
#include <sys/param.h>

#define THREADS_MAX         4 /* of each kind */
#define THREADS_PER_ACCOUNT 2
#define SCAN_MIN_MS         100
#define SCAN_IDLE_MS        5000

struct thread {
	struct thread *next;
	atomic_bool ended;
	bool lasting, without_quorum;
	background_fn *fn;
	struct str id;
	struct arena names;
	struct listener listener;
	struct principal caller;
	struct req req;
};

static background_scan_fn *const *all_scanners;
static struct thread *threads; /* only the scanning thread touches the list */

static void *thread_main(void *arg)
{
	struct thread *t = arg;
	struct err e;

	if (t->without_quorum || api_fresh(t->listener.ctx, &t->req.arena, &e) == 0)
		t->fn(&t->req, t->id);
	else
		clock_sleep_ms(1000);
	t->ended = true;
	return NULL;
}

void background_run(struct api *api, background_fn *fn, struct str account, struct str id)
{
	const struct background_limits limits = { THREADS_MAX, THREADS_PER_ACCOUNT,
		                                  .lasting = false };

	background_run_within(api, fn, account, id, limits);
}

void background_run_within(struct api *api, background_fn *fn, struct str account, struct str id,
                           struct background_limits limits)
{
	size_t all = 0, own = 0;
	struct thread *t;

	for (t = threads; t; t = t->next) {
		bool same_account = t->fn == fn && str_eq(t->caller.login, account);

		all += t->fn == fn;
		own += same_account;
		if (all == limits.all || own == limits.per_account ||
		    (same_account && str_eq(t->id, id)))
			return;
	}
	t = or_die(malloc(sizeof *t));
	*t = (struct thread){ .next = threads, .fn = fn, .listener.ctx = api };
	t->req = (struct req){ .listener = &t->listener, .principal = &t->caller };
	t->id = arena_str(&t->names, id);
	t->caller.login = arena_str(&t->names, account);
	t->lasting = limits.lasting;
	t->without_quorum = limits.without_quorum;
	threads = t;
	if (proc_thread(thread_main, t))
		t->ended = true;
}

bool background_is_running(background_fn *fn, struct str account, struct str id)
{
	for (const struct thread *t = threads; t; t = t->next)
		if (t->fn == fn && str_eq(t->caller.login, account) && str_eq(t->id, id))
			return true;
	return false;
}

bool background_node_is_ours(const struct api *api, struct view_txn *t, struct str node)
{
	auto_arena a = ARENA_INIT;
	struct nodes all = { 0 };
	struct node n = { 0 };

	if (view_get(t, &a, key_make(&a, KEY_NODE, node), node_fields, &n, NULL) != 1 ||
	    node_is_manager(&n))
		return str_eq(node, api->node_id);
	return !node_is_lost(&n) && view_nodes(t, &a, &all, NULL) == 0 &&
	       str_eq(node_deputy(&all, node), api->node_id);
}

static void reap(void)
{
	for (struct thread **at = &threads; *at;) {
		struct thread *t = *at;

		if (!t->ended) {
			at = &t->next;
			continue;
		}
		*at = t->next;
		arena_release(&t->req.arena);
		arena_release(&t->names);
		free(t);
	}
}

static bool any_ends_soon(void)
{
	for (const struct thread *t = threads; t; t = t->next)
		if (!t->lasting)
			return true;
	return false;
}

static void *scan_main(void *arg)
{
	struct api *api = arg;

	for (;;) {
		int64_t seen = view_newest(api->view), began_ms = clock_mono_ms();
		struct view_txn t = { 0 };
		struct err e;

		reap();
		if (view_begin(api->view, &t, &e) == 0)
			for (background_scan_fn *const *scan = all_scanners; *scan; scan++)
				(*scan)(api, &t);
		view_end(&t);
		clock_sleep_ms(SCAN_MIN_MS +
		               (int)MIN(20 * (clock_mono_ms() - began_ms), SCAN_IDLE_MS));
		if (!any_ends_soon())
			view_wait(api->view, seen + 1, SCAN_IDLE_MS);
	}
	return NULL;
}

int background_start(struct api *api, background_scan_fn *const *scanners, struct err *e)
{
	all_scanners = scanners;
	return proc_thread(scan_main, api) ? err_sys(e, "start a thread") : 0;
}

bool background_drives(const struct api *api, const struct nodes *all, struct str node)
{
	struct str first = STR("");

	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (node_is_manager(n) && !node_is_lost(n) && (!first.n || str_eq(n->id, node)))
			first = n->id;
	return str_eq(first, api->node_id);
}
