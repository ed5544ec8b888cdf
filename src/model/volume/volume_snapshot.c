#include "model/volume/volume_snapshot.h"

#include "base/clock.h"
#include "model/volume/snapshot_lineage.h"

#include <errno.h>

#define LATEST_KEPT 3 /* of a schedule that keeps by periods */

static const struct field default_turn_fields[] = {
	FIELD(1, default_turn, ended, "ended", 0),
	FIELD(2, default_turn, rest_ns, "rest_ns", 0),
	FIELD(3, default_turn, error, "error", 0),
	FIELD(4, default_turn, snapshot, "snapshot", 0),
	FIELD(5, default_turn, current, "current", 0),
	FIELD(6, default_turn, retry, "retry", FIELD_OMIT_EMPTY),
	FIELD(40, default_turn, outdated, "outdated", FIELD_NO_JSON),
	FIELD_END,
};

const struct field snapshot_plan_fields[] = {
	FIELD(1, snapshot_plan, account, "account", 0),
	FIELD(2, snapshot_plan, volume, "volume", 0),
	FIELD(3, snapshot_plan, name, "name", 0),
	FIELD(4, snapshot_plan, error, "error", 0),
	FIELD(5, snapshot_plan, pending, "pending", 0),
	FIELD(6, snapshot_plan, due, "due", 0),
	FIELD(7, snapshot_plan, schedule_error, "schedule_error", 0),
	FIELD(8, snapshot_plan, storing, "storing", 0),
	FIELD(9, snapshot_plan, bytes_total, "bytes_total", 0),
	FIELD(10, snapshot_plan, bytes_done, "bytes_done", 0),
	FIELD(11, snapshot_plan, frozen_ms, "frozen_ms", 0),
	FIELD_OBJ(12, snapshot_plan, turn, "default", FIELD_OMIT_EMPTY, default_turn_fields),
	FIELD(13, snapshot_plan, last_pause_ms, "last_pause_ms", FIELD_OMIT_EMPTY),
	FIELD(14, snapshot_plan, former_pause_ms, "former_pause_ms", FIELD_OMIT_EMPTY),
	FIELD(20, snapshot_plan, tracking, "tracking", FIELD_OMIT_EMPTY),
	FIELD(30, snapshot_plan, with, "with", FIELD_NO_JSON),
	FIELD(31, snapshot_plan, taker, "taker", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(snapshot_plan, unknown),
	FIELD_END,
};

const struct field volume_snapshot_fields[] = {
	FIELD(1, volume_snapshot, volume, "volume", 0),
	FIELD(2, volume_snapshot, name, "name", 0),
	FIELD(3, volume_snapshot, path, "path", 0),
	FIELD(4, volume_snapshot, created, "created", 0),
	FIELD(5, volume_snapshot, size, "size", 0),
	FIELD(6, volume_snapshot, schedule, "schedule", FIELD_NO_JSON),
	FIELD(7, volume_snapshot, added, "added", 0),
	FIELD(8, volume_snapshot, by_default, "default", FIELD_OMIT_EMPTY),
	FIELD(9, volume_snapshot, scheduled, "scheduled", FIELD_OMIT_EMPTY),
	FIELD(10, volume_snapshot, suspect, "suspect", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static bool interval_parse(struct str text, int64_t *ns)
{
	return clock_parse_span(text, ns) && *ns >= NS_PER_SECOND && *ns <= 366 * NS_PER_DAY;
}

static bool is_keep(struct str key)
{
	return str_is(key, "keep") || str_is(key, "keep-hourly") || str_is(key, "keep-daily");
}

bool snapshot_is_option(struct str key)
{
	return str_is(key, "snapshot") || is_keep(key) || str_is(key, "failover");
}

/* Makes several options of snapshot=1h,keep=24,keep-daily=7. It takes no more from the end than are
 * keeps, so that the rest is refused as an interval. False: an option stands twice. */
static bool options_merge(struct arena *a, struct pairs *to, const struct pairs *from)
{
	struct pairs split = { 0 };
	bool unique = true;

	for (size_t i = 0; i < from->n; i++) {
		struct pair p = from->v[i], last;
		ptrdiff_t at;

		while (str_is(p.key, "snapshot") && (at = str_rfind(p.val, ',')) >= 0 &&
		       str_cut(str_drop(p.val, (size_t)at + 1), '=', &last.key, &last.val) &&
		       is_keep(last.key)) {
			unique &= !pairs_get(from, last.key) && !pairs_get(&split, last.key);
			pairs_set(a, &split, last.key, last.val);
			p.val = str_head(p.val, (size_t)at);
		}
		pairs_set(a, to, p.key, p.val);
	}
	for (size_t i = 0; i < split.n; i++)
		pairs_set(a, to, split.v[i].key, split.v[i].val);
	return unique;
}

/* Leaves `out` as it is if the option is absent or off. */
static int keep_parse(const struct pairs *options, const char *key, int64_t *out, struct err *e)
{
	const struct str *text = pairs_get(options, str_of(key));

	if (!text || (str_is(*text, "off") && strcmp(key, "keep") != 0))
		return 0;
	if (!pairs_get(options, STR("snapshot")))
		return err_set(e, EINVAL, "the option %s needs snapshot=INTERVAL", key);
	if (!str_to_i64(*text, out) || *out < 1 || *out > SNAPSHOT_KEEP_MAX)
		return err_set(e, EINVAL, "invalid option %s=%.*s: give a number from 1 to %d", key,
		               STR_ARG(str_head(*text, 40)), SNAPSHOT_KEEP_MAX);
	return 0;
}

int snapshot_schedule_parse(const struct pairs *given, struct snapshot_schedule *out, struct err *e)
{
	const struct str *failover = pairs_get(given, STR("failover"));
	const struct str *text = pairs_get(given, STR("snapshot"));
	bool off = text && str_is(*text, "off");
	struct pairs options = { 0 };
	auto_arena a = ARENA_INIT;

	if (failover && str_is(*failover, "off"))
		failover = NULL;
	*out = (struct snapshot_schedule){ .failover = failover, .off = off };
	if (failover && (!text || off || !str_is(*failover, "snapshot")))
		return err_set(e, EINVAL,
		               "invalid option failover=%.*s: write -o failover=snapshot, with a "
		               "schedule such as -o snapshot=15m",
		               STR_ARG(str_head(*failover, 40)));
	if (off)
		return 0;
	if (text && (!options_merge(&a, &options, given) ||
	             !interval_parse(pairs_value(&options, "snapshot"), &out->interval_ns)))
		return err_set(e, EINVAL,
		               "invalid option snapshot=%.*s: give an interval from 1s to 366d and "
		               "each keep at most once, as in snapshot=1h,keep=24,keep-daily=7",
		               STR_ARG(str_head(*text, 40)));
	if (text) {
		given = &options;
		out->keep = SNAPSHOT_KEEP_DEFAULT;
	}
	if (keep_parse(given, "keep", &out->keep, e) ||
	    keep_parse(given, "keep-hourly", &out->hourly, e))
		return -1;
	return keep_parse(given, "keep-daily", &out->daily, e);
}

bool volume_follows_project(const struct pairs *options)
{
	return pairs_get(options, STR(OPTION_PROJECT_FAILOVER));
}

int snapshot_schedule_effective(const struct pairs *options, struct snapshot_schedule *out,
                                struct err *e)
{
	static const struct snapshot_schedule as_default = { 5 * NS_PER_MINUTE, 12, .hourly = 24,
		                                             .daily = 7 };
	const int64_t interval_ns = PROJECT_FAILOVER_SECONDS * NS_PER_SECOND;

	if (snapshot_schedule_parse(options, out, e))
		return -1;
	if (!volume_follows_project(options))
		return 0;
	if (!out->interval_ns)
		*out = out->off ? (struct snapshot_schedule){ .interval_ns = NS_PER_DAY }
		                : as_default;
	if (out->interval_ns > interval_ns) {
		out->period_ns = out->interval_ns;
		out->interval_ns = interval_ns;
	}
	out->failover = true;
	return 0;
}

bool snapshot_schedule_eq(const struct snapshot_schedule *a, const struct snapshot_schedule *b)
{
	return snapshot_schedule_keeps_eq(a, b) && a->interval_ns == b->interval_ns &&
	       a->failover == b->failover && a->off == b->off;
}

bool snapshot_schedule_keeps_eq(const struct snapshot_schedule *a,
                                const struct snapshot_schedule *b)
{
	return a->keep == b->keep && a->hourly == b->hourly && a->daily == b->daily;
}

struct pairs snapshot_options_edit(struct arena *a, const struct pairs *options,
                                   const struct pairs *changes)
{
	struct str wanted = pairs_value(changes, "snapshot");
	struct pairs all = { 0 }, out = { 0 };
	bool has_schedule = false;

	if (str_is(wanted, "off") || str_is(wanted, "default"))
		all = snapshot_options_replace(a, options, &out);
	else
		options_merge(a, &all, options);
	options_merge(a, &all, changes);
	for (size_t i = 0; i < all.n; i++) {
		struct pair p = all.v[i];

		if ((str_is(p.val, "off") && !str_is(p.key, "keep")) ||
		    (str_is(p.val, "default") && str_is(p.key, "snapshot")))
			continue;
		has_schedule |= snapshot_is_option(p.key);
		pairs_add(a, &out, p.key, p.val);
	}
	if (!has_schedule && str_is(pairs_value(&all, "snapshot"), "off"))
		pairs_add(a, &out, STR("snapshot"), STR("off"));
	return out;
}

struct pairs snapshot_options_replace(struct arena *a, const struct pairs *options,
                                      const struct pairs *other)
{
	struct pairs out = { 0 };

	for (size_t i = 0; i < options->n; i++)
		if (!snapshot_is_option(options->v[i].key))
			pairs_add(a, &out, options->v[i].key, options->v[i].val);
	for (size_t i = 0; i < other->n; i++)
		if (snapshot_is_option(other->v[i].key))
			pairs_add(a, &out, other->v[i].key, other->v[i].val);
	return out;
}

struct str snapshot_schedule_text(struct arena *a, const struct pairs *options)
{
	struct snapshot_schedule s;
	struct str interval, rest;

	if (snapshot_schedule_parse(options, &s, NULL) || !s.interval_ns)
		return s.off ? STR("snapshot=off") : STR("snapshot=default");
	str_cut(*pairs_get(options, STR("snapshot")), ',', &interval, &rest);
	return arena_printf(
		a, "snapshot=%.*s keep=%lld%s%s failover=%s", STR_ARG(str_head(interval, 40)),
		(long long)s.keep,
		s.hourly ? arena_printf(a, " keep-hourly=%lld", (long long)s.hourly).p : "",
		s.daily ? arena_printf(a, " keep-daily=%lld", (long long)s.daily).p : "",
		s.failover ? "snapshot" : "off");
}

struct str snapshot_failover_risk(struct arena *a, const struct pairs *options)
{
	struct str interval, rest;

	str_cut(pairs_value(options, "snapshot"), ',', &interval, &rest);
	if (volume_follows_project(options))
		interval = arena_printf(a, "%ds", PROJECT_FAILOVER_SECONDS);
	return arena_printf(a,
	                    "if its node is lost, the latest snapshot is restored, and the writes "
	                    "since then are lost: %.*s of them, or more while snapshots fail",
	                    STR_ARG(str_head(interval, 40)));
}

/* Whether snapshot `i` is the first of its period, and that period is one of the `*left` newest. */
static bool opens_period(const struct volume_snapshots *all, size_t i, int64_t period_ns,
                         int64_t *left)
{
	if (i && all->v[i - 1].order / period_ns == all->v[i].order / period_ns)
		return false;
	return (*left)-- > 0;
}

/* The newest period is not over, so it does not count. */
struct volume_snapshots snapshots_expired(struct arena *a, const struct snapshot_schedule *s,
                                          const struct volume_snapshots *all)
{
	int64_t hours = s->hourly ? s->hourly + 1 : 0, days = s->daily ? s->daily + 1 : 0;
	struct volume_snapshots out = { 0 };
	int64_t latest = s->period_ns ? LATEST_KEPT : s->keep, periods = s->keep;

	for (size_t i = all->n; i-- > 0;) {
		bool kept = latest-- > 0;

		kept |= s->period_ns && opens_period(all, i, s->period_ns, &periods);
		kept |= opens_period(all, i, NS_PER_HOUR, &hours);
		kept |= opens_period(all, i, NS_PER_DAY, &days);
		if (!kept)
			ARENA_APPEND(a, &out, all->v[i]);
	}
	return out;
}

/* Up to release 0.7.0, default snapshots built only on each other, and had audits of their own. */
static bool is_same_chain(const struct volume_snapshot *a, const struct volume_snapshot *b)
{
	return a->by_default == b->by_default ||
	       (a->blob.n && str_starts(b->blob, str_head(a->blob, SNAPSHOT_LINEAGE_DIGITS)));
}

static bool was_checked_later(const struct volume_snapshots *all, const struct volume_snapshot *s)
{
	for (const struct volume_snapshot *later = s + 1; later < all->v + all->n; later++)
		if ((later->audited || later->suspect) && str_eq(later->tracker, s->tracker) &&
		    is_same_chain(s, later))
			return true;
	return false;
}

struct volume_snapshots snapshots_in_doubt(struct arena *a, const struct volume_snapshots *all,
                                           struct str node)
{
	struct volume_snapshots out = { 0 };

	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].tracker, node) && !all->v[i].suspect &&
		    !was_checked_later(all, &all->v[i]))
			ARENA_APPEND(a, &out, all->v[i]);
	return out;
}

int snapshot_check_trusted(const struct volume_snapshot *s, struct err *e)
{
	if (!s->suspect)
		return 0;
	return err_set(
		e, EINVAL,
		"snapshot %.*s@%.*s may be wrong, because its node has failed an audit since; "
		"use another, or examine it with `docker volume create -o from=SNAPSHOT`",
		STR_ARG(s->volume), STR_ARG(s->name));
}
