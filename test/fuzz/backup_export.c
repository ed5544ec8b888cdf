/* A backup as a node sends it to a remote operator. */
#include "store/backup/backup.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct backup_export x;
	struct err e;

	if (backup_export_parse(&a, str_make(p, n), &x, &e) == 0) {
		int truncated = backup_export_parse(&a, str_make(p, n - 1), &x, &e);

		assert(truncated);
	}
	return 0;
}
