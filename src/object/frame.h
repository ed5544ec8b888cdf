/* The format of a blob's file, which is also the protocol of a session with a holder.
 *
 *   frame  length (3 bytes), type (1), CRC-32C (4), payload; numbers are little-endian
 *   file   DATA frames of BLOB_BLOCK bytes (the last may be shorter), then one LABEL frame
 *
 * The CRC of a file's frame also covers the blob's id and the frame's index, so a block in the
 * wrong place is detected. The node that takes an upload computes it and the node that serves a
 * download checks it, so it protects everything between them.
 *
 * A session is a stream socket. Each request is a frame with a blob_request, and is answered with
 * OK or ERROR:
 *
 *   PUT     id, length (0: unknown). After OK the client sends the file; a second OK: it is synced
 *   GET     id, offset, length, in bytes of the file. They follow the OK as they are
 *   VERIFY  the same range is read from the disk and checked
 *   STAT    id. OK has the label
 *   DELETE  id
 *   LIST    offset: the shard. Each OK has a blob_file; an empty one ends the list
 *   SPACE   OK has a blob_disk
 *
 * ENOENT and EUCLEAN mean that the copy is missing or damaged. No other error says anything about
 * it. */
#ifndef OBJECT_FRAME_H
#define OBJECT_FRAME_H

#include "model/object/object.h"

#define BLOB_BLOCK     (128 << 10)
#define BLOB_SHARDS    256 /* by the first two digits of the id */
#define FRAME_HEAD     8
#define FRAME_MAX      (FRAME_HEAD + BLOB_BLOCK)
#define BLOB_LABEL_MAX 8192

enum frame_type {
	FRAME_DATA = 1,
	FRAME_LABEL,
	FRAME_OK,
	FRAME_ERROR,
	FRAME_PUT,
	FRAME_GET,
	FRAME_VERIFY,
	FRAME_STAT,
	FRAME_DELETE,
	FRAME_LIST,
	FRAME_SPACE,
};

struct blob_request {
	struct str id;
	int64_t offset, length;
	bool expendable; /* FRAME_PUT: it must not make the disk short of room */
};

struct blob_file {
	struct str id;
	int64_t age_s;
};

/* Enough to give the bytes back to their owner if the state has lost their name. */
struct blob_label {
	struct str generation; /* of the state; restore and recover change it */
	struct str account_id, path, type, md5;
	int64_t size, copies;
};

extern const struct field blob_request_fields[], blob_file_fields[], blob_label_fields[];

struct frame {
	unsigned char head[FRAME_HEAD];
	char payload[BLOB_BLOCK];
};

enum frame_type frame_type(const struct frame *f);
struct str frame_payload(const struct frame *f);

/* The seed of a file's frame. That of all other frames is 0. */
uint32_t frame_seed(struct str id, int64_t index);
/* Completes a frame whose `n` bytes of payload are in place. */
void frame_seal(struct frame *f, enum frame_type type, size_t n, uint32_t seed);
/* The same with a payload to copy, which must fit. */
void frame_make(struct frame *f, enum frame_type type, struct str payload, uint32_t seed);

/* Both block, up to the socket's timeout (ETIMEDOUT). EUCLEAN: a wrong length or CRC; ECONNRESET:
 * the input has ended. With `expected` other than 0, the payload must have that length. */
int frame_write(int fd, const struct frame *f, struct err *e);
int frame_read(int fd, struct frame *f, uint32_t seed, size_t expected, struct err *e);
int frames_write(int fd, struct str frames, struct err *e); /* several, with one wake-up */
/* Waits for input; -1 is no limit. A blocked read would also wake whenever the other side reads. */
int frame_wait(int socket, int timeout_ms, struct err *e);

/* The part of the file that holds bytes `from` to `to` (exclusive) of a blob of `size` bytes. */
struct blob_request frame_range(struct str id, int64_t size, int64_t from, int64_t to);

#endif
