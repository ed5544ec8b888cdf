/* The lines about backups in `triton status`. */
#include "tool/backup/backup.h"

#include "base/clock.h"
#include "tool/table.h"

#define SILENCE_S 150 /* a backup renews its lease each minute */

static struct str counted(struct arena *a, int64_t n, const char *noun)
{
	return n ? arena_printf(a, "%lld %s%s", (long long)n, noun, n == 1 ? "" : "s") : STR("");
}

struct str backup_losses_text(struct arena *a, struct backup_losses lost)
{
	if (!lost.images && !lost.objects)
		return STR_NONE;
	return arena_printf(a, "%s%s%s whose last copy went with a removed node",
	                    counted(a, lost.images, "image").p,
	                    lost.images && lost.objects ? " and " : "",
	                    counted(a, lost.objects, "object").p);
}

static void scheduled_print(struct arena *a, const struct scheduled_backups *s)
{
	if (!s->place.repository.n)
		return;
	printf("             the scheduled ones%s%.*s ", s->place.endpoint.n ? " at " : "",
	       STR_ARG(table_clean(a, s->place.endpoint)));
	if (s->damage.n)
		puts("are damaged");
	else if (s->verified.ns)
		printf("have been read back in full since %s\n", table_time(a, s->verified.ns).p);
	else
		puts("have not been read back yet");
}

/* One that was cut off keeps its lease for a while. */
static bool any_is_running(const struct backup_status *s, int64_t now_ns)
{
	for (const struct backup_run *run = s->runs.v; run < s->runs.v + s->runs.n; run++)
		if (run->expires.ns - now_ns > (BACKUP_LEASE_S - SILENCE_S) * NS_PER_SECOND &&
		    run->started.ns > s->last_good.ns)
			return true;
	return false;
}

void backup_status_print(struct arena *a, const struct backup_status *s)
{
	struct str lost = backup_losses_text(a, s->lost);
	int64_t now_ns = clock_wall_ns();

	if (!s->last_good.ns)
		printf("Backup       none with data (`triton help backup`)");
	else
		printf("Backup       the last good one is %.*s old",
		       STR_ARG(table_span(a, (now_ns - s->last_good.ns) / NS_PER_SECOND)));
	puts(any_is_running(s, now_ns)     ? "; one is running"
	     : s->scheduled.pending.name.n ? "; one is being read back"
	                                   : "");
	if (s->last_good.ns && s->last_good.ns == s->scheduled.former.good.started.ns)
		printf("             it is in the former destination, %.*s\n",
		       STR_ARG(table_clean(a, backup_former_place(a, s))));
	if (s->scheduled.partial.name.n)
		printf("             all but %s is in one that is %.*s old\n",
		       s->scheduled.gaps.n == 1 ? "one project or volume"
		                                : "some projects or volumes",
		       STR_ARG(table_span(a, (now_ns - s->scheduled.partial.started.ns) /
		                                     NS_PER_SECOND)));
	if (lost.n)
		printf("             it lacks %s\n", lost.p);
	scheduled_print(a, &s->scheduled);
	if (s->error.n)
		printf("             the last one failed: %.*s\n",
		       STR_ARG(table_clean(a, s->error)));
	if (s->restoring.n)
		printf("             its data is not restored yet: run `triton restore --data`\n");
}
