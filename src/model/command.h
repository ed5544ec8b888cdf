/* Commands: every change of the state. A command runs once, on the leader, inside the open write transaction: it
 * checks, decides and writes (design.md section 3); the code is store/cmd_*.c. The caller's account is in the
 * envelope; whatever belongs to another account is "No such ..." (ENOENT), never EPERM. Struct err codes:
 * ENOENT 404, EINVAL 400, EEXIST and EBUSY 409, EPERM 403, EALREADY 304 (already in that state), EAGAIN 503, others 500. */
#ifndef MODEL_COMMAND_H
#define MODEL_COMMAND_H

#include "model/account.h"
#include "model/health.h"
#include "model/image.h"
#include "model/usage.h"

/* Numbers are for ever: they cross nodes of different versions. */
enum command {
	CMD_ACCOUNT_PUT       = 1,  /* account_put -> account. Also creates its network "bridge" (172.17.0.0/16, a new vni). EEXIST "account X exists" */
	CMD_ACCOUNT_RM        = 2,  /* by_name -> removal. EBUSY while it has containers; removes keys, images, tags, networks, volumes. Never "operator" */
	CMD_ACCOUNT_DISABLE   = 3,  /* by_name */
	CMD_ACCOUNT_ENABLE    = 4,  /* by_name */
	CMD_ACCOUNT_LIMIT     = 7,  /* account_limit -> account. Operators. EPERM while a node's build would not heed limits */
	CMD_ACCOUNT_PROMOTE   = 8,  /* by_name: it becomes an operator */
	CMD_ACCOUNT_DEMOTE    = 9,  /* by_name. Never "operator" */
	CMD_KEY_ADD           = 5,  /* account_key. EEXIST "key <fp> is on account X already" when this or another account has it */
	CMD_KEY_RM            = 6,  /* account_key with account and fingerprint (md5 or SHA256: form) */

	CMD_RBAC_PUT          = 110, /* rbac_change -> rbac_entry: a user, a role or a policy */
	CMD_RBAC_REMOVE       = 111, /* rbac_change with kind and id */
	CMD_USER_KEY_ADD      = 112, /* account_key */
	CMD_USER_KEY_REMOVE   = 113, /* account_key with user and fingerprint */
	CMD_ACCESSKEY_ADD     = 210, /* accesskey */
	CMD_ACCESSKEY_REMOVE  = 211, /* accesskey with id */
	CMD_BUCKET_SET        = 212, /* bucket */
	CMD_ROLE_TAGS_SET     = 114, /* role_tags */
	CMD_AS_USER           = 115, /* user_command -> the result of the command in it */
	CMD_VLAN_PUT          = 116, /* vlan_put */
	CMD_VLAN_REMOVE       = 117, /* fabric_vlan. EBUSY while it has networks */
	CMD_ADDRESS_RESERVE   = 118, /* reservation */

	/* container_create -> container. Decides id, name (given, or adjective_noun free in the account), package and
	 * resources, node, uid slot, address and MAC on its network, endpoint id, host ports that the client fixed; makes missing named volumes and
	 * the anonymous ones (64 hex digits); checks the image belongs to the account. Event create.
	 * network_mode: "", "default", "bridge" -> the builtin network; "none", "host": no endpoint; "container:X": no endpoint, X must exist;
	 * else a network's name or id. Names in Docker's words on conflict. */
	CMD_CONTAINER_CREATE  = 10,
	CMD_CONTAINER_START   = 11, /* by_id. want=running, start_gen+1, stopped_by_user=false; picks ephemeral host ports; EALREADY when running with want running. Pending work.
	                             * A published port in use: EBUSY "driver failed programming external connectivity on endpoint NAME: Bind for 0.0.0.0:80 failed: port is already allocated" */
	CMD_CONTAINER_STOP    = 12, /* container_stop. want=stopped, stopped_by_user. EALREADY when not running/restarting. Events kill (at once); stop comes with the exit report */
	CMD_CONTAINER_RESTART = 13, /* container_stop. start_gen+1, restart_gen=start_gen, want=running: node stops it first if it runs */
	CMD_CONTAINER_KILL    = 14, /* container_kill. kill_gen+1, kill_signal; EBUSY "Cannot kill container: X: container <id> is not running". stopped_by_user only for SIGKILL/SIGTERM/stop signal. Event kill {signal} */
	CMD_CONTAINER_REMOVE  = 15, /* container_remove. running without force: EBUSY in Docker's words; want=removed twice: EBUSY "removal of container X is already in progress"; the record goes when the node reports removed */
	CMD_CONTAINER_RENAME  = 16, /* container_rename. Event rename {oldName} */
	CMD_CONTAINER_PAUSE   = 17, /* container_pause: want_paused=true. EBUSY when not running or paused already */
	CMD_CONTAINER_UNPAUSE = 18, /* by_id */
	CMD_CONTAINER_UPDATE  = 19, /* container_update: resources and restart policy -> container_updated */
	CMD_CONTAINER_UPDATED = 25, /* container_updated: its node has set the limits of that update. `former` go, unless there was another; they go with the exit, too */

	CMD_CONTAINER_MOVE    = 22, /* container_move, from the scheduler. Away from a lost or drained node, if it is still there: EALREADY when not; EPERM when it
	                             * cannot move (container_moves()); ENOSPC no node has room. From a lost node at once: event die {137}, a new start elsewhere. From a drained one
	                             * it is stopped first (`move`), and starts elsewhere with its exit report; EAGAIN while it starts. Event move {from, to} */

	CMD_CONTAINER_EVENT   = 23, /* container_event: something happened to it that changes nothing: attach, top, resize, export, archive-path... */
	CMD_CONTAINER_PROBE   = 24, /* container_probe, from its node: events exec_create, exec_start and exec_die of a health check */

	CMD_FWRULE_PUT        = 26, /* fwrule_put -> fwrule. Event fwrule create or update */
	CMD_FWRULE_REMOVE     = 27, /* by_id. Event fwrule destroy */
	CMD_FIREWALL_SET      = 28, /* firewall_set. Event enable_firewall or disable_firewall */
	CMD_VM_DISK           = 240, /* vm_disk_change, of a stopped VM. Event update */
	CMD_INSTANCE_CREATE   = 54, /* instance_create -> container: creates and starts it */
	CMD_INSTANCE_EDIT     = 55, /* instance_change: tags and metadata. Event update */
	CMD_INSTANCE_PROTECT  = 56, /* instance_change: deletion protection */
	CMD_INSTANCE_AUDIT    = 57, /* instance_change: only the audit entry */
	CMD_INSTANCE_BOOTED   = 120, /* by_id: the first boot of a system container is done. Event update */
	CMD_INSTANCE_SNAPSHOT = 121, /* snapshot_change */
	CMD_LISTING_PUT       = 122, /* listing_put. A public one: operators */
	CMD_LISTING_UNPUBLISH = 123, /* image_clone with owner and id. Operators */
	CMD_IMAGE_CLONE       = 124, /* image_clone: a public or shared image becomes the caller's too */
	CMD_ACCOUNT_UPDATE    = 58, /* account_update, of the caller's own */

	CMD_EXEC_CREATE       = 20, /* exec (container id resolved by the caller, config) -> exec. EBUSY "container X is not running" / "Container X is paused, unpause the container before exec". Event "exec_create: CMD" */
	CMD_EXEC_REPORT       = 21, /* exec (id, account, container, started/running/exited, pid, exit_code), from node. Events "exec_start: CMD", "exec_die" {execID, exitCode}.
	                             * At most 1,000 finished execs per account stay; they go with their container */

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
	CMD_NODE_REPORT       = 30,
	CMD_NODE_REGISTER     = 31, /* node: at each start of the node role, and when the machine's addresses change; seen=now */

	CMD_NODE_JOIN         = 32, /* node_join, from the peer role of any node -> node_joined: uses up a token, makes the node's record with a new server id.
	                             * EPERM "this token was used already" / "... expired" / "there is no such token"; the same node (id and key) may ask again */
	CMD_TOKEN_CREATE      = 33, /* join_token: hash and expires given. Operators */
	CMD_JOB_CREATE        = 220, /* job -> by_id */
	CMD_JOB_CHANGE        = 221, /* job_change -> removal. EALREADY: too late for that */
	CMD_SESSION_LINK      = 180, /* session_change: link, key, key_added, seconds */
	CMD_SESSION_BEGIN     = 181, /* session_change: the token replaces the link. EACCES: used or expired */
	CMD_SESSION_END       = 182, /* session_change: the token, or without one, all of the key */
	CMD_NODE_UPDATE       = 34, /* node_update: availability, labels. Operators. ENOENT "No such node: X" */
	CMD_NODE_REMOVE       = 35, /* node_update with only the id -> removal. EBUSY while it has containers and is not lost, unless force. It stays linked until it is out of the log */
	CMD_NODE_STATE        = 36, /* node_update: state, from the scheduler: "lost" or "up" */
	CMD_NODE_FORGET       = 37, /* by_id, from the leader's own replica: a removed node takes no part in the log any more, so its links may go */

	CMD_IMAGE_PUT         = 40, /* image_put: record i/, and t/ for each ref. Event pull/load/import (action given) on the ref.
	                             * Action push: only `packed` and refs by digest, when the image is still there */
	CMD_IMAGE_TAG         = 41, /* image_tag: a ref that exists moves. Event tag */
	CMD_IMAGE_REMOVE      = 42, /* image_remove {ref or id as given, image_id resolved by the caller, ref or "" , force} -> image_removed lists. Docker's conflict sentences */
	CMD_IMAGE_PRUNE       = 43, /* image_prune -> image_removed */
	CMD_IMAGE_EVENT       = 46, /* container_event with an image's id: it was built ("create") or saved */
	CMD_IMAGE_PARENT      = 44, /* image_step: a build found an image that came from elsewhere to be what `step` makes of `parent`. One that has a parent
	                             * keeps it. No event. Leaders of older builds do not know it */
	CMD_IMAGE_HOLDINGS    = 48, /* image_holdings, from a node: its keys H/ */

	CMD_BIND_TREE_ENSURE  = 150, /* by_name (not used) -> volume: the account's tree (model/binds.h), on a node */
	CMD_VOLUME_CREATE     = 50, /* volume -> volume (the old one when it exists). Event create */
	CMD_VOLUME_REMOVE     = 51, /* by_name. EBUSY "remove X: volume is in use - [id]". Event destroy */
	CMD_VOLUME_SET_ASIDE  = 190, /* by_name, from a node: its key orphan/ has been dealt with */
	CMD_VOLUME_SNAPSHOT   = 194, /* snapshot_plan with volume and name -> snapshot_plan */
	CMD_VOLUME_SNAPSHOT_REPORT = 195, /* snapshot_plan, from the volume's node */
	CMD_VOLUME_RESTORED   = 196, /* volume: ends its hold. With `hold` still set the restore has failed, and the volume goes */
	CMD_MIGRATION_BEGIN   = 191, /* migration_begin -> migration (model/migration.h) */
	CMD_MIGRATION_ACTION  = 192, /* migration_step -> migration */
	CMD_MIGRATION_STEP    = 193, /* migration_step -> migration, from its source. ESTALE: paused, aborted, or of an earlier attempt */

	CMD_NETWORK_CREATE    = 60, /* network -> network. Free subnet from 172.18.0.0/16.. when none given */
	CMD_NETWORK_REMOVE    = 61, /* by_id (name or prefix as well). EPERM "bridge is a pre-defined network and cannot be removed"; EPERM while a
	                             * running container is on it; stopped ones lose their address there and do not start any more */
	CMD_NETWORK_CONNECT   = 62, /* network_join. EPERM "endpoint with name X already exists in network Y". Of a running container: net_gen+1, event connect comes
	                             * with the node's report */
	CMD_NETWORK_DISCONNECT = 63, /* network_leave. Of a running container: the endpoint moves to `leaving`, net_gen+1 */

	CMD_NETWORK_SELF      = 64, /* by_id, from node, with the network's account: an address of that node's own in the network, for published
	                             * ports whose container is elsewhere. Nothing when it has one */
	CMD_LINK_REMOVE       = 65, /* link_remove: `docker rm --link`. Of a running container: net_gen+1 */
	CMD_START_REFUSED     = 66, /* start_refused: records why CMD_CONTAINER_START failed, which itself changes nothing then */
	CMD_POOL_ADD          = 67, /* pool -> pool. Operators */
	CMD_POOL_REMOVE       = 68, /* by_name. Operators. EBUSY while containers have its addresses */
	CMD_POOL_REPORT       = 69, /* pool_report, from a node */

	CMD_OBJECT_PUT        = 160, /* object_change -> object: an object or a directory */
	CMD_OBJECT_LINK       = 161, /* object_change -> object */
	CMD_OBJECT_UPDATE     = 162, /* object_change -> object: its metadata */
	CMD_OBJECT_REMOVE     = 163, /* object_change */
	CMD_UPLOAD_BEGIN      = 164, /* object_change with the target -> object: the upload */
	CMD_UPLOAD_END        = 165, /* object_change with the upload -> object: the target */
	CMD_BLOB_ADOPT        = 166, /* object_change as CMD_OBJECT_PUT, without quota. Operators, as all below */
	CMD_BLOB_CHANGE       = 167, /* blob_change */
	CMD_BLOB_DISK         = 168, /* blob_disk of the node that asks */
	CMD_STORAGE_SET       = 169, /* storage -> storage. What is 0 stays */
	CMD_STORAGE_EXPIRE    = 170, /* removal -> removal: ends the oldest thing that is due */

	CMD_CLUSTER_INIT      = 70, /* cluster_init: once, by serve's first start: cluster, packages, operator account */
	CMD_DATACENTER_SET    = 75, /* datacenter_settings. Operators. EPERM while a node runs an older release */
	CMD_PACKAGE_ADD       = 71, /* package -> package, what is 0 filled in. Operators. EEXIST "package X exists" */
	CMD_PACKAGE_REMOVE    = 72, /* by_name. Operators. Containers keep what they have; EPERM the default one */
	CMD_BILLING_PRICE     = 77, /* price_text -> price_text. Operators. Replaces the prices from that day on; EBUSY in a closed month */
	CMD_BILLING_CURRENCY  = 78, /* by_name. Operators. For all open months */
	CMD_BILLING_CLOSE     = 79, /* billing_close: makes the bills before that day final, if they are due */

	/* usage_put, from a node: what its containers used since its last roll-up, by account, hour and package. Counted once: `seq` grows
	 * with each roll-up, and one that was seen already changes nothing. EPERM while a node's build does not know the totals' records */
	CMD_USAGE_PUT         = 80,
	CMD_MAX = 256
};
const char *command_name(int cmd);                    /* "container.create"; "" when unknown */

struct by_name { struct str name; };
extern const struct field by_name_fields[];
struct by_id { struct str id; };                      /* a full id; callers resolve names and prefixes in their view */
extern const struct field by_id_fields[];

struct account_put { struct account account; };
extern const struct field account_put_fields[];
struct account_limit { struct str login; struct limits limits; }; /* below 0: as it is */
extern const struct field account_limit_fields[];

struct container_create {
	struct container c;                           /* config and host merged and checked; image_id, layers, path, args, ports (container_port, wish), mounts (wish) */
	struct str  name;                             /* "" for a random one */
};
extern const struct field container_create_fields[];

struct container_stop { struct str id; int64_t timeout_s; bool has_timeout; struct str signal; };
extern const struct field container_stop_fields[];
struct container_kill { struct str id; int64_t signal; };
extern const struct field container_kill_fields[];
struct container_pause { struct str id; bool commit; }; /* commit: only until its files are read */
extern const struct field container_pause_fields[];
struct container_remove { struct str id; bool force, volumes; };
extern const struct field container_remove_fields[];
struct container_rename { struct str id, name; };
extern const struct field container_rename_fields[];
struct network_join { struct str id, network; struct endpoint_settings ep; }; /* id: of the container */
extern const struct field network_join_fields[];
struct container_event { struct str id, action; struct pairs attributes; };
extern const struct field container_event_fields[];
struct container_probe { struct str id, account; int64_t exit_code; };
extern const struct field container_probe_fields[];
struct network_leave { struct str id, network; };
extern const struct field network_leave_fields[];
struct link_remove { struct str id, alias; };
extern const struct field link_remove_fields[];
struct start_refused { struct str id, error; };
extern const struct field start_refused_fields[];
struct container_update { struct str id; struct host_config host; struct str package; };
extern const struct field container_update_fields[];
struct container_updated { struct str id; int64_t revision; bool has_former; };
extern const struct field container_updated_fields[];

struct node_report {
	struct str id, account;
	bool       running, start_failed, exited, killed, paused, unpaused, removed; /* which facts this report carries */
	int64_t    gen, kill_gen;                     /* start_gen / kill_gen this answers */
	int64_t    pid, exit_code, error_code;
	bool       oom_killed, overdue;               /* overdue: a stop's time was over, so it was killed */
	bool       halted;                            /* a system container shut itself down: no restart */
	bool       unseen;                            /* nobody knows how it ended: the machine went down */
	struct field_time last_seen;                  /* with `unseen`: it still ran then; 0: not known */
	struct str error;
	struct field_time started, finished;
	struct health health;                         /* status "": this report does not tell */
	bool       networked;
	int64_t    net_gen;
	struct str failed_endpoint;                   /* id; `error` says why */
	int64_t    busy_port;                         /* before start `gen`: a program on the node has this random host port */
};
extern const struct field node_report_fields[];

struct image_put { struct image image; struct strs refs; struct str action, container; }; /* container: commit of one, for its event */
extern const struct field image_put_fields[];
struct image_remove { struct str given, image_id, ref; bool force, no_prune; };
extern const struct field image_remove_fields[];
struct image_prune { bool all; struct strs image_ids; };  /* candidates chosen by the caller's filters; checked again here */
extern const struct field image_prune_fields[];
struct image_delete_item { struct str untagged, deleted; };
struct image_delete_items { struct image_delete_item *v; size_t n; };
extern const struct field image_delete_item_fields[];
struct image_removed {
	struct image_delete_items items;
	int64_t reclaimed;                            /* bytes: the API counts, it knows the layers */
	bool    more;                                 /* it was too much for one command: send it again */
};
extern const struct field image_removed_fields[];
struct removal { bool more; };                        /* the same of an account, which is disabled meanwhile, or a node. Older leaders answer nothing */
extern const struct field removal_fields[];

struct node_join { struct str token; struct node node; bool named; }; /* the secret; id, name, key, address of the one that joins; --name was given */
extern const struct field node_join_fields[];
struct node_joined { struct node node; struct cluster cluster; };
extern const struct field node_joined_fields[];
struct node_update { struct str id, availability, state; struct pairs labels; struct strs labels_rm; bool force; };
extern const struct field node_update_fields[];

struct container_move { struct str id, account, node; bool lost, leased; }; /* node: where it is to leave; lost: it is silent; leased: its lease may not be over */
extern const struct field container_move_fields[];

struct cluster_init { struct cluster cluster; struct node node; };
extern const struct field cluster_init_fields[];

#endif
