/* What the files of `triton install` share. The command first looks at the hosts (survey.c), checks
 * them (checks.c, network.c), and makes a list of the steps that are missing (nodes.c, access.c).
 * Only those steps change anything, so a second run finds nothing to do. Everything blocks. */
#ifndef TOOL_INSTALL_INSTALL_H
#define TOOL_INSTALL_INSTALL_H

#include "codec/json.h"
#include "model/admin.h"
#include "model/door.h"
#include "os/subprocess.h"
#include "tool/install/remote.h"
#include "tool/setup.h"

#include <stdio.h>
#include <stdlib.h>

#define INSTALL_STAGE    "/usr/local/lib/triton-install" /* STAGE in host.sh */
#define INSTALL_MANAGERS 3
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
	bool runs_this, has_this; /* very program: as its node; installed */
	bool staged;              /* INSTALL_STAGE is there, and must be removed */
	int64_t clock_ahead_s;    /* of this machine's */
	struct str ca;            /* the fingerprint of its data center */
	struct strs addresses;    /* of a fresh one: its IPv4 addresses */
	struct str peer_ip;       /* where the other nodes reach it; empty while it is alone */
	int64_t peer_port;
};

/* All zero until a manager runs. */
struct datacenter {
	struct status status;
	struct node_details nodes;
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

struct install;

struct step {
	struct str text;
	int (*run)(struct install *i, const struct step *step, struct err *e);
	struct host *host;   /* or NULL */
	struct login *login; /* or NULL */
};

struct install {
	struct arena *a;
	struct install_flags {
		const char *key, *domain, *account, *operator_, *from;
		bool yes, json;
	} flags;
	FILE *out;          /* for people */
	struct str release; /* of this program: release_name() */
	LIST_OF(struct host) hosts;
	struct host *manager; /* a running one, through which the data center is administered */
	struct datacenter dc;
	struct login operator_, ordinary;
	LIST_OF(struct step) plan;
	bool firewalls_are_open; /* the plan has got that far */
	struct strs failures, warnings, done;
};

#define EACH_HOST(h, i) \
	for (struct host * (h) = (i)->hosts.v; (h) < (i)->hosts.v + (i)->hosts.n; (h)++)

static inline struct str host_fact(const struct host *h, const char *name)
{
	return pairs_value(&h->facts, name);
}

/* --- host.c --- */

/* Calls a function of host.sh. `output` may be NULL. Errors name the host. */
int host_call(struct install *i, struct host *h, const char *const *words, struct str *output,
              struct err *e);
/* Sends what the host needs of this release to INSTALL_STAGE, unless it is there. */
int host_stage(struct install *i, struct host *h, struct err *e);
int host_stage_images(struct install *i, struct host *h, struct err *e);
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
int survey_datacenter(struct install *i, struct err *e);
const struct node *survey_node(const struct install *i, const struct host *h); /* or NULL */
bool survey_is_named(const struct install *i, const struct node *n);
size_t survey_count(const struct install *i, enum host_state state);

/* --- checks.c, network.c: what they find goes to `failures` and `warnings` --- */

void install_fail(struct install *i, const struct host *h, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void install_warn(struct install *i, const struct host *h, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
int failures_print(struct install *i, struct err *e); /* fails if there are any */
void checks_door_ports(struct install *i);            /* once it is known who is to be a worker */
void checks_membership(struct install *i);
void checks_machines(struct install *i);
void checks_run(struct install *i, struct host *h, const char *join); /* `triton check` */
void network_choose(struct install *i);                               /* sets each host's peer_ip */
int network_verify(struct install *i, struct err *e); /* between the firewalls and the first node */
bool address_is_private(struct str text);

/* --- keys.c --- */

/* Sets `l->key`. It may ask for a passphrase. Returns 1 if the key is open, 0 if it has yet to be
 * made, or -1. */
int login_key_choose(struct install *i, struct login *l, struct err *e);
int login_key_open(struct login *l, struct err *e); /* unless it is open */

/* --- nodes.c, access.c: they add to `plan` --- */

void plan_add(struct install *i, struct step step, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void plan_starts(struct install *i);
int plan_nodes(struct install *i, struct err *e);
int plan_access(struct install *i, struct err *e);
const char *context_name(struct install *i); /* NULL if there is no such Docker context */

/* --- summary.c --- */

void summary_print(struct install *i);

#endif
