/* What nodes report: the observed half of a container's record. Idempotent: a report may come twice, late, or for a
 * container that is gone. Facts of one report are taken in the order of struct node_report. */
#include "base/map.h"
#include "codec/rec.h"
#include "model/network/encryption.h"
#include "model/node/listeners.h"
#include "model/network/outgoing.h"
#include "store/service/backend.h"
#include "store/network/address_handover.h"
#include "store/container/booking.h"
#include "store/cmd.h"
#include "store/node/failover.h"
#include "store/billing/ledger.h"
#include "store/node/shutdown.h"
#include "store/service/task.h"

#include <errno.h>

#define RETRY_FIRST_MS 1000                           /* between the starts of a rescheduled container that fail */
#define RETRY_MAX_MS   16000

static struct str health_key(struct command_env *c, const struct container *ct)
{
	return key_make(c->a, "h", ct->account, ct->id, STR_NONE);
}

static int health_starts(struct command_env *c, struct container *ct, struct err *e)
{
	struct health h = { .status = STR("starting") };

	ct->health = health_args(c->a, &ct->config).n ? h.status : STR_NONE;
	return ct->health.n ? txn_put(c->t, health_key(c, ct), health_fields, &h, e) : 0;
}

/* Of the run that is on, or was: the last results come with the exit. */
static int health_changed(struct command_env *c, struct container *ct, const struct node_report *r, struct err *e)
{
	bool other = !str_eq(ct->health, r->health.status);

	if (!container_is_running(ct) || r->gen != ct->gen || !ct->health.n)
		return 0;
	ct->health = r->health.status;
	if (txn_put(c->t, health_key(c, ct), health_fields, &r->health, e))
		return -1;
	return other ? event_container(c, ct, arena_cstr(c->a, arena_printf(c->a, "health_status: %.*s", STR_ARG(ct->health))), NULL, e) : 0;
}

static int running(struct command_env *c, struct container *ct, const struct node_report *r, struct err *e)
{
	bool again = container_is_running(ct) && ct->gen == r->gen;
	bool automatic = ct->gen == r->gen && ct->status == STATUS_RESTARTING;

	if (r->gen < ct->gen)
		return 0;                             /* late: a newer start was answered already */
	if (r->gen == ct->gen && !container_is_running(ct) && r->started.ns && r->started.ns == ct->started.ns)
		return 0;                             /* told again: that run has ended meanwhile */
	if (r->gen > ct->start_gen)                   /* started by an entry that a forced recovery lost */
		ct->start_gen = r->gen;
	ct->pid = r->pid;
	ct->error = STR_NONE;
	ct->error_code = 0;
	if (again)
		return 0;
	if (r->gen == ct->start_gen && stale_addresses_release(c, ct->node, ct->id, e)) /* it came back before this node had cleaned up */
		return -1;
	ct->status = STATUS_RUNNING;
	ct->gen = r->gen;
	ct->started = r->started;
	ct->initial.due = false;
	ct->exit_code = 0;
	ct->oom_killed = false;
	ct->oom_reason = STR_NONE;
	ct->next_start.ns = 0;
	if (r->net_gen == ct->net_gen) {              /* it was started with all of them */
		ct->net_done = ct->net_gen;
		if (endpoints_joined(c, ct, e))
			return -1;
	}
	if (volumes_event(c, ct, "mount", e) || health_starts(c, ct, e) || event_container(c, ct, "start", NULL, e))
		return -1;
	return !automatic && ct->restart_gen == r->gen && r->gen > 0 ? event_container(c, ct, "restart", NULL, e) : 0;
}

/* A restart that a full disk has prevented is repeated until there is room: one by the restart policy, and any other of a container
 * that has such a policy. A task's service sees to that. */
static bool awaits_room(const struct container *ct, const struct node_report *r)
{
	bool restarts = ct->status == STATUS_RESTARTING || (ct->started.ns && container_restarts(ct, r->exit_code));

	return r->error_code == ENOSPC && restarts && ct->want == WANT_RUNNING && !ct->task.id.n;
}

static int start_failed(struct command_env *c, struct container *ct, const struct node_report *r, struct err *e)
{
	bool retry = container_is_rescheduled(ct) || awaits_room(ct, r); /* no client asked for this start, so none would ask again */

	if (r->gen < ct->gen || container_is_running(ct))
		return 0;
	ct->gen = r->gen;
	if (endpoints_down(c, ct, e))
		return -1;
	ct->error = r->error;
	ct->error_code = r->error_code;
	ct->exit_code = r->exit_code;
	ct->next_start.ns = 0;
	if (ct->status == STATUS_RESTARTING)
		ct->status = STATUS_EXITED;
	if (ct->start_gen != r->gen)                  /* a newer start waits */
		return 0;
	if (retry) {
		ct->backoff_ms = ct->backoff_ms < RETRY_FIRST_MS ? RETRY_FIRST_MS : ct->backoff_ms < RETRY_MAX_MS / 2 ? ct->backoff_ms * 2 : RETRY_MAX_MS;
		ct->next_start.ns = (r->finished.ns ? r->finished.ns : c->now_ns) + ct->backoff_ms * 1000000;
		ct->status = STATUS_RESTARTING;
		return 0;
	}
	if (ct->want != WANT_REMOVED)
		ct->want = ct->host.auto_remove ? WANT_REMOVED : WANT_STOPPED;
	return free_ports(c, ct, e);
}

static int die_event(struct command_env *c, const struct container *ct, struct err *e)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("exitCode"), arena_printf(c->a, "%lld", (long long)ct->exit_code));
	pairs_set(c->a, &at, STR("execDuration"), arena_printf(c->a, "%lld",
	          (long long)((ct->finished.ns - ct->started.ns) / 1000000000)));
	return event_container(c, ct, "die", &at, e);
}

static int exit_events(struct command_env *c, struct container *ct, struct err *e)
{
	if (ct->oom_killed && event_container(c, ct, "oom", NULL, e))
		return -1;
	if (die_event(c, ct, e) || endpoints_down(c, ct, e) || volumes_event(c, ct, "unmount", e))
		return -1;
	if (ct->want == WANT_STOPPED || (ct->restart_gen == ct->start_gen && ct->gen != ct->start_gen))
		return event_container(c, ct, "stop", NULL, e);
	return 0;
}

/* Up to the kill command `gen`. */
static void signals_delivered(struct container *ct, int64_t gen)
{
	size_t left = (size_t)(ct->kill_gen - gen);

	ct->kill_done = gen;
	if (ct->kill_signals.n > left)
		ct->kill_signals = str_drop(ct->kill_signals, ct->kill_signals.n - left);
}

int container_died(struct command_env *c, struct container *ct, int64_t exit_code, int64_t finished_ns, struct err *e)
{
	ct->exit_code = exit_code;
	ct->finished.ns = finished_ns;
	ct->pid = 0;
	ct->exits++;
	ct->status = STATUS_EXITED;
	ct->want_paused = false;
	signals_delivered(ct, ct->kill_gen);          /* there is nobody left to signal */
	if (ct->health.n)
		ct->health = STR("unhealthy");        /* as Docker: nobody looks any more */
	return task_probe_again(c, ct, e) || place_former_gone(c, ct, e) || exit_events(c, ct, e) ? -1 : 0;
}

/* Stopped for it, it goes on elsewhere; when there is no room any more, where it was. */
static int moves_on(struct command_env *c, struct container *ct, struct err *e)
{
	struct err why;

	ct->move = false;
	if (container_relocate(c, ct, &why) == 0)
		return 0;
	if (why.code != ENOSPC && why.code != EINVAL)
		return err_set(e, why.code, "%s", why.msg);
	ct->start_gen++;
	return 0;
}

/* As with Docker, a container without a restart policy stays stopped after a reboot. But one that a failover would start elsewhere starts here too. */
static bool resumes_after_boot(const struct container *ct)
{
	struct str policy = ct->host.restart_policy.name;

	if (container_follows_failover(ct) && !ct->stopped_by_user && !ct->host.auto_remove && !container_runs_once(ct))
		return true;
	return ct->want == WANT_RUNNING && !ct->stopped_by_user && (ct->task.id.n || (policy.n && !str_is(policy, "no")));
}

/* Exit codes are recorded once: only a container that is known to run can exit. */
static int exited(struct command_env *c, struct container *ct, const struct node_report *r, struct err *e)
{
	struct container before = *ct;
	int64_t ran_ms;
	int again;

	if (!container_is_running(ct) || r->gen != ct->gen)
		return 0;
	ct->oom_killed = r->oom_killed;
	ct->oom_reason = str_head(r->error, r->oom_killed ? ERR_MSG_MAX : 0);
	if (r->unseen && ledger_container_interrupted(c, ct, r->last_seen.ns, e))
		return -1;
	if ((r->overdue && kill_event(c, ct, 9, e)) || container_died(c, ct, r->exit_code, r->finished.ns, e))
		return -1;
	if (ct->move && container_moves(ct))
		return moves_on(c, ct, e);
	ct->move = false;
	if (ct->start_gen != ct->gen && ct->want == WANT_RUNNING)
		return 0;                             /* a restart: its start comes next, ports stay taken */
	if (r->interrupted && resumes_after_boot(ct)) {
		ct->backoff_ms = 0;
		ct->next_start = r->finished;
		ct->status = STATUS_RESTARTING;
		return 0;
	}
	if (!r->halted && (again = task_process_ended(c, ct, e)))
		return again < 0 ? -1 : 0;
	if (r->unseen)                                /* no failure of its own: it has all its tries again, as with Docker */
		before.restart_count = ct->restart_count = 0;
	if (!r->halted && container_restarts(&before, r->exit_code)) {
		ran_ms = (r->finished.ns - ct->started.ns) / 1000000;
		ct->backoff_ms = container_backoff(&before, ran_ms);
		ct->next_start.ns = r->finished.ns + ct->backoff_ms * 1000000;
		ct->crashes = r->unseen ? (struct crashes){ 0 } : container_crashes_after(&before, ran_ms, r->exit_code);
		ct->restart_count += !r->unseen;
		ct->status = STATUS_RESTARTING;
		return 0;
	}
	if (ct->want == WANT_REMOVED) {
		ct->status = STATUS_REMOVING;
	} else if (ct->host.auto_remove) {
		ct->want = WANT_REMOVED;
		ct->status = STATUS_REMOVING;
	} else {
		ct->want = WANT_STOPPED;
	}
	return free_ports(c, ct, e);
}

static int paused(struct command_env *c, struct container *ct, bool on, struct err *e)
{
	if (!container_is_running(ct) || (ct->status == STATUS_PAUSED) == on)
		return 0;
	ct->status = on ? STATUS_PAUSED : STATUS_RUNNING;
	return event_container(c, ct, on ? "pause" : "unpause", NULL, e);
}

/* --- the end of a container --- */

static int spare_shared(struct command_env *c, const struct container *owner, struct map *names, struct err *e)    /* --volumes-from */
{
	auto_scan s = scan_containers(c, owner->account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct))
		for (size_t i = 0; i < ct.mounts.n && !str_eq(ct.id, owner->id); i++)
			map_del(names, ct.mounts.v[i].name);
	return s.rc;
}

static int drop_volumes(struct command_env *c, const struct container *ct, struct err *e)
{
	struct map own = { 0 };
	int rc;

	if (!ct->remove_volumes && !ct->host.auto_remove)
		return 0;
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (ct->mounts.v[i].anonymous || ct->mounts.v[i].inherited)
			map_put(&own, ct->mounts.v[i].name, &own);
	rc = own.n ? spare_shared(c, ct, &own, e) : 0;
	for (size_t i = 0; rc == 0 && i < ct->mounts.n; i++)
		if (map_del(&own, ct->mounts.v[i].name))
			rc = volume_discard(c, ct->account, ct->mounts.v[i].name, e);
	map_release(&own);
	return rc;
}

int container_forget(struct command_env *c, struct container *ct, struct err *e)
{
	struct str holder, name = key_make(c->a, "n", ct->account, ct->name, STR_NONE);
	struct pairs at = { 0 };

	if (ct->error.n)                              /* with --rm this event is all that is left to tell why */
		pairs_set(c->a, &at, STR("error"), ct->error);
	if (container_is_running(ct)) {               /* its exit was never reported: killed on the way out */
		ct->exit_code = 137;
		ct->finished.ns = c->now_ns;
		if (die_event(c, ct, e))
			return -1;
	}
	if (execs_drop(c, ct, e) || drop_volumes(c, ct, e) || free_all(c, ct, e) || place_book(c, ct, -1, e) || booking_hand_over(c, ct, e))
		return -1;
	if (ledger_container_removed(c, ct, e) || door_backend_forget(c, ct, e) || instance_forget(c, ct, e) || task_container_removed(c, ct, e))
		return -1;
	if (txn_get_raw(c->t, name, &holder, e) == 1 && str_eq(holder, ct->id) && txn_del(c->t, name, e))
		return -1;
	return txn_del(c->t, key_make(c->a, "C", ct->id, STR_NONE, STR_NONE), e) ||
	       firewall_guard(c, ct, false, e) ||
	       txn_del_all(c->t, key_prefix(c->a, "f", ct->account, ct->id), e) ||
	       txn_del(c->t, key_make(c->a, "w", ct->node, ct->id, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "h", ct->account, ct->id, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "c", ct->account, ct->id, STR_NONE), e) ||
	       event_container(c, ct, "destroy", &at, e) ? -1 : 0;
}

/* What a node says of a container that was moved away from it, or is gone: all that counts is that it has nothing of it
 * any more. */
static int left_behind(struct command_env *c, const struct node_report *r, struct err *e)
{
	return r->removed && (stale_addresses_release(c, c->node, r->id, e) || txn_del(c->t, key_make(c->a, "w", c->node, r->id, STR_NONE), e)) ? -1 : 0;
}

/* The account in the report is a hint; the key "C/" knows. */
static int find(struct command_env *c, const struct node_report *r, struct container *ct, struct err *e)
{
	struct str account;
	int rc = txn_get_raw(c->t, key_make(c->a, "C", r->id, STR_NONE, STR_NONE), &account, e);

	if (rc <= 0)
		return rc;
	return txn_get(c->t, c->a, key_make(c->a, "c", arena_str(c->a, account), r->id, STR_NONE), container_fields, ct, e);
}

COMMAND(cmd_node_report)
{
	struct node_report *r = in;
	struct container ct = { 0 };
	int rc = find(c, r, &ct, e);

	(void)result;
	if (rc < 0)
		return -1;
	if (rc == 0 || !str_eq(ct.node, c->node))
		return left_behind(c, r, e);
	c->account = ct.account;
	if (r->running && running(c, &ct, r, e))
		return -1;
	if (r->start_failed && start_failed(c, &ct, r, e))
		return -1;
	if (r->busy_port && r->gen == ct.start_gen && !container_is_running(&ct) && replace_port(c, &ct, r->busy_port, e))
		return -1;
	if (r->networked && endpoints_report(c, &ct, r, e))
		return -1;
	if (r->health.status.n && health_changed(c, &ct, r, e))
		return -1;
	if (r->exited && exited(c, &ct, r, e))
		return -1;
	if (r->killed && r->kill_gen > ct.kill_done && r->kill_gen <= ct.kill_gen)
		signals_delivered(&ct, r->kill_gen);
	if ((r->paused && paused(c, &ct, true, e)) || (r->unpaused && paused(c, &ct, false, e)))
		return -1;
	/* A removal needs its wish: --rm has it from the exit, a forced one from the command. */
	if (r->removed && ct.want == WANT_REMOVED)
		return stale_addresses_release(c, ct.node, ct.id, e) || addresses_hand_over(c, &ct, e) || container_forget(c, &ct, e) ? -1 : 0;
	return container_save(c, &ct, e);
}

/* What a node tells of itself is multiplied and added; some file systems tell of 8 EiB. */
static int64_t at_most(int64_t told, uint64_t most)
{
	return (uint64_t)told < most ? told : (int64_t)most;
}

COMMAND(cmd_node_register)
{
	struct node *n = in, old = { 0 };
	struct str key = key_make(c->a, "d", n->id, STR_NONE, STR_NONE);
	bool moved;
	int rc;

	if (!n->id.n || n->id.n > 64)
		return err_set(e, EINVAL, "a node needs an id");
	if (!str_eq(n->id, c->node))
		return err_set(e, EPERM, "node %.*s registers only itself", STR_ARG(c->node));
	rc = txn_get(c->t, c->a, key, node_fields, &old, e);
	if (rc < 0)
		return -1;
	if (rc == 0 && txn_has(c->t, key_make(c->a, "D", n->id, STR_NONE, STR_NONE)))
		return err_set(e, EPERM, "node %.*s was removed from this data center", STR_ARG(n->id));
	if (rc && ledger_node_started(c, n, e))
		return -1;
	n->last_usage.ns = 0;
	n->joined.ns = rc ? old.joined.ns : c->now_ns;
	n->seen.ns = c->now_ns;
	n->cpus = at_most(n->cpus, 65536);
	n->memory = at_most(n->memory, 1ull << 52);
	n->memory_reserve = at_most(n->memory_reserve, (uint64_t)n->memory / 2);
	n->disk = at_most(n->disk, 1ull << 52);
	n->other_ips.n = (size_t)at_most((int64_t)n->other_ips.n, NODE_OTHER_IPS_MAX);
	n->subnets.n = (size_t)at_most((int64_t)n->subnets.n, NODE_SUBNETS_MAX);
	n->unreachable.n = (size_t)at_most((int64_t)n->unreachable.n, NODE_UNREACHABLE_MAX);
	n->taken_ports.n = (size_t)at_most((int64_t)n->taken_ports.n, NODE_TAKEN_PORTS_MAX);
	n->full_quotas.n = (size_t)at_most((int64_t)n->full_quotas.n, NODE_FULL_QUOTAS_MAX);
	n->availability = old.availability;           /* who it is and what operators said of it stays */
	n->labels = old.labels;
	n->state = old.state;
	n->shutdown &= old.shutdown;
	n->worker = old.worker;
	n->group = old.group;
	n->former_group = old.former_group;
	n->sight = old.sight;
	n->tunnel = old.tunnel;
	n->wireguard = str_head(n->wireguard, TUNNEL_PROBLEM_MAX);
	n->runs_as_worker |= old.worker && old.runs_as_worker; /* only a promotion brings the keys back */
	n->server = old.server ? old.server : c->server;
	n->key = old.key.n ? old.key : n->key;
	if (rc && (!n->address.n || (str_starts(n->address, STR("127.")) && !str_starts(old.address, STR("127.")))))
		n->address = old.address;             /* it has none yet, after a boot: others look for it where it was */
	moved = rc && (!str_eq(n->address, old.address) || !strs_eq(&n->other_ips, &old.other_ips) ||
		       !pairs_eq(&n->listeners, &old.listeners) || n->runs_as_worker != old.runs_as_worker || n->mtu != old.mtu);
	if (records_check(c, n->records, e) || node_name_again(c, n, old.name, e) || txn_put(c->t, key, node_fields, n, e) || place_node_changed(c, n, e) ||
	    records_raise(c, e) || (moved && node_event(c, n, "update", e))) /* by that the others hear of it */
		return -1;
	if (old.shutdown && !n->shutdown && shutdown_end(c, n, e))
		return -1;
	*result = rec_encode_arena(c->a, node_fields, n);
	return 0;
}
