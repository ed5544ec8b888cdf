/* The caller's projects (model/project/project.h), for every API. */
#ifndef API_PROJECT_PROJECTS_H
#define API_PROJECT_PROJECTS_H

#include "api/api.h"
#include "store/event.h"
#include "store/gate/judge.h"
#include "store/project/read.h"

/* The rights of the calling user, as the gate will judge them. */
struct judge api_judge(struct req *r, struct view_txn *t, struct arena *a);

/* EPERM for a user who is limited to other host names. */
int project_authorize(struct req *r, struct view_txn *t, struct str name, struct err *e);
/* Whether a list may show its services, containers and events, which may have its variables in
 * them. */
bool project_is_visible(struct req *r, struct view_txn *t, struct str name);
bool projects_are_all_visible(struct req *r, struct view_txn *t);
/* Nothing tells whose a removed service was, so its past is only for those who see all projects. */
bool past_event_is_visible(struct req *r, struct view_txn *t, const struct event *ev);
/* An image that holds a project's files needs the right to those. */
int project_image_authorize(struct req *r, struct view_txn *t, const struct image *image,
                            struct err *e);

int api_project_get(struct req *r, struct str name, struct project_record *out,
                    struct err *e); /* 1, 0, -1 */
/* The volumes of bound data that are parts of the tree, and have files. */
int project_volumes_read(struct req *r, struct volumes *out, struct err *e);
/* True also if that cannot be read. */
bool releases_need_network(struct req *r, struct str id, struct str name);

struct release_return {
	struct str project, holder, service;
	int64_t release;
	bool restart; /* even if its tasks are those of the release */
	bool idle;    /* a job is given nothing to complete, since any update would run it */
	bool stopped; /* it gets no task at all */
	bool keeps_routes, keeps_networks; /* that it has now, until a successor is ready */
};
/* Gives a service the spec, the image and the author that it has in a release. */
int api_release_apply(struct req *r, const struct release_return *q, struct strs *warnings,
                      struct err *e);

#endif
