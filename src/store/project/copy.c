/* A copy is a new project whose volumes are restored from another one's snapshots. The client fits
 * its services to the rules of a copy (tool/deploy/translate_copy.c), and they are upheld here. */
#include "store/project/project.h"

#include "base/find.h"
#include "model/author.h"
#include "model/binds.h"
#include "store/booking.h"
#include "store/gate/gate.h"
#include "store/migration.h"
#include "store/project/data.h"
#include "store/project/sites.h"
#include "store/restore.h"
#include "store/service/service.h"

#include <errno.h>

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

static int volume_copy(struct command_env *c, const struct project_record *p, struct str name,
                       const struct volume *source, struct container *spare, struct err *e)
{
	struct volume v = { .name = name,
		            .account = c->account,
		            .node = source->node,
		            .driver = source->driver,
		            .disk = volume_quota(source) };
	struct volume_restore r = {
		.volume = name,
		.snapshot = arena_printf(c->a, "%.*s@%.*s", STR_ARG(source->name),
		                         STR_ARG(p->copy_of.snapshot)),
		.taken.ns = c->now_ns,
	};

	if (volume_name_check(name, e))
		return -1;
	if (!is_own_name(c->a, p, name) ||
	    txn_has(c->t, key_make(c->a, KEY_VOLUME, c->account, name)))
		return err_set(e, EEXIST,
		               "the volume %.*s is not free; choose another name with -p",
		               STR_ARG(name));
	pairs_add(c->a, &v.labels, STR(LABEL_STACK), p->name);
	pairs_add(c->a, &v.labels, STR(LABEL_COMPOSE_PROJECT), p->name);
	pairs_add(c->a, &v.labels, STR(LABEL_COPY), p->name);
	return home_choose(c, p, &v, spare, e) ?: volume_ensure(c, &v, e) ?: restore_begin(c, &r, e);
}

COMMAND(cmd_project_copy)
{
	const struct project_copy *q = in;
	struct container spare = { .account = c->account };
	struct project_record p, source = { c->account, .name = q->of.project };
	struct project_volumes sources;
	struct used_volumes all;

	if (!project_name_is_valid(source.name) || !str_is_name(q->of.snapshot, 1, 128) ||
	    q->volumes.n > PROJECT_VOLUMES_MAX)
		return err_set(e, EINVAL,
		               "a copy needs a project and a snapshot, and has at most %d volumes",
		               PROJECT_VOLUMES_MAX);
	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    used_volumes_read(command_state(c), c->account, &all, e) || place_clear(c, &p, &all, e))
		return -1;
	sources = project_volumes_of(c->a, &all, &source);
	p.creator = author_of(gate_sender(c));
	p.copy_of = q->of;
	p.copy_of.filled = false;
	for (const struct pair *it = q->volumes.v; it < q->volumes.v + q->volumes.n; it++) {
		const struct project_volume *from = FIND_BY(&sources, volume.name, it->val);

		if (!from ||
		    !volume_snapshot_exists(command_state(c), c->account, it->val, q->of.snapshot))
			return err_set(e, ENOENT, "%.*s has no snapshot %.*s@%.*s",
			               STR_ARG(source.name), STR_ARG(str_head(it->val, 128)),
			               STR_ARG(q->of.snapshot));
		if (volume_copy(c, &p, it->key, &from->volume, &spare, e))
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

/* What it would do that a copy must not, or NULL. */
static const char *breach_of(struct command_env *c, const struct project_record *p,
                             const struct service_spec *spec, const struct container *ct)
{
	bool is_apart = spec->networks.n || str_is(ct->host.network_mode, "none");

	if (spec->ports.n)
		return "publish a port";
	if (spec->schedule.n)
		return "run on a schedule";
	for (size_t i = 0; i < spec->networks.n; i++)
		is_apart &= network_stays_within(c, p, spec->networks.v[i].id);
	if (!is_apart)
		return "join a network that was not made for the copy";
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (!mount_stays_within(c, p, m))
			return arena_printf(c->a, "share what it mounts at %.*s",
			                    STR_ARG(str_head(m->destination, 100)))
			        .p;
	return NULL;
}

int copy_check_service(struct command_env *c, const struct service_put *q, struct err *e)
{
	struct project_record p;
	const char *breach;

	if (project_get(command_state(c), c->account, pairs_value(&q->spec.labels, LABEL_STACK), &p,
	                e) < 0)
		return -1;
	if (!p.copy_of.project.n)
		return 0;
	if (!p.copy_of.filled)
		return refuse_unfilled(&p, e);
	if (!(breach = breach_of(c, &p, &q->spec, &q->template.container)))
		return 0;
	return err_set(e, EPERM,
	               "%.*s is a copy of %.*s, so %.*s cannot %s; change it with `triton deploy` "
	               "of this release",
	               STR_ARG(p.name), STR_ARG(p.copy_of.project), STR_ARG(q->spec.name), breach);
}
