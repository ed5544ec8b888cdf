/* What every handler of the Docker API and CloudAPI works with: who is asking, the state's view, commands, the node.
 * One struct api for the process, shared by all request threads, read only after start but for what has its own lock. */
#ifndef DOCKER_API_H
#define DOCKER_API_H

#include "api/answers.h"
#include "api/auth/replay.h"
#include "http/pump.h"
#include "http/server.h"
#include "ipc/call.h"
#include "model/keys.h"
#include "model/op.h"
#include "model/billing/package.h"
#include "policy/policy.h"
#include "store/view.h"

#include <stdatomic.h>

struct api {
	struct view       *view;
	struct ipc_client *state, *node, *peer, *blob, *serve;
	struct pump       *pump;
	struct str         data_dir, node_id, datacenter, ca_pem, docker_endpoint, peer_endpoint;
	struct str         client_cas;                /* PEM to trust: ca_pem, during a rotation after the former CA */
	const struct sealer *sealer;                  /* model/service/secrets_key.h */
	int64_t            start_ns;
	int                manta_port;                /* 0: off */
	struct { struct str address, certificate; bool is_public; } portal; /* for links (web/certificate.h) */
	int                metrics_port;              /* likewise */
	int64_t            ca_expires, cert_expires;  /* wall seconds */
	struct answers     lists;                     /* of containers */
	struct replay     *replay;                    /* HTTP signatures that were seen */
	bool               worker;                    /* this node runs as one: it serves only its local socket and its containers */
	atomic_bool        alone;                     /* one node: what it has applied is the truth */
};

enum endpoint_flag {                                  /* of struct endpoint */
	PUBLIC = 1,                                   /* answers without a client certificate */
	ADMIN  = 2,                                   /* for root on the local socket, and for operators */
	STALE_OK = 4,                                 /* with ADMIN: also without a quorum, by the keys that this node knows */
};

struct principal {
	struct str login;
	struct str actor;                             /* login of the operator who acts as this account, and whose `key` it is; else empty */
	struct str chooser;                           /* login of the operator who has named this account, and keeps its own rights; else empty */
	struct str key;                               /* MD5 fingerprint of the key behind a client certificate */
	bool       operator_, local;                  /* local: root on the unix socket */
	bool       stale;                             /* local or STALE_OK: no quorum confirmed what this request reads */
	const struct account *account;                /* NULL on the local socket */
	struct str user, user_id;                     /* empty: the account itself (api/auth/access.h) */
	struct str session;                           /* key of a portal session's record, if that was the proof */
	struct policy_roles roles;                    /* the user's active ones */
	struct pairs pinned;                          /* container references that were authorized, and the ids that they meant then */
	struct { struct str project; int64_t number, term; bool as_account; } operation; /* whose driver asks (model/project/operation.h); else zeros */
	struct str access_key;                        /* id of an S3 key, if that was the proof */
	struct tag_uses { struct tag_use *v; size_t n; } tags_used; /* api/auth/revocation.h */
	struct strs bucket_rights;                    /* the same */
	struct str public_path;                       /* the same */
	struct str build_node;                        /* docker/builder/node.h */
};

struct containers { struct container *v; size_t n; };
struct networks { struct network *v; size_t n; };
struct volumes { struct volume *v; size_t n; };

struct image_view {                                   /* an image with its references */
	const struct image *image;
	struct strs tags, digests;                    /* "busybox:latest", "busybox@sha256:..." */
	const struct image_view *parent;              /* only for its history; NULL: none, or it is gone */
	int64_t     containers, shared_size;          /* shared_size: bytes of its layers that other images have too; -1: not counted */
};

static inline bool is_hex(struct str s)
{
	return s.n && str_is_hex(s, s.n);
}

static inline struct api *api_of(struct req *r)
{
	return r->listener->ctx;
}

static inline const struct principal *who(struct req *r)
{
	return r->principal;
}

/* A read transaction for this request. End it (view_end) before the answer: a client may take hours to read that, and as long as one is open
 * no page of the state that a change has replaced is used again. Errors: EIO. */
int api_view(struct req *r, struct view_txn *t, struct err *e);

/* Blocks until everything that was acknowledged anywhere before now can be read here. `ctx`: the struct api. EAGAIN: there is no leader. */
int api_fresh(void *ctx, struct arena *a, struct err *e);

/* Run a command as the caller and wait until this node's view has it, so that a client reads its own writes. `out` (may be
 * NULL) takes the command's result. Errors: the command's; EAGAIN while the state role restarts. */
int api_command(struct req *r, int cmd, const struct field *f, const void *in, const struct field *of, void *out, struct err *e);
/* The same for one that answers nothing or a struct removal: again, as long as that says that there is more. */
int api_command_steps(struct req *r, int cmd, const struct field *f, const void *in, struct err *e);

/* Ask the node role. `fds` (up to `nfds`) are handed over (copies); descriptors that come back go to `got` (room in
 * *ngot, count after). timeout_ms -1 waits for ever. */
int api_node(struct req *r, int op, const struct field *f, const void *in, const struct field *of, void *out,
	     const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms, struct err *e);

#define NODE_TIMEOUT_MS 30000                         /* of what takes as long as there are files */

/* The same of another node's role, where a container is (its record says): STR_NONE or this node's id is this one. EAGAIN:
 * that node cannot be reached now. */
int api_on(struct req *r, struct str node, int op, const struct field *f, const void *in, const struct field *of, void *out,
	   const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms, struct err *e); /* room for two: see remote_call.witness */

/* OP_SIZE, OP_VOLUME_SIZE: the number that comes by the descriptor. EIO when none comes. Blocks. */
int api_count(struct req *r, struct str node, int op, const struct field *f, const void *in, int64_t *bytes, struct err *e);

int64_t volume_bytes(struct req *r, const struct volume *v); /* -1: not known */

/* The same for a thread beside the request's, with an arena of its own. `c` is used up. */
int api_ask(struct req *r, struct arena *a, struct str node, struct ipc_call *c, struct err *e);

/* The caller's container by name, id or unique prefix of an id. ENOENT "No such container: x"; EINVAL when ambiguous. */
int container_find(struct req *r, struct view_txn *t, struct str ref, struct container *c, struct err *e);
/* ... named by the {id} of the path, with a transaction of its own. */
int container_of(struct req *r, struct container *c, struct err *e);

/* The caller's image by reference, id or prefix: familiar normalisation ("busybox" is "busybox:latest"). ENOENT. */
int image_find(struct req *r, struct view_txn *t, struct str ref, struct image *i, struct err *e);
/* Before an operation of this node on the image's layers: they are here when it returns 0. Blocks while they come from another node. */
int image_here(struct req *r, struct str id, struct err *e);
int image_there(struct req *r, struct str node, struct str id, struct err *e); /* the same for a node as in api_on() */
/* Records an event that changes nothing. A failure is no error of the request. */
void image_happened(struct req *r, struct str id, const char *action);
/* CMD_IMAGE_REMOVE or CMD_IMAGE_PRUNE, as often as it takes; what went is added to `out`. Blocks. */
int images_remove(struct req *r, int cmd, const struct field *f, const void *in, struct image_removed *out, struct err *e);
/* The references of an image of the caller. */
struct reference;
struct image_tags { struct image_tag *v; size_t n; };
/* The account's tags in the repository of `want`, or only the one that it names. */
int image_tags_of(struct req *r, struct view_txn *t, const struct reference *want, struct image_tags *out, struct err *e);
int image_refs(struct req *r, struct view_txn *t, struct str id, struct image_view *v, struct err *e);

/* ENOTSUP, naming `what`, while a node's build does not know what RECORDS_... `records` brought. Asked here and not of the leader, who may be
 * such a node, and would take it for something else. */
int records_need(struct req *r, int64_t records, const char *what, struct err *e);

/* Until its node has applied the change to a container's networks or links. Blocks. */
int network_change_wait(struct req *r, const struct container *before, struct err *e);

/* Wait until `done` (may be NULL) says so about the record, or the record is gone. Blocks. EPIPE: the client has gone. */
typedef bool record_done(const struct container *before, const struct container *now);
int record_wait(struct req *r, const struct container *before, record_done *done, struct err *e);

/* Something happened to it that Docker tells of and that changes nothing. Blocks; that it could not be told is no error of the request. */
void container_happened(struct req *r, struct str id, const char *action, const struct pairs *attributes);

/* What is discarded with a warning, as by Docker: ports where the network is the machine's, and what the kernel of that node has not. Blocks. */
void container_warnings(struct req *r, struct str node, const struct host_config *h, struct strs *warnings);

int64_t node_cpus(struct req *r, struct view_txn *t); /* of the node that was asked; 1 where that is not known yet */

/* Pause or unpause, and wait until it is. `commit`: for a commit on its node. EBUSY as CMD_CONTAINER_PAUSE. */
int container_freeze(struct req *r, const struct container *c, bool on, bool commit, struct err *e);
/* Waits until an unpause that its node has commanded takes effect, or another pause follows it. */
int container_await_thaw(struct req *r, const struct container *c, struct err *e);

/* Start it and wait until it runs or could not. Errors: why not. */
int container_run(struct req *r, const struct container *c, struct err *e);

/* An operation on images that is no stream to the client (OP_COMMIT, OP_LOGIN, OP_SEARCH...): *status is its last word, in the request's arena.
 * Blocks until it ends. EACCES: a registry refused the credentials. */
int image_job(struct req *r, int op, const struct pull_call *call, struct str *status, struct err *e);
int image_job_result(struct req *r, int progress, struct str *status, struct err *e); /* the end of one that was begun otherwise */
int image_job_with(struct req *r, struct str node, int op, const struct field *f, const void *in, struct str *status, struct err *e); /* OP_BUILD_COPY */

/* Answer with what a render function wrote. */
int reply_json(struct req *r, int status, struct buf *b, struct err *e);

/* Nodes that one answer speaks of, each read once; after view_end only those that were seen before. */
struct nodes_seen { struct node **v; size_t n; };
const struct node *node_seen(struct req *r, struct view_txn *t, struct nodes_seen *seen, struct str id); /* NULL: no such node */
bool node_is_lost(const struct node *n);              /* n may be NULL */

/* An event of this container since `revision`, or 0: *ev filled when found (1). */
int event_since(struct view_txn *t, struct arena *a, int64_t revision, struct str id, const char *action, struct event *ev, struct err *e);

/* Wait for a revision newer than `seen`, at most a second at a time. -1 (EPIPE) when the client has gone. */
int api_wait(struct req *r, int64_t seen, struct err *e);

/* --- operations ---------------------------------------------------------------------------------
 * What every API calls. They take the request for its arena and its caller only: they read no path,
 * query or body and write no reply. All block until the change has taken effect. */

struct create_request;
struct network_request;
struct users;

/* container_find with a transaction of its own. */
int named_container(struct req *r, struct str ref, struct container *c, struct err *e);
/* `name` and `platform` may be empty. ENOENT only when the image is missing. */
int api_container_create(struct req *r, struct str name, struct str platform, struct create_request *q, struct container *out, struct err *e);
/* Its first half: all checks, and the command's payload. Creates no container. */
int api_container_plan(struct req *r, struct str name, struct str platform, struct create_request *q, struct container_create *out, struct err *e);
/* EALREADY: it runs, and *c has been read again. */
int api_container_start(struct req *r, struct container *c, struct err *e);
int api_container_stop(struct req *r, const struct container *c, const struct container_stop *in, struct err *e);
int api_container_restart(struct req *r, const struct container *c, const struct container_stop *in, struct err *e);
int api_container_kill(struct req *r, const struct container *c, const struct container_kill *in, struct err *e);
int api_container_rename(struct req *r, const struct container *c, struct str name, struct err *e);
int api_container_update(struct req *r, const struct container *c, const struct host_config *host, struct strs *warnings, struct err *e);
/* EINVAL when its files need more than the package's disk. */
int api_container_resize(struct req *r, const struct container *c, const struct package *p, struct err *e);
/* Completes the configuration of an image that is made from `c`. */
void commit_config(struct arena *a, const struct container *c, struct container_config *config);
/* `call` has the reference, the message, and the base image with the new configuration. */
int api_container_commit(struct req *r, const struct container *c, struct pull_call *call, bool pause, struct str *id, struct err *e);
int remove_and_wait(struct req *r, const struct container *c, bool force, bool volumes, struct err *e);

int containers_read(struct req *r, struct view_txn *t, struct containers *all, struct err *e);
const struct network *network_pick(const struct networks *all, struct str ref, struct err *e);
int api_network_create(struct req *r, struct network_request *q, struct network *out, struct err *e);
int api_network_connect(struct req *r, const struct container *c, struct network_join *in, struct err *e);
int api_network_disconnect(struct req *r, const struct container *c, struct network_leave *in, struct err *e);

int holdings_read(struct req *r, struct view_txn *t, struct str login, struct limits *out, struct err *e);
/* The same for some of HOLDINGS_KINDS only, and without objects. */
int holdings_read_kinds(struct req *r, struct view_txn *t, struct str login, const char *kinds, struct limits *out, struct err *e);
/* Puts a container that names no network on the one that its account has chosen, if any. */
int default_network_apply(struct req *r, struct view_txn *t, struct create_request *q, struct err *e);

int volumes_read(struct req *r, struct view_txn *t, struct volumes *all, struct err *e);
int users_read(struct req *r, struct view_txn *t, struct users *users, struct err *e);
int api_volume_create(struct req *r, struct volume *in, struct volume *out, struct err *e);
int api_volume_find(struct req *r, struct str name, struct volume *v, struct err *e);

#endif
