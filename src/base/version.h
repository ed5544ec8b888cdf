/* What this program is: set by the build (Makefile). */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

extern const char triton_version[];                   /* "0.1.0" */
extern const char triton_revision[];                  /* of the source tree; "" when unknown */

/* Kinds of records (state, log entries) that this build knows, as one number. What a newer number brought is written only when every node's
 * build knows it (docs/internals/state.md). */
enum {
	RECORDS_FIRST = 1,
	RECORDS_DONE  = 2,                            /* entries say which forwarded commands they did (store/txn.h) */
	RECORDS_IMAGE_MOUNTS = 3,                     /* mounts of type image: older builds would mount memory */
	RECORDS_IPV6  = 4,                            /* networks and endpoints with IPv6, ports published on it */
	RECORDS_USAGE = 5,                            /* totals of usage: Y/, y/, U/ (model/keys.h) */
	RECORDS_LIMITS = 6,                           /* what older leaders would not heed: limits of accounts, a container's `former` resources */
	RECORDS_WORK_REVISION = 7,                    /* keys w/ say when their container changed (model/keys.h) */
	RECORDS_LINKS = 8,                            /* link-local addresses and subnets; the removal of a legacy link */
	RECORDS_BINDS = 8,                            /* binds of ordinary accounts (model/binds.h) */
	RECORDS_POOLS = 8,                            /* address pools, own addresses and their limit */
	RECORDS_OPERATORS = 8,                        /* commands that promote and demote accounts */
	RECORDS_PORTAL = 8,                           /* keys session/ (model/session.h) */
	RECORDS_USERS = 8,                            /* users, roles, policies and role tags (model/rbac.h) */
	RECORDS_FIREWALL = 8,                         /* firewall rules and guarded containers: older nodes would not filter */
	RECORDS_OBJECTS = 8,                          /* keys obj/ (model/object.h) */
	RECORDS_BILLING = 8,                          /* keys bill/ (model/billing.h) */
	RECORDS_CLOUDAPI = 8,                         /* keys l/ and L/, resize by package, what an account sets for itself */
	RECORDS_TOKENS = 8,                           /* join tokens for several machines, or for one key */
	RECORDS_MIGRATIONS = 8,                       /* moves and snapshots of volumes: older nodes would not heed a hold */
	RECORDS_SHARES = 8,                           /* volumes used from other nodes: older nodes would mount an empty directory */
	RECORDS_FAILOVER = 8,                         /* on-partition keep; keys H/ and O/ (model/failover.h) */
	RECORDS_CAPABILITIES = 8,                     /* SYS_PTRACE for every account: the docker-init of older builds must not be traced */
	RECORDS_INITIAL_FILES = 9,                    /* keys f/: older nodes would start a rescheduled container without them */
	RECORDS_IDLE_MOVES = 9,                       /* migration.if_idle: older leaders would stop containers for it */
	RECORDS_DOOR = 9,                             /* the door's routes, domains and certificates (model/door.h) */
	RECORDS_ACME = 10,                            /* keys door/sealed/, wildcards, renewals on request: older nodes would not reseal or order them */
	RECORDS_MEMORY_RESERVE = 9,                   /* a node's memory_reserve: older leaders would give it to containers */
	RECORDS_CLIENT_ADDRESS = 9,                   /* forwarded ports keep the client's address: older nodes would not hand replies back */
	RECORDS_SERVICES = 9,                         /* services and their tasks (model/service.h) */
	RECORDS_JOB_SCHEDULES = 10,                   /* jobs with a schedule: older leaders would run them at once, and only then */
	RECORDS_SERVICE_RUN = 10,                     /* CMD_SERVICE_RUN, which older leaders do not know */
	RECORDS_SECRETS = 9,                          /* secrets and configs (model/secret.h) */
	RECORDS_STACKS = 10,                          /* templates, placement preferences, node.ip, shared host ports: older nodes would not heed them */
	RECORDS_BACKUP = 9,                           /* backups with data (model/backup.h): older nodes would collect blobs that one needs */
	RECORDS_WORKERS = 9,                          /* nodes that are workers (model/node_kind.h): older nodes would obey them */
	RECORDS_AUDIT = 9,                            /* OP_AUDIT and the setting audit-syslog: older nodes keep no audit log */
	RECORDS_ROTATION = 9,                         /* keys authority/ (model/authority.h): older nodes would keep the former CA */
	RECORDS_VM = 8,                               /* containers that are virtual machines */
	RECORDS_SERIAL = 9,                           /* cluster.serial_base counts: older nodes would answer with a lower serial */
	RECORDS_CLOUDAPI_PORT = 9,                    /* a port for CloudAPI on all nodes: older nodes would stay where they are */
	RECORDS_PARTS_ETAG = 9,                       /* objects without an MD5: older nodes would send an empty one */
	RECORDS_S3 = 9,                               /* settings of buckets; tags, ACLs and checksums of objects: older nodes would not heed them */
	RECORDS_VERSIONS = 9,                         /* flat keys, versions and locks (object/keys.h): older leaders would destroy versions */
	RECORDS_FIREWALL_LOG = 9,                     /* firewall rules that log: older nodes would not */
	RECORDS_VOLUME_TERMS = 9,                     /* a volume's networks and affinities: older leaders would not heed them */
	RECORDS_NET_ADMIN = 9,                        /* the grant net-admin: older nodes would not limit sockets or heed a deny */
	RECORDS_IFNAME = 9,                           /* an endpoint's interface name: older nodes would call it eth<n> */
	RECORDS_DURATIONS = 9,                        /* snapshot intervals such as 1w or 24H: older nodes would take no snapshots */
	RECORDS_RESTORE = 9,                          /* restores in place and failover=snapshot (model/volume_restore.h) */
	RECORDS_ENCRYPTION = 9,                       /* WireGuard between nodes (model/encryption.h): older nodes would send clear text */
	RECORDS_ALTERNATES = 9,                       /* an image's alternates: older leaders would prune them */
	RECORDS_DRBD_VOLUMES = 9,                          /* volumes with two copies (model/drbd_volume.h) */
	RECORDS_NFS_FAILOVER = 9,                     /* older nodes would not stop a container with NFS volumes when their lease ends */
	RECORDS_SHUTDOWN = 10,                        /* a node says that it shuts down: older leaders would fail over to older data */
	RECORDS_NODE_VOLUMES = 10,                    /* volumes with scope=node: older leaders would give one a home */
	RECORDS_ALERTS = 10,                          /* receivers of alerts (model/alert.h): older leaders would send none */
	RECORDS_REACH = 10,                           /* tasks follow data that any node can reach: older nodes would not report them alive */
	RECORDS_PACKS = 10,                           /* snapshots that share packs (model/object.h): older nodes would delete shared ones */
	RECORDS_HANDOVER = 10,                        /* a shared volume moves under its users: older nodes would keep the former home */
	RECORDS_REBALANCE = 10,                       /* key m/rebalance, tasks that spread: older leaders would drop those */
	RECORDS_KEPT_LOGS = 10,                       /* CMD_TASK_LOG_KEEP: older nodes would send a log from its beginning */
	RECORDS_ROUTES = 10,                          /* options of routes, which older nodes would ignore; OP_DOOR_LOG */
	RECORDS_SCALE = 10,                           /* services that follow their load (sched/scale.h) */
	RECORDS_TIDY = 10,                            /* CMD_NODE_TIDY */
	RECORDS_STANDBY = 10,                         /* keys standby/ (model/volume_standby.h): older nodes would delete the copy */
	RECORDS_AGREED_TIME = 10,                     /* the leader polls the clocks (replica/time.c): older nodes would refuse the message */
	RECORDS_BACKUP_TREES = 10,                    /* backups read volumes and disks directly: older nodes could neither send nor receive them */
	RECORDS_REMOVED = 11,                         /* keys removed/ (model/removed_volume.h): older nodes would delete the files */
	RECORDS_SNAPSHOT_TIERS = 11,                  /* keep-hourly and keep-daily: older nodes would delete those snapshots */
	RECORDS_SCHEDULES = 10,                       /* a volume's schedule can change: older nodes would keep the first one */
	RECORDS_MAKES_WAY = 11,                       /* task.makes_way: older leaders would not replace the task */
	RECORDS_DORMANT = 11,                         /* dormant tasks (model/service.h): older leaders would never release one */
	RECORDS_RUN_TIMEOUT = 11,                     /* a job's timeout, `?` and long steps in schedules: older leaders would not heed them */
	RECORDS_RECEIVER_LOGIN = 11,                  /* USER:PASSWORD@ in a receiver's URL: older nodes would not send to it */
	RECORDS_FAULT_REPORTS = 11,                   /* CMD_NODE_DISK and CMD_TASK_LOG_ERROR, which older leaders do not know */
	RECORDS_DOOR_NOTES = 11,                      /* a door's reports of plans and password files: older leaders would take them for an order's */
	RECORDS_GATE = 11,                            /* the leader judges what users change (store/gate/gate.h): older leaders rely on the API */
	RECORDS_SERVING = 11,                         /* keys serving/ (model/service_endpoint.h): older nodes would find no tasks behind a service */
	RECORDS_SITES = 11,                           /* wildcard hosts, named routes, their timeouts, HTTPS to containers, trusted proxies: older nodes know none */
	RECORDS_NESTING = 11,                         /* the grant nesting, and OP_FORWARD: older nodes know neither */
	RECORDS_OVERCOMMIT = 12,                      /* the grant overcommit: older nodes would reserve and enforce each limit */
	RECORDS_DOOR_SOURCE = 12,                     /* the door connects from a private address: older nodes would not admit it */
	RECORDS_MORE_BINDS = 12,                      /* binds of devices, volumes that name a bind: older nodes would mount empty directories */
	RECORDS_DEFAULT_IPV6 = 12,                    /* IPv6 that nobody asked for: older nodes would resolve names to it */
	RECORDS_DEFAULT_SNAPSHOTS = 12,               /* the setting default-snapshot: older nodes would take none, and bill them */
	RECORDS_NODE_RESCUE = 12,                     /* a lost node's removal restores its volumes: older leaders would delete them */
	RECORDS_LATE_MD5 = 12,                        /* a snapshot's packs have no MD5: older leaders would refuse them */
	RECORDS_AUTHORS = 12,                         /* every container and template names its author: older nodes send none */
	RECORDS_VOLUME_ID = 13,                       /* an undelete keeps a volume's id: older nodes would delete its default snapshots */
	RECORDS_EARLY_SWITCH = 13,                    /* ETIME for the switch of a restore: older nodes would give the restore up */
	RECORDS_READ_BACK = 13,                       /* backup_status.scheduled: older leaders would not keep it up to date */
	RECORDS_PATCHES = 13,                         /* snapshots and moves of single pages (volume/copy/manifest.h): older nodes could not read them */
	RECORDS_DRAFTS = 13,                          /* the packs of a failed default snapshot stay: older nodes would restore them */
	RECORDS_PROJECTS = 13,                        /* keys project/ (model/project.h), and a volume for each project's bound data */
	RECORDS_LAYOUT = 14,                          /* CMD_PROJECT_LAYOUT, which older leaders do not know */
	RECORDS_LOSSES = 14,                          /* keys loss/ (model/loss.h), and kept files of containers: older nodes would delete those */
	RECORDS_SUSPENSION = 14,                      /* suspended accounts: older nodes would serve and start what they have */
	RECORDS_TENANTS = 14,                         /* the settings for tenants: older nodes would not heed them */
	RECORDS_OPERATIONS = 14,                      /* keys operation/ (model/operation.h), and the rules of a rollout that older nodes lack */
	RECORDS_0_9 = 15,                             /* whatever a node of 0.8.0 would misread */
};
extern const int triton_records;

#endif
