/* What the administrator's commands share: the connection (a node's root-only socket, or TLS as an operator), its errors as
 * one sentence, and commands made of verbs (`triton account add`). Blocks until the instance answers. */
#ifndef TOOL_ADMIN_H
#define TOOL_ADMIN_H

#include "base/arena.h"
#include "codec/field.h"
#include "http/client.h"
#include "tool/options.h"

#define ADMIN_RUN_DIR "/run/triton"
#define ADMIN_GOES_ON "\ntriton: interrupted; the data center finishes what it has begun\n"

struct admin {                                        /* zeroed */
	const char *run_dir, *as;                     /* after admin_choose(), exactly one is set */
	const char *act_as;                           /* the account as which `as` acts (tool/account/act_as.h) */
	const char *owner;                            /* --account of `triton fwrule` */
	bool        json;                             /* print what the instance said, unchanged */
	const char *key;                              /* --key FILE, where a command has it */
	bool        operator_, force;                 /* --operator, --force, likewise */
	bool        defaults;                         /* --default of `account limit` */
	bool        yes;                              /* --yes, likewise */
	const char *group;                            /* of `account add` and `invite` */
	const char *at, *port;                        /* of `network who` */
	bool        all;                              /* --all, likewise */
	bool        log;                              /* --log of `triton fwrule add` */
	bool        move_data;                        /* --move-data, likewise */
	struct { bool listed, replace; const char *to; } removed; /* of `volume list` and `undelete` */
	bool        dry_run;                          /* of `system update` and `node remove` */
	bool        give_up_objects;                  /* of `node remove` */
	bool        keep_old;                         /* of `datacenter rotate` */
	bool        if_down;                          /* of `volume restore` */
	bool        alone;                            /* of `volume move` */
	bool        worker, manager;                  /* of `node accept` */
	bool        has_turned;                       /* to another manager, with managers_leave() */
	bool        old;                              /* what the instance says may be; the user was told */
	struct { const char *swap, *cpus, *disk, *pids, *io_weight; } size; /* of a package, likewise */
	struct { const char *stopped, *from; } price; /* of a package */
	struct { const char *containers, *memory, *disk, *addresses, *storage, *objects; } limits; /* of an account */
	struct { const char *uses, *expires; } invitation;
	struct { const char *domain, *address, *email, *acme, *acme_ca, *acme_eab, *connections, *proxies, *dns; } door;
	const char *tail;                             /* of `door log` */
	bool        follow;                           /* likewise */
	struct { const char *name, *after, *every; bool heartbeat; } alert;
	int         refusal;                          /* the status of the last request that was refused */
	struct str  answer;                           /* of the last request of tool/request.h */
	struct str  headers;                          /* lines for each request */
	struct arena arena;                           /* until the process ends */
	struct http_client http;
	struct tls_identity *identity;
};

#define ADMIN_INIT ((struct admin){ 0 })
#define AS_OPTION(type, as) \
	OPTION_VALUE(type, as, "as", 0, "LOGIN", "the account to use, of those that are set up here (default: the one that docker uses)")
#define ADMIN_TARGET_AT(type, run_dir, as) \
	AS_OPTION(type, as), \
	OPTION_VALUE(type, run_dir, "run-dir", 0, "DIR", "the instance: its --run-dir (default " ADMIN_RUN_DIR ")")
#define ADMIN_TARGET_OPTIONS(type) ADMIN_TARGET_AT(type, admin.run_dir, admin.as) /* for a struct with a member `admin` */
#define ACT_AS_OPTION(type, act_as) \
	OPTION_VALUE(type, act_as, "act-as", 0, "LOGIN", "for operators: work with this account's rights")
#define ADMIN_OPTIONS \
	ADMIN_TARGET_AT(admin, run_dir, as), \
	OPTION_SWITCH(admin, json, "json", 0, "print JSON")

struct admin_verb {
	const char *name;
	int         words;                            /* that must follow it */
	int       (*run)(struct admin *c, char **word, struct err *e);
	unsigned    flags;                            /* enum admin_flag */
};
enum admin_flag {
	ADMIN_OPTIONAL_WORD = 1,                      /* one word more may follow; NULL when absent */
	ADMIN_MORE_WORDS = 2,                         /* any number may follow; NULL ends them */
};

/* Read flags and words of argv, run the verb, print a failure. Returns the exit status: 0, 1, or 2 (wrong usage). The table
 * ends with name NULL. */
int admin_verbs(const char *command, const struct option *options, const struct admin_verb *verbs, int argc, char **argv);

/* Decides between the local socket and a profile of `triton setup`; connects to nothing. Every request calls it. */
int admin_choose(struct admin *c, struct err *e);

/* After admin_choose(), remotely: the account that the requests are about. */
static inline const char *admin_account(const struct admin *c)
{
	return c->act_as ? c->act_as : c->as;
}

/* After a request: the node that has answered, as DOCKER_HOST would name it. */
struct str admin_endpoint(struct admin *c);

/* Prints the error if `rc` is not 0, releases `c`, and returns the exit status. */
int admin_finish(struct admin *c, const char *command, int rc, const struct err *e);

/* Header lines for every request of this process on the local socket. */
extern struct str admin_local_headers;

/* One request; the whole answer in `out` (lives in c->arena). `body` is JSON or empty. Errors: what the instance said
 * (code EIO), or that nothing answers (ECONNREFUSED). */
int admin_call(struct admin *c, const char *method, struct str target, struct str body, struct str *out, struct err *e);

/* The same up to the body, which the caller reads with http_body_read(&c->http, ...). */
int admin_open(struct admin *c, const char *method, struct str target, struct str body, struct err *e);

/* admin_open with a body of any size, streamed from a descriptor. */
int admin_upload(struct admin *c, const char *method, struct str target, const struct http_upload *body, struct err *e);

/* "/triton/v1/accounts/" + login, with what is not plain escaped. */
struct str admin_path(struct admin *c, const char *prefix, const char *word, const char *suffix);

/* A file of at most `max` bytes. "-" is the standard input. Errors name it. */
int admin_file(struct admin *c, const char *path, size_t max, struct str *out, struct err *e);

void admin_puts(struct str text);                     /* to stdout, with a newline at the end */
void admin_print_json(const struct field *f, const void *object);

#endif
