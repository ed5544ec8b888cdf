/* Parts of error messages that other code recognizes, where no code or field can carry the fact.
 * The reader may be of another release than the writer, so none of them may be reworded. */
#ifndef MODEL_MESSAGES_H
#define MODEL_MESSAGES_H

#define MSG_NO_SUCH_IMAGE   "No such image"
#define MSG_NO_SUCH_VOLUME  ": no such volume"
#define MSG_NO_BIND_SOURCE  "bind source path does not exist"
#define MSG_WRONG_KEY       " is not the key of "
#define MSG_WRONG_JOB_KEY   "the key does not open the backups in "
#define MSG_NO_SYSTEM_IMAGE "is not installed"
#define MSG_TASK_TERMINATED "termination of task " /* and the task's id */
#define MSG_DOOR_HAS_PORT   "the door has it"
#define MSG_HOST_NETWORK    "--network=host"
#define MSG_NO_SUCH_PAGE    "page not found"
#define MSG_PREDEFINED      "operation is not permitted on predefined "
#define MSG_POOL_OVERLAPS   "Pool overlaps with other one on this address space"
#define MSG_UNKNOWN_FLAG    "unknown flag "

/* The manual cites this one. */
#define MSG_UPGRADE_UNFINISHED "needs this release of triton on every node; finish the upgrade"

#endif
