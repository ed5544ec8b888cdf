/* Swarm's placeholders in the spec of a service, such as {{.Task.Slot}}: the plain fields of
 * .Service, .Node and .Task. model/service/template.h has the rest of Go's templates. Pure. */
#ifndef MODEL_PLACEHOLDER_H
#define MODEL_PLACEHOLDER_H

#include "base/arena.h"
#include "base/err.h"

struct placeholder_values {
	struct str service_id, service_name, task_id, task_name, task_slot;
	struct str node_id, node_hostname, node_os, node_architecture;
};

struct service;
struct task;
struct node;
/* `n` is zeroed while the task has no node. */
struct placeholder_values placeholder_values_of(struct arena *a, const struct service *s,
                                                const struct task *t, const struct node *n);

/* From names such as ".Task.Slot" to values. Where a value is STR_NONE, or `v` is NULL, the
 * placeholder stands for itself. */
struct pairs placeholder_fields(struct arena *a, const struct placeholder_values *v);

/* Are all of them plain fields? */
bool placeholders_are_plain(struct str text);

/* Those that are not known, or whose value is STR_NONE, stay as they are. */
struct str placeholders_expand(struct arena *a, struct str text,
                               const struct placeholder_values *v);

#endif
