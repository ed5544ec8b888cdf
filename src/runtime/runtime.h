/* Running containers: what node/node.c calls. The order of a start:
 *
 *     node: zygote_order(zygote, spec, attaches, report), or else fork -> runtime_start()
 *           that process, the operation child, prepares cgroup, namespaces and root file system, clones init, reports and becomes the shim;
 *     node: reads struct runtime_event from the other end of `report` (SOCK_SEQPACKET): EVENT_STARTED or EVENT_FAILED,
 *           later EVENT_EXEC_EXIT and EVENT_EXIT. After EVENT_EXIT was recorded: SHIM_ACK; then the shim ends.
 *     a node that was restarted: shim_list() names the live shims, shim_connect() and SHIM_WATCH give the same events;
 *           an exit that nobody saw is in the exit record (runtime_exit_read()).
 *
 * Root never reads a byte of an image here: /etc/passwd, tar streams and paths are looked at by processes inside the
 * container's user namespace. What lies where in the data directory: serve/datadir.h. */
#ifndef RUNTIME_RUNTIME_H
#define RUNTIME_RUNTIME_H

#include "codec/field.h"
#include "model/container/health.h"
#include "model/container/seccomp.h"
#include "model/billing/usage.h"
#include "os/cgroup/cgroup.h"

#include <sys/types.h>

struct runtime_spec;

/* What shims reach of the machine (held.h): mounts that nothing leads out of, and open files. -1: none. Nothing but descriptors
 * in here: held_list() takes it for an array of them. `anon` is only kept: machine_anon_lock() has to last as long as containers do. */
struct held { int containers, shims, proc, disks, cpuinfo, anon, groups[CGROUP_KINDS]; };

struct runtime {
	const char *data_path, *run_path;             /* absolute */
	int data, run;                                /* the same as descriptors */
	struct cgroups cgroups;
	struct held held;
	pid_t owner;                                  /* who opened this: a birth dies with it until the shim can be found by its socket */
	int nursery;                                  /* what forks zygotes; -1: none yet */
	bool quotas;                                  /* the data directory lies where project quotas are on */
	/* Wire the new network namespace of a container (mode own). Called in the operation child as root, while init waits; that has
	 * nothing of the node but `rt` and the spec. NULL: only loopback. */
	int (*net_attach)(const struct runtime *rt, const struct runtime_spec *s, int netns, struct err *e);
	void (*share_client)(struct runtime *rt, struct str call, int fuse); /* serves a MOUNT_SERVED, in a process of its own */
};

/* Opens both directories (made if absent, with fs/{layers,containers,volumes,trash}, containers, shim) and the cgroups. */
int runtime_open(struct runtime *rt, const char *data_path, const char *run_path, const char *instance, struct err *e);
void runtime_close(struct runtime *rt);

enum runtime_mount_kind { MOUNT_VOLUME = 1, MOUNT_BIND, MOUNT_TMPFS, MOUNT_IMAGE,
	MOUNT_SOCKET,                                 /* source: the service (guest_socket.h) */
	MOUNT_TIMEZONE,                               /* source: the path for timezone_file() */
	MOUNT_PROGRAM,                                /* a copy of this program */
	MOUNT_OWN_DEVICE,                             /* source: a path in the container's own /dev */
	MOUNT_SERVED = 230,                           /* a volume of another node; data: its share_call (model/volume/share.h) */
	MOUNT_NFS,                                    /* source: the export; data: "nfs" or "nfs4"; options */
	MOUNT_BUILD_CONTEXT = 140, MOUNT_BUILD_SOCKET, /* source: the id of a scratch root */
	MOUNT_SECRET,                                 /* `data` as a file on a tmpfs */
	MOUNT_BUILD_PROGRAMS };                       /* source: a path of the node, seen read-only and without its owners' rights */

enum runtime_propagation { PROPAGATE_PRIVATE, PROPAGATE_SLAVE, PROPAGATE_SHARED };

struct runtime_mount {
	uint32_t    kind;
	struct str  source;                           /* volume, shared tmpfs: "<account>/<name>" below fs/volumes; bind: absolute host path; image: its reference */
	struct str  target;                           /* path in the container */
	struct str  subpath;                          /* volume, image: what of it; resolved inside of it */
	struct strs layers;                           /* image: as the spec's own */
	bool        read_only, no_copy;               /* no_copy: an empty volume stays empty */
	bool        top_read_only;                    /* with read_only: file systems mounted below stay as they are */
	struct str  options;                          /* tmpfs: "noatime", "uid=1000", ... as checked at create */
	int64_t     tmpfs_size, tmpfs_mode;           /* bytes, 0 no limit (of a volume as well); mode bits, 0: the mount point's */
	uint32_t    propagation;                      /* bind: enum runtime_propagation */
	bool        not_recursive;                    /* bind: without what is mounted below */
	bool        create_source;                    /* bind, subpath of a volume: a directory, if nothing is there */
	int64_t     created_ns;                       /* volume: see runtime_volume_create() */
	struct str  data;                             /* of a secret */
	bool        sealed;                           /* `data` is (runtime/secrets.h) */
	bool        is_template;                      /* `data` is rendered before the start (runtime/secrets.h) */
	/* mostly of a build's RUN step (build_mounts.c) */
	uint32_t    uid, gid, mode;                   /* of a secret, a socket, or with set_owner a volume */
	bool        seeded;                           /* an empty volume is filled from the mount beneath it */
	bool        set_owner, discard_writes;        /* discard_writes: a writable copy covers it */
};
struct runtime_mounts { struct runtime_mount *v; size_t n; };

struct runtime_device { struct str host_path, container_path, permissions; };  /* "rwm" */
struct runtime_devices { struct runtime_device *v; size_t n; };
struct runtime_io { struct str path; int64_t weight, read_bps, write_bps, read_iops, write_iops; }; /* "/dev/sda" */
struct runtime_ios { struct runtime_io *v; size_t n; };
struct runtime_ulimit { struct str name; int64_t soft, hard; };                /* "nofile"; -1 unlimited */
struct runtime_ulimits { struct runtime_ulimit *v; size_t n; };
/* By name, the hard limits that this machine cannot exceed, in decimal. A spec's are lowered to them. */
struct pairs runtime_ulimit_max(struct arena *a);

enum runtime_net { NET_OWN, NET_HOST, NET_JOIN };     /* OWN also for "none" (then net_attach does nothing) */

/* Everything a start needs. Plain data in the caller's arena; runtime_spec_fields carries it over a socket. */
struct runtime_spec {
	struct str  id;                               /* 64 hex digits */
	struct str  account;
	int64_t     gen;                              /* start_gen: comes back in events and the exit record */
	int64_t     last_started_ns;                  /* of the run before this one, wall clock; 0: none */
	struct strs layers;                           /* hex diff ids, lowest first: fs/layers/<hex> */
	int64_t     uid_first;                        /* host uid of container id 0; 0: no user namespace (privileged) */
	struct strs args, env;                        /* args[0] is looked up in PATH of env */
	struct str  cwd;                              /* "" is "/"; made if absent */
	struct str  user;                             /* "", "name", "uid", "name:group", "uid:gid" */
	struct strs groups;                           /* --group-add: names or numbers */
	struct str  hostname, domainname;
	bool        tty, stdin_open, stdin_once;
	int64_t     rows, cols;                       /* first size of the terminal, 0: leave */
	struct runtime_mounts mounts;
	struct pairs template_fields, service_labels; /* for mounts that are templates (model/service/template.h) */
	bool        is_build_step;                    /* its files become an image */
	bool        hide_mount_points;                /* from its layer */
	int64_t     shm_size;                         /* bytes; 0 is 64 MiB */
	bool        read_only;
	uint64_t    caps;                             /* bit set of capabilities: bounding, effective, permitted of root */
	bool        seccomp, no_new_privs, privileged;
	struct seccomp_profile profile;               /* of one's own: besides or instead of the built-in one */
	struct strs masked_paths, readonly_paths;
	struct pairs sysctls;
	struct runtime_ulimits ulimits;
	int64_t     oom_score_adj;
	/* cgroup: as in struct cgroup_limits */
	int64_t     memory, swap, memory_reservation, swappiness;
	bool        oom_kill_disable;
	struct str  oom_notice;                       /* the last output for attached clients, if it fails for memory */
	int64_t     cpu_quota_us, cpu_period_us, cpu_shares, cpu_rt_runtime_us, cpu_rt_period_us, pids, io_weight;
	int64_t     disk;                             /* bytes of the writable layer, 0 no limit */
	int64_t     disk_room;                        /* bytes by which that, each volume and the log may still grow; 0 no limit */
	struct runtime_ios io;
	struct str  cpuset_cpus, cpuset_mems;
	struct runtime_devices devices;
	struct strs device_rules;                     /* "c 1:3 rwm" */
	struct str  etc_hosts, etc_resolv, etc_hostname; /* file contents; "" mounts none */
	struct str  vm_config;                        /* of a VM: the content of VM_CONFIG_PATH */
	uint32_t    net;                              /* enum runtime_net */
	struct str  net_plan;                         /* NET_OWN: for runtime.net_attach */
	int64_t     net_pid;                          /* NET_JOIN: init of the other container */
	bool        pid_host, ipc_host, uts_host, cgroup_host;
	bool        no_shm;                           /* --ipc none: no /dev/shm */
	int64_t     pid_pid, ipc_pid;                 /* join the namespace of that process, 0: own */
	int64_t     userns_pid;                       /* join its user namespace (containers that share one), 0: own */
	struct str  net_id, ipc_id, pid_id;           /* the containers that these processes are of; "": whosoever */
	bool        init;                             /* --init */
	bool        is_system;                        /* runtime/guest.h */
	bool        nesting;                          /* runtime/nesting.h */
	bool        limit_sockets;                    /* even with NET_ADMIN (runtime/sockets.h) */
	bool        generalize;                       /* for archive_diff(): without what guest_is_identity() */
	struct str  log_driver;                       /* "json-file" or "none" */
	int64_t     log_max_size, log_max_file;       /* bytes, 0 is no limit; files, 0 is 1 */
	bool        cpu_view;                         /* it sees its share of memory, CPUs and time (procview.h), not the machine */
	struct strs health_args;                      /* of a probe; none: no health check */
	struct healthcheck health;
	int64_t     health_eager_ms;                  /* for so long it is probed often until it is healthy; those failures do not count */
};
extern const struct field runtime_spec_fields[];

struct attach_opts {
	bool       stdin_, stdout_, stderr_;
	struct str detach_keys;                       /* Docker's notation "ctrl-p,ctrl-q"; "" is the default */
};
extern const struct field attach_opts_fields[];

struct runtime_attach {                               /* a client that attached before the start */
	struct attach_opts opts;
	int fd;                                       /* stream socket; the shim owns it from now on */
};

/* Prepare, start, report on `report`, become the shim. In a freshly forked child of a single-threaded process; everything not
 * needed is closed. Signals are reset. */
_Noreturn void runtime_start(struct runtime *rt, const struct runtime_spec *s, const struct runtime_attach *attaches,
	size_t n, int report);

/* zygote.c: operation children forked beforehand by a process that has next to nothing in memory, the nursery: what a shim and an agent
 * inherit they keep for as long as the container lives. With control groups of version 1 a zygote's agent is in one already: entering one
 * waits 11 ms for RCU. The nursery ends with the process that opened it, and is opened anew where somebody killed it. */
int  nursery_open(struct runtime *rt, struct err *e);  /* single-threaded, early */
/* Returns what an order goes to; its end ends an idle zygote, and that of one that could not be made ends by itself. A zygote knows nothing of
 * any container. Does not wait for the fork. */
int  zygote_new(struct runtime *rt, struct err *e);
/* Sends a start without waiting. Takes `zygote` (-1 is fine). Returns the socket for zygote_took(), or -1 when nothing was sent. */
int  zygote_order(int zygote, const struct runtime_spec *s, const struct runtime_attach *attaches, size_t n, int report);
#define ZYGOTE_TAKE_MS 5000                           /* a zygote may be making its control group still */
/* Once `order` is readable, or after ZYGOTE_TAKE_MS. False: nothing has happened, and nothing will. Does not wait. Takes `order` (-1 is fine). */
bool zygote_took(int order);
void zygote_clean(struct runtime *rt);                /* the control groups of those that were killed */

enum event_kind { EVENT_STARTED = 1, EVENT_FAILED, EVENT_EXIT, EVENT_EXEC_EXIT,
	EVENT_HEALTH,                                 /* the status has changed, or somebody watches from now on, or the container exits */
	EVENT_PROBE,                                  /* of the health check, with its exit code */
	EVENT_DETACH,                                 /* a client left by the detach keys, and its process goes on */
	EVENT_HELPER_GONE };                          /* probes wait for SHIM_STAND_IN */

#define RUNTIME_KILL_NOTICE "kill-notice"             /* in containers/<id>: why the node kills it, for attached clients */

struct runtime_event {
	uint32_t   kind;
	struct str id, exec;                          /* container; exec id for EXEC_EXIT and, of an exec, DETACH */
	int64_t    gen, pid;
	int64_t    exit_code;                         /* FAILED: 126, 127 or 128 as Docker's ExitCode of a failed start */
	bool       oom_killed, node_was_short;        /* the second: the kernel killed below the container's limit */
	struct field_time time;
	int64_t    error_code;                        /* FAILED: errno */
	struct str error;                             /* FAILED: one sentence in Docker's words */
	struct health health;
	bool       news;                              /* HEALTH: it is not told only because somebody began to watch */
	struct run_figures used;                      /* STARTED: only when; EXIT: all of it */
};
extern const struct field runtime_event_fields[];

/* Read one event. 1, 0 at the end of the connection, -1 with `e` (EAGAIN on a non-blocking socket). */
int runtime_event_recv(struct arena *a, int fd, struct runtime_event *ev, struct err *e);

/* The exit record "<data>/containers/<id>/exit", an EVENT_EXIT. ENOENT: none. Removed by the next start. */
int runtime_exit_read(struct arena *a, struct runtime *rt, struct str id, struct runtime_event *ev, struct err *e);

/* --- a running container, through its shim (runtime/shim/call.h) --------------------------------------------- */

int runtime_list(struct arena *a, struct runtime *rt, struct strs *ids, struct err *e); /* that have files or a socket here; one may come twice */
int shim_list(struct arena *a, struct runtime *rt, struct strs *ids, struct err *e);
/* A SEQPACKET socket that does not block. ENOENT, ECONNREFUSED: no shim lives; EAGAIN: too many wait for it. */
int shim_connect(struct runtime *rt, struct str id, struct err *e);
/* For a shim whose agent was killed and that has no right any more to make one: a stand-in, in the container's control groups. Of the
 * spec: id, ulimits, oom_score_adj. Returns the socket that the shim is to have (SHIM_STAND_IN); at its end the stand-in goes. */
int agent_stand_in(struct runtime *rt, const struct runtime_spec *s, struct err *e);

struct exec_spec {
	struct str  id;                               /* exec id, 64 hex digits */
	struct strs args, env;                        /* env: of the container first, then the exec's */
	struct str  user, cwd, detach_keys;           /* user "": the container's */
	struct strs groups;
	bool        tty, stdin_, stdout_, stderr_, privileged;
	uint64_t    caps;
	bool        seccomp, no_new_privs;
	bool       cpu_view, nesting;                 /* set by the shim, as its container: this and */
	struct runtime_ulimits ulimits;
	struct seccomp_profile profile;
	int64_t     rows, cols;
	bool        turned;                           /* as in struct exec_call */
};
extern const struct field exec_spec_fields[];

/* --- a running container, directly ------------------------------------------------------------------ */

/* Is `pid` a living process of the container? A number that was written down may be somebody else's by now. */
bool runtime_has(struct runtime *rt, struct str id, pid_t pid);
/* Waits 50 ms at most. ETIMEDOUT: a process is where it cannot be frozen just now; try again later. */
int runtime_pause(struct runtime *rt, struct str id, bool on, struct err *e);
/* Write a file that it has of us (etc_hosts, etc_resolv) anew, in place, unless it is not `before` any more: the container's owner
 * changed it, and it stays as it is. */
int runtime_file_change(struct runtime *rt, struct str id, const char *name, struct str before, struct str after, struct err *e);
int runtime_update(struct runtime *rt, const struct runtime_spec *s, struct err *e); /* the cgroup part of the spec */
int runtime_read_stats(struct runtime *rt, struct str id, struct cgroup_stats *s, struct err *e);
/* What the run has used up to now; its start is the caller's. `net_pid`: init, where the network namespace is the container's own, else 0. ESRCH:
 * it has ended. */
int runtime_figures(struct arena *a, struct runtime *rt, struct str id, int64_t net_pid, struct run_figures *out, struct err *e);
bool runtime_net_stats(struct arena *a, int64_t pid, struct net_stats_list *out); /* of the namespace it is in, without lo; false when it is gone */
void net_dev_read(struct arena *a, int fd, struct net_stats_list *out);           /* from an open /proc/<pid>/net/dev, as often as one likes */
void net_dev_parse(struct arena *a, struct str text, struct net_stats_list *out);

/* --- file systems ----------------------------------------------------------------------------------- */

/* fs/containers/<id>/{upper,work}, containers/<id>. `disk`: bytes of the writable layer, held where project quotas are on; 0 no
 * limit. Such a disk has room for a file every 16 KiB, as mke2fs makes them. */
int runtime_create(struct runtime *rt, struct str id, int64_t disk, struct err *e);
int runtime_disk_grow(struct runtime *rt, struct str id, int64_t disk, struct err *e); /* of one that runs: never less than before */
#define CONTAINER_DISK_MIN (1 << 20)                  /* that any container may hold, so that one can be started to delete files */
void runtime_container_confine(struct runtime *rt, const struct runtime_spec *s); /* holds its layer and its log to s->disk_room */
void runtime_volume_confine(struct runtime *rt, struct str account, struct str name, int64_t room);
int runtime_volume_prepare(struct runtime *rt, const struct runtime_spec *s, const struct runtime_mount *m, struct err *e); /* creates and confines it */
/* Gives a disk that is nearly full the room that a start takes, until the next runtime_create(): XFS holds root to quotas too. True: it did. */
bool runtime_disk_lend(struct runtime *rt, struct str id);
int runtime_limit_tree(struct runtime *rt, const char *path, int64_t disk, struct err *e); /* the same for any directory below the data directory */
/* Kill what is left, remove cgroup, files (put aside, deleted by runtime_empty_trash in the turn of `account`, which may be ""). Absent is success. */
int runtime_remove(struct runtime *rt, struct str account, struct str id, struct err *e);
int runtime_layer_remove(struct runtime *rt, struct str account, struct str id, struct err *e); /* of one that has ended; its log stays */
/* containers/<id>, which is not deleted before this descriptor and all its copies are closed. ENOENT: it has never run here. */
int runtime_logs_hold(struct runtime *rt, struct str id, struct err *e);
int runtime_empty_trash(struct runtime *rt, struct err *e);            /* in a forked child: takes its time */
/* `disk`: as above; a volume that is there keeps the larger limit, so it holds what the largest container that had it may. The directory is marked with
 * `created_ns`, when the volume was made (0: not known). EAGAIN: its mark is that of an earlier volume. */
int runtime_volume_create(struct runtime *rt, struct str account, struct str name, int64_t created_ns, int64_t disk, struct err *e);
/* 1: the files of this name are those of an earlier volume. 0: there are none, or they are this one's, as are those without a mark from now on. */
int runtime_volume_is_stale(struct runtime *rt, struct str account, struct str name, int64_t created_ns, struct err *e);
int64_t runtime_volume_mark(struct runtime *rt, const char *path); /* `created_ns` of the volume that a directory was made for; 0: not known */
int runtime_volume_unmark(struct runtime *rt, const char *path, struct err *e); /* a directory that is to become another volume's */
int runtime_volume_open(struct runtime *rt, struct str account, struct str name, struct err *e); /* its files; ENOENT: none were made yet */
int runtime_volume_remove(struct runtime *rt, struct str account, struct str name, struct err *e);
int runtime_volume_list(struct arena *a, struct runtime *rt, struct str account, struct strs *out, struct err *e); /* names; account "": the accounts */

#endif
