#include "deploy/plan.h"

#include "base/find.h"
#include "model/volume/binds.h"

#define NEW_IMAGE  "new image"
#define NEW_FILES  "files"
#define DEPENDENTS "what waits for it"
#define SUBPATH    "VolumeOptions/Subpath"
#define RETRY      "it has failed"

const struct json *task_newest(const struct json *tasks)
{
	const struct json *newest = json_first(tasks);

	JSON_EACH (task, tasks)
		if (json_int(task, "Version/Index") > json_int(newest, "Version/Index"))
			newest = task;
	return newest;
}

bool service_has_finished(const struct json *service)
{
	return json_has(service, "Progress/finished");
}

/* --- what differs --- */

/* Each row takes its part out of both specs, so a later one has what is left. */
static const struct part {
	const char *path;
	const char *called; /* NULL: no change */
} parts[] = {
	{ "TaskTemplate/ForceUpdate", NULL },
	{ "TaskTemplate/Runtime", NULL },
	{ CONTAINER "Image", NEW_IMAGE },
	{ CONTAINER "Command", "entrypoint" },
	{ CONTAINER "Args", "command" },
	{ CONTAINER "Healthcheck", "health check" },
	{ SPEC_FILES, NEW_FILES },
	{ CONTAINER "Labels", "labels" },
	{ "TaskTemplate/Networks", "networks" },
	{ "TaskTemplate/Resources", "resources" },
	{ "EndpointSpec", "ports" },
	{ "Mode", "replicas" },
	{ SPEC_HOSTS, "host names" },
	{ SPEC_AFTER, "depends_on" },
	{ SPEC_PREPARES, DEPENDENTS },
	{ "Labels", "labels" },
	{ "TaskTemplate", "settings" },
	{ "UpdateConfig", "update policy" },
	{ "RollbackConfig", "update policy" },
};

/* Of these lists, the plan names the items. A variable is named by what precedes its '='. */
static const struct part lists[] = {
	{ CONTAINER "Env", "" },
	{ CONTAINER "Mounts", "Target" },
	{ CONTAINER "Secrets", "File/Name" },
	{ CONTAINER "Configs", "File/Name" },
};

static void add_once(struct arena *a, struct strs *list, struct str text)
{
	if (!strs_has(list, text))
		strs_add(a, list, arena_str(a, text));
}

static void items_compare(struct arena *a, const struct part *list, const struct json *one,
                          const struct json *other, struct strs *changes)
{
	JSON_EACH (item, json_at(one, list->path)) {
		const char *text = json_text(item, list->called);

		if (!json_alike(item, json_find(json_at(other, list->path), list->called, text)))
			add_once(a, changes, str_make(text, strcspn(text, "=")));
	}
}

static const char *mode_of(const struct json *spec)
{
	const struct json *mode = json_first(json_at(spec, "Mode"));

	return mode ? mode->name : "";
}

/* A job that was put back without running has no completions. */
static bool is_parked(const struct json *spec)
{
	return json_is(spec, "Mode/ReplicatedJob/TotalCompletions", "0");
}

static struct strs changes_of(struct arena *a, const struct json *present, const struct json *spec)
{
	struct json *was = json_copy(a, present), *now = json_copy(a, spec);
	struct strs changes = { 0 }, items = { 0 };

	if (strcmp(mode_of(was), mode_of(now)) != 0)
		add_once(a, &changes, STR("mode"));
	if (changes.n || (spec_runs_once(now) && (is_parked(was) || is_parked(now))))
		json_put(a, was, "Mode", json_at(now, "Mode"));
	/* An update would run a migration of 0.6.0 again, so it gets the rules with its next run.
	 */
	if (spec_runs_once(now) && !spec_has_rule(was, RULE_COMPOSE))
		spec_drop_rules(a, now);
	for (const struct part *l = lists; l < lists + sizeof lists / sizeof *lists; l++) {
		items_compare(a, l, now, was, &items);
		items_compare(a, l, was, now, &items);
		json_put(a, was, l->path, NULL);
		json_put(a, now, l->path, NULL);
	}
	for (const struct part *p = parts; p < parts + sizeof parts / sizeof *parts; p++) {
		if (p->called && !json_alike(json_at(was, p->path), json_at(now, p->path)))
			add_once(a, &changes, str_of(p->called));
		json_put(a, was, p->path, NULL);
		json_put(a, now, p->path, NULL);
	}
	for (size_t i = 0; i < items.n; i++)
		add_once(a, &changes, items.v[i]);
	return changes;
}

bool specs_differ(struct arena *a, const struct json *one, const struct json *other)
{
	return changes_of(a, one, other).n;
}

/* --- steps --- */

static bool is_broken(const struct json *service)
{
	const struct json *spec = json_at(service, "Spec");

	return json_has(service, "Progress/failed") && !service_has_finished(service) &&
	       !json_is(service, "Progress/state", "rollback_completed") &&
	       (!spec_is_job(spec) || spec_runs_once(spec));
}

/* triton's labels and the ports decide a task's routes and its probe. */
static bool tasks_differ(struct arena *a, const struct json *present, const struct json *spec)
{
	struct json *rest = json_copy(a, spec);

	/* Their order alone is no reason for an update, but it counts once there is one. */
	for (const struct part *l = lists; l < lists + sizeof lists / sizeof *lists; l++)
		if (!json_alike(json_at(present, l->path), json_at(spec, l->path)))
			return true;
	json_set(a, rest, "TaskTemplate", json_at(present, "TaskTemplate"));
	JSON_EACH (label, json_at(spec, "Labels"))
		if (str_starts(str_of(label->name), STR("triton.")))
			json_set(a, json_at(rest, "Labels"), label->name, NULL);
	JSON_EACH (label, json_at(present, "Labels"))
		if (str_starts(str_of(label->name), STR("triton.")))
			json_set(a, json_at(rest, "Labels"), label->name, label);
	json_put(a, rest, SPEC_HOSTS, json_at(present, SPEC_HOSTS));
	json_set(a, rest, "EndpointSpec", json_at(present, "EndpointSpec"));
	return changes_of(a, rest, spec).n;
}

static struct step step_make(struct arena *a, const struct stack *s, const struct json *spec,
                             bool returning)
{
	struct step step = { .name = str_of(spec->name),
		             .action = ACTION_CREATE,
		             .spec = spec,
		             .present = json_member(s->services, spec->name) };

	if (step.present) {
		const struct json *was = json_at(step.present, "Spec");

		step.changes = changes_of(a, was, spec);
		step.replaces_tasks = tasks_differ(a, was, spec);
		step.in_the_way = strcmp(mode_of(was), mode_of(spec)) != 0;
		step.action = step.changes.n ? ACTION_UPDATE : ACTION_NONE;
	}
	if (step.action == ACTION_NONE && !returning && is_broken(step.present)) {
		step.action = ACTION_RESTART;
		add_once(a, &step.changes, STR(RETRY));
	}
	if (step.action != ACTION_NONE && spec_runs_once(spec) && !returning && !is_parked(spec))
		step.action = ACTION_RUN;
	return step;
}

const char *step_changes_text(struct arena *a, const struct step *step)
{
	struct strs words = { 0 };

	for (size_t i = 0; i < step->changes.n; i++)
		strs_add(a, &words,
		         str_is(step->changes.v[i], DEPENDENTS)
		                 ? STR("a service that waits for it has changed")
		                 : step->changes.v[i]);
	return words_join(a, words);
}

bool step_only_retries(const struct step *step)
{
	return step->changes.n == 1 && str_is(step->changes.v[0], RETRY);
}

/* A service that is created again gets another address, and a proxy such as nginx looks a name up
 * only when it starts. `plan` has the steps before this one. */
static void addresses_follow(struct arena *a, const struct plan *plan, struct step *step,
                             bool returning)
{
	const struct json *was = json_at(step->present, "Spec");

	if (!was || step->replaces_tasks || step->in_the_way || spec_is_job(step->spec) ||
	    service_has_finished(step->present))
		return;
	for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n; it++) {
		if ((it->present && !it->in_the_way) || spec_is_job(it->spec) ||
		    !spec_depends_on(step->spec, it->name.p) ||
		    !(returning || spec_depends_on(was, it->name.p)))
			continue;
		step->action = ACTION_RESTART;
		add_once(a, &step->changes,
		         arena_printf(a, "%s gets a new address", spec_key(it->spec)));
	}
}

static void order_visit(struct arena *a, const struct json *release, const struct json *spec,
                        struct strs *seen, struct strs *order)
{
	if (strs_has(seen, str_of(spec->name)))
		return;
	strs_add(a, seen, str_of(spec->name));
	JSON_EACH (other, release)
		if (spec_depends_on(spec, other->name))
			order_visit(a, release, other, seen, order);
	strs_add(a, order, str_of(spec->name));
}

static bool keeps_data(const struct json *one, const struct json *other)
{
	JSON_EACH (mount, json_at(one, CONTAINER "Mounts")) {
		const struct json *same = json_find(json_at(other, CONTAINER "Mounts"), "Target",
		                                    json_text(mount, "Target"));

		if (mount_holds_data(mount) &&
		    !(json_is(same, "Source", json_text(mount, "Source")) &&
		      json_alike(json_at(same, SUBPATH), json_at(mount, SUBPATH))))
			return false;
	}
	return true;
}

static bool depends_at_all(struct arena *a, const struct json *release, const struct json *spec,
                           struct str name)
{
	struct strs seen = { 0 }, order = { 0 };

	order_visit(a, release, spec, &seen, &order);
	return strs_has(&seen, name);
}

/* A migration is done only for the data that it ran on. */
static void data_follow(struct arena *a, const struct json *release, const struct plan *plan,
                        struct step *job)
{
	if (job->action != ACTION_NONE || !spec_runs_once(job->spec) || is_parked(job->spec) ||
	    !json_has(job->spec, SPEC_PREPARES))
		return;
	for (const struct step *it = plan->steps.v; it < plan->steps.v + plan->steps.n; it++) {
		const struct json *was = json_at(it->present, "Spec");

		if (spec_is_job(it->spec) ||
		    (keeps_data(it->spec, was) && keeps_data(was, it->spec)) ||
		    !(was || depends_at_all(a, release, job->spec, it->name)))
			continue;
		job->action = ACTION_RUN;
		add_once(a, &job->changes,
		         arena_printf(a, "%s gets other data", spec_key(it->spec)));
	}
}

/* A renamed database must not run twice on the same files. */
bool spec_takes_over(const struct json *spec, const struct json *present,
                     const struct json *leaving)
{
	const struct json *has = json_at(spec, CONTAINER "Mounts");
	const struct json *had = json_at(present, "Spec/" CONTAINER "Mounts");

	JSON_EACH (port, json_at(leaving, "EndpointSpec/Ports"))
		if (spec_publishes(spec, port))
			return true;
	JSON_EACH (mount, json_at(leaving, CONTAINER "Mounts"))
		if (mount_holds_data(mount) &&
		    json_find(has, "Source", json_text(mount, "Source")) &&
		    !json_find(had, "Source", json_text(mount, "Source")))
			return true;
	return false;
}

static void removal_add(struct arena *a, struct plan *plan, const struct json *service)
{
	struct step step = { .name = str_of(service->name),
		             .action = ACTION_REMOVE,
		             .spec = json_at(service, "Spec"),
		             .present = service };

	for (size_t i = 0; i < plan->steps.n; i++)
		step.in_the_way |=
			spec_takes_over(plan->steps.v[i].spec, plan->steps.v[i].present, step.spec);
	ARENA_APPEND(a, &plan->steps, step);
}

/* --- snapshots --- */

/* The files of a volume with `o=bind` are in the tree, as those of a bind mount are. */
const char *volume_behind(const struct stack *s, const struct json *mount)
{
	const char *source = json_text(mount, "Source");
	struct str below;

	JSON_EACH (v, s->volumes)
		if (json_is(v, "Name", source) && strstr(json_text(v, "Options/o"), "bind"))
			return BIND_TREE;
	if (strstr(json_text(mount, "VolumeOptions/DriverConfig/Options/o"), "bind"))
		return BIND_TREE;
	if (!json_is(mount, "Type", "bind"))
		return source;
	if (s->bound_volume && s->folder && path_is_within(source, s->folder))
		return s->bound_volume;
	return s->bound_volume && str_eq(volume_name_project(str_of(s->bound_volume)),
	                                 tree_path_project(str_of(source), &below))
	               ? s->bound_volume
	               : BIND_TREE;
}

struct str volume_pattern(struct arena *a, const char *source)
{
	size_t fixed = strcspn(source, "{");

	return arena_printf(a, "%.*s%s", (int)fixed, source, source[fixed] ? "*" : "");
}

/* A volume with a type or on each node has none, and `snapshot=off` asks for none. */
void spec_snapshots_add(struct arena *a, const struct stack *s, const struct json *spec,
                        struct strs *out)
{
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts")) {
		struct str pattern = volume_pattern(a, volume_behind(s, mount));

		JSON_EACH (v, mount_holds_data(mount) ? s->volumes : NULL)
			if (str_glob(pattern, str_of(json_text(v, "Name"))) &&
			    !json_has(v, "Options/type") && !json_is(v, "Options/scope", "node") &&
			    !json_is(v, "Options/snapshot", "off"))
				add_once(a, out, str_of(json_text(v, "Name")));
	}
}

/* A read-only directory, which is mounted as an image, may be the application too. */
static bool runs_new_code(const struct step *step)
{
	JSON_EACH (mount, json_at(step->spec, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "image") &&
		    strs_has(&step->changes, str_of(json_text(mount, "Target"))))
			return true;
	return step->action == ACTION_RUN || strs_has(&step->changes, STR(NEW_IMAGE)) ||
	       strs_has(&step->changes, STR(NEW_FILES));
}

/* New code can reach the data of any service, whatever depends_on says. */
static void snapshots_plan(struct arena *a, const struct stack *s, struct plan *plan, bool wanted)
{
	const struct step *end = plan->steps.v + plan->steps.n;

	for (const struct step *step = plan->steps.v; step < end; step++)
		wanted |=
			runs_new_code(step) ||
			(!step->present && (json_first(s->services) || json_first(s->containers)));
	for (const struct step *step = plan->steps.v; step < end && wanted; step++)
		spec_snapshots_add(a, s, step->spec, &plan->snapshots);
	/* A restore brings back the present release, which may mount other volumes. */
	for (const struct step *step = plan->steps.v; step < end && wanted; step++)
		spec_snapshots_add(a, s, json_at(step->present, "Spec"), &plan->snapshots);
}

struct strs plan_inherited_volumes(struct arena *a, const struct stack *s, const char *project,
                                   const struct plan *plan)
{
	struct strs all = { 0 }, own = { 0 };

	for (size_t i = 0; i < plan->steps.n && !json_first(s->services); i++)
		spec_snapshots_add(a, s, plan->steps.v[i].spec, &all);
	for (size_t i = 0; i < all.n; i++)
		if (str_starts(all.v[i], arena_printf(a, "%s_", project)) ||
		    str_is(volume_name_project(all.v[i]), project))
			strs_add(a, &own, all.v[i]);
	return own;
}

void plan_add_files(struct arena *a, const struct stack *s, const char *live, struct plan *plan)
{
	for (struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++) {
		if (!step->present || step->action == ACTION_REMOVE || spec_is_job(step->spec) ||
		    !json_find(json_at(step->spec, CONTAINER "Mounts"), "Source", live))
			continue;
		add_once(a, &step->changes, STR(NEW_FILES));
		if (!step->replaces_tasks)
			step->action = ACTION_RESTART;
	}
	plan->changes = true;
	snapshots_plan(a, s, plan, true);
}

struct plan release_plan(struct arena *a, const struct stack *s, const struct json *release,
                         bool returning)
{
	struct strs seen = { 0 }, order = { 0 };
	struct plan plan = { 0 };

	JSON_EACH (spec, release)
		order_visit(a, release, spec, &seen, &order);
	for (size_t i = 0; i < order.n; i++) {
		struct step step = step_make(a, s, json_member(release, order.v[i].p), returning);

		addresses_follow(a, &plan, &step, returning);
		ARENA_APPEND(a, &plan.steps, step);
	}
	for (size_t i = 0; i < plan.steps.n && !returning; i++)
		data_follow(a, release, &plan, &plan.steps.v[i]);
	if (plan.steps.n)
		snapshots_plan(a, s, &plan, false);
	JSON_EACH (service, s->services)
		if (!json_member(release, service->name))
			removal_add(a, &plan, service);
	for (size_t i = 0; i < plan.steps.n; i++)
		plan.changes |= plan.steps.v[i].action != ACTION_NONE;
	return plan;
}
