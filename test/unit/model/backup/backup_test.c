#include "model/backup/backup.h"

#include "unit/test.h"

TEST(the_oldest_live_backup_holds_deleted_blobs)
{
	struct backup_run runs[] = {
		{ .started.ns = 30, .expires.ns = 200 },
		{ .started.ns = 10, .expires.ns = 100 },
	};
	struct backup_status s = { .runs = { runs, 2 } };

	CHECK_INT(backup_hold_ns(&s, 99), 10);
	CHECK_INT(backup_hold_ns(&s, 100), 30);
	CHECK_INT(backup_hold_ns(&s, 200), INT64_MAX);
}
