/* The node role: root, one thread, one loop. Compares what its containers should be (pending-work keys in the state) with
 * what they are, and forks one child per operation. Between its files; others need role_node only.
 *
 * argv: data dir, run dir, node id, instance, data center, suffix, user id of pull, private registries allowed (0/1), address and
 * key for other nodes, joined (0/1), days of usage, name ("": not given).
 * Descriptors: "serve" (control). Channels to state, api, peer, dns and scheduler come by OP_CHANNEL. */
#ifndef ROLE_NODE_H
#define ROLE_NODE_H

#include "base/list.h"
#include "base/map.h"
#include "base/share.h"
#include "image/host.h"
#include "ipc/op.h"
#include "model/keys.h"
#include "model/op.h"
#include "overlay/apply.h"
#include "runtime/runtime.h"
#include "runtime/shim/call.h"
#include "store/view.h"

#include <sys/resource.h>

#define NODE_POOL 3                                   /* starts at once that find a zygote; each costs 0.05 MB */

struct node_role {
	struct loop     loop;
	struct loop_watch signals, images_watch;
	struct loop_timer scan, sweep, nets_timer, touched_nets_timer, report_timer, room_timer, flows_timer;
	int64_t         introduced_ms;                /* clock_boot_ms: when it told the state who it is */
	struct ipc_chan *serve, *state, *api, *peer, *dns, *scheduler;
	struct view    *view;
	struct runtime  rt;
	struct overlay *overlay;
	struct image_host *images;
	struct map      locals;                       /* container id -> struct local */
	struct list     not_running;                  /* those of them that a scan may have to free; also some that have begun to run */
	struct map      members;                      /* network id -> how many of them are in it */
	bool            may_probe;                    /* one of them may be a task whose port is awaited */
	struct arena    far_arena;
	struct overlay_port *far_ports;               /* published by containers of other nodes; in far_arena */
	size_t          far_n;
	unsigned char   far_seen[32];                 /* digest of the ports in use that far_ports was made of */
	struct map      far_changed;                  /* containers and accounts whose ports, if they have any, are to be looked at */
	struct share    far_share;
	struct map      turns;                        /* account -> struct turns (node/network/remotes.c) */
	struct list     workers;                      /* children at the files of builds */
	struct list     fetches;                      /* images on their way from other nodes */
	struct list     reports;                      /* struct report not yet acknowledged by the state role */
	struct list     limits;                       /* updates of containers that run (node/ops.c) */
	struct str      id, name, datacenter, suffix, address, key; /* name: --name or ""; address, key: where and as whom other nodes know this one */
	const char     *data_path, *run_path;
	int pool[NODE_POOL];                          /* orders to the zygotes at hand; 0: none */
	bool pool_is_open;
	struct loop_timer pool_timer, copies_timer;
	char             copied_for[80];              /* the account whose image was the last to be copied here */
	int64_t          copies_cpu_ms;               /* that the last look for one took */
	bool             holdings_in_flight;          /* a CMD_IMAGE_HOLDINGS */
	bool             worker;                      /* this node runs as one (model/node/node_kind.h) */
	bool             fetch_failed;                /* the last one did */
	struct { pid_t child; int64_t doing, done, began_ms; struct loop_timer rest; } udp; /* net_udp(); of overlay_udp_changes() */
	struct { int64_t until_ms; int fd; struct loop_timer timer; } lease; /* clock_boot_ms; its file */
	struct { int pidfd; bool dirty; } watchdog;   /* dirty: its list may be out of date */
	struct cluster  policy;                       /* only `records` and `on_partition`, as of the last watchdog_sync() */
	struct {                                      /* node/telemetry/usage.c */
		struct loop_timer timer;
		struct loop_watch said;               /* the child that writes records; fd -1: none */
		int64_t last_ns;                      /* when the node role before this one last wrote usage down; or 0 */
		int     dir, file;                    /* usage; the journal, -1 before its first frame */
		int     days;                         /* that records are kept */
		int64_t journal;                      /* its number */
		struct buf unsaved;                   /* frames that the disk had no room for */
		int64_t lost;                         /* ends that this had no room for */
		bool    failed, telling, again;       /* said so; a roll-up is on its way to the state; a record was asked for meanwhile */
	} usage;
	int64_t         seen;                         /* revision up to which events were looked at */
	int64_t         scanned;                      /* revision of the last complete scan */
	int64_t         images_next_ms;               /* not before that layers are removed while images come and go */
	int64_t         port_asked_ms;                /* when serve was last asked to move CloudAPI */
	int64_t         link_speed;                   /* link_shares_open() */
	int64_t         low_memory;                   /* eviction_open() */
	struct pairs    listeners;                    /* of serve: model/node/listeners.h */
	bool            registered, recovered, settled, ready, stopping, images_dirty, private_registries, ports_dirty, joined, alone, sole_voter, dns_dirty, remotes_dirty,
			nodes_dirty,          /* another node's record has changed */
			ips_telling,          /* that the machine has other addresses now is on its way to the state */
			volumes_dirty,        /* one may have gone unheard, and another have its name */
			far_again;            /* a port that is published elsewhere does not answer here, being a program's: look again now and then */
	struct map      node_addresses;               /* "id address" of each, as read last */
	uid_t           sender_uid;                   /* of what sends logs or lists processes: as pulls */
	struct rlimit   files;                        /* that serve was started with: a container's as well, if --ulimit does not say otherwise */
};

#define NODE_OF(p, member_) ((struct node_role *)((char *)(p) - offsetof(struct node_role, member_)))

/* What a container is to this process. The record says what is wanted; step() does one thing about the difference, by phase:
 *
 *   phase     means                                       next, and by what
 *   IDLE      nothing of it runs here                     STARTING: start_begin(); freed when its record is gone too
 *   STARTING  a child makes it; there is no stop yet      RUNNING: EVENT_STARTED; IDLE: EVENT_FAILED, or the child died
 *   RUNNING   its shim said so, or recover() found it     ENDING: EVENT_EXIT, or the shim is gone without a word
 *   ENDING    it exited, the report is on its way         IDLE: the state has recorded it and the shim has gone, at_rest()
 */
enum phase { IDLE, STARTING, RUNNING, ENDING };

enum local_shim { SHIM_HERE, SHIM_LEAVING, SHIM_GONE }; /* HERE: perhaps; it is asked to leave before anything relies on its being gone */

#define ATTACHES_MAX 64                               /* clients that wait for one start */

struct pending_attach {
	struct list   link;
	struct arena  arena;
	struct local *l;
	struct runtime_attach attach;
	struct loop_watch watch;                      /* for its going */
};

struct unpack_progress {                              /* node/container/initial_files.c */
	int64_t     restarts;                         /* restart_count of the record that it is for */
	size_t      done;                             /* archives */
	bool        busy;                             /* a worker is at the next one, and reports by `watch` */
	struct loop_watch watch;
	struct err  failure;
};

struct eviction_cause { int64_t limit, locks, sockets, shared, used, reserved; }; /* bytes; node/container/eviction.c */

struct lingering { int64_t since_ms, next_ms, signalled_ms; bool judged; }; /* monotonic; node/container/linger.c */
struct activity { bool sampled; uint64_t written; int64_t wrote_ms, opened_ms; }; /* node/service/activity.c */

struct turn { enum { TURN_NONE, TURN_AWAITED, TURN_HELD } state; struct list link; int64_t since_ms; }; /* node/container/turns.c */

/* A container as this process knows it. Everything of it can be found again by looking: at the state, at the shims. */
struct local {
	struct node_role *n;
	struct list    not_running;                   /* in the node's list */
	struct arena   arena;                         /* id, account; for as long as it lives */
	struct arena   rec_arena;                     /* rec */
	struct container rec;                         /* as last read */
	int64_t        rec_revision;                  /* of the change that made it so, as its key w/ says; 0: not known */
	struct str     id, account;
	enum phase     phase;
	int            netns;                         /* while it is being stopped (node/network/deferred_netns.h); or -1 */
	int            watch_fd;                      /* events of its shim; -1: none */
	struct loop_watch watch;
	struct list    attaches;                      /* clients that came before the start */
	struct loop_timer stop_timer, start_timer;    /* SIGKILL after the grace period; next automatic start */
	struct loop_timer pause_timer;                /* set: it could not be frozen just now */
	struct loop_timer connect_timer;              /* set: its networks could not be changed just now */
	int64_t        freezing_ms;                   /* since when some of its processes are frozen, monotonic; or 0 */
	int            in_flight;                     /* reports: until they are recorded the record is old */
	int64_t        stop_grace_s;                  /* that it was told to stop within */
	int            stop_signal;                   /* by this signal */
	int64_t        kill_asked;                    /* kill_gen of the signal that its shim was told */
	enum local_shim shim;
	bool           stop_sent, kill_sent, overdue, pause_failed;
	bool           leaving;                       /* its end was reported together with its removal */
	bool           forwarded;                     /* logs_forward() was called for this run */
	bool           unheard;                       /* a shim of before has not said yet which run it is: `gen` is the record's */
	int64_t        gen, pid;                      /* of the run: start_gen, init's pid on this machine */
	int64_t        started_ns;                    /* of the run, as its shim says; 0 not known */
	int64_t        net_gen;                       /* of the record that it was started with */
	int64_t        busy_port, busy_ports;         /* before a start: the last random host port reported as in use, and how many were */
	struct list    syncs;                         /* exec_inspect waits for exec reports */
	struct list    asks;                          /* its shim has not answered yet (node/ask.c) */
	struct connecting *connecting;                /* a child changes its networks (node/network/connect.c); or NULL */
	struct unpack_progress unpack;
	struct turn    turn;
	struct eviction_cause evicted;                /* all 0 unless this run was killed for that */
	bool           took_bpf_room;                 /* this run was killed for that (node/container/bpf_room.h) */
	struct lingering linger;                       /* all 0 until this run is to stop */
	struct activity activity;                     /* of this run */
	int            execs_in_flight;
	int64_t        again_ns, again_ms;            /* next_start of the record, and when that is by the monotonic clock */
};

struct sync_wait {
	struct list       link;
	struct ipc_token *token;
	int               ahead;                      /* in local.syncs: exec reports that were on their way when it came, and still are */
};

/* node.c */
void scan_within(struct node_role *n, int64_t ms);    /* a look at all that is to be done; one that is due sooner will do */

/* node/telemetry/logs.c: the log of a container that runs goes to its syslog, gelf or fluentd, if it has one. */
void logs_forward(struct local *l);

int role_node(int argc, char **argv);

#endif
