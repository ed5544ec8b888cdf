/* Every command, declared once. Whoever includes this file defines DECLARE first:
 *
 *   DECLARE(constant, number, name, payload struct, function in store/cmd/, flags)
 *
 * Numbers are for ever: they cross nodes of different versions. Flags (store/commands.h): FROM_NODE, MAKES, TAKES,
 * and for each FROM_NODE one of WORKER_MAY and MANAGERS_ONLY.
 * The comment above a line gives "payload -> result" and the errors.
 * Without DECLARE, this file only includes the headers that define the payloads. */
#ifndef DECLARE
#include "model/account/accesskey.h"
#include "model/account/account.h"
#include "model/alert.h"
#include "model/node/authority.h"
#include "model/backup/backup.h"
#include "model/billing/billing.h"
#include "model/object/bucket.h"
#include "model/command.h"
#include "model/container/container.h"
#include "model/backup/disk_restore.h"
#include "model/door/door.h"
#include "model/intent.h"
#include "model/network/fabric.h"
#include "model/node/disk_holding.h"
#include "model/node/failover.h"
#include "model/network/firewall.h"
#include "model/account/grant.h"
#include "model/account/invitation.h"
#include "model/image/image.h"
#include "model/container/initial_files.h"
#include "model/container/instance.h"
#include "model/object/job.h"
#include "model/container/lifecycle.h"
#include "model/container/listing.h"
#include "model/volume/migration.h"
#include "model/node/group.h"
#include "model/node/node_kind.h"
#include "model/volume/drbd_volume.h"
#include "model/object/object.h"
#include "model/billing/package.h"
#include "model/project/operation.h"
#include "model/project/project.h"
#include "model/node/room.h"
#include "model/object/s3_setting.h"
#include "model/network/pool.h"
#include "model/network/port_block.h"
#include "model/account/rbac.h"
#include "model/volume/removed_volume.h"
#include "model/account/sealed_credential.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "model/account/session.h"
#include "model/account/suspension.h"
#include "model/node/tidy.h"
#include "model/billing/usage.h"
#include "model/container/vm.h"
#include "model/volume/volume_snapshot.h"
#include "model/volume/volume_standby.h"
#define DECLARE(...)
#endif

/* account_put -> account. Also creates its network "bridge" (172.17.0.0/16, a new vni). EEXIST "account X exists" */
DECLARE(CMD_ACCOUNT_PUT, 1, "account.put", account_put, cmd_account_put, 0)
/* by_name -> removal. EBUSY while it has containers; removes keys, images, tags, networks, volumes. Never "operator" */
DECLARE(CMD_ACCOUNT_RM, 2, "account.rm", by_name, cmd_account_rm, 0)
/* by_name */
DECLARE(CMD_ACCOUNT_DISABLE, 3, "account.disable", by_name, cmd_account_disable, 0)
/* by_name */
DECLARE(CMD_ACCOUNT_ENABLE, 4, "account.enable", by_name, cmd_account_enable, 0)
/* account_suspend -> suspension_progress. Operators. Never "operator" */
DECLARE(CMD_ACCOUNT_SUSPEND, 52, "account.suspend", account_suspend, cmd_account_suspend, 0)
/* account_resume -> suspension_progress. Operators */
DECLARE(CMD_ACCOUNT_RESUME, 53, "account.resume", account_resume, cmd_account_resume, 0)
/* by_name -> removal: removes the services and containers of a suspended account. Operators. `more` until they are all gone */
DECLARE(CMD_ACCOUNT_EMPTY, 59, "account.empty", by_name, cmd_account_empty, 0)
/* intent -> intent. It replaces the one of the same subject */
DECLARE(CMD_INTENT_BEGIN, 246, "intent.begin", intent, cmd_intent_begin, 0)
/* intent: it is done, or with `error` has failed */
DECLARE(CMD_INTENT_END, 247, "intent.end", intent, cmd_intent_end, 0)
/* account_limit -> account. Operators. EPERM while a node's build would not heed limits */
DECLARE(CMD_ACCOUNT_LIMIT, 7, "account.limit", account_limit, cmd_account_limit, 0)
/* by_name: it becomes an operator */
DECLARE(CMD_ACCOUNT_PROMOTE, 8, "account.promote", by_name, cmd_account_promote, 0)
/* by_name. Never "operator" */
DECLARE(CMD_ACCOUNT_DEMOTE, 9, "account.demote", by_name, cmd_account_demote, 0)
/* grant_change -> grant_change. Operators. EPERM while a node's build would not heed it */
DECLARE(CMD_ACCOUNT_GRANT, 219, "account.grant", grant_change, cmd_account_grant, 0)
/* account_key. EEXIST "key <fp> is on account X already" when this or another account has it */
DECLARE(CMD_KEY_ADD, 5, "key.add", account_key, cmd_key_add, 0)
/* account_key with account and fingerprint (md5 or SHA256: form) */
DECLARE(CMD_KEY_RM, 6, "key.rm", account_key, cmd_key_rm, 0)

/* rbac_change -> rbac_entry: a user, a role or a policy */
DECLARE(CMD_RBAC_PUT, 110, "rbac.put", rbac_change, cmd_rbac_put, 0)
/* rbac_change with kind and id */
DECLARE(CMD_RBAC_REMOVE, 111, "rbac.remove", rbac_change, cmd_rbac_remove, 0)
/* account_key */
DECLARE(CMD_USER_KEY_ADD, 112, "user_key.add", account_key, cmd_user_key_add, 0)
/* account_key with user and fingerprint */
DECLARE(CMD_USER_KEY_REMOVE, 113, "user_key.remove", account_key, cmd_user_key_remove, 0)
/* alert_receiver -> the same, completed. EEXIST */
DECLARE(CMD_ALERT_ADD, 175, "alert.add", alert_receiver, cmd_alert_add, 0)
/* by_name */
DECLARE(CMD_ALERT_REMOVE, 176, "alert.remove", by_name, cmd_alert_remove, 0)
/* alert_report: the outcome of a message */
DECLARE(CMD_ALERT_REPORT, 177, "alert.report", alert_report, cmd_alert_report, 0)
/* alert_silence -> the same, completed */
DECLARE(CMD_ALERT_SILENCE, 178, "alert.silence", alert_silence, cmd_alert_silence, 0)
/* accesskey */
DECLARE(CMD_ACCESSKEY_ADD, 210, "accesskey.add", accesskey, cmd_accesskey_add, 0)
/* accesskey with id */
DECLARE(CMD_ACCESSKEY_REMOVE, 211, "accesskey.remove", accesskey, cmd_accesskey_remove, 0)
/* sealed_credential: replaces a secret that was stored in the clear. Operators */
DECLARE(CMD_CREDENTIAL_SEAL, 97, "credential.seal", sealed_credential, cmd_credential_seal, 0)
/* authority_rotation. Operators. Also deletes all join tokens. EBUSY while the last one is unfinished */
DECLARE(CMD_AUTHORITY_ROTATE, 102, "authority.rotate", authority_rotation, cmd_authority_rotate, 0)
/* resealing. Operators. Does nothing if the record has changed meanwhile */
DECLARE(CMD_AUTHORITY_RESEAL, 103, "authority.reseal", resealing, cmd_authority_reseal, 0)
/* authority_named. Operators. EBUSY while a record needs the former key */
DECLARE(CMD_AUTHORITY_FINISH, 104, "authority.finish", authority_named, cmd_authority_finish, 0)
/* bucket */
DECLARE(CMD_BUCKET_SET, 212, "bucket.set", bucket, cmd_bucket_set, 0)
/* role_tags */
DECLARE(CMD_ROLE_TAGS_SET, 114, "role_tags.set", role_tags, cmd_role_tags_set, 0)
/* user_command -> the result of the command in it */
DECLARE(CMD_AS_USER, 115, "as_user", user_command, cmd_as_user, 0)
/* vlan_put */
DECLARE(CMD_VLAN_PUT, 116, "vlan.put", vlan_put, cmd_vlan_put, 0)
/* fabric_vlan. EBUSY while it has networks */
DECLARE(CMD_VLAN_REMOVE, 117, "vlan.remove", fabric_vlan, cmd_vlan_remove, 0)
/* reservation */
DECLARE(CMD_ADDRESS_RESERVE, 118, "address.reserve", reservation, cmd_address_reserve, MAKES)

/* container_create -> container. Decides id, name (given, or adjective_noun free in the account), package and
 * resources, node, uid slot, address and MAC on its network, endpoint id, host ports that the client fixed; makes missing named volumes and
 * the anonymous ones (64 hex digits); checks the image belongs to the account. Event create.
 * network_mode: "", "default", "bridge" -> the builtin network; "none", "host": no endpoint; "container:X": no endpoint, X must exist;
 * else a network's name or id. Names in Docker's words on conflict. */
DECLARE(CMD_CONTAINER_CREATE, 10, "container.create", container_create, cmd_container_create, MAKES | TAKES)
/* by_id. want=running, start_gen+1, stopped_by_user=false; picks ephemeral host ports; EALREADY when running with want running. Pending work.
 * A published port in use: EBUSY "driver failed programming external connectivity on endpoint NAME: Bind for 0.0.0.0:80 failed: port is already allocated" */
DECLARE(CMD_CONTAINER_START, 11, "container.start", by_id, cmd_container_start, 0)
/* container_stop. want=stopped, stopped_by_user. EALREADY when not running/restarting. Events kill (at once); stop comes with the exit report */
DECLARE(CMD_CONTAINER_STOP, 12, "container.stop", container_stop, cmd_container_stop, 0)
/* container_stop. start_gen+1, restart_gen=start_gen, want=running: node stops it first if it runs */
DECLARE(CMD_CONTAINER_RESTART, 13, "container.restart", container_stop, cmd_container_restart, 0)
/* container_kill. kill_gen+1, kill_signal; EBUSY "Cannot kill container: X: container <id> is not running". stopped_by_user only for SIGKILL/SIGTERM/stop signal. Event kill {signal} */
DECLARE(CMD_CONTAINER_KILL, 14, "container.kill", container_kill, cmd_container_kill, 0)
/* container_remove. running without force: EBUSY in Docker's words; want=removed twice: EBUSY "removal of container X is already in progress"; the record goes when the node reports removed */
DECLARE(CMD_CONTAINER_REMOVE, 15, "container.remove", container_remove, cmd_container_remove, WORKER_MAY)
/* container_rename. Event rename {oldName} */
DECLARE(CMD_CONTAINER_RENAME, 16, "container.rename", container_rename, cmd_container_rename, 0)
/* container_pause: want_paused=true. EBUSY when not running or paused already */
DECLARE(CMD_CONTAINER_PAUSE, 17, "container.pause", container_pause, cmd_container_pause, 0)
/* by_id */
DECLARE(CMD_CONTAINER_UNPAUSE, 18, "container.unpause", by_id, cmd_container_unpause, WORKER_MAY)
/* container_update: resources and restart policy -> container_updated */
DECLARE(CMD_CONTAINER_UPDATE, 19, "container.update", container_update, cmd_container_update, MAKES | TAKES)
/* container_updated: its node has set the limits of that update. `former` go, unless there was another; they go with the exit, too */
DECLARE(CMD_CONTAINER_UPDATED, 25, "container.updated", container_updated, cmd_container_updated, 0)

/* container_move, from the scheduler. Away from a lost or drained node, if it is still there: EALREADY when not; EPERM when it
 * cannot move (container_moves()); ENOSPC no node has room. From a lost node at once: event die {137}, a new start elsewhere. From a drained one
 * it is stopped first (`move`), and starts elsewhere with its exit report; EAGAIN while it starts. Event move {from, to} */
DECLARE(CMD_CONTAINER_MOVE, 22, "container.move", container_move, cmd_container_move, FROM_NODE | MANAGERS_ONLY)

/* initial_chunk. EFBIG beyond a limit; EBUSY when the container is not on that node any more */
DECLARE(CMD_INITIAL_FILES_ADD, 204, "initial_files.add", initial_chunk, cmd_initial_files_add, 0)
/* initial_chunk with id and node: the container is never rescheduled */
DECLARE(CMD_INITIAL_FILES_TIE, 205, "initial_files.tie", initial_chunk, cmd_initial_files_tie, 0)

/* container_event: something happened to it that changes nothing: attach, top, resize, export, archive-path... */
DECLARE(CMD_CONTAINER_EVENT, 23, "container.event", container_event, cmd_container_event, WORKER_MAY)
/* container_probe, from its node: events exec_create, exec_start and exec_die of a health check */
DECLARE(CMD_CONTAINER_PROBE, 24, "container.probe", container_probe, cmd_container_probe, FROM_NODE | WORKER_MAY)

/* fwrule_put -> fwrule. Event fwrule create or update */
DECLARE(CMD_FWRULE_PUT, 26, "fwrule.put", fwrule_put, cmd_fwrule_put, 0)
/* by_id. Event fwrule destroy */
DECLARE(CMD_FWRULE_REMOVE, 27, "fwrule.remove", by_id, cmd_fwrule_remove, 0)
/* firewall_set. Event enable_firewall or disable_firewall */
DECLARE(CMD_FIREWALL_SET, 28, "firewall.set", firewall_set, cmd_firewall_set, 0)
/* vm_disk_change, of a stopped VM. Event update */
DECLARE(CMD_VM_DISK, 240, "vm.disk", vm_disk_change, cmd_vm_disk, 0)
/* door: its settings. Operators. EBUSY: port 80 or 443 is published */
DECLARE(CMD_DOOR_SET, 236, "door.set", door, cmd_door_set, 0)
/* domain_change. Operators. EEXIST: it overlaps another account's */
DECLARE(CMD_DOMAIN_CHANGE, 237, "domain.change", domain_change, cmd_domain_change, 0)
/* door_order -> a result that is not empty if the sending node is to order the certificate */
DECLARE(CMD_DOOR_ORDER, 238, "door.order", door_order, cmd_door_order, FROM_NODE | MANAGERS_ONLY)
/* door_order: the certificate is due at once. EPERM: the account has used up its orders */
DECLARE(CMD_DOOR_RENEW, 233, "door.renew", door_order, cmd_door_renew, 0)
/* door_report: what became of an order, a secret's certificate or the node's ports */
DECLARE(CMD_DOOR_REPORT, 239, "door.report", door_report, cmd_door_report, FROM_NODE | MANAGERS_ONLY)
/* instance_create -> container: creates and starts it */
DECLARE(CMD_INSTANCE_CREATE, 54, "instance.create", instance_create, cmd_instance_create, MAKES | TAKES)
/* instance_change: tags and metadata. Event update */
DECLARE(CMD_INSTANCE_EDIT, 55, "instance.edit", instance_change, cmd_instance_edit, MAKES | WORKER_MAY)
/* instance_change: deletion protection */
DECLARE(CMD_INSTANCE_PROTECT, 56, "instance.protect", instance_change, cmd_instance_protect, 0)
/* instance_change: only the audit entry */
DECLARE(CMD_INSTANCE_AUDIT, 57, "instance.audit", instance_change, cmd_instance_audit, 0)
/* by_id: the first boot of a system container is done. Event update */
DECLARE(CMD_INSTANCE_BOOTED, 120, "instance.booted", by_id, cmd_instance_booted, WORKER_MAY)
/* snapshot_change */
DECLARE(CMD_INSTANCE_SNAPSHOT, 121, "instance.snapshot", snapshot_change, cmd_instance_snapshot, 0)
/* listing_put. A public one: operators */
DECLARE(CMD_LISTING_PUT, 122, "listing.put", listing_put, cmd_listing_put, MAKES)
/* image_clone with owner and id. Operators */
DECLARE(CMD_LISTING_UNPUBLISH, 123, "listing.unpublish", image_clone, cmd_listing_unpublish, 0)
/* image_clone: a public or shared image becomes the caller's too */
DECLARE(CMD_IMAGE_CLONE, 124, "image.clone", image_clone, cmd_image_clone, MAKES | TAKES)
/* account_update, of the caller's own */
DECLARE(CMD_ACCOUNT_UPDATE, 58, "account.update", account_update, cmd_account_update, 0)

/* exec (container id resolved by the caller, config) -> exec. EBUSY "container X is not running" / "Container X is paused, unpause the container before exec". Event "exec_create: CMD" */
DECLARE(CMD_EXEC_CREATE, 20, "exec.create", exec, cmd_exec_create, MAKES)
/* exec (id, account, container, started/running/exited, pid, exit_code), from node. Events "exec_start: CMD", "exec_die" {execID, exitCode}.
 * At most 1,000 finished execs per account stay; they go with their container */
DECLARE(CMD_EXEC_REPORT, 21, "exec.report", exec, cmd_exec_report, FROM_NODE | WORKER_MAY)

/* node_report, from node: what became of one container. Idempotent; a report for a record that is gone is fine.
 *   RUNNING: status running, gen=start_gen reported, pid, started; events network:connect (network), start; restart when restart_gen == gen
 *   START_FAILED: error, error_code, exit_code (125/126/127), gen; status stays created or exited; want=stopped; auto_remove: also removed. No die event when it never ran; addresses stay
 *   EXITED: exit_code, oom, finished, exits+1; event die {exitCode}, (before it oom, or kill when overdue), network:disconnect, stop when want is stopped.
 *           want==running && start_gen==gen && container_restarts(): status restarting, next_start=finished+backoff, restart_count+1, pending work;
 *           else status exited and want=stopped (unless a newer start_gen waits). auto_remove and not restarting: the report carries removed too, or want=removed
 *   NETWORKED: net_done=net_gen, net_error; events connect of what is joined now, disconnect of what was leaving; what could not be joined (`failed_endpoint`) goes,
 *           and the node looks again
 *   KILLED: kill_done=kill_gen.   PAUSED / UNPAUSED: status, events pause / unpause
 *   REMOVED: the record and its keys (name, address, ports, slot, execs, C/, w/) go; anonymous volumes when remove_volumes or auto_remove; events (die before if not yet) destroy
 * Several facts may come in one report, in this order: exited, removed. The w/ key goes when container_settled(). */
DECLARE(CMD_NODE_REPORT, 30, "node.report", node_report, cmd_node_report, FROM_NODE | WORKER_MAY)
/* node: at each start of the node role, and when the machine's addresses change; seen=now */
DECLARE(CMD_NODE_REGISTER, 31, "node.register", node, cmd_node_register, FROM_NODE | WORKER_MAY)
/* tidy -> tidy, from a node that is short of disk space, with the account whose things may go */
DECLARE(CMD_NODE_TIDY, 188, "node.tidy", tidy, cmd_node_tidy, FROM_NODE | WORKER_MAY)
/* disk_report, about the sender's own disk */
DECLARE(CMD_NODE_DISK, 189, "node.disk", disk_report, cmd_node_disk, FROM_NODE | WORKER_MAY)
/* disk_holdings_report, about the accounts on the sender's own disk */
DECLARE(CMD_DISK_HOLDINGS, 215, "node.holdings", disk_holdings_report, cmd_disk_holdings, FROM_NODE | WORKER_MAY)
/* tunnel_report, of the sending node. May take encryption to its next stage. EEXIST: another node has that key */
DECLARE(CMD_TUNNEL_REPORT, 91, "tunnel.report", tunnel_report, cmd_tunnel_report, FROM_NODE | WORKER_MAY)

/* node_join, from the peer role of any node -> node_joined: uses up a token, makes the node's record with a new server id.
 * EPERM "this token was used already" / "... expired" / "there is no such token"; the same node (id and key) may ask again */
DECLARE(CMD_NODE_JOIN, 32, "node.join", node_join, cmd_node_join, FROM_NODE | MANAGERS_ONLY)
/* account_invitation: hash, expires, uses and limits given -> account_invitation. Operators */
DECLARE(CMD_INVITATION_CREATE, 201, "invitation.create", account_invitation, cmd_invitation_create, 0)
DECLARE(CMD_INVITATION_REVOKE, 202, "invitation.revoke", by_id, cmd_invitation_revoke, 0)
/* invitation_use, from nobody's account -> account. EKEYREJECTED: the code is not good; EEXIST: the login or the key is taken */
DECLARE(CMD_INVITATION_USE, 203, "invitation.use", invitation_use, cmd_invitation_use, 0)
/* join_token: hash and expires given. Operators */
DECLARE(CMD_TOKEN_CREATE, 33, "token.create", join_token, cmd_token_create, 0)
/* service_put -> service_stored: creates, updates or rolls back. EEXIST: the name; EBUSY: the version is not the newest */
DECLARE(CMD_SERVICE_PUT, 224, "service.put", service_put, cmd_service_put, MAKES)
/* by_id. The record goes with its last task */
DECLARE(CMD_SERVICE_REMOVE, 225, "service.remove", by_id, cmd_service_remove, 0)
/* by_id, from the scheduler: plans and takes the next steps. Harmless at any time */
DECLARE(CMD_SERVICE_STEP, 226, "service.step", by_id, cmd_service_step, FROM_NODE | MANAGERS_ONLY)
/* service_put -> container: creates template.container, for one run beside the service. EBUSY: the version is not the newest */
DECLARE(CMD_SERVICE_RUN, 147, "service.run", service_put, cmd_service_run, MAKES)
/* by_id: the next run of a job with a schedule is due now */
DECLARE(CMD_SERVICE_TRIGGER, 148, "service.trigger", by_id, cmd_service_trigger, 0)
/* service_loads: all that the sending node has now */
DECLARE(CMD_SERVICE_LOADS, 223, "service.loads", service_loads, cmd_service_loads, FROM_NODE | WORKER_MAY)
/* task_release: nothing on the sending node leads to these draining tasks any more */
DECLARE(CMD_TASK_RELEASE, 227, "task.release", task_release, cmd_task_release, FROM_NODE | WORKER_MAY)
/* task_listens, from the container's node */
DECLARE(CMD_TASK_LISTENS, 228, "task.listens", task_listens, cmd_task_listens, FROM_NODE | WORKER_MAY)
/* task_log_keep: stores lines and notes that, in one step. ESTALE: the task is gone, or its kept log does not end at `from` */
DECLARE(CMD_TASK_LOG_KEEP, 186, "task.log", task_log_keep, cmd_task_log_keep, 0)
/* task_log_error. ESTALE: the task is gone, or its log is complete */
DECLARE(CMD_TASK_LOG_ERROR, 187, "task.log.error", task_log_error, cmd_task_log_error, 0)
/* swarm_set: what `docker info` tells the account */
DECLARE(CMD_SWARM_SET, 229, "swarm.set", swarm_set, cmd_swarm_set, 0)
/* secret_put -> by_id: a secret or config. New bytes roll its services. EEXIST: the name; EBUSY: the version is not the newest */
DECLARE(CMD_SECRET_PUT, 244, "secret.put", secret_put, cmd_secret_put, 0)
/* by_id. EINVAL while a service uses it */
DECLARE(CMD_SECRET_REMOVE, 245, "secret.remove", by_id, cmd_secret_remove, 0)
/* job -> by_id */
DECLARE(CMD_JOB_CREATE, 220, "job.create", job, cmd_job_create, 0)
/* job_change -> removal. EALREADY: too late for that */
DECLARE(CMD_JOB_CHANGE, 221, "job.change", job_change, cmd_job_change, 0)
/* session_change: link, key, key_added, seconds */
DECLARE(CMD_SESSION_LINK, 180, "session.link", session_change, cmd_session_link, 0)
/* session_change: the token replaces the link. EACCES: used or expired */
DECLARE(CMD_SESSION_BEGIN, 181, "session.begin", session_change, cmd_session_begin, 0)
/* session_change: the token, or without one, all of the key */
DECLARE(CMD_SESSION_END, 182, "session.end", session_change, cmd_session_end, 0)
/* node_update: availability, labels. Operators. ENOENT "No such node: X" */
DECLARE(CMD_NODE_UPDATE, 34, "node.update", node_update, cmd_node_update, 0)
/* node_update with only the id -> removal. EBUSY while it has containers and is not lost, unless force. It stays linked until it is out of the log */
DECLARE(CMD_NODE_REMOVE, 35, "node.remove", node_update, cmd_node_remove, 0)
/* node_kind_change -> node. Operators. EBUSY: no other manager is up */
DECLARE(CMD_NODE_KIND, 95, "node.role", node_kind_change, cmd_node_kind, 0)
/* group_change. Operators */
DECLARE(CMD_NODE_GROUP, 248, "node.group", group_change, cmd_node_group, 0)
DECLARE(CMD_ACCOUNT_GROUP, 249, "account.group", group_change, cmd_account_group, 0)
/* commit_permit with container and ref: its worker may record that image */
DECLARE(CMD_COMMIT_PERMIT, 96, "commit.permit", commit_permit, cmd_commit_permit, 0)
/* node_update: state, from the scheduler: "lost" or "up" */
DECLARE(CMD_NODE_STATE, 36, "node.state", node_update, cmd_node_state, FROM_NODE | MANAGERS_ONLY)
/* node_shutdown -> shutdown_progress: the sending node shuts down, and has reached that stage */
DECLARE(CMD_NODE_SHUTDOWN, 128, "node.shutdown", node_shutdown, cmd_node_shutdown, FROM_NODE | WORKER_MAY)
/* by_id, from the scheduler: ends the node's planned absence. EAGAIN while a node is shutting down */
DECLARE(CMD_NODE_PRESENT, 129, "node.present", by_id, cmd_node_present, FROM_NODE | MANAGERS_ONLY)
/* by_id, from the leader's own replica: a removed node takes no part in the log any more, so its links may go */
DECLARE(CMD_NODE_FORGET, 37, "node.forget", by_id, cmd_node_forget, FROM_NODE | MANAGERS_ONLY)

/* image_put: record i/, and t/ for each ref. Event pull/load/import (action given) on the ref.
 * Action push: only `packed` and refs by digest, when the image is still there */
DECLARE(CMD_IMAGE_PUT, 40, "image.put", image_put, cmd_image_put, MAKES | TAKES | WORKER_MAY)
/* image_tag: a ref that exists moves. Event tag */
DECLARE(CMD_IMAGE_TAG, 41, "image.tag", image_tag, cmd_image_tag, MAKES)
/* image_remove {ref or id as given, image_id resolved by the caller, ref or "" , force} -> image_removed lists. Docker's conflict sentences */
DECLARE(CMD_IMAGE_REMOVE, 42, "image.remove", image_remove, cmd_image_remove, 0)
/* image_prune -> image_removed */
DECLARE(CMD_IMAGE_PRUNE, 43, "image.prune", image_prune, cmd_image_prune, 0)
/* container_event with an image's id: it was built ("create") or saved */
DECLARE(CMD_IMAGE_EVENT, 46, "image.event", container_event, cmd_image_event, 0)
/* image_step: a build found an image that came from elsewhere to be what `step` makes of `parent`. One that has a parent
 * keeps it. Without `parent`, no build finds that step any more. No event */
DECLARE(CMD_IMAGE_PARENT, 44, "image.parent", image_step, cmd_image_parent, 0)
/* image_holdings, from a node: its keys H/ */
DECLARE(CMD_IMAGE_HOLDINGS, 48, "image.holdings", image_holdings, cmd_image_holdings, FROM_NODE | WORKER_MAY)

/* by_name (not used) -> volume: the account's tree (model/volume/binds.h), on a node */
DECLARE(CMD_BIND_TREE_ENSURE, 150, "binds.ensure", by_name, cmd_bind_tree_ensure, MAKES | TAKES)

/* Takes, renews or releases a project's lock, or a place in its queue; the first makes the project. EBUSY */
DECLARE(CMD_PROJECT_LOCK, 151, "project.lock", project_lock, cmd_project_lock, 0)
/* Services that were changed since the last deploy become a release first */
DECLARE(CMD_DEPLOY_BEGIN, 152, "deploy.begin", deploy_begin, cmd_deploy_begin, MAKES)
/* After a success, the services become a release */
DECLARE(CMD_DEPLOY_END, 153, "deploy.end", deploy_end, cmd_deploy_end, 0)
/* -> service_stored. As CMD_SERVICE_PUT, for a service of a release */
DECLARE(CMD_RELEASE_APPLY, 154, "release.apply", release_apply, cmd_release_apply, MAKES)
/* -> volume_restore, if files must move there from the account's tree */
DECLARE(CMD_PROJECT_VOLUME_ENSURE, 155, "project.volume", project_volume_ensure, cmd_project_volume_ensure, MAKES | TAKES)
/* Notes where the deploy that has the lock is to put the volumes */
DECLARE(CMD_PROJECT_LAYOUT, 45, "project.layout", project_layout_set, cmd_project_layout, 0)
/* Lists the snapshots with this label as one of the project, or takes that off the list */
DECLARE(CMD_PROJECT_SNAPSHOT, 156, "project.snapshot", project_snapshot_set, cmd_project_snapshot, 0)
/* Begins restores that unpack, and then wait */
DECLARE(CMD_PROJECT_STAGE, 157, "project.stage", project_restore, cmd_project_stage, 0)
/* They all switch, and so does the current release. ETIME */
DECLARE(CMD_PROJECT_SWITCH, 158, "project.switch", project_restore, cmd_project_switch, 0)
/* Makes a new project a copy, and begins to fill its volumes. EEXIST */
DECLARE(CMD_PROJECT_COPY, 159, "project.copy", project_copy, cmd_project_copy, MAKES | TAKES)
/* -> project_remove. It is repeated until it is done */
DECLARE(CMD_PROJECT_REMOVE, 149, "project.remove", project_remove, cmd_project_remove, 0)
/* Turns its failover on or off, with that of its volumes. EINVAL: there are too few managers */
DECLARE(CMD_PROJECT_FAILOVER, 90, "project.failover", project_failover, cmd_project_failover, 0)
/* -> operation. It gets the project's lock from its client, and this node drives it. EBUSY */
DECLARE(CMD_OPERATION_BEGIN, 85, "operation.begin", operation_begin, cmd_operation_begin, MAKES)
/* -> operation. This node drives it from now on, in the next term. EBUSY, ESTALE */
DECLARE(CMD_OPERATION_CLAIM, 86, "operation.claim", operation_fence, cmd_operation_claim, 0)
/* Its end releases the lock. ESTALE */
DECLARE(CMD_OPERATION_REPORT, 87, "operation.report", operation_report, cmd_operation_report, 0)
/* -> what the inner command returns. ESTALE unless the operation's present driver sends it */
DECLARE(CMD_IN_OPERATION, 88, "in_operation", operation_command, cmd_in_operation, 0)
/* Cancels it, or notes that its end is known. EBUSY */
DECLARE(CMD_OPERATION_MARK, 89, "operation.mark", operation_mark, cmd_operation_mark, 0)
/* volume -> volume (the old one when it exists). Event create */
DECLARE(CMD_VOLUME_CREATE, 50, "volume.create", volume, cmd_volume_create, MAKES | TAKES)
/* volume with name and the options of its schedule that change -> volume. Event update */
DECLARE(CMD_VOLUME_SET, 140, "volume.set", volume, cmd_volume_set, 0)
/* by_name. EBUSY "remove X: volume is in use - [id]". Event destroy */
DECLARE(CMD_VOLUME_REMOVE, 51, "volume.remove", by_name, cmd_volume_remove, 0)
/* removed_request -> undeleted (model/volume/volume_restore.h). EEXIST: the name is taken. Event create, for a new volume */
DECLARE(CMD_VOLUME_UNDELETE, 197, "volume.undelete", removed_request, cmd_volume_undelete, MAKES | TAKES)
/* removed_request with ids. Event purge */
DECLARE(CMD_VOLUME_PURGE, 198, "volume.purge", removed_request, cmd_volume_purge, 0)
/* removed_report, from the node that keeps the files */
DECLARE(CMD_REMOVED_REPORT, 199, "removed.report", removed_report, cmd_removed_report, FROM_NODE | WORKER_MAY)
/* tidy with the bytes that the node lacks -> tidy: gives up its removed volumes that have expired or are in the way */
DECLARE(CMD_REMOVED_TIDY, 200, "removed.tidy", tidy, cmd_removed_tidy, FROM_NODE | WORKER_MAY)
/* by_name, from a node: its key orphan/ has been dealt with */
DECLARE(CMD_VOLUME_SET_ASIDE, 190, "volume.set-aside", by_name, cmd_volume_set_aside, FROM_NODE | WORKER_MAY)
/* snapshot_plan with volume and name -> snapshot_plan */
DECLARE(CMD_VOLUME_SNAPSHOT, 194, "volume.snapshot", snapshot_plan, cmd_volume_snapshot, 0)
/* snapshot_plan, from the volume's node */
DECLARE(CMD_VOLUME_SNAPSHOT_REPORT, 195, "volume.snapshot-report", snapshot_plan, cmd_volume_snapshot_report, 0)
/* volume: ends its hold. With `hold` still set the restore has failed, and the volume goes */
DECLARE(CMD_VOLUME_RESTORED, 196, "volume.restored", volume, cmd_volume_restored, 0)
/* volume_restore with volume, snapshot, taken and disk, or with volume, source and failover -> volume_restore (model/volume/volume_restore.h) */
DECLARE(CMD_RESTORE_BEGIN, 208, "restore.begin", volume_restore, cmd_restore_begin, 0)
/* restore_step -> volume_restore, from its target. ESTALE: given up. ETIME: too early for the switch */
DECLARE(CMD_RESTORE_STEP, 209, "restore.step", restore_step, cmd_restore_step, 0)
/* by_name, of a volume: keeps or replaces its standby (model/volume/volume_standby.h) */
DECLARE(CMD_STANDBY_REVIEW, 137, "standby.review", by_name, cmd_standby_review, FROM_NODE | MANAGERS_ONLY)
/* volume_standby, from the standby: with `fetching` before an update, and without after it. ESTALE: it has been replaced */
DECLARE(CMD_STANDBY_REPORT, 136, "standby.report", volume_standby, cmd_standby_report, 0)
/* drbd_volume_step -> mirror, from its home or standby (sched/drbd_volume.h). ESTALE: the record has changed since */
DECLARE(CMD_DRBD_VOLUME_STEP, 81, "mirror.step", drbd_volume_step, cmd_drbd_volume_step, FROM_NODE | WORKER_MAY)
/* drbd_volume_step, from the scheduler: the standby of a lost home takes over, with the containers. EALREADY, EAGAIN: not now */
DECLARE(CMD_DRBD_VOLUME_PROMOTE, 82, "mirror.promote", drbd_volume_step, cmd_drbd_volume_promote, FROM_NODE | MANAGERS_ONLY)
/* by_name: a volume whose second copy is outside its account's group. ENOSPC, EALREADY */
DECLARE(CMD_DRBD_VOLUME_REGROUP, 251, "mirror.regroup", by_name, cmd_drbd_volume_regroup, 0)
/* drbd_volume_step, from the scheduler: does what drbd_volume_chore() says. EALREADY: nothing */
DECLARE(CMD_DRBD_VOLUME_TEND, 83, "mirror.tend", drbd_volume_step, cmd_drbd_volume_tend, FROM_NODE | MANAGERS_ONLY)
/* by_id of a mirror, from a node: its key unmirror/ has been dealt with */
DECLARE(CMD_DRBD_VOLUME_DISCARDED, 84, "mirror.discarded", by_id, cmd_drbd_volume_discarded, FROM_NODE | WORKER_MAY)
/* migration_begin -> migration (model/volume/migration.h) */
DECLARE(CMD_MIGRATION_BEGIN, 191, "migration.begin", migration_begin, cmd_migration_begin, 0)
/* migration_step -> migration */
DECLARE(CMD_MIGRATION_ACTION, 192, "migration.action", migration_step, cmd_migration_action, WORKER_MAY)
/* migration_step -> migration, from its source. ESTALE: paused, aborted, or of an earlier attempt */
DECLARE(CMD_MIGRATION_STEP, 193, "migration.step", migration_step, cmd_migration_step, WORKER_MAY)

/* network -> network. Free subnet from 172.18.0.0/16.. when none given */
DECLARE(CMD_NETWORK_CREATE, 60, "network.create", network, cmd_network_create, MAKES)
/* by_id (name or prefix as well). EPERM "bridge is a pre-defined network and cannot be removed"; EPERM while a
 * running container is on it; stopped ones lose their address there and do not start any more */
DECLARE(CMD_NETWORK_REMOVE, 61, "network.remove", by_id, cmd_network_remove, 0)
/* network_join. EPERM "endpoint with name X already exists in network Y". Of a running container: net_gen+1, event connect comes
 * with the node's report */
DECLARE(CMD_NETWORK_CONNECT, 62, "network.connect", network_join, cmd_network_connect, MAKES)
/* network_leave. Of a running container: the endpoint moves to `leaving`, net_gen+1 */
DECLARE(CMD_NETWORK_DISCONNECT, 63, "network.disconnect", network_leave, cmd_network_disconnect, 0)

/* by_id, from node, with the network's account: an address of that node's own in the network, for published
 * ports whose container is elsewhere. Nothing when it has one */
DECLARE(CMD_NETWORK_SELF, 64, "network.self", by_id, cmd_network_self, FROM_NODE | WORKER_MAY)
/* link_remove: `docker rm --link`. Of a running container: net_gen+1 */
DECLARE(CMD_LINK_REMOVE, 65, "link.remove", link_remove, cmd_link_remove, 0)
/* start_refused: records why CMD_CONTAINER_START failed, which itself changes nothing then */
DECLARE(CMD_START_REFUSED, 66, "container.start_refused", start_refused, cmd_start_refused, 0)
/* pool -> pool. Operators */
DECLARE(CMD_POOL_ADD, 67, "pool.add", pool, cmd_pool_add, 0)
/* by_name. Operators. EBUSY while containers have its addresses */
DECLARE(CMD_POOL_REMOVE, 68, "pool.remove", by_name, cmd_pool_remove, 0)
/* pool_report, from a node */
DECLARE(CMD_POOL_REPORT, 69, "pool.report", pool_report, cmd_pool_report, FROM_NODE | WORKER_MAY)
/* port_request, from a node: it learns from the records what it has got. With `tenants` off, all its blocks end */
DECLARE(CMD_PORT_BLOCKS, 217, "port.blocks", port_request, cmd_port_blocks, FROM_NODE | WORKER_MAY)

/* object_change -> object: an object or a directory */
DECLARE(CMD_OBJECT_PUT, 160, "object.put", object_change, cmd_object_put, 0)
/* object_change -> object */
DECLARE(CMD_OBJECT_LINK, 161, "object.link", object_change, cmd_object_link, 0)
/* object_change -> object: its metadata */
DECLARE(CMD_OBJECT_UPDATE, 162, "object.update", object_change, cmd_object_update, 0)
/* object_change -> for a flat path, object: the delete marker that was made, or the version that went */
DECLARE(CMD_OBJECT_REMOVE, 163, "object.remove", object_change, cmd_object_remove, 0)
/* object_change with the target -> object: the upload */
DECLARE(CMD_UPLOAD_BEGIN, 164, "upload.begin", object_change, cmd_upload_begin, 0)
/* object_change with the upload -> object: the target */
DECLARE(CMD_UPLOAD_END, 165, "upload.end", object_change, cmd_upload_end, 0)
/* object_change with a bucket and object.versioning: its status, or with `lock` the rest */
DECLARE(CMD_BUCKET_VERSIONING, 125, "bucket.versioning", object_change, cmd_bucket_versioning, 0)
/* object_change with object.lock: its hold, or without one its retention */
DECLARE(CMD_OBJECT_LOCK, 126, "object.lock", object_change, cmd_object_lock, 0)
/* lifecycle_batch */
DECLARE(CMD_LIFECYCLE_EXPIRE, 127, "lifecycle.expire", lifecycle_batch, cmd_lifecycle_expire, 0)
/* s3_setting */
DECLARE(CMD_S3_SETTING, 135, "s3.setting", s3_setting, cmd_s3_setting, 0)
/* object_change as CMD_OBJECT_PUT, without quota. Operators, as all below */
DECLARE(CMD_BLOB_ADOPT, 166, "blob.adopt", object_change, cmd_blob_adopt, WORKER_MAY)
/* blob_change */
DECLARE(CMD_BLOB_CHANGE, 167, "blob.change", blob_change, cmd_blob_change, WORKER_MAY)
/* blob_disk of the node that asks */
DECLARE(CMD_BLOB_DISK, 168, "blob.disk", blob_disk, cmd_blob_disk, WORKER_MAY)
/* by_name: a login. One step, while its key regrouping/ exists */
DECLARE(CMD_BLOBS_REGROUP, 250, "blob.regroup", by_name, cmd_blobs_regroup, 0)
/* backup_step -> backup_status as it was before */
DECLARE(CMD_BACKUP_STEP, 252, "backup.step", backup_step, cmd_backup_step, 0)
/* disk_restore -> disk_restore. ESTALE: the instance has its disk */
DECLARE(CMD_DISK_RESTORE, 141, "disk.restore", disk_restore, cmd_disk_restore, 0)
/* storage -> storage. What is 0 stays */
DECLARE(CMD_STORAGE_SET, 169, "storage.set", storage, cmd_storage_set, 0)
/* removal -> removal: ends the oldest thing that is due */
DECLARE(CMD_STORAGE_EXPIRE, 170, "storage.expire", removal, cmd_storage_expire, 0)

/* cluster_init: once, by serve's first start: cluster, packages, operator account */
DECLARE(CMD_CLUSTER_INIT, 70, "cluster.init", cluster_init, cmd_cluster_init, FROM_NODE | MANAGERS_ONLY)
/* datacenter_settings. Operators */
DECLARE(CMD_DATACENTER_SET, 75, "datacenter.set", datacenter_settings, cmd_datacenter_set, 0)
/* by_name with the server's URL, or none. Operators */
DECLARE(CMD_AUDIT_SYSLOG, 146, "audit.syslog", by_name, cmd_audit_syslog, 0)
/* package -> package, what is 0 filled in. Operators. EEXIST "package X exists" */
DECLARE(CMD_PACKAGE_ADD, 71, "package.add", package, cmd_package_add, 0)
/* by_name. Operators. Containers keep what they have; EPERM the default one */
DECLARE(CMD_PACKAGE_REMOVE, 72, "package.remove", by_name, cmd_package_remove, 0)
/* price_text -> price_text. Operators. Replaces the prices from that day on; EBUSY in a closed month */
DECLARE(CMD_BILLING_PRICE, 77, "billing.price", price_text, cmd_billing_price, 0)
/* by_name. Operators. For all open months */
DECLARE(CMD_BILLING_CURRENCY, 78, "billing.currency", by_name, cmd_billing_currency, 0)
/* billing_close: makes the bills before that day final, if they are due */
DECLARE(CMD_BILLING_CLOSE, 79, "billing.close", billing_close, cmd_billing_close, 0)

/* usage_put, from a node: what its containers used since its last roll-up, by account, hour and package. Counted once: `seq` grows
 * with each roll-up, and one that was seen already changes nothing. EPERM while a node's build does not know the totals' records */
DECLARE(CMD_USAGE_PUT, 80, "usage.put", usage_put, cmd_usage_put, FROM_NODE | WORKER_MAY)
