/* What a plan says about data that it hides or puts at risk. */
#include "tool/deploy/deploy.h"

#include "base/find.h"

#define MOUNTS       CONTAINER "Mounts"
#define KIND_DELETED 2 /* in the answer of `docker diff` */

/* The innermost mount at or above the path, or NULL. */
static const struct json *mount_over(const struct json *spec, const char *path)
{
	const struct json *found = NULL;

	JSON_EACH (mount, json_at(spec, MOUNTS))
		if (path_is_within(path, json_text(mount, "Target")) &&
		    strlen(json_text(mount, "Target")) > strlen(json_text(found, "Target")))
			found = mount;
	return found;
}

/* Where the files are that a container has at the path, which is within the mount. */
static struct str place_of(struct arena *a, const struct json *mount, const char *path)
{
	const char *subpath = json_text(mount, "VolumeOptions/Subpath");

	return arena_printf(a, "%s%s%s%s", json_text(mount, "Source"), *subpath ? "/" : "", subpath,
	                    path + strlen(json_text(mount, "Target")));
}

static bool stays_mounted(const struct plan *plan, const char *source)
{
	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++)
		if (step->action != ACTION_REMOVE &&
		    json_find(json_at(step->spec, MOUNTS), "Source", source))
			return true;
	return false;
}

static const struct json *spec_before(struct deploy *d, const struct step *step)
{
	return json_at(step->present, "Spec") ?: json_member(d->dc.stack.released, step->name.p);
}

static void left_data_note(struct deploy *d, const struct plan *plan, const struct step *step,
                           const char *path)
{
	const struct json *had = mount_over(spec_before(d, step), path);
	const struct json *has = mount_over(step->spec, path);
	const char *key = spec_key(step->spec), *source = json_text(had, "Source");

	if (!mount_holds_data(had))
		return;
	if (step->action == ACTION_REMOVE && !stays_mounted(plan, source))
		note(&d->findings,
		     "no service will see the data that %s has in %s, which stays behind in %s",
		     key, path, volume_pattern(d->a, source).p);
	if (!has || !str_eq(place_of(d->a, had, path), place_of(d->a, has, path)))
		note(&d->findings,
		     "%s will no longer see the data that it has in %s, which stays behind in %s; "
		     "%s",
		     key, path, volume_pattern(d->a, source).p,
		     json_has(has, "Source")
		             ? "to go on with that data, keep its former mount"
		             : "whatever it writes there will be lost with its container");
	else if (!mount_holds_data(has))
		note(&d->findings, "%s can no longer write to %s", key, path);
}

/* Whoever adds a mount may have just noticed that the data is in the container itself. */
static void unmounted_data_note(struct deploy *d, const struct json *task, const char *key,
                                const char *target)
{
	const char *id = json_text(task, "Status/ContainerStatus/ContainerID");
	struct str changes = admin_path(&d->admin, "/containers/", id, "/changes");
	auto_arena a = ARENA_INIT;
	bool has_written = false;
	struct err ignored;

	if (!*id || !json_is(task, "DesiredState", "running"))
		return;
	JSON_EACH (change, remote_get(&d->dc, &a, changes, &ignored))
		has_written |= json_int(change, "Kind") != KIND_DELETED &&
		               path_is_within(json_text(change, "Path"), target);
	if (has_written)
		note(&d->findings,
		     "%s has written to %s while that was no mount, and loses those files with its "
		     "container; to keep them, first run `docker cp %.12s:%s rescued`",
		     key, target, id, shell_quote(d->a, str_of(target)).p);
}

/* A user who may not list the removed volumes gets no note. */
void removed_data_note(struct deploy *d, const struct plan *plan)
{
	const struct json *removed = NULL;
	struct err ignored;

	for (size_t i = 0; i < plan->steps.n; i++) {
		JSON_EACH (mount, json_at(plan->steps.v[i].spec, CONTAINER "Mounts")) {
			const char *name = volume_behind(&d->dc.stack, mount);

			if (d->copy.source || !mount_holds_data(mount) ||
			    json_find(d->dc.stack.volumes, "Name", name))
				continue;
			removed =
				removed
					?: remote_get(&d->dc, d->a,
			                              STR("/triton/v1/removed-volumes"), &ignored);
			if (json_find(removed, "name", name))
				note(&d->findings,
				     "%s starts empty; for the data that it had, first run `triton "
				     "volume undelete %s`",
				     name, name);
		}
	}
}

/* A service that is gone already, as after `docker stack rm`, has no step that removes it. */
static void former_services_note(struct deploy *d, const struct plan *plan)
{
	JSON_EACH (spec, d->dc.stack.released) {
		struct step gone = { .name = str_of(spec->name),
			             .action = ACTION_REMOVE,
			             .spec = spec };

		if (FIND_BY(&plan->steps, name, gone.name) || strs_has(&d->dc.untouched, gone.name))
			continue;
		JSON_EACH (had, json_at(spec, MOUNTS))
			if (mount_holds_data(had) && json_find(d->dc.stack.volumes, "Name",
			                                       volume_behind(&d->dc.stack, had)))
				left_data_note(d, plan, &gone, json_text(had, "Target"));
	}
}

void mount_changes_note(struct deploy *d, const struct plan *plan)
{
	former_services_note(d, plan);
	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n;
	     step++) {
		const struct json *was = spec_before(d, step);

		JSON_EACH (had, json_at(was, MOUNTS))
			left_data_note(d, plan, step, json_text(had, "Target"));
		JSON_EACH (has, json_at(step->spec, MOUNTS)) {
			const char *target = json_text(has, "Target");

			left_data_note(d, plan, step, target);
			if (mount_holds_data(has) && !mount_over(was, target))
				JSON_EACH (task, json_at(step->present, "Tasks"))
					unmounted_data_note(d, task, spec_key(was), target);
		}
	}
}

/* The data center may be running it again for older data. */
void running_migrations_note(struct deploy *d, const struct plan *plan)
{
	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++)
		if (step->action != ACTION_NONE && spec_runs_once(json_at(step->present, "Spec")) &&
		    json_find(json_at(step->present, "Tasks"), "Status/State", "running"))
			note(&d->findings,
			     "%s is still running, and will be stopped halfway; to let it finish, "
			     "first "
			     "run `triton service wait %s`",
			     spec_key(step->spec), step->name.p);
}
