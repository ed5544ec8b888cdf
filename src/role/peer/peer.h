/* The peer role: links to the other nodes. It lets machines join, carries the state roles' messages, and the operations of
 * containers on other nodes. Both sides of a connection show the certificate of a node, and each knows the other's key
 * from the replicated record: the authority alone makes nobody a member. Threads; never forks. */
#ifndef ROLE_PEER_PEER_H
#define ROLE_PEER_PEER_H

#include "codec/crypto/x509.h"
#include "http/client.h"
#include "http/pump.h"
#include "http/resolve.h"
#include "http/server.h"
#include "http/tls.h"
#include "ipc/call.h"
#include "model/op.h"
#include "model/node/waiting.h"
#include "store/view.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

#define LINEAGE_HEADER "Triton-Lineage"              /* on every request and response; absent: empty */
#define REMOVED_HEADER "Triton-Removed"              /* on a rejection: the caller has no record */
#define RECORDS_HEADER "Triton-Records"              /* on every request and response since 0.9.0: base/version.h */
#define MET_MAX        1024

struct member {                                       /* a node as we know it, or as it showed itself */
	struct str id, address;
	int64_t    server;
	bool       leaving;                           /* it was removed: only its links count, until the log does without it */
	struct str key;                               /* as in its record; "": we have none */
	bool       worker;                            /* by its record, which may be old */
	bool       certified;                         /* it has called with a certificate of our CA, or of a later one */
};

/* A node that is somewhere else than its record says. */
struct moved { char id[128], from[128], to[128]; };

struct peer {
	struct view         *view;
	struct ipc_client   *state, *node, *api, *blob, *serve;
	struct pump         *pump;
	struct tls_identity *tls;
	struct str           ca_pem, node_id, address;
	_Atomic int64_t      server;                  /* see peer_own_server */
	struct str           seed;                    /* --join: a node that knows where the others are; may be empty */
	struct str           lineage;                 /* cluster/lineage.h */
	bool                 worker;                  /* by this node's certificate */
	bool                 yields;                  /* to a diverged lineage, too */
	sem_t                joins;
	pthread_mutex_t      lock;
	struct member        met[MET_MAX];            /* who came while our state was behind and did not know them; text below */
	char                 met_text[MET_MAX][2][128];
	size_t               met_n;
	struct moved         moved[MET_MAX];          /* a ring */
	size_t               moved_n;
	struct waiting_table waiting;
	struct resolver_files names;
	atomic_bool          current;                 /* our state is that of the leader: who has no record is no member */
};

/* Connect to that member and switch to `path`'s stream. Blocks, seconds. The connection is the caller's; `ahead` is in `a`. */
struct conn *peer_dial(struct peer *p, struct arena *a, const struct member *m, const char *path, struct str *ahead, struct err *e);

/* A request to that member, up to the head of its response, whatever its lineage. The caller releases `c`, also after a failure. */
int peer_request(struct peer *p, struct arena *a, const struct member *m, const char *path, struct http_client *c, struct http_head *head, struct err *e);
/* Whether `c` reached the node that m->id names, by the key in its record. If so, it is dialled at m->address from now on. */
bool peer_found(struct peer *p, struct arena *a, const struct member *m, const struct conn *c);
bool peer_has_key(struct arena *a, const struct conn *c, const struct member *m); /* or we know of none */
int64_t peer_own_server(struct peer *p, struct arena *a); /* this node's id in the log; 0: the state role is down. Blocks */

/* role/peer/discovery.c */
void *peer_discover(void *peer);                      /* a thread that never ends */
int peer_list(struct req *r, struct err *e);          /* POST /peers */
/* Fails unless the lineages are equal. If theirs replaces ours and its source is `trusted`, this node rejoins. */
int peer_check_lineage(struct peer *p, struct str theirs, bool trusted, struct err *e);

/* A manager has rejected this node as one that has no record. */
void peer_told_removed(struct peer *p);

/* role/peer/credentials.c */
int  peer_credentials_init(struct peer *p, struct str cert_pem, struct err *e);
void peer_credentials_renew(struct peer *p);          /* if this node's role or the CA has changed, or its certificate is old. Blocks, seconds */
bool peer_has_worker_certificate(const struct member *m, const struct conn *c);
bool peer_asker_is_worker(const struct req *r);       /* by its record or by its certificate */
/* Is it believed about the log and its lineage? While our state is behind, only its certificate counts. */
bool peer_is_manager(const struct peer *p, const struct member *m, const struct conn *c);

/* role/peer/release.c. Fails for a node before 0.8.0. `said`: its RECORDS_HEADER, or empty */
int peer_check_release(struct peer *p, struct arena *a, struct str id, struct str said, struct err *e);

/* role/peer/authority.c */
int  peer_authority_init(const struct peer *p, struct str cert_pem, struct err *e);
struct str peer_authority_header(void);               /* for each request; may be empty */
bool peer_is_certified(struct req *r, const struct x509 *cert); /* by our CA, or by a later one */
bool peer_own_ca_is_former(struct view_txn *t);
bool peer_is_behind(struct view_txn *t, struct str id); /* that node has not followed the last rotation */
struct tls_trust peer_trust(struct peer *p, const struct member *m);

/* role/peer/waiting.c */
int peer_must_wait(struct req *r, const struct node *n, struct err *e); /* a machine without a token. 1: not accepted yet */
struct str peer_waiting_report(struct peer *p, struct arena *a);        /* the encoded reply to OP_WAITING */

int peer_probe(struct req *r, struct err *e);         /* POST /probe, role/peer/probe.c */

/* role/peer/seeding.c. `request`: the body of an OP_SAVE. Blocks, seconds; then EBUSY */
int  peer_seeding_begin(struct str request, struct err *e);
void peer_seeding_end(struct str request);

/* role/peer/share.c */
int peer_share_dial(struct peer *p, struct arena *a, const struct member *home, struct str call, struct err *e); /* returns a socket */
int peer_share(struct req *r, struct err *e);         /* POST /share */

/* By node id, or by server id where id is empty. ENOENT. In `a`. */
int member_find(struct peer *p, struct arena *a, struct str id, int64_t server, struct member *out, struct err *e);

/* All nodes that have a record; in `a`. */
int members_list(struct peer *p, struct arena *a, struct member **v, size_t *n, struct err *e);

/* An OP_REMOTE of the api role: takes the message's descriptors; answers from a thread of its own. */
void peer_remote(struct peer *p, struct ipc_client *from, struct ipc_msg *m);
/* An OP_FETCH of the node role: the image, from any other node that has it. */
void peer_fetch(struct peer *p, struct ipc_msg *m);
/* An OP_BUCKET_SESSION of the api role. */
void peer_bucket(struct peer *p, struct ipc_msg *m);
/* An OP_DOOR_CONNECT of the api role. */
void peer_door_connect(struct peer *p, struct ipc_msg *m);
/* May that worker ask this of our node? EPERM; EAGAIN while we have not the revision `seen`, which it may have. */
int peer_permits(struct peer *p, struct str worker, int64_t op, struct str body, int64_t seen, struct err *e);
/* POST /call: the other side of it. */
int peer_call(struct req *r, struct err *e);

/* Run `fn` on a thread that nobody waits for. -1: there is none; `arg` is still the caller's. */
int peer_thread(void *(*fn)(void *arg), void *arg, struct err *e);

int role_peer(int argc, char **argv);

#endif
