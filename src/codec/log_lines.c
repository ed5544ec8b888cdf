#include "codec/log_lines.h"

#include "codec/rec.h"

#include <stdlib.h>
#include <zlib.h>

void log_lines_add(struct buf *block, int64_t before_ns, const struct logs_line *line)
{
	put_varint(block, (uint64_t)line->time_ns - (uint64_t)before_ns);
	put_varint(block, 2 * line->text.n + line->is_stderr);
	buf_str(block, line->text);
}

bool log_lines_next(struct str *block, struct logs_line *line)
{
	uint64_t since, size;

	if (!get_long_varint(block, &since) || !get_long_varint(block, &size) ||
	    size / 2 > block->n)
		return false;
	line->time_ns = (int64_t)((uint64_t)line->time_ns + since);
	line->is_stderr = size % 2;
	line->text = str_head(*block, size / 2);
	*block = str_drop(*block, size / 2);
	return true;
}

struct str log_lines_pack(struct str block, char *room)
{
	uLongf n = LOG_PACKED_MAX;

	if (compress2((Bytef *)room, &n, (const Bytef *)block.p, block.n, Z_BEST_SPEED) != Z_OK)
		abort(); /* out of memory */
	return str_make(room, n);
}

struct str log_lines_unpack(struct str packed, char *room)
{
	uLongf n = LOG_BLOCK_MAX;
	int rc = uncompress((Bytef *)room, &n, (const Bytef *)packed.p, packed.n);

	return str_make(room, rc == Z_OK ? n : 0);
}
