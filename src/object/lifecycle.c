#include "object/lifecycle.h"

#include "object/lock.h"

#include <sys/param.h>

static bool applies(const struct lifecycle_rule *r, struct str key, const struct object *obj)
{
	int64_t size = obj->directory ? 0 : obj->size;

	if (!r->enabled || !str_starts(key, r->prefix) || size < r->min_size ||
	    (r->size_under && size >= r->size_under))
		return false;
	for (size_t i = 0; i < r->tags.n; i++) {
		const struct str *value = pairs_get(&obj->meta.tags, r->tags.v[i].key);

		if (!value || !str_eq(*value, r->tags.v[i].val))
			return false;
	}
	return true;
}

static int64_t days_after(struct field_time event, int64_t days)
{
	return days ? (event.ns / NS_PER_DAY + days + 1) * NS_PER_DAY : 0;
}

static bool has_come(int64_t ns, int64_t now_ns)
{
	return ns && ns <= now_ns;
}

static struct expiry earliest(const struct lifecycle *l, struct str key, const struct object *obj,
                              bool upload)
{
	struct expiry first = { 0 };

	for (const struct lifecycle_rule *r = l->rules.v; r < l->rules.v + l->rules.n; r++) {
		int64_t ns = upload ? days_after(obj->mtime, r->upload_days)
		                    : r->date.ns ?: days_after(obj->mtime, r->days);

		if (ns && (!first.ns || ns < first.ns) && applies(r, key, obj))
			first = (struct expiry){ ns, r->id };
	}
	return first;
}

struct expiry lifecycle_of_object(const struct lifecycle *l, struct str key,
                                  const struct object *obj)
{
	return earliest(l, key, obj, false);
}

struct expiry lifecycle_of_upload(const struct lifecycle *l, struct str key,
                                  const struct object *upload)
{
	return earliest(l, key, upload, true);
}

/* A marker that hides nothing goes at once if a rule says so, and else as an object would. */
static int marker_is_due(struct object_tree t, const struct flat_map *history,
                         const struct lifecycle *l, struct str key, const struct object *marker,
                         int64_t now_ns, struct err *e)
{
	bool due = has_come(lifecycle_of_object(l, key, marker).ns, now_ns);
	struct object older;
	int found;

	for (size_t i = 0; i < l->rules.n; i++)
		due |= l->rules.v[i].markers && applies(&l->rules.v[i], key, marker);
	if (!due)
		return 0;
	found = history_next(t, history, key, marker->version.id, &older, e);
	return found < 0 ? -1 : !found;
}

/* Are there `least` noncurrent versions newer than `id`? */
static int has_newer(struct object_tree t, const struct flat_map *history, struct str key,
                     struct str id, int64_t least, struct err *e)
{
	struct object newer = { 0 };

	while (least) {
		int found = history_next(t, history, key, newer.version.id, &newer, e);

		if (found <= 0 || str_cmp(newer.version.id, id) >= 0)
			return found < 0 ? -1 : 0;
		least -= newer.version.superseded.ns != 0;
	}
	return 1;
}

int lifecycle_is_due(struct object_tree t, const struct flat_map *history,
                     const struct lifecycle *l, struct str key, const struct object *version,
                     bool latest, int64_t now_ns, struct err *e)
{
	struct field_time since = version->version.superseded;
	int64_t keep = INT64_MAX;
	struct err locked;

	if (latest && version->version.marker)
		return marker_is_due(t, history, l, key, version, now_ns, e);
	if (latest)
		return has_come(lifecycle_of_object(l, key, version).ns, now_ns);
	for (const struct lifecycle_rule *r = l->rules.v; r < l->rules.v + l->rules.n; r++)
		if (has_come(days_after(since, r->noncurrent_days), now_ns) &&
		    applies(r, key, version))
			keep = MIN(keep, r->keep);
	if (keep == INT64_MAX || !since.ns || lock_check(&version->lock, now_ns, false, &locked))
		return 0;
	return has_newer(t, history, key, version->version.id, keep, e);
}

bool lifecycle_prefix(const struct lifecycle *l, struct str *out)
{
	bool any = false;

	for (const struct lifecycle_rule *r = l->rules.v; r < l->rules.v + l->rules.n; r++) {
		if (!r->enabled || !(r->days || r->date.ns || r->markers || r->noncurrent_days))
			continue;
		if (!any)
			*out = r->prefix;
		while (!str_starts(r->prefix, *out))
			out->n--;
		any = true;
	}
	return any;
}
