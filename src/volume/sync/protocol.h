/* What `triton sync` and the worker on the node of an account's tree say to each other. A message
 * is a length (4 bytes, big-endian) and a record. Changes are not answered, so that they need no
 * round trips; the next SYNC_END reports how they went. Everything here blocks. */
#ifndef VOLUME_SYNC_PROTOCOL_H
#define VOLUME_SYNC_PROTOCOL_H

#include "codec/field.h"
#include "codec/source.h"

#define SYNC_PATH_MAX    4095
#define SYNC_DATA_MAX    (256 << 10)
#define SYNC_MESSAGE_MAX (SYNC_DATA_MAX + 2 * SYNC_PATH_MAX)

enum sync_kind {
	/* Questions, each answered with SYNC_END. */
	SYNC_STAT = 1, /* follows links; the answer has `mode`, 0 if nothing is there */
	SYNC_LIST,     /* `data`: exclude patterns. First a SYNC_ENTRY for each file */
	SYNC_FLUSH,
	/* Changes. After one has failed, the others up to the next question are skipped. */
	SYNC_DATA,   /* a part of the next SYNC_ENTRY's contents */
	SYNC_ENTRY,  /* `data`: the last part of a file, or the target of a link */
	SYNC_PRUNE,  /* removes a file or an empty directory, if a sync made it */
	SYNC_REMOVE, /* removes everything at and below the path */
	SYNC_END,    /* `data`: the error, if any; `size`: the number of entries pruned */
	SYNC_COPY,   /* a change: as SYNC_ENTRY, with the contents of the tree's file `data` */
	SYNC_READ,   /* a question: as SYNC_STAT, after the SYNC_DATA of a regular file */
};

static inline bool sync_is_question(uint32_t kind)
{
	return kind <= SYNC_FLUSH || kind == SYNC_READ;
}

bool sync_path_is_clean(struct str path);

/* Who wrote a file last. It is unknown if an earlier release synced it, or runs on the node. */
enum sync_writer { WRITER_UNKNOWN, WRITER_SYNC, WRITER_CONTAINER };

struct sync_message {
	uint32_t kind;
	struct str path, data; /* the path is absolute and clean */
	uint32_t mode, uid, gid;
	int64_t size, mtime_ns;
	uint32_t writer;   /* in a listing of the tree */
	struct str digest; /* if the sender gives one, listings have it until the file changes */
	bool spare;        /* a change leaves a file alone unless a sync wrote it last */
	bool sets_owner;   /* also of what exists */
	bool hashes;       /* a listing has the digest of every file, from its contents */
};

struct sync_stream {
	struct source in;
	int (*write)(void *ctx, struct str bytes, struct err *e); /* gets in.ctx */
	struct buf queued, received;
	size_t taken; /* of `received`, which may have the next messages too */
};
#define auto_sync_stream __attribute__((cleanup(sync_stream_release))) struct sync_stream

struct sync_stream sync_stream_of_fd(const int *fd); /* `fd` must outlive it */
void sync_stream_release(struct sync_stream *s);

/* Questions and SYNC_END go out at once; the rest may be queued. */
int sync_send(struct sync_stream *s, const struct sync_message *m, struct err *e);

/* 1: `m` is valid until the next call; 0: the stream has ended; -1. */
int sync_receive(struct sync_stream *s, struct sync_message *m, struct err *e);

typedef int sync_entry_fn(void *ctx, const struct sync_message *entry, struct err *e);

/* Sends the question `m` and replaces it with its SYNC_END. `each` may be NULL. */
int sync_ask(struct sync_stream *s, struct sync_message *m, sync_entry_fn *each, void *ctx,
             struct err *e);

#endif
