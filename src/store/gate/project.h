/* A project is one site. A user who is limited to host names may touch a part of it, such as a
 * file, a secret or a container, only with the right to all its names. Every refusal is EPERM.
 *
 * This guards against mistakes, and is no boundary: within an account, what no check forbids is
 * allowed. The account is the boundary, so a further way to a project's data needs no check here.
 */
#ifndef STORE_GATE_PROJECT_H
#define STORE_GATE_PROJECT_H

#include "store/gate/judge.h"

bool judge_is_limited_to_projects(const struct judge *j);

/* These pass if there is no such project. */
int judge_project(const struct judge *j, struct str name, struct err *e);
/* The same within the request `q`, which a role without that limit may allow. */
int judge_project_within(const struct judge *j, const struct policy_request *q, struct str name,
                         struct err *e);
/* For the projects that own the volume (store/project/data.h), within `q` or, with NULL, a deploy.
 */
int judge_volume_owners(const struct judge *j, const struct policy_request *q, struct str name,
                        struct err *e);
int judge_removed_volume_owners(const struct judge *j, const struct removed_volume *it,
                                struct err *e);
/* For the projects at and below a path of the account's tree. */
int judge_tree_path(const struct judge *j, struct str path, struct err *e);

/* To deploy, any user also needs the right to update each of its services. */
int judge_deploy(const struct judge *j, struct str name, struct err *e);

bool judge_has_made_copy(const struct judge *j, struct str name);
/* Any other project needs the right to delete volumes, even if it has none. */
int judge_project_removal(const struct judge *j, struct str name, struct err *e);

#endif
