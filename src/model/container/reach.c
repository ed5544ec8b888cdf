#include "model/container/reach.h"

#include "model/account/grant.h"
#include "model/container/vm.h"
#include "model/node/failover.h"
#include "model/project/project.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"

bool mount_is_shared(const struct mount_point *m, struct str driver)
{
	return str_is(driver, DRIVER_SHARED) || (mount_in_tree(m) && !m->rw);
}

bool container_has_shared_mount(const struct container *c)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (mount_is_shared(&c->mounts.v[i], c->mounts.v[i].driver))
			return true;
	return false;
}

static struct reach tie(enum reach_cost cost, const char *cause, struct str object)
{
	return (struct reach){ .cost = cost, .cause = cause, .object = object };
}

/* Returns what it costs to use a volume away from its home while that is up. */
static struct reach volume_tie(const struct mount_point *m, const struct volume *v)
{
	struct str type = volume_type_of(&v->options);

	if (type.n && !str_is(type, "tmpfs"))
		return tie(REACH_NEVER, "it mounts a host path as the volume ", m->name);
	if (type.n)
		return tie(REACH_MOVE, "it uses the tmpfs volume ", m->name);
	if (mount_is_shared(m, v->driver))
		return (struct reach){ 0 };
	if (mount_in_tree(m))
		return tie(REACH_MOVE, "it has a bind of ", m->source);
	if (m->subpath.n || volume_is_node_volume(&v->options))
		return tie(REACH_MOVE, "it uses the volume ", m->name);
	return tie(REACH_SERVED, "it uses the volume ", m->name);
}

static struct reach site_tie(const struct container *c, const struct mount_point *m,
                             const struct site *s)
{
	struct reach r = volume_tie(m, &s->volume);

	/* A home that is shutting down still serves the replacements of its shared volumes' users.
	 */
	r.home_is_down =
		str_is(s->home.state, "lost") || (s->home.shutdown && r.cost != REACH_FREE);
	r.site = s;
	if (r.home_is_down && r.cost < REACH_MOVE)
		r.cost = REACH_MOVE;
	if (r.cost == REACH_SERVED && c->node.n && !str_eq(c->node, s->volume.node))
		r.cost = REACH_FREE; /* it is served already */
	return r;
}

static struct reach mount_tie(const struct container *c, const struct sites *sites, size_t i,
                              struct str node)
{
	const struct mount_point *m = &c->mounts.v[i];
	struct str home = sites ? sites->v[i].volume.node : c->node;

	/* A task's replacement gets anonymous volumes of its own. Only one that wakes is placed
	 * with those of its predecessor. */
	if (!str_is(m->type, "volume") || volume_is_nfs(&m->options) ||
	    (m->anonymous && c->task.id.n && str_eq(home, c->node)) ||
	    (node.n && str_eq(node, home)))
		return (struct reach){ 0 };
	if (!sites)
		return volume_tie(m,
		                  &(struct volume){ .driver = m->driver, .options = m->options });
	return home.n ? site_tie(c, m, &sites->v[i]) : (struct reach){ 0 };
}

/* Returns the most costly tie of a container that is no task to its own node. */
static struct reach machine_tie(const struct container *c)
{
	const struct str modes[] = { c->host.network_mode, c->host.pid_mode, c->host.ipc_mode };

	for (size_t i = 0; i < c->mounts.n; i++)
		if (str_is(c->mounts.v[i].type, "bind"))
			return tie(REACH_NEVER, "it mounts the host path ", c->mounts.v[i].source);
	for (size_t i = 0; i < c->ports.n; i++)
		if (published_on_one_node(&c->ports.v[i]))
			return tie(REACH_NEVER, "it publishes a port on its node's address ",
			           c->ports.v[i].host_ip);
	/* The devices of the grants are /dev/net/tun and /dev/fuse, which every node has. */
	if (c->host.privileged || (c->host.devices.n && !grant_of(c)))
		return tie(REACH_NEVER, "it has devices of its node (--device or --privileged)",
		           STR(""));
	if (c->is_system || container_is_vm(c))
		return tie(REACH_COPY, "an instance's own files are only on its node", STR(""));
	if (c->initial.node_only)
		return tie(REACH_COPY, "too much was copied into it before its first start",
		           STR(""));
	for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
		if (str_starts(modes[i], STR("container:")) || str_is(modes[i], "host"))
			return tie(REACH_MOVE, "it shares a namespace with ", modes[i]);
	return (struct reach){ 0 };
}

/* For a task, a host path, device or namespace means that of whichever node it runs on. */
static struct reach node_tie(const struct container *c)
{
	const struct str *on_partition = pairs_get(&c->config.labels, STR(LABEL_ON_PARTITION));
	struct reach r = c->task.id.n ? (struct reach){ 0 } : machine_tie(c);

	if (r.cost == REACH_FREE && on_partition && str_is(*on_partition, "keep") &&
	    container_has_nfs(c))
		return tie(REACH_MOVE, "it has an NFS volume and the label ",
		           STR(LABEL_ON_PARTITION "=keep"));
	return r;
}

struct reach reach_on(const struct container *c, const struct sites *sites, struct str node)
{
	struct reach worst = { 0 };

	if (c->node.n ? !str_eq(c->node, node) : !sites)
		worst = node_tie(c);
	for (size_t i = 0; i < c->mounts.n; i++) {
		struct reach r = mount_tie(c, sites, i, node);

		if (r.cost > worst.cost || (r.cost == worst.cost && r.home_is_down))
			worst = r;
	}
	if (sites && worst.home_is_down) {
		worst.all = sites->v;
		worst.mounts = c->mounts.n;
	}
	return worst;
}

struct str site_explain_down(struct arena *a, const struct site *s)
{
	bool lost = str_is(s->home.state, "lost");
	const char *state = !s->home.shutdown ? "lost" : lost ? "shut down" : "shutting down";
	struct str cause = arena_printf(a, "volume %.*s is on node %.*s, which is %s",
	                                STR_ARG(s->volume.name), STR_ARG(s->home.name), state);
	struct str copy = volume_copy_describe(a, &s->copy);

	if (s->awaited.n)
		return arena_printf(
			a, "%s; the restore of the data center brings it back from backup %.*s",
			cause.p, STR_ARG(s->awaited));
	if (s->copy.drained.n)
		return arena_printf(
			a,
			"%s; bring that node back, or have an operator run `triton node activate "
			"%.*s`, so that the files from %s can be restored there",
			cause.p, STR_ARG(s->copy.drained), copy.p);
	if (s->copy.manual)
		return arena_printf(
			a, "%s; bring that node back, or have an operator restore %s with %s",
			cause.p, copy.p,
			volume_copy_manual_remedy(a, s->volume.account, s->volume.name).p);
	if (!volume_copy_is_restorable(&s->copy))
		return arena_printf(a, "%s; bring that node back%s", cause.p,
		                    lost ? ", since the volume has no snapshot or backup to restore"
		                         : "");
	if (lost && !s->home.shutdown && volume_fails_over(&s->volume.options))
		return arena_printf(
			a,
			"%s; it fails over by itself if it can, without the writes since the last "
			"snapshot. If it does not, bring that node back or start triton there, "
			"or run `triton volume restore %.*s --if-down`",
			cause.p, STR_ARG(s->volume.name));
	return arena_printf(a,
	                    "%s; bring that node back or start triton there, or give up the writes "
	                    "since %s with `triton volume restore %.*s --if-down`",
	                    cause.p, copy.p, STR_ARG(s->volume.name));
}

/* Whether `triton volume restore` takes it along with its project (api/volume/restore_set.h). */
static bool joins_set(const struct site *s)
{
	return volume_project(&s->volume).n && !s->volume.anonymous && !s->awaited.n &&
	       volume_copy_is_restorable(&s->copy) && !s->copy.drained.n;
}

static bool go_together(const struct site *a, const struct site *b)
{
	return joins_set(a) && joins_set(b) && str_eq(a->volume.node, b->volume.node) &&
	       str_eq(volume_project(&a->volume), volume_project(&b->volume));
}

/* The site named before that of mount `i` whose restore takes this one along, or NULL. */
static const struct site *taken_along_by(const struct reach *r, size_t i)
{
	if (go_together(r->site, &r->all[i]))
		return r->site;
	for (size_t k = 0; k < i; k++)
		if (go_together(&r->all[k], &r->all[i]))
			return &r->all[k];
	return NULL;
}

/* The container runs only when all of its volumes are back. Anonymous ones follow the others. */
static struct str sites_explain_down(struct arena *a, const struct reach *r)
{
	struct str text = site_explain_down(a, r->site);
	struct strs named = { 0 };

	strs_add(a, &named, r->site->volume.name);
	for (size_t i = 0; i < r->mounts; i++) {
		const struct site *s = &r->all[i], *first = taken_along_by(r, i);

		if (!str_is(s->home.state, "lost") || s->volume.anonymous ||
		    volume_type_of(&s->volume.options).n || strs_has(&named, s->volume.name))
			continue;
		strs_add(a, &named, s->volume.name);
		if (first)
			text = arena_printf(a, "%s. Restoring %.*s also restores %.*s, from %s",
			                    text.p, STR_ARG(first->volume.name),
			                    STR_ARG(s->volume.name),
			                    volume_copy_describe(a, &s->copy).p);
		else if (volume_copy_is_restorable(&s->copy) && !s->awaited.n)
			text = arena_printf(
				a,
				"%s. It also needs `triton volume restore %.*s --if-down`, from %s",
				text.p, STR_ARG(s->volume.name),
				volume_copy_describe(a, &s->copy).p);
		else
			text = arena_printf(a, "%s. Also, %s", text.p, site_explain_down(a, s).p);
	}
	return text;
}

struct str reach_explain(struct arena *a, const struct reach *r)
{
	struct str cause;

	if (r->cost == REACH_FREE)
		return STR("");
	if (r->home_is_down)
		return sites_explain_down(a, r);
	cause = arena_printf(a, "%s%.*s", r->cause, STR_ARG(str_head(r->object, 200)));
	if (r->cost == REACH_NEVER)
		return arena_printf(a, "%s; remove it, and create it again on another node",
		                    cause.p);
	if (!r->site)
		return cause;
	return arena_printf(a, "%s on node %.*s; move that with `triton volume move %.*s`", cause.p,
	                    STR_ARG(r->site->home.name), STR_ARG(r->site->volume.name));
}
