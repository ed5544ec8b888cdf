#include "model/volume_snapshot.h"

#include "base/clock.h"

#include <errno.h>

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
	FIELD_END,
};

static bool interval_parse(struct str text, int64_t *ns)
{
	return clock_parse_span(text, ns) && *ns >= NS_PER_SECOND && *ns <= 366 * NS_PER_DAY;
}

int snapshot_schedule_parse(const struct pairs *options, struct snapshot_schedule *out,
                            struct err *e)
{
	const struct str *text = pairs_get(options, STR("snapshot"));
	const struct str *keep = pairs_get(options, STR("keep"));
	const struct str *failover = pairs_get(options, STR("failover"));
	struct str interval, rest;
	bool has_rest;

	if (failover && str_is(*failover, "off"))
		failover = NULL;
	if (text && str_is(*text, "off"))
		text = keep = NULL;
	*out = (struct snapshot_schedule){ .failover = failover };
	if (failover && (!text || !str_is(*failover, "snapshot")))
		return err_set(e, EINVAL,
		               "invalid option failover=%.*s: write -o failover=snapshot, with a "
		               "schedule such as -o snapshot=15m",
		               STR_ARG(str_head(*failover, 40)));
	if (!text)
		return keep ? err_set(e, EINVAL, "the option keep needs snapshot=INTERVAL") : 0;
	has_rest = str_cut(*text, ',', &interval, &rest);
	if (!interval_parse(interval, &out->interval_ns) ||
	    (has_rest && (keep || !str_starts(rest, STR("keep=")))))
		return err_set(e, EINVAL,
		               "invalid option snapshot=%.*s: give an interval from 1s to 366d and "
		               "at most one keep, as in snapshot=1h,keep=24",
		               STR_ARG(str_head(*text, 40)));
	rest = keep ? *keep : str_drop(rest, strlen("keep="));
	out->keep = SNAPSHOT_KEEP_DEFAULT;
	if ((keep || has_rest) &&
	    (!str_to_i64(rest, &out->keep) || out->keep < 1 || out->keep > SNAPSHOT_KEEP_MAX))
		return err_set(e, EINVAL, "invalid option keep=%.*s: give a number from 1 to %d",
		               STR_ARG(str_head(rest, 40)), SNAPSHOT_KEEP_MAX);
	return 0;
}

bool snapshot_schedule_eq(const struct snapshot_schedule *a, const struct snapshot_schedule *b)
{
	return a->interval_ns == b->interval_ns && a->keep == b->keep && a->failover == b->failover;
}

bool snapshot_is_option(struct str key)
{
	return str_is(key, "snapshot") || str_is(key, "keep") || str_is(key, "failover");
}

/* Makes two options of snapshot=1h,keep=24. */
static void options_merge(struct arena *a, struct pairs *to, const struct pairs *from)
{
	for (size_t i = 0; i < from->n; i++) {
		struct pair p = from->v[i];
		ptrdiff_t at = str_is(p.key, "snapshot") ? str_find_str(p.val, STR(",keep=")) : -1;

		pairs_set(a, to, p.key, at < 0 ? p.val : str_head(p.val, (size_t)at));
		if (at >= 0)
			pairs_set(a, to, STR("keep"),
			          str_drop(p.val, (size_t)at + strlen(",keep=")));
	}
}

struct pairs snapshot_options_edit(struct arena *a, const struct pairs *options,
                                   const struct pairs *changes)
{
	struct pairs all = { 0 }, out = { 0 };

	if (str_is(pairs_value(changes, "snapshot"), "off"))
		all = snapshot_options_replace(a, options, &out);
	else
		options_merge(a, &all, options);
	options_merge(a, &all, changes);
	for (size_t i = 0; i < all.n; i++)
		if (!str_is(all.v[i].val, "off") || str_is(all.v[i].key, "keep"))
			pairs_add(a, &out, all.v[i].key, all.v[i].val);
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
		return STR("snapshot=off");
	str_cut(*pairs_get(options, STR("snapshot")), ',', &interval, &rest);
	return arena_printf(a, "snapshot=%.*s keep=%lld failover=%s",
	                    STR_ARG(str_head(interval, 40)), (long long)s.keep,
	                    s.failover ? "snapshot" : "off");
}

struct str snapshot_failover_risk(struct arena *a, const struct pairs *options)
{
	struct str interval, rest;

	str_cut(pairs_value(options, "snapshot"), ',', &interval, &rest);
	return arena_printf(a,
	                    "if its node is lost, the latest snapshot is restored, and the writes "
	                    "since then are lost: %.*s of them, or more while snapshots fail",
	                    STR_ARG(str_head(interval, 40)));
}
