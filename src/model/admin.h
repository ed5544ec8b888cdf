/* What the administrator's commands (`triton account`, `node`, `status`...) and the doors below /triton/v1/ say to each other as JSON. Plain
 * data; the objects themselves are in account.h and image.h. */
#ifndef MODEL_ADMIN_H
#define MODEL_ADMIN_H

#include "model/account/accesskey.h"
#include "model/account/account.h"
#include "model/backup/backup.h"
#include "model/node/disks.h"
#include "model/image/image.h"
#include "model/volume/drbd_volume.h"
#include "model/object/object.h"
#include "model/op.h"
#include "model/account/loss.h"
#include "model/node/room.h"

struct accounts { struct account *v; size_t n; };
struct account_keys { struct account_key *v; size_t n; };

struct limits_request { struct str containers, memory, disk, addresses, storage, objects; }; /* as a person writes them: "50", "64g", "none"; "": as it is */
extern const struct field limits_request_fields[];
struct account_request { struct str login, key; bool operator_; struct limits_request limits; struct str group; }; /* key: as in an OpenSSH .pub file */
extern const struct field account_request_fields[];
struct invitation_request { struct str uses, expires; struct limits_request limits; struct str group; };
extern const struct field invitation_request_fields[];
struct key_request { struct str key; };
extern const struct field key_request_fields[];
struct keys_added {                                   /* further members of the responses to both */
	struct account_keys keys;
	struct strs warnings;
	struct str cloudapi, ca_fingerprint, client, domain; /* with tenants: how the key's owner connects, and its name at the door */
	struct str code;                              /* of a new invitation */
	struct str lines;                             /* for the portal: all of that, as the command prints it */
};
extern const struct field keys_added_fields[];
struct account_use {                                  /* further members of an account in the list */
	struct limits held;
	int64_t running, cpu_percent;                 /* its running containers, and what its containers used in the last hour or two; 100 is one CPU */
};
extern const struct field account_use_fields[];
struct account_detail {
	struct account account;
	struct account_keys keys;
	int64_t containers, running, images, volumes, services;
	struct limits held;
	struct strs users, volume_names;
	struct accesskeys access_keys;                /* without their secrets */
};
extern const struct field account_detail_fields[];

struct package_request { struct str name, memory, swap, cpus, disk, pids, io_weight; }; /* as a person writes them: "4g", "1.5" */
extern const struct field package_request_fields[];

struct node_detail {
	struct node node;
	struct node_room room;
	struct str role;
	struct problems staying, leaving;             /* what is still on it, if it is drained and was asked for alone */
	int64_t removed_volumes;                      /* likewise, without the old copies of moves */
};
struct node_details { struct node_detail *v; size_t n; };
extern const struct field node_detail_fields[];
struct node_request { struct str availability; struct pairs labels; struct strs labels_rm; };
extern const struct field node_request_fields[];

struct role_answer { struct str id, name, role; int64_t managers; bool asked; }; /* managers: afterwards; asked: it is the node that answers */
extern const struct field role_answer_fields[];

struct token_answer { struct str token, peer, role; struct field_time expires; int64_t uses; }; /* peer: HOST:PORT to join at */
extern const struct field token_answer_fields[];

struct node_status {                                  /* sizes in bytes; given: promised to containers */
	struct str id, name, kernel, os, arch, cgroup, state, availability, role;
	struct str planned;                           /* "shutting down", "shut down" or "" */
	struct str group;                             /* empty: the default */
	int64_t cpus, memory, memory_free, disk, disk_free, containers, running, memory_given, cpu_given_nano, server;
	struct disk_health disks;                     /* below the data directory */
	bool quotas;
	struct str io_controller, io_problem;         /* os/cgroup/io_shares.h; empty: not known */
	struct strs warnings;                         /* what an operator should mend on its machine */
	int64_t clock_ahead_s;                        /* of the agreed time */
	bool stale;                                   /* it did not report just now: what is free is unknown */
	struct str problem;                           /* why it did not */
};
struct node_statuses { struct node_status *v; size_t n; };
struct no_content { int64_t images, volumes, containers; }; /* since a restore */
struct status {
	struct no_content no_content;
	struct str datacenter, docker;
	struct state_status state;
	struct node_statuses nodes;
	int64_t accounts, uptime_s, records;
	struct str on_partition, encryption;
	struct pairs encryption_problems;             /* by node */
	int64_t images_short_of_copies;
	struct drbd_volume_census mirrors;
	struct storage_health storage;
	struct backup_status backup;
	struct str problem;
	struct problems problems, services;           /* services: those of the type "service" */
	struct losses losses;
	struct strs services_down;                    /* ACCOUNT/NAME of those that should have a running task, and have none */
	bool services_lack_images;                    /* the image of one of those has no content */
	bool tenants;                                 /* the switch of model/account/tenancy.h */
	bool rotating;                                /* a rotation of the CA is unfinished */
	bool quorum;                                  /* false: all that comes from the replicated state may be stale */
};
extern const struct field status_fields[];

int node_name_compare(struct str a, struct str b);    /* natural order: n2 before n10 */

#endif
