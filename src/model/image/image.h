/* Images, tags, volumes, networks, nodes, events: plain data, field tables. Nothing blocks. */
#ifndef MODEL_IMAGE_H
#define MODEL_IMAGE_H

#include "model/container/container.h"

struct image_history {
	struct field_time created;
	struct str created_by, comment, author;
	bool       empty_layer;
	int64_t    size;                              /* bytes of the layer it made; 0 for empty ones */
};
struct image_histories { struct image_history *v; size_t n; };
extern const struct field image_history_fields[];

#define IMAGE_ALTERNATES_MAX 7

/* One per account and image id, made by IMAGE_PUT. `config` comes from the image's config JSON. */
struct image {
	struct str  id;                               /* "sha256:<hex of the config blob>" */
	struct str  account;
	struct field_time created;
	struct str  architecture, variant, os, author, comment, docker_version;
	struct container_config config;               /* entrypoint, cmd, env, user, exposed_ports, volumes, labels... */
	struct strs layers;                           /* diff ids, lowest first */
	struct strs blobs;                            /* compressed blob digests of the same layers; "" if none is kept */
	int64_t     size;                             /* bytes unpacked, all layers */
	struct image_histories history;
	struct str  manifest;                         /* digest of the manifest it was pulled by, or "" */
	struct str  parent;
	struct field_time put;                        /* when this account got it */
	struct str  restored_on;                      /* set: it has had no content since a restore on that node (store/backup/restored.h) */
	struct strs packed;                           /* digests of layers as a push compressed them, "" where none did; may be shorter */
	struct str  step;                             /* of a build: digest of what made it from its parent, so that the next build finds it */
	struct str  made_on;                          /* id of the node where it was built, committed, loaded or imported; "" pulled */
	struct strs alternates;                       /* ids of the images for the other nodes' architectures, pulled from the same index */
	bool        is_cache;                         /* only the build cache keeps it, so no client sees it: a step, or what steps were made from */
	struct str  unknown;
};
extern const struct field image_fields[];
extern const struct field image_platform_fields[];    /* of the same record: id, architecture and alternates */
extern const struct field image_size_fields[];        /* of the same record: size, layers, and the sizes in its history */
extern const struct field image_files_fields[];       /* of the same record: its platform and what a node has of it; not config and history, which may be huge */

/* Part of the same record: what a build looks for in its cache. */
struct image_step { struct str id, parent, step, comment; struct field_time put; bool is_cache; };
extern const struct field image_step_fields[];

/* A reference of an account to an image: "busybox:latest" or "busybox@sha256:...", familiar form. */
struct image_tag {
	struct str account, ref, image_id;
	struct field_time when;
	struct str confined_to;                       /* a user's id (store/gate/builds.h), or "" */
	struct str unknown;
};
extern const struct field image_tag_fields[];

/* What an undelete hands on to the volume that gets the files under their old name. */
struct volume_past {
	int64_t id;
	struct field_time from, until;                /* when the name last stood for these files */
	struct field_time returned;
};

struct volume {
	struct str   name, account, node, driver;     /* driver: "local" */
	struct pairs labels, options;
	struct field_time created;
	bool         anonymous;
	int64_t      size, mode;                      /* what `options` say: bytes at most, of a tmpfs also the mode of its root; 0: not said */
	int64_t      disk;                            /* bytes: the largest disk of a container that had it, which is its quota without `size` */
	struct str   hold;                            /* why no new container may use it now (model/volume/migration.h); usually "" */
	int64_t      arriving;                        /* bytes of the snapshot that fills it, while `hold` says so */
	struct strs  networks;                        /* ids; its containers must be on one of them (store/volume/volume_terms.h) */
	struct str   affinities;                      /* that chose its first home, as in the label of sched/rules.h */
	struct pairs bind;                            /* an ordinary account's type, o and device (model/volume/binds.h); then `options` is empty */
	struct volume_past past;
	struct str   unknown;
};
extern const struct field volume_fields[];
extern const struct field volume_size_fields[];       /* of the same record: for volume_booked_bytes() */
int64_t volume_quota(const struct volume *v);         /* bytes that it may take of its node's disk; 0 for memory and paths of the machine */
/* Snapshots and backups refer to this. It is the time of its first creation, which no other volume shares. */
static inline int64_t volume_id(const struct volume *v) { return v->past.id ?: v->created.ns; }
int volume_size_parse(struct str text, int64_t *size, struct err *e); /* of the option size. EINVAL */
int volume_name_check(struct str name, struct err *e);  /* EINVAL in Docker's words */

struct network {
	struct str   id, name, account;               /* id: 64 hex digits */
	struct str   driver;                          /* "bridge" */
	struct str   subnet, gateway;                 /* "172.17.0.0/16", "172.17.0.1" */
	int64_t      vni;                             /* VXLAN network identifier, unique in the data center */
	bool         internal, builtin;               /* builtin: the account's default network, not removable */
	struct str   ip_range;                        /* addresses are chosen from this part of the subnet; "": from all */
	struct pairs aux;                             /* name -> address that no container gets */
	struct strs  reserved;                        /* addresses that are given only when asked for */
	struct str   first_ip, last_ip;               /* CloudAPI's range to choose from; with it come the next three (model/network/fabric.h) */
	int64_t      vlan;
	struct str   description;
	struct strs  resolvers;
	bool         subnet_given;                    /* by the client: only then it may ask for addresses */
	bool         attachable;                      /* shown; every network is */
	bool         swarm_scope;                     /* --scope swarm, which is only shown as well */
	struct pairs labels, options;
	bool         ipv6;                            /* it has what follows */
	bool         ipv6_by_default;                 /* because the nodes have it. To create: it may get it so */
	struct str   subnet6, gateway6, ip_range6;    /* as those of IPv4 */
	struct pairs aux6;
	bool         subnet6_given;
	bool         gateway_chosen, gateway6_chosen; /* here, in a subnet of the client's: not shown, as in Docker */
	struct raw   ipam_options;                    /* as sent, for inspect; empty in records of older builds */
	struct field_time created;
	struct str   unknown;
};
extern const struct field network_fields[];
extern const struct field network_brief_fields[];     /* of the same record: id, account and vni */

/* Options of networks that mean something here. */
#define NETWORK_ICC "com.docker.network.bridge.enable_icc"    /* "false": containers do not reach each other */
#define NETWORK_MTU "com.docker.network.driver.mtu"
#define NETWORK_MASQUERADE   "com.docker.network.bridge.enable_ip_masquerade" /* "false": no way out, but published ports answer */
#define NETWORK_HOST_BINDING "com.docker.network.bridge.host_binding_ipv4"    /* the address of a published port that names none */
#define BRIDGE_GATEWAY       "172.17.0.1"             /* of every account's default network */
int  network_option_bool(struct str text);            /* 1, 0, or -1 if it is neither; as dockerd reads it */
bool network_option_is_off(const struct network *n, const char *key);
struct str network_host_binding(const struct network *n); /* "" for every address */

struct tunnel_report {                                /* how far a node is with encryption (model/network/encryption.h) */
	struct str key;                               /* WireGuard's public one, in hex; "": it has no link */
	int64_t    stage;
	struct str problem;
};
extern const struct field tunnel_report_fields[];

#define NODE_UNREACHABLE_MAX 16
#define NODE_TAKEN_PORTS_MAX 64

/* A service publishes it, but a program of the node's machine listens there, and keeps it. */
struct taken_port {
	struct str account, service;                  /* its id */
	int64_t    number;
	bool       udp;
};
DEFINE_LIST(taken_ports, struct taken_port);

#define NODE_FULL_QUOTAS_MAX 64
#define QUOTA_FULL_PERCENT   95

struct full_quota {
	struct str account, name;                     /* of a volume; or a container's id */
	int64_t    limit;                             /* bytes */
	bool       is_volume, of_files;               /* of_files: it has too many, not too large ones */
};
DEFINE_LIST(full_quotas, struct full_quota);

struct node {
	struct str id, name, address;                 /* address: where peers reach it, "" on one node */
	struct str kernel, os, arch, boot_id, version;
	int64_t    cpus, memory, disk;                /* cores; bytes */
	struct field_time joined, seen;
	struct field_time last_usage;                 /* only in the first registration of a node role: when usage was last written down */
	int64_t    server;                            /* id in the raft configuration; never used again for another node */
	struct str key;                               /* SHA-256 of its public key (SubjectPublicKeyInfo), 64 hex digits: who it is */
	struct str availability;                      /* "active" (also ""), "drain": nothing new, what can move does */
	struct str state;                             /* "up" (also ""), "lost": not heard of, its lease is over */
	bool       shutdown;                          /* it is shutting down in good order, or has done so and is not back yet */
	struct pairs labels;
	int64_t    records;                           /* what its build knows (base/version.h); 0: 1 */
	struct str hostname;                          /* as the machine calls itself; builds before the field say it in `name` */
	struct strs other_ips;                        /* that the machine has besides `address`: containers are kept from them, too */
	struct strs subnets;                          /* of all its addresses (model/network/outgoing.h) */
	struct strs unreachable;                      /* ids of nodes that are up, and that it cannot connect to */
	struct taken_ports taken_ports;
	struct full_quotas full_quotas;
	int64_t    memory_reserve;                    /* of `memory`: for the kernel and triton, never for containers */
	int64_t    mtu;                               /* the largest that its containers can have; 0: an older build, which has 1450 */
	struct str accelerator;                       /* for VMs: "kvm", "emulated" or "" */
	bool       worker, runs_as_worker;            /* what it is to be, and what it is (model/node/node_kind.h) */
	struct str group, former_group;               /* model/node/group.h */
	int64_t    sight;                             /* the revision at which its group last had other accounts (store/node/sight.h) */
	struct str point, authority;                  /* its public key; the fingerprint of the CA that it has (model/node/authority.h) */
	bool       has_former_key;                    /* of the CA before that */
	struct str drbd;                              /* DRBD_READY (model/volume/drbd_volume.h), or what it lacks for that */
	int64_t    amd64_level;                       /* of its processor, 1 to 4; 0: another architecture, or not known */
	bool       nests;                             /* it can run containers with the grant nesting */
	bool       encrypted_disk;                    /* its data directory is on dm-crypt */
	struct str wireguard;                         /* WIREGUARD_READY (model/network/encryption.h), or what it lacks for that */
	struct tunnel_report tunnel;
	struct pairs listeners;                       /* model/node/listeners.h */
	struct str unknown;
};
extern const struct field node_fields[];
struct nodes { struct node *v; size_t n; };           /* in the order of their ids, as the state has them */

bool node_is_leaving(const struct node *n);           /* drained or shutting down: it takes no new work and hands over what it can */

#define NODE_OTHER_IPS_MAX 64
#define NODE_NAME_MAX 64
/* EINVAL with a sentence: letters, digits, '.', '_' and '-', the first a letter or digit; not 32 hex digits, which are an id. */
int node_name_check(struct str name, struct err *e);
/* What a machine is called that nobody gave a name: its host name as far as it can be one, else "node". In `a`. */
struct str node_name_of_host(struct arena *a, struct str host);

/* What lets one machine join, once (key T/<SHA-256 of the secret>). */
struct join_token {
	struct str hash, name;                        /* hash: 64 hex digits; name: of the node that used it */
	struct field_time created, expires, used;     /* used 0: not used up yet */
	int64_t    extra_uses;                        /* after the next one */
	struct str role;                              /* of who joins: "manager", "worker" or "" (store/cmd/join.c) */
	struct str group;                             /* of who joins */
	bool       for_key;                           /* no secret: `hash` is of the key of a machine that was accepted */
	struct str unknown;
};
extern const struct field join_token_fields[];

struct event {
	struct str   type, action, id, account, from; /* "container", "start", id; from: the image's name */
	struct pairs attributes;
	struct field_time time;
	bool         probe;                           /* an exec event of a health check */
	struct str   unknown;
};
extern const struct field event_fields[];

struct audit_syslog {                                 /* model/audit_syslog.h */
	struct str url;                               /* "": off */
	struct field_time since, changed;             /* when it was turned on; when the url was set */
};
extern const struct field audit_syslog_fields[];

struct cluster {                                      /* key "m/cluster": the data center itself */
	struct str name, suffix, id;                  /* "dc1", "triton.local", a UUID */
	struct field_time created;
	int64_t    next_vni, next_uid_slot, next_port;
	int64_t    records;                           /* what every node's build knows, so what may be written; 0: 1 */
	struct str on_partition;                      /* "keep", "stop"; "": it has always been stop (model/node/failover.h) */
	int64_t    cloudapi_port;                     /* 0: each node's --cloudapi says */
	struct audit_syslog audit_syslog;
	int64_t    serial_base;                       /* the DNS serial is this plus the revision */
	bool       encrypt;                           /* these two: model/network/encryption.h */
	int64_t    encryption_stage;
	struct str generation;                        /* new after each restore or recovery, which may have lost the names of blobs */
	struct str unknown;
};
extern const struct field cluster_fields[];

#endif
