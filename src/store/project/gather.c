#include "store/project/gather.h"
#include "store/node/groups.h"

#include "base/find.h"
#include "model/container/reach.h"
#include "sched/rules.h"
#include "store/project/places.h"
#include "store/service/task.h"
#include "store/volume/migration.h"

#include <errno.h>

#define CANDIDATES_MAX 16 /* nodes that are tried with a whole project */

/* --- the rest of a migration's projects --- */

static bool moves_volume(const struct migration *m, struct str volume)
{
	return str_eq(volume, m->volume) || pairs_get(&m->volumes, volume);
}

/* This spares a group of no project the look at all that the account has. */
static bool has_project_label(struct command_env *c, const struct migration *m)
{
	struct err absent;

	for (size_t i = 0; i <= m->volumes.n; i++) {
		struct str name = i < m->volumes.n ? m->volumes.v[i].key : m->volume;
		struct volume v = { 0 };

		if (name.n && volume_load(c, name, &v, &absent) == 0 && volume_project(&v).n)
			return true;
	}
	for (size_t i = 0; i < m->containers.n; i++) {
		struct container ct = { 0 };

		if (container_load(c, m->containers.v[i].key, &ct, &absent) == 0 &&
		    labels_project(&ct.config.labels).n)
			return true;
	}
	return false;
}

int kin_read(struct command_env *c, const struct migration *m, struct kin *out, struct err *e)
{
	struct strs projects = { 0 }, firm = { 0 }, nodes;
	struct project_sites all;

	*out = (struct kin){ 0 };
	if (!has_project_label(c, m))
		return 0;
	if (project_sites_read(c, m->account, &all, e))
		return -1;
	for (struct project_site *site = all.v; site < all.v + all.n; site++) {
		if (site->bond < BOND_SHARED || !moves_volume(m, site->volume))
			continue;
		strs_add(c->a, &projects, site->project);
		if (site->bond == BOND_FIRM)
			strs_add(c->a, &firm, site->project);
		site->bond = BOND_NONE; /* it is no part of the rest */
	}
	nodes = project_nodes(c->a, &all, &projects, BOND_SHARED);
	for (size_t i = 0; i < nodes.n; i++)
		if (!str_eq(nodes.v[i], m->source))
			strs_add(c->a, &out->nodes, nodes.v[i]);
	for (const struct project_site *site = all.v; site < all.v + all.n; site++) {
		if (site->bond != BOND_FIRM || !site->home.n || !strs_has(&firm, site->project))
			continue;
		strs_add(c->a, &out->volumes, site->volume);
		if (str_eq(site->home, m->source))
			strs_add(c->a, &out->on_source, site->volume);
	}
	for (const struct project_user *u = all.users.v; u < all.users.v + all.users.n; u++)
		if (strs_has(&projects, u->project) && str_eq(u->node, m->source) &&
		    !pairs_get(&m->containers, u->id))
			strs_add(c->a, &out->containers, u->id);
	return 0;
}

bool group_is_pinned(struct command_env *c, const struct migration *m, size_t first)
{
	struct node source = { 0 }, target = { 0 };
	struct err ignored;

	node_get(c, m->source, &source, &ignored);
	node_get(c, m->target, &target, &ignored);
	for (size_t i = first; i < m->containers.n; i++) {
		struct container ct = { 0 };
		struct rules all;

		if (container_load(c, m->containers.v[i].key, &ct, &ignored) ||
		    !str_eq(ct.node, m->source) || (ct.task.id.n && !task_is_active(&ct)) ||
		    constraints_of(c->a, &ct, &all, &ignored))
			continue;
		for (const struct rule *r = all.v; r < all.v + all.n; r++)
			if (rule_is_pin(r) && !r->soft && rule_meets(r, &source) &&
			    !rule_meets(r, &target))
				return true;
	}
	return false;
}

/* --- gathering --- */

/* The sites of one project are next to each other. */
static struct project_sites sites_of(const struct project_sites *all, struct str project)
{
	struct project_sites own = { 0 };

	for (struct project_site *site = all->v; site < all->v + all->n; site++)
		if (str_eq(site->project, project))
			own = (struct project_sites){ .v = own.n ? own.v : site, .n = own.n + 1 };
	return own;
}

static bool has_files(const struct project_site *site)
{
	return site->bond == BOND_FIRM && site->home.n;
}

static struct str name_of(struct command_env *c, struct str node)
{
	struct node n = { 0 };

	node_get(c, node, &n, &(struct err){ 0 });
	return n.name;
}

static int volume_rehearse(struct command_env *c, struct str volume, struct str node, bool is_asked,
                           struct err *e)
{
	struct migration m = { .account = c->account,
		               .volume = volume,
		               .name = volume,
		               .target = node,
		               .handover = true };
	struct volume v = { 0 };

	if (volume_load(c, volume, &v, e))
		return -1;
	if (str_eq(v.node, node))
		return 0;
	m.source = v.node;
	m.source_name = name_of(c, v.node);
	if (place_lost(c, v.node))
		return err_set(e, EBUSY, "volume %.*s is on node %.*s, which is lost",
		               STR_ARG(volume), STR_ARG(m.source_name));
	if (group_collect(c, &m, e))
		return -1;
	if (!is_asked && group_is_pinned(c, &m, 0))
		return err_set(e, ENOSPC,
		               "a constraint keeps the users of %.*s on node %.*s; remove it, or "
		               "name a node to override it",
		               STR_ARG(volume), STR_ARG(m.source_name));
	return group_rehearse(c, &m, e);
}

static int rehearse(struct command_env *c, const struct project_sites *own, struct str node,
                    bool is_asked, struct err *e)
{
	for (const struct project_site *site = own->v; site < own->v + own->n; site++)
		if (has_files(site) && volume_rehearse(c, site->volume, node, is_asked, e))
			return -1;
	return 0;
}

int gathering_rehearse(struct command_env *c, struct str project, struct str node, struct err *e)
{
	struct project_sites all, own;

	if (project_sites_read(c, c->account, &all, e))
		return -1;
	own = sites_of(&all, project);
	return rehearse(c, &own, node, true, e);
}

int roomy_nodes_add(struct command_env *c, struct strs *nodes, size_t most, struct err *e)
{
	struct strs open; /* the fullest first */

	if (txn_keys(c->t, c->a, STR(KEY_ROOM_ORDER "/"), SIZE_MAX, &open, e))
		return -1;
	while (open.n && nodes->n < most) {
		struct str key = open.v[--open.n];
		struct str node = str_drop(key, (size_t)str_rfind(key, '/') + 1);

		if (!strs_has(nodes, node) && group_takes_on(c, node, c->account))
			strs_add(c->a, nodes, node);
	}
	return 0;
}

/* The refusal is that of the best node. */
static int target_choose(struct command_env *c, const struct project_sites *own, struct str asked,
                         struct gathering *g, struct err *e)
{
	struct strs nodes = { 0 };
	struct err later;

	for (size_t i = 0; i < (asked.n ? 1 : g->homes.n); i++)
		strs_add(c->a, &nodes, asked.n ? asked : g->homes.v[i]);
	if (!asked.n && roomy_nodes_add(c, &nodes, CANDIDATES_MAX, e))
		return -1;
	for (size_t i = 0; i < nodes.n && i < CANDIDATES_MAX; i++) {
		struct txn_mark mark = txn_mark(c->t);
		int rc = rehearse(c, own, nodes.v[i], asked.n, i ? &later : e);

		if (txn_undo(c->t, mark, e))
			return -1;
		if (rc == 0) {
			g->target = nodes.v[i];
			return 0;
		}
	}
	return -1;
}

static int plan(struct command_env *c, const struct project_sites *own, struct str node,
                struct gathering *g, struct err *e)
{
	const struct project_site *site, *end = own->v + own->n;

	*g = (struct gathering){
		.homes = project_nodes(c->a, own, &(struct strs){ &own->v->project, 1 }, BOND_FIRM),
	};
	for (site = own->v; site < end; site++)
		if (has_files(site) && !str_eq(site->node, site->home)) {
			g->target = site->node;
			g->volume = site->volume;
			g->is_moving = true;
			return 0;
		}
	if (!g->homes.n || (g->homes.n == 1 && (!node.n || str_eq(node, g->homes.v[0]))))
		return 0;
	if (target_choose(c, own, node, g, e))
		return -1;
	for (site = own->v; site < end && !g->volume.n; site++)
		if (has_files(site) && !str_eq(site->home, g->target))
			g->volume = site->volume;
	if (!g->volume.n)
		g->target = STR_NONE;
	return 0;
}

int gathering_plan(struct command_env *c, struct str project, struct str node,
                   struct gathering *out, struct err *e)
{
	struct project_sites all, own;

	if (project_sites_read(c, c->account, &all, e))
		return -1;
	own = sites_of(&all, project);
	if (!own.n)
		return err_set(
			e, ENOENT,
			"account %.*s has no project or stack %.*s with volumes; see `triton "
			"volume list`",
			STR_ARG(c->account), STR_ARG(str_head(project, 100)));
	return plan(c, &own, node, out, e);
}

static bool is_in_use(const struct project_sites *own)
{
	for (size_t i = 0; i < own->n; i++)
		if (own->v[i].is_used)
			return true;
	return false;
}

int volume_rejoin_project(struct command_env *c, struct str volume, struct err *e)
{
	struct migration_begin q = { volume, .automatic = true, .alone = true };
	const struct project_site *site;
	struct project_sites all, own;
	struct volume v = { 0 };

	if (volume_load(c, volume, &v, e))
		return -1;
	if (!volume_project(&v).n)
		return 0;
	if (project_sites_read(c, c->account, &all, e))
		return -1;
	own = sites_of(&all, volume_project(&v));
	site = FIND_BY(&own, volume, volume);
	if (!site || !has_files(site) || site->is_used)
		return 0;
	for (site = own.v; site < own.v + own.n; site++)
		if (has_files(site) && site->is_used && !str_eq(q.node, v.node))
			q.node = site->node;
	if (q.node.n && !str_eq(q.node, v.node))
		command_nest(c, CMD_MIGRATION_BEGIN, migration_begin_fields, &q, NULL,
		             &(struct err){ 0 });
	return 0;
}

int divided_projects_find(struct command_env *c, struct divided_projects *out, struct err *e)
{
	struct project_sites all, own;

	*out = (struct divided_projects){ 0 };
	if (project_sites_read(c, c->account, &all, e))
		return -1;
	for (size_t at = 0; at < all.n; at += own.n) {
		struct divided_project it = { .name = all.v[at].project };
		struct gathering g;
		struct err obstacle;

		own = sites_of(&all, it.name);
		if (!is_in_use(&own) || plan(c, &own, STR_NONE, &g, &obstacle) || !g.target.n ||
		    g.is_moving)
			continue;
		for (size_t i = 0; i < g.homes.n; i++)
			strs_add(c->a, &it.homes, name_of(c, g.homes.v[i]));
		ARENA_APPEND(c->a, out, it);
	}
	return 0;
}
