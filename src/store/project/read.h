/* Reads projects (model/project/project.h), in a reader's view or in a command alike. Results live
 * in state.a. */
#ifndef STORE_PROJECT_READ_H
#define STORE_PROJECT_READ_H

#include "model/project/operation.h"
#include "store/state_walk.h"

/* These return 1, 0 with `out` zeroed, or -1. */
int project_get(struct object_tree state, struct str account, struct str name,
                struct project_record *out, struct err *e);
/* Also that of a removed project, which project_get() takes for absent. */
int project_get_any(struct object_tree state, struct str account, struct str name,
                    struct project_record *out, struct err *e);
/* What the running operation is doing to the services. All is zero before it has begun with that.
 */
struct project_change {
	bool has_begun;
	bool is_restore, has_switched; /* its data has gone back */
	int64_t release;               /* to which it returns, or 0 */
};
int project_change_get(struct object_tree state, const struct project_record *p,
                       struct project_change *out, struct err *e);
/* With `number` 0, the one that runs or has run last. */
int operation_get(struct object_tree state, struct str account, struct str project, int64_t number,
                  const struct field *f, struct operation *out, struct err *e);
/* ESTALE unless that is the present driver of `op`, which runs. */
int operation_check_fence(const struct operation *op, const struct operation_fence *fence,
                          struct err *e);

bool project_lock_holds(const struct project_record *p, int64_t now_ns);
/* ENOENT unless the release is kept. */
int release_get(struct object_tree state, struct str account, struct str project, int64_t number,
                struct release_record *out, struct err *e);

struct stack_member {
	struct service service;
	struct container template;
};
DEFINE_LIST(stack_members, struct stack_member);

/* The services of the stack `name`, sorted by their names. With an empty name, those of all stacks.
 */
int stack_members_read(struct object_tree state, struct str account, struct str name,
                       struct stack_members *out, struct err *e);
int template_container_get(struct object_tree state, const struct service *s, struct str hash,
                           struct container *out, struct err *e);

/* Adds those of the container's host names that `out` lacks. */
void container_hosts_add(struct arena *a, const struct container *ct, struct strs *out);

#endif
