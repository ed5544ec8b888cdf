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
#define MSG_NAME_A_SNAPSHOT "so name the one to restore"
#define MSG_UNKNOWN_FLAG    "unknown flag "

/* The manual cites this one. */
#define MSG_CLIENT_TOO_OLD "this triton is too old for the data center"
#define MSG_NODE_TOO_OLD                                                  \
	"runs a release before 0.8.0, which cannot run beside this one; " \
	"upgrade all nodes at once with `triton install`"
/* Its argument is the URL of CloudAPI. */
#define MSG_CLIENT_DOWNLOAD                                                                  \
	"eval \"$(triton env)\"; curl -fsS --cacert \"$DOCKER_CERT_PATH/ca.pem\" -o triton " \
	"%.*s/--client/$(uname -s)-$(uname -m) && chmod +x triton"
#define MSG_UPGRADE_UNFINISHED "needs this release of triton on every node; finish the upgrade"

#endif
