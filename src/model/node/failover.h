/* What becomes of a container whose node loses contact with the leader: the partition policy, and
 * the records and messages of failover. The timeouts are in sched/watch.h. Plain data. */
#ifndef MODEL_FAILOVER_H
#define MODEL_FAILOVER_H

#include "model/account/account.h"
#include "model/image/image.h"

#define LABEL_ON_PARTITION "com.triton.on-partition"

/* EINVAL unless `value` is "keep" or "stop". `what` names the label or setting. */
int on_partition_check(const char *what, struct str value, struct err *e);

/* The policy of containers without the label: "keep" or "stop". */
struct str on_partition_default(const struct cluster *dc);

bool volume_fails_over(const struct pairs *options); /* by failover=snapshot, or with its project */

/* Whether it may be started elsewhere while it runs on a lost node: it is reschedulable, or follows
 * a volume that fails over. */
bool container_is_replaceable(const struct container *c);

/* Whether it is to run, and has a volume with failover=snapshot. */
bool container_follows_failover(const struct container *c);
bool container_has_nfs(const struct container *c);

/* Whether its node must stop it when the lease expires, so that it runs at most once. */
bool container_is_fenced(const struct container *c, const struct cluster *dc);

/* Whether a node role that runs must stop it when the lease expires. Besides the fenced ones, those
 * are the containers whose writes a failover would discard. While serve is down these run on for as
 * long as the leader answers the watchdog's heartbeats. */
bool container_needs_lease(const struct container *c, const struct cluster *dc);

/* Whether it was rescheduled and has not run on its new node yet. */
bool container_is_rescheduled(const struct container *c);

#define KEY_REBALANCE \
	"m/rebalance" /* "off", or when a node last began to take tasks (decimal ns) */

struct datacenter_settings {
	struct str on_partition; /* to set, "": as it is */
	struct str audit_syslog; /* shown; CMD_AUDIT_SYSLOG sets it */
	struct str door_source;  /* store/door/door_source.h; to set, "": as it is */
	int64_t cloudapi_port;   /* to set, 0: as it is */
	struct strs pending;     /* shown: the nodes whose CloudAPI is not on that port yet */
	struct str encryption;   /* to set: "on", "off" or ""; shown: encryption_state() */
	struct pairs encryption_problems; /* shown, by node */
	struct str keep_removed;          /* model/volume/removed_volume.h; to set, "": as it is */
	struct str rebalance;             /* "on" or "off"; to set, "": as it is */
	struct str track_writes;          /* likewise */
	struct str default_snapshot;      /* model/volume/volume_default.h; to set, "": as it is */
	/* model/account/tenancy.h; to set, "": as it is */
	struct str tenants, block_outgoing, public_only, price, emulated_vms;
	struct limits default_limits; /* shown */
};
extern const struct field datacenter_settings_fields[];

static inline bool settings_are_for_tenants(const struct datacenter_settings *s)
{
	return s->tenants.n || s->block_outgoing.n || s->public_only.n || s->price.n ||
	       s->emulated_vms.n;
}

/* Key O/<node>/<container>: addresses that an instance on a lost node may still be using. */
struct stale_instance {
	struct endpoints_settings endpoints;
};
extern const struct field stale_instance_fields[];

/* Changes to the set of images that a node holds, each as "<account>/<image id>". */
#define IMAGE_HOLDINGS_MAX 512 /* per list */
struct image_holdings {
	struct strs added, removed;
};
extern const struct field image_holdings_fields[];

/* A UDP datagram from a node's watchdog to the peer port of the others: these containers run.
 * A full container id is the only credential; all it can do is delay that container's failover. */
#define HEARTBEAT_IDS    16
#define HEARTBEAT_BYTES  1200      /* fits the smallest IPv6 MTU */
#define HEARTBEAT_BUFFER (4 << 20) /* of a socket: one burst for all containers of a node */
struct heartbeat {
	struct str node;
	struct strs ids;
	/* Random, or 0. The leader sends these 8 bytes back, big endian, as its promise that no
	 * volume of the node fails over for WATCH_MOVE_MS. */
	int64_t nonce;
};
extern const struct field heartbeat_fields[];

#endif
