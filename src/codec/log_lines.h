/* Lines of a container's log in the compact form in which they are kept. Each is a varint of the
 * nanoseconds since the line before (modulo 2^64), a varint of twice its length (plus 1 for
 * stderr), and its bytes. A block of them is compressed with zlib. Pure. */
#ifndef CODEC_LOG_LINES_H
#define CODEC_LOG_LINES_H

#include "base/buf.h"

#define LOG_BLOCK_MAX  (256 << 10)            /* bytes before compression */
#define LOG_PACKED_MAX (LOG_BLOCK_MAX + 1024) /* and after it */

struct logs_line {
	struct str text;
	bool is_stderr;
	int64_t time_ns;
};

/* `before_ns` is the time of the block's last line, or 0 for its first. */
void log_lines_add(struct buf *block, int64_t before_ns, const struct logs_line *line);
/* `line` holds the line before, or is zeroed. Returns false at the end, and at a damaged line. */
bool log_lines_next(struct str *block, struct logs_line *line);

/* Both write to `room`, of LOG_PACKED_MAX bytes. A damaged or oversized block unpacks as empty. */
struct str log_lines_pack(struct str block, char *room);
struct str log_lines_unpack(struct str packed, char *room);

#endif
