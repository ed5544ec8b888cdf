#include "codec/log_lines.h"

#include <stdlib.h>
#include <zlib.h>

static void varint_add(struct buf *b, uint64_t v)
{
	for (; v >= 0x80; v >>= 7)
		buf_char(b, (char)(v | 0x80));
	buf_char(b, (char)v);
}

static bool varint_take(struct str *s, uint64_t *v)
{
	*v = 0;
	for (size_t i = 0; i < s->n && i < 10; i++) {
		*v |= (uint64_t)(s->p[i] & 0x7f) << (7 * i);
		if (!(s->p[i] & 0x80)) {
			*s = str_drop(*s, i + 1);
			return true;
		}
	}
	return false;
}

void log_lines_add(struct buf *block, int64_t before_ns, const struct logs_line *line)
{
	varint_add(block, (uint64_t)line->time_ns - (uint64_t)before_ns);
	varint_add(block, 2 * line->text.n + line->is_stderr);
	buf_str(block, line->text);
}

bool log_lines_next(struct str *block, struct logs_line *line)
{
	uint64_t since, size;

	if (!varint_take(block, &since) || !varint_take(block, &size) || size / 2 > block->n)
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
