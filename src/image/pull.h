/* The work of a pull process: pull, load, import, commit or push one thing, talking to the node (pullproto.h) and to the client (progress.h). Runs
 * unprivileged; has threads. Everything it reads is hostile. */
#ifndef IMAGE_PULL_H
#define IMAGE_PULL_H

#include "codec/inflate.h"
#include "image/host.h"
#include "image/manifest.h"
#include "image/progress.h"
#include "image/pullproto.h"
#include "image/reference.h"
#include "ipc/call.h"

#include <pthread.h>

#define LOAD_MAX_ENTRIES 20000
#define LOAD_MAX_BYTES   (1ll << 40)

struct registry_config;
struct registry;                                      /* image/registry.h */

struct pull {
	struct ipc_client *node;
	struct progress progress;
	struct pull_start start;
	int  blobs;                                   /* directory to write files into */
	int  input;                                   /* load, import; fetch writes to it */
	int  certs;                                   /* the directory certs.d; -1 */
	struct str ca_pem;                            /* the system's authorities */
	struct arena *arena;
	struct pull_puts puts;                        /* what came of it */
	struct strs keep;                             /* digests of files in `blobs` to keep */
	bool imported_disk;                           /* the input was a disk image, not an archive */
};

/* Everything, including telling the client. 0, or -1 with `e` when it failed (the client and the node know). */
int pull_run(struct pull *p, struct err *e);

/* The kinds. They fill puts and keep; lines that come after success are left in `*last`. */
struct last_lines { struct strs status, stream; };
int pull_image(struct pull *p, struct last_lines *last, struct err *e);
int pull_load(struct pull *p, struct last_lines *last, struct err *e);
int pull_import(struct pull *p, struct last_lines *last, struct err *e);
int pull_commit(struct pull *p, struct last_lines *last, struct err *e);
int pull_push(struct pull *p, struct last_lines *last, struct err *e);
int pull_search(struct pull *p, struct last_lines *last, struct err *e);
int pull_describe(struct pull *p, struct last_lines *last, struct err *e);
int pull_webhook(struct pull *p, struct last_lines *last, struct err *e); /* as OP_ALERT_POST */
int pull_fetch(struct pull *p, struct last_lines *last, struct err *e); /* call.ref: a URL, call.message: the file's name; an archive to `input` */
int pull_login(struct pull *p, struct last_lines *last, struct err *e);

/* pull_manifest.c */
struct fetched_manifest { struct str digest, body; struct manifest manifest; };
/* The digest that the registry gives this account for `what`. "": it gives none, or the node has nothing that this could save. */
int pull_manifest_vouch(struct pull *p, struct registry *r, struct str what, struct str *digest, struct err *e);
/* The node's copy of `vouched`, which is such a digest or an entry of an index that the account got; or else the registry's `what`. */
int pull_manifest(struct pull *p, struct registry *r, struct str what, struct str vouched, struct fetched_manifest *out, struct err *e);

/* import_disk.c */
bool import_is_disk(struct str head);                 /* also if it is compressed by gzip or zstd */
/* Spools `head` and all of `rest`, since tar wants the size first. Returns an unlinked file, positioned at the archive. */
int import_disk_archive(struct pull *p, struct str head, struct source rest, struct err *e);

/* Shared pieces. */
/* Runs `fn` for call.ref at each of its mirrors and then at its registry, until it succeeds. */
typedef int pull_read_fn(struct pull *p, struct registry *r, const struct reference *ref, struct last_lines *last, struct err *e);
int pull_read(struct pull *p, pull_read_fn *fn, struct last_lines *last, struct err *e);
int pull_config(struct pull *p, struct registry *r, const struct descriptor *d, struct image *img, struct err *e); /* read and keep it */
int pull_configure(struct pull *p, struct registry_config *c, struct err *e); /* adds the node's settings and certificates for c->ref */
int pull_open_blob(struct pull *p, struct str digest, struct err *e);         /* one that the node lends to this operation; returns a descriptor */
/* Returns a descriptor at the start of the downloaded file. *mtime_ns is its Last-Modified, or 0. */
int pull_download(struct pull *p, struct str url, int64_t *size, int64_t *mtime_ns, struct err *e);
/* A layer that the node unpacks while it is written to `to`. EPIPE there: the unpacker has enough, and layer_stream_end tells why. */
struct layer_stream {
	int    to;
	struct pull *p;                               /* the rest is private */
	bool   plain;
	int    from, rc;
	pthread_t thread;
	struct arena arena;
	struct layer_reply reply;
	struct err err;
};
int layer_stream_begin(struct layer_stream *s, struct pull *p, bool plain, struct err *e); /* plain: it comes uncompressed */
int layer_stream_end(struct layer_stream *s, struct layer_reply *out, struct err *e); /* blocks; closes `to` */

/* The input, decompressed if it is of `kind`, becomes a layer while it comes, and is kept as blobs/<hex>. `ours`: a child of the node writes it, so it must be
 * whole, and one of no entries is no layer: out->have stays false. Blocks. */
int pull_layer(struct pull *p, enum inflate_kind kind, bool ours, struct layer_reply *out, struct err *e);
int pull_ask_layer(struct pull *p, struct arena *a, struct str diff_id, struct layer_reply *out, struct err *e);
int pull_unpack(struct pull *p, struct arena *a, const char *file, struct str diff_id, struct str blob, struct layer_reply *out,
                struct err *e);
void pull_add(struct pull *p, const struct image *img, struct strs refs);
int pull_hand_over(struct pull *p, bool more, struct err *e);      /* puts and keep to the node, which has them then. `more`: comes */
int pull_keep_bytes(struct pull *p, struct str bytes, struct str digest, struct err *e); /* write blobs/<hex> and keep it */
void image_spread_sizes(struct image *img, const int64_t *sizes);  /* per layer, into history and the sum */

#endif
