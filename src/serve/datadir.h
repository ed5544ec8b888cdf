/* The data directory of a node and what its first start puts there: directories with tight modes, the data center's
 * certificate authority, this node's identity, the server certificate. Used by `serve` only, before any role runs.
 * Errors name the path. Blocks on the disk; every file is synced before it counts.
 *
 *   <data>/lock                 held by serve: one instance for a directory
 *   <data>/node                 node id, one line
 *   <data>/ca/{key,cert}.pem    the authority; the key is root's alone, and decides after a rotation (codec/crypto/ca_bundle.h)
 *   <data>/ca/former.pem        during a rotation (model/node/authority.h)
 *   <data>/tls/{key,cert}.pem   what the Docker API and CloudAPI present
 *   <data>/peer/{key,cert}.pem  what this node shows to the other nodes, who know its key
 *   <data>/joined               "SERVER DATACENTER SUFFIX", when another node took this one in
 *   <data>/address              serve/address.h
 *   <data>/worker               (empty) this node is a worker: it has neither ca/key.pem nor tls/
 *   <data>/state/               raft log and LMDB; belongs to the state role
 *   <data>/blobs/sha256, staging, certs.d, fs/{layers,containers,volumes,trash}, containers */
#ifndef ROLE_DATADIR_H
#define ROLE_DATADIR_H

#include "base/arena.h"
#include "base/err.h"
#include "codec/crypto/privkey.h"

struct datadir {
	int         fd;                               /* the directory itself */
	int         lock;
	int         state;                            /* its state/ */
	struct str  lineage;                          /* of the log (cluster/lineage.h) */
	bool        fresh;                            /* nothing was there before */
	bool        worker;
	struct str  path;                             /* absolute */
	struct str  node_id;                          /* 32 hex digits */
	struct privkey node_key;                      /* secret */
	struct str  node_key_hash;                    /* SHA-256 of its public half, 64 hex digits */
	struct str  joined;                           /* the file; "": this node made its data center */
	int64_t     server;                           /* of that file: what others call this node in the log */
	struct str  datacenter, suffix;               /* of that file */
	struct str  ca_pem;
	struct str  ca_fingerprint;                   /* "sha256:..." of the CA certificate's DER */
};

struct datadir_owner {                                /* of the state role's part; all else is root's */
	unsigned state_uid;
	unsigned state_uid_offset;                    /* state_uid - this = --uid-base */
};

/* Open, or make on first use: everything but certificates. Errors: EBUSY when another instance holds the lock. */
int datadir_open(struct arena *a, const char *path, struct datadir_owner owner, struct datadir *d, struct err *e);

/* Load the authority, which a fresh directory that did not join gets here, and make this node's certificates where they are missing or
 * half of their time is over. `hosts` are the names and addresses of the server certificate (made anew when the list changed). Called
 * again when they change. */
int datadir_certificates(struct arena *a, struct datadir *d, struct str datacenter, struct strs hosts, struct err *e);

/* Do they last for a while, by the clock as it is now? That may have been set since they were made, and serve may run for years. False: the call
 * above makes better ones. */
bool datadir_certified(struct arena *a, const struct datadir *d);

/* What a fresh directory gets from the data center that it joins. */
struct datadir_adopted {
	struct str ca_pem, ca_key;                    /* PEM; the caller wipes the key */
	struct str certificate;                       /* PEM; a worker gets it in place of the key */
	struct str datacenter, suffix;
	int64_t    server;
};
int datadir_adopt(struct arena *a, struct datadir *d, const struct datadir_adopted *in, struct err *e);

/* Write `joined`: from then on this node never founds a data center, even with an empty log. */
int datadir_set_joined(struct arena *a, struct datadir *d, int64_t server, struct str datacenter, struct str suffix, struct err *e);

/* The authority's private key, for the owner of `point` only (codec/crypto/seal.h). */
int datadir_seal_authority(struct arena *a, struct datadir *d, struct str point, struct str *sealed, struct err *e);

/* A certificate for the worker `id` that owns `point`, followed by the CA's; PEM. */
int datadir_certify_worker(struct arena *a, struct datadir *d, struct str id, struct str point, struct str *pem, struct err *e);

/* mkdir -p with `mode` for what is made. Returns a descriptor of the last one. */
int datadir_make(const char *path, int mode, struct err *e);

/* --- worker_files.c --- */

/* Installs or renews the certificate, which the CA's follow. EPROTO unless it is a worker's, for
 * this node, and of the CA `ca_pem` or a successor. */
int worker_files_enter(struct arena *a, struct datadir *d, struct str certificates,
                       struct str ca_pem, struct err *e);

/* Takes the CA's certificate from this node's chain, and wipes the keys that a manager has. */
int worker_files_open(struct arena *a, struct datadir *d, struct err *e);

int worker_files_leave(struct datadir *d, struct err *e); /* removes only the marker */

#endif
