/* BuildKit's file transfer (fsutil). The sender lists a directory; the receiver requests files by
 * their index in that list, and gets their data interleaved. Everything blocks. */
#ifndef DOCKER_BUILDKIT_FILESYNC_H
#define DOCKER_BUILDKIT_FILESYNC_H

#include "codec/tar.h"
#include "http/grpc.h"

#define LISTING_MAX (256 << 20) /* bytes of memory: about a million files */

struct file_stat {
	struct str path, link; /* link: of a symbolic link, or an earlier name of a regular file */
	int64_t mode;          /* Go's os.FileMode */
	int64_t size, mtime_ns;
};

DEFINE_LIST(file_list, struct file_stat);

enum packet_type { PACKET_STAT, PACKET_REQUEST, PACKET_DATA, PACKET_FIN, PACKET_ERROR };

/* An empty stat ends the list, and empty data a file. */
struct packet {
	int64_t type, id;
	struct file_stat stat;
	struct str data;
};
extern const struct field packet_fields[];

/* The packet is valid until the next one. PACKET_ERROR and the call's end are errors. */
int packet_recv(struct grpc_call *c, struct packet *p, int timeout_ms, struct err *e);
int packet_send(struct grpc_call *c, struct packet p, struct err *e);
/* Ends our side, and waits for the client's verdict. */
int filesync_close(struct grpc_call *c, struct err *e);

struct tar_entry file_stat_to_tar(const struct file_stat *s);
struct file_stat file_stat_of_tar(const struct tar_entry *t);

/* Asks for the client's directory `name`: only `paths` and what they link to, if there are any, and
 * nothing that the text of a .dockerignore excludes. */
struct grpc_call *filesync_begin(struct grpc *g, struct str name, const struct strs *paths,
                                 struct str ignore);
int filesync_list(struct grpc_call *c, struct arena *a, struct file_list *out, struct err *e);
/* Fetches the listed entries with these ascending indexes, and writes them in that order. */
int filesync_fetch(struct grpc_call *c, const struct file_list *l, const size_t *indexes, size_t n,
                   struct tar_writer *to, struct err *e);
int filesync_end(struct grpc_call *c, struct err *e);

/* All of that for a few files of at most `max` bytes. The text of one that is absent is STR_NONE.
 */
int filesync_read(struct grpc *g, struct arena *a, struct str name, const struct strs *paths,
                  int64_t max, struct str *texts, struct err *e);

#endif
