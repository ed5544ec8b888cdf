/* What is wanted of a container after it was created: start, stop, kill, remove... These write wishes; the node makes
 * them so and reports (cmd/node.c). */
#include "codec/rec.h"
#include "model/billing/package.h"
#include "store/network/address_handover.h"
#include "store/container/booking.h"
#include "store/cmd.h"
#include "store/node/failover.h"
#include "store/network/pool.h"
#include "store/volume/places.h"
#include "store/account/suspension.h"
#include "store/service/task.h"
#include "store/account/tenancy.h"

#include <errno.h>

#define SIGNALS_WAITING 64                            /* of one container, for its node */

static int save_event(struct command_env *c, struct container *ct, const char *action, struct err *e)
{
	return container_save(c, ct, e) || (action && event_container(c, ct, action, NULL, e)) ? -1 : 0;
}

static bool is_up(const struct container *ct)         /* has a process, or will soon without being asked again */
{
	return container_is_running(ct) || ct->status == STATUS_RESTARTING;
}

static int not_removed(const struct container *ct, struct err *e)
{
	if (ct->want != WANT_REMOVED)
		return 0;
	return err_set(e, EBUSY, "removal of container %.*s is already in progress", STR_ARG(ct->id));
}

COMMAND(cmd_container_event)
{
	struct container_event *ev = in;
	struct container ct = { 0 };

	(void)result;
	return container_load(c, ev->id, &ct, e) || event_container(c, &ct, arena_cstr(c->a, ev->action), &ev->attributes, e) ? -1 : 0;
}

/* --- start, stop, restart --- */

/* Every start that no restart policy or failover makes passes here. `waits`: it may wait for the failover of a volume. */
static int begin_start(struct command_env *c, struct container *ct, bool waits, struct err *e)
{
	bool keeps = container_is_running(ct) && has_ports(c, ct); /* else it was stopped before it ran, and has not ended yet */
	struct reach reach;

	if (tenancy_admit_vm(c, ct, e))
		return -1;
	if (suspension_refuse(c, "nothing can start", e) || grant_check(c, ct, e) || reach_read(command_state(c), ct, ct->node, &reach, e))
		return -1;
	if (reach.home_is_down && !waits)
		return err_set(e, ENOSPC, "%s", reach_explain(c->a, &reach).p);
	if (container_join_awaited(c, ct, e) || booking_start(c, ct, e) || addresses_inherit(c, ct, e))
		return -1;
	ct->suspended = false;                        /* before its ports are freed */
	if (endpoints_ready(c, ct, e) || own_address_start(c, ct, e) || (!keeps && (free_ports(c, ct, e) || ports_bind(c, ct, e) || alloc_ports(c, ct, e))))
		return -1;
	ct->want = WANT_RUNNING;
	ct->start_gen++;
	ct->host.auto_remove |= ct->suspended_auto_remove;
	ct->stopped_by_user = ct->want_paused = ct->suspended_auto_remove = false;
	ct->restart_count = ct->backoff_ms = 0;
	ct->crashes = (struct crashes){ 0 };
	ct->next_start.ns = 0;
	if (ct->status == STATUS_RESTARTING)
		ct->status = STATUS_EXITED;
	return 0;
}

COMMAND(cmd_container_start)
{
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, ((struct by_id *)in)->id, &ct, e))
		return -1;
	if (ct.want == WANT_REMOVED)
		return err_set(e, EBUSY, "container is marked for removal and cannot be started");
	if (ct.status == STATUS_PAUSED)
		return err_set(e, EBUSY, "cannot start a paused container, try unpause instead");
	if (place_reachable(c, &ct, e))               /* first: on a lost node, "running already" is not known */
		return -1;
	if (ct.want == WANT_RUNNING && (is_up(&ct) || ct.gen != ct.start_gen))
		return err_set(e, EALREADY, "container %.*s is running already", STR_ARG(ct.id));
	if (((ct.start_gen || ct.task.retired) && task_refuse(&ct, "started again", e)) || begin_start(c, &ct, false, e))
		return -1;
	return container_save(c, &ct, e);
}

int container_wish_start(struct command_env *c, struct container *ct, struct err *e)
{
	return begin_start(c, ct, place_lost(c, ct->node), e) ?: container_save(c, ct, e);
}

COMMAND(cmd_start_refused)
{
	struct start_refused *q = in;
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, q->id, &ct, e))
		return -1;
	if (ct.want != WANT_STOPPED || is_up(&ct))    /* another start has succeeded meanwhile */
		return 0;
	ct.error = q->error;
	if (!ct.exit_code)
		ct.exit_code = 128;                   /* as Docker */
	return container_save(c, &ct, e);
}

/* The signal by number, as in the kill event that dockerd sends for a stop. */
static int stop_parameters(struct command_env *c, struct container *ct, const struct container_stop *q, int *signal, struct err *e)
{
	struct str name = q->signal.n ? q->signal : ct->config.stop_signal;

	*signal = name.n ? signal_parse(name, q->signal.n ? e : NULL) : 15;
	if (*signal < 0 && q->signal.n)
		return -1;
	if (*signal < 0)                              /* an image's, which may be any text: the node sends this one then */
		*signal = 15;
	ct->stop_signal = q->signal;
	ct->stop_timeout_s = q->has_timeout ? q->timeout_s : container_stop_timeout(ct);
	if ((uint64_t)ct->stop_timeout_s > SUSPENSION_GRACE_S && account_is_suspended(c, ct->account))
		ct->stop_timeout_s = SUSPENSION_GRACE_S;
	return 0;
}

int kill_event(struct command_env *c, const struct container *ct, int signal, struct err *e)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("signal"), arena_printf(c->a, "%d", signal));
	return event_container(c, ct, "kill", &at, e);
}

/* Nothing runs: it waits for its next start, or for its first. */
static int start_no_more(struct command_env *c, struct container *ct, struct err *e)
{
	ct->want = WANT_STOPPED;
	ct->stopped_by_user = true;
	if (ct->status == STATUS_RESTARTING)
		ct->status = STATUS_EXITED;
	if (ct->host.auto_remove) {                   /* `run --rm` waits for its removal, which no end will bring */
		ct->want = WANT_REMOVED;
		ct->status = STATUS_REMOVING;
	}
	ct->next_start.ns = 0;
	if (endpoints_down(c, ct, e))                 /* networks that it was to leave: no node will tell of them */
		return -1;
	return free_ports(c, ct, e) || save_event(c, ct, ct->status == STATUS_EXITED ? "stop" : NULL, e) ? -1 : 0;
}

static int begin_stop(struct command_env *c, struct container *ct, const struct container_stop *q, struct err *e)
{
	int signal;

	if (stop_parameters(c, ct, q, &signal, e))
		return -1;
	if (!container_is_running(ct))
		return start_no_more(c, ct, e);
	ct->want = WANT_STOPPED;
	ct->stopped_by_user = true;
	ct->want_paused = false;                      /* or it would not hear of it */
	return kill_event(c, ct, signal, e) || container_save(c, ct, e) ? -1 : 0;
}

int container_wish_stop(struct command_env *c, struct container *ct, struct err *e)
{
	return begin_stop(c, ct, &(struct container_stop){ 0 }, e);
}

COMMAND(cmd_container_stop)
{
	struct container_stop *q = in;
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, q->id, &ct, e))
		return -1;
	if (ct.suspended && c->actor.n) {             /* the operator keeps it from starting with the others */
		ct.suspended = false;
		return (container_is_running(&ct) ? 0 : free_ports(c, &ct, e)) ?: container_save(c, &ct, e);
	}
	if (ct.want == WANT_REMOVED || (!is_up(&ct) && ct.want != WANT_RUNNING))
		return err_set(e, EALREADY, "container %.*s is not running", STR_ARG(ct.id));
	return place_reachable(c, &ct, e) ?: begin_stop(c, &ct, q, e);
}

COMMAND(cmd_container_restart)
{
	struct container_stop *q = in;
	struct container ct = { 0 };
	int signal;

	(void)result;
	if (container_load(c, q->id, &ct, e) || not_removed(&ct, e) || place_reachable(c, &ct, e) || stop_parameters(c, &ct, q, &signal, e) ||
	    task_restart_admit(c, &ct, e) || begin_start(c, &ct, false, e))
		return -1;
	ct.restart_gen = ct.start_gen;
	if (container_is_running(&ct) && kill_event(c, &ct, signal, e))
		return -1;
	return container_save(c, &ct, e);
}

COMMAND(cmd_container_kill)
{
	struct container_kill *q = in;
	struct container ct = { 0 };
	int stop = 15;

	(void)result;
	if (container_load(c, q->id, &ct, e))
		return -1;
	if (!is_up(&ct))
		return err_set(e, EBUSY, "Cannot kill container: %.*s: container %.*s is not running", STR_ARG(ct.name),
		               STR_ARG(ct.id));
	if (place_reachable(c, &ct, e))
		return -1;
	if (q->signal < 1 || q->signal > 64)
		return err_set(e, EINVAL, "invalid signal: %lld", (long long)q->signal);
	if (ct.status == STATUS_RESTARTING)           /* nobody is there to hear it; as with Docker it does not start again */
		return start_no_more(c, &ct, e);
	if (ct.config.stop_signal.n && (stop = signal_parse(ct.config.stop_signal, NULL)) < 0)
		stop = 15;
	if (ct.kill_signals.n >= SIGNALS_WAITING)
		return err_set(e, EAGAIN, "%d signals wait for container %.*s already; try again", SIGNALS_WAITING, STR_ARG(ct.id));
	ct.kill_gen++;
	ct.kill_signal = q->signal;
	ct.kill_signals = arena_printf(c->a, "%.*s%c", STR_ARG(ct.kill_signals), (int)q->signal);
	if (q->signal == 9 || q->signal == 15 || q->signal == stop)
		ct.stopped_by_user = true;
	/* A paused container gets the signal when it goes on; as with Docker it does for one that is to end it. */
	if (!ct.config.stop_signal.n || q->signal == 9 || q->signal == stop)
		ct.want_paused = false;
	return kill_event(c, &ct, (int)q->signal, e) || container_save(c, &ct, e) ? -1 : 0;
}

COMMAND(cmd_container_pause)
{
	struct container_pause *q = in;
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, q->id, &ct, e))
		return -1;
	if (ct.status == STATUS_PAUSED || ct.want_paused)
		return err_set(e, EBUSY, "Container %.*s is already paused", STR_ARG(ct.id));
	if (ct.status == STATUS_RESTARTING)
		return err_set(e, EBUSY, "Container %.*s is restarting, wait until the container is running", STR_ARG(ct.id));
	if (!container_is_running(&ct) || ct.want != WANT_RUNNING)
		return err_set(e, EBUSY, "Container %.*s is not running", STR_ARG(ct.id));
	if (place_reachable(c, &ct, e))
		return -1;
	ct.want_paused = true;
	ct.commit_pause = q->commit;
	return container_save(c, &ct, e);
}

COMMAND(cmd_container_unpause)
{
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, ((struct by_id *)in)->id, &ct, e))
		return -1;
	if (ct.status != STATUS_PAUSED && !(ct.want_paused && container_is_running(&ct)))
		return err_set(e, EBUSY, "Container %.*s is not paused", STR_ARG(ct.id));
	if (place_reachable(c, &ct, e))
		return -1;
	ct.want_paused = false;
	return container_save(c, &ct, e);
}

/* --- remove, rename, update --- */

/* Its node is not there to do it. The pending-work key stays, for a node that comes back with what it had. */
static int remove_now(struct command_env *c, struct container *ct, struct err *e)
{
	if ((is_up(ct) || ct->gen != ct->start_gen) && stale_addresses_retain(c, ct, e))
		return -1;
	return container_forget(c, ct, e) || txn_put_raw(c->t, key_make(c->a, "w", ct->node, ct->id, STR_NONE), ct->account, e) ? -1 : 0;
}

/* Its node starts it, or will: the image may be on its way from another node, and it may have come from a lost one. */
static bool is_starting(const struct container *ct)
{
	return ct->want == WANT_RUNNING && ct->gen != ct->start_gen;
}

COMMAND(cmd_container_remove)
{
	struct container_remove *q = in;
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, q->id, &ct, e) || (!(q->force && place_lost(c, ct.node)) && not_removed(&ct, e)))
		return -1;                            /* a lost node does not go on with it: by force it ends here */
	if (instance_check_removable(c, &ct, e) || (!q->force && dormant_refuse_removal(&ct, e)))
		return -1;
	if (!q->force && ct.status == STATUS_PAUSED)
		return err_set(e, EBUSY, "cannot remove container \"/%.*s\": container is paused and must be unpaused first",
		               STR_ARG(ct.name));
	if (!q->force && (is_up(&ct) || is_starting(&ct)))
		return err_set(e, EBUSY, "cannot remove container \"/%.*s\": container is running: stop the container before "
		               "removing or force remove", STR_ARG(ct.name));
	ct.want = WANT_REMOVED;
	ct.task.dormant = false;
	ct.remove_force = q->force;
	ct.remove_volumes = q->volumes;
	ct.stopped_by_user = true;
	ct.next_start.ns = 0;
	if (place_lost(c, ct.node))
		return q->force ? remove_now(c, &ct, e) : place_reachable(c, &ct, e);
	if (container_is_running(&ct))
		return kill_event(c, &ct, 9, e) || container_save(c, &ct, e) ? -1 : 0;
	ct.status = STATUS_REMOVING;
	return container_save(c, &ct, e);
}

COMMAND(cmd_container_rename)
{
	struct container_rename *q = in;
	struct container ct = { 0 };
	struct pairs at = { 0 };
	struct str holder, old;

	(void)result;
	if (q->name.n && q->name.p[0] == '/')
		q->name = str_drop(q->name, 1);
	if (container_load(c, q->id, &ct, e) || container_name_check(q->name, e) || not_removed(&ct, e))
		return -1;
	if (str_eq(ct.name, q->name))
		return err_set(e, EINVAL, "Renaming a container with the same name as its current name");
	if (txn_get_raw(c->t, key_make(c->a, "n", ct.account, q->name, STR_NONE), &holder, e) == 1)
		return err_set(e, EEXIST, "Conflict. The container name \"/%.*s\" is already in use by container \"%.*s\". You have to "
		               "remove (or rename) that container to be able to reuse that name.", STR_ARG(q->name), STR_ARG(holder));
	old = ct.name;
	ct.name = q->name;
	pairs_set(c->a, &at, STR("oldName"), arena_printf(c->a, "/%.*s", STR_ARG(old)));
	return txn_del(c->t, key_make(c->a, "n", ct.account, old, STR_NONE), e) ||
	       txn_put_raw(c->t, key_make(c->a, "n", ct.account, ct.name, STR_NONE), ct.id, e) ||
	       container_save(c, &ct, e) || event_container(c, &ct, "rename", &at, e) ? -1 : 0;
}

static void take(int64_t *to, int64_t from)           /* zero: not given */
{
	if (from)
		*to = from;
}

static void take_str(struct str *to, struct str from)
{
	if (from.n)
		*to = from;
}

static bool has_sizes(const struct host_config *h)
{
	return h->memory || h->memory_swap || h->memory_reservation || h->nano_cpus || h->cpu_quota || h->cpu_period || h->cpu_shares ||
	       h->pids_limit || h->blkio_weight || h->cpuset_cpus.n || h->cpuset_mems.n;
}

/* The kernel takes no limit below what is used, and the node may never hear of it. Until it has said so, what may be running has what it had. */
static int resize(struct command_env *c, const struct container *before, struct container *ct, bool new_package, struct err *e)
{
	const struct resources *had = container_holds(before);
	bool may_run = container_is_running(ct) || !container_settled(ct);

	if (container_resources(c, ct, &ct->resources, e))
		return -1;
	if (new_package)
		container_show_package(c, ct);
	ct->former = may_run && had->memory > ct->resources.memory ? *had : (struct resources){ 0 };
	if (ct->disk_most < before->resources.disk)
		ct->disk_most = before->resources.disk;
	for (size_t i = 0; i < ct->mounts.n; i++)
		if (str_is(ct->mounts.v[i].type, "volume") &&
		    volume_ensure(c, &(struct volume){ .account = ct->account, .name = ct->mounts.v[i].name, .node = ct->node, .disk = ct->resources.disk }, e))
			return -1;
	return place_resize(c, before, ct, e);
}

COMMAND(cmd_container_update)
{
	struct container_update *q = in;
	struct host_config *w = &q->host, *h;
	struct container ct = { 0 }, before;
	struct cluster dc = { 0 };
	bool chooses;

	if (container_load(c, q->id, &ct, e) || not_removed(&ct, e) || task_refuse(&ct, "updated", e))
		return -1;
	before = ct;
	h = &ct.host;
	if (w->restart_policy.name.n && !str_is(w->restart_policy.name, "no") && h->auto_remove)
		return err_set(e, EBUSY, "Restart policy cannot be updated because AutoRemove is enabled for the container");
	if (w->memory && !w->memory_swap && h->memory_swap > 0 && w->memory > h->memory_swap)
		return err_set(e, EINVAL, "Memory limit should be smaller than already set memoryswap limit, update the memoryswap at "
		               "the same time");
	if (w->memory_swap > 0 && !w->memory && w->memory_swap < h->memory)
		return err_set(e, EINVAL, "Minimum memoryswap limit should be larger than memory limit, see usage");
	if (w->nano_cpus)                             /* one way to say it replaces the other */
		h->cpu_quota = h->cpu_period = 0;
	if (w->cpu_quota)
		h->nano_cpus = 0;
	take(&h->memory, w->memory);
	ct.asked.no_memory &= !w->memory;
	take(&h->memory_swap, w->memory_swap);
	take(&h->memory_reservation, w->memory_reservation);
	take(&h->nano_cpus, w->nano_cpus);
	take(&h->cpu_quota, w->cpu_quota);
	take(&h->cpu_period, w->cpu_period);
	take(&h->cpu_shares, w->cpu_shares);
	take(&h->cpu_rt_period, w->cpu_rt_period);
	take(&h->cpu_rt_runtime, w->cpu_rt_runtime);
	take(&h->pids_limit, w->pids_limit);
	take(&h->blkio_weight, w->blkio_weight);
	take_str(&h->cpuset_cpus, w->cpuset_cpus);
	take_str(&h->cpuset_mems, w->cpuset_mems);
	if (w->restart_policy.name.n)
		h->restart_policy = w->restart_policy;
	if (!container_moves(&before) && (cluster_load(c, &dc, e) || (container_is_fenced(&ct, &dc) && place_reachable(c, &ct, e))))
		return -1;                            /* a lost node would not know that it has to stop it */
	chooses = w->memory || (!h->memory && w->memory_reservation > ct.resources.memory);
	if (chooses)                                  /* replaces the package, however that was chosen */
		ct.config.labels = labels_without_package(c->a, &ct.config.labels);
	if (q->package.n) {
		pairs_set(c->a, &ct.config.labels, STR(PACKAGE_LABEL), q->package);
		h->memory_swap = 0;                   /* it included the old memory */
	}
	/* Its package may be gone, or another of that name: what is not asked for stays. */
	if ((has_sizes(w) || q->package.n) && resize(c, &before, &ct, chooses || q->package.n, e))
		return -1;
	ct.updated = c->revision;
	*result = rec_encode_arena(c->a, container_updated_fields, &(struct container_updated){ ct.id, ct.updated, ct.former.memory > 0 });
	return save_event(c, &ct, "update", e);
}

COMMAND(cmd_container_updated)
{
	struct container_updated *q = in;
	struct container ct = { 0 };

	(void)result;
	if (container_load(c, q->id, &ct, e))
		return -1;
	return ct.updated == q->revision && (place_former_gone(c, &ct, e) || container_save(c, &ct, e)) ? -1 : 0;
}
