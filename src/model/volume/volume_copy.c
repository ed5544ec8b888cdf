#include "model/volume/volume_copy.h"

#include "base/clock.h"

#include <sys/param.h>

bool volume_copy_is_restorable(const struct volume_copy *c)
{
	return c->kind != VOLUME_COPY_NONE && c->kind != VOLUME_COPY_STANDBY && !c->manual;
}

struct str volume_copy_kind_name(const struct volume_copy *c)
{
	static const char *const names[] = { "none", "standby", "snapshot", "move", "backup" };

	return str_of(names[c->kind]);
}

struct str volume_copy_describe(struct arena *a, const struct volume_copy *c)
{
	char text[RFC3339_MAX];

	clock_rfc3339(c->time_ns, text);
	if (c->restored)
		return arena_printf(a, "the snapshot %.*s that was restored on %.10s %.5s UTC",
		                    STR_ARG(c->ref), text, text + strlen("2027-01-05T"));
	return arena_printf(a, "the %s of %.10s %.5s UTC", volume_copy_kind_name(c).p, text,
	                    text + strlen("2027-01-05T"));
}

/* It rounds up, so that no loss is greater than was announced. */
static struct str span_text(struct arena *a, int64_t ns, int64_t unit_ns, const char *unit)
{
	long long count = MAX(howmany(ns, unit_ns), 1);

	return arena_printf(a, "%lld %s%s", count, unit, count == 1 ? "" : "s");
}

struct str volume_copy_loss(struct arena *a, const struct volume_copy *c, int64_t now_ns)
{
	int64_t ns = now_ns - c->time_ns;

	if (c->kind == VOLUME_COPY_NONE)
		return STR("everything");
	if (c->kind == VOLUME_COPY_STANDBY)
		return STR("nothing");
	if (ns < NS_PER_MINUTE)
		return span_text(a, ns, NS_PER_SECOND, "second");
	if (ns < 2 * NS_PER_HOUR)
		return span_text(a, ns, NS_PER_MINUTE, "minute");
	if (ns < 2 * NS_PER_DAY)
		return span_text(a, ns, NS_PER_HOUR, "hour");
	return span_text(a, ns, NS_PER_DAY, "day");
}

struct str volume_copy_manual_remedy(struct arena *a, struct str account, struct str volume)
{
	return arena_printf(a, "`triton restore --data DEST --key FILE --volume %.*s/%.*s --force`",
	                    STR_ARG(account), STR_ARG(volume));
}
