/* A copy is a new project whose volumes are restored from another one's snapshots. The client fits
 * its services to the rules of a copy (tool/deploy/translate_copy.c), and they are upheld here. */
#include "store/project/project.h"

#include "base/find.h"
#include "model/account/author.h"
#include "model/container/logdest.h"
#include "model/network/cns.h"
#include "model/network/pool.h"
#include "model/project/deploy.h"
#include "model/service/service_endpoint.h"
#include "model/volume/binds.h"
#include "store/container/booking.h"
#include "store/gate/gate.h"
#include "store/project/data.h"
#include "store/project/failover.h"
#include "store/project/places.h"
#include "store/service/service.h"
#include "store/service/task.h"
#include "store/volume/migration.h"
#include "store/volume/restore.h"
#include "store/volume/snapshot_list.h"

#include <errno.h>
#include <sys/param.h>

/* --- making one --- */

static bool is_own_name(struct arena *a, const struct project_record *p, struct str volume)
{
	return str_starts(volume, arena_printf(a, "%.*s_", STR_ARG(p->name))) ||
	       str_eq(volume_name_project(volume), p->name);
}

/* Nothing has run on the volumes of an attempt that was interrupted, so they are discarded. */
static int place_clear(struct command_env *c, const struct project_record *p,
                       const struct used_volumes *all, struct err *e)
{
	struct project_volumes own = project_volumes_of(c->a, all, p);
	struct stack_members members;
	bool is_taken = p->copy_of.filled;

	if (stack_members_read(command_state(c), c->account, p->name, &members, e))
		return -1;
	for (size_t i = 0; i < own.n; i++)
		is_taken |= !p->copy_of.project.n || !own.v[i].is_own ||
		            !volume_is_of_copy(&own.v[i].volume);
	if (is_taken || members.n)
		return err_set(e, EEXIST,
		               "%.*s has services or data already; choose another name with -p, or "
		               "run `triton project remove %.*s`",
		               STR_ARG(p->name), STR_ARG(p->name));
	for (size_t i = 0; i < own.n; i++)
		if (volume_discard(c, c->account, own.v[i].volume.name, e))
			return -1;
	return 0;
}

/* It goes where the deploy has planned, or to the copy's other volumes, or beside its source, where
 * the same constraints hold. Those that cannot be there go to `spare`. */
static int home_choose(struct command_env *c, const struct project_record *p, struct volume *v,
                       struct container *spare, struct err *e)
{
	struct str planned = project_planned_home(c, p, v->name);

	if (planned.n)
		v->node = planned;
	else if (p->layout.is_made && project_home_for(c, v, &v->node, e))
		return -1;
	if (node_check_open(c, v->node, &(struct str){ 0 }, e) == 0)
		return 0;
	if (!spare->node.n &&
	    (container_resources(c, spare, &spare->resources, e) || booking_place(c, spare, e)))
		return -1;
	v->node = spare->node;
	return 0;
}

static int name_check(struct command_env *c, const struct project_record *p, struct str name,
                      struct err *e)
{
	if (volume_name_check(name, e))
		return -1;
	if (is_own_name(c->a, p, name) &&
	    !txn_has(c->t, key_make(c->a, KEY_VOLUME, c->account, name)))
		return 0;
	return err_set(e, EEXIST, "the volume %.*s is not free; choose another name with -p",
	               STR_ARG(name));
}

static struct pairs labels_of(struct arena *a, const struct project_record *copy)
{
	struct pairs labels = { 0 };

	pairs_add(a, &labels, STR(LABEL_STACK), copy->name);
	pairs_add(a, &labels, STR(LABEL_COMPOSE_PROJECT), copy->name);
	pairs_add(a, &labels, STR(LABEL_COPY), copy->name);
	return labels;
}

static int volume_copy(struct command_env *c, const struct project_record *p, struct str name,
                       const struct volume *source, struct container *spare, struct err *e)
{
	struct volume v = { .name = name,
		            .account = c->account,
		            .node = source->node,
		            .driver = source->driver,
		            .labels = labels_of(c->a, p),
		            .disk = volume_quota(source) };
	struct volume_restore r = {
		.volume = name,
		.snapshot = arena_printf(c->a, "%.*s@%.*s", STR_ARG(source->name),
		                         STR_ARG(p->copy_of.snapshot)),
		.taken.ns = c->now_ns,
	};

	if (name_check(c, p, name, e))
		return -1;
	return home_choose(c, p, &v, spare, e) ?: volume_ensure(c, &v, e) ?: restore_begin(c, &r, e);
}

/* The files that a failover has left behind become those of the copy, where they are. */
static int volume_rescue(struct command_env *c, const struct project_record *p, struct str name,
                         struct removed_volume *left, struct err *e)
{
	const struct removed_request q = { { &left->id, 1 }, left->id, .to = name };
	struct volume v = { 0 };

	if (name_check(c, p, name, e) ||
	    command_nest(c, CMD_VOLUME_UNDELETE, removed_request_fields, &q, NULL, e) ||
	    volume_load(c, name, &v, e))
		return -1;
	v.labels = labels_of(c->a, p);
	if (volume_save(c, &v, e))
		return -1;
	return MIN(0, snapshot_schedule_set(
			      c, &v,
			      snapshot_options_replace(c->a, &v.options, &(struct pairs){ 0 }), e));
}

static int volumes_rescue(struct command_env *c, struct project_record *p,
                          const struct pairs *names, struct err *e)
{
	struct removed_volumes all, left = { 0 };

	if (lost_writes_read(command_state(c), c->account, p->copy_of.project, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(all.v[i].label, p->copy_of.snapshot))
			ARENA_APPEND(c->a, &left, all.v[i]);
	for (const struct pair *it = names->v; it < names->v + names->n; it++) {
		struct removed_volume *from = FIND_BY(&left, volume.name, it->val);

		if (!from)
			return err_set(e, ENOENT, "the files of %.*s@%.*s are gone",
			               STR_ARG(str_head(it->val, 128)),
			               STR_ARG(p->copy_of.snapshot));
		if (volume_rescue(c, p, it->key, from, e))
			return -1;
		p->has_volume |= volume_holds_binds(it->key);
		from->label = STR_NONE;
	}
	/* What the copy does not mount is offered by itself from now on. Under the label, it would
	 * pass for the project's data. */
	for (struct removed_volume *it = left.v; it < left.v + left.n; it++) {
		if (!it->label.n)
			continue;
		it->label = STR_NONE;
		if (txn_put(c->t, removed_volume_key(c->a, it), removed_volume_fields, it, e))
			return -1;
	}
	return project_save(c, p, e);
}

static bool is_rescue(const struct project_origin *of)
{
	return str_starts(of->snapshot, STR(LOST_WRITES_LABEL));
}

/* The source lists its snapshots, but for the one that is taken for a copy. */
static bool is_listed(const struct project_record *source, struct str volume, struct str label)
{
	const struct project_snapshot *listed = FIND_BY(&source->snapshots, label, label);

	return listed ? strs_has(&listed->volumes, volume)
	              : snapshot_name_is_automatic(label) && str_starts(label, STR(COPY_SNAPSHOT));
}

/* Snapshots outlast their volume. A user's right to a volume does not cover those of an earlier one
 * with the same name. */
static int snapshot_check(struct command_env *c, const struct project_record *source,
                          const struct project_volume *from, struct str volume, struct str label,
                          struct err *e)
{
	const struct volume_snapshot *it;
	struct volume_snapshots all = { 0 };

	if (from && is_listed(source, volume, label) &&
	    snapshots_list_own(command_state(c), c->account, volume, &all, e))
		return -1;
	if (!from || !(it = FIND_BY(&all, name, label)))
		return err_set(e, ENOENT, "%.*s has no snapshot %.*s@%.*s", STR_ARG(source->name),
		               STR_ARG(str_head(volume, 128)), STR_ARG(label));
	if (gate_sender(c).n && MAX(it->order, it->created.ns) < volume_id(&from->volume))
		return err_set(e, EPERM,
		               "%.*s@%.*s is of a volume that has been removed since; copy it with "
		               "the account's own key",
		               STR_ARG(volume), STR_ARG(label));
	return 0;
}

COMMAND(cmd_project_copy)
{
	const struct project_copy *q = in;
	struct container spare = { .account = c->account };
	struct project_record p, source;
	struct project_volumes sources;
	struct used_volumes all;

	if (!project_name_is_valid(q->of.project) || !str_is_name(q->of.snapshot, 1, 128) ||
	    q->volumes.n > PROJECT_VOLUMES_MAX)
		return err_set(e, EINVAL,
		               "a copy needs a project and a snapshot, and has at most %d volumes",
		               PROJECT_VOLUMES_MAX);
	if (project_load_locked(c, q->project, q->holder, &p, e))
		return -1;
	/* Those files exist only once, so no later attempt may discard them. */
	if (is_rescue(&p.copy_of))
		return str_eq(p.copy_of.snapshot, q->of.snapshot) && !p.copy_of.filled
		               ? 0
		               : err_set(e, EEXIST,
		                         "%.*s has data already; choose another name with -p",
		                         STR_ARG(p.name));
	if (used_volumes_read(command_state(c), c->account, &all, e) ||
	    place_clear(c, &p, &all, e) ||
	    project_get(command_state(c), c->account, q->of.project, &source, e) < 0)
		return -1;
	source.name = q->of.project;
	sources = project_volumes_of(c->a, &all, &source);
	p.creator = author_of(gate_sender(c));
	p.copy_of = q->of;
	p.copy_of.filled = false;
	if (is_rescue(&q->of))
		return volumes_rescue(c, &p, &q->volumes, e);
	for (const struct pair *it = q->volumes.v; it < q->volumes.v + q->volumes.n; it++) {
		const struct project_volume *from = FIND_BY(&sources, volume.name, it->val);

		if (snapshot_check(c, &source, from, it->val, q->of.snapshot, e) ||
		    volume_copy(c, &p, it->key, &from->volume, &spare, e))
			return -1;
		p.has_volume |= volume_holds_binds(it->key);
	}
	return project_save(c, &p, e);
}

static int refuse_unfilled(const struct project_record *p, struct err *e)
{
	return err_set(e, EBUSY,
	               "the copy %.*s lacks its data; repeat `triton deploy -p %.*s --from %.*s`",
	               STR_ARG(p->name), STR_ARG(p->name), STR_ARG(p->copy_of.project));
}

int copy_confirm_filled(struct command_env *c, struct project_record *p, struct err *e)
{
	struct project_volumes own;

	if (!p->copy_of.project.n || p->copy_of.filled)
		return 0;
	if (project_volumes_get(command_state(c), p, &own, e))
		return -1;
	for (size_t i = 0; i < own.n; i++) {
		struct volume_restore r = { 0 };

		if (restore_load(c, own.v[i].volume.name, &r, e) < 0)
			return -1;
		if (r.id.n && !r.installed)
			return refuse_unfilled(p, e);
	}
	p->copy_of.filled = true;
	return 0;
}

/* --- its services --- */

#define FOREIGN_NETWORK "join a network that was not made for the copy"

static bool mount_stays_within(struct command_env *c, const struct project_record *p,
                               const struct mount_point *m)
{
	struct volume v = { .name = m->name, .labels = m->labels };
	struct volume there = { 0 };
	struct err absent;

	if (str_is(m->type, "socket"))
		return p->copy_of.online;
	if (str_is(m->type, "bind") || str_is(m->name, BIND_TREE))
		return !m->rw;
	if (!str_is(m->type, "volume") || !m->name.n)
		return true;
	if (volume_load(c, m->name, &there, &absent) == 0)
		v = there;
	return is_own_name(c->a, p, v.name) && str_eq(volume_project(&v), p->name) &&
	       (volume_holds_binds(v.name) || volume_is_of_copy(&v));
}

static bool network_stays_within(struct command_env *c, const struct project_record *p,
                                 struct str id)
{
	struct network n = { 0 };
	struct err absent;

	return network_find(c, c->account, id, &n, &absent) == 0 &&
	       str_eq(labels_project(&n.labels), p->name) &&
	       (p->copy_of.online || pairs_get(&n.labels, STR(LABEL_OFFLINE)));
}

/* A service of a copy as it is to be, and as it is. */
struct copy_service {
	const struct service_spec *spec;
	const struct container *ct;
	struct container present; /* zeroed if it is new */
};

/* A deploy writes the names of --host into the labels of the service itself. So a new name that
 * comes from its image, or outside a deploy, is none of those. Returns the first, or nothing. */
static struct str stray_host(struct command_env *c, const struct project_record *p,
                             const struct copy_service *s)
{
	struct container written = { .config = s->ct->config };
	struct strs wanted = { 0 }, allowed = { 0 };

	written.config.labels = s->spec->labels;
	container_hosts_add(c->a, s->ct, &wanted);
	container_hosts_add(c->a, &s->present, &allowed);
	if (project_is_locked(c, p))
		container_hosts_add(c->a, &written, &allowed);
	for (size_t i = 0; i < wanted.n; i++)
		if (!strs_has(&allowed, wanted.v[i]))
			return wanted.v[i];
	return STR_NONE;
}

/* One that asks for a public address or joins a service in DNS, or nothing. */
static struct str outward_label(const struct pairs *labels)
{
	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++)
		if (str_is(l->key, LABEL_CNS_SERVICES) || str_is(l->key, LABEL_ADDRESS) ||
		    (str_is(l->key, LABEL_POOL) && !str_is(l->val, "none")))
			return l->key;
	return STR_NONE;
}

static bool sends_its_log(const struct container *ct)
{
	struct log_dest dest;
	struct err malformed;

	return log_dest_parse(&ct->host.log_config, &dest, &malformed) == 0 &&
	       dest.driver != LOG_FILE && dest.driver != LOG_NONE;
}

/* What it would do that a copy must not, or NULL. */
static const char *breach_of(struct command_env *c, const struct project_record *p,
                             const struct copy_service *s)
{
	const struct service_spec *spec = s->spec;
	const struct container *ct = s->ct;
	bool is_apart = spec->networks.n || str_is(ct->host.network_mode, "none");
	struct str host = stray_host(c, p, s), label = outward_label(&ct->config.labels);

	if (!str_eq(pairs_value(&spec->labels, LABEL_STACK), p->name))
		return "leave it";
	if (host.n)
		return arena_printf(c->a, "get the host name %.*s from its image or by hand",
		                    STR_ARG(str_head(host, 80)))
		        .p;
	if (label.n || (label = outward_label(&spec->labels)).n)
		return arena_printf(c->a, "have the label %.*s, nor can its image", STR_ARG(label))
		        .p;
	if (!p->copy_of.online && sends_its_log(ct))
		return "send its log to the outside";
	if (!p->copy_of.online && ct->host.dns.n)
		return "have name servers of its own";
	if (spec->ports.n)
		return "publish a port";
	if (spec->schedule.n)
		return "run on a schedule";
	for (size_t i = 0; i < spec->networks.n; i++)
		is_apart &= network_stays_within(c, p, spec->networks.v[i].id);
	if (!is_apart)
		return FOREIGN_NETWORK;
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (!mount_stays_within(c, p, m))
			return arena_printf(c->a, "share what it mounts at %.*s",
			                    STR_ARG(str_head(m->destination, 100)))
			        .p;
	return NULL;
}

/* Returns 1 if the service belongs to a copy, 0, or -1. */
static int copy_get(struct command_env *c, const struct service_spec *spec,
                    struct project_record *out, struct err *e)
{
	if (project_get(command_state(c), c->account, pairs_value(&spec->labels, LABEL_STACK), out,
	                e) < 0)
		return -1;
	return out->copy_of.project.n != 0;
}

static int refuse_breach(const struct project_record *p, struct str name, const char *breach,
                         struct err *e)
{
	return err_set(e, EPERM,
	               "%.*s is a copy of %.*s, so %.*s cannot %s; change it with `triton deploy` "
	               "of this release",
	               STR_ARG(p->name), STR_ARG(p->copy_of.project), STR_ARG(name), breach);
}

int copy_check_service(struct command_env *c, const struct service_put *q, struct err *e)
{
	struct copy_service s = { &q->spec, .ct = &q->template.container };
	struct service was = { 0 };
	struct project_record p;
	const char *breach;
	int is_copy;

	if (q->rollback)
		return 0;
	if (q->id.n && service_load(c, q->id, &was, e))
		return -1;
	if ((is_copy = copy_get(c, &was.spec, &p, e) ?: copy_get(c, &q->spec, &p, e)) <= 0)
		return is_copy;
	if (!p.copy_of.filled)
		return refuse_unfilled(&p, e);
	if (str_eq(pairs_value(&was.spec.labels, LABEL_STACK), p.name) &&
	    template_container_get(command_state(c), &was, was.spec.template, &s.present, e))
		return -1;
	breach = breach_of(c, &p, &s);
	return breach ? refuse_breach(&p, q->spec.name, breach, e) : 0;
}

int copy_check_connect(struct command_env *c, const struct container *ct, struct str network,
                       struct err *e)
{
	struct service s = { 0 };
	struct project_record p;
	struct err gone;
	int is_copy;

	if (!ct->task.service.n || service_load(c, ct->task.service, &s, &gone))
		return 0;
	if ((is_copy = copy_get(c, &s.spec, &p, e)) <= 0)
		return is_copy;
	return network_stays_within(c, &p, network)
	               ? 0
	               : refuse_breach(&p, s.spec.name, FOREIGN_NETWORK, e);
}
