/* The tasks that have ended, and whose logs are not complete in the object store yet:
 *
 *     ended/<account>/<service>/<task>    the id of its node
 *
 * The planner waits for these logs. With this index, the nodes that collect them need not read all
 * tasks of a service. */
#ifndef MODEL_TASK_ENDED_H
#define MODEL_TASK_ENDED_H

#define KEY_TASK_ENDED "ended"

#endif
