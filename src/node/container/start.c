/* The start of a container: what it needs is looked for here, then a child, which becomes its shim, makes it. What becomes of that it tells
 * as an event (node/container/life.c). */
#include "model/door/door.h"
#include "node/volume/disk_holders.h"
#include "node/volume/drbd_volumes.h"
#include "node/container/start.h"
#include "node/image/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "model/node/failover.h"
#include "model/account/grant.h"
#include "node/container/cpusets.h"
#include "node/image/fetch.h"
#include "node/volume/handover.h"
#include "node/container/interrupted.h"
#include "node/network/sync.h"
#include "node/network/transit.h"
#include "node/container/start_steps.h"
#include "node/container/life.h"
#include "node/container/turns.h"
#include "node/network/net.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "node/volume/snapshots.h"
#include "node/volume/shares.h"
#include "node/container/spec.h"
#include "node/volume/transfer.h"
#include "node/watchdog.h"
#include "os/fd.h"
#include "store/backup/restored.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define CONTENT_AGAIN_MS 2000                         /* between looks at the record of an image that a restore has left empty */
#define FULL_BYTES  (16 << 20)
#define FULL_INODES 64
#define IMAGE_AGAIN_MS 30000                          /* who has the image may be away for long */

void start_attach_close(struct pending_attach *p)
{
	loop_remove(&p->l->n->loop, &p->watch);
	list_remove(&p->link);
	close(p->attach.fd);
	arena_release(&p->arena);
	free(p);
}

void start_attaches_close(struct local *l)
{
	struct list *pos, *tmp;

	list_each(pos, tmp, &l->attaches)
		start_attach_close(list_entry(pos, struct pending_attach, link));
}

/* They came while it was being started, when its shim had been given the others. */
void start_attaches_late(struct local *l)
{
	struct list *pos, *tmp;

	list_each(pos, tmp, &l->attaches) {
		struct pending_attach *p = list_entry(pos, struct pending_attach, link);

		shim_ask(l, &(struct shim_call){ .op = SHIM_ATTACH, .attach = p->attach.opts }, p->attach.fd, NULL, NULL);
		start_attach_close(p);
	}
}

/* A quota and some limits of the kernel give ENOSPC too, so this looks at the disk. */
static struct str blame_full_disk(struct arena *a, const struct node_role *n, struct str sentence)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct statvfs fs;

	if (fstatvfs(n->rt.data, &fs) || (fs.f_bavail * fs.f_frsize >= FULL_BYTES && (!fs.f_files || fs.f_favail >= FULL_INODES)))
		return sentence;
	gethostname(host, sizeof host - 1);
	return arena_printf(a, "the disk of node %s is full, and an operator must make room there: %.*s", n->name.n ? arena_cstr(a, n->name) : host,
			    STR_ARG(sentence));
}

void start_failed(struct local *l, int code, int exit_code, struct str sentence)
{
	auto_arena a = ARENA_INIT;
	struct node_report r = { .id = l->id, .account = l->account, .start_failed = true, .gen = l->gen, .exit_code = exit_code,
		.error_code = code ? code : EIO, .error = sentence, .finished.ns = clock_wall_ns() };

	if (code == ENOSPC)
		r.error = blame_full_disk(&a, l->n, sentence);
	l->phase = IDLE;
	start_attaches_close(l);
	l->n->ports_dirty = l->n->ports_dirty || l->rec.ports.n;
	log_info("container did not start", L("id", l->id), L("why", sentence));
	report_send(l->n, l, &r);
}

/* The soft limit is the hard one, as with Docker 28, up to a million: some programs loop over all possible descriptors. */
static void files_as_ours(const struct node_role *n, struct arena *a, struct runtime_ulimits *u)
{
	struct runtime_ulimit *v = arena_new_n(a, struct runtime_ulimit, u->n + 1);
	rlim_t soft = n->files.rlim_max < 1 << 20 ? n->files.rlim_max : 1 << 20;

	for (size_t i = 0; i < u->n; i++) {
		v[i] = u->v[i];
		if (str_is(v[i].name, "nofile"))
			return;
	}
	v[u->n] = (struct runtime_ulimit){ STR("nofile"), (int64_t)soft, (int64_t)n->files.rlim_max };
	*u = (struct runtime_ulimits){ v, u->n + 1 };
}

/* Restart policies and rescheduling start a container without a command that could refuse it. */
static int grant_holds(struct view_txn *t, struct arena *a, const struct container *c, struct err *e)
{
	struct account account = { .login = c->account };

	if (view_get(t, a, key_make(a, "a", c->account, STR_NONE, STR_NONE), account_fields, &account, e) < 0)
		return -1;
	return grant_need(&account, grant_of(c), "starting this container", e);
}

static int content_check(struct local *l, struct view_txn *t, struct err *e)
{
	const struct container *c = &l->rec;

	if (!c->restart_count || image_layers_have(l->n->rt.data, &c->layers))
		return 0;
	return restored_image_check(t, c->account, c->image_id, c->config.image, e);
}

static int start_prepare(struct local *l, struct view_txn *t, struct arena *a, struct runtime_spec *s, struct err *e)
{
	struct node_role *n = l->n;
	const struct container *c = &l->rec;

	if (!n->alone && container_is_replaceable(c) && watchdog_starting(l, t, e)) /* first: this role may die at any moment */
		return err_wrap(e, "the node's watchdog");
	if (grant_of(c) && grant_holds(t, a, c, e))
		return -1;
	spec_make(a, c, s);
	s->disk_room = container_is_door(c) ? 0 : disk_holder_room(t, c->account);
	if (secret_mounts_fill(n, t, a, c, s, e))
		return -1;
	if (container_is_vm(c) && vm_spec(n, t, a, c, s, e))
		return -1;
	build_inputs_add(a, s);
	own_egress_add(n, a, c, s);
	if (shares_check(n, t, c, e) || drbd_volumes_check_container(n, t, c, e) || shares_spec(n, t, a, c, s, e))
		return -1;
	files_as_ours(n, a, &s->ulimits);
	cpusets_assign(n, a, c, s);
	if (spec_join(n, t, a, c, s, e) || net_prepare(n, t, c, e) || firewall_prepare(n, t, c, e))   /* its directories are made by the child: the disk may take long */
		return -1;
	s->net_plan = net_plan(n, a, c);
	for (size_t i = 0; i < c->ports.n; i++) {
		const struct published_port *p = &c->ports.v[i];
		struct str on[2];
		int count = p->own ? 0 : published_addresses(c, p, on);

		for (int k = 0; k < count; k++) {
			struct ip host = { 0 };
			struct err held = { 0 };

			ip_parse(on[k], &host);
			if (overlay_port_probe(str_is(p->proto, "udp") ? 17 : 6, host, (uint16_t)p->host_port, e) == 0)
				continue;
			if (e->code == EADDRINUSE && listeners_check_port(&n->listeners, p->proto, p->host_port, &held))
				*e = held;
			return err_wrap(e, "driver failed programming external connectivity on endpoint %.*s", STR_ARG(c->name));
		}
	}
	return address_claim(l, t, e);
}

static bool leader_retries(const struct local *l)
{
	return container_is_rescheduled(&l->rec);
}

void start_begin(struct local *l, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct runtime_spec s;
	struct err e;
	int report;

	interrupted_forget(l->id);
	if (l->turn.state == TURN_AWAITED || snapshots_busy(l->id) || start_order_waits(l, t) || shares_start_waits(l, t))
		return;
	if (l->rec.restart_count && l->start_timer.slot)
		return;                               /* its image could not be had just now */
	if ((l->rec.restart_count || l->rec.status == STATUS_RESTARTING) && shares_check(l->n, t, &l->rec, &e) && e.code == EAGAIN) {
		loop_after(&l->n->loop, &l->start_timer, SHARE_DIAL_MS);
		return;
	}

	int have = content_check(l, t, &e);

	if (have < 0 && l->rec.status == STATUS_RESTARTING && str_is(l->rec.error, e.msg)) {
		loop_after(&l->n->loop, &l->start_timer, CONTENT_AGAIN_MS); /* one failure has said why it waits */
		return;
	}
	if (have == 0)
		have = fetch_images(l->n, &l->rec, &e);
	if (have == 0 && container_is_vm(&l->rec))
		have = vm_fetch(l->n, t, &e);
	if (have == 0)
		have = resealed_fetch(l->n, t, &l->rec, &e);
	if (have > 0 || spec_join_later(l->n, t, &l->rec) || (have == 0 && net_later(l->n, t, &l->rec)))
		return;                               /* we are called again when the image has come, the other one runs, or it is its account's turn */
	if (have < 0 && l->rec.restart_count && container_moves(&l->rec) && !leader_retries(l)) {
		loop_after(&l->n->loop, &l->start_timer, IMAGE_AGAIN_MS); /* nobody asked for this start, so nobody would ask again */
		return;
	}
	if (have == 0 && drbd_volumes_check_container(l->n, t, &l->rec, &e) && (e.code == EAGAIN || l->rec.started.ns))
		return;                               /* until its volume is mounted; only a first start fails instead */
	if (have == 0 && (!turn_take(l) || net_ports_later(l)))
		return;
	if (have == 0)
		have = initial_files_unpack(l, t, &e);
	if (have > 0)
		return;
	l->gen = l->rec.start_gen;
	l->net_gen = l->rec.net_gen;
	l->phase = STARTING;
	l->stop_sent = l->kill_sent = l->overdue = false;
	l->linger = (struct lingering){ 0 };
	l->took_bpf_room = false;
	l->activity = (struct activity){ 0 };
	l->evicted = (struct eviction_cause){ 0 };
	l->shim = SHIM_HERE;
	if (have < 0 || start_prepare(l, t, &a, &s, &e)) {
		start_failed(l, e.code, 128, str_of(e.msg));
		return;
	}
	transit_before_start(l, t);
	if (l->rec.ports.n) {
		l->n->ports_dirty = true;
		life_ports(l->n);
	}
	report = handover(l, &s, &e);
	if (report < 0) {
		start_failed(l, e.code, 128, str_of(e.msg));
		return;
	}
	start_attaches_close(l);                      /* the child has them */
	life_watch(l, report);
}
