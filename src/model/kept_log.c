#include "model/kept_log.h"

#include "codec/rec.h"

#include <arpa/inet.h>
#include <errno.h>

const struct field kept_log_fields[] = {
	FIELD(1, kept_log, size, "size", 0),
	FIELD(2, kept_log, bytes, "used", 0),
	FIELD(3, kept_log, end, "written", 0),
	FIELD_KEEP_UNKNOWN(kept_log, unknown),
	FIELD_END,
};

const struct field log_segment_fields[] = {
	FIELD(1, log_segment, start, "start", 0),
	FIELD(2, log_segment, end, "end", 0),
	FIELD(3, log_segment, blob, "blob", 0),
	FIELD(4, log_segment, began, "began", 0),
	FIELD(5, log_segment, written, "written", 0),
	FIELD(6, log_segment, newest_ns, "newest_ns", 0),
	FIELD(7, log_segment, services, "services", 0),
	FIELD_KEEP_UNKNOWN(log_segment, unknown),
	FIELD_END,
};

const struct field task_cursor_fields[] = {
	FIELD(1, task_cursor, origin, "origin", 0),
	FIELD(2, task_cursor, next.file, "file", 0),
	FIELD(3, task_cursor, next.offset, "offset", 0),
	FIELD(4, task_cursor, lines, "lines", 0),
	FIELD(5, task_cursor, from, "from", 0),
	FIELD(6, task_cursor, to, "to", 0),
	FIELD(7, task_cursor, complete, "complete", 0),
	FIELD_END,
};

static const struct field log_part_fields[] = {
	FIELD(1, log_part, lines, "lines", 0),
	FIELD(2, log_part, newest_ns, "newest_ns", 0),
	FIELD(3, log_part, packed, "packed", 0),
	FIELD(4, log_part, next.file, "file", 0),
	FIELD(5, log_part, next.offset, "offset", 0),
	FIELD(6, log_part, last, "last", 0),
	FIELD(7, log_part, service, "service", 0),
	FIELD(8, log_part, task, "task", 0),
	FIELD(9, log_part, node, "node", 0),
	FIELD(10, log_part, slot, "slot", 0),
	FIELD_END,
};

const struct field logs_from_call_fields[] = {
	FIELD(1, logs_from_call, logs.id, "id", 0),
	FIELD(2, logs_from_call, logs.account, "account", 0),
	FIELD(3, logs_from_call, logs.follow, "follow", 0),
	FIELD(4, logs_from_call, logs.stdout_, "stdout", 0),
	FIELD(5, logs_from_call, logs.stderr_, "stderr", 0),
	FIELD(6, logs_from_call, logs.timestamps, "timestamps", 0),
	FIELD(9, logs_from_call, logs.since_ns, "since_ns", 0),
	FIELD(11, logs_from_call, logs.tail, "tail", 0),
	FIELD(20, logs_from_call, from.file, "file", 0),
	FIELD(21, logs_from_call, from.offset, "offset", 0),
	FIELD(22, logs_from_call, strict, "strict", 0),
	FIELD(23, logs_from_call, pack, "pack", 0),
	FIELD_END,
};

static const struct field log_progress_fields[] = {
	FIELD(1, log_progress, service, "service", 0),
	FIELD(2, log_progress, task, "task", 0),
	FIELD(3, log_progress, lines_before, "lines_before", 0),
	FIELD_OBJ(4, log_progress, cursor, "cursor", 0, task_cursor_fields),
	FIELD_END,
};

const struct field log_keep_fields[] = {
	FIELD(1, log_keep, account, "account", 0),
	FIELD_LIST(2, log_keep, tasks, "tasks", 0, log_progress_fields, struct log_progress),
	FIELD(3, log_keep, added, "added", 0),
	FIELD(4, log_keep, newest_ns, "newest_ns", 0),
	FIELD(5, log_keep, base, "base", 0),
	FIELD(6, log_keep, blob, "blob", 0),
	FIELD(7, log_keep, holders, "holders", 0),
	FIELD(8, log_keep, sealed, "sealed", 0),
	FIELD(9, log_keep, drop, "drop", 0),
	FIELD(10, log_keep, crowded, "crowded", 0),
	FIELD_END,
};

struct str log_segment_key(struct arena *a, struct str login, int64_t end)
{
	return arena_printf(a, KEY_LOG_SEGMENT "/%.*s/%020lld", STR_ARG(login), (long long)end);
}

void log_part_add(struct buf *stream, const struct log_part *part)
{
	auto_arena a = ARENA_INIT;
	struct str rec = rec_encode_arena(&a, log_part_fields, part);

	buf_be32(stream, (uint32_t)rec.n);
	buf_str(stream, rec);
}

ssize_t log_part_read(struct arena *a, struct source from, struct buf *room, struct log_part *out,
                      struct err *e)
{
	uint32_t size = 0;
	ssize_t got = source_read_full(from, &size, sizeof size, e);
	char *rec;

	*out = (struct log_part){ 0 };
	if (got <= 0)
		return got;
	size = ntohl(size);
	rec = got == sizeof size && size && size <= LOG_PART_MAX ? buf_reserve(room, size) : NULL;
	got = rec ? source_read_full(from, rec, size, e) : 0;
	if (got < 0 || (got && rec_decode(a, str_make(rec, (size_t)got), log_part_fields, out, e)))
		return -1;
	if (!rec || got != size || out->packed.n > LOG_PACKED_MAX ||
	    (uint64_t)out->lines > LOG_BLOCK_MAX || out->next.offset < 0)
		return err_set(e, EBADMSG, "a part of a log is damaged");
	return (ssize_t)sizeof size + got;
}
