/* What the roles say to each other: operation numbers and the bodies of their messages (ipc/ carries them). */
#ifndef MODEL_OP_H
#define MODEL_OP_H

#include "model/command.h"
#include "model/node/disks.h"
#include "model/network/egress.h"
#include "model/service/task_log.h"

/* The errno of a node role that has not found its containers yet. It has done nothing, so the call may be retried. */
#define OP_TOO_EARLY ENAVAIL

enum op {
	OP_COMMAND      = 1,   /* api, node, scheduler, peer -> state: command_call -> command_done */
	OP_REVISION     = 2,   /* state -> all, event: revision. Level-triggered: only the newest matters */
	OP_STATE_STATUS = 3,   /* api -> state: (empty) -> state_status */
	OP_CHANNEL      = 4,   /* serve -> a role, event: channel + one descriptor: a fresh channel to that partner */
	OP_READY        = 5,   /* a role -> serve, event: ready */
	OP_STOP         = 6,   /* serve -> node, event: stop all containers, then answer OP_READY. To dns: end, or answer OP_READY and outlive serve */
	OP_JOINED       = 7,   /* state -> serve: joined_key: a token was used; this key may be given credentials */
	OP_CA_SEAL      = 8,   /* peer -> serve: ca_seal with the machine's point -> credentials (model/node/join.h) */
	OP_CREDENTIALS  = 95,  /* peer -> serve: credentials that a manager has issued to this node */
	OP_AUTHORITY_MAKE = 102, /* api -> serve: authority_rotation (model/node/authority.h) -> the same, completed */
	OP_AUTHORITY_TAKE = 103, /* node -> serve: authority_files */
	OP_SEALED_RENEW = 104, /* api -> node: resealing with a key -> the same, completed */
	OP_REMOVED      = 105, /* peer -> state, event: a manager says that this node is no member any more */
	OP_PARTNERS     = 9,   /* serve -> state, node: (empty) -> channel with the bits of all roles that it has one to */
	OP_CLOUDAPI_PORT = 214, /* node -> serve, event: revision, whose number is the port that CloudAPI is to have */
	OP_REJOIN       = 14,  /* peer -> serve, event: rejoin (model/node/join.h): the data center was recovered without this node */

	/* state and peer: one link for each direction, frames of a length (4 bytes, little-endian) and a message */
	OP_LINK         = 70,  /* peer -> state, event: link (fd: messages of that server come here) */
	OP_LINK_OPEN    = 71,  /* state -> peer: link with `server` -> (fd: messages for it go there) */
	OP_FRESH        = 73,  /* api, node -> state: answered when all that was acknowledged before it can be read here */
	OP_PEERS        = 74,  /* scheduler -> state: peers, whose server ids are given -> peers, and how long they have been silent */
	OP_REMOTE       = 72,  /* api, node -> peer: remote_call (fds of the operation) -> the answer of the other node's role (its fds) */

	/* worker -> manager, by OP_REMOTE */
	OP_RESEAL       = 96,  /* to the node role: reseal_call (model/node/node_kind.h) -> secret_data, sealed for the worker */
	OP_GUEST_DOCKER = 97,  /* to the api role: stream_call with id and account (fd: a connection to that container's Docker socket) */

	/* for operators */
	OP_BACKUP_KEY   = 90,  /* api -> serve: ca_seal with the point of the client that takes a backup -> ca_seal with the CA's key */
	OP_NODE_ROLES   = 91,  /* api -> node: (empty) -> role_report (ipc/rundir.h) */
	OP_NODE_LOG     = 92,  /* api -> node: log_cursor -> log_cursor, advanced, with text */
	OP_AUDIT        = 146, /* api -> node: audit_query -> (fd: the lines of audit/search.h) */
	OP_AUDIT_FILE   = 147, /* api -> serve: revision, whose number is an enum audit_log -> (fd: its newest file, to append) */
	OP_NODE_FACTS   = 171, /* api -> node: (empty) -> text_reply (os/facts.h) */
	OP_WAITING      = 93,  /* api -> peer, also by OP_REMOTE: (empty) -> waiting_report (model/node/waiting.h) */

	OP_FETCH        = 75,  /* node -> peer: save_call -> (fd: what OP_SAVE of a node that has it answers) */
	OP_BLOB_SESSION = 160, /* api, peer -> blob, also by OP_REMOTE: (empty) -> (fd: a session, object/frame.h) */
	OP_DOOR_CONNECT = 211, /* api -> peer: revision, whose number is 80 or 443 -> (fd: a connection to the door) */
	OP_BUCKET_SESSION = 210, /* api -> peer: bucket -> (fd: a session, object/bucket.h) */

	/* api -> node. Streams answer with one descriptor: a stream socket or pipe */
	OP_ATTACH       = 20,  /* stream_call -> (fd) */
	OP_EXEC_START   = 21,  /* exec_call -> (fd unless detached) */
	OP_FORWARD      = 68,  /* forward_call -> (fd: a TCP connection to that port of the container) */
	OP_RESIZE       = 22,  /* resize_call */
	OP_LOGS         = 23,  /* logs_call -> log_span, the first lines at `from` (fd, unless none are to be sent undecoded) */
	OP_TOP          = 24,  /* top_call -> text_reply (JSON) */
	OP_STATS        = 25,  /* by_id -> stats_reply */
	OP_METRICS      = 185, /* by_id -> container_metrics (model/metrics.h) */
	OP_FIREWALL_LOG = 155, /* fw_log_call -> fw_log (model/network/firewall.h) */
	OP_ROLE_METRICS = 186, /* (empty) -> role_metrics; the state role answers it too */
	OP_ARCHIVE_STAT = 26,  /* archive_call -> archive_stat */
	OP_ARCHIVE_GET  = 27,  /* archive_call -> archive_stat (fd: tar) */
	OP_ARCHIVE_PUT  = 28,  /* archive_call (fd: tar comes here) -> answer when unpacked */
	OP_PULL         = 30,  /* pull_call, ref with a tag or digest, or without one for all tags (fd: progress goes there) -> answer when done */
	OP_LOAD         = 31,  /* pull_call (fds: tar, progress) */
	OP_IMPORT       = 32,  /* pull_call (fds: tar, progress) */
	OP_COMMIT       = 41,  /* pull_call (fds: progress, whose last status is the new id; perhaps the layer). Without any -> (fd: the layer) */
	OP_LOGIN        = 43,  /* pull_call, ref: the registry's host (fd: progress) */
	OP_ALERT_POST   = 134, /* pull_call, ref: a URL, message: JSON to post there, or none for a GET (fd: progress) */
	OP_PUSH         = 47,  /* pull_call, ref with a tag, or without one for all tags (fd: progress) */
	OP_SEARCH       = 48,  /* pull_call, ref: the registry's host, message: the term, limit (fd: progress, whose last status is JSON) */
	OP_DESCRIBE     = 49,  /* pull_call (fd: progress, whose last status is the distribution endpoint's JSON) */
	OP_SAVE         = 33,  /* save_call -> (fd: tar) */
	OP_CHANGES      = 34,  /* by_id -> (fd: JSON) */
	OP_SIZE         = 42,  /* by_id -> (fd: a number, the bytes of the writable layer) */
	OP_VOLUME_SIZE  = 66,  /* volume_call -> (fd: a number, the bytes of its files) */
	OP_TRANSFER_RECEIVE = 190, /* transfer_call -> (fd: the stream of volume/copy/copy.h, or of volume/copy/pack.h) */
	OP_TRANSFER_SEND    = 191, /* transfer_call (fd: that stream) -> (fd: the control socket of volume/copy/worker.h) */
	OP_TRANSFER_STOPPED = 192, /* transfer_call. EINPROGRESS while one of the migration's containers runs on this node */
	OP_TRANSFER_MOUNTS  = 112, /* transfer_call -> served_mounts, on the source. EINPROGRESS during a volume's grace period */
	OP_TRANSFER_INSTALL = 193, /* transfer_call -> (fd: 'y' when the received trees are durably in place) */
	OP_VOLUME_FREEZE    = 194, /* volume_call -> (fd: see node/volume/freeze.c) */
	OP_SHARE        = 230, /* a mount's client -> node, and on by OP_REMOTE: share_call -> (fd: a stream of volume/share/share.h) */
	OP_SIZES        = 67,  /* sizes_call -> (fd: a line for each name: its bytes, or -1) */
	OP_EXPORT       = 35,  /* by_id -> (fd: tar) */
	OP_SNAPSHOT     = 120, /* snapshot_call (model/container/instance.h) -> answer when it is done */
	OP_NODE_INFO    = 36,  /* (empty) -> node_info */
	OP_LIMITS       = 38,  /* container_updated: the limits of the record at that revision or later hold now for the running container */
	OP_HEALTH       = 46,  /* by_id -> health: the last results of its health check */
	OP_IMAGE_HERE   = 64,  /* image_call: answered when the layers are on this node; where they are not they come from one that has them */
	OP_BUILD_FETCH  = 65,  /* pull_call, ref: a URL, message: the file's name (fds: pipe for an archive with it, progress) */
	OP_BUILD_OPEN   = 60,  /* build_file with the account (fds: tar, guard) -> by_id: a scratch root of the archive's files, there until the guard hangs up.
	                          With only a guard: an empty one. With an id and only a tar: unpacks over that root */
	OP_BUILD_FILE   = 61,  /* build_file -> (fd: a regular file of the scratch root) */
	OP_BUILD_HOLD   = 142, /* build_file: the build of that root needs `path` (docker/builder/holds.h), until the root goes */
	OP_BUILD_HOLDS  = 143, /* build_file with the account -> text_reply: those of all its builds, a line each */
	OP_BUILD_HASH   = 62,  /* build_copy -> text_reply: a digest of what would be copied */
	OP_BUILD_COPY   = 63,  /* build_copy (fd: progress, as OP_COMMIT) -> answer when the files are copied; the layer is being made. Without fd -> (fd: the layer) */
	OP_BUILD_INPUTS = 140, /* step_inputs (fd: guard) -> (fds: its sockets). The container has them until the guard hangs up */
	OP_BUILD_ACCEPT = 144, /* step_socket -> (fd: the next connection to it) */
	OP_BUILD_EXPORT = 141, /* build_copy with `from` (fd: the image's files go there as a tar) -> answer when that begins. Without fd -> (fd: the tar) */
	OP_SYSTEM       = 133, /* -> (fd: a connection to `triton init`, model/node/system.h) */
	OP_DOOR_API_CERTIFICATE = 236, /* api -> node: -> certificate, with its key in the clear (model/door/door.h) */
	OP_DOOR_LOG     = 237, /* door_log_call -> (fd: lines, see door/access_log.c) */
	OP_CREDENTIAL_OPEN = 98, /* api -> node: sealed_credential -> text_reply: its secret */
	OP_BUSY         = 241, /* also node -> scheduler: busy_call -> node_busy (model/barrier.h) */
	OP_EXEC_SYNC    = 37,  /* by_id of a container: answered when every exec exit heard of so far is recorded */

	OP_GUEST_SOCKETS = 150, /* node -> api, event: stream_call with id and account (fd: the link of runtime/guest_socket.h) */
	OP_SYNC_IMAGE   = 152, /* api -> node: image_call -> (fd: the same as below, on the files of an image that is here) */
	OP_SYNC         = 151, /* api -> node: volume_call -> (fd: a session of volume/sync/protocol.h) */

	/* node -> dns */
	OP_DNS_SOCKET   = 50,  /* dns_socket (fds: udp, tcp listener), event */
	OP_DNS_CLOSE    = 51,  /* by_id of the network, event */
	OP_DNS_DOOR     = 53,  /* (fds: udp, tcp listener for the door's name, in place of any before; none: close those), event */
	OP_DNS_UPSTREAM = 52,  /* dns -> node: dns_upstream -> (fd: a socket in that container's network namespace). EAGAIN: it is starting */
};

/* silent_ms: from the scheduler. Run here or not at all, and only if this node has led, and heard nothing of `silent`, for so long. */
struct command_call { uint32_t cmd; struct str account; bool operator_; struct str request_id; struct str payload; int64_t silent, silent_ms;
		      struct str actor; };
extern const struct field command_call_fields[];
struct command_done { int64_t revision; struct str payload; };
extern const struct field command_done_fields[];
/* alone: one node, so that what is here is all there is. current: a leader is known and its state is here, so who has no record is
 * no member. */
struct revision { int64_t n; bool alone, current; int64_t booted_ns; bool sole_voter; }; /* booted_ns: see base/agreed_time.h */
extern const struct field revision_fields[];
#define NODE_REMOVED "this node was removed from the data center; to use the machine again, first save what you need from fs/volumes in its data directory, which may be the newest or only copy; then delete its data directory and join it with a new token"
struct state_status { int64_t revision, term, last_index, snapshot_index, log_bytes; bool leader, outside, removed; struct str node; int64_t server, leader_server, members, voters; };
extern const struct field state_status_fields[];
struct peer_heard { int64_t server, silent_ms; };     /* silent_ms: INT64_MAX when nothing ever came from it */
struct peers_heard { struct peer_heard *v; size_t n; };
struct peers { bool leader; int64_t leading_ms; struct peers_heard peers; }; /* leader: this node is, and for how long */
extern const struct field peers_fields[];
struct channel { uint32_t role; };                    /* enum role of the partner */
extern const struct field channel_fields[];

struct joined_key { struct str key, worker; };        /* SHA-256 of the public key, hex; the node's id if it is a worker */
extern const struct field joined_key_fields[];
struct ca_seal { struct str point; };                 /* raw bytes */
extern const struct field ca_seal_fields[];
struct link { int64_t server; struct str node, address; bool worker; }; /* id in the raft configuration; node id and where it is, as the log says; by its certificate */
extern const struct field link_fields[];
/* body: record of the operation. witness: after the answer's only descriptor comes its relay_witness(). owner: whose work the relays are (base/budget.h). */
struct remote_call { struct str node; int64_t op; struct str body; int64_t timeout_ms; bool witness; struct str owner; };
extern const struct field remote_call_fields[];

struct stream_call { struct str id, account; bool stdin_, stdout_, stderr_, stream, logs; struct str detach_keys; bool refused; }; /* refused: the start that
                                                                     clients wait for does not come; they are sent away */
extern const struct field stream_call_fields[];
struct exec_call {
	struct str id, account, container;
	struct exec_config config;
	int64_t    rows, cols;
	bool       turned;                            /* its client reads the stream of a terminal as that of none, or the other way round */
};
extern const struct field exec_call_fields[];
struct resize_call { struct str id, account, exec; int64_t rows, cols; };
extern const struct field resize_call_fields[];
struct logs_call {
	struct str id, account;
	bool    follow, stdout_, stderr_, timestamps, details, tty;
	int64_t since_ns, until_ns, tail;             /* tail -1: all */
	struct pairs labels;                          /* for details */
	struct log_span from;
	bool    undecoded;                            /* only one span, as it is in the file */
	bool    whole_lines;                          /* as in struct logs_query */
};
extern const struct field logs_call_fields[];
struct forward_call { struct str id, account; int64_t port; };
extern const struct field forward_call_fields[];
struct top_call { struct str id, account, ps_args; };
extern const struct field top_call_fields[];
struct text_reply { struct str text; };
extern const struct field text_reply_fields[];
struct archive_call { struct str id, account, path; bool no_overwrite_dir_non_dir, copy_uid_gid; };
extern const struct field archive_call_fields[];
struct archive_stat { struct str name; int64_t size; uint32_t mode; struct field_time mtime; struct str link_target; };
extern const struct field archive_stat_fields[];      /* mode: Go's os.FileMode; JSON names are those of X-Docker-Container-Path-Stat */
struct pull_call {
	struct str account, ref, platform;            /* normalised reference */
	struct str username, password, identity_token, registry_token; /* secrets: never logged */
	struct str message; struct strs changes;      /* import; message: commit as well */
	struct str url;                               /* import: download the archive from there */
	bool       quiet;                             /* load: only the end is told; commit: no event */
	int64_t    limit;                             /* search: results at most */
	struct str container, created_by;             /* commit: whose changes become a layer ("": none do); for the history */
	struct image base;                            /* commit: the image below with the new config and author; id "" is scratch */
	bool       generalize;                        /* commit: without the files that identify an instance */
	bool       is_whole;                          /* commit: base has its last layer and line of history already; its id is the image's below */
	struct strs architectures;                    /* pull: set by the node if the data center has several; the first that an index has gets the tag */
	int64_t    amd64_level;                       /* pull: set by the node; the highest that all nodes have */
	struct str confined_to;                       /* load, import, commit: for the names that it gives (store/gate/builds.h) */
	bool       untagged;                          /* pull: no name of the account changes; the last status is the image's id */
	bool       paused;                            /* commit: the container, for this one; it goes on when its files are read */
};
extern const struct field pull_call_fields[];
struct build_file { struct str account, id, path; bool remove; }; /* id: of the scratch root. remove: it goes, no fd */
extern const struct field build_file_fields[];
struct build_copy {
	struct str account, id;                       /* of the scratch root */
	bool       from_image;                        /* the files are an image's, not the scratch root's */
	struct str from;                              /* its id; "" is scratch */
	struct strs sources;                          /* paths and patterns; none: only the directory `dest` is made */
	struct str dest;                              /* absolute; ends in "/" when it is to be a directory */
	struct pairs texts;                           /* files of the Dockerfile itself: name, text */
	struct str chown;                             /* "user[:group]", looked up in the image that it goes into; "": root */
	int64_t    chmod;                             /* -1: as it is */
	bool       keep_owner, unpack;                /* unpack: what is an archive becomes its files */
	bool       modern, parents;                   /* BuildKit's rules for patterns and destinations; COPY --parents */
	struct str excludes, chmod_text;              /* patterns, one per line; a symbolic mode */
	struct pull_call commit;                      /* the image that it becomes; commit.base.id: what it goes into, "" is scratch */
};
extern const struct field build_copy_fields[];
struct image_call { struct str account, image; };     /* image: its id */
extern const struct field image_call_fields[];
struct volume_call { struct str account, name; };
extern const struct field volume_call_fields[];
struct sizes_call { struct str account; bool volumes, with_logs; struct strs names; }; /* names: of volumes, or ids of containers */
extern const struct field sizes_call_fields[];
struct save_call { struct str account; struct strs refs, omit; }; /* omit: blobs of layers that the reader has */
extern const struct field save_call_fields[];
struct disk_stats { uint64_t major, minor, read, write, read_ops, write_ops; };
struct disk_stats_list { struct disk_stats *v; size_t n; };
struct stat_part { struct str name; uint64_t value; };
struct stat_parts { struct stat_part *v; size_t n; };
struct stats_reply {
	bool     running;
	uint64_t cpu_total, cpu_user, cpu_kernel, system_cpu, online_cpus, throttled_periods, periods, throttled_time; /* ns */
	uint64_t memory, memory_max, memory_limit, inactive_file, pids, pids_limit, failcnt;
	struct net_stats_list nets;
	struct disk_stats_list disks;
	struct stat_parts per_cpu;                    /* ns on each CPU, without names; only with cgroup v1 */
	struct stat_parts memory_parts;               /* bytes, by the names of this kernel's memory.stat */
};
extern const struct field stats_reply_fields[];
struct node_info {
	struct str kernel, os, arch, cgroup_version;
	int64_t cpus, memory, memory_free, disk, disk_free;
	struct str io_controller, io_problem;         /* os/cgroup/io_shares.h */
	struct disk_health disks;
	bool quotas, no_soft_limit, shares_tmpfs;
	struct pairs ulimit_max;                      /* see runtime_ulimit_max() */
	struct egress egress;                         /* without passwords */
	struct strs warnings;                         /* node/host.h */
	struct field_time now;
};
extern const struct field node_info_fields[];
struct dns_socket { struct str network, account; };
extern const struct field dns_socket_fields[];
struct dns_upstream { struct str container; bool ipv6, tcp; };
extern const struct field dns_upstream_fields[];

#endif
