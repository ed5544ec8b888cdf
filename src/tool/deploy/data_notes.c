/* What a plan says about data that a service will no longer see. */
#include "tool/deploy/deploy.h"

#define MOUNTS       CONTAINER "Mounts"
#define KIND_DELETED 2 /* in the answer of `docker diff` */

static bool keeps_writes_to(const struct json *spec, const char *path)
{
	JSON_EACH (mount, json_at(spec, MOUNTS))
		if (mount_holds_data(mount) && path_is_within(path, json_text(mount, "Target")))
			return true;
	return false;
}

static bool stays_mounted(const struct plan *plan, const char *source)
{
	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++)
		if (step->action != ACTION_REMOVE &&
		    json_find(json_at(step->spec, MOUNTS), "Source", source))
			return true;
	return false;
}

/* Each replica has its own volume where the name has a placeholder. */
static const char *source_shown(struct arena *a, const char *source)
{
	size_t fixed = strcspn(source, "{");

	return arena_printf(a, "%.*s%s", (int)fixed, source, source[fixed] ? "*" : "").p;
}

static void left_data_note(struct deploy *d, const struct plan *plan, const struct step *step,
                           const struct json *had)
{
	const char *source = json_text(had, "Source"), *target = json_text(had, "Target");
	const struct json *has = json_find(json_at(step->spec, MOUNTS), "Target", target);

	if (step->action == ACTION_REMOVE && !stays_mounted(plan, source))
		note(&d->findings,
		     "no service will see the data that %s has in %s, which stays behind in %s",
		     spec_key(step->spec), target, source_shown(d->a, source));
	if (!json_is(has, "Source", source))
		note(&d->findings,
		     "%s will no longer see the data that it has in %s, which stays behind in %s; "
		     "%s",
		     spec_key(step->spec), target, source_shown(d->a, source),
		     has || keeps_writes_to(step->spec, target)
		             ? "to go on with that data, keep its former name"
		             : "whatever it writes there will be lost with its container");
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
	JSON_EACH (change, deploy_get(d, &a, changes, &ignored))
		has_written |= json_int(change, "Kind") != KIND_DELETED &&
		               path_is_within(json_text(change, "Path"), target);
	if (has_written)
		note(&d->findings,
		     "%s has written to %s while that was no mount, and loses those files with its "
		     "container; to keep them, first run `docker cp %.12s:%s rescued`",
		     key, target, id, shell_quote(d->a, str_of(target)).p);
}

/* A user who may not list the removed volumes gets no note. */
static void removed_data_note(struct deploy *d, const struct plan *plan)
{
	const struct json *removed = NULL;
	struct err ignored;

	for (size_t i = 0; i < plan->steps.n; i++) {
		JSON_EACH (mount, json_at(plan->steps.v[i].spec, CONTAINER "Mounts")) {
			const char *name = volume_behind(&d->stack, mount);

			if (d->copy.source || !mount_holds_data(mount) ||
			    json_find(d->stack.volumes, "Name", name))
				continue;
			removed = removed
			                  ?: deploy_get(d, d->a, STR("/triton/v1/removed-volumes"),
			                                &ignored);
			if (json_find(removed, "name", name))
				note(&d->findings,
				     "%s starts empty; for the data that it had, first run `triton "
				     "volume undelete %s`",
				     name, name);
		}
	}
}

void data_notes_add(struct deploy *d, const struct plan *plan)
{
	removed_data_note(d, plan);
	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n;
	     step++) {
		const struct json *was = json_at(step->present, "Spec");

		JSON_EACH (had, json_at(was, MOUNTS))
			if (mount_holds_data(had))
				left_data_note(d, plan, step, had);
		JSON_EACH (has, json_at(step->spec, MOUNTS))
			if (mount_holds_data(has) &&
			    !keeps_writes_to(was, json_text(has, "Target")))
				JSON_EACH (task, json_at(step->present, "Tasks"))
					unmounted_data_note(d, task, spec_key(was),
					                    json_text(has, "Target"));
	}
}

void interrupted_snapshot_note(struct deploy *d)
{
	if (json_has(d->history, "deploying/snapshot"))
		note(&d->findings, "the data from before the interrupted %s is in the snapshot %s",
		     json_has(d->history, "deploying/stops") ? "restore" : "deploy",
		     json_text(d->history, "deploying/snapshot"));
}
