/* Between the files of the server; see share.h. Operations return the size of their reply, or -1
 * with errno. */
#ifndef VOLUME_SHARE_SERVER_H
#define VOLUME_SHARE_SERVER_H

#include "base/buf.h"
#include "volume/share/share.h"

#include <errno.h>
#include <pthread.h>
#include <sys/types.h>

#define SHARE_RECENT      64
#define SHARE_NO_REPLY    (-2)
#define SHARE_OPEN_FLAGS  (O_WRONLY | O_RDWR | O_SYNC | O_DSYNC | O_APPEND)
#define SHARE_LISTING_MAX (64 << 20)

struct share_file {
	uint64_t node;
	int fd, flags;
	bool appends, streams, has_locked;
	bool mappable;               /* the client caches it, and may write to it */
	uint64_t run_start, run_end; /* of the latest writes in sequence */
	int flocked;                 /* LOCK_SH, LOCK_EX or 0 */
	uint64_t listed_from;        /* the offset of the latest FUSE_READDIR */
	struct buf listing;          /* the entries from there on, as an earlier home had them */
};

enum share_phase {
	SHARE_NEW, /* an older client stays in it */
	SHARE_RESUMING,
	SHARE_SERVING,
	SHARE_PAUSING,
	SHARE_STILL,
	SHARE_ABANDONED,
};

struct share_server {
	int root, socket, control, checkpoint, pause[SHARE_PAUSE_FDS];
	enum share_phase phase;
	uint64_t ticket;
	bool durable;
	struct share_stream *stream;
	pthread_mutex_t sending;
	struct map files;   /* by handle: struct share_file */
	struct map owners;  /* of byte-range locks, by node and owner */
	struct map waiters; /* for locks, by unique */
	/* What was just looked up can still be opened when another node has replaced it. */
	struct share_file recent[SHARE_RECENT];
	struct share_mappings *mappings;
	uint32_t opened, unpolled;
	bool filling;
	struct {
		struct fuse_out_header header;
		char body[SHARE_IO_MAX];
	} reply;
	size_t hints_size; /* they go out behind the next reply, which is small then */
	char hints[2 * (sizeof(struct fuse_out_header) + sizeof(struct share_hint)) +
	           SHARE_HINT_MAX];
};

struct share_request {
	struct share_server *s;
	const struct fuse_in_header *header;
	const void *in; /* the operation's struct */
	const char *path, *names[2];
	struct str data; /* what follows them */
	uint32_t session;
	int fd, second; /* the nodes; they may be O_PATH */
	char link[12];  /* the name of `fd` in the current directory */
	struct share_file *file;
	void *out;
};

typedef ssize_t share_op(struct share_request *r);

static inline int share_fail(int code)
{
	errno = code;
	return -1;
}

/* server.c */
int share_handle(struct share_server *s, uint32_t session, struct str frame); /* -1: malformed */
void share_reply(struct share_server *s, uint64_t unique, ssize_t result);
void share_send(struct share_server *s, const void *p, size_t n); /* from any thread */
/* For a small message, which is dropped if the connection stays full. */
void share_send_within(struct share_server *s, const void *p, size_t n, int seconds);
void share_session_end(struct share_server *s);    /* closes all files and releases their locks */
uint64_t share_node_id(int fd);                    /* 0: failed */
const char *share_link_name(int fd, char out[12]); /* returns `out` */

/* tree.c */
ssize_t share_entry(struct share_request *r, int fd); /* takes `fd`, which may be -1 */
/* At most two for a request, and one with a handle: that sends a small file along. */
void share_hint(struct share_server *s, uint64_t node, int fd, uint64_t handle);
int share_act_as_caller(const struct share_request *r, mode_t mask);
int share_drop_setid(const struct share_request *r);
share_op share_lookup, share_getattr, share_setattr, share_readlink, share_symlink, share_mknod,
	share_mkdir, share_remove, share_rename, share_link, share_statfs, share_getxattr,
	share_setxattr, share_removexattr;

/* files.c */
int share_reopen(int fd, uint32_t flags); /* only regular files and directories */
int share_file_free(struct share_file *f);
struct str share_listing_save(struct share_file *f);
share_op share_open, share_create, share_read, share_write, share_readdir, share_fsync,
	share_fallocate, share_lseek, share_ioctl, share_release;

/* mappings.c. All but the first two are for mappable files */
int share_mappings_start(struct share_server *s, const struct openers *openers);
bool share_mapping_allow(struct share_server *s, const struct share_file *f, const char *path);
int share_mapping_check(struct share_server *s, const struct share_file *f, bool writes_back);
void share_mapping_release(struct share_server *s, const struct share_file *f);
share_op share_recalled;
/* These are for all files. A mute server does not wait for the answers to its recalls. */
void share_mappings_mute(struct share_server *s, bool mute);
uint32_t share_mapping_save(struct share_server *s, const struct share_file *f);
int share_mapping_restore(struct share_server *s, struct share_file *f, uint32_t saved);

/* locks.c */
share_op share_getlk, share_setlk, share_flush, share_interrupt;
void share_locks_retry(struct share_server *s);
void share_locks_release(struct share_server *s, const uint64_t *handle); /* NULL: of all */
void share_locks_save(struct share_server *s, struct buf *out);
int share_locks_restore(struct share_server *s, struct str saved);

/* checkpoint.c */
int share_checkpoint_save(struct share_server *s, int to, uint64_t ticket);
int share_checkpoint_restore(struct share_server *s, int from, uint64_t ticket);

/* handover.c */
void share_pause_begin(struct share_server *s); /* when `control` is readable */
void share_pause_end(struct share_server *s);   /* at the end of any session */
share_op share_paused, share_hello, share_resolve, share_proceed;

#endif
