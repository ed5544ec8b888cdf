/* Any bytes as the parts of a kept log, as a worker might send them, and as a block of lines. Lines
 * that are read from a block must come back the same after they are packed again. */
#include "fuzz/parts/fuzz.h"

#include "model/kept_log.h"

#include <stdlib.h>

static void lines_survive(struct str block)
{
	static char packed[LOG_PACKED_MAX], unpacked[LOG_PACKED_MAX];
	auto_buf again = BUF_INIT(LOG_BLOCK_MAX);
	struct logs_line line = { 0 }, back = { 0 };
	struct str rest = block;

	for (int64_t before = 0; log_lines_next(&rest, &line); before = line.time_ns)
		log_lines_add(&again, before, &line);
	rest = log_lines_unpack(log_lines_pack(buf_as_str(&again), packed), unpacked);
	line = back;
	while (log_lines_next(&block, &line))
		HOLDS(log_lines_next(&rest, &back) && str_eq(back.text, line.text) &&
		              back.time_ns == line.time_ns && back.is_stderr == line.is_stderr,
		      "a line has changed");
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static char block[LOG_PACKED_MAX];
	struct source_slice bytes = { (const char *)p, n, 0 };
	auto_buf room = BUF_INIT(LOG_PART_MAX);
	auto_arena a = ARENA_INIT;
	struct log_part part;
	struct err e;

	while (log_part_read(&a, source_of_slice(&bytes), &room, &part, &e) > 0)
		lines_survive(log_lines_unpack(part.packed, block));
	lines_survive(str_head(str_make(p, n), LOG_BLOCK_MAX));
	return 0;
}
