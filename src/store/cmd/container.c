/* Containers: loading, saving, and `create`: everything that is decided about one before it runs. */
#include "base/version.h"
#include "codec/rec.h"
#include "model/billing/package.h"
#include "model/volume/share.h"
#include "model/container/sizing.h"
#include "model/container/vm.h"
#include "store/container/booking.h"
#include "store/project/project.h"
#include "store/account/root_keys.h"
#include "store/service/backend.h"
#include "store/cmd.h"
#include "store/project/deployed.h"
#include "store/node/failover.h"
#include "store/billing/ledger.h"
#include "store/volume/node_volume.h"
#include "store/network/pool.h"
#include "store/record.h"
#include "store/service/task.h"
#include "store/account/tenancy.h"

#include <errno.h>

#define SHOWN(s)        STR_ARG(str_head(s, 128))

int container_load(struct command_env *c, struct str id, struct container *ct, struct err *e)
{
	int rc = txn_get(c->t, c->a, key_make(c->a, "c", c->account, id, STR_NONE), container_fields, ct, e);

	if (rc == 0)
		return err_set(e, ENOENT, "No such container: %.*s", SHOWN(id));
	return rc < 0 ? -1 : 0;
}

int container_save(struct command_env *c, struct container *ct, struct err *e)
{
	struct str work = key_make(c->a, "w", ct->node, ct->id, STR_NONE), val = ct->account;
	size_t written;

	if (booking_follow_stop(c, ct, e) || task_container_changed(c, ct, e))
		return -1;
	written = txn_set(c->t).n;
	if (ledger_container_changed(c, ct, e) || door_backend_save(c, ct, e) ||
	    txn_put(c->t, key_make(c->a, "c", ct->account, ct->id, STR_NONE), container_fields, ct, e))
		return -1;
	if (container_settled(ct))
		return txn_del(c->t, work, e);
	if (txn_set(c->t).n == written && txn_has(c->t, work))
		return 0;
	val = arena_printf(c->a, "%.*s/%lld", STR_ARG(ct->account), (long long)c->revision);
	return txn_put_raw(c->t, work, val, e);
}

struct record_scan scan_containers(struct command_env *c, struct str account, struct err *e)
{
	return scan_all(c, key_prefix(c->a, "c", account, STR_NONE), container_held_fields, e);
}

/* --- sizes --- */

int container_resources(struct command_env *c, const struct container *ct, struct resources *out, struct err *e)
{
	auto_scan s = scan_keys(c->t, STR("p/"), e);
	struct packages all = { 0 };

	while (scan_keys_next(&s)) {
		struct package p = { 0 };

		if (rec_decode(c->a, arena_str(c->a, s.val), package_fields, &p, NULL) == 0)
			ARENA_APPEND(c->a, &all, p);
	}
	return s.rc ? -1 : sizing_resources(c->a, &all, ct, out, e);
}

/* `docker ps` shows and filters by the package; a package by its label says the memory, too. So does one that a reservation has raised, since
 * without the grant only a stated size is reserved in full. */
void container_show_package(struct command_env *c, struct container *ct)
{
	bool raised = !ct->host.memory && !str_is(ct->resources.package, PACKAGE_DEFAULT);

	ct->asked.no_package = !pairs_get(&ct->config.labels, STR(PACKAGE_LABEL));
	if (!ct->asked.no_package || (raised && !ct->booking.overcommits)) {
		ct->asked.no_memory = ct->asked.no_package;
		/* The other two follow, or no container could be made of what inspect shows. */
		if (ct->host.memory && ct->host.memory_swap >= ct->host.memory)
			ct->host.memory_swap = ct->resources.memory + ct->resources.swap;
		ct->host.memory_reservation = ct->resources.memory_reservation = sizing_reservation(ct);
		ct->host.memory = ct->resources.memory;
	}
	pairs_set(c->a, &ct->config.labels, STR(PACKAGE_LABEL), ct->resources.package);
}

/* --- create --- */

static int decide_name(struct command_env *c, struct str wish, struct container *ct, struct err *e)
{
	struct str holder;

	if (wish.n && wish.p[0] == '/')
		wish = str_drop(wish, 1);
	if (!wish.n)
		return alloc_name(c, ct->account, &ct->name, e);
	if (container_name_check(wish, e))
		return -1;
	if (txn_get_raw(c->t, key_make(c->a, "n", ct->account, wish, STR_NONE), &holder, e) == 1)
		return err_set(e, EEXIST, "Conflict. The container name \"/%.*s\" is already in use by container \"%.*s\". You have to "
		               "remove (or rename) that container to be able to reuse that name.", SHOWN(wish), STR_ARG(holder));
	ct->name = wish;
	return 0;
}

static int check_image(struct command_env *c, const struct container *ct, struct err *e)
{
	if (!ct->image_id.n || !txn_has(c->t, key_make(c->a, "i", ct->account, ct->image_id, STR_NONE)))
		return err_set(e, ENOENT, "No such image: %.*s", SHOWN(ct->config.image));
	for (size_t i = 0; i < ct->mounts.n; i++) {
		const struct mount_point *m = &ct->mounts.v[i];

		if (m->image_id.n && !txn_has(c->t, key_make(c->a, "i", ct->account, m->image_id, STR_NONE)))
			return err_set(e, ENOENT, "No such image: %.*s", SHOWN(m->source));
	}
	return 0;
}

/* container:X shares X's network, IPC or processes: X must be there, by id, name or a prefix of the id. */
static int check_shared(struct command_env *c, const struct container *ct, struct str *mode, struct err *e)
{
	struct str holder, other = str_drop(*mode, 10), id = other;
	struct strs keys;

	if (txn_get_raw(c->t, key_make(c->a, "n", ct->account, other, STR_NONE), &holder, e) == 1)
		id = arena_str(c->a, holder);
	else if (txn_keys(c->t, c->a, key_make(c->a, "c", ct->account, other, STR_NONE), 2, &keys, e) == 0 && keys.n == 1)
		id = str_drop(keys.v[0], 2 + ct->account.n + 1);
	if (!id.n || !txn_has(c->t, key_make(c->a, "c", ct->account, id, STR_NONE)))
		return err_set(e, ENOENT, "No such container: %.*s", SHOWN(other));
	*mode = arena_printf(c->a, "container:%.*s", STR_ARG(id));
	return 0;
}

/* Only a running one can be joined, so no two containers come to name each other. */
int container_join_awaited(struct command_env *c, struct container *ct, struct err *e)
{
	struct str mode = ct->asked.network_mode;
	struct container other = { 0 };

	if (!mode.n)
		return 0;
	if (check_shared(c, ct, &mode, e) || container_load(c, str_drop(mode, 10), &other, e))
		return err_wrap(e, "joining network namespace of container");
	if (!container_is_running(&other))
		return err_set(e, EBUSY, "cannot join network of a non running container: %.*s", STR_ARG(other.name));
	if (ct->nesting || other.nesting || container_is_vm(&other))
		return err_set(e, EINVAL, "cannot join container %.*s, because it is a VM or one of the two uses the grant nesting; connect them by a network instead",
		               STR_ARG(other.name));
	if (!str_eq(other.node, ct->node))
		return err_set(e, ENOSPC, "container %.*s is on another node; create this one again, so that it goes there", STR_ARG(other.name));
	ct->host.network_mode = mode;
	ct->asked.network_mode = STR_NONE;
	ct->config.hostname = other.config.hostname.n ? other.config.hostname : str_head(other.id, 12);
	ct->config.domainname = other.config.domainname;
	return 0;
}

static int check_modes(struct command_env *c, struct container *ct, struct err *e)
{
	struct str *modes[] = { &ct->host.network_mode, &ct->host.pid_mode, &ct->host.ipc_mode };

	for (size_t i = 0; i < 3; i++)
		if (str_starts(*modes[i], STR("container:")) && check_shared(c, ct, modes[i], e))
			return -1;
	return 0;
}

static int decide_network(struct command_env *c, struct container *ct, struct err *e)
{
	struct str mode = ct->host.network_mode;
	struct endpoints_settings wish = ct->endpoints;

	if (ct->config.network_disabled || str_is(mode, "none") || str_is(mode, "host") || str_starts(mode, STR("container:"))) {
		ct->endpoints.n = 0;
		return 0;
	}
	if (wish.n == 0) {
		wish = (struct endpoints_settings){ arena_new(c->a, struct endpoint_settings), 1 };
		wish.v[0].network = mode;
	}
	if (wish.n > ENDPOINTS_MAX)
		return err_set(e, EINVAL, "a container can be on %d networks at most", ENDPOINTS_MAX);
	ct->endpoints = (struct endpoints_settings){ wish.v, 0 };
	for (; ct->endpoints.n < wish.n; ct->endpoints.n++) {
		struct endpoint_settings *ep = &wish.v[ct->endpoints.n];
		struct err why;

		/* As in Docker the network may come later, and the address be another's until then: the start looks again. Compose makes
		 * the new container before it stops the old one. */
		if (endpoint_join(c, ct, ep, &why) == 0 || why.code == ENOENT)
			continue;
		if (why.code != EADDRINUSE)
			return err_set(e, why.code, "%s", why.msg);
		ep->endpoint_id = ep->ip = ep->ip6 = ep->mac = STR_NONE;
	}
	return 0;
}

static int decide_volumes(struct command_env *c, struct container *ct, struct err *e)
{
	for (size_t i = 0; i < ct->mounts.n; i++) {
		struct mount_point *m = &ct->mounts.v[i];
		struct volume v = { .account = ct->account, .node = ct->node, .labels = m->labels, .options = m->options,
			.size = m->tmpfs_size, .mode = m->tmpfs_mode, .disk = sizing_disk(ct) };

		if (!str_is(m->type, "volume"))
			continue;
		if (ct->task.dormant)                 /* a reservation leaves the choice of a home to the first container that runs */
			v.node = STR_NONE;
		if (!m->name.n) {
			m->name = alloc_id(c);
			m->anonymous = true;
			pairs_set(c->a, &v.labels, STR("com.docker.volume.anonymous"), STR(""));
		}
		v.name = m->name;
		v.anonymous = m->anonymous;
		if (str_is(m->driver, DRIVER_SHARED) || (str_is(ct->host.volume_driver, DRIVER_SHARED) && !m->options.n && !m->subpath.n))
			v.driver = STR(DRIVER_SHARED);
		if (volume_ensure(c, &v, e) || node_volume_ensure(c, ct, m, &v, e) || volume_terms_admit(c, &v, ct, e))
			return -1;
		m->driver = v.driver;
		m->options = v.options;
		m->tmpfs_size = v.size;
		m->tmpfs_mode = v.mode;
		m->created_ns = v.created.ns;
	}
	return 0;
}

/* What only commands and reports may say. */
static void reset_fields(struct command_env *c, struct container *ct)
{
	struct account owner = { 0 };

	account_get(c, c->account, &owner, &(struct err){ 0 });
	ct->account = c->account;
	ct->account_id = owner.id;
	ct->suspended = ct->suspended_auto_remove = false;
	ct->node = STR_NONE;
	ct->created.ns = c->now_ns;
	ct->want = WANT_STOPPED;
	ct->start_gen = ct->restart_gen = ct->kill_gen = ct->kill_signal = ct->stop_timeout_s = 0;
	ct->stop_signal = ct->kill_signals = STR_NONE;
	ct->want_paused = ct->remove_volumes = ct->remove_force = ct->stopped_by_user = false;
	ct->status = STATUS_CREATED;
	ct->gen = ct->kill_done = ct->pid = ct->exit_code = ct->error_code = 0;
	ct->oom_killed = false;
	ct->oom_reason = STR_NONE;
	ct->error = STR_NONE;
	ct->started.ns = ct->finished.ns = ct->next_start.ns = 0;
	ct->restart_count = ct->exits = ct->backoff_ms = ct->net_gen = ct->net_done = 0;
	ct->crashes = (struct crashes){ 0 };
	ct->leaving.n = 0;
	ct->net_error = STR_NONE;
	ct->former = (struct resources){ 0 };
	ct->booking = (struct booking){ 0 };
	ct->disk_most = 0;
	ct->initial = (struct initial_files){ 0 };
}

COMMAND(cmd_container_create)
{
	struct container_create *q = in;
	struct container *ct = &q->c;

	if (failover_check_label(ct, e) || tenancy_admit_vm(c, ct, e) || deployed_refuse_copy(c, ct, e) || project_binds_route(c, &ct->mounts, e) < 0)
		return -1;
	if ((ct->asked.ipc_mode.n && records_require(c, RECORDS_0_9, "--ipc=host for an ordinary account", e)) ||
	    (ct->asked.network_mode.n && records_require(c, RECORDS_0_9, "the network of a container that is not there yet", e)))
		return -1;
	reset_fields(c, ct);
	ct->id = alloc_id(c);
	if (decide_name(c, q->name, ct, e) || check_image(c, ct, e) || container_resources(c, ct, &ct->resources, e) ||
	    check_modes(c, ct, e) || decide_network(c, ct, e) || ports_bind(c, ct, e) || own_address_assign(c, ct, e) ||
	    booking_place(c, ct, e) || decide_volumes(c, ct, e) || alloc_slot(c, ct->node, ct->id, &ct->uid_slot, e))
		return -1;
	if (firewall_guard_new(c, ct, e) || root_keys_note_new(c, ct, e))
		return -1;
	if (!ct->config.hostname.n && !str_is(ct->host.network_mode, "host") && !str_is(ct->host.uts_mode, "host") && !ct->asked.network_mode.n &&
	    !str_starts(ct->host.network_mode, STR("container:")))
		ct->config.hostname = str_head(ct->id, 12);
	*result = rec_encode_arena(c->a, container_fields, ct);
	return txn_put_raw(c->t, key_make(c->a, "n", ct->account, ct->name, STR_NONE), ct->id, e) ||
	       txn_put_raw(c->t, key_make(c->a, "C", ct->id, STR_NONE, STR_NONE), ct->account, e) ||
	       txn_put_raw(c->t, key_make(c->a, "c", ct->account, ct->id, STR_NONE), *result, e) || /* settled: no key `w/` */
	       place_book(c, ct, 1, e) || event_container(c, ct, "create", NULL, e) ? -1 : 0;
}
