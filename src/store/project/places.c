#include "store/project/places.h"

#include "base/find.h"
#include "base/map_values.h"
#include "model/container/reach.h"
#include "model/service/placeholder.h"
#include "model/volume/binds.h"
#include "model/volume/migration.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "model/volume/volume_restore.h"
#include "store/cmd.h"
#include "store/project/read.h"
#include "store/service/service.h"
#include "store/volume/places.h"

#include <stdlib.h>
#include <sys/param.h>

struct known_volume {
	struct str name, project, home, node;
	enum bond bond; /* the most that it can have */
	bool anonymous;
};

struct survey {
	struct command_env *c;
	struct str account;
	struct arena a;
	struct map volumes; /* name -> struct known_volume */
	struct map indexes; /* "PROJECT/VOLUME" -> its position in `out`, from 1 */
	struct project_sites *out;
};

static void survey_release(struct survey *s)
{
	map_release(&s->volumes);
	map_release(&s->indexes);
	arena_release(&s->a);
}

static struct project_site *site_add(struct survey *s, struct str project,
                                     const struct known_volume *v, enum bond bond)
{
	struct str key = arena_printf(&s->a, "%.*s/%.*s", STR_ARG(project), STR_ARG(v->name));
	size_t index = map_count(&s->indexes, key);
	struct project_site *site;

	if (!index) {
		ARENA_APPEND(s->c->a, s->out,
		             (struct project_site){
				     .project = arena_str(s->c->a, project),
				     .volume = arena_str(s->c->a, v->name),
				     .home = arena_str(s->c->a, v->home),
				     .node = arena_str(s->c->a, v->node),
				     .is_borrowed = !v->anonymous && !str_eq(project, v->project),
			     });
		map_count_set(&s->indexes, key, index = s->out->n);
	}
	site = &s->out->v[index - 1];
	site->bond = MAX(site->bond, MIN(bond, v->bond));
	return site;
}

/* --- the volumes, and where they are going --- */

static enum bond bond_of(const struct volume *v)
{
	struct str type = volume_type_of(&v->options);

	if (volume_is_nfs(&v->options) || volume_has_node_scope(&v->options) ||
	    volume_is_node_volume(&v->options))
		return BOND_NONE;
	if (type.n && !str_is(type, "tmpfs"))
		return BOND_LOOSE;
	return str_is(v->driver, DRIVER_SHARED) ? BOND_SHARED : BOND_FIRM;
}

static int volumes_read(struct survey *s, struct err *e)
{
	auto_scan all =
		scan_readable(s->c, key_prefix(&s->a, KEY_VOLUME, s->account), volume_fields, e);
	struct volume v;

	while (SCAN_NEXT(&all, &v)) {
		struct known_volume *it = arena_new(&s->a, struct known_volume);

		*it = (struct known_volume){ .name = arena_str(&s->a, v.name),
			                     .project = arena_str(&s->a, volume_project(&v)),
			                     .home = arena_str(&s->a, v.node),
			                     .bond = bond_of(&v),
			                     .anonymous = v.anonymous };
		it->node = it->home;
		map_put(&s->volumes, it->name, it);
	}
	return all.rc;
}

static void destination_set(struct survey *s, struct str volume, struct str node)
{
	struct known_volume *v = map_get(&s->volumes, volume);

	if (v)
		v->node = arena_str(&s->a, node);
}

static int destinations_read(struct survey *s, struct err *e)
{
	auto_scan moves = scan_readable(s->c, key_prefix(&s->a, KEY_MIGRATION, s->account),
	                                migration_fields, e);
	auto_scan restores = scan_readable(s->c, key_prefix(&s->a, KEY_RESTORE, s->account),
	                                   volume_restore_fields, e);
	struct volume_restore r;
	struct migration m;

	while (SCAN_NEXT(&moves, &m))
		for (size_t i = 0; str_is(m.state, "running") && i < m.volumes.n; i++)
			destination_set(s, m.volumes.v[i].key, m.target);
	while (SCAN_NEXT(&restores, &r))
		if (restore_is_running(&r))
			destination_set(s, r.volume, r.target);
	return moves.rc ?: restores.rc;
}

/* --- who mounts them --- */

/* Any node can read a bind, so only a writable one is a reason to be with it. */
static struct known_volume *volume_of(const struct survey *s, const struct mount_point *m)
{
	if (!str_is(m->type, "volume") || (mount_in_tree(m) && !m->rw))
		return NULL;
	return map_get(&s->volumes, m->name);
}

/* A deploy gives each replica a volume where Compose would give it an anonymous one, and marks
 * those with Compose's label. In a stack, such names are for replicas that are to be apart. */
static void pattern_note(struct survey *s, const struct stack_member *member,
                         const struct mount_point *m)
{
	const struct str any = STR("*");
	const struct placeholder_values values = { any, any, any, any, any, any, any, any, any };
	struct str pattern = placeholders_expand(&s->a, m->name, &values);
	struct known_volume *v;

	if (!mode_is_global(member->service.spec.mode) &&
	    pairs_get(&m->labels, STR(LABEL_COMPOSE_PROJECT)))
		return;
	for (size_t at = 0; (v = map_next_value(&s->volumes, &at));)
		if (str_glob(pattern, v->name))
			v->bond = BOND_NONE;
}

static int services_read(struct survey *s, struct err *e)
{
	struct command_env scratch = *s->c;
	struct stack_members all;

	scratch.a = &s->a;
	if (stack_members_read(command_state(&scratch), s->account, STR(""), &all, e))
		return -1;
	for (const struct stack_member *it = all.v; it < all.v + all.n; it++) {
		const struct mount_points *mounts = &it->template.mounts;
		struct str project = labels_project(&it->service.spec.labels);

		for (const struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++) {
			const struct known_volume *v = volume_of(s, m);

			if (str_is(m->type, "volume") && str_contains(m->name, "{{"))
				pattern_note(s, it, m);
			else if (v && v->bond)
				site_add(s, project, v, BOND_FIRM)->is_used = true;
		}
	}
	return 0;
}

static const struct field label_fields[] = {
	FIELD(22, container_config, labels, "Labels", 0),
	FIELD_END,
};
static const struct field user_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(6, container, config, "config", 0, label_fields),
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD(20, container, want, "want", 0),
	FIELD(40, container, status, "status", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

/* Compose hands the anonymous volumes of a container on to its replacement. Further replicas spread
 * with theirs. */
static bool keeps_anonymous_volumes(const struct container *ct)
{
	struct str number = pairs_value(&ct->config.labels, LABEL_COMPOSE_NUMBER);

	return !ct->task.service.n && !container_is_compose_run(ct) &&
	       (!number.n || str_is(number, "1"));
}

static void container_note(struct survey *s, const struct container *ct, struct str project)
{
	bool is_user = false;

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		const struct known_volume *v = volume_of(s, m);
		struct project_site *site;

		if (!v || !v->bond)
			continue;
		site = site_add(s, project, v,
		                !v->anonymous || keeps_anonymous_volumes(ct) ? BOND_FIRM
		                                                             : BOND_LOOSE);
		site->is_used = true;
		is_user |= site->bond == BOND_FIRM;
	}
	if (is_user)
		ARENA_APPEND(s->c->a, &s->out->users,
		             (struct project_user){ arena_str(s->c->a, project),
		                                    arena_str(s->c->a, ct->id),
		                                    arena_str(s->c->a, ct->node) });
}

static int containers_read(struct survey *s, struct err *e)
{
	auto_scan all =
		scan_readable(s->c, key_prefix(&s->a, KEY_CONTAINER, s->account), user_fields, e);
	struct container ct;

	while (SCAN_NEXT(&all, &ct)) {
		struct str project = labels_project(&ct.config.labels);

		if (project.n && ct.want != WANT_REMOVED && (!ct.task.id.n || task_is_active(&ct)))
			container_note(s, &ct, project);
	}
	return all.rc;
}

/* --- what deploys have planned --- */

static const struct field planner_fields[] = {
	FIELD(2, project_record, name, "name", 0),
	FIELD(5, project_record, lock_holder, "lock_holder", 0),
	FIELD(7, project_record, lock_renewed, "lock_renewed", 0),
	FIELD(27, project_record, operation, "operation", 0),
	FIELD_OBJ(26, project_record, layout, "layout", 0, project_layout_fields),
	FIELD_END,
};

int project_layout_get(struct command_env *c, struct str account, struct str project,
                       struct project_layout *out, struct err *e)
{
	struct project_record p = { 0 };

	if (project_name_is_valid(project) &&
	    txn_get(c->t, c->a, project_key(c->a, account, project), planner_fields, &p, e) < 0)
		return -1;
	*out = project_lock_holds(&p, c->now_ns) ? p.layout : (struct project_layout){ 0 };
	return 0;
}

static void plan_note(struct survey *s, struct str project, const struct pair *home)
{
	const struct known_volume planned = { home->key, project, .node = home->val,
		                              .bond = BOND_PLANNED };
	const struct known_volume *v = map_get(&s->volumes, home->key) ?: &planned;
	struct project_site *site = site_add(s, project, v, BOND_PLANNED);

	if (!site->node.n)
		site->node = arena_str(s->c->a, home->val);
}

static int plans_read(struct survey *s, struct err *e)
{
	auto_scan all =
		scan_readable(s->c, key_prefix(&s->a, KEY_PROJECT, s->account), planner_fields, e);
	struct project_record p;

	while (SCAN_NEXT(&all, &p))
		for (size_t i = 0; project_lock_holds(&p, s->c->now_ns) && i < p.layout.homes.n;
		     i++)
			plan_note(s, p.name, &p.layout.homes.v[i]);
	return all.rc;
}

static int site_order(const void *one, const void *other)
{
	const struct project_site *a = one, *b = other;

	return str_cmp(a->project, b->project) ?: str_cmp(a->volume, b->volume);
}

int project_sites_read(struct command_env *c, struct str account, struct project_sites *out,
                       struct err *e)
{
	__attribute__((cleanup(survey_release))) struct survey s = { c, account, .out = out };
	const struct known_volume *v;

	*out = (struct project_sites){ 0 };
	if (volumes_read(&s, e) || destinations_read(&s, e) || services_read(&s, e) ||
	    containers_read(&s, e) || plans_read(&s, e))
		return -1;
	for (size_t at = 0; (v = map_next_value(&s.volumes, &at));)
		if (v->project.n && v->bond)
			site_add(&s, v->project, v, BOND_FIRM);
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, site_order);
	return 0;
}

/* --- their nodes --- */

struct weighted_node {
	struct str id;
	int64_t weight;
};

/* Any volume outweighs all of a lower class. A borrowed one has other users, who would have to
 * move with it. */
static int64_t weight_of(const struct project_site *site)
{
	int class = site->bond < BOND_PLANNED ? site->bond == BOND_SHARED
	            : !site->is_used          ? 2
	            : !site->is_borrowed      ? 3
	                                      : 4;

	return INT64_C(1) << 10 * class;
}

static int heaviest_first(const void *one, const void *other)
{
	const struct weighted_node *a = one, *b = other;

	return a->weight == b->weight ? str_cmp(a->id, b->id) : a->weight > b->weight ? -1 : 1;
}

struct strs project_nodes(struct arena *a, const struct project_sites *all,
                          const struct strs *projects, enum bond least)
{
	LIST_OF(struct weighted_node) nodes = { 0 };
	struct strs out = { 0 };

	for (const struct project_site *site = all->v; site < all->v + all->n; site++) {
		struct weighted_node *n;

		if (site->bond < least || !site->node.n || !strs_has(projects, site->project))
			continue;
		if ((n = FIND_BY(&nodes, id, site->node)))
			n->weight += weight_of(site);
		else
			ARENA_APPEND(a, &nodes,
			             (struct weighted_node){ site->node, weight_of(site) });
	}
	if (nodes.n)
		qsort(nodes.v, nodes.n, sizeof *nodes.v, heaviest_first);
	for (size_t i = 0; i < nodes.n; i++)
		strs_add(a, &out, nodes.v[i].id);
	return out;
}
