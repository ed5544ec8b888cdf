#include "model/volume/volume_default.h"

#include "base/find.h"
#include "base/map_values.h"
#include "model/volume/migration.h"

#include <errno.h>
#include <sys/param.h>

#define PAUSE_PART     1000 /* of the time, a volume's containers may be paused */
#define FIRST_PART     30   /* of the interval passes before the first turn */
#define FAILURE_PART   10   /* of the time may go into turns that fail */
#define REST_MAX_NS    (10 * NS_PER_MINUTE)
#define FAILURE_MAX_NS NS_PER_HOUR
#define OVERDUE_NS     NS_PER_HOUR
#define RETRY_NS       (10 * NS_PER_SECOND)
#define HISTORY_BYTES  (1 << 20) /* that even the smallest volume may use */

int default_snapshot_parse(struct str text, int64_t *interval_ns, struct err *e)
{
	int64_t ns = 0;

	*interval_ns = 0;
	if (!str_is(text, "off") &&
	    (!clock_parse_span(text, &ns) || ns < NS_PER_SECOND || ns > NS_PER_DAY))
		return err_set(
			e, EINVAL,
			"invalid default-snapshot \"%.*s\": give off, or an interval from 1s "
			"to 24h, such as 5m",
			STR_ARG(str_head(text, 40)));
	*interval_ns = ns;
	return 0;
}

bool volume_follows_default(const struct volume *v)
{
	return !pairs_get(&v->options, STR("snapshot")) && !volume_follows_project(&v->options);
}

bool volume_has_opted_out(const struct volume *v)
{
	return str_is(pairs_value(&v->options, "snapshot"), "off") &&
	       !volume_follows_project(&v->options);
}

bool snapshot_path_is_export(struct str path)
{
	return str_starts(path, STR(DEFAULT_SNAPSHOT_ROOT "/")) &&
	       str_starts(str_drop(path, (size_t)str_rfind(path, '/') + 1), STR(EXPORT_PREFIX));
}

struct str default_snapshot_path(struct arena *a, struct str account, struct str volume,
                                 struct str name)
{
	return arena_printf(a, DEFAULT_SNAPSHOT_ROOT "/%.*s/%.*s/%.*s", STR_ARG(account),
	                    STR_ARG(volume), STR_ARG(name));
}

int64_t default_turn_due(const struct default_turn *last, const struct volume *v,
                         int64_t interval_ns, int64_t now_ns)
{
	int64_t since_ns = last->ended.ns ?: v->created.ns;

	if (since_ns > now_ns + NS_PER_MINUTE) /* the time was set back */
		return now_ns;
	if (last->outdated.ns && last->outdated.ns <= now_ns)
		return last->outdated.ns;
	if (!last->ended.ns)
		interval_ns /= FIRST_PART;
	else if (last->error.n)
		interval_ns = MIN(interval_ns, RETRY_NS);
	else if (last->current.ns && last->current.ns < since_ns) /* count from its beginning */
		interval_ns -= MIN(since_ns - last->current.ns, interval_ns / 2);
	/* Release 0.6.0 has recorded rests of any length. */
	return since_ns + MAX(interval_ns, last->retry ? 0 : MIN(last->rest_ns, FAILURE_MAX_NS));
}

int64_t default_turn_backoff(const struct default_turn *before, int64_t interval_ns)
{
	return MIN(before->error.n ? 2 * MIN(before->rest_ns, interval_ns) : RETRY_NS, interval_ns);
}

bool default_turn_is_overdue(const struct default_turn *last, const struct volume *v,
                             int64_t now_ns)
{
	return last->error.n && now_ns - MAX(last->current.ns, v->created.ns) >= OVERDUE_NS;
}

int64_t default_turn_rest(int64_t took_ms, int64_t paused_ms, bool failed)
{
	if (failed && paused_ms > 2 * (int64_t)FREEZE_BRIEF_MS) /* an overdue one, and in vain */
		return FAILURE_MAX_NS;
	return MAX(MIN(paused_ms * PAUSE_PART * NS_PER_MS, REST_MAX_NS),
	           failed ? MIN(took_ms * FAILURE_PART * NS_PER_MS, FAILURE_MAX_NS) : 0);
}

/* With a fifth of the sum, they take a quarter of what then remains free. */
int64_t default_snapshots_allowance(int64_t used, int64_t free)
{
	return (used + free) / 5;
}

/* Returns the index of the oldest one that fits beside all newer ones. The measure is the largest
 * size that the volume had in that time, so that deleting its files does not delete their history.
 */
static size_t oldest_that_fits(const struct volume_snapshots *all, const struct blob_parts *parts,
                               const struct volume_snapshots *thinned, int64_t now_ns)
{
	int64_t stored = 0, allowed = HISTORY_BYTES;
	auto_map counted = { 0 };
	size_t oldest = all->n - 1;

	for (size_t i = all->n; i-- > 0;) {
		/* It was the volume's content until the next one was taken. */
		if (i + 1 < all->n && now_ns - all->v[i + 1].order > DEFAULT_SNAPSHOT_AGE_NS)
			break;
		if (FIND_BY(thinned, name, all->v[i].name))
			continue;
		for (size_t k = 0; k < parts[i].n; k++)
			if (!map_put(&counted, parts[i].v[k].id, &parts[i].v[k]))
				stored += parts[i].v[k].size;
		allowed = MAX(allowed, 2 * all->v[i].size);
		if (stored <= allowed)
			oldest = i;
	}
	return oldest;
}

struct volume_snapshots default_snapshots_expired(struct arena *a,
                                                  const struct volume_snapshots *all,
                                                  const struct blob_parts *parts, int64_t now_ns)
{
	static const struct snapshot_schedule tiers = { .keep = 12, .hourly = 24, .daily = 7 };
	struct volume_snapshots thinned = snapshots_expired(a, &tiers, all), out = { 0 };
	size_t oldest = all->n ? oldest_that_fits(all, parts, &thinned, now_ns) : 0;

	for (size_t i = 0; i < all->n; i++)
		if (i < oldest || FIND_BY(&thinned, name, all->v[i].name))
			ARENA_APPEND(a, &out, all->v[i]);
	return out;
}
