#include "object/lock.h"

#include <errno.h>

static int retention_check(const struct object_lock *l, int64_t now_ns, bool bypass, struct err *e)
{
	char date[RFC3339_MAX];

	if (!l->mode || l->until.ns <= now_ns || (bypass && l->mode == LOCK_GOVERNANCE))
		return 0;
	return err_set(e, EPERM, "the version is locked in %s mode until %.19sZ",
	               l->mode == LOCK_GOVERNANCE ? "governance" : "compliance",
	               clock_rfc3339(l->until.ns, date).p);
}

int lock_check(const struct object_lock *l, int64_t now_ns, bool bypass, struct err *e)
{
	if (l->hold == HOLD_ON)
		return err_set(e, EPERM, "the version is locked by a legal hold; lift that first");
	return retention_check(l, now_ns, bypass, e);
}

int lock_change_check(const struct object_lock *old, const struct object_lock *new, int64_t now_ns,
                      bool bypass, struct err *e)
{
	if (new->mode == old->mode &&new->until.ns >= old->until.ns)
		return 0;
	return retention_check(old, now_ns, bypass, e);
}

void lock_apply_default(struct object_lock *l, const struct bucket_versioning *b, int64_t now_ns)
{
	/* With every leap day that so many years can have. */
	int64_t days = b->days + b->years * 365 + (b->years + 3) / 4;

	if (l->mode || !b->mode)
		return;
	l->mode = b->mode;
	/* In milliseconds, as it is shown, so that a client that sends it back shortens nothing. */
	l->until.ns = now_ns - now_ns % 1000000 + days * NS_PER_DAY;
}
