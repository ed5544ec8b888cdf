/* What it takes to get from the present stack to a release. Pure. The client shows this plan, and
 * the driver of the operation makes its steps from it. */
#ifndef DEPLOY_PLAN_H
#define DEPLOY_PLAN_H

#include "deploy/spec.h"

struct step {
	struct str name;
	enum step_action action;
	const struct json *spec;    /* for ACTION_REMOVE, the present one */
	const struct json *present; /* the service, or NULL */
	bool in_the_way;            /* the present service must go before its successor starts */
	bool replaces_tasks;
	struct strs changes; /* never a value */
};

struct plan {
	LIST_OF(struct step) steps; /* each after those that it depends on */
	struct strs snapshots;      /* volumes */
	bool changes;
};

/* `returning`: the release has run before, so its jobs do not run again, and a service that has
 * failed is not restarted. */
struct plan release_plan(struct arena *a, const struct stack *s, const struct json *release,
                         bool returning);
/* Files change at this writable path, whether or not its version does. */
void plan_add_files(struct arena *a, const struct stack *s, const char *live, struct plan *plan);
/* Its volumes that are there although it has no service, as after `docker stack rm`. */
struct strs plan_inherited_volumes(struct arena *a, const struct stack *s, const char *project,
                                   const struct plan *plan);
/* Adds those of its volumes that can have snapshots. */
void spec_snapshots_add(struct arena *a, const struct stack *s, const struct json *spec,
                        struct strs *out);
const char *volume_behind(const struct stack *s, const struct json *mount);
/* A glob. Each replica has its own volume where the name has a placeholder. */
struct str volume_pattern(struct arena *a, const char *source);
/* Whether the spec needs a port or the data of `leaving`, which the service `present` has not had.
 */
bool spec_takes_over(const struct json *spec, const struct json *present,
                     const struct json *leaving);
bool specs_differ(struct arena *a, const struct json *one, const struct json *other);
/* For people. --json keeps the released words of `changes`, which programs may compare. */
const char *step_changes_text(struct arena *a, const struct step *step);
bool step_only_retries(const struct step *step); /* a service that has failed */

const struct json *task_newest(const struct json *tasks);
/* Whether it has done its work and ended with 0, as a service without `restart:` may. */
bool service_has_finished(const struct json *service);

#endif
