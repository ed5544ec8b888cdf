/* What makes a migration due, and what shows that it need not run. See rerun.h. */
#include "store/project/rerun.h"

#include "base/find.h"
#include "codec/json.h"
#include "model/project/deploy.h"
#include "model/service/placeholder.h"
#include "model/volume/node_volume.h"
#include "store/backup/restored.h"
#include "store/cmd.h"
#include "store/project/read.h"
#include "store/service/task.h"
#include "store/volume/places.h"

/* --- versions of a job --- */

static struct str container_json(struct arena *a, const struct service_spec *spec)
{
	struct part {
		struct raw task, container;
	} part = { 0 };
	static const struct field outer[] = { FIELD(0, part, task, "TaskTemplate", 0), FIELD_END };
	static const struct field inner[] = { FIELD(0, part, container, "ContainerSpec", 0),
		                              FIELD_END };
	struct err damaged;

	if (json_decode(a, spec->json.json, outer, &part, &damaged) ||
	    json_decode(a, part.task.json, inner, &part, &damaged))
		return STR("");
	return part.container.json;
}

/* A client that finds no difference sends no spec, so this must find none either. The template of
 * the same text changes with an upgrade, and the text with each client that sends it back. */
bool migration_is_same(struct arena *a, const struct service_spec *one,
                       const struct service_spec *other)
{
	struct str text;

	if (!str_eq(pairs_value(&one->labels, LABEL_DEPLOY_FOR),
	            pairs_value(&other->labels, LABEL_DEPLOY_FOR)))
		return false;
	if (str_eq(template_digest(one->template), template_digest(other->template)))
		return true;
	text = container_json(a, one);
	return text.n && str_eq(text, container_json(a, other));
}

bool migration_is_of_release(struct command_env *c, const struct service *job, int64_t release)
{
	const struct release_service *stored;
	struct release_record r;
	struct err gone;

	if (!release || release_get(command_state(c), job->account, service_project(&job->spec),
	                            release, &r, &gone))
		return false;
	stored = FIND_BY(&r.services, name, job->spec.name);
	return stored && migration_is_same(c->a, &stored->spec, &job->spec);
}

static int job_save(struct command_env *c, const struct service *job, struct err *e)
{
	return txn_put(c->t, service_key(c->a, job->account, job->id), service_fields, job, e)
	               ?: service_due(c, job->account, job->id, c->now_ns, e);
}

/* --- a single volume --- */

static int projects_with_migrations(struct command_env *c, struct strs *out, struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service s;

	while (SCAN_NEXT(&all, &s))
		if (!s.removed && service_is_migration(&s.spec) &&
		    !strs_has(out, service_project(&s.spec)))
			strs_add(c->a, out, arena_str(c->a, service_project(&s.spec)));
	return all.rc;
}

static bool mount_writes(struct arena *a, const struct mount_point *m, const struct volume *v)
{
	const struct str any = STR("*");
	const struct placeholder_values values = { any, any, any, any, any, any, any, any, any };
	struct str pattern = placeholders_expand(a, m->name, &values);

	return str_is(m->type, "volume") && m->rw && m->name.n &&
	       (str_glob(pattern, v->name) ||
	        str_eq(pattern, pairs_value(&v->options, OPTION_NODE_VOLUME_OF)));
}

/* 1, 0, -1. */
static int any_writes(struct command_env *c, const struct services *project, const struct volume *v,
                      struct err *e)
{
	for (const struct service *s = project->v; s < project->v + project->n; s++) {
		struct container template;

		if (template_container_get(command_state(c), s, s->spec.template, &template, e))
			return -1;
		for (size_t i = 0; i < template.mounts.n; i++)
			if (mount_writes(c->a, &template.mounts.v[i], v))
				return 1;
	}
	return 0;
}

/* Returns whether any of its migrations has become due, or -1. */
static int migrations_begin(struct command_env *c, const struct services *project,
                            struct str volume, int64_t taken_ns, struct err *e)
{
	bool any = false;

	for (struct service *job = project->v; job < project->v + project->n; job++) {
		if (!service_is_migration(&job->spec) ||
		    rerun_is_needless(job, taken_ns, c->now_ns))
			continue;
		rerun_begin(job, volume, c->now_ns);
		if (job_save(c, job, e))
			return -1;
		any = true;
	}
	return any ? project_services_hold(c, project, STR_NONE, e) ?: 1 : 0;
}

static int project_follow_volume(struct command_env *c, struct str name, const struct volume *v,
                                 int64_t taken_ns, struct err *e)
{
	struct services project;
	int writes = project_services_read(c, name, &project, e) ?: any_writes(c, &project, v, e);

	return writes <= 0 ? writes : migrations_begin(c, &project, v->name, taken_ns, e);
}

/* The removal of a node comes here with each of its volumes, so this frees what it reads. */
static int volume_went_back(struct command_env *c, const struct volume *v, int64_t taken_ns,
                            struct strs *notes, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct command_env owner = *c;
	struct strs names = { 0 };

	if (!v->node.n)
		return 0;
	owner.account = v->account;
	owner.a = &scratch;
	if (projects_with_migrations(&owner, &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++) {
		int any = project_follow_volume(&owner, names.v[i], v, taken_ns, e);

		if (any < 0)
			return -1;
		if (any && notes)
			strs_add(
				c->a, notes,
				arena_printf(c->a,
			                     "the migrations of project %.*s run again, before the "
			                     "services that wait for them start",
			                     STR_ARG(str_head(names.v[i], PROJECT_NAME_MAX))));
	}
	return 0;
}

/* The time of a snapshot says nothing if that is another volume's, or if the restore of the data
 * center has just made it of a backup. */
int reruns_follow_restore(struct command_env *c, const struct volume *v, struct volume_restore *r,
                          struct err *e)
{
	bool is_own = r->from_backup ||
	              str_starts(r->snapshot, arena_printf(c->a, "%.*s@", STR_ARG(v->name)));

	if (r->from_tree || r->project.n)
		return 0;
	return volume_went_back(
		c, v, is_own && !pairs_get(&v->labels, STR(LABEL_CONTENT)) ? r->taken.ns : 0,
		&r->notes, e);
}

int reruns_follow_removal(struct command_env *c, const struct volume *v, struct err *e)
{
	return pairs_get(&v->options, STR("type")) ? 0 : volume_went_back(c, v, 0, NULL, e);
}

static bool mount_is_new(const struct container *was, const struct mount_point *m)
{
	const struct mount_point *old = FIND_BY(&was->mounts, destination, m->destination);

	return str_is(m->type, "volume") && m->rw && m->name.n &&
	       !(old && str_eq(old->name, m->name));
}

/* A deploy runs the migrations as its own steps (deploy/plan.c), and a release has had its own on
 * the volumes that it names, unless those are gone. */
int reruns_follow_mounts(struct command_env *c, const struct service *s, int64_t release,
                         struct err *e)
{
	struct str name = service_project(&s->spec);
	struct project_change change;
	struct container was, now;
	struct services project;
	struct project_record p;

	if (!name.n || mode_is_job(s->spec.mode) || !s->previous.name.n)
		return 0;
	if (project_get(command_state(c), s->account, name, &p, e) < 0 ||
	    project_change_get(command_state(c), &p, &change, e) ||
	    template_container_get(command_state(c), s, s->previous.template, &was, e) ||
	    template_container_get(command_state(c), s, s->spec.template, &now, e))
		return -1;
	if (change.has_begun && !release)
		return 0;
	for (const struct mount_point *m = now.mounts.v; m < now.mounts.v + now.mounts.n; m++) {
		if (!mount_is_new(&was, m) ||
		    (release && (str_find(m->name, '{') >= 0 ||
		                 txn_has(c->t, key_make(c->a, KEY_VOLUME, s->account, m->name)))))
			continue;
		if (project_services_read(c, name, &project, e))
			return -1;
		return migrations_begin(c, &project, m->name, 0, e) < 0 ? -1 : 0;
	}
	return 0;
}

/* --- a whole project --- */

int64_t snapshot_data_release(const struct project_record *p, struct str label)
{
	const struct project_snapshot *s = FIND_BY(&p->snapshots, label, label);

	return s && !s->lacks_migrations ? s->release : 0;
}

/* A job that still has the spec of another release is due, since a deploy of that release would
 * find it unchanged. It does not run before it has the right spec, which may end that. */
int reruns_follow_switch(struct command_env *c, struct project_record *p, int64_t data_release,
                         const struct project_restore *q, struct err *e)
{
	struct services project;

	if (!q->volumes.n)
		return 0;
	p->restored.ns = c->now_ns;
	p->data_release = data_release;
	if (project_services_read(c, p->name, &project, e))
		return -1;
	for (struct service *job = project.v; job < project.v + project.n; job++) {
		if (!service_is_migration(&job->spec))
			continue;
		if (migration_is_of_release(c, job, p->current) &&
		    (migration_is_of_release(c, job, data_release) ||
		     rerun_is_needless(job, q->taken.ns, c->now_ns)))
			job->rerun = (struct job_rerun){ .done = p->restored };
		else
			rerun_begin(job, STR_NONE, c->now_ns);
		if (job_save(c, job, e))
			return -1;
	}
	return project_services_hold(c, &project, STR_NONE, e);
}

/* Going back runs no migration. But after a restore, one can go "back" to a release that is newer
 * than the data. */
int rerun_follow_spec(struct command_env *c, struct service *job, int64_t release, struct err *e)
{
	struct project_record p;

	if (rerun_is_due(job))
		rerun_renew(job);
	if (!release || !service_is_migration(&job->spec))
		return 0;
	if (project_get(command_state(c), job->account, service_project(&job->spec), &p, e) < 0)
		return -1;
	if (!p.restored.ns || job->rerun.done.ns > p.restored.ns)
		return 0;
	if (release == p.data_release && job->rerun.due.ns == p.restored.ns)
		job->rerun = (struct job_rerun){ .done = p.restored };
	else if (release != p.data_release && (release > p.data_release || release == p.current) &&
	         !rerun_is_due(job) && !migration_is_same(c->a, &job->previous, &job->spec))
		rerun_begin(job, STR_NONE, c->now_ns);
	return 0;
}

int reruns_any_due(struct command_env *c, struct str project, struct err *e)
{
	struct services all;

	if (project_services_read(c, project, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (rerun_is_due(&all.v[i]))
			return 1;
	return 0;
}
