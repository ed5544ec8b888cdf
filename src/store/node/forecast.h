/* What would come of a crash or of a lost node now. Each answer is that of the commands which would
 * run then, tried on a reader's view (store/trial.h). Each call rewinds the trial first. */
#ifndef STORE_FORECAST_H
#define STORE_FORECAST_H

#include "model/image/image.h"
#include "model/service/service.h"
#include "store/trial.h"

/* Sets `obstacle` to the cause and the remedy if a task of the service could not start again after
 * a crash. If the service sleeps, or is a job between its runs, it asks the same of its next task.
 */
int forecast_restart(struct trial *t, struct arena *a, const struct service *s,
                     struct str *obstacle, struct err *e);

/* Fails as the removal of a node would, if it were asked of the node `asked`. */
int forecast_node_removal(struct trial *t, struct arena *a, const struct node_update *q,
                          struct str asked, struct err *e);

/* Fails as the rescheduling of a lost node's container would. Unlike the others it does not rewind,
 * so each container takes its room from those that follow. */
int forecast_reschedule(struct trial *t, const struct container *ct, struct err *e);

/* Sets `obstacle` if the other nodes cannot take all that runs on this one, or is to stay. */
int forecast_evacuation(struct trial *t, struct arena *a, const struct node *n,
                        struct str *obstacle, struct err *e);

/* Fails as that command of the account would. */
int forecast_command(struct trial *t, struct arena *a, struct str account, int cmd,
                     const struct field *f, const void *in, struct err *e);

struct failover_forecast {
	struct volume volume; /* with failover=snapshot, or with two copies */
	bool unwanted;        /* no container would wait for it, so it would stay where it is */
	struct str obstacle;  /* the cause and the remedy; empty if it would fail over */
};
DEFINE_LIST(failover_forecasts, struct failover_forecast);

/* The volumes have one account and one home, and compete for the room on the other nodes. That
 * there is a quorum, a snapshot, and room on the target's disk is taken for granted. It stops early
 * with E2BIG once trial_work() has passed `work_max`. */
int forecast_failovers(struct trial *t, struct arena *a, struct failover_forecasts *all,
                       int64_t work_max, struct err *e);

#endif
