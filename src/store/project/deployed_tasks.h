/* A release is what was deployed. So where a release is made of services that were changed by hand,
 * one that was scaled to 0 gets the number of tasks that it had before. */
#ifndef STORE_PROJECT_DEPLOYED_TASKS_H
#define STORE_PROJECT_DEPLOYED_TASKS_H

#include "model/project/project.h"

/* It has no tasks, and neither the load nor a rollback has decided that. */
bool spec_is_scaled_to_zero(const struct service_spec *spec);
/* Gives such a spec the number of tasks of `deployed`, also in its JSON. */
void spec_take_tasks(struct arena *a, struct service_spec *spec,
                     const struct service_spec *deployed);
/* The release that was changed by hand into this one; 0: a deploy has made it, or that is unknown.
 */
int64_t release_changed_from(const struct project_record *p, int64_t number);

#endif
