/* What the files of `triton install` share. The command first looks at the hosts (survey.c), checks
 * them (checks.c, network.c), and makes a list of the steps that are missing (plan.c). Only
 * those steps change anything, so a second run finds nothing to do, or goes on where the first was
 * interrupted. Everything blocks. */
#ifndef TOOL_INSTALL_INSTALL_H
#define TOOL_INSTALL_INSTALL_H

#include "codec/json.h"
#include "model/admin.h"
#include "model/backup/backup_schedule.h"
#include "model/backup/backup_summary.h"
#include "model/door/door.h"
#include "model/network/pool.h"
#include "model/node/node_address.h"
#include "model/node/node_removal.h"
#include "model/object/storage_report.h"
#include "model/volume/migration.h"
#include "os/subprocess.h"
#include "tool/install/data_disk.h"
#include "tool/install/remote.h"
#include "tool/setup.h"

#include <stdio.h>
#include <stdlib.h>

#define INSTALL_STAGE    "/usr/local/lib/triton-install" /* STAGE in host.sh */
#define INSTALL_MANAGERS 3
#define NODE_ID_SHOWN    12
#define OPERATOR_LOGIN   "admin"
#define ORDINARY_LOGIN   "deploy"

enum host_state {
	HOST_FRESH,   /* it has never been a node */
	HOST_STOPPED, /* it is a node whose serve does not run */
	HOST_RUNNING,
};

struct host {
	struct remote remote;
	const char *name;   /* for messages: what was typed */
	struct pairs facts; /* as survey() in host.sh prints them */
	enum host_state state;
	bool worker;              /* it is one, or is to be one */
	bool promoted;            /* it is a worker that is to be a manager */
	bool has_left;            /* its node is removed, and EACH_HOST() skips it */
	bool runs_this, has_this; /* very program: as its node; installed */
	bool staged;              /* INSTALL_STAGE is there, and must be removed */
	int64_t clock_ahead_s;    /* of this machine's */
	struct str ca;            /* the fingerprint of its data center */
	struct str ca_pem;
	struct state_status replica; /* of a manager that has no quorum */
	struct strs addresses;       /* of a fresh one: its IPv4 addresses */
	struct str peer_ip;          /* where the other nodes reach it; empty while it is alone */
	int64_t peer_port;
	struct new_disk new_disk;
	bool disks_are_listed; /* in `unused_disks` */
};

/* All zero until a manager runs. */
struct datacenter {
	struct status status;
	struct node_details nodes;
	struct nodes old_nodes; /* known only from a backup; not among `nodes` */
	struct accounts accounts;
	struct door_status door;
	struct domain_list domains;
};

/* One of the two accounts that this laptop is set up for. */
struct login {
	const char *name;
	bool is_operator;
	const char *key;    /* as for -k; NULL until it is chosen */
	struct setup setup; /* has the key once it is open */
};

struct lost_objects {
	LIST_OF(struct storage_problem) all;
	bool are_expendable; /* all of them may be given up */
};

/* A node that is to be removed, or that an earlier run has removed. */
struct leaver {
	struct str id, name;
	struct str address;      /* to which DNS records may lead; empty for a worker */
	const struct node *node; /* NULL once it is removed */
	const char *door_name;   /* that the door had then, or ""; NULL if that is not noted */
	int64_t noted_s;         /* when that was */
	struct host *host;       /* NULL unless it was named */
	struct node_removed announced;
};
DEFINE_LIST(leavers, struct leaver);

struct install;

struct step {
	struct str text;
	int (*run)(struct install *i, const struct step *step, struct err *e);
	struct host *host;           /* or NULL */
	struct login *login;         /* or NULL */
	const struct leaver *leaver; /* or NULL */
	bool is_implied;             /* by another step, so the plan does not list it */
};

struct install {
	struct arena *a;
	struct install_flags {
		const char *key, *domain, *account, *operator_, *from, *data_disk;
		const char *remove, *restore, *backup, *backup_key, *alert;
		const char *pool, *price, *currency, *dns_name;
		bool yes, force, give_up_objects, json, tenants, dedicated_managers, dns, no_dns;
	} flags;
	FILE *out;          /* for people */
	bool shows_step;    /* the last line of `out` is a step that runs, and has no end yet */
	struct str release; /* of this program: release_name() */
	LIST_OF(struct host) hosts;
	struct host *manager; /* a running one, through which the data center is administered */
	struct datacenter dc;
	struct login operator_, ordinary;
	struct leavers leavers;
	struct lost_objects lost_objects; /* as the plan has announced them */
	struct backup_summary backup;     /* of --restore, while the hosts are empty */
	struct backup_schedule schedule;
	struct data_disk_wish data_disk;
	struct unused_disks unused_disks;
	struct pool pool; /* of --pool, on the hosts' LAN */
	struct {
		struct str subnet, server; /* if --pool is that; flags.pool is then its range */
	} routed;
	struct {
		struct str name;           /* that the door is to have; empty: none */
		struct door_status former; /* before this run */
		struct strs
			former_doors; /* the addresses of `dc.nodes` that the records had then */
		bool has_changed;
	} dns;
	LIST_OF(struct step) plan;
	bool plan_is_partial; /* the rest can be planned only after it */
	bool is_first_run;    /* it makes a new data center */
	bool has_new_nodes, has_new_addresses;
	bool has_new_domain;          /* that of --domain, which has no DNS records yet */
	struct strs former_addresses; /* public ones, of managers that stay */
	bool has_loaded_images;       /* those for the door and for backups */
	bool lacks_images;            /* that no backup could bring back */
	bool firewalls_are_open;      /* the plan has got that far */
	struct strs failures, warnings, done;
	struct strs effects;   /* of the plan on data */
	struct strs announced; /* those of all plans that were carried out */
	struct strs remarks;   /* of the steps, for the summary */
};

static inline struct host *host_from(const struct install *i, struct host *h)
{
	for (; h < i->hosts.v + i->hosts.n; h++)
		if (!h->has_left)
			return h;
	return NULL;
}

#define EACH_HOST(h, i) \
	for (struct host * (h) = host_from(i, (i)->hosts.v); (h); (h) = host_from(i, (h) + 1))
#define EACH_NODE(d, i)                                       \
	for (const struct node_detail *(d) = (i)->dc.nodes.v; \
	     (d) < (i)->dc.nodes.v + (i)->dc.nodes.n; (d)++)
#define EACH_LEAVER(l, i) \
	for (struct leaver * (l) = (i)->leavers.v; (l) < (i)->leavers.v + (i)->leavers.n; (l)++)

static inline struct str host_fact(const struct host *h, const char *name)
{
	return pairs_value(&h->facts, name);
}

/* --- command.c --- */

void install_say(struct install *i, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* --- host.c --- */

/* Calls a function of host.sh. `output` may be NULL. Errors name the host. */
int host_call(struct install *i, struct host *h, const char *const *words, struct str *output,
              struct err *e);
/* Leaves a fact on every host that is a node, for later runs to find. */
int hosts_note(struct install *i, const char *name, struct str value, struct err *e);
bool hosts_have_note(const struct install *i, const char *name, struct str value);
/* Sends what the host needs of this release to INSTALL_STAGE, unless it is there. */
int host_stage(struct install *i, struct host *h, struct err *e);
int host_stage_images(struct install *i, struct host *h, struct err *e);
int host_stage_file(struct install *i, struct host *h, const char *name, const char *path,
                    struct err *e);
/* The SHA-256 of the program that the host would get; empty if that is not at hand. */
struct str host_program_hash(struct install *i, const struct host *h);
bool host_has_package(const struct host *h);
/* The lines NAME=VALUE of the text. The result borrows from it. Pure. */
struct pairs facts_parse(struct arena *a, struct str text);

/* Runs a triton command on the manager. */
#define manager_call(i, output, e, ...) \
	host_call(i, (i)->manager, ARGV("triton", __VA_ARGS__), output, e)

/* --- survey.c --- */

/* Reads the hosts' facts and, if a manager runs, the data center's. */
int survey_all(struct install *i, struct err *e);
int survey_host(struct install *i, struct host *h, struct err *e);
int survey_status(struct install *i, struct err *e); /* only that, and also without a quorum */
int survey_door(struct install *i, struct err *e);
int survey_volumes(struct install *i, struct volume_homes *out, struct err *e);
const struct node *survey_node(const struct install *i, const struct host *h); /* or NULL */
bool survey_is_named(const struct install *i, const struct node *n);
size_t survey_count(const struct install *i, enum host_state state);

/* --- checks.c, network.c: what they find goes to `failures` and `warnings` --- */

void install_fail(struct install *i, const struct host *h, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void install_warn(struct install *i, const struct host *h, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void install_announce(struct install *i, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void install_remark(struct install *i, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Makes the commands in the text work on this machine, unless it begins with a host's name. */
struct str install_advice(struct install *i, struct str text);
int failures_print(struct install *i, struct err *e); /* fails if there are any */
void checks_door_ports(struct install *i);            /* once it is known who is to be a worker */
void checks_membership(struct install *i);
void checks_machines(struct install *i);
void checks_run(struct install *i, struct host *h, const char *join); /* `triton check` */
void network_choose(struct install *i);                               /* sets each host's peer_ip */
int network_verify(struct install *i, struct err *e); /* between the firewalls and the first node */

/* --- leavers.c --- */

void leavers_find(struct install *i);
struct leavers leavers_noted(struct install *i);
struct leaver leaver_make(struct install *i, const struct node *n);
int leaver_note(struct install *i, const struct leaver *l, struct err *e);
const struct leaver *leaver_of(const struct install *i, struct str id); /* or NULL */
bool host_is_leaving(const struct install *i, const struct host *h);
bool host_takes_place_of(const struct host *h, const struct node *n); /* its name or address */
bool node_answers_manager(const struct install *i, struct str id);
bool node_answers_laptop(struct install *i, const struct node *n, struct str ca_pem);

/* --- keys.c --- */

/* Sets `l->key`. It may ask for a passphrase. Returns 1 if the key is open, 0 if it has yet to be
 * made, or -1. */
int login_key_choose(struct install *i, struct login *l, struct err *e);
int login_key_open(struct login *l, struct err *e); /* unless it is open */

/* --- plan.c, nodes.c, access.c: they add to `plan` --- */

int install_plan(struct install *i, struct err *e);
void plan_add(struct install *i, struct step step, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void plan_starts(struct install *i);
/* Firewalls, upgrades, and the new nodes that take no dead node's place. 1 if it has planned any of
 * the last two, else 0, or -1. */
int plan_nodes(struct install *i, struct err *e);
void plan_replacements(struct install *i); /* the other new nodes, and enough managers */
int plan_access(struct install *i, struct err *e);
/* For all of this machine's profiles of the data center: a step that points them at the manager if
 * their node is gone; and, without a word, the list of managers that they turn to. */
int profiles_mend(struct install *i, const struct step *step, struct err *e);
void profiles_learn_managers(struct install *i);
const char *context_name(struct install *i); /* NULL if there is no such Docker context */

/* --- upgrade_at_once.c --- */

bool hosts_are_too_old(const struct install *i); /* one has a node before 0.8.0 */
bool hosts_are_torn(
	const struct install *i); /* and another this release, so neither may have a quorum */
void plan_upgrade_at_once(struct install *i);

/* --- recovery.c, removal.c, restore.c --- */

bool leavers_were_majority(const struct install *i);
int plan_recovery(struct install *i, struct err *e);
bool leaver_is_dead(const struct leaver *l);
int system_images_load(struct install *i, const struct step *step, struct err *e);
/* Before plan_dead_nodes(). 1 if the nodes that run cannot save everything, else 0, or -1. */
int removals_foresee(struct install *i, struct err *e);
int plan_dead_nodes(struct install *i, struct err *e);
int plan_living_nodes(struct install *i, bool nodes_change, struct err *e);
int leaver_remove(struct install *i, const struct leaver *l, const char *override, struct err *e);
int restore_check(struct install *i, struct err *e);
void plan_restored_data(struct install *i);

/* --- lost_objects.c --- */

int lost_objects_read(struct install *i, struct lost_objects *out, struct err *e);
void plan_lost_objects(struct install *i);

/* --- consent.c: pure --- */

struct removal_losses {
	const struct node_removed *removal; /* its forecast */
	const struct lost_objects *objects;
};
/* Names something that would fare worse than was announced. Empty if nothing would. */
struct str losses_excess(struct arena *a, struct removal_losses announced,
                         struct removal_losses now);
/* The weakest flag of `triton node remove` that carries out what was announced, or NULL. */
const char *losses_override(struct removal_losses announced, struct removal_losses now,
                            bool may_force);

/* --- safeguards.c --- */

int safeguards_check_flags(struct install *i, struct err *e);
int plan_safeguards(struct install *i, struct err *e);
const char *backup_key_path(struct install *i);
/* As host_call(), with the backups' key and this machine's credentials for S3. The call's first
 * argument is the destination. EACCES: the key is wrong. */
int host_call_with_key(struct install *i, struct host *h, const char *const *call,
                       struct str *output, struct err *e);

/* --- groups.c --- */

/* Whether a worker could become a manager without taking the keys into another group. */
bool host_is_in_managers_group(const struct install *i, const struct host *h);
void plan_dedicated_managers(struct install *i);

/* --- tenants.c --- */

int tenants_check_flags(struct install *i, struct err *e);
bool install_is_for_tenants(const struct install *i); /* by the flag, or since an earlier run */
void checks_pool(struct install *i);
int plan_tenants(struct install *i, struct err *e);

/* --- dns.c --- */

int dns_check_flags(struct install *i, struct err *e);
struct strs domains_known(struct install *i); /* that of --domain first; one may come twice */
void checks_dns(struct install *i); /* sets dns.name, once it is known who is to be a worker */
bool host_gets_dns(const struct install *i, const struct host *h); /* in this run */
void plan_dns(struct install *i);                                  /* after the door's steps */
struct str dns_name_now(const struct install *i);                  /* that the data center serves */
int dns_await(struct install *i, struct err *e);      /* until the managers answer, or for 10 s */
struct strs dns_delegation(struct install *i);        /* the NS records and their addresses */
struct strs dns_former_delegation(struct install *i); /* those that are to be deleted */
struct str dns_name_of_leaver(const struct install *i, const struct leaver *l); /* in its records */

/* --- public_address.c --- */

struct str host_public_ip(struct install *i, const struct host *h);
struct str host_names(struct install *i, const struct host *h); /* what its --hosts should be */
void plan_public_addresses(struct install *i);                  /* of the nodes that run */
int public_address_label(struct install *i, const struct host *h, struct err *e); /* of a node */

/* --- cpus.c: pure --- */

bool door_loses_its_cpu(const struct install *i); /* no manager that stays can run its image */
bool door_runs_on(const struct install *i, const struct host *h); /* by its CPU */
void checks_cpus(struct install *i); /* once it is known who is to be a worker */

/* --- door_image.c --- */

void plan_door_renewal(struct install *i);

/* --- ssh_labels.c --- */

/* Labels the nodes with how this run has reached them, for the remedies of the status. */
void ssh_labels_update(struct install *i);

/* --- end_state.c, summary.c --- */

struct patience { /* zeroed */
	int64_t least, until_ms, reported_ms;
};
/* Pauses between two looks, and shows progress. False once `left` has not fallen for two minutes.
 */
bool patience_wait(struct install *i, struct patience *p, int64_t left, const char *what);
void patience_renew(struct patience *p); /* after progress that `left` does not show */
/* Waits for the copies that the data center is making, and lists what is still wrong. */
int end_state_check(struct install *i, struct strs *unmet, struct err *e);
/* Fails if servers were lost, and what ran on them does not run again. */
int end_state_check_workloads(struct install *i, struct err *e);
bool workloads_have_problems(const struct install *i); /* services or containers */
void summary_print(struct install *i, struct strs unmet);
struct strs summary_old_records(struct install *i); /* the DNS records to delete */

#endif
