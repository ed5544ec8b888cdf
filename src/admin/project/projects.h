/* The routes below /triton/v1/projects (model/project/project.h). Their bodies are the payloads of
 * the commands. */
#ifndef ADMIN_PROJECTS_H
#define ADMIN_PROJECTS_H

#include "api/api.h"

/* Reads the name in the path, and checks that the caller may touch that project. */
int admin_project_named(struct req *r, struct str *name, struct err *e);
/* Sends the body as a command. `project` is the member of `payload` that gets that name. */
int admin_project_pass(struct req *r, int cmd, const struct field *f, void *payload,
                       struct str *project, struct err *e);

/* --- projects.c: for `triton project` --- */

int admin_projects(struct req *r, struct err *e);
int admin_project_show(struct req *r, struct err *e);
int admin_project_snapshot(struct req *r, struct err *e);
int admin_project_snapshot_remove(struct req *r, struct err *e);
int admin_project_restore_plan(struct req *r, struct err *e);
int admin_project_stage(struct req *r, struct err *e);
/* These two answer with "done", and are repeated until that is true. */
int admin_project_switch(struct req *r, struct err *e);
int admin_project_remove(struct req *r, struct err *e);
int admin_project_copy(struct req *r, struct err *e);
int admin_project_failover(struct req *r, struct err *e);

/* --- project_deploy.c: for `triton deploy` --- */

/* Answers with the "record", empty for a new project, and with the deploy that has not ended.
 * "supported" is always true, for the client of 0.8.0. */
int admin_deploy_state(struct req *r, struct err *e);
int admin_release_show(struct req *r, struct err *e);
int admin_project_lock(struct req *r, struct err *e);
int admin_deploy_begin(struct req *r, struct err *e);
int admin_deploy_end(struct req *r, struct err *e);
int admin_release_apply(struct req *r, struct err *e);
/* Takes the ServiceSpec of a service that writes there. Answers with the restore that moves files
 * from the tree, whose id is empty if there are none. */
int admin_project_volume_ensure(struct req *r, struct err *e);

/* --- project_layout.c --- */

/* Takes the specs of a deploy, and answers with the volumes that would be "served" to a service. */
int admin_project_layout(struct req *r, struct err *e);
int admin_project_cost(struct req *r, struct err *e); /* takes the same (store/project/cost.h) */
/* Answers with a move that brings the project's volumes closer together, or with 204. */
int admin_project_gather(struct req *r, struct err *e);

#endif
