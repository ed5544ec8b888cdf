/* Commands: every change of the state. A command runs once, on the leader, inside the open write transaction: it
 * checks, decides and writes (design.md section 3); the code is in store/cmd/. The caller's account is in the
 * envelope; whatever belongs to another account is "No such ..." (ENOENT), never EPERM. Struct err codes:
 * ENOENT 404, EINVAL 400, EEXIST and EBUSY 409, EPERM 403, EALREADY 304 (already in that state), EAGAIN 503, others 500. */
#ifndef MODEL_COMMAND_H
#define MODEL_COMMAND_H

#include "model/account/account.h"
#include "model/container/health.h"
#include "model/image/image.h"
#include "model/billing/usage.h"

enum command {
#define DECLARE(constant, number, ...) constant = number,
#include "model/command_list.h"
#undef DECLARE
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
	bool       interrupted;                       /* its node's shutdown stopped it */
	bool       unseen;                            /* nobody knows how it ended: the machine went down */
	struct field_time last_seen;                  /* with `unseen`: it still ran then; 0: not known */
	struct str error;                             /* with oom_killed: why the node killed it */
	struct field_time started, finished;
	struct health health;                         /* status "": this report does not tell */
	bool       networked;
	int64_t    net_gen;
	struct str failed_endpoint;                   /* id; `error` says why */
	int64_t    busy_port;                         /* before start `gen`: a program on the node has this random host port */
};
extern const struct field node_report_fields[];

struct image_put { struct image image; struct strs refs; struct str action, container, confined_to; }; /* container: commit of one, for its event */
extern const struct field image_put_fields[];
struct image_remove { struct str given, image_id, ref; bool force, no_prune, of_cache; }; /* of_cache: for `builder prune` */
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
struct removal { bool more; };                        /* the same of an account, which is disabled meanwhile, or a node */
extern const struct field removal_fields[];

struct node_join { struct str token; struct node node; bool named, system_image; }; /* the secret; id, name, key, address of the one that joins; as in join_request */
extern const struct field node_join_fields[];
struct node_joined { struct node node; struct cluster cluster; };
extern const struct field node_joined_fields[];
struct node_update {
	struct str id, availability, state;
	struct pairs labels;
	struct strs labels_rm;
	bool unheard;                                 /* with "lost": the leader has heard nothing of it since its own start */
	bool force;
	int64_t step;                                 /* of a removal: enum removal_step (model/node/node_removal.h) */
	struct strs given_up;                         /* ACCOUNT/NAME of the volumes that it may delete */
};
extern const struct field node_update_fields[];

struct node_shutdown { int64_t stage; };              /* enum shutdown_stage (model/node/shutdown.h) */
extern const struct field node_shutdown_fields[];

struct container_move { struct str id, account, node; bool lost, leased; }; /* node: where it is to leave; lost: it is silent; leased: its lease may not be over */
extern const struct field container_move_fields[];

struct cluster_init { struct cluster cluster; struct node node; };
extern const struct field cluster_init_fields[];

#endif
