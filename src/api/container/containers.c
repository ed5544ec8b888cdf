/* Operations on an existing container: look it up, change it, wait for the outcome. */
#include "api/api.h"
#include "api/container/create_steps.h"

#include "api/container/create.h"
#include "api/container/create_steps.h"
#include "api/service/compose_view.h"
#include "base/budget.h"
#include "model/node/failover.h"
#include "store/view_records.h"

#include <errno.h>

#define UPDATE_TIMEOUT_MS 30000
#define START_MOVES_MAX   3

static int no_container(struct str ref, struct err *e)
{
	return err_set(e, ENOENT, "No such container: %.*s", STR_ARG(str_head(ref, 128)));
}

static int container_get(struct req *r, struct view_txn *t, struct str id, struct container *c, struct err *e)
{
	return view_get(t, &r->arena, key_make(&r->arena, "c", who(r)->login, id, STR_NONE), container_fields, c, e);
}

int container_find(struct req *r, struct view_txn *t, struct str ref, struct container *c, struct err *e)
{
	const struct str *pinned = pairs_get(&who(r)->pinned, ref);
	struct str name = pinned ? *pinned : str_starts(ref, STR("/")) ? str_drop(ref, 1) : ref, id = STR_NONE, prefix;
	struct err bad;
	int found;

	if (budget_check(e))
		return -1;
	if (str_find(name, '/') > 0)
		return link_find_target(r, t, name, c, e);
	if (name.n == 0 || name.n > 255 || str_find(name, '/') >= 0)
		return no_container(ref, e);
	if (name.n == 64 && is_hex(name) && (found = container_get(r, t, name, c, e)) != 0)
		return found < 0 ? -1 : 0;
	if (container_name_check(name, &bad) == 0 &&
	    (found = view_get_raw(t, &r->arena, key_make(&r->arena, "n", who(r)->login, name, STR_NONE), &id, e)) != 0)
		return found < 0 || container_get(r, t, id, c, e) <= 0 ? no_container(ref, e) : 0;
	if (name.n != 64 && compose_replica_find(r, t, name, &id, e))
		return -1;
	if (id.n)
		return container_get(r, t, id, c, e) <= 0 ? no_container(ref, e) : 0;
	if (!is_hex(name) || name.n >= 64)
		return no_container(ref, e);
	prefix = arena_printf(&r->arena, "c/%.*s/%.*s", STR_ARG(who(r)->login), STR_ARG(name));
	auto_records s = view_keys(t, prefix, e);

	if (s.failed)
		return -1;
	for (found = 0; found < 2 && view_keys_next(&s); found++)
		id = arena_str(&r->arena, str_drop(s.key, s.key.n - 64));
	if (found == 2)
		return err_set(e, EINVAL, "Multiple IDs found with provided prefix: %.*s", STR_ARG(name));
	return found == 0 || container_get(r, t, id, c, e) <= 0 ? no_container(ref, e) : 0;
}

int container_of(struct req *r, struct container *c, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) || container_find(r, &t, req_var(r, "id"), c, e) ? -1 : 0;
}

int named_container(struct req *r, struct str ref, struct container *c, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) || container_find(r, &t, ref, c, e) ? -1 : 0;
}

void container_happened(struct req *r, struct str id, const char *action, const struct pairs *attributes)
{
	struct container_event ev = { .id = id, .action = str_of(action) };
	struct err ignored;

	if (attributes)
		ev.attributes = *attributes;
	api_command(r, CMD_CONTAINER_EVENT, container_event_fields, &ev, NULL, NULL, &ignored);
}

/* Does it wait for a node that is lost? One that may keep running there, or has nowhere to go, may never be rescheduled. */
static bool is_lost(struct view_txn *t, struct arena *a, const struct container *c, struct node *n)
{
	struct cluster dc = { 0 };
	struct err ignored;

	if (view_get(t, a, key_make(a, "d", c->node, STR_NONE, STR_NONE), node_fields, n, &ignored) != 1 || !node_is_lost(n))
		return false;
	view_get(t, a, STR("m/cluster"), cluster_fields, &dc, &ignored);
	return !container_moves(c) || c->error.n || (n->shutdown && !c->task.id.n) || (container_is_running(c) && !container_is_fenced(c, &dc));
}

/* What became of a start: the record says, or, when --rm has taken it away already, the events. */
static int start_wait(struct req *r, struct str id, int64_t gen, int64_t since, struct err *e)
{
	for (;;) {
		auto_view t = { 0 };
		auto_arena a = ARENA_INIT;
		struct container c = { 0 };
		struct event ev = { 0 };
		struct node n = { 0 };
		int64_t seen;
		int found;

		if (api_view(r, &t, e))
			return -1;
		seen = view_revision(&t);
		found = view_get(&t, &a, key_make(&a, "c", who(r)->login, id, STR_NONE), container_fields, &c, e);
		if (found < 0)
			return -1;
		if (found && c.gen >= gen) {
			if (c.error.n)                /* ENOENT: of the program. 404 would say that there is no such container */
				return err_set(e, c.error_code == ENOENT ? EINVAL : c.error_code ? (int)c.error_code : EIO, "%.*s", STR_ARG(c.error));
			return 0;
		}
		if (found && c.want == WANT_STOPPED && !container_is_running(&c))
			return err_set(e, ESRCH, "container %.*s was stopped before it had started", STR_ARG(str_head(id, 12)));
		if (found && is_lost(&t, &a, &c, &n))
			return err_set(e, EAGAIN, "node %.*s was lost before container %.*s had started there; it starts when the node is back, "
			               "unless it is removed by force", STR_ARG(n.name), STR_ARG(str_head(id, 12)));
		if (!found) {
			const struct str *error;

			if (event_since(&t, &a, since, id, "start", &ev, e) == 1)
				return 0;
			if (event_since(&t, &a, since, id, "destroy", &ev, e) == 1 && (error = pairs_get(&ev.attributes, STR("error"))))
				return err_set(e, EIO, "%.*s", STR_ARG(*error));
			return err_set(e, ENOENT, "container %.*s was removed while it started", STR_ARG(str_head(id, 12)));
		}
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
}

int record_wait(struct req *r, const struct container *before, record_done *done, struct err *e)
{
	for (;;) {
		auto_view t = { 0 };
		auto_arena a = ARENA_INIT;
		struct container c = { 0 };
		struct node n = { 0 };
		int64_t seen;
		int found;

		if (api_view(r, &t, e))
			return -1;
		seen = view_revision(&t);
		found = view_get(&t, &a, key_make(&a, "c", before->account, before->id, STR_NONE), container_fields, &c, e);
		if (found <= 0)
			return found;
		if (done && done(before, &c))
			return 0;
		if (is_lost(&t, &a, &c, &n))
			return err_set(e, EAGAIN, "node %.*s was lost before this was done with container %.*s: the change was made, and takes effect when the node is back",
			               STR_ARG(n.name), STR_ARG(str_head(c.id, 12)));
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
}

static bool is_down(const struct container *before, const struct container *now)
{
	return now->exits > before->exits || (!container_is_running(now) && now->status != STATUS_RESTARTING);
}

static bool is_killed(const struct container *before, const struct container *now)
{
	return is_down(before, now) || now->kill_done > before->kill_done;
}

static bool is_paused(const struct container *before, const struct container *now)
{
	(void)before;
	return now->status != STATUS_RUNNING || !now->want_paused; /* a kill or unpause has overtaken it */
}

static bool is_unpaused(const struct container *before, const struct container *now)
{
	(void)before;
	return now->status != STATUS_PAUSED || now->want_paused;
}

int remove_and_wait(struct req *r, const struct container *c, bool force, bool volumes, struct err *e)
{
	struct container_remove in = { .id = c->id, .force = force, .volumes = volumes };

	return api_command(r, CMD_CONTAINER_REMOVE, container_remove_fields, &in, NULL, NULL, e) || record_wait(r, c, NULL, e) ? -1 : 0;
}

int container_run(struct req *r, const struct container *c, struct err *e)
{
	int64_t since = view_newest(api_of(r)->view);

	return api_command(r, CMD_CONTAINER_START, by_id_fields, &(struct by_id){ c->id }, NULL, NULL, e) ||
	       start_wait(r, c->id, c->start_gen + 1, since, e) ? -1 : 0;
}

/* What becomes of start `gen`. Docker's daemon answers 400 or 500 here and the CLI goes by the sentence. */
static int start_outcome(struct req *r, struct str id, int64_t gen, int64_t since, struct err *e)
{
	if (start_wait(r, id, gen, since, e) == 0)
		return 0;
	if (e->code != ENOENT && e->code != EINVAL && e->code != EAGAIN && e->code != EPIPE && e->code != ESRCH)
		e->code = EIO;
	return -1;
}

int container_freeze(struct req *r, const struct container *c, bool on, bool commit, struct err *e)
{
	struct container_pause in = { c->id, commit };

	return api_command(r, on ? CMD_CONTAINER_PAUSE : CMD_CONTAINER_UNPAUSE, container_pause_fields, &in, NULL, NULL, e) ||
	       record_wait(r, c, on ? is_paused : is_unpaused, e) ? -1 : 0;
}

int container_await_thaw(struct req *r, const struct container *c, struct err *e)
{
	return api_fresh(api_of(r), &r->arena, e) || record_wait(r, c, is_unpaused, e) ? -1 : 0;
}

/* A start or a restart. Another may take the room that a move has found. The client of a single command is attached on this node, and would lose the output. */
static int start_command(struct req *r, struct container *c, int cmd, const struct field *f, const void *in, struct err *e)
{
	for (int moves = 0; api_command(r, cmd, f, in, NULL, NULL, e); moves++)
		if (e->code != ENOSPC || moves == START_MOVES_MAX || container_runs_once(c) || start_move(r, c, e) <= 0)
			return -1;
	return 0;
}

int api_container_start(struct req *r, struct container *c, struct err *e)
{
	struct by_id in = { c->id };
	struct err ignored;
	int64_t since;

	volumes_gather(r, c);
	since = view_newest(api_of(r)->view);
	if (start_command(r, c, CMD_CONTAINER_START, by_id_fields, &in, e)) { /* 304: runs already; 409: paused, being removed */
		/* its port or address is taken, its network gone... */
		bool refused = e->code == EBUSY || e->code == ENOENT || e->code == EINVAL || e->code == EADDRINUSE ||
			       ((e->code == EPERM || e->code == ENOSPC) && (c->booking.firm || (c->host.auto_remove && !c->started.ns)));
		struct err runs = *e;

		if (e->code == EALREADY) {            /* another client's start may not be over yet: 304 says that it runs */
			if (named_container(r, in.id, c, &ignored) == 0 && start_outcome(r, c->id, c->start_gen, since, e))
				return -1;
			*e = runs;
			return -1;
		}
		if (refused)
			api_command(r, CMD_START_REFUSED, start_refused_fields, &(struct start_refused){ c->id, str_of(e->msg) }, NULL, NULL, &ignored);
		if (refused && !container_is_running(c)) /* who attached for it would be at the next one as well */
			api_on(r, c->node, OP_ATTACH, stream_call_fields, &(struct stream_call){ .id = c->id, .account = c->account, .refused = true },
			       NULL, NULL, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS, &ignored);
		if (refused && c->host.auto_remove && !container_is_running(c))            /* `run --rm` waits for its end */
			remove_and_wait(r, c, false, true, &ignored);
		return -1;
	}
	return start_outcome(r, in.id, c->start_gen + 1, since, e);
}

int api_container_stop(struct req *r, const struct container *c, const struct container_stop *in, struct err *e)
{
	return api_command(r, CMD_CONTAINER_STOP, container_stop_fields, in, NULL, NULL, e) || record_wait(r, c, is_down, e) ? -1 : 0;
}

int api_container_restart(struct req *r, const struct container *c, const struct container_stop *in, struct err *e)
{
	int64_t since = view_newest(api_of(r)->view);
	struct container moved = *c;

	return start_command(r, &moved, CMD_CONTAINER_RESTART, container_stop_fields, in, e) ||
	       start_wait(r, in->id, c->start_gen + 1, since, e) ? -1 : 0;
}

int api_container_kill(struct req *r, const struct container *c, const struct container_kill *in, struct err *e)
{
	return api_command(r, CMD_CONTAINER_KILL, container_kill_fields, in, NULL, NULL, e) ||
	       record_wait(r, c, in->signal == 9 ? is_down : is_killed, e) ? -1 : 0;
}

int api_container_rename(struct req *r, const struct container *c, struct str name, struct err *e)
{
	struct container_rename in = { .name = name };

	if (str_starts(in.name, STR("/")))
		in.name = str_drop(in.name, 1);
	if (in.name.n == 0)
		return err_set(e, EINVAL, "Neither old nor new names may be empty");
	if (str_eq(in.name, c->name))
		return err_set(e, EINVAL, "Renaming a container with the same name as its current name");
	in.id = c->id;
	if (container_name_check(in.name, e) || api_command(r, CMD_CONTAINER_RENAME, container_rename_fields, &in, NULL, NULL, e))
		return -1;
	return 0;
}

static int update_apply(struct req *r, const struct container *c, const struct container_update *in, struct err *e)
{
	struct container_updated done = { 0 };

	if (api_command(r, CMD_CONTAINER_UPDATE, container_update_fields, in, container_updated_fields, &done, e))
		return -1;
	if (api_on(r, c->node, OP_LIMITS, container_updated_fields, &done, NULL, NULL, NULL, 0, NULL, NULL, UPDATE_TIMEOUT_MS, e))
		return err_wrap(e, "Cannot update container %.*s now, but from its next start", STR_ARG(c->id));
	if (done.has_former && api_command(r, CMD_CONTAINER_UPDATED, container_updated_fields, &done, NULL, NULL, e))
		return -1;
	return 0;
}

int api_container_resize(struct req *r, const struct container *c, const struct package *p, struct err *e)
{
	int64_t used = 0;

	if ((p->disk < c->resources.disk && api_count(r, c->node, OP_SIZE, by_id_fields, &(struct by_id){ c->id }, &used, e)))
		return -1;
	if (used > p->disk)
		return err_set(e, EINVAL, "%.*s has %lld MiB of files, more than the disk of package %.*s", STR_ARG(c->name),
			       (long long)(used >> 20), STR_ARG(p->name));
	return update_apply(r, c, &(struct container_update){ .id = c->id, .package = p->name }, e);
}

int api_container_update(struct req *r, const struct container *c, const struct host_config *host, struct strs *warnings, struct err *e)
{
	struct container_update in = { .host = *host };
	auto_view t = { 0 };
	struct container updated = { 0 };
	int64_t cpus;

	if (api_view(r, &t, e))
		return -1;
	cpus = node_cpus(r, &t);
	view_end(&t);
	if (update_check(&in.host, who(r)->operator_, cpus, e))
		return -1;
	in.id = c->id;
	if (update_apply(r, c, &in, e))
		return -1;
	if (named_container(r, c->id, &updated, &(struct err){ 0 }) == 0)
		size_warnings(r, &in.host, &updated, warnings);
	container_warnings(r, c->node, &(struct host_config){ .memory_reservation = in.host.memory_reservation,
		.cpu_count = in.host.cpu_count, .cpu_percent = in.host.cpu_percent }, warnings);
	return 0;
}
