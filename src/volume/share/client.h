/* The state that the two files of the client share; see share.h. */
#ifndef VOLUME_SHARE_CLIENT_H
#define VOLUME_SHARE_CLIENT_H

#include "volume/share/share.h"

#include <stdatomic.h>

struct pending {
	struct fuse_in_header in;
	uint64_t second;   /* the other node of a rename or link */
	uint64_t locks;    /* the file handle that asks for a lock, or 0 */
	uint64_t writes;   /* the file handle of a write */
	uint32_t promised; /* bytes that the kernel was already told are written */
	char names[2][NAME_MAX + 1];
};

struct client {
	int fuse, socket, invalidations[2], recalled[2];
	struct share_stream *stream;
	share_dial_fn *dial;
	const void *ctx;
	atomic_bool revoked;
	struct share_hints hints;
	struct map names;
	struct map pending;    /* by unique */
	struct pending *spare; /* or musl would map and unmap a page for each request */
	struct map behind;
	struct map opened;  /* file handle -> node */
	struct map lockers; /* open file handles that were granted a lock */
	struct share_aliases aliases;
	uint64_t root;   /* the home's id of it, which tells one copy of the volume from another */
	uint64_t ticket; /* of the session while it is paused; else 0 */
	bool must_pause, answered;
	int64_t heard_ms, sent_ms, failed_ms;
	size_t to_send, sent, received;
	struct {
		struct share_frame frame;
		struct fuse_in_header header;
		char body[SHARE_FRAME_MAX];
	} request;
	struct {
		struct fuse_out_header header;
		char body[SHARE_IO_MAX];
	} reply;
};

/* client.c */
void share_on_reply(struct client *c);
void share_fail_pending(struct client *c);

/* connection.c */
bool share_connect(struct client *c);
void share_send_frame(struct client *c, size_t size);
void share_tend(struct client *c, int events); /* blocks for as long as the session is paused */

#endif
