#include "store/project/data.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/rec.h"
#include "model/backup/backup_gaps.h"
#include "model/keys.h"
#include "model/project/deploy.h"
#include "model/service/placeholder.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "object/reserved.h"
#include "store/service/service.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

/* --- who uses the volumes --- */

/* A node volume has no labels, but it follows its volume with scope=node in the order of keys. */
static int volumes_read(struct object_tree state, struct str account, struct used_volumes *out,
                        struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_VOLUME, account) };
	struct volume v;
	int more;

	while ((more = STATE_NEXT(&all, volume_fields, &v, e)) > 0) {
		struct str of = pairs_value(&v.options, OPTION_NODE_VOLUME_OF);
		const struct used_volume *whole = of.n ? FIND_BY(out, volume.name, of) : NULL;
		struct used_volume it = { 0 };

		rec_copy(state.a, volume_fields, &it.volume, &v);
		it.project = whole ? whole->project : volume_project(&it.volume);
		if (!str_is(v.name, BIND_TREE))
			ARENA_APPEND(state.a, out, it);
	}
	return more;
}

static void uses_add(struct arena *a, const struct container *ct, struct volume_use use,
                     struct str key, struct used_volumes *all)
{
	const struct str any = STR("*");
	const struct placeholder_values values = { any, any, any, any, any, any, any, any, any };

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		struct str pattern = placeholders_expand(a, m->name, &values);

		if (!str_is(m->type, "volume") || !m->name.n)
			continue;
		use.place =
			key.n ? arena_printf(a, "%.*s:%.*s", STR_ARG(key), STR_ARG(m->destination))
			      : STR("");
		use.writes = m->rw;
		use.is_external = !mount_in_tree(m) && !labels_project(&m->labels).n;
		for (struct used_volume *it = all->v; it < all->v + all->n; it++)
			if (str_glob(pattern, it->volume.name) ||
			    str_eq(pattern,
			           pairs_value(&it->volume.options, OPTION_NODE_VOLUME_OF)))
				ARENA_APPEND(a, &it->uses, use);
	}
}

static int services_add(struct object_tree state, struct str account, struct used_volumes *out,
                        struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_SERVICE, account) };
	struct object_tree scratch = state;
	struct container template;
	struct service s;
	int more;

	scratch.a = &all.a;
	while ((more = STATE_NEXT(&all, service_fields, &s, e)) > 0) {
		const struct volume_use use = {
			.stack = arena_str(state.a, pairs_value(&s.spec.labels, LABEL_STACK)),
			.user = arena_printf(state.a, "service %.*s", STR_ARG(s.spec.name)),
		};
		struct str key = pairs_value(&s.spec.labels, LABEL_DEPLOY_SERVICE);

		if (template_container_get(scratch, &s, s.spec.template, &template, e))
			return -1;
		if (!s.removed)
			uses_add(state.a, &template, use, key.n ? key : s.spec.name, out);
	}
	return more;
}

static int containers_add(struct object_tree state, struct str account, struct used_volumes *out,
                          struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_CONTAINER, account) };
	struct container brief;
	int more;

	while ((more = STATE_NEXT(&all, container_held_fields, &brief, e)) > 0) {
		struct volume_use use = { 0 };
		struct container ct = { 0 };

		if (!brief.mounts.n || brief.task.id.n || brief.want == WANT_REMOVED)
			continue;
		if (rec_decode(&all.a, all.val, container_fields, &ct, e))
			return -1;
		if (ct.task.service.n) /* of `triton service run` */
			continue;
		if (container_is_compose_run(&ct))
			use.run_of = arena_str(state.a, labels_project(&ct.config.labels));
		use.user = arena_printf(state.a, "container %.*s", STR_ARG(ct.name));
		uses_add(state.a, &ct, use, STR(""), out);
	}
	return more;
}

int used_volumes_read(struct object_tree state, struct str account, struct used_volumes *out,
                      struct err *e)
{
	*out = (struct used_volumes){ 0 };
	return volumes_read(state, account, out, e)
	               ?: services_add(state, account, out, e)
	               ?: containers_add(state, account, out, e);
}

/* --- whose they are --- */

/* One without a project's labels belongs to the stacks that mount it and do not call it external.
 */
static struct strs owners_of(struct arena *a, const struct used_volume *it)
{
	struct strs all = { 0 };

	if (it->project.n) {
		strs_add(a, &all, it->project);
		return all;
	}
	for (const struct volume_use *use = it->uses.v; use < it->uses.v + it->uses.n; use++)
		if (use->stack.n && !use->is_external && !strs_has(&all, use->stack))
			strs_add(a, &all, use->stack);
	return all;
}

static int removers_add(struct object_tree state, const struct volume *v, struct strs *out,
                        struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_PROJECT, v->account) };
	struct project_record p;
	int more;

	while ((more = STATE_NEXT(&all, project_record_fields, &p, e)) > 0)
		if (strs_has(&p.removed_volumes, v->name))
			strs_add(state.a, out, arena_str(state.a, p.name));
	return more;
}

int volume_owners_read(struct object_tree state, const struct volume *v, const struct volume *whole,
                       struct strs *out, struct err *e)
{
	struct used_volume it = { *v, .project = volume_project(whole) };

	if (!it.project.n && services_add(state, v->account, &(struct used_volumes){ &it, 1 }, e))
		return -1;
	*out = owners_of(state.a, &it);
	return it.project.n ? 0 : removers_add(state, v, out, e);
}

/* --- those of one project --- */

/* Once its services are gone, nothing says which volumes were external, so the record does. */
static struct project_volume volume_seen_by(struct arena *a, const struct used_volume *it,
                                            const struct project_record *p)
{
	const struct strs owners = owners_of(a, it);
	struct project_volume out = {
		.volume = it->volume,
		.has_files = it->volume.node.n && !pairs_get(&it->volume.options, STR("type")),
		.is_own = strs_has(&owners, p->name),
	};

	for (const struct volume_use *use = it->uses.v; use < it->uses.v + it->uses.n; use++) {
		if (str_eq(use->stack, p->name)) {
			strs_add(a, &out.places, use->place);
			out.is_own &= !use->is_external;
			continue;
		}
		if (str_eq(use->run_of, p->name))
			continue;
		out.other_user = use->user;
		if (use->writes || (use->stack.n && str_eq(use->stack, it->project)))
			out.other_writer = use->user;
	}
	if (p->removing || p->removed)
		out.is_own = strs_has(&p->removed_volumes, it->volume.name);
	out.is_own &= !out.other_user.n;
	return out;
}

struct project_volumes project_volumes_of(struct arena *a, const struct used_volumes *all,
                                          const struct project_record *p)
{
	struct project_volumes out = { 0 };

	for (const struct used_volume *it = all->v; it < all->v + all->n; it++)
		if (str_eq(it->project, p->name) || FIND_BY(&it->uses, stack, p->name) ||
		    strs_has(&p->removed_volumes, it->volume.name))
			ARENA_APPEND(a, &out, volume_seen_by(a, it, p));
	return out;
}

int project_volumes_get(struct object_tree state, const struct project_record *p,
                        struct project_volumes *out, struct err *e)
{
	struct used_volumes all;

	if (used_volumes_read(state, p->account, &all, e))
		return -1;
	*out = project_volumes_of(state.a, &all, p);
	return 0;
}

struct strs members_tree_paths(struct arena *a, const struct stack_members *members)
{
	struct strs paths = { 0 };

	for (size_t i = 0; i < members->n; i++) {
		const struct mount_points *all = &members->v[i].template.mounts;

		for (const struct mount_point *m = all->v; m < all->v + all->n; m++)
			if (m->rw && mount_in_tree(m) && str_is(m->name, BIND_TREE) &&
			    !strs_has(&paths, m->source))
				strs_add(a, &paths, m->source);
	}
	return paths;
}

/* --- snapshots --- */

bool volume_snapshot_exists(struct object_tree state, struct str account, struct str volume,
                            struct str label)
{
	auto_arena scratch = ARENA_INIT;
	const struct object *it;
	struct object_walk walk;
	struct err absent;

	state.a = &scratch;
	it = object_find(state,
	                 arena_printf(state.a, "/%.*s/stor/" SNAPSHOTS_BUCKET "/%.*s/%.*s",
	                              STR_ARG(account), STR_ARG(volume), STR_ARG(label)),
	                 &walk, &absent);
	return it && !pairs_get(&it->meta.headers, STR(SNAPSHOT_FOREIGN_HEADER));
}

static bool is_whole(struct object_tree state, struct str account, const struct project_snapshot *s)
{
	for (size_t i = 0; i < s->volumes.n; i++)
		if (!volume_snapshot_exists(state, account, s->volumes.v[i], s->label))
			return false;
	return true;
}

struct project_snapshots project_snapshots_of(struct object_tree state,
                                              const struct project_record *p, int64_t now_ns)
{
	struct project_snapshots out = { 0 };

	for (const struct project_snapshot *s = p->snapshots.v; s < p->snapshots.v + p->snapshots.n;
	     s++)
		if (is_whole(state, p->account, s) &&
		    (s->volumes.n || !snapshot_name_is_automatic(s->label) ||
		     now_ns - s->created.ns < DEPLOY_SNAPSHOT_DAYS * NS_PER_DAY))
			ARENA_APPEND(state.a, &out, *s);
	return out;
}

/* --- what a restore takes --- */

static int snapshot_choose(struct object_tree state, const struct project_record *p,
                           struct str label, struct restore_plan *out, struct err *e)
{
	const struct project_snapshot *s = FIND_BY(&p->snapshots, label, label);

	if (!s || !is_whole(state, p->account, s))
		return err_set(e, ENOENT,
		               "%.*s has no snapshot %.*s; see `triton project show %.*s`, or "
		               "`triton volume snapshots` for those of single volumes",
		               STR_ARG(p->name), STR_ARG(str_head(label, 128)), STR_ARG(p->name));
	if (s->copy_of.n && !p->copy_of.project.n) /* it has inherited that from a removed copy */
		return err_set(
			e, EPERM,
			"the snapshot %.*s has the data of %.*s, and %.*s is no longer isolated "
			"as a copy; open it with `triton deploy -p NAME --from %.*s@%.*s`",
			STR_ARG(label), STR_ARG(s->copy_of), STR_ARG(p->name), STR_ARG(p->name),
			STR_ARG(label));
	*out = (struct restore_plan){
		.source = arena_printf(state.a, "the snapshot %.*s", STR_ARG(label)),
		.taken = s->created,
		.until = s->created,
		.release = s->release,
		.volumes = s->volumes,
	};
	for (size_t i = 0; i < s->volumes.n; i++) {
		const struct volume_snapshot *part;
		struct volume_snapshots all;

		if (snapshots_list(state, p->account, s->volumes.v[i], &all, e))
			return -1;
		if ((part = FIND_BY(&all, name, label)) && part->began.ns < out->taken.ns)
			out->taken = part->began;
	}
	return 0;
}

static int backup_choose(struct object_tree state, const struct project_record *p,
                         const struct project_volumes *own, struct restore_plan *out, struct err *e)
{
	const struct copy_query q = { .restorable = true };
	struct backup_status status = { 0 };

	if (state_get(state, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	for (const struct project_volume *it = own->v; it < own->v + own->n; it++) {
		struct volume_copy copy;

		if (volume_backup_copy(state, &it->volume, q, &copy, e))
			return -1;
		if (!it->has_files || !volume_copy_is_restorable(&copy))
			continue;
		out->source = volume_copy_describe(state.a, &copy);
		out->backup = copy.ref;
		out->taken.ns = copy.time_ns;
		strs_add(state.a, &out->volumes, it->volume.name);
	}
	out->until.ns =
		backup_restorable(&status, p->account, backup_group_of_project(state.a, p->name))
				.stored.ns
			?: out->taken.ns;
	out->release = release_current_at(p, out->taken.ns);
	out->deployed_meanwhile = release_deployed_during(p, out->taken.ns, out->until.ns);
	if (out->volumes.n)
		return 0;
	return err_set(
		e, ENOENT,
		"no scheduled backup that can be read has a volume of %.*s; an operator sees "
		"the backups with `triton backup schedule`",
		STR_ARG(p->name));
}

static int volumes_choose(struct arena *a, const struct used_volumes *all,
                          const struct project_record *p, struct str label,
                          struct restore_plan *out, struct err *e)
{
	struct strs saved = out->volumes;

	out->volumes = (struct strs){ 0 };
	for (const struct str *name = saved.v; name < saved.v + saved.n; name++) {
		const struct used_volume *it = FIND_BY(all, volume.name, *name);
		struct str writer = it ? volume_seen_by(a, it, p).other_writer : STR("");

		if (!it)
			return err_set(e, ENOENT,
			               "a volume has been removed; first run `docker volume create "
			               "-o from=%.*s@%.*s %.*s`",
			               STR_ARG(*name), STR_ARG(label), STR_ARG(*name));
		if (writer.n)
			strs_add(a, &out->notes,
			         arena_printf(
					 a,
					 "%.*s stays as it is, since %.*s uses it too; remove "
					 "that, or restore the volume with `triton volume restore`",
					 STR_ARG(*name), STR_ARG(writer)));
		else
			strs_add(a, &out->volumes, *name);
	}
	if (saved.n && !out->volumes.n)
		return err_set(e, EBUSY, "no data would go back: %s",
		               out->notes.v[out->notes.n - 1].p);
	return 0;
}

int restore_plan_make(struct object_tree state, const struct project_record *p, struct str label,
                      struct restore_plan *out, struct err *e)
{
	struct project_volumes own;
	struct used_volumes all;

	*out = (struct restore_plan){ 0 };
	if (used_volumes_read(state, p->account, &all, e))
		return -1;
	own = project_volumes_of(state.a, &all, p);
	if (label.n ? snapshot_choose(state, p, label, out, e)
	            : backup_choose(state, p, &own, out, e))
		return -1;
	for (const struct project_volume *it = own.v; it < own.v + own.n; it++)
		if (it->has_files && it->places.n && !strs_has(&out->volumes, it->volume.name))
			strs_add(state.a, &out->notes,
			         arena_printf(state.a,
			                      "%.*s stays as it is, since it is not in %.*s",
			                      STR_ARG(it->volume.name), STR_ARG(out->source)));
	if (out->volumes.n > PROJECT_VOLUMES_MAX)
		return err_set(e, EINVAL,
		               "a restore takes at most %d volumes; use `triton volume restore`",
		               PROJECT_VOLUMES_MAX);
	return volumes_choose(state.a, &all, p, label, out, e);
}
