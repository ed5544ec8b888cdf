/* What the files of `triton serve` share. Private to role/. One thread. */
#ifndef ROLE_SERVE_PARTS_H
#define ROLE_SERVE_PARTS_H

#include "ipc/op.h"
#include "serve/datadir.h"
#include "serve/options.h"
#include "serve/servelog.h"

enum { R_STATE, R_NODE, R_API, R_PEER, R_SCHEDULER, R_DNS, R_BLOB, R_COUNT };

#define STATE_UID_OFFSET 2                            /* from --uid-base */
#define JOINED_MAX       16

struct serve;

struct joined { struct str key; int64_t at_ms; char text[65], worker[33]; }; /* worker: its id, if it is one */

struct child {
	struct serve     *serve;
	int               which;
	pid_t             pid;                        /* 0: not running */
	struct loop_watch ended;                      /* its pidfd */
	struct ipc_chan  *control;
	struct loop_timer again;
	int64_t           started_ms, pause_ms;
	int               restarts;
	uint64_t          database;                   /* inode of the one that it reads; 0: not known yet */
	unsigned          given;                      /* roles that it got a channel to since it was `asked` for its partners */
	bool              ready, was_ready, asked;
	bool              may_stay;                   /* it was sent OP_STOP: OP_READY says that it outlives serve */
};

struct serve {
	struct loop          loop;
	struct arena         arena;
	struct serve_options o;
	struct datadir       data;
	struct servelog       log;
	struct loop_watch    signals, log_watch;
	struct loop_timer    stop_timer, address_timer, roles_timer, notify_timer;
	struct loop_watch    images_watch;            /* the pidfd of the process that follows this release's images */
	char                 address[264];            /* that other nodes reach this one by, as the roles know it */
	int64_t              certify_ms;              /* not before are certificates made anew */
	bool                 uncertified;             /* they could not be made, perhaps for this machine's address */
	struct child         children[R_COUNT];
	int                  run, docker, cloudapi, manta, metrics, peer, unix_socket;
	int                  heartbeats;              /* UDP, at the address of `peer` */
	int                  dns_tcp, dns_udp;        /* --dns */
	int                  dns_term;                /* DNS_TERM_FILE */
	struct joined        joined[JOINED_MAX];      /* machines that may be given credentials; a ring */
	size_t               joined_n;
	struct str           seed;                    /* --join on a member, resolved: where its peer role asks for the others */
	struct str           rejoin;                  /* the lineage to take once all roles have ended */
	bool                 stopping, announced;
	int                  stop_step;
};

#define SERVE_INIT { .run = -1, .docker = -1, .cloudapi = -1, .manta = -1, .metrics = -1, .peer = -1, .unix_socket = -1, .heartbeats = -1, .dns_tcp = -1, .dns_udp = -1 }
#define SERVE_OF(p, member) ((struct serve *)((char *)(p) - offsetof(struct serve, member)))

int  serve_listen(struct serve *s, struct err *e);    /* on all TCP and UDP ports */
void serve_home_find(struct serve *s);                /* sets o.home */
void serve_announce(struct serve *s);                 /* says where it serves: once, when the roles that clients need were ready */
void serve_announce_cloudapi(struct serve *s);        /* its URL, with the CA's fingerprint; `triton init` reads that line */
int  serve_certify(struct serve *s);                  /* logs a failure, and tries again later */
void serve_users_again(struct serve *s);              /* restarts the roles that have the address or a certificate */

/* serve/credentials.c */
int  serve_joined(struct ipc_req *r, void *in, struct err *e);            /* OP_JOINED */
int  serve_credentials_issue(struct ipc_req *r, void *in, struct err *e); /* OP_CA_SEAL */
int  serve_credentials_take(struct ipc_req *r, void *in, struct err *e);  /* OP_CREDENTIALS */

/* serve/audit.c */
int  serve_audit_file(struct ipc_req *r, void *in, struct err *e); /* OP_AUDIT_FILE */

/* serve/rotation.c */
int  serve_authority_make(struct ipc_req *r, void *in, struct err *e);    /* OP_AUTHORITY_MAKE */
int  serve_authority_take(struct ipc_req *r, void *in, struct err *e);    /* OP_AUTHORITY_TAKE */
int  serve_authority_changed(struct serve *s, struct err *e);             /* derives the certificates, and restarts their users */

/* serve/roles.c */
void serve_roles_start(struct serve *s);              /* and again whenever one ends */
void serve_roles_stop(struct serve *s);               /* one after the other; then the loop ends */

/* serve/dns.c */
int  serve_dns_check(const struct serve *s, struct err *e); /* the DNS flags, against the zone as it is known now */
int  serve_dns_listen(struct serve *s, struct err *e);
void serve_dns_announce(const struct serve *s);
void serve_dns_begin_term(struct serve *s);           /* without the file, the dns role ends with serve */
void serve_dns_end_term(struct serve *s);             /* no dns role is to stay behind */

/* serve/services.c */
int  serve_apis_listen(struct serve *s, struct err *e); /* Docker, CloudAPI, Manta and metrics; a worker has none */
void serve_apis_close(struct serve *s);
struct str serve_listeners(const struct serve *s, struct arena *a); /* as model/node/listeners.h parses them */
void serve_listeners_store(const struct serve *s);    /* in the run directory, for `triton check` */
struct str serve_listeners_load(struct arena *a, const char *run_dir); /* empty if they are not known */

/* serve/mount_namespace.c; before any role is started */
void serve_mount_namespace_warn(void);

/* serve/cloudapi_port.c */
int  serve_cloudapi_listen(struct serve *s, struct err *e); /* as listen_tcp() */
int  serve_cloudapi_move(struct ipc_req *r, void *in, struct err *e); /* OP_CLOUDAPI_PORT */

/* serve/notify.c */
void serve_notify_ready(void);                        /* to systemd, if it has started serve */
void serve_notify_begin(struct serve *s);             /* also does so if serve_announce() takes too long */

/* serve/images.c */
void serve_images_follow(struct serve *s);            /* once the API answers */

/* serve/kernel_log.c */
void serve_kernel_log_begin(struct serve *s);

/* serve/tuning.c */
void serve_tuning_begin(struct serve *s);             /* before containers start */
/* After the roles have ended. While containers run on, the settings stay for the next serve. */
void serve_tuning_end(struct serve *s);

/* serve/rejoin.c */
int  rejoin_begin(struct ipc_req *r, void *in, struct err *e); /* OP_REJOIN */
bool rejoin_finish(struct serve *s);                  /* false: no role may start yet */
bool rejoin_is_forced(const struct serve *s);         /* by `triton recover --rejoin` */

#endif
