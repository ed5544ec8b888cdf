/* The lines about backups in `triton status`. */
#include "tool/backup/backup.h"

#include "base/clock.h"
#include "tool/table.h"

void backup_status_print(struct arena *a, const struct backup_status *s)
{
	int64_t now_ns = clock_wall_ns();

	if (!s->last_good.ns)
		printf("Backup       none with data (`triton help backup`)");
	else
		printf("Backup       the last good one is %.*s old",
		       STR_ARG(table_span(a, (now_ns - s->last_good.ns) / NS_PER_SECOND)));
	puts(backup_hold_ns(s, now_ns) < INT64_MAX ? "; one is running" : "");
	if (s->error.n)
		printf("             the last one failed: %.*s\n",
		       STR_ARG(table_clean(a, s->error)));
	if (s->restoring.n)
		printf("             its data is not restored yet: run `triton restore --data`\n");
}
