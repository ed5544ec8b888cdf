/* A volume served from its home node: the kernel's FUSE requests (protocol 7.38), forwarded over
 * one stream. Each mount has a client process on the container's node and a server on the home.
 *
 * The client remembers names and sends a path with every request. The server remembers only open
 * files and locks, so those are all that a broken stream loses. No request is ever sent twice.
 *
 *   request   struct share_frame, the FUSE request, two NUL-terminated paths: of its node and of
 *             the second node of a rename or link. A path that is not known is empty
 *   reply     the FUSE reply; for a rename with a struct share_renamed
 *   hint      follows some replies: a reply with unique 0, a struct share_hint and a file's bytes.
 *             It answers what the kernel is about to ask, which saves round trips
 *   recall    at any time: a reply with unique 0 and a struct share_recall, which is shorter than a
 *             hint. The client writes the file's pages back, drops them, and returns the struct in
 *             a request FUSE_NOTIFY_REPLY. Older clients ignore it
 *
 * A frame of size 0 and an empty reply with unique 0 are heartbeats. Each side begins with one, the
 * client first. Both outlive upgrades, so this format is fixed.
 *
 * A session can be handed over to another server, on any node that has a copy of the files:
 *
 *   SHARE_PAUSE     the error of a heartbeat. The client stops taking requests from its kernel
 *   SHARE_PAUSED    its last request, with a random ticket. After the reply only those that wait
 *                   for a lock are unanswered. The server saves a checkpoint and ends
 *   SHARE_HELLO     the first request of each stream, with that ticket or 0. The server restores
 *                   the checkpoint and sends a struct share_welcome; an older one says ENOSYS
 *   SHARE_RESOLVE   file handles (or 0), each with a path: a struct share_identity for each
 *   SHARE_PROCEED   has no reply. The server waits for the end of the grace period, in which the
 *                   volume's other sessions get their locks back (node/volume/share_handover.c) */
#ifndef VOLUME_SHARE_H
#define VOLUME_SHARE_H

#include "base/err.h"
#include "base/map.h"
#include "os/openers.h"
#include "volume/share/stream.h"

#include <limits.h>
#include <linux/fuse.h>
#include <stdlib.h>

#define SHARE_IO_MAX      (1 << 20)
#define SHARE_MESSAGE_MAX (SHARE_IO_MAX + 4096)
#define SHARE_FRAME_MAX   (SHARE_MESSAGE_MAX + 2 * PATH_MAX)
#define SHARE_HINT_MAX    (32 << 10) /* bytes of a file */
#define SHARE_REVIEW_MS   3000       /* between checks that a session is still allowed */
#define SHARE_BEAT_MS     2000
#define SHARE_SILENCE_MS  15000     /* then the client gives up; the server waits twice as long */
#define SHARE_APPENDED    1         /* in fuse_write_out.padding: the server chose the offset */
#define SHARE_STREAMING   2         /* there: later writes need not wait for their replies */
#define SHARE_STREAM_MIN  (1 << 20) /* bytes written in sequence before that */
#define SHARE_BEHIND_MAX  64        /* such writes in flight */
#define SHARE_PAUSE_MS    5000   /* of silence from a client that is to pause: its session ends */
#define SHARE_DOWNTIME_MS 600000 /* that a client waits for a home that is down by plan */
#define SHARE_RESOLVE_MAX 250    /* nodes in one request */

enum { SHARE_PAUSE = 120, SHARE_PAUSED, SHARE_HELLO, SHARE_RESOLVE, SHARE_PROCEED };

/* The node's order to pause is a bool, whether to sync the disk, with these descriptors: the file
 * for the checkpoint, and the two ends of a pipe. Each server of the volume closes the second when
 * it has paused. */
enum { SHARE_PAUSE_FILE, SHARE_PAUSE_ALL, SHARE_PAUSE_BUSY, SHARE_PAUSE_FDS };
/* The node reads only that file's size. Any other size means that the session waits to resume. */
enum { SHARE_FILE_DONE, SHARE_FILE_ASKED };

#define SHARE_KEY(x) str_make((const char *)&(x), sizeof(x))

struct share_frame {
	uint32_t size;    /* of what follows */
	uint32_t session; /* counts the mount's streams; part of each file handle */
};

struct share_renamed {
	uint64_t at_new, at_old; /* the nodes that have the two names now, or 0 */
};

struct share_hint {
	uint64_t node;
	uint64_t handle; /* just opened; the whole file follows, or nothing */
	uint64_t no_xattrs;
	struct fuse_attr attr;
};

struct share_recall {
	uint64_t node, serial;
};

struct share_identity {
	uint64_t node; /* 0: there is no such file */
	uint64_t ino, type;
};

struct share_welcome {
	struct share_identity root;
	uint64_t resumed;
};

struct share_fds {
	int root, socket;
	int control;    /* for the order to pause, or -1 */
	int checkpoint; /* to resume from, or -1. The grace period lasts until it is unlinked */
};

/* Serves the directory `root` until the stream ends or falls silent; then the process must exit.
 * The current directory must be /proc/self/fd. Permissions are checked by the client's kernel.
 * With `openers` NULL, no file can have a shared writable mapping. */
void share_serve(struct share_fds fds, const struct share_keys *keys,
                 const struct openers *openers);

/* Returns a socket to a new server, or -1. EAGAIN: it is worth another try. ESTALE: the mount is no
 * longer allowed. Without keys it only finds that out. Two threads call it.
 * EBUSY: the volume is moving. EINPROGRESS: its home is down by plan. EHOSTDOWN: that is lost. */
typedef int share_dial_fn(const void *ctx, const struct share_keys *keys, struct err *e);

/* Forwards from `fuse` until it is unmounted; then the process must exit. */
void share_forward(int fuse, share_dial_fn *dial, const void *ctx);

/* --- hints.c: the client's latest hints about a directory and about another file --- */

struct share_hints {
	struct share_hint dir, file;
	int64_t dir_until_ms, file_until_ms;
	struct fuse_attr_out attr;
	size_t size;
	char data[SHARE_HINT_MAX];
};

void share_hint_store(struct share_hints *h, struct str message, int64_t now_ms);
/* With each reply: drops what its request may have changed, or may have shown to be old. */
void share_hints_expire(struct share_hints *h, const struct fuse_in_header *answered);
/* The size of `answer`, a negative errno to answer with, or 0: ask the server. */
ssize_t share_hint_answer(struct share_hints *h, const struct fuse_in_header *request,
                          const void *body, int64_t now_ms, const void **answer);

/* --- behind.c: files with write-behind, by node. Errors are negative --- */

bool share_behind_allows(const struct map *files, uint64_t node, const struct fuse_write_in *in);
void share_behind_permit(struct map *files, uint64_t node, uint64_t handle, bool allowed);
void share_behind_fail(struct map *files, uint64_t node, int error);
int share_behind_error(const struct map *files, const struct fuse_in_header *h); /* to report */
void share_behind_release(struct map *files, uint64_t node, uint64_t handle);

/* --- names.c: where the client last saw each node that the kernel knows --- */

struct share_name {
	uint64_t parent, lookups;
	uint64_t seen;      /* orders the names */
	uint64_t ino, type; /* as the kernel was told */
	char text[];
};

void share_name_describe(struct map *names, uint64_t node, uint64_t ino, uint64_t mode);
void share_name_set(struct map *names, uint64_t node, uint64_t parent, const char *name,
                    uint64_t lookups);
void share_name_forget(struct map *names, uint64_t node, uint64_t lookups);
size_t share_name_path(const struct map *names, uint64_t node, char *out); /* size with the NUL */

/* --- aliases.c: the kernel's nodes and inode numbers on a new home --- */

struct share_aliases {
	struct map to_home, from_home, inos;
	uint64_t moves;
};

/* Asks SHARE_RESOLVE about `count` nodes. NULL: that failed. */
typedef const struct share_identity *share_resolve_fn(void *ctx, struct str batch, size_t count);

/* `opened` has the node of each file handle. A failure changes nothing. */
int share_aliases_rebuild(struct share_aliases *a, const struct map *names,
                          const struct map *opened, share_resolve_fn *resolve, void *ctx);
void share_aliases_release(struct share_aliases *a);
uint64_t share_alias_at_home(const struct share_aliases *a, uint64_t node);
/* Translates in place; `body` has room for any reply. The opcode of a hint or recall is 0. */
void share_alias_reply(const struct share_aliases *a, uint32_t opcode, void *body, size_t size);

void *share_alloc(size_t size); /* zeroed; never NULL */

#endif
