/* Makes a project's migrations due in the transaction that takes its data back, and holds services
 * by the rules of sched/rerun.h. Private to store/. */
#ifndef STORE_PROJECT_RERUN_H
#define STORE_PROJECT_RERUN_H

#include "model/project/project.h"
#include "model/volume/volume_restore.h"
#include "sched/rerun.h"
#include "store/commands.h"

/* --- rerun_causes.c --- */

/* At the switch of a single volume. It adds to the notes of `r`. */
int reruns_follow_restore(struct command_env *c, const struct volume *v, struct volume_restore *r,
                          struct err *e);
/* The services that mount the volume will get an empty one. */
int reruns_follow_removal(struct command_env *c, const struct volume *v, struct err *e);

/* Call it for an update, once the template is saved and before its volumes are created. */
int reruns_follow_mounts(struct command_env *c, const struct service *s, int64_t release,
                         struct err *e);

/* The release whose migrations the data of that snapshot has, or 0 if that is not known. */
int64_t snapshot_data_release(const struct project_record *p, struct str label);
/* At the switch of a project, whose current release is the new one. The caller saves `p`. */
int reruns_follow_switch(struct command_env *c, struct project_record *p, int64_t data_release,
                         const struct project_restore *q, struct err *e);

/* A job has got a new spec, which is of that release or of none (0). The caller saves it. */
int rerun_follow_spec(struct command_env *c, struct service *job, int64_t release, struct err *e);

/* 1 if one of the project's migrations is due, 0 or -1. */
int reruns_any_due(struct command_env *c, struct str project, struct err *e);

/* --- rerun_hold.c --- */

/* What lasts from before the plan of a service until after it. */
struct rerun_round {
	struct services project; /* as they are stored */
	struct rerun_facts facts;
};

/* Sets s->held. Call it before the service's tasks are read. */
int rerun_round_begin(struct command_env *c, struct service *s, struct rerun_round *round,
                      struct err *e);
/* Call it after the planner. The caller saves the service. */
int rerun_round_end(struct command_env *c, struct rollout *r, struct rerun_round *round,
                    struct err *e);

/* --- between those two files --- */

int project_services_read(struct command_env *c, struct str project, struct services *out,
                          struct err *e);
/* Holds or releases each of them but the one with the id `except`, and saves it. */
int project_services_hold(struct command_env *c, const struct services *project, struct str except,
                          struct err *e);

/* Whether a run of the one spec does the work of the other. */
bool migration_is_same(struct arena *a, const struct service_spec *one,
                       const struct service_spec *other);
/* The same for the job of that name in a release. False if that is not kept. */
bool migration_is_of_release(struct command_env *c, const struct service *job, int64_t release);

#endif
